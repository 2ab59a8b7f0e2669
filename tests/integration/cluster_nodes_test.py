#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes are added and removed while replicated topics are in use: each recipe of docs/operate/clustering.md."""
import secrets
import shutil
import socket
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_test import ClusterCase
from processes import PATIENCE, eventually

TOPICS = [f"log.{number}" for number in range(8)]


class ClusterNodes(ClusterCase):
    def start_keeper(self, name, *seeds, nodes="a,b,c", topics='[[topics]]\nmatch = "log.>"\nreplay = "disk"\n'):
        """`nodes`: cluster.nodes; none: it serves alone."""
        config = self.stage.folder / f"{name}.toml"
        config.write_text(topics)
        self.ports = getattr(self, "ports", {})
        ports = self.ports.setdefault(name, {key: self.stage.hold_port() for key in ("grpc", "peer", "http")})
        sets = [f"node.data_dir={self.stage.folder}/{name}"]
        if nodes:
            sets.append(f"cluster.nodes={nodes}")
        return self.start(name, *seeds, ports=ports, config=config, sets=sets)

    def town(self, names, **how):
        first = self.start_keeper(names[0], **how)
        nodes = {names[0]: first, **{name: self.start_keeper(name, first.peer, **how) for name in names[1:]}}
        for name, node in nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in names})
            self.await_ready(node.server)
        return nodes

    def publish(self, node, topic, payload):
        eventually(f"{topic} takes a message", lambda: self.belfry(
            "pub", topic, payload, "--ack", "stored", "--server", node.server).returncode == 0)

    def payloads(self, node, topic):
        return [each["payload"] for each in self.of(node, "fetch", topic) if "payload" in each]

    def copies(self, node):
        return {each["node"]: each["copies"] for each in sorted(self.of(node, "cluster"), key=lambda row: row["node"])}

    def end(self, nodes, name):
        """For good, with its disk."""
        nodes[name].process.kill()
        nodes.pop(name).process.wait()
        shutil.rmtree(self.stage.folder / name)

    def await_copies(self, node, **whole):
        eventually(f"copies are {whole}", lambda: {name: copies and copies["whole"] for name, copies in
                                                   self.copies(node).items()} == whole)

    def await_settings(self, node):
        eventually("new topics have copies", lambda: self.of(node, "topic", "show", TOPICS[0])[0]["replicas"] == 3)

    def await_three_copies(self, node):
        self.await_settings(node)
        self.await_copies(node, a=16, b=16, c=16, d=None)

    def test_a_node_gets_copies_though_no_topic_asks_for_them_any_more(self):
        topics = '[[topics]]\nmatch = "log.>"\nreplay = "disk"\nreplicas = 1\n'
        nodes = self.town("abc", topics=topics)
        self.ok("topic", "set", "log.>", "--replicas", "3", "--server", nodes["a"].server)
        self.await_copies(nodes["b"], a=16, b=16, c=16)
        self.ok("topic", "set", "log.>", "--replicas", "1", "--server", nodes["b"].server)
        added = self.stage.run("belfry", "cluster", "add", "d", "--server", nodes["b"].server, text=True,
                               env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.assertIn("waiting for d: start it", added.stderr.readline())
        self.start_keeper("d", nodes["a"].peer, topics=topics)
        out, err = added.communicate(timeout=PATIENCE)
        self.assertIn("d has all", out, err)

    def fill_the_place_of_c(self, replicas):
        topics = f'[[topics]]\nmatch = "log.>"\nreplay = "disk"\n{replicas}'
        nodes = {"a": self.start_keeper("a", topics=topics)}
        server = nodes["a"].server
        nodes.update({name: self.start_keeper(name, nodes["a"].peer, topics=topics) for name in "bd"})
        eventually("c is missing", lambda: "missing: c" in nodes["a"].readiness()[1])
        eventually("d is added", lambda: self.belfry("cluster", "add", "d", "--server", server).returncode == 0)
        self.fails(1, "pub", "log.0", "early", "--ack", "stored", "--server", server)
        self.ok("cluster", "remove", "c", "--server", server)
        self.publish(nodes["b"], "log.0", "late")
        self.await_copies(nodes["a"], a=16, b=16, d=16)
        self.assertEqual(self.of(nodes["d"], "topic", "show", "log.0")[0]["replicas"], 3)

    def test_another_node_takes_the_place_of_one_that_never_came(self):
        self.fill_the_place_of_c(replicas="")

    def test_another_node_takes_that_place_where_the_file_asks_for_copies(self):
        self.fill_the_place_of_c(replicas="replicas = 3\n")

    def test_two_changes_at_once_do_not_undo_each_other(self):
        nodes = self.town("abcde")
        eventually("the first three keep copies", lambda: [each and each["whole"] for each in self.copies(
            nodes["b"]).values()] == [16, 16, 16, None, None])

        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda change: self.ok("cluster", "add", change[0], "--server", nodes[change[1]].server),
                          ("db", "ec")))
        self.assertNotIn(None, self.copies(nodes["a"]).values())

    def test_a_removal_ends_when_the_node_is_added_again(self):
        slow = '[cluster]\ncopy_rate = "1MiB"\n[[topics]]\nmatch = "log.>"\nreplay = "disk"\n'
        nodes = self.town("abcd", topics=slow)
        self.await_settings(nodes["a"])
        self.ok("cluster", "add", "d", "--server", nodes["a"].server)
        for topic in TOPICS:
            self.ok("pub", topic, secrets.token_hex(50_000), "--count", "20", "--ack", "stored", "--server",
                    nodes["a"].server)
        removal = self.stage.run("belfry", "cluster", "remove", "d", "--server", nodes["a"].server,
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.assertIn("the operation continues on the nodes", removal.stderr.readline())
        self.ok("cluster", "add", "d", "--server", nodes["b"].server)
        self.assertEqual(removal.wait(PATIENCE), 1)
        self.assertIn("d was added back to the cluster", removal.stderr.read())

    def test_a_machine_takes_the_place_of_another(self):
        nodes = self.town("abcd")
        self.await_three_copies(nodes["b"])
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        sub = self.subscribe(nodes["d"], "log.>", "--from", "earliest")
        stop, failed, published = threading.Event(), [], []

        def publish():
            while not stop.is_set():
                done = self.belfry("pub", TOPICS[0], str(len(published)), "--ack", "stored",
                                   "--server", nodes["b"].server)
                if done.returncode != 0:
                    failed.append(done.stderr)
                published.append(str(len(published)))
        publisher = threading.Thread(target=publish)
        publisher.start()
        try:
            self.assertIn("d has all", self.ok("cluster", "add", "d", "--server", nodes["b"].server))
            self.assertIn("d has all", self.ok("cluster", "add", "d", "--server", nodes["c"].server), "again")
            self.ok("cluster", "balance", "--server", nodes["b"].server)
            moves = self.of(nodes["d"], "cluster", "balance", "--dry-run")
            self.assertEqual(sorted((each["node"], each["leads"], each["to_lead"], each["leaves"]) for each in moves),
                             [(name, 4, 4, 0) for name in "abcd"])
            self.assertIn("a has no replicas left", self.ok("cluster", "remove", "a", "--server", nodes["b"].server))
        finally:
            stop.set()
            publisher.join()
        self.assertEqual(failed, [])
        self.await_copies(nodes["b"], a=None, b=16, c=16, d=16)
        eventually("it has nothing left", lambda: nodes["a"].text().count("its local replica was deleted") == 16)
        self.end(nodes, "a")
        # All know it after a restart, also one that has forgotten everything.
        self.end(nodes, "d")
        nodes["d"] = self.start_keeper("d", nodes["b"].peer)
        self.ok("cluster", "replace", "d", "--server", nodes["b"].server)
        self.stage.end(nodes["c"].process)
        nodes["c"] = self.start_keeper("c", nodes["b"].peer)
        # A restarted node hears of the removed one only until the others have given it up.
        eventually("b, c and d have all replicas", lambda: dict.fromkeys("bcd", 16) == {
            name: copies["whole"] for name, copies in self.copies(nodes["c"]).items() if copies})
        self.end(nodes, "b")
        for topic in TOPICS:
            self.publish(nodes["d"], topic, "last")
            wanted = ["first", *(published if topic == TOPICS[0] else []), "last"]
            self.assertEqual(self.payloads(nodes["c"], topic), wanted)
        heard = []
        while heard[-1:] != ["last"]:
            event = self.next_event(sub)
            self.assertNotEqual(event["type"], "gap", event)
            if event["type"] == "message" and event["topic"] == TOPICS[0]:
                heard.append(event["payload"])
        self.assertEqual(heard, ["first", *published, "last"])

    def test_another_machine_takes_the_place_of_one_that_is_lost(self):
        nodes = self.town("abcd")
        self.await_three_copies(nodes["b"])
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        self.end(nodes, "a")
        # Asked is the one that has nothing so far.
        server = ("--server", nodes["d"].server)
        self.assertIn("d has all", self.ok("cluster", "add", "d", *server))
        self.assertIn("a has no replicas left", self.ok("cluster", "remove", "a", *server))
        self.await_copies(nodes["b"], a=None, b=16, c=16, d=16)
        # Nobody waits for it any more.
        self.assertEqual(self.states(nodes["b"])["a"], "left")
        self.ok("topic", "set", "new", "--replay", "disk", "--server", nodes["b"].server)
        self.end(nodes, "b")
        for topic in TOPICS:
            self.publish(nodes["c"], topic, "last")
            self.assertEqual(self.payloads(nodes["d"], topic), ["first", "last"])

    def rename_c(self, nodes):
        """It goes on as d, with its disk."""
        self.stage.end(nodes.pop("c").process)
        (self.stage.folder / "c").rename(self.stage.folder / "d")
        nodes["d"] = self.start_keeper("d", nodes["a"].peer)
        self.await_ready(nodes["d"].server)

    def test_a_node_with_another_id_keeps_its_copies(self):
        nodes = self.town("abc")
        self.await_copies(nodes["a"], a=16, b=16, c=16)
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        self.rename_c(nodes)
        for name in "abd":
            eventually(f"{name} says what to do", lambda: "its disk is in use by node d: run belfry cluster add d, "
                       "then belfry cluster remove c" in nodes[name].readiness()[1])
        server = ("--server", nodes["a"].server)
        self.assertIn("in use by node d", self.ok("cluster", *server))
        self.assertIn("d has all", self.ok("cluster", "add", "d", *server))
        self.assertIn("c has no replicas left", self.ok("cluster", "remove", "c", *server))
        self.await_copies(nodes["a"], a=16, b=16, c=None, d=16)
        self.assertNotIn("received a shard snapshot", nodes["d"].text())
        self.end(nodes, "a")
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "last")
            self.assertEqual(self.payloads(nodes["d"], topic), ["first", "last"])

    def test_a_node_with_another_id_begins_again_with_an_empty_disk(self):
        nodes = self.town("abc")
        self.await_copies(nodes["a"], a=16, b=16, c=16)
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        self.rename_c(nodes)
        self.end(nodes, "d")
        nodes["d"] = self.start_keeper("d", nodes["a"].peer)
        self.await_ready(nodes["d"].server)
        server = ("--server", nodes["d"].server)
        self.assertIn("d has all", self.ok("cluster", "add", "d", *server))
        self.assertIn("c has no replicas left", self.ok("cluster", "remove", "c", *server))
        self.await_copies(nodes["b"], a=16, b=16, c=None, d=16)
        self.end(nodes, "a")
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "last")
            self.assertEqual(self.payloads(nodes["d"], topic), ["first", "last"])

    def test_a_node_keeps_the_id_that_followed_from_its_machine(self):
        topics = self.stage.folder / "topics.toml"
        topics.write_text('[[topics]]\nmatch = "log.>"\nreplay = "disk"\n')
        kept = None
        for _ in range(2):
            # The id has this port in it, as it has the name of the machine.
            ports = {"grpc": self.stage.hold_port(), "peer": 0, "http": 0}
            kept = kept or f"belfry-{socket.gethostname()}-{ports['grpc']}"
            node = self.start("x", ports=ports, config=topics, sets=[
                "node.id=", f"node.data_dir={self.stage.folder}/x", f"cluster.nodes={kept}"])
            self.await_ready(node.server)
            self.assertEqual(self.of(node, "status")[0]["node"], kept)
            self.stage.end(node.process)
        self.assertIn("node.id is not set, so the node uses the ID recorded", node.text())

    def test_balance_waits_for_the_first_shards_and_its_dry_run_does_not(self):
        first = self.start_keeper("a")
        self.start_keeper("b", first.peer)
        balance = ("cluster", "balance", "--server", first.server)
        for more in ("--dry-run",), ("--timeout", "1s"):
            eventually("it says why no shard exists", lambda more=more: (
                b"no shard exists, and the node is not ready" in self.belfry(*balance, *more).stderr))
        self.start_keeper("c", first.peer)
        self.assertIn("balanced", self.ok(*balance))

    def test_nodes_that_were_there_once_keep_nothing(self):
        nodes = self.town("abcd", topics="[cluster]\n")
        server = ("--server", nodes["b"].server)
        self.assertIn("no topic is replicated yet", self.ok("cluster", "add", "d", *server))
        self.ok("topic", "set", "log.>", "--replay", "disk", *server)
        self.await_copies(nodes["b"], a=12, b=11, c=12, d=13)
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        self.ok("cluster", "remove", "d", *server)
        self.end(nodes, "d")
        self.stage.end(nodes["c"].process)
        nodes["c"] = self.start_keeper("c", nodes["b"].peer, topics="[cluster]\n")
        self.await_copies(nodes["b"], a=16, b=16, c=16, d=None)
        for topic in TOPICS:
            self.assertEqual(self.payloads(nodes["c"], topic), ["first"])

    def test_a_node_whose_disk_is_wiped_under_it_ends_and_gets_its_copies_again(self):
        nodes = self.town("abc")
        self.await_settings(nodes["a"])
        self.publish(nodes["a"], TOPICS[0], "first")
        shutil.rmtree(self.stage.folder / "c/replicas", ignore_errors=True)
        nodes["c"].process.wait(PATIENCE)
        self.assertIn("its files were removed or copied in while it was in use", nodes["c"].text())
        shutil.rmtree(self.stage.folder / "c")
        nodes["c"] = self.start_keeper("c", nodes["a"].peer)
        self.assertIn("c has all 16 replicas in sync",
                      self.ok("cluster", "replace", "c", "--server", nodes["a"].server))

    def test_topics_get_five_copies_after_most_nodes_have_new_disks(self):
        names, first = "abcde", {"nodes": "a,b,c,d,e"}
        nodes = self.town(names, **first)
        self.await_settings(nodes["a"])
        for topic in TOPICS:
            self.publish(nodes["a"], topic, "first")
        for name in "bcd":
            self.end(nodes, name)
            nodes[name] = self.start_keeper(name, nodes["a"].peer, **first)
            self.ok("cluster", "replace", name, "--server", nodes["a"].server)
        self.ok("topic", "set", "log.>", "--replicas", "5", "--server", nodes["c"].server)
        eventually("all have them", lambda: all(each["whole"] == each["groups"] > 16
                                                for each in self.copies(nodes["a"]).values()))
        for name in "ae":
            self.end(nodes, name)
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "last")
            self.assertEqual(self.payloads(nodes["c"], topic), ["first", "last"])

    def test_what_would_lose_messages_is_refused(self):
        nodes = self.town("abcd")
        self.await_three_copies(nodes["b"])
        server = ("--server", nodes["b"].server)
        self.assertIn("2 nodes would be left", self.fails(1, "cluster", "remove", "a", *server))
        self.assertIn(b"no link to node e", self.belfry("cluster", "add", "e", *server).stderr)
        self.assertIn("there is no node e", self.fails(1, "cluster", "remove", "e", *server))
        self.assertIn("d has no replicas assigned", self.fails(1, "cluster", "replace", "d", *server))
        self.ok("cluster", "add", "d", *server)
        self.ok("topic", "set", "one", "--replay", "disk", "--replicas", "1", *server)
        self.assertIn("a may have the only replica of topics, because one has a replication factor of 1",
                      self.fails(1, "cluster", "remove", "a", *server))
        self.ok("topic", "set", "one", "--reset", *server)
        self.ok("cluster", "remove", "a", *server)
        self.assertIn("node a was removed", self.fails(1, "topic", "set", "one", "--replay", "disk", "--replicas", "1",
                                                       *server))

    def test_all_topics_get_copies_when_the_format_is_confirmed(self):
        nodes = self.town("abc", nodes="a")
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "old")
        refused = self.fails(1, "cluster", "replicas", "3", "--server", nodes["a"].server)
        self.assertIn("3 replicas need as many nodes, but only 1 stores replay topics", refused)
        for name in "bc":
            self.ok("cluster", "add", name, "--server", nodes["a"].server)
        self.ok("cluster", "replicas", "3", "--server", nodes["b"].server)
        self.assertEqual(self.of(nodes["c"], "topic", "show", TOPICS[0])[0]["replicas"], 3)
        self.await_copies(nodes["a"], a=16, b=16, c=16)
        self.end(nodes, "a")
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "new")
            self.assertEqual(self.payloads(nodes["c"], topic), ["old", "new"])

    def test_one_node_grows_to_three(self):
        alone = self.start_keeper("a", nodes="")
        for topic in TOPICS:
            self.publish(alone, topic, "old")
        self.stage.end(alone.process)
        nodes = self.town("abc", nodes="a")
        refused = self.fails(1, "topic", "set", "log.>", "--replicas", "3", "--server", nodes["a"].server)
        self.assertIn("3 replicas need as many nodes, but only 1 stores replay topics", refused)
        self.ok("cluster", "replicas", "1", "--server", nodes["a"].server)
        for name in "bc":
            self.assertIn("no topic is replicated yet", self.ok("cluster", "add", name, "--server", nodes["a"].server))
        self.ok("topic", "set", "log.>", "--replicas", "3", "--server", nodes["c"].server)
        self.end(nodes, "c")
        nodes["c"] = self.start_keeper("c", nodes["b"].peer, nodes="a")
        self.assertIn("c has all", self.ok("cluster", "replace", "c", "--server", nodes["b"].server))
        self.end(nodes, "a")
        for topic in TOPICS:
            self.publish(nodes["b"], topic, "new")
            self.assertEqual(self.payloads(nodes["c"], topic), ["old", "new"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
