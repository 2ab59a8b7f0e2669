#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A store forgets empty topics and breaks no promise by it: docs/operate/many-topics.md."""
import json
import os
import shutil
import signal
import unittest

from forgetting_case import KINDS, Client, ForgettingCase, Reader
from logins import table
from processes import ROOT, eventually

SAMPLE = ROOT / "tests/integration/stores/forgotten-1"


class Forgetting(ForgettingCase):
    def test_offsets_tokens_and_settings_outlive_the_log_and_the_broker(self):
        leases = {}
        for kind in KINDS:
            self.ok("topic", "set", f"{kind}.a", "--keys", "7")
            leases[f"{kind}.a"] = self.client.lease_once(f"{kind}.a")
        for happens in (lambda: None, self.restart, self.crash):
            self.await_forgotten(">")
            happens()
            self.assertEqual(self.logs("disk.>"), [])
            for topic, earlier in leases.items():
                self.assertEqual(self.json_of("topic", "show", topic)["keys"], 7)
                leases[topic] = self.assert_goes_on(topic, earlier)

    def crash(self):
        # Forgetting is not synced by itself.
        self.client.publish("kept.sync")
        self.ok("topic", "delete", "kept.sync", "--yes")
        self.restart(kill=True)

    def test_a_log_that_went_on_is_whole_after_a_restart(self):
        self.client.publish("disk.a", "disk.a", "disk.a")
        self.await_forgotten("disk.a")
        self.ok("topic", "set", "disk.a", "--retain-age", "1h")
        (position,) = self.client.publish("disk.a", payload=b"later")
        for kill in (True, False):
            self.restart(kill)
            shown = self.json_of("topic", "show", "disk.a")
            self.assertEqual((shown["epoch"], shown["floor"], shown["head"]), (f"{position.epoch:016x}", 3, 4))
            self.assertEqual(self.ok("fetch", "disk.a"), "disk.a later\n")
            reader = Reader("disk.a").connect(self.client)
            self.assertEqual((reader.payloads(), reader.gaps), (["later"], []))

    def test_a_backup_has_what_is_left_of_them(self):
        self.ok("topic", "set", "disk.a", "--keys", "7")
        reader = Reader("disk.>").connect(self.client)
        reader.disconnect()
        earlier = self.client.lease_once("disk.a")
        self.await_forgotten("disk.a")
        self.ok("backup", self.stage.folder / "backup")
        self.restore(self.stage.folder / "backup")
        self.assertEqual(self.json_of("topic", "show", "disk.a")["keys"], 7)
        self.assertTrue(reader.connect(self.client).gaps)
        self.assert_goes_on("disk.a", earlier, restored=True)

    def test_a_saved_offset_and_a_fetch_find_the_empty_log(self):
        (*_, last) = self.client.publish("disk.a", "disk.a", "disk.a")
        self.await_forgotten("disk.a")
        behind, current = (Reader("disk.a", offset=offset).connect(self.client) for offset in (1, 3))
        self.assertEqual(([gap.count for gap in behind.gaps], current.gaps), ([2], []))
        self.assertEqual(current.topics["disk.a"].epoch, last.epoch)
        self.assertIn(b"gap", self.belfry("fetch", "disk.a", "--from", "offset:1", "--json").stdout)
        self.client.publish("disk.a", payload=b"later")
        current.read_until(lambda: current.messages)
        self.assertEqual((current.payloads(), current.gaps), (["later"], []))

    def test_a_topic_that_was_live_meanwhile_begins_a_new_epoch(self):
        for topic, setting in (("disk.a", "disk.a"), ("disk.b.1", "disk.b.>")):
            (before,) = self.client.publish(topic)
            self.await_forgotten(topic)
            self.ok("topic", "set", setting, "--replay", "none", "--yes")
            self.restart()
            self.ok("topic", "set", setting, "--reset", "--yes")
            shown = Reader(topic, offset=1).connect(self.client).topics[topic]
            (after,) = self.client.publish(topic)
            self.assertNotEqual(after.epoch, before.epoch, topic)
            self.assertEqual((after.epoch, after.offset), (shown.epoch, 1), topic)

    def test_the_settings_of_other_topics_leave_the_epoch_alone(self):
        (before,) = self.client.publish("disk.a")
        self.await_forgotten("disk.a")
        self.ok("topic", "set", "unrelated.>", "--replay", "disk")
        self.restart()
        self.assertEqual(self.client.publish("disk.a")[0].epoch, before.epoch)

    def test_deleting_a_forgotten_topic_removes_its_row(self):
        self.client.publish("disk.a")
        self.await_forgotten("disk.a")
        self.ok("topic", "delete", "disk.a", "--yes")
        self.assertNotEqual(self.belfry("topic", "delete", "disk.a", "--yes").returncode, 0)
        self.assertEqual(self.client.publish("disk.a")[0].offset, 0)

    def test_messages_values_and_subscribers_keep_a_log(self):
        readers = [Reader(f"{kind}.read").connect(self.client) for kind in KINDS]
        for kind in KINDS:
            self.ok("topic", "set", f"{kind}.value", "--keys", "7")
        self.client.publish("kept.message", *(f"{kind}.read" for kind in KINDS))
        self.client.write(*({"topic": f"{kind}.value", "key": b"k", "payload": b"v"} for kind in KINDS))
        for kind in KINDS:
            self.await_expired(f"{kind}.read")
            self.await_expired(f"{kind}.value")
        # These become empty later, so they would be forgotten later.
        self.client.publish(*(f"{kind}.last" for kind in KINDS))
        self.await_forgotten("*.last")
        self.assertEqual(self.logs(), ["disk.read", "disk.value", "kept.message", "memory.read", "memory.value"])
        for kind, reader in zip(KINDS, readers):
            reader.disconnect()
            self.ok("put", f"{kind}.value", "k", "--remove")
        self.await_forgotten("disk.>", "memory.>")


