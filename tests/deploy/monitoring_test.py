#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Alerts and dashboard: a real Prometheus asks a real cluster everything that they ask, and each alert comes when it
should, and only then."""
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.parse
import urllib.request

import yaml

import own_namespaces
from own_namespaces import run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
import processes  # noqa: E402

RULES = ROOT / "deploy/prometheus/belfry.rules.yml"
ALERTS = [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]
DASHBOARD = json.loads((ROOT / "deploy/grafana/belfry.json").read_text())
GUIDE = ROOT / "docs/operate/alerts.md"

# One value a minute.
STEADY, RISING = "{}+0x150", "0+100x150"
PEACE = {
    "up": STEADY.format(1),
    "belfry_daemon_ready": STEADY.format(1),
    'belfry_cluster_link_up{peer="b"}': STEADY.format(1),
    'belfry_region_nodes_up{far_region="syd"}': STEADY.format(1),
    "belfry_cluster_settings_known": STEADY.format(1),
    'belfry_tls_certificate_expiring{setting="cert"}': STEADY.format(0),
    'belfry_tls_certificate_left_seconds{setting="cert"}': STEADY.format(60),
    'belfry_cluster_lost_total{peer="b"}': STEADY.format(7),
    'belfry_cluster_clock_ahead_seconds{peer="b"}': STEADY.format(0),
    "belfry_core_dropped_total": STEADY.format(7),
    "belfry_core_client_dropped_total": STEADY.format(7),
    "belfry_core_memory_used_bytes": STEADY.format(50),
    "belfry_core_memory_limit_bytes": STEADY.format(100),
    "belfry_core_shed_total": STEADY.format(7),
    "belfry_core_spills_total": "0+1x150",
    "belfry_rpc_connections_refused_total": STEADY.format(7),
    "belfry_redis_connections_refused_total": STEADY.format(7),
    "belfry_web_connections_refused_total": STEADY.format(7),
    "belfry_daemon_reloads_refused_total": STEADY.format(7),
    "belfry_daemon_log_lines_dropped_total": STEADY.format(7),
    "belfry_store_full": STEADY.format(0),
    "belfry_store_offline": STEADY.format(0),
    'belfry_store_damaged_reads_total{store="disk"}': STEADY.format(7),
    "belfry_store_free_bytes": "9000000-1x150",
    'belfry_store_refused_busy_total{store="disk"}': STEADY.format(7),
    'belfry_group_lag_seconds{group="g"}': STEADY.format(60),
    'belfry_group_dead_letters_total{group="g"}': STEADY.format(7),
    'belfry_group_dead_letters_waiting{group="g"}': STEADY.format(7),
    'belfry_group_gaps_total{group="g"}': STEADY.format(7),
    'belfry_group_last_loss_timestamp_seconds{group="g"}': STEADY.format(7),
    "belfry_redis_upstream_relays": STEADY.format(1),
    "belfry_redis_upstream_messages_refused_total": STEADY.format(7),
    "belfry_redis_upstream_messages_unsent_total": STEADY.format(7),
}
TROUBLE = {
    "BelfryNodeGone": ("up", STEADY.format(0)),
    "BelfryClusterGone": ("up", "1+0x100 stale"),
    "BelfryNodeNotReady": ("belfry_daemon_ready", STEADY.format(0)),
    "BelfryCertificateExpiring": ('belfry_tls_certificate_expiring{setting="cert"}', STEADY.format(1)),
    "BelfryCertificateExpired": ('belfry_tls_certificate_left_seconds{setting="cert"}', STEADY.format(-1)),
    "BelfryLinkDown": ('belfry_cluster_link_up{peer="b"}', STEADY.format(0)),
    "BelfryRegionCutOff": ('belfry_region_nodes_up{far_region="syd"}', STEADY.format(0)),
    "BelfrySettingsUnknown": ("belfry_cluster_settings_known", STEADY.format(0)),
    "BelfryLargePacketsLost": ('belfry_cluster_small_packets{peer="b"}', STEADY.format(1)),
    "BelfryMessagesLostBetweenNodes": ('belfry_cluster_lost_total{peer="b"}', RISING),
    "BelfryClocksDiffer": ('belfry_cluster_clock_ahead_seconds{peer="b"}', STEADY.format(-7)),
    "BelfrySlowSubscribers": ("belfry_core_dropped_total", RISING),
    "BelfrySlowHandlers": ("belfry_core_client_dropped_total", RISING),
    "BelfryMemoryHigh": ("belfry_core_memory_used_bytes", STEADY.format(65)),
    "BelfryMemoryShed": ("belfry_core_shed_total", RISING),
    "BelfryReactorBusy": ("belfry_core_spills_total", RISING),
    "BelfryConnectionsRefused": ("belfry_redis_connections_refused_total", RISING),
    "BelfryReloadRefused": ("belfry_daemon_reloads_refused_total", RISING),
    "BelfryLogLinesLost": ("belfry_daemon_log_lines_dropped_total", RISING),
    "BelfryStoreFull": ("belfry_store_full", STEADY.format(1)),
    "BelfryStoreOffline": ("belfry_store_offline", STEADY.format(1)),
    "BelfryStoreDamaged": ('belfry_store_damaged_reads_total{store="disk"}', RISING),
    "BelfryCopiesMissing": ('belfry_copies_missing{node="b"}', STEADY.format(3)),
    "BelfryDiskFilling": ("belfry_store_free_bytes", "9000000-10000x150"),
    "BelfryDiskSlow": ('belfry_store_refused_busy_total{store="disk"}', RISING),
    "BelfryGroupLags": ('belfry_group_lag_seconds{group="g"}', RISING),
    "BelfryGroupDeadLetters": ('belfry_group_dead_letters_total{group="g"}', RISING),
    "BelfryGroupLosesMessages": ('belfry_group_gaps_total{group="g"}', RISING),
    "BelfryRedisNotHeard": ("belfry_redis_upstream_relays", STEADY.format(0)),
    "BelfryRedisMessagesLost": ("belfry_redis_upstream_messages_unsent_total", RISING),
}


def labelled(series):
    """With those that Prometheus adds."""
    name, _, labels = series.rstrip("}").partition("{")
    return f'{name}{{{labels + "," if labels else ""}job="belfry",instance="a"}}'


def expected(rule, series):
    """The alert as it comes."""
    labels = dict(re.findall(r'(\w+)="(\w+)"', labelled(series)))
    if "by (job)" in rule["expr"]:
        labels = {"job": "belfry"}
    text = re.sub(r"{{ \$labels\.(\w+) }}", lambda match: labels[match.group(1)], rule["annotations"]["summary"])
    return {"exp_labels": {**labels, **rule["labels"]}, "exp_annotations": {**rule["annotations"], "summary": text}}


def evaluate(tests):
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        yaml.safe_dump({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": tests}, file)
        file.flush()
        run("promtool", "test", "rules", file.name)


class Alerts(unittest.TestCase):
    def test_files_are_right(self):
        run("promtool", "check", "rules", RULES)
        # The jobs for Kubernetes and Fly.io name files that the user copies.
        with tempfile.TemporaryDirectory() as folder:
            for name in ("clients-ca.pem", "metrics-token"):
                pathlib.Path(folder, name).touch()
            pathlib.Path(folder, "prometheus").symlink_to(RULES.parent)
            config = pathlib.Path(folder, "prometheus.yml")
            config.write_text((ROOT / "deploy/prometheus.yml").read_text().replace("/etc/prometheus", folder))
            run("promtool", "check", "config", config)

    def test_each_is_explained(self):
        explained = re.findall("^### (.*)$", GUIDE.read_text(), re.MULTILINE)
        self.assertEqual(sorted(explained), sorted(rule["alert"] for rule in ALERTS))
        for rule in ALERTS:
            self.assertEqual(rule["annotations"]["description"], f"docs/operate/alerts.md#{rule['alert'].lower()}")

    def test_each_comes_when_it_should(self):
        tests = []
        # A counter may also begin above zero, and never rise.
        born = [(rule["alert"], (TROUBLE[rule["alert"]][0], "_x115 1+0x35")) for rule in ALERTS
                if "increase(" in rule["expr"]]
        for trouble, (series, values) in [(None, ("", "")), *TROUBLE.items(), *born]:
            now = {**PEACE, series: values} if trouble else PEACE
            tests.append({
                "interval": "1m",
                "input_series": [{"series": labelled(each), "values": value} for each, value in now.items()],
                "alert_rule_test": [{"eval_time": "2h", "alertname": rule["alert"],
                                     "exp_alerts": [expected(rule, series)] if rule["alert"] == trouble else []}
                                    for rule in ALERTS]})
        self.assertEqual(set(TROUBLE), {rule["alert"] for rule in ALERTS})
        evaluate(tests)

    def test_a_group_that_returns_to_a_node_with_a_new_loss_is_reported(self):
        """Its series is missing in the same way while the node cannot be scraped, which is no loss."""
        missing = "1+0x169 stale _x29 1+0x100"
        tests = []
        for alert in "BelfryGroupDeadLetters", "BelfryGroupLosesMessages":
            series = TROUBLE[alert][0]
            (rule,) = [each for each in ALERTS if each["alert"] == alert]
            for up, alerts in ("1+0x300", [expected(rule, series)]), ("1+0x169 0+0x29 1+0x100", []):
                tests.append({
                    "interval": "1m",
                    "input_series": [{"series": labelled(series), "values": missing},
                                     {"series": labelled("up"), "values": up}],
                    "alert_rule_test": [{"eval_time": time, "alertname": alert, "exp_alerts": then}
                                        for time, then in (("195m", []), ("250m", alerts), ("270m", []))]})
        evaluate(tests)

    def test_a_job_that_loses_all_its_targets_is_reported(self):
        """A target that leaves service discovery has no `up` at all."""
        stays, leaves = STEADY.format(1), "1+0x20 stale"
        jobs = {"belfry-gone": (leaves, leaves), "belfry-scaled-down": (stays, leaves), "other": (leaves,),
                "belfry-replaced": (leaves, "_x22 1+0x150")}
        gone = [{"labels": '{job="belfry-gone"}', "value": 1}]
        evaluate([{
            "interval": "1m",
            "input_series": [{"series": f'up{{job="{job}",instance="{number}"}}', "values": values}
                             for job, targets in jobs.items() for number, values in enumerate(targets)],
            "promql_expr_test": [
                {"expr": 'count by (job) (ALERTS{alertstate="firing"})', "eval_time": time, "exp_samples": samples}
                for time, samples in (("21m", []), ("25m", gone), ("2h", gone))]}])


@unittest.skipUnless(own_namespaces.inside(), "only root may make namespaces")
class Metrics(unittest.TestCase):
    """Prometheus has its usual port, in a network of its own."""

    def setUp(self):
        run("ip", "link", "set", "lo", "up")
        self.stage = self.enterContext(processes.Stage())
        first = self.start("a", "--set", "listen.web=127.0.0.1:0", "--set", "listen.redis=127.0.0.1:0", "--set",
                           "redis.upstream=127.0.0.1:6400", "--set", "node.region=ams")
        key, cert = self.stage.folder / "key", self.stage.folder / "cert"
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=b", "-keyout", key, "-out", cert)
        second = self.start("b", "--set", f"cluster.seeds=127.0.0.1:{first['peer']}", "--set", "node.region=syd",
                            "--set", f"security.tls.cert={cert}", "--set", f"security.tls.key={key}")
        # These two have no shared logs, which groups need in a cluster.
        alone = self.start("c", "--set", "node.data_dir=alone")
        run(processes.BIN / "belfry", "group", "set", "g", "--filter", "a", "--server", f"127.0.0.1:{alone['grpc']}")
        config = self.stage.folder / "prometheus.yml"
        config.write_text(json.dumps({
            "global": {"scrape_interval": "200ms", "scrape_timeout": "200ms"},
            "scrape_configs": [{"job_name": "belfry", "static_configs": [
                {"targets": [f"127.0.0.1:{ports['http']}" for ports in (first, second, alone)]}]}]}))
        with open(self.stage.folder / "log", "wb") as log:
            self.stage.programs.append(subprocess.Popen(
                ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={self.stage.folder}/data",
                 "--web.listen-address=127.0.0.1:9090"], stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def start(self, name, *words):
        _, ports = self.stage.start(name, "belfryd", "--set", f"node.id={name}", *words, *(
            word for key in ("grpc", "peer", "http") for word in ("--set", f"listen.{key}=127.0.0.1:0")))
        return ports

    @staticmethod
    def ask(query):
        """The labels of each answer."""
        url = "http://127.0.0.1:9090/api/v1/query?" + urllib.parse.urlencode({"query": query})
        try:
            with urllib.request.urlopen(url, timeout=processes.PATIENCE) as answer:
                return [each["metric"] for each in json.load(answer)["data"]["result"]]
        except urllib.error.HTTPError as error:
            if error.code != 503:
                raise AssertionError(f"{query}: {error.read().decode()}") from error
        except urllib.error.URLError:
            pass
        return []  # it starts

    def check(self, query, labels):
        found = processes.eventually(f"there is an answer to {query}", lambda: self.ask(query))
        for label in labels:
            self.assertIn(label, found[0], query)

    def test_everything_that_is_asked_for_is_there(self):
        for rule in ALERTS:
            for series in re.findall(r"belfry_\w+(?:{.*?})?", rule["expr"]):
                self.check(series, re.findall(r"\$labels\.(\w+)", rule["annotations"]["summary"]))
        variables = [each["definition"] for each in DASHBOARD["templating"]["list"] if "definition" in each]
        for variable in variables:
            series, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable).groups()
            self.check(series.replace("$cluster", "belfry"), [label])
        for panel in DASHBOARD["panels"]:
            for target in panel.get("targets", []):
                query = target["expr"].replace("$cluster", "belfry").replace("$node", ".*")
                self.check(query.replace("$__rate_interval", "1m"),
                           re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))


if __name__ == "__main__":
    own_namespaces.enter()
    unittest.main(verbosity=2)
