#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry cluster recover: two of the three disks with topics are lost, and the topics continue with the third."""
import json
import shutil
import unittest

from keepers_case import KeepersCase
from pages import bad_days
from processes import PATIENCE, eventually

TOPICS = [f"log.{number}" for number in range(6)]


class Recover(KeepersCase):
    def setUp(self):
        super().setUp()
        self.publish("a", "first")

    def publish(self, name, payload):
        for topic in TOPICS:
            eventually(f"{topic} takes a message", lambda topic=topic: self.belfry(
                "pub", topic, payload, "--ack", "stored", "--server", self.nodes[name].server).returncode == 0)

    def recover(self, name, *words):
        (command,) = bad_days()["two disks of three are lost"].commands
        return self.belfry(*command, *words, "--server", self.nodes[name].server)

    def assert_recovered(self, name):
        done = self.recover(name, "--yes", "--json")
        self.assertEqual(done.returncode, 0, done)
        missing = [each for each in "abc" if each != name]
        self.assertEqual(json.loads(done.stdout), {"groups": 16, "missing": missing})

    def test_topics_continue_with_the_last_disk(self):
        reader = self.subscribe(self.nodes["a"], TOPICS[0], "--from", "earliest")
        while self.next_event(reader).get("payload") != "first":
            pass
        self.assertIn(b"nothing to recover", self.recover("a").stdout)
        self.kill("b", "c")
        for name in "bc":
            shutil.rmtree(self.stage.folder / name)
        sign = bad_days()["two disks of three are lost"].sign
        eventually("it says so", lambda: sign in self.nodes["a"].readiness()[1])
        refused = self.recover("a")
        self.assertEqual((refused.returncode, refused.stdout), (2, b""), refused)
        self.assertRegex(refused.stderr.decode(), "lost their disks: b, c\n(.*\n)*belfry: nothing was changed.*--yes")
        self.assert_recovered("a")
        self.publish("a", "second")
        for topic in TOPICS:
            self.assertEqual(self.payloads("a", topic), ["first", "second"])
        gap, reset, again, new = (self.next_event(reader) for _ in range(4))
        self.assertEqual((gap["type"], gap["cause"]), ("gap", "topic_reset"), gap)
        self.assertEqual((reset["type"], reset["verdict"]), ("subscribed", "reset"), reset)
        self.assertEqual([(each["payload"], each["offset"]) for each in (again, new)], [("first", 0), ("second", 1)])
        self.assertIn(b"nothing to recover", self.recover("a").stdout)
        self.start_keepers("bc")
        # Now they are a majority.
        self.kill("a")
        self.publish("b", "third")
        for topic in TOPICS:
            self.assertEqual(self.payloads("c", topic), ["first", "second", "third"])

    def test_new_disks_do_not_continue_without_the_last_one(self):
        self.kill("b", "c")
        for name in "bc":
            shutil.rmtree(self.stage.folder / name)
        self.start_nodes("bc")
        for name in "bc":
            # For the second time in its log.
            eventually(f"{name} waits for copies",
                       lambda name=name: self.nodes[name].text().count("storing replicas of") == 2)
        self.kill("a")
        alone = self.recover("b", "--yes")
        self.assertEqual((alone.returncode, alone.stdout), (1, b""), alone)
        self.assertIn(b"no replica on any available node", alone.stderr)
        self.start_nodes("a")
        self.await_states(self.nodes["b"], a="up", b="self", c="up")
        self.assert_recovered("a")
        self.publish("b", "second")
        for topic in TOPICS:
            self.assertEqual(self.payloads("c", topic), ["first", "second"])

    def test_a_lost_node_with_its_old_disk_gets_new_copies(self):
        a = self.nodes["a"]
        (before,) = self.of(a, "fetch", TOPICS[0])
        self.of(a, "sub", TOPICS[0], "--group", "billing", "--count", "1")
        eventually("it is acknowledged", lambda: self.of(a, "group", "show", "billing")[0]["lag"] == 0)
        # This returns when the position is stored, too.
        self.of(a, "group", "set", "billing", "--max-attempts", "7")
        self.of(a, "wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")
        self.kill("b", "c")
        self.assert_recovered("a")
        self.publish("a", "second")
        after = self.of(a, "fetch", TOPICS[0])[0]
        self.assertEqual((after["uid"], after["epoch"] == before["epoch"]), (before["uid"], False))
        taken = self.of(a, "sub", TOPICS[0], "--group", "billing", "--count", "1")
        self.assertEqual([each["payload"] for each in taken if "payload" in each], ["second"], "the group continues")
        self.start_keepers("b")
        self.assertIn("recovered a shard without this node", self.nodes["b"].text())
        for topic in TOPICS:
            self.assertEqual(self.payloads("b", topic), ["first", "second"])
        self.start_keepers("c")
        self.kill("a")
        self.publish("b", "third")
        for topic in TOPICS:
            self.assertEqual(self.payloads("c", topic), ["first", "second", "third"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
