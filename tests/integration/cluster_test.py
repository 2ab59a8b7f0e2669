#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Brokers that find each other on loopback: who joins, who is refused and told why, what crosses from one to
another, and what `belfry cluster` says of it."""
import json
import os
import signal
import socket
import subprocess
import unittest
import urllib.error
import urllib.request
from unittest import mock

from command_case import CommandCase
from processes import PATIENCE, eventually


class Node:
    """One broker, and the address at which it is asked."""

    def __init__(self, process, ports, log):
        self.process = process
        self.ports = ports
        self.log = log
        self.server = f"127.0.0.1:{ports['grpc']}"
        self.peer = f"127.0.0.1:{ports['peer']}"

    def text(self):
        return self.log.read_text()

    def readiness(self):
        """Whether it is ready, and why not or what is wrong."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['http']}/readyz") as answer:
                return True, answer.read().decode()
        except urllib.error.HTTPError as error:
            return False, error.read().decode()


class ClusterCase(CommandCase):
    def start(self, name, *seeds, sets=(), file=None, ports=None, config=None):
        """`file`: the name of its log and ports, if another node has the same. `ports`: of its life before."""
        ports = ports or {key: self.stage.hold_port() for key in ("grpc", "peer", "http")}
        words = ["--config", config] if config else []
        for each in (f"node.id={name}", *(f"listen.{key}=127.0.0.1:{ports[key]}" for key in ("grpc", "peer", "http")),
                     f"cluster.seeds={','.join(seeds)}", "cluster.join_timeout=30s", *sets):
            words += ["--set", each]
        file = file or name
        process, ports = self.stage.start(file, "belfryd", *words)
        return Node(process, ports, self.stage.folder / f"{file}.log")

    def of(self, node, *words):
        """What a command prints that asks this node, as JSON."""
        return self.json_lines(self.ok(*words, "--json", "--server", node.server))

    def states(self, node):
        return {each["node"]: each["state"] for each in self.of(node, "cluster")}

    def await_states(self, node, **states):
        eventually(f"it sees {states}", lambda: self.states(node) == states)

    def join(self, *names):
        """Nodes that name the first as their only seed, all linked."""
        first = self.start(names[0])
        nodes = [first, *(self.start(name, first.peer) for name in names[1:])]
        for name, node in zip(names, nodes):
            self.await_states(node, **{each: "self" if each == name else "up" for each in names})
            self.await_ready(node.server)
        return nodes

    def subscribe(self, node, *words):
        """A `belfry sub --json` whose subscription is confirmed."""
        sub = self.stage.run("belfry", "sub", *words, "--json", "--server", node.server, env=self.environment,
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        for line in sub.stdout:
            if json.loads(line)["type"] == "subscribed":
                return sub
        raise AssertionError(sub.stderr.read())

    @staticmethod
    def next_event(sub):
        while True:
            event = json.loads(sub.stdout.readline())
            if event["type"] != "state":
                return event


class Cluster(ClusterCase):
    def test_three_nodes_are_joined_by_one_seed(self):
        a, b, c = self.join("a", "b", "c")
        sub = self.subscribe(b, "town.>")
        (outcome,) = self.of(c, "pub", "town.square", "hello")
        self.assertEqual((outcome["outcome"], outcome["subscribers"], outcome["nodes"]), ("ok", 1, 1))
        event = self.next_event(sub)
        self.assertEqual((event["type"], event["topic"], event["payload"]), ("message", "town.square", "hello"))
        here = self.subscribe(c, "town.square")
        (outcome,) = self.of(c, "pub", "town.square", "again")
        self.assertEqual((outcome["subscribers"], outcome["nodes"]), (2, 2))
        self.assertEqual(self.next_event(here)["payload"], "again")
        self.assertEqual(self.next_event(sub)["payload"], "again")
        (outcome,) = self.of(a, "pub", "village", "nobody")
        self.assertEqual((outcome["subscribers"], outcome["nodes"]), (0, 0))

        def rows_when_sent():
            rows = {each["node"]: each for each in self.of(c, "cluster")}
            return rows["b"]["sending"]["sent"] >= 2 and rows
        rows = eventually("both messages are counted", rows_when_sent)
        self.assertEqual(rows["b"]["client_address"], b.server)
        self.assertEqual(rows["b"]["peer_address"], b.peer)
        self.assertEqual(rows["a"]["sending"]["sent"], 0, "nobody there wants anything")
        self.assertIsNone(rows["c"]["sending"])
        (status,) = self.of(a, "status")
        self.assertEqual((status["cluster_nodes"], status["cluster_nodes_up"]), (3, 3))
        self.assertIn("cluster       belfry, 3 of 3 nodes up", self.ok("status", "--server", a.server))
        (shown,) = self.of(a, "node", "show", "b")
        self.assertEqual((shown["state"], shown["status"]["node"], shown["status"]["server"]), ("up", "b", b.server))
        self.assertIn("link out      up", self.ok("node", "show", "b", "--server", a.server))
        self.assertEqual(self.of(a, "node", "show", "a")[0]["status"]["node"], "a")
        self.assertIn("no node 'nobody'", self.fails(1, "node", "show", "nobody", "--server", a.server))
        self.assertIn("clients connect to listen.grpc", self.fails(1, "status", "--server", a.peer))
        with urllib.request.urlopen(f"http://127.0.0.1:{a.ports['http']}/metrics") as page:
            metrics = page.read().decode()
        self.assertIn('\nbelfry_cluster_link_up{peer="b"} 1\n', metrics)

    def test_lists_are_of_all_nodes_whichever_is_asked(self):
        a, b = self.join("a", "b")
        self.subscribe(b, "town.>")
        self.of(a, "pub", "town.square", "x", "--count", "2")
        self.of(b, "pub", "town.square", "x", "--count", "3")
        self.of(b, "pub", "village", "x")
        for node in (a, b):
            self.assertEqual([(each["topic"], each["messages_in"]) for each in self.of(node, "topics")],
                             [("town.square", 5), ("village", 1)])
            (shown,) = self.of(node, "topic", "show", "town.square")
            self.assertEqual((shown["messages_in"], shown["subscribers"]), (5, 1))
            (session,) = self.of(node, "sessions")
            self.assertEqual(session["node"], "b")
            self.assertEqual(self.of(node, "session", "show", session["session_id"])[0]["node"], "b")
        self.assertEqual([each["messages_in"] for each in self.of(a, "topics", "--local")], [2])
        self.assertEqual(self.of(a, "sessions", "--local"), [])
        why = self.fails(1, "session", "kick", session["session_id"], "--server", a.server)
        self.assertIn(f"on node b; add --server {b.server}", why)

        b.process.kill()
        b.process.wait()
        self.await_states(a, a="self", b="down")
        listed = self.belfry("sessions", "--server", a.server)
        self.assertIn("# sessions on node b are not listed: there is no link to it", listed.stderr.decode())
        shown = self.belfry("topic", "show", "town.square", "--server", a.server)
        self.assertIn("2 messages", shown.stdout.decode())
        self.assertIn("# messages published through node b are not counted", shown.stderr.decode())

    def test_a_node_that_is_killed_comes_back(self):
        a, b, c = self.join("a", "b", "c")
        sub = self.subscribe(a, "town")
        self.of(c, "pub", "town", "first")
        self.assertEqual(self.next_event(sub)["payload"], "first")
        c.process.kill()
        c.process.wait()
        self.await_states(a, a="self", b="up", c="down")
        ready, why = a.readiness()
        self.assertTrue(ready)
        self.assertIn(f"no link to node c at {c.peer}", why)
        # It had not said Goodbye, so it may have had something for us.
        gap = self.next_event(sub)
        self.assertEqual((gap["type"], gap["cause"]), ("gap", "peer_link"))
        self.of(b, "pub", "town", "still here")
        self.assertEqual(self.next_event(sub)["payload"], "still here")
        # Without a seed: the others look for it.
        c = self.start("c", ports=c.ports)
        for node, name in ((a, "a"), (b, "b"), (c, "c")):
            self.await_states(node, **{each: "self" if each == name else "up" for each in "abc"})
        self.of(c, "pub", "town", "back")
        self.assertEqual(self.next_event(sub)["payload"], "back")

    def test_a_killed_node_that_has_published_nothing_costs_no_gap(self):
        a, b, c = self.join("a", "b", "c")
        sub = self.subscribe(a, "town")
        c.process.kill()
        c.process.wait()
        self.await_states(a, a="self", b="up", c="down")
        self.start("c", ports=c.ports)
        self.await_states(a, a="self", b="up", c="up")
        self.of(b, "pub", "town", "still here")
        self.assertEqual(self.next_event(sub).get("payload"), "still here")

    def test_another_cluster_is_refused_and_both_sides_say_why(self):
        a = self.start("a")
        d = self.start("d", a.peer, sets=["cluster.id=village", "cluster.join_timeout=0s"])
        text = 'belongs to cluster "village", node "a" to cluster "belfry"'
        # The log escapes quotes.
        for node in (a, d):
            eventually("its log says so", lambda node=node: text in node.text().replace("\\", ""))
        eventually("it says why it is not ready", lambda: text in d.readiness()[1].replace("\\", ""))
        self.assertFalse(d.readiness()[0], "it would be an island by mistake")
        done = self.belfry("pub", "t", "x", "--server", d.server, "--timeout", "300ms")
        self.assertEqual(done.returncode, 1)
        self.assertIn("NODE_JOINING", done.stderr.decode())
        self.assertEqual(self.states(a), {"a": "self"})
        self.assertEqual(self.states(d), {"d": "self"})

    def test_a_node_that_is_refused_counts_as_started(self):
        # Else `systemctl restart` of the first node with a new file would wait for that of the others.
        a = self.start("a")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.stage.folder / "notify"))
            systemd.settimeout(PATIENCE)
            with mock.patch.dict(os.environ, NOTIFY_SOCKET=str(self.stage.folder / "notify")):
                d = self.start("d", a.peer, sets=["cluster.id=village"])
            told = {systemd.recv(4096) for _ in range(20)}
        self.assertIn(b"READY=1", told)
        self.assertFalse(d.readiness()[0])

    def test_a_node_that_serves_is_not_stopped_by_a_refusal(self):
        # It finds nobody, and opens alone; then the other is there, and will not have it.
        a = self.start("a", sets=["cluster.id=village"])
        a.process.kill()
        a.process.wait()
        d = self.start("d", a.peer, sets=["cluster.join_timeout=0s"])
        eventually("it is ready", lambda: d.readiness()[0])
        self.start("a", sets=["cluster.id=village"], ports=a.ports)
        eventually("it says who refuses it", lambda: "the cluster refuses this node" in d.readiness()[1])
        self.assertTrue(d.readiness()[0])
        reader = self.subscribe(d, "t", "--count", "1")
        # It cannot know whether the cluster stores this topic.
        self.assertIn("may or may not", self.fails(1, "pub", "t", "x", "--server", d.server))
        self.assertEqual(self.next_event(reader)["payload"], "x")
        self.assertLessEqual(d.text().count("the cluster refuses this node"), 2, "once, not at each look")

    def test_a_node_id_is_used_once(self):
        a, c = self.join("a", "c")
        twin = self.start("c", a.peer, file="twin")
        text = 'node.id "c" is in use by the node at ' + c.peer
        for node in (a, twin):
            eventually("its log says so", lambda node=node: text in node.text().replace("\\", ""))
        self.assertFalse(twin.readiness()[0])
        self.await_states(a, a="self", c="up")
        c.process.kill()
        eventually("the other takes its place", lambda: twin.readiness()[0])
        self.await_states(twin, a="up", c="self")

    def test_a_planned_stop_loses_nothing_elsewhere(self):
        a, b, c = self.join("a", "b", "c")
        subs = [self.subscribe(node, "town") for node in (a, b)]
        publisher = self.stage.run("belfry", "pub", "town", "--lines", "--json", "--server", c.server,
                                   env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        publisher.stdin.write(b"".join(b"%d\n" % i for i in range(1000)))
        publisher.stdin.close()
        self.assertEqual(publisher.wait(), 0)
        self.assertEqual(self.stage.end(c.process), 0)
        self.await_states(a, a="self", b="up", c="left")
        self.assertEqual(self.of(a, "status")[0]["cluster_nodes"], 2)
        self.assertNotIn("no link", a.readiness()[1])
        c = self.start("c", a.peer, ports=c.ports)
        self.await_states(b, a="up", b="self", c="up")
        self.of(c, "pub", "town", "end")
        for sub in subs:
            events = [self.next_event(sub) for _ in range(1001)]
            self.assertEqual([each.get("payload") for each in events], [*map(str, range(1000)), "end"])

    def test_a_drained_node_sends_its_clients_to_the_others(self):
        a, b = self.join("a", "b")
        sub = self.subscribe(a, "town")
        self.assertEqual(self.ok("node", "drain", "a", "--server", b.server), "a is drained\n")
        ready, why = a.readiness()
        self.assertFalse(ready)
        self.assertIn("belfry node undrain a", why)
        self.await_states(b, a="drained", b="self")
        # It knows no other node, and is told.
        self.of(a, "pub", "elsewhere", "x")
        self.of(b, "pub", "town", "moved")
        self.assertEqual(self.next_event(sub).get("payload"), "moved", "with no gap before it")
        self.assertIn("nowhere to go", self.fails(1, "node", "drain", "b", "--server", b.server))
        self.assertEqual(self.of(b, "node", "undrain", "a"), [{"node": "a", "drained": False, "left": 0}])
        self.assertTrue(a.readiness()[0])
        self.of(a, "pub", "town", "from a again")
        self.assertEqual(self.next_event(sub)["payload"], "from a again")

    def test_nobody_is_sent_to_a_node_that_stops(self):
        a = self.start("a", sets=["session.drain_window=1h"])
        b = self.start("b", a.peer)
        self.await_states(b, a="up", b="self")
        # A client that does not leave keeps the node from exiting.
        sub = self.subscribe(a, "town")
        sub.send_signal(signal.SIGSTOP)
        self.addCleanup(sub.send_signal, signal.SIGCONT)
        a.process.terminate()

        def nowhere_to_go():
            done = self.belfry("node", "drain", "b", "--server", b.server)
            if done.returncode == 0:
                self.ok("node", "undrain", "b", "--server", b.server)
            return b"nowhere to go" in done.stderr
        eventually("b knows that a takes nobody", nowhere_to_go)
        self.assertIsNone(a.process.poll())

    def test_clients_of_a_node_that_is_gone_move_to_another(self):
        a, b = self.join("a", "b")
        # Before, a sends nobody there.
        self.await_ready(b.server)
        # It knows a alone, until a tells it of b.
        sub = self.subscribe(a, "town")
        a.process.send_signal(signal.SIGKILL)
        # Told once it is subscribed there.
        gap = self.next_event(sub)
        self.assertEqual((gap["type"], gap["cause"]), ("gap", "reconnect"))
        self.of(b, "pub", "town", "moved")
        self.assertEqual(self.next_event(sub)["payload"], "moved")


if __name__ == "__main__":
    unittest.main(verbosity=2)