class Limit(ForgettingCase):
    empty_topics = 3

    def test_those_that_were_empty_for_longest_are_forgotten(self):
        self.client.publish(*(f"{kind}.old.{number}" for kind in KINDS for number in range(50)))
        eventually("three are left in each store", lambda: len(self.logs()) == 6)
        newer = [f"{kind}.new.{number}" for kind in KINDS for number in range(3)]
        self.client.publish(*newer)
        eventually("the newer ones are left", lambda: self.logs() == newer)
        self.assertEqual(self.metric("belfry_store_topics"), 6)


class NothingIsForgotten(ForgettingCase):
    empty_topics = 10_000

    def test_expired_messages_of_small_topics_leave_the_disk(self):
        payload = os.urandom(2000)
        self.client.publish(*(f"disk.{number}" for number in range(100)), payload=payload)
        self.client.publish("kept.a", payload=payload[::-1])
        # When a later message has expired too, retention has written what it did to these.
        self.await_expired("disk.99")
        self.client.publish("disk.later")
        self.await_expired("disk.later")
        # The write-ahead log still has them; a restart turns it into a table.
        self.restart()
        stored = b"".join(path.read_bytes() for path in (self.stage.folder / "a/store").rglob("*") if path.is_file())
        self.assertTrue(payload[::-1][:32] in stored, "random bytes are stored as they are")
        self.assertFalse(payload[:32] in stored)
        self.assertEqual(self.json_of("topic", "show", "disk.0")["head"], 1)


class StoredFormat(ForgettingCase):
    empty_topics = 10_000

    def start_all(self):
        shutil.copytree(SAMPLE / "data", self.stage.folder / "keeper")
        self.use(self.start_node("keeper"))

    def test_forgotten_topics_of_format_1_go_on(self):
        self.assertEqual(self.logs(), ["kept.again"])
        shown = self.json_of("topic", "show", "kept.again")
        self.assertEqual((shown["floor"], shown["head"]), (2, 3))
        self.assertEqual(self.ok("fetch", "kept.again"), "kept.again again\n")
        # The summary's hash and cells are part of the format.
        for text, is_lost in (("disk.gone.a", True), ("disk.gone.>", True), ("disk.>", True), ("disk.other.>", False)):
            self.assertEqual(bool(Reader(text, time_unix_us=1).connect(self.client).gaps), is_lost, text)
        offsets = json.loads((SAMPLE / "expected.json").read_text())
        self.assertEqual([each.offset for each in self.client.publish(*offsets)], list(offsets.values()))


