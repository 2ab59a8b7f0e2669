#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Three nodes of the latest release, exchanged for this version, one by one while messages are stored and read, or all
at once.

It needs the programs of that release in the folder BELFRY_RELEASED_BIN: `./dev test --tier upgrades` builds them."""
import json
import os
import re
import subprocess
import threading
import unittest
import urllib.error
import urllib.request

from cluster_test import ClusterCase, Node
from forgetting_case import Client, Reader
from logins import table
from processes import PATIENCE, eventually

RELEASED = os.environ.get("BELFRY_RELEASED_BIN", "")
OLD = f"{RELEASED}/belfryd"
NAMES = "abc"
AHEAD = 500  # messages that a writer has written and the reader not read


@unittest.skipUnless(RELEASED, "BELFRY_RELEASED_BIN is not set; ./dev test --tier upgrades sets it")
class RollingUpgrade(ClusterCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.keep_topics("log.>", retain_age="1d")
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in NAMES}

    def start_node(self, name, belfryd, nodes=NAMES):
        ports = self.ports[name]
        words = [f"node.id={name}", f"node.data_dir={self.stage.folder}/{name}", f"cluster.nodes={','.join(nodes)}",
                 f"cluster.seeds={','.join('127.0.0.1:%d' % each['peer'] for each in self.ports.values())}",
                 *(f"listen.{key}=127.0.0.1:{port}" for key, port in ports.items())]
        process, _ = self.stage.start(name, belfryd, "--config", self.config,
                                      *(part for word in words for part in ("--set", word)))
        return Node(process, ports, self.stage.folder / f"{name}.log")

    def await_cluster(self, nodes):
        for name, node in nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in NAMES})

    def end_node(self, node, ending):
        if ending == "stopped":
            return self.assertEqual(self.stage.end(node.process), 0)
        node.process.kill()
        return node.process.wait()

    def test_a_cluster_of_live_topics_goes_on_and_then_stores(self):
        self.config.write_text('[log]\nlevel = "info"\n')
        nodes = {name: self.start_node(name, OLD, nodes="") for name in NAMES}
        for name in NAMES:
            self.await_cluster(nodes)
            self.end_node(nodes[name], "stopped")
            nodes[name] = self.start_node(name, "belfryd", nodes="")
            self.await_cluster(nodes)
            self.await_ready(nodes[name].server)
            readers = [self.subscribe(node, "chat", "--count", "1") for node in nodes.values()]
            self.ok("pub", "chat", name, "--server", nodes[name].server)
            for reader in readers:
                self.assertEqual(self.next_event(reader)["payload"], name)
        eventually("it keeps topics", lambda: self.belfry(
            "topic", "set", "log.>", "--replay", "disk", "--server", nodes["b"].server).returncode == 0)
        self.ok("pub", "log.1", "kept", "--ack", "replicated", "--server", nodes["c"].server)

    def settings_change_at_each_step(self, ending):
        """Node d stores no topics. Each change is made through another node, and all of them stay."""
        self.ports["d"] = {key: self.stage.hold_port() for key in ("grpc", "peer", "http")}
        nodes = {name: self.start_node(name, OLD) for name in self.ports}
        for name in "dabc":
            self.end_node(nodes[name], ending)
            nodes[name] = self.start_node(name, "belfryd")
            for node in nodes.values():
                self.await_ready(node.server)
            other = nodes["b" if name == "a" else "a"]
            eventually(f"replay is enabled after the upgrade of {name}", lambda name=name, other=other: self.belfry(
                "topic", "set", f"{name}.>", "--replay", "disk", "--retain-messages", "7",
                "--server", other.server).returncode == 0)
            for node in nodes.values():
                self.ok("pub", "chat", "live", "--server", node.server)
                self.ok("pub", f"{name}.1", "kept", "--ack", "stored", "--timeout", "60s", "--server", node.server)
        for name, node in nodes.items():
            for topic in "abcd":
                shown = self.json_of("topic", "show", f"{topic}.1", "--server", node.server)
                self.assertEqual((shown["retain_messages"], shown["head"]), (7, 4), f"{topic}.1 at {name}")

    def a_lost_topic_in_memory_gives_a_gap(self, old):
        """The readers use node a, and have no offset. `old`: the node that is not upgraded yet."""
        self.config.write_text(table("topics", match="room.>", replay="memory", replicas=3))
        nodes = {name: self.start_node(name, OLD if name == old else "belfryd") for name in NAMES}
        self.environment["BELFRY_SERVER"] = nodes["a"].server
        self.await_cluster(nodes)
        self.ok("wait", "--replicas", "--timeout", "60s")

        def leaders():
            return {each["node"]: (each["copies"] or {}).get("leads", 0) for each in self.of(nodes["a"], "cluster")}
        eventually("the leaders are balanced", lambda: sorted(leaders().values()) == [5, 5, 6])
        client = Client(nodes["a"].server)
        self.addCleanup(client.channel.close)
        topics = [topic for topic in (f"room.{number}" for number in range(40))
                  if self.json_of("topic", "show", topic)["owner"] == "c"]
        self.assertTrue(topics)
        readers = [Reader(topic).connect(client) for topic in topics]
        for reader in readers:
            self.assertEqual(reader.connect(client).gaps, [])
            reader.disconnect()
        client.publish(*topics)
        self.end_node(nodes["c"], "stopped")
        eventually("the others lead all shards", lambda: sum(map(leaders().get, "ab")) == 16)
        self.assertEqual([len(reader.connect(client).gaps) for reader in readers], [1] * len(readers))

    def test_a_key_is_stored_once_by_both_versions(self):
        nodes = {name: self.start_node(name, OLD if name == "c" else "belfryd") for name in NAMES}
        self.await_cluster(nodes)
        self.of(nodes["a"], "wait", "--replicas", "--timeout", "60s")

        def duplicates(node):
            return {self.of(nodes[node], "pub", f"log.{number}", "x", "--idempotency-key", "k", "--timeout", "60s")[0]
                    ["duplicate"] for number in range(20)}
        self.assertEqual([duplicates("c"), duplicates("a")], [{False}, {True}])
        self.end_node(nodes["c"], "stopped")
        nodes["c"] = self.start_node("c", "belfryd")
        self.of(nodes["c"], "wait", "--replicas", "--timeout", "60s")
        self.assertEqual(duplicates("c"), {True})

    def test_an_array_is_stored_once_through_both_versions(self):
        for ports in self.ports.values():
            ports["web"] = self.stage.hold_port()
        nodes = {name: self.start_node(name, OLD if name == "c" else "belfryd") for name in NAMES}
        self.await_cluster(nodes)
        self.of(nodes["a"], "wait", "--replicas", "--timeout", "60s")

        def duplicates(node, key):
            body = json.dumps([{"topic": f"log.{number}", "payload": "x", "ack": "stored"} for number in range(20)])
            request = urllib.request.Request(f"http://127.0.0.1:{self.ports[node]['web']}/publish", body.encode(),
                                             {"Idempotency-Key": key})
            try:
                with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                    return {each["duplicate"] for each in json.load(answer)}
            except urllib.error.HTTPError:  # a leader is changing
                return None
        for first, second in ("ac", "ca"):
            eventually("it is stored", lambda first=first: duplicates(first, first))
            self.assertEqual(eventually("it is repeated", lambda first=first, node=second: duplicates(node, first)),
                             {True})
        self.end_node(nodes["c"], "stopped")
        nodes["c"] = self.start_node("c", "belfryd")
        self.of(nodes["c"], "wait", "--replicas", "--timeout", "60s")
        for key in "ac":
            self.assertEqual(eventually("it is repeated", lambda key=key: duplicates("c", key)), {True})

    def test_the_command_of_each_version_operates_a_mixed_cluster(self):
        nodes = {name: self.start_node(name, "belfryd" if name == "a" else OLD) for name in NAMES}
        self.await_cluster(nodes)
        for number, (command, name) in enumerate([(f"{RELEASED}/belfry", "a"), ("belfry", "b")]):
            def run(*words, command=command, name=name):
                done = self.stage.run(command, *words, "--timeout", "60s", "--server", nodes[name].server,
                                      stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
                out, said = done.communicate(timeout=2 * PATIENCE)
                self.assertEqual(done.returncode, 0, f"{command} {words}: {said}")
                self.assertNotRegex(said, "older|too old|missing")
                return out
            run("wait", "--replicas")
            run("cluster", "replicas", "3")
            run("topic", "set", "--glob", f"chat{number}:*", "--replay", "disk", "--keys", "10")
            run("put", f"chat{number}:1", "owner", "ann")
            self.assertEqual(run("get", f"chat{number}:1", "owner").strip(), "ann")
            for group in range(4):
                run("group", "set", f"g{group}", "--filter", "log.>")
                run("group", "pending", f"g{group}")
                run("group", "dead", f"g{group}")
            run("subscriptions")
            run("backup", f"backup{number}")

    def has_copies(self):
        return (self.stage.folder / "a" / "replicas").exists()

    def all_are_stopped_first(self, first):
        """Node a has none of the logs. `first`: the nodes that start before the others, and together."""
        nodes = {name: self.start_node(name, OLD) for name in NAMES}
        self.await_cluster(nodes)
        for node in nodes.values():
            self.await_ready(node.server)
        self.ok("pub", "log.1", "old", "--ack", "stored", "--timeout", "60s", "--server", nodes["a"].server)
        had_copies = self.has_copies()
        for node in nodes.values():
            self.end_node(node, "stopped")
        nodes = {name: self.start_node(name, "belfryd") for name in first}
        self.await_ready(nodes["a"].server)
        readers = [self.stage.run("belfry", "sub", topics, "--from", "earliest", "--count", "4", "--json",
                                  "--server", nodes["a"].server, env=self.environment, stdout=subprocess.PIPE,
                                  text=True) for topics in ("log.1", "log.>")]
        eventually("the readers are connected", lambda: len(self.of(nodes["a"], "sessions", "--local")) == 2)
        nodes.update({name: self.start_node(name, "belfryd") for name in NAMES if name not in first})
        self.await_cluster(nodes)
        for name, node in nodes.items():
            self.await_ready(node.server)
            self.ok("pub", "log.1", name, "--ack", "stored", "--timeout", "60s", "--server", node.server)
        for reader in readers:
            events = self.json_lines(reader.communicate(timeout=PATIENCE)[0])
            self.assertEqual([each["payload"] for each in events if each["type"] == "message"], ["old", *NAMES])
        self.assertEqual(self.has_copies(), had_copies, "the upgrade has changed the number of copies")

    def nothing_is_lost_or_doubled(self, ending):
        nodes = {name: self.start_node(name, OLD) for name in NAMES}
        self.await_cluster(nodes)
        self.environment["BELFRY_SERVER"] = ",".join(node.server for node in nodes.values())
        eventually("all shards have leaders", lambda: all(node.readiness()[1] == "ready\n" for node in nodes.values()))
        pipes = {"env": self.environment, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        writers = {topic: self.stage.run("belfry", "pub", topic, "--lines", "--ack", "stored", "--timeout", "60s",
                                         stdin=subprocess.PIPE, **pipes) for topic in ("log.1", "log.2", "log.3")}
        reader = self.stage.run("belfry", "sub", "log.>", "--from", "earliest", "--json", **pipes)
        heard = {topic: [] for topic in writers}
        gaps = []

        def read():
            for line in map(json.loads, reader.stdout):
                if line["type"] == "message":
                    heard[line["topic"]].append(int(line["payload"]))
                elif line["type"] == "gap":
                    gaps.append(line)
        written = dict.fromkeys(writers, 0)
        stop = threading.Event()

        def write(topic):
            source = writers[topic].stdin
            refused = 0  # while a node was away: they are never read
            while not stop.is_set():
                before = len(heard[topic])
                if written[topic] > before + refused + AHEAD:
                    if not stop.wait(0.2) and len(heard[topic]) == before:
                        refused = written[topic] - before
                    continue
                source.write(f"{written[topic]}\n")
                written[topic] += 1
            source.close()
        threads = [threading.Thread(target=read), *(threading.Thread(target=write, args=(topic,)) for topic in writers)]
        for thread in threads:
            thread.start()
        try:
            for name in NAMES:
                before = {topic: len(numbers) for topic, numbers in heard.items()}
                eventually("all topics are read", lambda before=before: all(
                    len(heard[topic]) > before[topic] + 100 for topic in heard))
                if name == "a":
                    had_copies = self.has_copies()
                self.end_node(nodes[name], ending)
                nodes[name] = self.start_node(name, "belfryd")
                self.await_cluster(nodes)
        finally:
            stop.set()
        for topic, writer in writers.items():
            writer.wait(PATIENCE)
            # What was under way to a node that stopped may be there or not.
            uncertain = re.search(r"belfry: (\d+) of \d+ messages (?:were not confirmed|were not pub)",
                                  writer.stderr.read())
            stored = written[topic] - (int(uncertain[1]) if uncertain else 0)
            eventually(f"{stored} messages of {topic} are read, after {gaps}",
                       lambda topic=topic, stored=stored: len(heard[topic]) >= stored)
        self.stage.end(reader)
        for thread in threads:
            thread.join()
        for topic, numbers in heard.items():
            self.assertEqual(numbers, sorted(set(numbers)), topic)
        self.assertEqual(gaps, [])
        # Node a has none of the logs, and must not take the cluster for a new one.
        self.ok("pub", "log.4", "new", "--ack", "stored", "--timeout", "60s")
        self.assertEqual(self.has_copies(), had_copies, "the upgrade has changed the number of copies")

    def test_nothing_is_lost_or_doubled_by_stops(self):
        self.nothing_is_lost_or_doubled("stopped")

    def test_nothing_is_lost_or_doubled_by_kills(self):
        self.nothing_is_lost_or_doubled("killed")

    def test_settings_change_between_stops(self):
        self.settings_change_at_each_step("stopped")

    def test_settings_change_between_kills(self):
        self.settings_change_at_each_step("killed")

    def test_one_node_starts_first_after_all_were_stopped(self):
        self.all_are_stopped_first("a")

    def test_all_start_together_after_all_were_stopped(self):
        self.all_are_stopped_first(NAMES)

    def test_a_lost_topic_in_memory_gives_a_gap_beside_an_old_node(self):
        self.a_lost_topic_in_memory_gives_a_gap("b")

    def test_a_topic_in_memory_that_an_old_node_loses_gives_a_gap(self):
        self.a_lost_topic_in_memory_gives_a_gap("c")


if __name__ == "__main__":
    unittest.main(verbosity=2)
