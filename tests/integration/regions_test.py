#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes with region and zone labels, on loopback: what crosses between regions, which nodes clients learn, where
replicas lie, and what operators see. regions_faults_test.py has delay, loss and cuts."""
import os
import unittest
import urllib.request

from admin_service_test import broker_pb2, broker_pb2_grpc, connect
from cluster_test import ClusterCase
from processes import PATIENCE, eventually

SHARDS = 16
MESSAGES, PAYLOAD_BYTES = 200, 1000


class RegionsCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.nodes = {}
        self.addCleanup(self.kill_all)

    def kill_all(self):
        for node in self.nodes.values():
            node.process.kill()

    def begin(self, regions, *sets, zones=None, config=None):
        """`regions`, `zones`: by node. Returns when all are linked."""
        for name, region in regions.items():
            seeds = [node.peer for node in self.nodes.values()][:1]
            self.nodes[name] = self.start(name, *seeds, config=config, sets=(
                f"node.region={region}", f"node.zone={(zones or {}).get(name, '')}", "io.threads=1",
                f"node.data_dir={self.stage.folder / name}", "session.drain_window=0s", *sets))
        for name, node in self.nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in self.nodes})

    def rows(self, name):
        return {row["node"]: row for row in self.of(self.nodes[name], "cluster")}

    def text(self, name, *words):
        return self.ok(*words, "--server", self.nodes[name].server)

    def metrics(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.nodes[name].ports['http']}/metrics") as page:
            samples = [line.rpartition(" ") for line in page.read().decode().splitlines() if line[:1] != "#"]
        return {sample: float(value) for sample, _, value in samples if sample}

    def region_bytes(self, name, kind, region):
        return sum(value for sample, value in self.metrics(name).items()
                   if sample.startswith(f"belfry_region_{kind}_bytes_total{{") and f'region="{region}"' in sample)

    def await_endpoints(self, name, expected):
        def endpoints():
            hello = broker_pb2.ClientFrame(hello=broker_pb2.Hello(min_version=1, max_version=1, client_id="asker"))
            with connect(self.nodes[name].ports["grpc"]) as connection:
                session = broker_pb2_grpc.BrokerStub(connection).Session(iter([hello]), timeout=PATIENCE,
                                                                         wait_for_ready=True)
                return set(next(session).welcome.endpoints) | {self.nodes[name].server}
        self.await_ready(self.nodes[name].server)
        eventually(f"clients of {name} learn {expected}",
                   lambda: endpoints() == {self.nodes[each].server for each in expected})

    def deliver(self, publisher, subscribers):
        """Random payloads, so that only repeats compress. Each subscriber has to get all, in order."""
        for name in publisher, *subscribers:
            self.await_ready(self.nodes[name].server)
        payloads = [os.urandom(PAYLOAD_BYTES) for _ in range(MESSAGES)]
        subs = [self.subscribe(self.nodes[name], "town.>", "--count", str(MESSAGES)) for name in subscribers]
        with connect(self.nodes[publisher].ports["grpc"]) as connection:
            broker_pb2_grpc.BrokerStub(connection).Publish(broker_pb2.PublishRequest(messages=[
                broker_pb2.Publish(topic="town.square", key=b"%d" % number, payload=payload)
                for number, payload in enumerate(payloads)]), timeout=PATIENCE)
        for sub in subs:
            events = [self.next_event(sub) for _ in payloads]
            self.assertEqual([event.get("key") for event in events], list(map(str, range(MESSAGES))))


class Regions(RegionsCase):
    def test_a_message_enters_a_region_once_and_only_for_a_subscriber(self):
        self.begin({"a": "ams", "b": "ams", "i": "iad", "s": "syd", "t": "syd", "u": "syd"})
        one_copy = MESSAGES * PAYLOAD_BYTES

        def crosses_once():
            """On a busy machine a link may avoid the entry node for a while, and send its own copy."""
            plain, packed = (self.region_bytes("a", kind, "syd") for kind in ("uncompressed", "compressed"))
            self.deliver("a", "bstu")
            eventually("three copies are counted",
                       lambda: self.region_bytes("a", "uncompressed", "syd") - plain >= 3 * one_copy)
            return one_copy <= self.region_bytes("a", "compressed", "syd") - packed < 1.2 * one_copy
        eventually("three subscribing nodes cost the bytes of one copy", crosses_once, 2 * PATIENCE)
        sending = {name: row["sending"] for name, row in self.rows("a").items()}
        self.assertIn(sending["s"]["entry_node"], set("stu"))
        self.assertEqual((sending["i"]["sent"], sending["i"]["uncompressed_bytes"]), (0, 0))
        self.assertEqual((sending["b"]["entry_node"], sending["b"]["uncompressed_bytes"]), (None, 0))

    def test_without_trunks_each_node_gets_a_plain_copy(self):
        self.begin({"a": "ams", "s": "syd", "t": "syd"}, "cluster.trunks=false")
        self.deliver("a", "st")
        self.assertEqual(self.region_bytes("a", "compressed", "syd"), 0)

    def test_clients_learn_distant_nodes_only_if_there_is_no_near_one(self):
        self.begin({"a": "ams", "b": "ams", "s": "syd"})
        self.await_endpoints("a", "ab")
        self.await_endpoints("s", "abs")
        self.stage.end(self.nodes["b"].process)
        self.await_endpoints("a", "as")

    def test_a_client_returns_to_its_region_without_loss(self):
        self.begin({"a": "ams"}, "cluster.nodes=a", config=self.stage.keep_topics("orders.>"))
        self.nodes["s"] = self.start("s", self.nodes["a"].peer, sets=(
            "node.region=syd", f"node.data_dir={self.stage.folder / 's'}", "session.drain_window=0s"))
        self.await_endpoints("s", "as")
        sub = self.subscribe(self.nodes["s"], "orders.>", "--from", "earliest")
        published = []

        def is_at(name):
            published.append(str(len(published)))
            self.text("a", "pub", "orders.eu", published[-1], "--ack", "stored")
            return any(row["subscriptions"] and row["state"] == "attended"
                       for row in self.of(self.nodes[name], "sessions"))
        for command, name in (("drain", "a"), ("undrain", "s")):
            self.text("a", "node", command, "s")
            eventually(f"the client is at {name}", lambda name=name: is_at(name))
        events = (self.next_event(sub) for _ in range(1000))
        received = (event for event in events if event["type"] in ("message", "gap"))
        self.assertEqual([next(received).get("payload") for _ in published], published)

    def test_operators_see_regions_and_a_region_that_is_cut_off(self):
        self.begin({"a": "ams", "s": "syd"}, zones={"a": "north"})
        self.assertEqual({name: (row["region"], row["zone"]) for name, row in self.rows("a").items()},
                         {"a": ("ams", "north"), "s": ("syd", None)})
        self.assertRegex(self.text("a", "cluster"), r"NODE +REGION +ZONE .*\na +ams +north .*\ns +syd +- ")
        self.assertRegex(self.text("a", "node", "show", "s"), r"(?s)\nregion +syd.*\ntrunk ")
        known, up = (name + '{region="syd",far_region="syd"}'
                     for name in ("belfry_region_nodes", "belfry_region_nodes_up"))
        eventually("syd is up", lambda: self.metrics("a").get(up) == 1)
        self.assertEqual([sample for sample in self.metrics("a") if 'region="ams"' in sample], [])
        self.nodes["s"].process.kill()
        eventually("syd is cut off", lambda: self.metrics("a")[up] == 0)
        self.assertEqual(self.metrics("a")[known], 1)

    def test_a_cluster_without_labels_shows_nothing_new(self):
        self.begin({"a": "", "b": ""})
        self.deliver("a", "b")
        self.await_endpoints("a", "ab")
        self.assertNotRegex(self.text("a", "cluster"), "REGION|ZONE")
        self.assertNotRegex(self.text("a", "node", "show", "b"), r"\n(region|trunk) ")
        self.assertEqual([sample for sample in self.metrics("a") if "region" in sample], [])
        self.assertEqual(self.rows("a")["b"]["sending"]["uncompressed_bytes"], 0)

    def test_replicas_lie_in_different_zones(self):
        """Without zones each of the four nodes would have 12 shards."""
        zones = {"a": "x", "b": "x", "c": "y", "d": "z"}
        self.begin(dict.fromkeys(zones, "ams"), "cluster.nodes=a,b,c,d", zones=zones,
                   config=self.stage.keep_topics("log.>"))

        def shards_by_zone():
            shards = dict.fromkeys(zones.values(), 0)
            for row in self.rows("a").values():
                shards[row["zone"]] += (row["copies"] or {"groups": 0})["groups"]
            return shards
        eventually("each zone has every shard", lambda: shards_by_zone() == dict.fromkeys("xyz", SHARDS), 3 * PATIENCE)
        self.assertNotIn("span regions", self.nodes["a"].text())

    def test_a_node_without_replicas_counts_shards_that_have_no_leader(self):
        """With two of four storage nodes gone, half of the shards have no quorum."""
        self.begin({**dict.fromkeys("abcd", "ams"), "s": "syd"}, "cluster.nodes=a,b,c,d",
                   config=self.stage.keep_topics("log.>"))
        self.text("s", "wait", "--replicas", "--timeout", "60s")
        shards = {name: self.rows("s")[name]["copies"]["groups"] for name in "abcd"}
        self.assertEqual(sum(shards.values()), 3 * SHARDS)
        for name in "cd":
            self.nodes[name].process.kill()

        def without_some_leaders():
            rows = self.rows("s")
            return 0 < sum((row["copies"] or {"leads": 0})["leads"] for row in rows.values()) < SHARDS and rows
        rows = eventually("some shards have no leader", without_some_leaders)
        self.assertEqual({name: rows[name]["copies"]["groups"] for name in shards}, shards)

    def test_replicas_in_several_regions_are_reported(self):
        self.begin({"a": "ams", "b": "ams", "s": "syd"}, "cluster.nodes=a,b,s", config=self.stage.keep_topics("log.>"))
        problem = "replay topics are stored in several regions (ams, syd)"
        eventually("the log warns", lambda: "replicas span regions" in self.nodes["a"].text())
        eventually("/readyz says why", lambda: problem in self.nodes["a"].readiness()[1])
        eventually("belfry cluster says why", lambda: problem in self.text("a", "cluster"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