class StoredEras(ForgettingCase):
    empty_topics = 10_000

    def start_all(self):
        shutil.copytree(SAMPLE.with_name("forgotten-2") / "data", self.stage.folder / "keeper")
        self.config.write_text(table("topics", match="disk.>", replay="disk", retain_age="1s")
                               + table("topics", match="kept.>", replay="disk"))
        self.use(self.start_node("keeper"))

    def test_forgotten_topics_keep_their_epochs(self):
        expected = json.loads((SAMPLE.with_name("forgotten-2") / "expected.json").read_text())
        positions = self.client.publish(*expected)
        self.assertEqual([{"epoch": f"{each.epoch:016x}", "head": each.offset} for each in positions],
                         list(expected.values()))
        self.assertEqual(self.ok("fetch", "kept.again"), "kept.again again\n")


class StoredMoves(ForgettingCase):
    def start_all(self):
        shutil.unpack_archive(SAMPLE.with_name("forgotten-3") / "nodes.tar.xz", self.stage.folder)
        self.config = self.stage.folder / "a/belfry.toml"
        nodes = []
        for name in "abc":
            nodes.append(self.start(name, *(node.peer for node in nodes), config=self.config, sets=(
                f"node.data_dir={self.stage.folder}/{name}/data", f"node.runtime_dir={self.stage.folder}/{name}/run")))
        self.use(nodes[1])

    def test_forgotten_topics_that_have_moved_keep_their_epochs(self):
        for topic, wanted in json.loads((self.stage.folder / "expected.json").read_text()).items():
            stored = self.json_of("pub", topic, "more", "--ack", "stored")
            self.assertEqual((stored["epoch"], stored["offset"]), (wanted["epoch"], wanted["head"]), topic)
        self.assertNotIn("single replica", self.ok("status"))


