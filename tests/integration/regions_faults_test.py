#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Faults between simulated regions: IPv6 only, one DNS name for all nodes, a round trip of 150 ms. The logs are in
ams. Needs root.

  regions_faults_test.py W3      one row (tests/README.md)
"""
import contextlib
import itertools
import signal
import subprocess
import sys
import time
import unittest

from command_case import CommandCase
from processes import BIN, PATIENCE, ROOT, eventually
from regions_traffic import TOPICS, Reader, Traffic, belfry, connect, has_all_replicas

sys.path.insert(0, str(ROOT / "tools"))
import regions_net  # noqa: E402

STORAGE = ("ams-1", "ams-2", "ams-3")
SYD = ("syd-1", "syd-2", "syd-3")
GRPC, PEER = 7450, 7451
JOBS = 30
# A subscription waits 3 s for a node that has fallen silent.
STALL_SECONDS = 2


@unittest.skipIf(regions_net.missing(), regions_net.missing())
class WorldCase(CommandCase):
    """A node's name begins with its region."""

    def setUp(self):
        super().setUp()
        self.network = self.enterContext(regions_net.Network(self.stage.folder, ["ams", "syd", "iad"]))
        self.enterContext(self.network.entered())
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(TOPICS)
        self.hosts = {}
        self.brokers = {}
        self.addCleanup(lambda: [broker.kill() for broker in self.brokers.values()])
        self.start(*STORAGE, *SYD, "iad-1")
        for name in self.hosts:
            eventually(f"{name} sees all replicas", lambda: has_all_replicas(self.rows(name).values()))
            # A new cluster has its replicas shortly before its settings take effect.
            eventually(f"{name} stores messages", lambda: self.belfry(
                "pub", "log.first", "x", "--ack", "stored", "--server", self.server(name)).returncode == 0)

    def start(self, *names):
        """Each on a new address. Returns when all nodes are linked."""
        self.hosts |= {name: self.network.add_host(name[:3]) for name in names}
        self.network.set_name("belfry.internal", self.hosts.values())
        for name in names:
            settings = (f"node.id={name}", f"node.region={name[:3]}", f"node.data_dir={self.stage.folder / name}",
                        f"listen.grpc=[::]:{GRPC}", f"listen.peer=[::]:{PEER}", f"cluster.seeds=belfry.internal:{PEER}",
                        f"cluster.nodes={','.join(STORAGE)}", "security.insecure=true", "io.threads=1")
            words = [BIN / "belfryd", "--config", self.config, *(f"--set={each}" for each in settings)]
            with open(self.stage.folder / f"{name}.log", "ab") as log:
                self.brokers[name] = subprocess.Popen(self.hosts[name].command(*words), stdin=subprocess.DEVNULL,
                                                      stdout=log, stderr=log, cwd=self.stage.folder)
            self.stage.programs.append(self.brokers[name])
        self.await_links()

    def end(self, name, how):
        """Its machine goes with it."""
        self.brokers[name].send_signal(how)
        self.assertEqual(self.brokers[name].wait(PATIENCE), 0 if how == signal.SIGTERM else -how)
        self.network.remove_host(self.hosts.pop(name))
        self.network.set_name("belfry.internal", self.hosts.values())

    def server(self, name):
        return self.hosts[name].endpoint(GRPC)

    def rows(self, name):
        done = self.belfry("cluster", "--json", "--server", self.server(name))
        return {row["node"]: row for row in self.json_lines(done.stdout)}

    def linked(self, name):
        return {node for node, row in self.rows(name).items() if row["state"] in ("self", "up")}

    def await_links(self):
        for name in self.hosts:
            eventually(f"{name} is linked to all", lambda: self.linked(name) == set(self.hosts))
            self.await_ready(self.server(name))

    def entry_node(self):
        """Through which the messages of ams-1 enter syd."""
        def shared():
            entries = {self.rows("ams-1")[name]["sending"]["entry_node"] for name in SYD}
            return len(entries) == 1 and entries.pop()
        return eventually("syd has one entry node", shared)

    def client(self, name):
        return connect(self, self.server(name))

    def traffic(self, *names):
        return Traffic(self, {name: self.server(name) for name in names})

    def check_promises(self):
        """Between a client in syd and one in iad, so that the logs are in a third region."""
        here, there = self.client("syd-2"), self.client("iad-1")
        self.check_subscribed(here, there)
        self.check_resume(there)
        self.check_requests(here, there)
        self.check_presence_and_leases(here, there)
        self.check_groups(here, there)

    def check_subscribed(self, here, there):
        for number, (reader, writer) in enumerate([(here, there), (there, here)] * 3):
            with reader.subscribe(f"fresh.{number}") as subscription:
                writer.publish(f"fresh.{number}", "first")
                self.assertEqual(subscription.next(PATIENCE).text(), "first")

    def check_resume(self, writer):
        """A reader goes from region to region with its position."""
        for number in range(30):
            writer.publish_nowait("state.travel", number, key=str(number), ack="stored", timeout=PATIENCE)
        start, read = "earliest", []
        for name in "syd-1", "ams-2", "iad-1":
            with self.client(name).subscribe("state.travel", start=start) as subscription:
                messages = [subscription.next(PATIENCE) for _ in range(10)]
            read += [int(message.text()) for message in messages]
            start = belfry.After(messages[-1].id)
        self.assertEqual(read, list(range(30)))

    def check_requests(self, here, there):
        with here.serve("echo", lambda request: request.text()):
            for number in range(5):
                self.assertEqual(there.request("echo", number, timeout=PATIENCE).text(), str(number))

    def check_presence_and_leases(self, here, there):
        with there.presence("state.lobby") as lobby:
            with here.join("state.lobby", "ann"):
                eventually("the member is seen", lambda: len(lobby) == 1)
            eventually("the member has left", lambda: len(lobby) == 0)
        with here.acquire("state.leases", "mayor") as first:
            self.assertIsNone(there.try_acquire("state.leases", "mayor", timeout=PATIENCE))
        with there.acquire("state.leases", "mayor", timeout=PATIENCE) as second:
            self.assertGreater(second.fencing_token, first.fencing_token)

    def check_groups(self, here, there):
        done = []
        with contextlib.ExitStack() as workers:
            for client in here, there:
                workers.enter_context(client.work("bakers", "state.jobs", lambda job: done.append(int(job.text())),
                                                  start="earliest", concurrency=5))
            self.add_jobs(here)
            eventually("all jobs are done", lambda: len(done) >= JOBS)
        self.assertEqual(sorted(done), list(range(JOBS)))

    @staticmethod
    def add_jobs(client):
        for result in [client.publish_nowait("state.jobs", number, key=str(number), ack="stored", timeout=PATIENCE)
                       for number in range(JOBS)]:
            result.result()


