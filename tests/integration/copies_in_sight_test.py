#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What operators see of topics with copies on three nodes, as a new cluster keeps them: every tool counts them,
whichever node is asked."""
import json
import os
import random
import shutil
import socket
import unittest
import urllib.error
import urllib.request
from unittest import mock

from prometheus_client.parser import text_string_to_metric_families

from cluster_test import ClusterCase
from processes import PATIENCE, eventually

TOPICS = [f"log.{number}" for number in range(6)]


class CopiesInSight(ClusterCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text('[[topics]]\nmatch = "log.>"\nreplay = "disk"\n')
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abc"}
        self.nodes = {name: self.start_keeper(name) for name in "abc"}
        for node in self.nodes.values():
            self.ok("wait", "--replicas", "--timeout", "60s", "--server", node.server)
        for topic in TOPICS:
            self.ok("pub", topic, "x", "--ack", "stored", "--server", self.nodes["a"].server)

    def start_keeper(self, name, *sets):
        seeds = [f"127.0.0.1:{ports['peer']}" for ports in self.ports.values()]
        return self.start(name, *seeds, ports=self.ports[name], config=self.config,
                          sets=(f"node.data_dir={self.stage.folder}/{name}", *sets))

    @staticmethod
    def page(node, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{node.ports['http']}/{path}") as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metrics(self, node):
        families = text_string_to_metric_families(self.page(node, "metrics")[1])
        return {(each.name, each.labels.get("store")): each.value for family in families for each in family.samples}

    def test_topics_are_counted_once_by_everything(self):
        for node in self.nodes.values():
            def listed(node=node):
                status = json.loads(self.page(node, "status.json?cluster")[1])
                # Each node collects its lists once a second at most.
                return sorted(each["topic"] for each in status["replay_topics"]) == TOPICS and status
            status = eventually("the page has all topics", listed)
            self.assertEqual(status["replay_topics_total"], len(TOPICS))
            self.assertEqual([each["log"]["head"] for each in status["replay_topics"]], [1] * len(TOPICS))
            self.assertEqual([(each["topic"], each["head"]) for each in self.of(node, "topics", "log.>")],
                             [(topic, 1) for topic in TOPICS])

        def settled():
            # While a group is handed to another leader, its copies and topics are not counted.
            shown = [self.of(node, "status")[0] for node in self.nodes.values()]
            whole = all(each["copies"]["whole"] == 16 for each in shown)
            return whole and sum(each["store"]["topics"] for each in shown) == len(TOPICS) and shown
        for each in eventually("all copies and topics are counted", settled):
            self.assertEqual((each["store"]["state"], each["copies"]["groups"]), ("serving", 16))
        metrics = [self.metrics(node) for node in self.nodes.values()]
        self.assertEqual(sum(each["belfry_store_messages_total", "copies"] for each in metrics), len(TOPICS))
        self.assertTrue(all(each["belfry_store_free_bytes", None] > 0 for each in metrics))

    def test_a_full_disk_is_told(self):
        self.stage.end(self.nodes["c"].process)
        free = shutil.disk_usage(self.stage.folder).free
        full = self.start_keeper("c", f"store.free_min={2 * free}")
        eventually("it says so", lambda: self.metrics(full)["belfry_store_full", None] == 1)
        self.assertEqual(self.of(full, "status")[0]["store"]["state"], "full")
        self.assertEqual(self.metrics(self.nodes["a"])["belfry_store_full", None], 0)

    def test_upgrades_stop_at_a_node_whose_store_is_offline(self):
        self.ok("topic", "set", "alone.>", "--replay", "disk", "--replicas", "1", "--server", self.nodes["a"].server)
        self.stage.end(self.nodes["c"].process)
        c = self.start_keeper("c", f"node.runtime_dir={self.broken_runtime_dir()}")
        eventually("it has its replicas", lambda: self.page(c, "readyz")[0] == 200 and self.belfry(
            "wait", "--replicas", "--server", self.nodes["a"].server).returncode == 0)
        for path in ("readyz?copies", "readyz?copies=first"):
            status, text = self.page(c, path)
            self.assertEqual(status, 503, text)
            self.assertIn("offline", text)
        self.assertIn(b"offline", self.belfry("wait", "--replicas", "--timeout", "1s", "--server", c.server).stderr)

    def test_systemd_shows_an_offline_store(self):
        self.ok("topic", "set", "alone.>", "--replay", "disk", "--replicas", "1", "--server", self.nodes["a"].server)
        self.stage.end(self.nodes["c"].process)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.stage.folder / "notify"))
            systemd.settimeout(PATIENCE)
            with mock.patch.dict(os.environ, NOTIFY_SOCKET=str(self.stage.folder / "notify")):
                self.start_keeper("c", f"node.runtime_dir={self.broken_runtime_dir()}")
            while systemd.recv(4096) != b"READY=1":
                pass
            self.assertRegex(systemd.recv(4096), b"STATUS=ready at .*offline")

    def test_missing_copies_can_be_waited_for(self):
        self.nodes["c"].process.kill()
        self.nodes["c"].process.wait()
        server = self.nodes["a"].server
        eventually("they are missed", lambda: "node c has replicas that are not in sync" in self.belfry(
            "wait", "--replicas", "--timeout", "1s", "--server", server).stderr.decode())
        self.await_ready(server)
        eventually("it has its own, once all shards have leaders",
                   lambda: self.page(self.nodes["a"], "readyz?copies")[0] == 200)
        self.nodes["c"] = self.start_keeper("c")
        self.ok("wait", "--replicas", "--timeout", "60s", "--server", server)

    def test_upgrades_wait_for_the_copies_of_a_new_disk(self):
        self.ok("pub", "log.0", "--lines", "--ack", "stored", "--server", self.nodes["a"].server,
                stdin=b"".join(random.randbytes(1000).hex().encode() + b"\n" for _ in range(16_000)))
        self.nodes["c"].process.kill()
        self.nodes["c"].process.wait()
        shutil.rmtree(self.stage.folder / "c")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.stage.folder / "notify"))
            systemd.settimeout(PATIENCE)
            with mock.patch.dict(os.environ, NOTIFY_SOCKET=str(self.stage.folder / "notify")):
                self.nodes["c"] = c = self.start_keeper("c", "cluster.copy_rate=1MiB")
            while not systemd.recv(4096).startswith(b"STATUS=ready; catching up"):
                pass
            self.assertEqual([self.page(c, path)[0] for path in ("readyz", "readyz?copies=first")], [200, 503])
            while systemd.recv(4096) != b"READY=1":
                pass
        self.assertEqual(self.page(c, "readyz?copies=first")[0], 200)
        # They cannot have any now, and serve live topics.
        for name in "ab":
            self.nodes[name].process.kill()
            self.nodes[name].process.wait()
        self.assertEqual(self.page(c, "readyz?copies=first")[0], 200)
        self.stage.end(c.process)
        c = self.start_keeper("c", "cluster.join_timeout=1s")
        eventually("it does not wait for a majority", lambda: self.page(c, "readyz?copies=first")[0] == 200)


if __name__ == "__main__":
    unittest.main(verbosity=2)
