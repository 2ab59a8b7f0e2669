#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Topic settings in a cluster with nodes that are away, restart or have run standalone, as commands show them.
tests/sim/settings has the rules themselves."""
import shutil
import signal
import unittest
import urllib.request

import grpc

from admin_service_test import admin_pb2, admin_pb2_grpc, connect
from cluster_test import ClusterCase
from logins import table
from processes import PATIENCE, eventually


class Majority(ClusterCase):
    # The nodes that store topics.
    storage = "abc"

    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(table("topics", match="log.>", replay="disk", replicas=1)
                               + table("topics", match="chat.>", replay="none"))
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abcd"}
        self.nodes = {}
        self.zones = {}

    def start_nodes(self, names):
        seeds = [f"127.0.0.1:{self.ports[name]['peer']}" for name in self.storage]
        for name in names:
            self.nodes[name] = self.start(name, *seeds, ports=self.ports[name], config=self.config, sets=(
                f"cluster.nodes={','.join(self.storage)}", f"node.data_dir={self.stage.folder}/{name}",
                "store.ballast=0B", "cluster.join_timeout=2s", f"node.zone={self.zones.get(name, '')}"))
        for name in names:
            eventually(f"{name} serves", lambda name=name: self.nodes[name].readiness()[0])

    def start_cluster(self, names):
        self.start_nodes(names)
        for name in names:
            self.await_ready(self.nodes[name].server)

    def kill(self, names):
        for name in names:
            self.nodes[name].process.kill()
            self.nodes[name].process.wait()

    def at(self, name, *words):
        return (*words, "--server", self.nodes[name].server)

    def shown(self, name, topic, field):
        return self.of(self.nodes[name], "topic", "show", topic)[0][field]

    def metrics(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[name]['http']}/metrics", timeout=PATIENCE) as page:
            return page.read().decode()

    def test_a_minority_changes_only_retention_and_says_so(self):
        self.start_cluster("abc")
        self.kill("c")
        self.assertNotIn("unconfirmed", self.of(self.nodes["a"], "topic", "set", "log.>", "--keys", "9")[0])
        self.kill("ab")
        self.start_nodes("c")
        self.assertIn("no majority of the storage nodes",
                      self.fails(1, *self.at("c", "topic", "set", "log.>", "--keys", "5")))
        done = self.belfry(*self.at("c", "topic", "set", "log.>", "--retain-messages", "7", "--json"))
        self.assertTrue(self.json_lines(done.stdout.decode())[0]["unconfirmed"])
        self.assertIn("unconfirmed", done.stderr.decode())
        self.start_cluster("ab")
        eventually("the confirmed change prevails", lambda: self.shown("c", "log.1", "keys") == 9)

    def test_a_node_without_a_lease_delivers_but_does_not_acknowledge(self):
        self.start_nodes("d")
        reader = self.subscribe(self.nodes["d"], "orders.eu", "--count", "1")
        self.assertIn("may or may not", self.fails(1, *self.at("d", "pub", "orders.eu", "one")))
        self.assertEqual(self.next_event(reader)["payload"], "one")
        self.assertIn("cannot be reached", self.fails(1, *self.at("d", "pub", "orders.eu", "two", "--ack", "stored")))
        self.ok(*self.at("d", "pub", "orders.eu", "three", "--ack", "none"))
        self.ok(*self.at("d", "pub", "chat.eu", "four"))
        self.assertIn("cannot tell whether", self.fails(1, *self.at("d", "group", "show", "mail")))
        self.assertIn("\nbelfry_cluster_settings_known 0\n", self.metrics("d"))
        self.start_cluster("abc")
        eventually("it is informed", lambda: self.belfry(*self.at("d", "pub", "orders.eu", "five")).returncode == 0)
        self.assertIn("\nbelfry_cluster_settings_known 1\n", self.metrics("d"))

    def test_replay_waits_for_a_vanished_node_until_it_is_removed(self):
        self.start_cluster("abcd")
        self.stage.end(self.nodes["d"].process)
        self.ok(*self.at("b", "topic", "set", "mail.>", "--replay", "memory"))
        self.start_cluster("d")
        self.kill("abcd")
        self.start_cluster("abc")
        persist = self.at("b", "topic", "set", "orders.>", "--replay", "memory")
        self.assertIn("belfry cluster remove d", self.fails(1, *persist))
        self.ok(*self.at("c", "cluster", "remove", "d"))
        self.ok(*persist)

    def test_empty_nodes_with_the_lost_ids_restore_the_majority(self):
        self.start_cluster("abc")
        self.ok(*self.at("a", "topic", "set", "log.>", "--keys", "9"))
        self.kill("ab")
        for name in "ab":
            shutil.rmtree(self.stage.folder / name)
        self.start_cluster("ab")
        self.ok(*self.at("a", "topic", "set", "log.>", "--retain-messages", "7"))
        self.assertEqual([self.shown("b", "log.1", field) for field in ("keys", "retain_messages")], [9, 7])

    def test_what_a_member_sets_while_standalone_does_not_spread(self):
        self.start_cluster("abcd")
        self.ok(*self.at("a", "topic", "set", "log.>", "--retain-messages", "1000"))
        self.stage.end(self.nodes["d"].process)
        alone = self.start("d", config=self.config, sets=(f"node.data_dir={self.stage.folder}/d",))
        self.of(alone, "topic", "set", "log.>", "--retain-messages", "1")
        self.stage.end(alone.process)
        self.start_cluster("d")
        self.assertEqual([self.shown(name, "log.1", "retain_messages") for name in "ad"], [1000, 1000])
        self.assertIn("topic-settings.old", self.nodes["d"].text())
        self.assertTrue((self.stage.folder / "d" / "topic-settings.old").exists())

    def check_a_failed_command_stays_failed(self, at):
        self.start_cluster("abc")
        admin = admin_pb2_grpc.AdminStub(self.enterContext(connect(self.nodes[at].ports["grpc"])))

        def retain(messages, timeout):
            settings = admin_pb2.TopicSettings(retain_messages=messages)
            admin.SetTopic(admin_pb2.SetTopicRequest(topic="log.>", wildcard=True, settings=settings), timeout=timeout)
        retain(10, PATIENCE)
        coordinator = self.nodes["a"].process
        coordinator.send_signal(signal.SIGSTOP)
        self.addCleanup(coordinator.send_signal, signal.SIGCONT)
        self.assertRaises(grpc.RpcError, retain, 1, 1 if at == "a" else PATIENCE)
        eventually("the majority changes it", lambda: self.belfry(
            *self.at("b", "topic", "set", "log.>", "--retain-messages", "1000", "--keys", "9")).returncode == 0)
        coordinator.send_signal(signal.SIGCONT)
        self.await_ready(self.nodes["a"].server)
        # This command queues behind the failed one.
        eventually("a coordinates again", lambda: self.belfry(
            *self.at("a", "topic", "set", "log.>", "--keys", "8")).returncode == 0)
        self.assertEqual([self.shown(name, "log.1", "retain_messages") for name in "abc"], [1000] * 3)

    def test_a_command_that_was_forwarded_to_a_paused_node_undoes_no_later_one(self):
        self.check_a_failed_command_stays_failed(at="b")

    def test_a_command_that_timed_out_at_a_paused_node_undoes_no_later_one(self):
        self.check_a_failed_command_stays_failed(at="a")

    def test_leaders_check_a_change_while_they_hold_their_shards_for_it(self):
        self.config.write_text(table("topics", match="log.>", replay="disk"))
        self.start_cluster("abc")
        self.ok(*self.at("a", "wait", "--replicas", "--timeout", f"{PATIENCE - 5}s"))
        for change in (("--replay", "disk"), ("--replay", "memory"), ("--replay", "disk"), ("--reset",)):
            self.ok(*self.at("b", "topic", "set", "orders.>", *change))
        self.config.write_text(self.config.read_text() + table("topics", match="mail.>", replay="disk"))
        for node in self.nodes.values():
            node.process.send_signal(signal.SIGHUP)
        eventually("the table is in effect", lambda: self.belfry(
            *self.at("c", "pub", "mail.1", "kept", "--ack", "replicated")).returncode == 0)

    def test_the_first_group_waits_for_the_first_shards(self):
        self.start_cluster("abc")
        self.ok(*self.at("a", "group", "set", "billing", "--filter", "log.>", "--timeout", f"{PATIENCE - 5}s"))

    def test_a_restart_keeps_the_replicas_in_different_zones(self):
        self.storage = "abcd"
        self.zones = {"a": "x", "b": "y", "c": "z", "d": "x"}
        self.config.write_text(table("topics", match="log.>", replay="disk"))

        def in_zone_x():
            self.of(self.nodes["b"], "cluster", "balance", "--timeout", f"{PATIENCE - 5}s")
            return sum(each["copies"]["groups"] for each in self.of(self.nodes["b"], "cluster") if each["node"] in "ad")
        self.start_cluster("abcd")
        eventually("each shard has one replica in zone x", lambda: in_zone_x() == 16)
        self.kill("abcd")
        self.start_cluster("abcd")
        self.assertEqual(in_zone_x(), 16)


if __name__ == "__main__":
    unittest.main(verbosity=2)