class W1(WorldCase):
    def test_delay_with_jitter(self):
        self.network.shape(round_trip_ms=150, jitter_ms=40)
        traffic = self.traffic("ams-1", "syd-1", "syd-2", "iad-1")
        self.check_promises()
        traffic.finish()


class W2(WorldCase):
    def test_one_percent_of_the_packets_is_lost(self):
        self.network.shape(loss_percent=1)
        traffic = self.traffic("ams-1", "syd-1", "syd-2", "iad-1")
        self.check_promises()
        traffic.flows(count=400)
        traffic.finish()


class W3(WorldCase):
    def test_a_short_cut_loses_nothing(self):
        traffic = self.traffic("ams-1", "syd-1", "syd-2", "iad-1")
        self.network.cut("syd")
        traffic.flows(["syd-1", "syd-2"], count=100, logs=False)
        traffic.flows(["ams-1", "iad-1"])
        self.network.mend("syd")
        traffic.finish(refusals=True)

    def test_a_long_cut_costs_a_gap(self):
        traffic = self.traffic("ams-1", "syd-1", "syd-2", "iad-1")
        self.network.cut("syd")
        clients = [traffic.users[name].client for name in ("syd-1", "ams-1")]
        stalls = {client: [] for client in clients}
        topics = (f"fresh.{number}" for number in itertools.count())

        def subscribe_until_gaps():
            for client in clients:
                began = time.monotonic()
                client.subscribe(next(topics)).close()
                if (seconds := time.monotonic() - began) > STALL_SECONDS:
                    stalls[client].append(seconds)
            return all(user.live.gaps for user in traffic.users.values())
        eventually("both sides get a gap", subscribe_until_gaps, 2 * PATIENCE)
        self.assertLessEqual(max(map(len, stalls.values())), 1, stalls)
        traffic.flows(["syd-1", "syd-2"], logs=False)
        traffic.flows(["ams-1", "iad-1"])
        self.check_subscribed(self.client("syd-1"), self.client("syd-3"))

        self.network.mend("syd")
        self.await_links()
        self.check_promises()
        traffic.finish(gaps=["peer-link"], losses=True, refusals=True)
        for near in ("syd-1", "syd-2"), ("ams-1", "iad-1"):
            for reader, writer in itertools.permutations(near):
                self.assertNotIn(traffic.users[writer].live_topic,
                                 [topic for topic, *_ in traffic.users[reader].live.holes])

    def test_members_leases_requests_and_jobs_across_a_cut(self):
        far, near = self.client("syd-1"), self.client("ams-1")
        lobby = near.presence("state.lobby")
        far.join("state.lobby", "ann")
        lease = far.acquire("state.leases", "mayor")
        far.serve("echo", lambda request: request.text())
        done = set()
        for client in far, near:
            client.work("bakers", "state.jobs", lambda job: done.add(int(job.text())), start="earliest", deadline=5)
        eventually("the member is seen", lambda: len(lobby) == 1)

        def answer():
            try:
                return near.request("echo", "hello", timeout=2).text()
            except belfry.RequestError as error:
                return error.code

        self.network.cut("syd")
        self.add_jobs(near)
        self.assertEqual(answer(), "TIMEOUT")
        with self.assertRaises(belfry.PublishError):
            far.publish("log.far", "refused", ack="stored")
        successor = near.acquire("state.leases", "mayor", timeout=2 * PATIENCE)
        self.assertFalse(lease.held)
        self.assertGreater(successor.fencing_token, lease.fencing_token)
        eventually("the member is removed", lambda: len(lobby) == 0)
        eventually("the near worker does all jobs", lambda: len(done) == JOBS)
        eventually("nobody is there", lambda: answer() == "NOBODY_THERE")

        self.network.mend("syd")
        eventually("the member is back", lambda: len(lobby) == 1)
        eventually("the responder is back", lambda: answer() == "hello")
        self.assertTrue(successor.held)


