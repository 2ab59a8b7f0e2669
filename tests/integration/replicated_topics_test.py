#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Topics with copies on three nodes: any of them may go, for good, and nothing is missing or waits."""
import json
import shutil
import signal
import subprocess
import unittest

from cluster_test import ClusterCase
from pages import bad_days
from processes import eventually

TOPICS = [f"log.{number}" for number in range(6)]


class ReplicatedTopics(ClusterCase):
    def start_keeper(self, name, *seeds, copies="replicas = 3\n", nodes="a,b,c"):
        config = self.stage.folder / f"{name}.toml"
        config.write_text(f'[[topics]]\nmatch = "log.>"\nreplay = "disk"\n{copies}'
                          '[[topics]]\nmatch = "chat.>"\nreplay = "memory"\n')
        self.ports = getattr(self, "ports", {})
        ports = self.ports.setdefault(name, {key: self.stage.hold_port() for key in ("grpc", "peer", "http")})
        return self.start(name, *seeds, ports=ports, config=config,
                          sets=(f"cluster.nodes={nodes}", f"node.data_dir={self.stage.folder}/{name}"))

    def town(self):
        first = self.start_keeper("a")
        nodes = {"a": first, **{name: self.start_keeper(name, first.peer) for name in "bc"}}
        for name, node in nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in "abc"})
            self.await_ready(node.server)
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        return nodes

    def publish(self, node, topic, payload):
        def stored():
            done = self.belfry("pub", topic, payload, "--ack", "replicated", "--json", "--server", node.server)
            return done.returncode == 0 and json.loads(done.stdout)
        outcome = eventually(f"{topic} takes a message", stored)
        self.assertEqual(outcome["achieved"], "replicated")

    def payloads(self, node, topic):
        return [each["payload"] for each in self.of(node, "fetch", topic) if "payload" in each]

    def next_messages(self, sub):
        """One of each topic, without a gap."""
        messages = []
        while len(messages) < len(TOPICS):
            event = self.next_event(sub)
            self.assertNotEqual(event["type"], "gap", event)
            if event["type"] == "message":
                messages.append((event["topic"], event["payload"], event["offset"]))
        return set(messages)

    def next_of_log(self, sub):
        while True:
            event = self.next_event(sub)
            if event["type"] != "subscribed":
                return event

    def leader_of(self, node, topic):
        (shown,) = self.of(node, "topic", "show", topic)
        self.assertEqual((shown["replicas"], shown["leader"]), (3, shown["owner"]))
        return shown["leader"]

    def test_a_node_that_never_comes_back_is_not_missed(self):
        nodes = self.town()
        sub = self.subscribe(nodes["b"], "log.>", "--from", "earliest")
        self.assertEqual(self.next_messages(sub), {(topic, "first", 0) for topic in TOPICS})
        # With what it alone leads.
        eventually("each node leads some", lambda: {self.leader_of(nodes["b"], each) for each in TOPICS} == set("abc"))
        nodes["a"].process.kill()
        nodes["a"].process.wait()
        for topic in TOPICS:
            self.publish(nodes["c"], topic, "second")
            self.assertEqual(self.payloads(nodes["b"], topic), ["first", "second"])
        self.assertEqual(self.next_messages(sub), {(topic, "second", 1) for topic in TOPICS})

    def test_another_node_goes_on_with_what_is_in_memory(self):
        nodes = self.town()
        # Afterwards leaders stay where they are.
        self.ok("cluster", "balance", "--server", nodes["a"].server)
        topics = [f"chat.{number}" for number in range(6)]
        subs = {topic: self.subscribe(nodes["b"], topic, "--from", "earliest") for topic in topics}
        epochs = {}
        for topic, sub in subs.items():
            (outcome,) = self.of(nodes["c"], "pub", topic, "first", "--ack", "stored")
            self.assertEqual(outcome["achieved"], "accepted")
            epochs[topic] = self.next_of_log(sub)["epoch"]
            self.assertEqual([self.payloads(node, topic) for node in nodes.values()], [["first"]] * 3)
        leaders = {topic: self.leader_of(nodes["c"], topic) for topic in topics}
        self.assertIn("a", leaders.values())
        nodes["a"].process.kill()
        nodes["a"].process.wait()
        kept = 0
        for topic, sub in subs.items():
            self.of(nodes["c"], "pub", topic, "second", "--ack", "stored")
            event = self.next_of_log(sub)
            lost = event["type"] == "gap"
            # On a busy machine other leaders may lose an election, too, and even win the next one.
            self.assertTrue(lost or leaders[topic] != "a", event)
            if lost:
                event = self.next_of_log(sub)
            else:
                kept += 1
            self.assertEqual(self.payloads(nodes["b"], topic), ["second"] if lost else ["first", "second"])
            self.assertEqual((event["payload"], event["epoch"] != epochs[topic]), ("second", lost))
        self.assertGreater(kept, 0, f"topics of other leaders keep their messages: {leaders}")

    def test_what_is_in_memory_outlives_new_settings_of_other_topics(self):
        nodes = self.town()
        self.ok("cluster", "balance", "--server", nodes["a"].server)
        topics = [f"chat.{number}" for number in range(6)]
        for topic in topics:
            self.of(nodes["a"], "pub", topic, "first", "--ack", "stored")
        for change in (("status.>", "--replay", "disk"), ("status.>", "--replicas", "1"), ("status.>", "--reset")):
            self.of(nodes["b"], "topic", "set", *change)
            for topic in topics:
                self.assertEqual(eventually(topic, lambda: self.payloads(nodes["c"], topic)), ["first"], change)

    def test_a_node_with_an_empty_disk_gets_its_copies_again(self):
        nodes = self.town()
        nodes["c"].process.kill()
        nodes["c"].process.wait()
        shutil.rmtree(self.stage.folder / "c")
        eventually("it is missed", lambda: self.copies(nodes["a"])["c"]["whole"] == 0)
        day = bad_days()["a node is lost"]
        self.assertIn(day.sign, nodes["a"].readiness()[1])
        replacing = self.stage.run("belfry", *day.commands[0], "--server", nodes["a"].server,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        nodes["c"] = self.start_keeper("c", nodes["a"].peer)
        said, remarks = replacing.communicate(timeout=60)
        self.assertEqual(said, b"c has all 16 replicas in sync\n", remarks)
        self.assertIn(b"empty node.data_dir", remarks)
        # A shard's replicas are not counted while its leadership moves.
        eventually("it is back", lambda: self.copies(nodes["a"])["c"]["whole"] == 16)
        # From now on it is needed.
        nodes["a"].process.kill()
        nodes["a"].process.wait()
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "second")
            self.assertEqual(self.payloads(nodes["c"], topic), ["first", "second"])

    def copies(self, node):
        return {each["node"]: each["copies"] for each in self.of(node, "cluster")}

    def test_an_old_copy_of_the_disk_takes_no_part(self):
        nodes = self.town()
        self.stage.end(nodes["c"].process)
        shutil.copytree(self.stage.folder / "c", self.stage.folder / "old")
        # Otherwise "whole" below may still be the count from before the restart.
        eventually("it is missed", lambda: self.copies(nodes["a"])["c"]["whole"] == 0)
        nodes["c"] = self.start_keeper("c", nodes["a"].peer)
        eventually("it is back", lambda: self.copies(nodes["a"])["c"]["whole"] == 16)
        for name in "bc":
            nodes[name].process.kill()
            nodes[name].process.wait()
        shutil.rmtree(self.stage.folder / "c")
        (self.stage.folder / "old").rename(self.stage.folder / "c")
        # Two of three are there, but one has forgotten what it has said.
        nodes["c"] = self.start_keeper("c", nodes["a"].peer)
        eventually("it knows", lambda: "older than the data that this node acknowledged" in nodes["c"].readiness()[1])
        self.fails(1, "pub", TOPICS[0], "x", "--ack", "stored", "--server", nodes["a"].server)
        nodes["b"] = self.start_keeper("b", nodes["a"].peer)
        self.publish(nodes["a"], TOPICS[0], "second")

    def test_without_a_majority_nothing_is_stored(self):
        nodes = self.town()
        for name in "ab":
            nodes[name].process.kill()
            nodes[name].process.wait()
        eventually("it knows that it is alone", lambda: "quorum is lost" in nodes["c"].readiness()[1])
        # Or it is not known, if it has led until now.
        self.fails(1, "pub", "log.0", "x", "--ack", "stored", "--server", nodes["c"].server)
        nodes["a"] = self.start_keeper("a", nodes["c"].peer)
        self.publish(nodes["c"], "log.0", "second")
        kept = self.payloads(nodes["a"], "log.0")
        self.assertEqual((kept[0], kept[-1]), ("first", "second"), kept)

    def test_a_deleted_topic_begins_again(self):
        nodes = self.town()
        for name, topic in zip("abc", TOPICS):
            self.ok("topic", "delete", topic, "--yes", "--server", nodes[name].server)
            self.assertIn("no history", self.fails(1, "fetch", topic, "--server", nodes["b"].server))
            self.publish(nodes["c"], topic, "second")
            self.assertEqual(self.payloads(nodes["a"], topic), ["second"])
        self.assertIn("nothing to delete", self.fails(1, "topic", "delete", "log.none", "--yes", "--server",
                                                      nodes["b"].server))

    def test_retention_changes_for_all_copies(self):
        nodes = self.town()
        for node in nodes.values():
            self.publish(node, TOPICS[0], "later")
        self.of(nodes["b"], "topic", "set", TOPICS[0], "--retain-messages", "2")
        eventually("its leader keeps two", lambda: self.payloads(nodes["c"], TOPICS[0]) == ["later"] * 2)
        self.fails(1, "topic", "set", TOPICS[0], "--durability", "async", "--server", nodes["a"].server)
        # The next leader knows it, too.
        leader = self.leader_of(nodes["a"], TOPICS[0])
        nodes[leader].process.kill()
        nodes[leader].process.wait()
        other = next(node for name, node in nodes.items() if name != leader)
        self.publish(other, TOPICS[0], "last")
        eventually("it still keeps two", lambda: self.payloads(other, TOPICS[0]) == ["later", "last"])

    def test_a_log_that_a_node_had_alone_keeps_it_out(self):
        alone = self.start_keeper("a", copies="", nodes="")
        self.ok("pub", TOPICS[0], "alone", "--ack", "stored", "--server", alone.server)
        self.stage.end(alone.process)
        first = self.start_keeper("b")
        eventually("one is there", lambda: first.readiness()[0])
        node = self.start_keeper("a", first.peer, copies="")
        eventually("it says why", lambda: "replicas in the cluster that it is joining" in node.readiness()[1])
        self.assertFalse(node.readiness()[0])

    def test_a_planned_stop_hands_over_before(self):
        nodes = self.town()
        nodes["b"].process.send_signal(signal.SIGTERM)
        self.assertEqual(nodes["b"].process.wait(30), 0)
        for topic in TOPICS:
            self.assertIn(self.leader_of(nodes["a"], topic), ("a", "c"))
            self.publish(nodes["a"], topic, "second")


if __name__ == "__main__":
    unittest.main(verbosity=2)
