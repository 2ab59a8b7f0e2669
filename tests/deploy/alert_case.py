# SPDX-License-Identifier: Apache-2.0
"""Real brokers, scraped as Prometheus scrapes them, and the shipped alerting rules evaluated over those scrapes."""
import collections
import contextlib
import ctypes
import functools
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import unittest
import urllib.request

import yaml

import own_namespaces
from own_namespaces import run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
from processes import BIN, PATIENCE, Stage, eventually  # noqa: E402

RULES = ROOT / "deploy/prometheus/belfry.rules.yml"
EXPRESSIONS = {rule["alert"]: rule["expr"] for group in yaml.safe_load(RULES.read_text())["groups"]
               for rule in group["rules"]}
METRICS = set(re.findall(r"belfry_\w+", " ".join(EXPRESSIONS.values())))
LISTENERS = ("grpc", "peer", "http", "web", "redis")
# Longer than any rule looks back for a counter.
CALM_MINUTES = 130

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL

Series = collections.namedtuple("Series", "metric node labels")


def raises(*alerts):
    """Marks a test as a scenario of these alerts. It fails unless it has seen each of them fire."""
    def mark(test):
        @functools.wraps(test)
        def scenario(self):
            test(self)
            self.assertEqual(self.fired, set(alerts))
        scenario.alerts = alerts
        return scenario
    return mark


def values(scrape, metric):
    return [value for series, value in scrape.items() if series.metric == metric]


def ptrace(request, thread):
    if ctypes.CDLL(None, use_errno=True).ptrace(request, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), f"ptrace: {os.strerror(ctypes.get_errno())}")


def name_of(task):
    try:
        return (task / "comm").read_text().strip()
    except (FileNotFoundError, ProcessLookupError):  # The thread has ended.
        return None


class Node:
    """A broker that keeps its ports and its data over restarts, and stores the topics under log."""

    def __init__(self, stage, name):
        self.stage, self.name = stage, name
        self.ports = {listener: stage.hold_port() for listener in LISTENERS}
        self.server = f"127.0.0.1:{self.ports['grpc']}"
        self.data = stage.folder / name
        self.config = stage.folder / f"{name}.toml"
        self.config.write_text('[[topics]]\nmatch = "log.>"\nreplay = "disk"\n')
        self.sets = [f"node.id={name}", f"node.data_dir={self.data}", f"node.runtime_dir={self.data}.run",
                     "io.threads=1", "store.ballast=0B", "store.free_min=16MiB", "session.drain_window=0s",
                     *(f"listen.{listener}=127.0.0.1:{port}" for listener, port in self.ports.items())]
        self.process = None

    def words(self):
        return [BIN / "belfryd", "--config", self.config, *(word for each in self.sets for word in ("--set", each))]

    def start(self, *sets, launcher=()):
        self.sets += sets
        self.process, _ = self.stage.start(self.name, *launcher, *self.words())
        return self

    def stop(self):
        self.stage.end(self.process)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def belfry(self, *words, **options):
        return run(BIN / "belfry", "--server", self.server, *words, timeout=PATIENCE, **options)

    def attempt(self, *words):
        """Whether the command succeeds."""
        return subprocess.run([BIN / "belfry", "--server", self.server, *words], capture_output=True, check=False,
                              timeout=PATIENCE).returncode == 0

    def in_background(self, *words):
        return self.stage.run("belfry", "--server", self.server, *words, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def http(self, listener, target, body=None):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[listener]}{target}", body, PATIENCE) as answer:
            return answer.read().decode()

    def scrape(self):
        """The series that the rules use."""
        try:
            page = self.http("http", "/metrics")
        except OSError:
            return {Series("up", self.name, ""): 0}
        return {Series("up", self.name, ""): 1, **{
            Series(metric, self.name, labels): float(value)
            for metric, labels, value in re.findall(r"^(\w+)(?:{(.*)})? (\S+)$", page, re.MULTILINE)
            if metric in METRICS}}

    @contextlib.contextmanager
    def stalled(self, name):
        """Holds the thread of this name, while the others run."""
        tasks = pathlib.Path(f"/proc/{self.process.pid}/task")
        # Threads that it has started, such as those of the Go runtime, inherit its name.
        thread, *_ = [int(task.name) for task in tasks.iterdir() if name_of(task) == name]
        ptrace(PTRACE_SEIZE, thread)
        ptrace(PTRACE_INTERRUPT, thread)
        os.waitpid(thread, WAIT_FOR_THREADS)
        try:
            yield
        finally:
            ptrace(PTRACE_DETACH, thread)


