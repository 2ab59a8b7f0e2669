#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster keeps its data through ordinary operating: growth, removals, deletions, backups and a frozen node."""
import os
import shutil
import signal
import sys
import unittest

from keepers_case import KeepersCase
from processes import PATIENCE, ROOT, eventually

sys.path.insert(0, str(ROOT / "client-lib/python/src"))
import belfry  # noqa: E402
import belfry.blocking  # noqa: E402

MIB = 1 << 20


class Operating(KeepersCase):
    def setUp(self):
        super().setUp()
        self.environment["BELFRY_SERVER"] = self.nodes["a"].server

    def start_fourth(self):
        self.nodes["d"] = self.start("d", self.nodes["a"].peer, config=self.config,
                                     sets=(f"node.data_dir={self.stage.folder}/d",))
        self.await_ready(self.nodes["d"].server)
        self.ok("cluster", "add", "d")

    def replicas(self, *topics):
        return [self.json_of("topic", "show", topic)["replicas"] for topic in topics]

    def test_declared_topics_follow_the_default_and_a_removed_node_blocks_nothing(self):
        self.ok("cluster", "replicas", "1")
        topics = ("orders.eu", "named", "orders.own.eu", "fast.eu")
        with belfry.blocking.connect(self.nodes["b"].server) as client:
            client.ensure_topics("orders.>", replay="disk")
        self.ok("topic", "set", "named", "--replay", "disk")
        self.ok("topic", "set", "orders.own.>", "--replicas", "1")
        self.ok("topic", "set", "fast.>", "--replay", "disk", "--durability", "async")
        for topic in topics:
            self.ok("pub", topic, "one", "--ack", "stored")
        self.assertEqual(self.json_of("cluster", "replicas", "3"), {"copies": 3})
        self.assertEqual(self.replicas(*topics), [3, 3, 1, 1])
        self.assertEqual(self.json_of("status")["warnings"], [])

        self.start_fourth()
        for _ in ("fast.>", "orders.own.>"):
            advice = self.fails(1, "cluster", "remove", "c").split("(belfry ")[1].rstrip(")")
            self.ok(*advice.replace("'", "").split())
        self.ok("cluster", "remove", "c")
        self.kill("c")
        self.ok("topic", "set", "later.>", "--replay", "disk")
        self.assertEqual([self.payloads("d", topic) for topic in topics], [["one"]] * 4)

    def test_a_removal_that_cannot_finish_says_why(self):
        self.start_fourth()
        self.kill("b")
        self.await_states(self.nodes["a"], a="self", b="down", c="up", d="up")
        stuck = self.belfry("cluster", "remove", "d")
        self.assertEqual(stuck.returncode, 1)
        self.assertIn(b"cannot finish, because b is unavailable: start it", stuck.stderr)
        self.start_nodes("b")
        self.ok("cluster", "remove", "d")

    def test_every_replica_frees_the_space_of_deleted_and_trimmed_messages(self):
        def tables():
            return [node["table_bytes"] for node in self.json_of("disk")["nodes"]]
        self.ok("pub", "log.kept", "one", "--ack", "stored")
        with belfry.blocking.connect(self.nodes["a"].server) as client:
            for topic in ("log.deleted", "log.trimmed") * 30:
                client.publish(topic, os.urandom(MIB), ack="stored", timeout=PATIENCE)
            client.publish("log.trimmed", "last", ack="stored")
        eventually("the messages are in tables", lambda: min(tables()) > 40 * MIB)
        self.ok("topic", "delete", "log.deleted", "--yes")
        self.ok("topic", "set", "log.trimmed", "--retain-messages", "1", "--yes")
        self.kill("c")
        self.start_keepers("c")
        eventually("all nodes have freed the space", lambda: max(tables()) < 10 * MIB)
        for name in "abc":
            self.assertEqual(self.payloads(name, "log.kept") + self.payloads(name, "log.trimmed"), ["one", "last"])

    def test_replicas_that_could_not_be_opened_open_by_themselves(self):
        self.ok("pub", "log.a", "one", "--ack", "stored")
        self.kill("c")
        obstacle = self.stage.folder / "c/replicas/log/lock"
        obstacle.unlink()
        obstacle.mkdir()
        self.start_nodes("c")
        eventually("c reports it", lambda: "this node has no replicas" in self.nodes["c"].text())
        obstacle.rmdir()
        self.ok("wait", "--replicas", "--server", self.nodes["c"].server)
        self.kill("b")
        self.ok("pub", "log.a", "two", "--ack", "stored")
        self.assertEqual(self.payloads("c", "log.a"), ["one", "two"])

    def test_a_restore_takes_groups_as_they_were_before_the_stores_were_copied(self):
        early, late = self.stage.folder / "early", self.stage.folder / "late"

        def work(payload, deadline):
            self.ok("pub", "log.a", payload, "--ack", "stored")
            self.assertIn(payload, self.ok("sub", "log.>", "--group", "billing", "--count", "1"))
            # A change of the group stores its positions.
            self.ok("group", "set", "billing", "--deadline", deadline)
        self.ok("group", "set", "billing", "--filter", "log.>")
        work("first", "1h")
        self.ok("backup", early)
        work("second", "2h")
        self.ok("group", "set", "later", "--filter", "log.>")
        self.ok("backup", late)
        # As if all that had happened during one backup.
        (late / "manifest").unlink()
        state = (early / "group-state").read_bytes()
        (late / "group-state").write_bytes(state[:-1])
        self.assertIn("group-state", self.fails(1, "restore", late, self.stage.folder / "restored"))
        shutil.copy(early / "group-state", late)
        self.ok("restore", late, self.stage.folder / "restored")
        self.start_broker("node.data_dir=restored", "listen.peer=", config=self.config)
        self.assertIn(b"second", self.belfry("sub", "log.>", "--group", "billing", "--count", "1").stdout)
        self.assertNotIn("later", self.ok("groups"))

    def test_a_write_that_was_given_up_does_not_overwrite_a_later_one(self):
        self.ok("topic", "set", "log.>", "--keys", "10")
        self.ok("cluster", "balance")
        self.ok("put", "log.a", "mode", "first")
        frozen = self.nodes["b" if self.json_of("topic", "show", "log.a")["owner"] == "c" else "c"]
        with belfry.blocking.connect(frozen.server) as client:
            client.put("log.a", "mode", "second")
            frozen.process.send_signal(signal.SIGSTOP)
            self.addCleanup(frozen.process.send_signal, signal.SIGCONT)
            os.waitpid(frozen.process.pid, os.WUNTRACED)
            with self.assertRaises(belfry.BelfryError):
                client.put("log.a", "mode", "abandoned", timeout=1)
            client.put("log.a", "mode", "last", timeout=PATIENCE)
        frozen.process.send_signal(signal.SIGCONT)
        # This one follows the abandoned write to the leader.
        eventually("it forwards again", lambda: self.belfry(
            "put", "log.a", "other", "barrier", "--server", frozen.server).returncode == 0)
        self.assertEqual(self.payloads("a", "log.a")[:4], ["first", "second", "last", "barrier"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