class Cluster(ForgettingCase):
    def start_all(self):
        ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abc"}
        seeds = [f"127.0.0.1:{each['peer']}" for each in ports.values()]
        self.nodes = {name: self.start_node(name, *seeds, ports=ports[name]) for name in "abc"}
        self.use(self.nodes["b"])
        eventually("all have their replicas", lambda: [
            (each["copies"] or {}).get("whole") for each in self.of(self.node, "cluster")] == [16] * 3)

    def test_a_loss_outlives_a_change_of_replicas(self):
        missed, idle = ([Reader(f"disk.{name}.{number}").connect(self.client) for number in range(8)]
                        for name in ("missed", "idle"))
        for reader in missed + idle:
            reader.disconnect()
        self.client.publish(*(reader.filter.text for reader in missed))
        self.await_forgotten("disk.>")
        self.ok("topic", "set", "disk.>", "--replicas", "1", "--yes")
        self.assertEqual([len(reader.connect(self.client).gaps) for reader in missed + idle], [1] * 8 + [0] * 8)

    def test_forgotten_topics_go_on_after_a_change_of_replicas(self):
        self.ok("topic", "set", "disk.>", "--keys", "5")
        leases = {topic: self.client.lease_once(topic) for topic in (f"disk.{number}" for number in range(24))}
        for factors in ("1", "3", "13"):
            self.await_forgotten("disk.>")
            for replicas in factors:
                self.ok("topic", "set", "disk.>", "--replicas", replicas, "--yes")
            leases = {topic: self.assert_goes_on(topic, earlier) for topic, earlier in leases.items()}

    def test_mirrors_learn_of_a_deletion_without_a_checkpoint(self):
        clients = [Client(node.server) for node in self.nodes.values()]
        self.ok("topic", "set", "memory.a", "--keys", "5")
        for topic in ("kept.a", "memory.a"):
            self.ok("put", topic, "k", "v")
            mirrors = [Reader(topic, checkpoints=False, state=True).connect(client) for client in clients]
            self.ok("topic", "delete", topic, "--yes")
            for mirror in mirrors:
                mirror.read_until(lambda mirror=mirror: mirror.emptied)
                self.assertEqual(mirror.emptied, [(topic, True)])

    def test_a_node_that_came_and_went_while_a_reader_was_away_gives_a_gap(self):
        def leads(name):
            return next((each["copies"] or {}).get("leads", 0) for each in self.of(self.node, "cluster")
                        if each["node"] == name)

        def kill_c():
            self.nodes["c"].process.kill()
            self.nodes["c"].process.wait()
            eventually("the others lead all shards", lambda: leads("a") + leads("b") == 16)
        self.ok("topic", "set", "memory.>", "--retain-age", "1h")
        kill_c()
        reader = Reader("memory.>").connect(self.client)
        self.assertEqual(reader.connect(self.client).gaps, [])
        reader.disconnect()
        self.nodes["c"] = self.start_node("c", self.nodes["a"].peer, ports=self.nodes["c"].ports)
        self.ok("wait", "--replicas", "--timeout", "50s")
        self.ok("cluster", "balance")
        eventually("c leads a shard", lambda: leads("c"))
        topics = [f"memory.{number}" for number in range(100)]
        self.client.publish(*topics)
        kill_c()
        reader.connect(self.client)
        self.assertLess(len(reader.messages), len(topics))
        self.assertTrue(reader.gaps)

    def test_a_checkpoint_with_more_stores_costs_a_single_topic_no_gap(self):
        """As the ID of an event stream with several filters has it."""
        reader = Reader("memory.a").connect(self.client)
        reader.as_of = Reader(">").connect(self.client).as_of
        self.assertEqual(reader.connect(self.client).gaps, [])

    def move_leader(self, topic):
        """The former leader keeps its memory. A message keeps the topic at the new one."""
        def leader():
            shown = self.belfry("topic", "show", topic, "--json")
            return self.json_lines(shown.stdout)[0]["owner"] if shown.returncode == 0 else None
        former = eventually("it has a leader", leader)
        self.use(self.nodes[min(self.nodes.keys() - {former})])
        self.nodes[former].process.send_signal(signal.SIGSTOP)
        try:
            eventually("it has another leader", lambda: leader() not in (None, former))
            eventually("it takes a message", lambda: self.belfry("pub", topic, "x", "--ack", "stored").returncode == 0)
        finally:
            self.nodes[former].process.send_signal(signal.SIGCONT)
        self.use(self.nodes[former])
        self.ok("wait", "--replicas", "--timeout", "60s")

    def test_after_a_reset_a_former_leader_causes_no_second_gap(self):
        reader = Reader("memory.a").connect(self.client)
        self.client.publish("memory.a")
        reader.read_until(lambda: reader.messages)
        reader.disconnect()
        self.move_leader("memory.a")
        self.await_forgotten("memory.>")
        reader.connect(self.client)
        self.assertEqual((len(reader.gaps), reader.topics), (1, {}))
        self.assertEqual(reader.connect(self.client).gaps, [])

    def test_a_new_leader_keeps_the_promises(self):
        self.ok("topic", "set", "disk.>", "--keys", "5")
        self.ok("topic", "set", "disk.0", "--keys", "7")
        absent = Reader("disk.>").connect(self.client)
        absent.disconnect()
        present = Reader("disk.>").connect(self.client)
        leases = {topic: self.client.lease_once(topic) for topic in (f"disk.{number}" for number in range(8))}
        leader = self.json_of("topic", "show", "disk.0")["owner"]
        present.read_until(lambda: len(present.messages) == 16 and not present.topics)
        present.disconnect()
        self.await_forgotten("disk.>")

        self.nodes.pop(leader).process.kill()
        self.use(next(iter(self.nodes.values())))
        eventually("the others lead all shards", lambda: sum(
            (each["copies"] or {}).get("leads", 0) for each in self.of(self.node, "cluster")
            if each["node"] != leader) == 16)
        self.assertEqual(self.json_of("topic", "show", "disk.0")["keys"], 7)
        self.assertTrue(absent.connect(self.client).gaps)
        present.connect(self.client)
        for topic, earlier in leases.items():
            self.assert_goes_on(topic, earlier)
        present.read_until(lambda: len(present.messages) == 16 or present.gaps)
        self.assertEqual(present.gaps, [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
