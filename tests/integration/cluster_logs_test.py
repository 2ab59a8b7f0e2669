#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Topics with replay in a cluster: kept by one node, published, read and resumed through any."""
import json
import re
import shutil
import signal
import unittest

from cluster_test import ClusterCase
from processes import eventually

TOPICS = [f"log.{number}" for number in range(12)]


class ClusterLogs(ClusterCase):
    def start_owner(self, name, *seeds, ports=None, nodes="a,b,c", data=None, replay="disk", topics=""):
        """A node that keeps its part of the topics log.>, on its own disk; `topics`: more lines of its file."""
        config = self.stage.folder / f"{name}.toml"
        config.write_text(f'[[topics]]\nmatch = "log.>"\nreplay = "{replay}"\nreplicas = 1\n{topics}')
        self.ports = getattr(self, "ports", {})
        ports = self.ports.setdefault(name, {key: self.stage.hold_port() for key in ("grpc", "peer", "http")})
        return self.start(name, *seeds, ports=ports, config=config,
                          sets=(f"cluster.nodes={nodes}", f"node.data_dir={self.stage.folder}/{data or name}"))

    def town(self):
        first = self.start_owner("a")
        nodes = {"a": first, **{name: self.start_owner(name, first.peer) for name in "bc"}}
        for name, node in nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in "abc"})
        return nodes

    def owner_of(self, node, topic):
        """The name of the node that keeps it, as another one says."""
        (shown,) = self.of(node, "topic", "show", topic)
        return shown["owner"]

    def messages(self, text):
        return [(event["topic"], event["payload"], event["offset"]) for event in self.json_lines(text)
                if event["type"] == "message"]

    def test_any_node_stores_and_gives_all(self):
        nodes = self.town()
        for topic in TOPICS:
            for name, node in nodes.items():
                (outcome,) = self.of(node, "pub", topic, name, "--ack", "stored")
                self.assertEqual((outcome["outcome"], outcome["achieved"]), ("ok", "stored"), outcome)
        wanted = [(topic, name, offset) for topic in TOPICS for offset, name in enumerate("abc")]
        self.assertEqual(self.belfry("topics", "--server", nodes["a"].server).stderr, b"", "no node is absent")
        owners = {self.owner_of(nodes["a"], topic) for topic in TOPICS}
        self.assertEqual(owners, {"a", "b", "c"})
        for node in nodes.values():
            text = self.ok("sub", "log.>", "--from", "earliest", "--count", str(len(wanted)), "--json", "--server",
                           node.server)
            self.assertEqual(sorted(self.messages(text)), sorted(wanted))
            fetched = self.of(node, "fetch", TOPICS[0])
            self.assertEqual([each["payload"] for each in fetched if each.get("payload")], ["a", "b", "c"])

    def test_nothing_acknowledged_is_lost_with_an_owner(self):
        nodes = self.town()
        topic = next(topic for topic in TOPICS if self.owner_of(nodes["a"], topic) == "b")
        self.of(nodes["a"], "pub", topic, "0", "--ack", "stored")
        sub = self.subscribe(nodes["c"], topic, "--from", "earliest")
        events = [self.next_event(sub) for _ in range(2)]
        self.assertEqual(events[-1]["payload"], "0")
        nodes["b"].process.kill()
        nodes["b"].process.wait()
        self.assertIn("cannot be reached", self.fails(1, "pub", topic, "lost", "--ack", "stored",
                                                      "--server", nodes["a"].server))
        self.assertIn("cannot be reached", self.fails(1, "fetch", topic, "--server", nodes["a"].server))
        self.assertIn("stored on node b are unavailable until it returns", nodes["a"].readiness()[1])
        self.assertIn("unavailable nodes: b; ", self.belfry("topics", "--server", nodes["a"].server).stderr.decode())
        # What is under way when it comes back is not lost.
        late = self.stage.run("belfry", "pub", topic, "1", "--ack", "stored", "--server", nodes["a"].server)
        nodes["b"] = self.start_owner("b", nodes["a"].peer)
        if late.wait(60) != 0:
            eventually("it is stored again", lambda: self.belfry(
                "pub", topic, "1", "--ack", "stored", "--server", nodes["a"].server).returncode == 0)
        # A reader at the end of its log would not know otherwise.
        notice, event = self.next_event(sub), self.next_event(sub)
        self.assertEqual((notice["type"], notice["code"]), ("notice", "owner_away"))
        self.assertEqual((event["type"], event.get("payload"), event.get("offset")), ("message", "1", 1), event)

    def setting(self, node, topic, key):
        (shown,) = self.of(node, "topic", "show", topic)
        return shown.get(key)

    def test_a_setting_holds_on_all_nodes_at_once_and_later(self):
        nodes = self.town()
        self.of(nodes["b"], "topic", "set", "log.0", "--retain-messages", "2")
        for node in nodes.values():
            self.assertEqual(self.setting(node, "log.0", "retain_messages"), 2)
        nodes["c"].process.kill()
        nodes["c"].process.wait()
        # What a node does not know would keep or lose messages there.
        self.assertIn("no link to c", self.fails(1, "topic", "set", "chat.1", "--replay", "memory", "--server",
                                                 nodes["a"].server))
        self.of(nodes["a"], "topic", "set", "log.0", "--retain-messages", "3")
        self.of(nodes["b"], "topic", "set", "log.*", "--wildcard", "--replay", "disk", "--retain-age", "7d", "--yes")
        nodes["c"] = self.start_owner("c", nodes["a"].peer)
        # Not before it knows them.
        eventually("it takes clients", lambda: nodes["c"].readiness()[0])
        self.assertEqual(self.setting(nodes["c"], "log.0", "retain_messages"), 3)
        self.assertEqual(self.setting(nodes["c"], "log.1", "retain_age_ms"), 7 * 86_400_000)
        for name in "abc":
            self.stage.end(nodes[name].process)
        nodes = self.town()
        for node in nodes.values():
            eventually("it takes clients", lambda node=node: node.readiness()[0])
        self.of(nodes["c"], "topic", "set", "log.0", "--reset")
        for node in nodes.values():
            self.assertEqual(self.setting(node, "log.0", "retain_messages"), 0)
            self.assertEqual(self.setting(node, "log.0", "retain_age_ms"), 7 * 86_400_000)

    def test_a_topic_gets_a_log_and_loses_it_on_the_node_that_keeps_it(self):
        nodes = self.town()
        topics = [f"chat.{number}" for number in range(6)]
        self.of(nodes["a"], "topic", "set", "chat.>", "--wildcard", "--replay", "disk")
        for topic in topics:
            self.of(nodes["b"], "pub", topic, "kept", "--ack", "stored")
        eventually("leaders are spread", lambda: {self.owner_of(nodes["a"], topic) for topic in topics} == {*"abc"})
        live = ("topic", "set", "chat.>", "--wildcard", "--replay", "none", "--server", nodes["c"].server)
        self.assertIn("this deletes", self.fails(2, *live))
        self.assertEqual([each["payload"] for each in self.of(nodes["a"], "fetch", topics[0]) if "payload" in each],
                         ["kept"])
        self.ok(*live, "--yes")
        for topic in topics:
            self.assertIn("is not a replay topic", self.fails(1, "fetch", topic, "--server", nodes["a"].server))

    def test_files_without_keys_delete_no_entries(self):
        nodes = self.town()

        def reload(text):
            for name, node in nodes.items():
                (self.stage.folder / f"{name}.toml").write_text(text)
                node.process.send_signal(signal.SIGHUP)
        without_keys = (self.stage.folder / "a.toml").read_text()
        reload(without_keys + "keys = 10\n")
        for node in nodes.values():
            eventually("it holds", lambda node=node: self.setting(node, "log.0", "keys") == 10)
        self.of(nodes["a"], "put", "log.0", "k", "v")
        reload(without_keys)
        leader = nodes[self.owner_of(nodes["a"], "log.0")]
        eventually("it is refused", lambda: re.search("reload failed.*1 key-value entry", leader.text()))
        self.assertEqual(self.ok("get", "log.0", "k", "--server", nodes["b"].server).strip(), "v")

    def test_a_changed_file_holds_when_all_nodes_have_it(self):
        nodes = self.town()
        self.of(nodes["a"], "pub", "log.0", "first", "--ack", "stored")
        changed = 'retain_messages = 2\n[[topics]]\nmatch = "chat.>"\nreplay = "disk"\n'
        # Two are restarted, one after the other, and one reloads.
        for name in "ab":
            self.stage.end(nodes[name].process)
            nodes[name] = self.start_owner(name, nodes["c"].peer, topics=changed)
            eventually(f"{name} is back", lambda name=name: nodes[name].readiness()[0])
            self.of(nodes[name], "pub", "log.0", name, "--ack", "stored")
            self.assertEqual(self.setting(nodes[name], "log.0", "retain_messages"), 0)
        self.assertIn("missing: c", nodes["a"].readiness()[1])
        (shown,) = [each for each in self.of(nodes["c"], "cluster") if each["node"] == "a"]
        self.assertIn("[[topics]] in its file are not in effect", shown["problem"])
        config = self.stage.folder / "c.toml"
        config.write_text(config.read_text() + changed)
        nodes["c"].process.send_signal(signal.SIGHUP)
        for node in nodes.values():
            eventually("it holds", lambda node=node: self.setting(node, "log.0", "retain_messages") == 2)
            eventually("nothing is wrong", lambda node=node: "[[topics]]" not in node.readiness()[1])
            self.of(node, "pub", "chat.1", "x", "--ack", "stored")
        # A node that comes without it gets it: a new disk, and an old file.
        self.stage.end(nodes["b"].process)
        shutil.rmtree(self.stage.folder / "b")
        nodes["b"] = self.start_owner("b", nodes["c"].peer)
        eventually("b is back", lambda: nodes["b"].readiness()[0])
        self.assertEqual(self.setting(nodes["b"], "log.0", "retain_messages"), 2)

    def test_a_new_node_gets_what_holds(self):
        first = self.start_owner("a", nodes="a,b")
        eventually("it is there", lambda: first.readiness()[0])
        second = self.start_owner("b", first.peer, nodes="a,b", topics="retain_messages = 2\n")
        eventually("it joins", lambda: second.readiness()[0])
        self.assertEqual(self.setting(second, "log.0", "retain_messages"), 0)
        self.assertIn("missing: a", second.readiness()[1])

    def test_a_file_that_would_delete_messages_waits(self):
        nodes = {"a": self.start_owner("a", nodes="a")}
        self.of(nodes["a"], "pub", "log.0", "first", "--ack", "stored")
        config = self.stage.folder / "a.toml"
        config.write_text(config.read_text().replace("disk", "memory"))
        nodes["a"].process.send_signal(signal.SIGHUP)
        why = "this deletes 1 message of topic log.0"
        eventually("it says why", lambda: re.search(f"reload failed.*{why}.*belfry topic delete", nodes["a"].text()))
        self.stage.end(nodes["a"].process)
        nodes["a"] = self.start_owner("a", nodes="a", replay="memory")
        eventually("it takes clients all the same", lambda: nodes["a"].readiness()[0])
        eventually("it says why", lambda: why in nodes["a"].readiness()[1])
        self.assertEqual([each["payload"] for each in self.of(nodes["a"], "fetch", "log.0") if "payload" in each],
                         ["first"])

    def test_what_was_set_for_a_topic_goes_with_it_everywhere(self):
        nodes = self.town()
        self.of(nodes["a"], "topic", "set", "own.x", "--replay", "disk", "--retain-messages", "7")
        self.of(nodes["a"], "pub", "own.x", "first", "--ack", "stored")
        self.ok("topic", "delete", "own.x", "--yes", "--server", nodes["b"].server)
        for node in nodes.values():
            self.assertEqual(self.setting(node, "own.x", "settings_from"), "default")

    def test_a_node_that_joins_deletes_nothing(self):
        first = self.start_owner("a", nodes="a,b")
        replaced = self.start_owner("b", first.peer, nodes="a,b", data="replaced")
        for topic in TOPICS:
            eventually("the nodes have met, and store it", lambda topic=topic: self.belfry(
                "pub", topic, "kept", "--ack", "stored", "--server", first.server).returncode == 0)
        self.stage.end(replaced.process)
        alone = self.start_owner("b", nodes="")
        self.of(alone, "topic", "set", "log.>", "--wildcard", "--replay", "memory")
        self.stage.end(alone.process)
        joined = self.start_owner("b", first.peer, nodes="a,b")
        eventually("it joins", lambda: joined.readiness()[0])
        for node in (first, joined):
            self.assertEqual(self.setting(node, "log.0", "replay"), "disk")
        kept = {topic for topic in TOPICS if self.owner_of(first, topic) == "a"}
        self.assertEqual({topic for topic in kept if [each["payload"] for each in self.of(joined, "fetch", topic)
                                                      if "payload" in each] == ["kept"]}, kept)

    def test_a_node_that_joins_peers_without_keys_keeps_its_entries(self):
        first = self.start_owner("a", nodes="a,b")
        replaced = self.start_owner("b", first.peer, nodes="a,b", data="replaced")
        self.await_ready(replaced.server)
        topic = next(topic for topic in TOPICS if self.owner_of(first, topic) == "b")
        self.stage.end(replaced.process)
        alone = self.start_owner("b", nodes="", topics="keys = 10\n")
        self.of(alone, "put", topic, "k", "v")
        self.stage.end(alone.process)
        joined = self.start_owner("b", first.peer, nodes="a,b", topics="keys = 10\n")
        eventually("it is refused", lambda: "1 key-value entry" in joined.readiness()[1])

    def test_settings_that_a_node_had_alone_come_with_it(self):
        alone = self.start_owner("a", nodes="a")
        self.of(alone, "topic", "set", "log.0", "--retain-messages", "2")
        self.stage.end(alone.process)
        for node in self.town().values():
            eventually("it takes clients", lambda node=node: node.readiness()[0])
            self.assertEqual(self.setting(node, "log.0", "retain_messages"), 2)

    def test_a_topic_is_deleted_through_any_node(self):
        nodes = self.town()
        for topic in TOPICS:
            self.of(nodes["a"], "pub", topic, "first", "--ack", "stored")
            self.ok("topic", "delete", topic, "--yes", "--server", nodes["b"].server)
            self.of(nodes["c"], "pub", topic, "second", "--ack", "stored")
            kept = [each["payload"] for each in self.of(nodes["a"], "fetch", topic) if "payload" in each]
            self.assertEqual(kept, ["second"])

    def test_a_node_does_not_start_with_logs_of_others(self):
        alone = self.start_owner("a", nodes="a")
        for topic in TOPICS:
            self.of(alone, "pub", topic, "x", "--ack", "stored")
        self.stage.end(alone.process)
        with self.assertRaisesRegex(AssertionError, "has messages of topics that belong to other nodes"):
            self.start_owner("a")


if __name__ == "__main__":
    unittest.main(verbosity=2)