class W4(WorldCase):
    def beside_the_entry_node(self):
        entry = self.entry_node()
        return entry, self.traffic("ams-1", *(name for name in SYD if name != entry))

    def test_the_entry_node_is_killed(self):
        entry, traffic = self.beside_the_entry_node()
        self.end(entry, signal.SIGKILL)
        # The gap is for the publishers that the node may have had.
        traffic.finish(gaps=["peer-link"])

    def test_the_entry_node_hangs(self):
        entry, traffic = self.beside_the_entry_node()
        self.brokers[entry].send_signal(signal.SIGSTOP)
        traffic.flows()
        self.brokers[entry].send_signal(signal.SIGCONT)
        self.await_links()
        traffic.flows()
        self.entry_node()
        traffic.finish()


class W5(WorldCase):
    def test_planned_stops_cost_others_no_gap(self):
        entry = self.entry_node()
        traffic = self.traffic("ams-1", *(name for name in SYD if name != entry))
        for name in entry, "iad-1", "ams-2", entry:
            self.end(name, signal.SIGTERM)
            traffic.flows()
            self.start(name)
            traffic.flows()
        traffic.finish()

    def test_what_a_stopping_node_has_accepted_arrives(self):
        reader = Reader(self.client("syd-1").subscribe("last.words"))
        self.network.shape(loss_percent=1)
        lines = "".join(f"{number}\n" for number in range(5000))
        self.ok("pub", "last.words", "--lines", "--server", self.server("iad-1"), stdin=lines.encode())
        self.end("iad-1", signal.SIGTERM)
        eventually("syd-1 knows of the stop", lambda: self.rows("syd-1")["iad-1"]["state"] == "left")
        eventually("all have arrived", lambda: reader.last("last.words") == 4999)
        self.assertEqual((reader.gaps, reader.holes), ([], []))


class W6(WorldCase):
    def test_nodes_come_and_go_and_leave_nothing_behind(self):
        traffic = self.traffic("ams-1", "syd-1")
        for name in "syd-4", "iad-2", "syd-5":
            self.start(name)
            with self.client(name) as client, self.client("ams-2") as other:
                self.check_subscribed(client, other)
            self.end(name, signal.SIGTERM)
        self.end("iad-1", signal.SIGTERM)
        traffic.flows()
        self.assertEqual([user.live.gaps for user in traffic.users.values()], [[], []])
        self.end("syd-2", signal.SIGKILL)
        self.network.remove_host(self.hosts.pop("syd-3"))
        self.brokers["syd-3"].kill()
        self.start("syd-6")
        traffic.finish(gaps=["peer-link"])
        for name in self.hosts:
            eventually(f"{name} forgets the nodes that are gone", lambda: set(self.rows(name)) == set(self.hosts),
                       3 * PATIENCE)


if __name__ == "__main__":
    unittest.main(verbosity=2)
