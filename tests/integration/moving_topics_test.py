#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Topics that one node had alone get copies on three, while they are in use: nothing is missing, twice or elsewhere."""
import re
import shutil
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_test import ClusterCase
from processes import BIN, PATIENCE, eventually

TOPICS = [f"log.{number}" for number in range(8)]


class MovingTopics(ClusterCase):
    def start_keeper(self, name, *seeds, copies="replicas = 1\n", names="abc"):
        config = self.stage.folder / f"{name}.toml"
        config.write_text(f'[[topics]]\nmatch = "log.>"\nreplay = "disk"\n{copies}')
        self.ports = getattr(self, "ports", {})
        ports = self.ports.setdefault(name, {key: self.stage.hold_port() for key in ("grpc", "peer", "http")})
        return self.start(name, *seeds, ports=ports, config=config,
                          sets=(f"cluster.nodes={','.join(names)}", f"node.data_dir={self.stage.folder}/{name}"))

    def town(self, names="abc", **how):
        first = self.start_keeper("a", names=names, **how)
        nodes = {"a": first, **{name: self.start_keeper(name, first.peer, names=names, **how) for name in names[1:]}}
        for name, node in nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in names})
            self.await_ready(node.server)
        return nodes

    def messages(self, node, topic):
        return [(each["epoch"], each["offset"], each["payload"]) for each in self.of(node, "fetch", topic)
                if "payload" in each]

    def next_messages(self, sub, count):
        messages = []
        while len(messages) < count:
            event = self.next_event(sub)
            self.assertNotEqual(event["type"], "gap", event)
            if event["type"] == "message":
                messages.append((event["topic"], event["payload"]))
        return messages

    def replicas(self, node, topic):
        (shown,) = self.of(node, "topic", "show", topic)
        return shown["replicas"]

    def test_logs_in_use_get_copies(self):
        nodes = self.town()
        before = {}
        for number, topic in enumerate(TOPICS):
            for count in range(number + 1):
                self.of(nodes["a"], "pub", topic, f"old {count}", "--ack", "stored")
            before[topic] = self.messages(nodes["b"], topic)
        # One reads all from the beginning, one only what is new, each at another node.
        everything = self.subscribe(nodes["b"], "log.>", "--from", "earliest")
        news = self.subscribe(nodes["c"], "log.>", "--from", "now")
        old = sum(map(len, before.values()))
        self.assertEqual(len(set(self.next_messages(everything, old))), old)

        stop, failed = threading.Event(), []

        def publish():
            number = 0
            while not stop.is_set() or number < 5:
                done = self.belfry("pub", TOPICS[0], f"new {number}", "--ack", "stored", "--server", nodes["c"].server)
                if done.returncode != 0:
                    failed.append(done.stderr)
                number += 1
        publisher = threading.Thread(target=publish)
        publisher.start()
        try:
            self.of(nodes["b"], "topic", "set", "log.>", "--replicas", "3")
            for node in nodes.values():
                self.assertEqual(self.replicas(node, TOPICS[1]), 3)
                eventually("all groups answer", lambda node=node: not re.search(
                    "quorum|wait|paused|unavailable until|take effect once", node.readiness()[1]))
        finally:
            stop.set()
            publisher.join()
        self.assertEqual(failed, [])
        now = self.messages(nodes["a"], TOPICS[0])
        fresh = [payload for _, _, payload in now[1:]]
        self.assertEqual(fresh, [f"new {number}" for number in range(len(fresh))])
        self.assertEqual([offset for _, offset, _ in now], list(range(len(now))))
        self.assertEqual(len({epoch for epoch, _, _ in now}), 1, "the epoch is the same")
        for topic in TOPICS[1:]:
            self.assertEqual(self.messages(nodes["c"], topic), before[topic])
            self.of(nodes["a"], "pub", topic, "last", "--ack", "replicated")
        self.of(nodes["a"], "pub", TOPICS[0], "last", "--ack", "replicated")
        wanted = [(TOPICS[0], payload) for payload in fresh + ["last"]] + [(topic, "last") for topic in TOPICS[1:]]
        for sub in everything, news:
            self.assertEqual(sorted(self.next_messages(sub, len(wanted))), sorted(wanted))

        # Any of them may go now, for good.
        nodes["a"].process.kill()
        nodes["a"].process.wait()
        shutil.rmtree(self.stage.folder / "a")
        for topic in TOPICS:
            eventually("another one leads", lambda topic=topic: self.belfry(
                "pub", topic, "without a", "--ack", "stored", "--server", nodes["b"].server).returncode == 0)
            self.assertIn("last", [payload for _, _, payload in self.messages(nodes["c"], topic)])

    def publish_while(self, node, topic, change):
        """Returns how many messages were published without waiting for each, all of which have to be stored."""
        words = [BIN / "belfry", "pub", topic, "--lines", "--ack", "stored", "--server", node.server]
        publisher = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        stop, count = threading.Event(), 0
        with ThreadPoolExecutor(1) as pool:
            changed = pool.submit(change)
            changed.add_done_callback(lambda _: stop.set())
            while not stop.wait(0.001) or count < 100:
                publisher.stdin.write(f"new {count}\n".encode())
                publisher.stdin.flush()
                count += 1
        _, errors = publisher.communicate()
        changed.result()
        self.assertEqual((publisher.returncode, errors), (0, b""))
        return count

    @staticmethod
    def follow(messages, count):
        """Adds those that publish_while has published."""
        fresh = [f"new {number}" for number in range(count)]
        messages += [(messages[0][0], offset, payload) for offset, payload in enumerate(fresh, len(messages))]
        return fresh

    def test_logs_in_use_go_back_to_one_copy_and_forth(self):
        nodes = self.town(copies="replicas = 3\n")
        for topic in TOPICS:
            eventually("it takes messages", lambda topic=topic: self.belfry(
                "pub", topic, "old", "--ack", "replicated", "--server", nodes["a"].server).returncode == 0)
        before = {topic: self.messages(nodes["b"], topic) for topic in TOPICS}
        subs = [self.subscribe(node, "log.>", "--from", "now") for node in nodes.values()]
        wanted = []
        for topic, name, copies in zip(TOPICS, "abcab", (1, 3, 1, 3, 1)):
            count = self.publish_while(nodes[name], topic, lambda copies=copies: self.of(
                nodes["b"], "topic", "set", "log.>", "--replicas", str(copies)))
            wanted += [(topic, payload) for payload in self.follow(before[topic], count)]
            for node in nodes.values():
                self.assertEqual(self.replicas(node, topic), copies)
                self.assertEqual(self.messages(node, topic), before[topic])
        for sub in subs:
            self.assertEqual(sorted(self.next_messages(sub, len(wanted))), sorted(wanted))

        # Nothing of them is left where the copies were.
        for name in "abc":
            self.stage.end(nodes[name].process)
            shutil.rmtree(self.stage.folder / name / "replicas")
        nodes = self.town(copies="replicas = 3\n")
        for topic in TOPICS:
            eventually("the one node that has it answers",
                       lambda topic=topic: self.messages(nodes["c"], topic) == before[topic])

    def test_any_number_of_copies_can_become_another(self):
        nodes = self.town("abcde", copies="replicas = 3\n")
        for topic in TOPICS:
            eventually("it takes messages", lambda topic=topic: self.belfry(
                "pub", topic, "old", "--ack", "replicated", "--server", nodes["a"].server).returncode == 0)
        before = {topic: self.messages(nodes["b"], topic) for topic in TOPICS}
        for copies in 5, 1, 5, 3:
            count = self.publish_while(nodes["d"], TOPICS[0], lambda copies=copies: self.of(
                nodes["e"], "topic", "set", "log.>", "--replicas", str(copies)))
            self.follow(before[TOPICS[0]], count)
            for topic in TOPICS:
                self.assertEqual(self.replicas(nodes["b"], topic), copies)
                self.assertEqual(self.messages(nodes["c"], topic), before[topic])

    def test_a_repeated_change_is_done_when_the_logs_have_moved(self):
        nodes = self.town()
        for topic in TOPICS:
            self.of(nodes["a"], "pub", topic, "old", "--ack", "stored")
        change = ("topic", "set", "log.>", "--replicas", "3", "--server", nodes["a"].server)
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(self.belfry, *change)
            eventually("the setting holds", lambda: self.replicas(nodes["a"], TOPICS[0]) == 3)
            nodes["c"].process.kill()
            nodes["c"].process.wait()
            first.result()
        again = self.belfry(*change)
        if again.returncode == 0:
            for topic in TOPICS:
                eventually("it was not only there", lambda topic=topic: b"old" in self.belfry(
                    "fetch", topic, "--server", nodes["b"].server).stdout)
        else:
            self.assertIn(b"node c is unavailable and may have the only replica", again.stderr)
        nodes["c"] = self.start_keeper("c", nodes["a"].peer)
        eventually("all have moved", lambda: self.belfry(*change).returncode == 0)
        for topic in TOPICS:
            self.assertEqual([payload for _, _, payload in self.messages(nodes["b"], topic)], ["old"])

    def test_a_changed_file_moves_them_too(self):
        nodes = self.town()
        for topic in TOPICS:
            self.of(nodes["a"], "pub", topic, "old", "--ack", "stored")
        before = {topic: self.messages(nodes["a"], topic) for topic in TOPICS}
        for name in "abc":
            self.stage.end(nodes[name].process)
            nodes[name] = self.start_keeper(name, nodes["b" if name == "a" else "a"].peer, copies="replicas = 3\n")
        self.await_ready(nodes["c"].server)
        for topic in TOPICS:
            eventually("it has copies", lambda topic=topic: self.replicas(nodes["b"], topic) == 3)
            eventually("it takes messages", lambda topic=topic: self.belfry(
                "pub", topic, "new", "--ack", "replicated", "--server", nodes["b"].server).returncode == 0)
            self.assertEqual(self.messages(nodes["c"], topic)[:1], before[topic])
            self.assertEqual(self.messages(nodes["c"], topic)[-1][2], "new")

    def test_a_new_cluster_keeps_three_copies(self):
        nodes = self.town(copies="")
        eventually("they are there", lambda: self.replicas(nodes["a"], TOPICS[0]) == 3)
        self.of(nodes["b"], "topic", "set", "chat.>", "--replay", "disk")
        self.of(nodes["c"], "pub", "chat.1", "kept", "--ack", "replicated")
        live = ("topic", "set", "chat.>", "--replay", "none", "--server", nodes["a"].server)
        self.assertIn("this deletes 1 message of topic chat.1", self.fails(2, *live))
        self.ok(*live, "--yes")
        self.assertIn("is not a replay topic", self.fails(1, "fetch", "chat.1", "--server", nodes["b"].server))

    def test_topics_in_memory_move_to_their_leader_and_back(self):
        nodes = self.town()
        topics = [f"chat.{number}" for number in range(6)]
        self.of(nodes["a"], "topic", "set", "chat.>", "--replay", "memory")
        self.assertEqual({self.replicas(nodes["b"], topic) for topic in topics}, {1}, "no topic has copies")
        for copies in 1, 3, 1, 3:
            self.of(nodes["b"], "topic", "set", "chat.>", "--replicas", str(copies))
            for topic in topics:
                said = f"with {copies}"
                eventually("it takes messages", lambda topic=topic, said=said: self.belfry(
                    "pub", topic, said, "--ack", "stored", "--server", nodes["c"].server).returncode == 0)
                for node in nodes.values():
                    self.assertEqual(self.messages(node, topic)[-1][2], said)
                    offsets = [offset for _, offset, _ in self.messages(node, topic)]
                    self.assertEqual(offsets, list(range(len(offsets))))

    def test_of_two_changes_the_later_one_stands(self):
        nodes = self.town(copies="replicas = 3\n")
        eventually("it takes messages", lambda: self.belfry(
            "pub", TOPICS[0], "old", "--ack", "replicated", "--server", nodes["a"].server).returncode == 0)
        for topic in TOPICS:
            self.ok("pub", topic, "x" * 60_000, "--count", "400", "--ack", "stored", "--server", nodes["a"].server)
        for turn, later in enumerate((("--reset",), ("--replicas", "3")), 1):
            earlier = self.stage.run("belfry", "topic", "set", "log.>", "--replicas", "1", "--server",
                                     nodes["b"].server, env=self.environment, stderr=subprocess.PIPE)
            eventually("it is under way",
                       lambda turn=turn: nodes["b"].text().count("topic settings change requested") == turn)
            self.ok("topic", "set", "log.>", *later, "--server", nodes["c"].server)
            _, said = earlier.communicate(timeout=PATIENCE)
            if earlier.returncode != 0:
                self.assertIn(b"a later command changed the same topics", said)
            self.assertEqual(self.replicas(nodes["b"], TOPICS[0]), 3)

    def test_changes_of_different_settings_at_once_both_hold(self):
        nodes = self.town()
        for turn in range(1, 6):
            changes = [("--retain-messages", turn, "b"), ("--retain-age", f"{turn}d", "c")]
            with ThreadPoolExecutor() as pool:
                list(pool.map(lambda change: self.ok("topic", "set", "log.>", change[0], str(change[1]), "--server",
                                                     nodes[change[2]].server), changes))
            (shown,) = self.of(nodes["a"], "topic", "show", TOPICS[0])
            self.assertEqual((shown["retain_messages"], shown["retain_age_ms"]), (turn, turn * 86_400_000))

    def test_new_groups_want_all_nodes_also_for_topics_in_memory(self):
        nodes = self.town("abcde")
        self.of(nodes["a"], "topic", "set", "chat", "--replay", "memory")
        self.of(nodes["a"], "topic", "set", "chat", "--replicas", "3")
        self.stage.end(nodes["e"].process)
        self.assertIn("no link to e", self.fails(1, "topic", "set", "chat", "--replicas", "5", "--server",
                                                 nodes["a"].server))
        eventually("it goes on as it was", lambda: self.belfry(
            "pub", "chat", "next", "--ack", "stored", "--server", nodes["b"].server).returncode == 0)

    def test_what_cannot_be_is_refused(self):
        nodes = self.town()
        refused = self.fails(1, "topic", "set", "log.>", "--replicas", "5", "--server", nodes["a"].server)
        self.assertIn("5 replicas need as many nodes, but only 3 store replay topics", refused)
        self.assertIn('set replay to "disk"', self.fails(1, "topic", "set", "chat", "--replicas", "3", "--server",
                                                         nodes["a"].server))
        self.stage.end(nodes["c"].process)
        self.assertIn("no link to c", self.fails(1, "topic", "set", "log.>", "--replicas", "3", "--server",
                                                 nodes["a"].server))


if __name__ == "__main__":
    unittest.main(verbosity=2)
