# SPDX-License-Identifier: Apache-2.0
"""The generated parts of docs/reference/metrics.md: what /metrics shows on a node with every feature in use."""
import contextlib
import pathlib
import re
import secrets
import socket
import tempfile
import time
import urllib.request
from typing import Any, NamedTuple

from programs import START_SECONDS, Program, Trouble, output_of, wait_for_ports
from reference_markdown import ROOT, inline, table

# The part of the page for each word after "belfry_".
PARTS = {"core": "messages", "store": "store", "holders": "store", "group": "consumer groups", "cluster": "cluster",
         "copies": "replication", "rpc": "grpc", "small": "grpc", "tls": "auth", "web": "http", "redis": "redis",
         "auth": "auth", "region": "cluster", "session": "cluster", "pusher": "websockets", "daemon": "process",
         "process": "process"}


class Metric(NamedTuple):
    type: str
    labels: list[str]
    help: str


def names_in_sources() -> set[str]:
    """Every "belfry_..." string in the broker's files that register metrics or list them for registration."""
    names = set()
    for path in [*(ROOT / "broker").rglob("*.cc"), *(ROOT / "broker").rglob("*.h")]:
        text = path.read_text()
        if re.search(r"Add(Counter|Gauge|Histogram)|kNodeNumbers", text):
            names.update(re.findall(r'"(belfry_\w+)"', text))
    return names


def parse(page: str) -> dict[str, Metric]:
    """The metrics that have a series: only a series shows the labels."""
    helps = dict(re.findall(r"^# HELP (\w+) (.*)$", page, re.MULTILINE))
    metrics = {}
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", page, re.MULTILINE):
        series = re.findall(rf"^{name}{'_count' if kind == 'histogram' else ''}({{.*}})? ", page, re.MULTILINE)
        if series:
            metrics[name] = Metric(kind, sorted(set(re.findall(r'(\w+)="', "".join(series)))), helps[name])
    return metrics


def start_node(stack: contextlib.ExitStack, binaries: pathlib.Path, folder: pathlib.Path, name: str,
               *settings: str, tables: str = "") -> Any:
    """Its ports. It ends with the stack."""
    config = folder / f"{name}.toml"
    config.write_text(f"# Node {name}\n{tables}")
    words: list[object] = [binaries / "belfryd", "--config", config, "--ports-file", folder / f"{name}.ports"]
    for setting in (*(f"listen.{listener}=127.0.0.1:0" for listener in ("grpc", "peer", "http", "redis", "web")),
                    f"node.id={name}", f"node.data_dir={folder}/{name}", f"node.runtime_dir={folder}/{name}-run",
                    "io.threads=1", "store.ballast=0B", "session.drain_window=0s", *settings):
        words += ["--set", setting]
    node = Program(name, words, folder)
    stack.callback(node.end)
    return wait_for_ports(node, folder / f"{name}.ports")


def scrape(ports: list[int], expected: set[str]) -> dict[str, Metric]:
    """Repeats until each expected metric has a series: those of peers appear only after the nodes have met."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    metrics: dict[str, Metric] = {}
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        for port in ports:
            with direct.open(f"http://127.0.0.1:{port}/metrics", timeout=START_SECONDS) as answer:
                metrics.update(parse(answer.read().decode()))
        if expected <= metrics.keys():
            return metrics
        time.sleep(0.05)
    raise Trouble(f"the sources have metrics that no node shows: {sorted(expected - metrics.keys())}; "
                  "rebuild, or enable their feature in tools/reference_metrics.py")


def collect(binaries: pathlib.Path) -> dict[str, Metric]:
    """From a cluster of two regions, and a single node with a consumer group, a Pusher app and redis.upstream."""
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="belfry-docs-")))
        upstream = stack.enter_context(socket.socket())  # refuses connections, which is enough for its metrics
        upstream.bind(("127.0.0.1", 0))
        secret = folder / "secret"
        secret.touch(0o600)
        secret.write_text(secrets.token_hex(16))
        single = start_node(stack, binaries, folder, "single", f"redis.upstream=127.0.0.1:{upstream.getsockname()[1]}",
                            tables=f'[[pusher]]\nid = "shop"\nkey = "shop"\nsecret_file = "{secret}"\n')
        output_of("openssl", ["openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=localhost",
                              "-keyout", folder / "key", "-out", folder / "cert"], folder, START_SECONDS)
        first = start_node(stack, binaries, folder, "first", "node.region=ams", f"security.tls.cert={folder}/cert",
                           f"security.tls.key={folder}/key")
        start_node(stack, binaries, folder, "second", "node.region=syd", f"cluster.seeds=127.0.0.1:{first['peer']}")
        belfry = [binaries / "belfry", "--server", f"127.0.0.1:{single['grpc']}"]
        for words in ("wait",), ("group", "set", "billing", "--filter", "orders.>"):
            output_of("belfry", [*belfry, *words], folder, START_SECONDS)
        metrics = scrape([first["http"], single["http"]], names_in_sources())
    return metrics


def parts(binaries: pathlib.Path) -> dict[str, str]:
    rows: dict[str, list[tuple[str, ...]]] = {part: [] for part in PARTS.values()}
    for name, metric in sorted(collect(binaries).items()):
        part = PARTS.get(name.split("_")[1])
        if part is None:
            raise Trouble(f"{name} belongs to no part of the page; add it to PARTS in tools/reference_metrics.py")
        labels = ", ".join(f"`{label}`" for label in metric.labels)
        rows[part].append((f"`{name}`", metric.type, labels, inline(metric.help)))
    return {part: table(("metric", "type", "labels", "description"), each) for part, each in rows.items()}
