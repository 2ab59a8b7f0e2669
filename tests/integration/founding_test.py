#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes that have nothing in common but cluster.seeds become a cluster that keeps topics."""
import signal
import unittest

from cluster_test import ClusterCase, Node
from processes import eventually

TOPICS = '[[topics]]\nmatch = "log.>"\nreplay = "disk"\n'


class Founding(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(TOPICS)
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abcd"}

    def address(self, name: str) -> str:
        return f"127.0.0.1:{self.ports[name]['peer']}"

    def begin(self, name: str, *seeds: str, timeout: str = "30s") -> Node:
        """`seeds`: nodes, or addresses."""
        return self.start(name, *(self.address(seed) if seed in self.ports else seed for seed in seeds),
                          ports=self.ports[name], config=self.config,
                          sets=(f"node.data_dir={self.stage.folder}/{name}", f"cluster.join_timeout={timeout}"))

    def stored(self, node: Node, topic: str, payload: str, ack: str = "stored") -> bool:
        return self.belfry("pub", topic, payload, "--ack", ack, "--server", node.server).returncode == 0

    def payloads(self, node: Node, topic: str) -> list[str]:
        return [each["payload"] for each in self.of(node, "fetch", topic) if "payload" in each]

    def test_three_nodes_with_the_same_seeds_keep_three_copies(self) -> None:
        nodes = {name: self.begin(name, *"abc") for name in "abc"}
        for node in nodes.values():
            self.await_ready(node.server)
        eventually("it takes a message", lambda: self.stored(nodes["c"], "log.1", "first", "replicated"))
        # A node that comes later uses the same topics.
        nodes["d"] = self.begin("d", *"abc")
        self.await_ready(nodes["d"].server)
        self.assertEqual(self.payloads(nodes["d"], "log.1"), ["first"])
        # What they have decided holds whatever their seeds are.
        for name in "abc":
            self.stage.end(nodes[name].process)
            nodes[name] = self.begin(name, "a" if name != "a" else "b")
            self.await_ready(nodes[name].server)
        eventually("it takes a message", lambda: self.stored(nodes["d"], "log.1", "second", "replicated"))
        self.assertEqual(self.payloads(nodes["a"], "log.1"), ["first", "second"])

    def test_topics_wait_until_all_were_there_once(self) -> None:
        nodes = {name: self.begin(name, *"abc", timeout="1s") for name in "ab"}
        for node in nodes.values():
            self.await_ready(node.server)
        missing = f"missing: the node at {self.address('c')}"
        eventually("c is missing", lambda: missing in nodes["a"].readiness()[1])
        self.assertIn("no node stores replay topics yet", self.fails(
            1, "topic", "set", "chat.>", "--replay", "disk", "--server", nodes["a"].server))
        self.assertFalse(self.stored(nodes["a"], "log.1", "early"))
        self.ok("pub", "live", "goes on", "--server", nodes["a"].server)
        reader = self.subscribe(nodes["b"], "log.>", "--from", "earliest")
        self.begin("c", *"abc")
        eventually("it takes a message", lambda: self.stored(nodes["b"], "log.1", "late", "replicated"))
        while (event := self.next_event(reader))["type"] != "message":
            pass
        self.assertEqual(event["payload"], "late")

    def test_the_wait_for_replicas_lasts_until_a_node_may_fail(self) -> None:
        nodes = {name: self.begin(name, *"abc") for name in "ab"}
        self.config = self.stage.folder / "other.toml"
        self.config.write_text(TOPICS + 'retain_age = "1h"\n')
        nodes["c"] = self.begin("c", *"abc")
        at_a = ("--server", nodes["a"].server)
        eventually("the shards exist", lambda: self.belfry(
            "topic", "set", "chat", "--replay", "disk", "--replicas", "3", *at_a).returncode == 0)
        eventually("they are in sync", lambda: all(
            node["copies"]["whole"] == node["copies"]["groups"] for node in self.of(nodes["a"], "cluster")))
        self.assertIn("missing: c", self.fails(1, "wait", "--replicas", "--timeout", "1s", *at_a))
        self.config.write_text(TOPICS)
        nodes["c"].process.send_signal(signal.SIGHUP)
        self.ok("wait", "--replicas", *at_a)
        nodes["c"].process.kill()
        eventually("it takes a message", lambda: self.stored(nodes["a"], "log.1", "first"))

    def reload(self, *nodes: Node) -> None:
        for node in nodes:
            node.process.send_signal(signal.SIGHUP)
        eventually("they have reloaded", lambda: all("reloaded" in node.log.read_text() for node in nodes))

    def test_the_wait_for_replicas_includes_tables_that_all_nodes_have_reloaded(self) -> None:
        a, b, c = (self.begin(name, *"abc") for name in "abc")
        wait = ("wait", "--replicas", "--timeout", "60s", "--server")
        self.ok(*wait, c.server)
        self.config.write_text(TOPICS + TOPICS.replace("log", "new"))
        # During a rolling change, the command does not wait for nodes that have yet to reload.
        self.reload(a, b)
        self.ok(*wait, a.server)
        self.reload(c)
        self.ok(*wait, c.server)
        c.process.kill()
        eventually("it takes a message", lambda: self.stored(a, "new.1", "first", "replicated"))

    def test_the_wait_for_replicas_includes_the_first_table_of_a_live_cluster(self) -> None:
        self.config.write_text('[log]\nlevel = "info"\n')
        a, b, c = (self.begin(name, *"abc") for name in "abc")
        for node in a, b, c:
            self.await_ready(node.server)
        self.config.write_text(TOPICS)
        self.reload(a, b, c)
        self.ok("wait", "--replicas", "--timeout", "60s", "--server", c.server)
        c.process.kill()
        eventually("it takes a message", lambda: self.stored(a, "log.1", "first", "replicated"))

    def test_a_node_that_lacks_the_first_table_is_not_said_to_be_absent(self) -> None:
        self.config.write_text("# no tables\n")
        a, b, c = (self.begin(name, *"abc") for name in "abc")
        for node in (a, b, c):
            self.await_ready(node.server)
        self.config.write_text(TOPICS)
        self.reload(a, b)
        eventually("it names c", lambda: "the same tables; missing: c" in self.ok("status", "--server", a.server))

    def test_a_log_without_a_table_is_recovered_as_the_warning_says(self) -> None:
        other = TOPICS.replace("log", "other")
        self.config.write_text(TOPICS + other)
        alone = self.begin("a")
        self.await_ready(alone.server)
        self.assertTrue(self.stored(alone, "log.1", "kept") and self.stored(alone, "other.1", "x"))
        self.stage.end(alone.process)
        self.config.write_text(other)
        nodes = [self.begin(name, *"abc") for name in "abc"]
        server = ("--server", nodes[0].server)
        self.ok("wait", "--replicas", *server)
        self.assertIn("save them with belfry backup --local", nodes[0].text())
        backup = str(self.stage.folder / "backup")
        self.ok("backup", backup, "--local", *server)
        deleted = self.belfry("topic", "delete", "log.1", "--yes", *server)
        self.assertEqual((deleted.returncode, deleted.stderr), (0, b"# deleted 1 topic\n"))
        self.config.write_text(TOPICS + other)
        self.reload(*nodes)
        self.ok("wait", "--replicas", *server)
        self.ok("restore", backup, "--topic", "log.1", *server)
        self.assertEqual(self.payloads(nodes[1], "log.1"), ["kept"])

    def test_a_node_that_has_not_joined_does_not_deny_a_group(self) -> None:
        a = self.begin("a", *"abc", timeout="10m")
        said = self.fails(1, "group", "show", "billing", "--timeout", "30s", "--server", a.server)
        self.assertIn("cannot tell whether the consumer group billing exists", said)

    def test_nodes_with_other_seeds_wait(self) -> None:
        nodes = {"a": self.begin("a", *"ab", timeout="1s"), "b": self.begin("b", *"abc", timeout="1s")}
        self.await_ready(nodes["a"].server)
        eventually("it says which node", lambda: "cluster.seeds here and on node b" in nodes["a"].readiness()[1])

    def test_a_node_with_messages_is_joined_by_empty_ones(self) -> None:
        alone = self.begin("a")
        self.ok("pub", "log.1", "old", "--ack", "stored", "--server", alone.server)
        self.stage.end(alone.process)
        nodes = {name: self.begin(name, *"abc") for name in "abc"}
        for node in nodes.values():
            self.await_ready(node.server)
            self.assertEqual(self.payloads(node, "log.1"), ["old"])
        self.ok("cluster", "add", "b", "c", "--server", nodes["a"].server)
        self.assertIn("three replicas", self.ok("cluster", "replicas", "3", "--server", nodes["b"].server))
        (shown,) = self.of(nodes["c"], "topic", "show", "log.1")
        self.assertEqual(shown["replicas"], 3)
        self.assertTrue(self.stored(nodes["c"], "log.1", "new", "replicated"))
        self.assertEqual(self.payloads(nodes["b"], "log.1"), ["old", "new"])

    def test_one_name_for_all_needs_an_operator(self) -> None:
        name = f"localhost:{self.ports['a']['peer']}"
        nodes = {"a": self.begin("a", name), "b": self.begin("b", name)}
        for node in nodes.values():
            self.await_ready(node.server)
        self.assertIn("belfry cluster add", nodes["b"].readiness()[1])
        self.assertIn(b"no link to node c",
                      self.belfry("cluster", "add", "b", "c", "--server", nodes["a"].server).stderr)
        self.ok("cluster", "add", "b", "a", "--server", nodes["a"].server)
        eventually("it takes a message", lambda: self.stored(nodes["a"], "log.1", "first"))
        (shown,) = self.of(nodes["b"], "topic", "show", "log.1")
        self.assertIn(shown["owner"], "ab")
        self.assertIn("5 replicas need as many nodes",
                      self.fails(1, "cluster", "replicas", "5", "--server", nodes["a"].server))

    def test_nodes_of_two_clusters_refuse_each_other(self) -> None:
        alone = self.begin("d")
        self.ok("pub", "log.1", "old", "--ack", "stored", "--server", alone.server)
        self.stage.end(alone.process)
        stray = self.begin("d", "d")
        self.await_ready(stray.server)
        self.stage.end(stray.process)
        nodes = {name: self.begin(name, "a", "b") for name in "ab"}
        eventually("it takes a message", lambda: self.stored(nodes["a"], "log.1", "new"))
        stray = self.begin("d", *"abd", timeout="1s")
        eventually("it is refused", lambda: "belong to different clusters" in stray.readiness()[1])
        # An empty node that finds both joins neither, and the rest when the wrong one has gone.
        nodes["c"] = self.begin("c", *"dab", timeout="1s")
        eventually("it says why", lambda: "leads to several" in nodes["c"].readiness()[1])
        self.stage.end(stray.process)
        eventually("it has joined",
                   lambda: self.belfry("fetch", "log.1", "--server", nodes["c"].server).returncode == 0)
        for node in nodes.values():
            self.assertEqual(self.payloads(node, "log.1"), ["new"])
        self.stage.end(self.begin("d", "d").process)

    def test_without_replay_nothing_is_written(self) -> None:
        self.config.write_text('[log]\nlevel = "info"\n')
        nodes = [self.begin(name, "a", "b") for name in "ab"]
        for node in nodes:
            self.await_ready(node.server)
            self.assertEqual(node.readiness()[1], "ready\n")
        self.ok("pub", "log.1", "live", "--server", nodes[0].server)
        self.assertFalse((self.stage.folder / "a").exists())
        # Until there is something to keep.
        self.ok("topic", "set", "log.>", "--replay", "disk", "--server", nodes[1].server)
        self.assertTrue(self.stored(nodes[0], "log.1", "kept"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
