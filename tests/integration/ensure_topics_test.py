#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Admin.EnsureTopics, with which every server of an application declares its topics at each start."""
import re
import unittest

import grpc

from admin_service_test import admin_pb2, admin_pb2_grpc, connect
from cluster_test import ClusterCase
from logins import login_of, users
from pages import blocks
from processes import PATIENCE, eventually

CHANGE = "topic settings change requested"


def request(topic, **settings):
    return admin_pb2.SetTopicRequest(topic=topic, wildcard=topic[-1] in "*>",
                                     settings=admin_pb2.TopicSettings(**settings))


class EnsureTopics(ClusterCase):
    def start_node(self, name="a", *seeds, sets=(), **more):
        node = self.start(name, *seeds, sets=(f"node.data_dir={self.stage.folder}/{name}", "store.ballast=0",
                                              "session.drain_window=100ms", *sets), **more)
        self.environment["BELFRY_SERVER"] = node.server
        return node

    def admin(self, node):
        return admin_pb2_grpc.AdminStub(self.enterContext(connect(node.ports["grpc"])))

    def refused(self, code, admin, wanted, **options):
        with self.assertRaises(grpc.RpcError, msg=wanted) as caught:
            admin.EnsureTopics(wanted, timeout=PATIENCE, **options)
        self.assertEqual(caught.exception.code().name, code, caught.exception.details())
        return caught.exception.details()

    def payloads(self, node, topic, *words):
        return [each["payload"] for each in self.of(node, "fetch", topic, *words)]

    def test_many_callers_at_once_and_at_each_start(self):
        node = self.start_node()
        wanted = request("rooms.>", replay="disk", keys=1000)
        calls = [self.admin(node).EnsureTopics.future(wanted, timeout=PATIENCE) for _ in range(20)]
        self.assertEqual({(call.result().replay, call.result().keys) for call in calls}, {("disk", 1000)})
        self.ok("put", "rooms.1", "topic", "tea")
        self.stage.end(node.process)
        node = self.start_node()
        changes = node.text().count(CHANGE)
        self.assertGreater(changes, 0)
        for again in (wanted, request("rooms.>", keys=1000), request("rooms.1", replay="disk")):
            self.assertEqual(self.admin(node).EnsureTopics(again, timeout=PATIENCE).keys, 1000)
        self.assertEqual(node.text().count(CHANGE), changes)
        self.assertEqual(self.ok("get", "rooms.1", "topic").strip(), "tea")

    def test_settings_that_it_does_not_name_stay(self):
        admin = self.admin(self.start_node())
        wanted = request("rooms.>", replay="disk", retain_messages=100)
        admin.EnsureTopics(wanted, timeout=PATIENCE)
        self.ok("topic", "set", "rooms.>", "--retain-age", "1h")
        self.ok("topic", "set", "rooms.big.*", "--retain-messages", "5000")
        self.assertEqual(admin.EnsureTopics(wanted, timeout=PATIENCE).retain_age_ms, 3_600_000)
        self.assertIn("5000", self.ok("topic", "show", "rooms.big.1", "--json"))
        more = admin.EnsureTopics(request("rooms.>", retain_messages=200, keys=10), timeout=PATIENCE)
        self.assertEqual((more.replay, more.retain_age_ms, more.retain_messages, more.keys),
                         ("disk", 3_600_000, 200, 10))
        self.assertEqual(admin.EnsureTopics(wanted, timeout=PATIENCE).retain_messages, 100)

    def test_it_never_deletes(self):
        node = self.start_node()
        admin = self.admin(node)
        admin.EnsureTopics(request("rooms.>", replay="disk", keys=10), timeout=PATIENCE)
        for key in "abc":
            self.ok("put", "rooms.1", key, key)
        declared = [{"replay": "memory"}, {"replay": "none"}, {"keys": 0}]
        limits = [{"retain_messages": 1}, {"retain_bytes": 1}, {"retain_age_ms": 1}]
        for topic, changes in (("rooms.>", declared + limits), ("rooms.1", declared + limits), (">", limits)):
            for settings in changes:
                self.assertIn("rooms.1", self.refused("ABORTED", admin, request(topic, **settings)))
        # The narrower filter keeps the settings that it has declared.
        for settings in declared:
            admin.EnsureTopics(request(">", **settings), timeout=PATIENCE)
            (shown,) = self.of(node, "topic", "show", "rooms.1")
            self.assertEqual((shown["replay"], shown["keys"]), ("disk", 10))
        for field in ("reset", "delete_messages"):
            wanted = request("rooms.>", replay="memory")
            setattr(wanted, field, True)
            self.assertIn("SetTopic", self.refused("INVALID_ARGUMENT", admin, wanted))
        admin.EnsureTopics(request("rooms.>", keys=1), timeout=PATIENCE)
        for start in ("earliest", "state"):
            self.assertEqual(self.payloads(node, "rooms.1", "--from", start), ["a", "b", "c"])

    def test_bad_input(self):
        admin = self.admin(self.start_node())
        for wanted, named in ((request("rooms.>"), "no setting"), (request("rooms.>", replay="tape"), "replay"),
                              (request("a.>.*", replay="disk"), ">"), (request("rooms.>", keys=5), "replay")):
            self.assertIn(named, self.refused("INVALID_ARGUMENT", admin, wanted))
        self.assertIn("cluster", self.refused("FAILED_PRECONDITION", admin, request("a", replay="disk", replicas=3)))

    def test_it_needs_the_permission_even_if_nothing_changes(self):
        config = self.stage.folder / "belfry.toml"
        config.write_text(users(self.stage.folder, chat={"administer": ["rooms.>"]}, guest={"publish": [">"]},
                                shop={"administer": ["orders.>"]}))
        admin = self.admin(self.start_node(config=config))
        chat, guest, shop = ([("authorization", f"Bearer {login_of(name).token}")]
                             for name in ("chat", "guest", "shop"))
        wanted = request("rooms.>", replay="memory")
        for _ in range(2):
            self.refused("UNAUTHENTICATED", admin, wanted)
            for login in (guest, shop):
                self.assertIn("administer", self.refused("PERMISSION_DENIED", admin, wanted, metadata=login))
            self.assertEqual(admin.EnsureTopics(wanted, timeout=PATIENCE, metadata=chat).replay, "memory")
        self.refused("PERMISSION_DENIED", admin, request(">", replay="memory"), metadata=chat)

    def test_callers_at_every_node_of_a_cluster_that_is_starting(self):
        ports = {name: {"grpc": 0, "peer": self.stage.hold_port(), "http": 0} for name in "abc"}
        seeds = [f"127.0.0.1:{each['peer']}" for each in ports.values()]
        wanted = request("rooms.>", replay="disk", keys=10)

        def start(name):
            return self.start_node(name, *seeds, ports=ports[name], sets=["cluster.nodes=a,b,c"])

        def succeeds(admin, call=None):
            try:
                return (call or admin.EnsureTopics.future(wanted, timeout=PATIENCE)).result()
            except grpc.RpcError as error:
                self.assertEqual(error.code().name, "UNAVAILABLE", error.details())
                return None

        nodes, calls = [], []
        for name in ports:
            nodes.append(start(name))
            admin = self.admin(nodes[-1])
            calls += [(nodes[-1], admin, admin.EnsureTopics.future(wanted, timeout=PATIENCE)) for _ in range(3)]
        for number, (node, admin, call) in enumerate(calls):
            settings = succeeds(admin, call) or eventually("a retry succeeds", lambda admin=admin: succeeds(admin))
            self.assertEqual((settings.replay, settings.keys, settings.replicas), ("disk", 10, 3))
            # The node that has answered has the settings.
            self.ok("put", "rooms.1", "last", str(number), "--server", node.server, "--timeout", f"{PATIENCE - 5}s")
        for node in nodes:
            self.refused("ABORTED", self.admin(node), request("rooms.>", replay="memory"))
            self.assertEqual(self.payloads(node, "rooms.1"), [str(number) for number in range(len(calls))])
        self.stage.end(nodes.pop().process)
        self.assertEqual(self.admin(nodes[0]).EnsureTopics(wanted, timeout=PATIENCE).keys, 10)

    def test_the_example_of_the_manual(self):
        node = self.start_node()
        (example,) = [each for each in blocks("docs/connect/grpc.md", "python") if "EnsureTopics" in each]
        exec(example, {"admin_pb2": admin_pb2, "admin": self.admin(node)})
        self.ok("put", re.search(r'topic="(.*?)>"', example)[1] + "1", "topic", "tea")


if __name__ == "__main__":
    unittest.main(verbosity=2)