def history(calm, troubled, minutes, continued):
    """Input for promtool, with one value a minute."""
    for series in sorted({*calm, *troubled}):
        samples = [f"{calm[series]:f}" if series in calm else "_"] * CALM_MINUTES
        if series in troubled:
            step = troubled[series] - calm.get(series, 0) if series.metric == continued else 0
            samples += [f"{troubled[series] + step * minute:f}" for minute in range(minutes + 1)]
        else:
            samples.append("stale")
        labels = ",".join(filter(None, (series.labels, 'job="belfry"', f'instance="{series.node}"')))
        yield {"series": f"{series.metric}{{{labels}}}", "values": " ".join(samples)}


@unittest.skipUnless(own_namespaces.inside(), "only root may make namespaces")
class AlertCase(unittest.TestCase):
    def setUp(self):
        run("ip", "link", "set", "lo", "up")
        self.stage = self.enterContext(Stage())
        self.nodes = []
        self.fired = set()

    def node(self, name="a"):
        """Not started yet."""
        self.nodes.append(Node(self.stage, name))
        return self.nodes[-1]

    def cluster(self, names, storage=None):
        """Not started yet."""
        nodes = [self.node(name) for name in names]
        seeds = ",".join(f"127.0.0.1:{node.ports['peer']}" for node in nodes if node.name in (storage or names))
        for node in nodes:
            node.sets += [f"cluster.seeds={seeds}", f"cluster.nodes={','.join(storage or names)}",
                          "cluster.join_timeout=1s"]
        return nodes

    def await_replicas(self):
        """Until the replay topics would survive the loss of a node, and their leaders stay where they are."""
        for node in self.nodes:
            node.belfry("wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")
            eventually("the settings of the files are in effect", lambda node=node: json.loads(
                node.belfry("topic", "show", "log.a", "--json")).get("replicas") == len(self.nodes))
        self.nodes[0].belfry("cluster", "balance", "--timeout", f"{PATIENCE - 5}s")

    def mount(self, folder, size):
        """A small disk."""
        folder.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", folder)
        self.addCleanup(run, "umount", "--lazy", folder)

    def connect(self, port):
        return self.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE))

    def subscribe(self, node, topic):
        """A subscriber that stays with its node, and reads nothing but the confirmation."""
        connection = self.connect(node.ports["redis"])
        connection.sendall(f"SUBSCRIBE {topic}\r\n".encode())
        self.assertIn(b"subscribe", connection.recv(100))

    def scrape(self):
        return {series: value for node in self.nodes for series, value in node.scrape().items()}

    def scrape_when(self, what, holds, push=lambda: None):
        """The first scrape of which this holds. `push` is called before each."""
        def look():
            push()
            scrape = self.scrape()
            return holds(scrape) and scrape
        return eventually(what, look)

    def shows(self, metric, holds=lambda value: value > 0, push=lambda: None):
        """The first scrape in which this holds of a series of the metric."""
        return self.scrape_when(f"{metric} shows it", lambda scrape: any(map(holds, values(scrape, metric))), push)

    def calm(self, *metrics):
        """A scrape in which the nodes have settled, and have these metrics."""
        count = len(self.nodes)
        return self.scrape_when("all is well", lambda scrape: (
            values(scrape, "belfry_daemon_ready") == [1] * count
            and values(scrape, "belfry_cluster_link_up") == [1] * count * (count - 1)
            and all(values(scrape, "belfry_cluster_settings_known"))
            and all(values(scrape, "belfry_redis_upstream_relays"))
            and not any(values(scrape, "belfry_copies_missing"))
            and all(values(scrape, metric) for metric in metrics)))

    def assert_fires(self, calm, troubled, *alerts, minutes=20, continued=None, quiet=CALM_MINUTES):
        """No alert is even pending while Prometheus gets `calm`, and these fire within `minutes` of `troubled`.
        The metric `continued` changes in each further minute as it did between the two scrapes. If `calm` shows
        an earlier trouble, only its last `quiet` minutes are without alerts."""
        tests = [{"expr": f"count_over_time(ALERTS[{quiet}m])", "eval_time": f"{CALM_MINUTES - 1}m30s",
                  "exp_samples": []}]
        for alert in alerts:
            firing = f'last_over_time(ALERTS{{alertname="{alert}",alertstate="firing"}}[{minutes + 1}m])'
            tests.append({"expr": f"group({firing})", "eval_time": f"{CALM_MINUTES + minutes}m30s",
                          "exp_samples": [{"labels": "{}", "value": 1}]})
        file = self.stage.folder / "rules_test.yml"
        file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": [{
            "interval": "1m", "input_series": list(history(calm, troubled, minutes, continued)),
            "promql_expr_test": tests}]}))
        run("promtool", "test", "rules", file, timeout=PATIENCE)
        self.fired.update(alerts)
