#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A topic has a single replica only if that was decided: not because a cluster is forming, a node has lost its
settings, or the broker made the topic before the node grew into a cluster."""
import concurrent.futures
import itertools
import shutil
import threading
import unittest

from admin_service_test import broker_pb2
from processes import eventually
from shards_case import OWNER_AWAY, TOPICS, ShardsCase, is_ok, write

NODES = '[cluster]\nnodes = ["a", "b", "c"]\n'
OWN_TOPICS = ["belfry.group.billing", "belfry.dead.billing"]


class Forming(ShardsCase):
    def test_the_first_acknowledged_messages_survive_the_loss_of_a_disk(self):
        self.begin("ab")
        self.await_serving("ab")
        numbers = itertools.count()
        acknowledged = []
        enough = threading.Event()

        def publish_to_new_topics(name):
            while not enough.is_set():
                topics = [f"log.{next(numbers)}" for _ in range(4)]
                outcomes = self.publish(name, *map(write, topics))
                self.assert_none_refused(outcomes)
                acknowledged.extend((name, topic, each) for topic, each in zip(topics, outcomes) if is_ok(each))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            publishers = [pool.submit(publish_to_new_topics, name) for name in "ab" * 4]
            try:
                self.begin("c")
                eventually("a message is acknowledged", lambda: acknowledged)
            finally:
                enough.set()
            for publisher in publishers:
                publisher.result()
        self.assertEqual({each.achieved for _, _, each in acknowledged}, {broker_pb2.ACK_LEVEL_REPLICATED})

        self.await_replicas()
        victim = acknowledged[0][0]
        self.kill(victim)
        shutil.rmtree(self.data_dir(victim))
        for _, topic, _ in acknowledged[:16]:
            eventually(f"{topic} is there", lambda topic=topic: self.ask("c", "get", topic, "k").stdout == b"v\n")

    def check_writes_wait_for_the_third_node(self):
        self.begin("ab")
        self.await_serving("ab")
        writes = [write("log.1"), write("log.1", ack=broker_pb2.ACK_LEVEL_REPLICATED),
                  write("log.1", "new", belfry_if="absent"), write("log.1", belfry_if="any"),
                  write("log.1", belfry_ttl="1h"), write("log.1", "count", "", belfry_add="1")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            commands = [pool.submit(self.ask, "a", *words, "--timeout", "1s") for words in (
                ["put", "log.1", "k", "v"], ["get", "log.1", "k"], ["get", "log.1", "--count"], ["members", "log.1"])]
            self.assertEqual([(each.error.code, each.error.retryable) for each in self.publish("a", *writes)],
                             [(OWNER_AWAY, True)] * len(writes))
        for done in (command.result() for command in commands):
            self.assertEqual((done.returncode, done.stdout), (1, b""), done)
            self.assertNotRegex(done.stderr.decode(), "--keys|does not exist")
        self.begin("c")
        self.store("a", *(each for each in writes if each.key != b"new"))
        self.assertEqual(self.replicas("b", "log.1"), 3)

    def test_entries_wait_for_all_seeds(self):
        self.check_writes_wait_for_the_third_node()

    def test_entries_wait_for_all_of_cluster_nodes(self):
        self.config.write_text(NODES + TOPICS)
        self.check_writes_wait_for_the_third_node()


class Alone(ShardsCase):
    def test_a_new_node_that_reaches_no_seed_acknowledges_nothing(self):
        self.config.write_text('[log]\nlevel = "info"\n')
        self.begin("a")
        self.await_serving("a")
        for ack in (broker_pb2.ACK_LEVEL_ACCEPTED, broker_pb2.ACK_LEVEL_STORED):
            self.assertFalse(any(map(is_ok, self.publish("a", write("orders.1", ack=ack)))))
        self.assertIn("yet to reach another node", self.nodes["a"].readiness()[1])
        self.begin("b")
        self.store("a", write("orders.1", ack=broker_pb2.ACK_LEVEL_ACCEPTED))


class DefaultFactor(ShardsCase):
    def warnings(self, name):
        return str(self.of(self.nodes[name], "status")[0]["warnings"])

    def test_a_topic_that_becomes_sync_gets_replicas_unless_a_user_chose_one(self):
        self.begin_cluster()
        for topic, words in ("fast.>", ()), ("own.>", ("--replicas", "1")):
            self.insist("a", "topic", "set", topic, "--replay", "disk", "--durability", "async", *words)
            self.store("a", write(topic.replace(">", "1")))
            self.insist("b", "topic", "set", topic, "--durability", "sync")
        self.assertEqual([self.replicas("c", topic) for topic in ("fast.1", "own.1")], [3, 1])
        self.assertEqual(self.ask("c", "fetch", "fast.1", "--raw").stdout, b"v\n")

    def begin_with_one_storage_node(self):
        self.config.write_text('[cluster]\nnodes = ["a"]\n' + TOPICS)
        self.begin("abc")
        self.await_serving("abc")
        self.store("a", write("log.1"))

    def test_the_third_storage_node_raises_it(self):
        self.begin_with_one_storage_node()
        self.insist("a", "cluster", "add", "b")
        self.assertEqual(self.replicas("a", "log.1"), 1)
        self.assertIn("have a single replica", self.warnings("b"))
        self.insist("b", "cluster", "add", "c")
        self.assertEqual(self.replicas("a", "log.1"), 3)
        self.assertNotIn("single replica", self.warnings("b"))
        self.await_replicas()
        self.kill("a")
        eventually("the entry is there", lambda: self.ask("c", "get", "log.1", "k").stdout == b"v\n")

    def test_a_chosen_factor_stays(self):
        self.begin_with_one_storage_node()
        self.insist("a", "cluster", "replicas", "1")
        self.insist("a", "cluster", "add", "b", "c")
        self.kill("abc")
        self.begin("abc")
        self.await_serving("abc")
        self.assertEqual(self.replicas("a", "log.1"), 1)
        self.assertNotIn("single replica", self.warnings("b"))

    def test_a_disk_without_room_stops_it_and_status_says_so(self):
        self.begin_with_one_storage_node()
        self.kill("c")
        self.sets.append("store.free_min=1TiB")
        self.begin("c")
        self.await_serving("c")
        self.insist("a", "cluster", "add", "b")
        self.assertIn(b"the disk of node c has room for", self.ask("a", "cluster", "add", "c").stderr)
        self.assertEqual(self.replicas("a", "log.1"), 1)
        self.assertIn("belfry cluster replicas 3", self.warnings("a"))
        self.kill("c")
        self.sets.pop()
        self.begin("c")
        self.insist("a", "cluster", "add", "c")
        self.assertEqual(self.replicas("a", "log.1"), 3)


class Copies(ShardsCase):
    def test_a_copied_node_keeps_its_replicas_and_resets_only_its_own_logs(self):
        self.begin_cluster()
        self.insist("a", "topic", "set", "one.>", "--replay", "disk", "--replicas", "1")
        self.store("a", write("log.1"), write("one.1"))
        before = {topic: self.show("a", topic) for topic in ("log.1", "one.1")}
        self.kill("abc")
        for name in "abc":
            original = self.data_dir(name).rename(self.stage.folder / f"{name}-original")
            shutil.copytree(original, self.data_dir(name))
        self.begin_cluster()
        for topic, shown in before.items():
            self.insist("b", "fetch", topic)
            self.assertEqual(self.ask("b", "fetch", topic, "--raw").stdout, b"v\n")
            self.assertEqual(self.show("b", topic)["epoch"] == shown["epoch"], topic == "log.1", topic)


class LostSettings(ShardsCase):
    def setUp(self):
        super().setUp()
        self.bulk = [f"bulk.{number}" for number in range(20)]

    def settings_file(self, name):
        return self.data_dir(name) / "shared-settings"

    def fill_and_kill_cluster(self):
        """Each node also gets logs with a single replica, as a node has that never was in a cluster."""
        self.begin("abc")
        self.await_serving("abc")
        self.insist("b", "topic", "set", "before.>", "--replay", "disk", "--keys", "10")
        self.insist("b", "topic", "set", "bulk.>", "--replay", "disk", "--keys", "10", "--replicas", "1")
        self.store("b", *map(write, ["before.1", *self.bulk]))
        self.await_replicas()
        self.kill("abc")

    def check_nothing_has_changed(self):
        self.await_serving("abc")
        self.insist("b", "topic", "set", "after.>", "--replay", "disk")
        self.store("a", write("after.1"), write("before.1", "later"), *(write(each, "later") for each in self.bulk))
        for name in "abc":
            self.assertEqual([self.replicas(name, topic) for topic in ("before.1", "after.1", "bulk.0")], [3, 3, 1])
        for topic in "before.1", *self.bulk:
            self.assertEqual(self.ask("a", "get", topic).stdout, b"k v\nlater v\n", topic)
        eventually("the file is back", self.settings_file("a").exists)
        eventually("a has no complaint", lambda: "shared-settings" not in self.nodes["a"].readiness()[1])

    def check_a_node_waits_for_the_others(self):
        self.begin("a")
        self.await_serving("a")
        self.assertIn("shared-settings is missing", self.nodes["a"].readiness()[1])
        outcomes = self.publish("a", *(write(topic, "alone") for topic in ["before.1", "before.2", *self.bulk]))
        self.assertEqual({(each.error.code, each.error.retryable) for each in outcomes}, {(OWNER_AWAY, True)})
        reader = self.subscribe(self.nodes["a"], "live", "--count", "1")
        done = self.ask("a", "pub", "live", "continues")
        self.assertEqual(self.next_event(reader)["payload"], "continues")
        # Without the storage nodes, it cannot tell whether the topic is still live.
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(b"may or may not", done.stderr)
        # A restart does not make it forget that it lacks the file.
        self.kill("a")
        self.begin("a")
        self.await_serving("a")
        self.assertIn("shared-settings is missing", self.nodes["a"].readiness()[1])
        self.begin("bc")
        self.check_nothing_has_changed()

    def test_with_cluster_nodes(self):
        self.config.write_text(NODES)
        self.fill_and_kill_cluster()
        self.settings_file("a").unlink()
        self.check_a_node_waits_for_the_others()

    def test_with_seeds_a_damaged_file_is_moved_aside(self):
        self.config.write_text('[log]\nlevel = "info"\n')
        self.fill_and_kill_cluster()
        file = self.settings_file("a")
        file.write_bytes(file.read_bytes()[:-1])
        with self.assertRaisesRegex(AssertionError, "shared-settings is damaged.*move it aside"):
            self.begin("a")
            self.await_serving("a")
        file.rename(self.stage.folder / "damaged")
        self.check_a_node_waits_for_the_others()

    def test_a_node_without_topic_settings_resets_nothing(self):
        self.fill_and_kill_cluster()
        (self.data_dir("c") / "topic-settings").unlink()
        self.begin("abc")
        self.check_nothing_has_changed()

    def check_all_nodes_lose_it(self):
        self.fill_and_kill_cluster()
        for name in "abc":
            self.settings_file(name).unlink()
        self.begin("abc")
        self.check_nothing_has_changed()

    def test_all_of_cluster_nodes_lose_it(self):
        self.config.write_text(NODES)
        self.check_all_nodes_lose_it()

    def test_all_seeds_lose_it(self):
        self.check_all_nodes_lose_it()

    def test_all_seeds_lose_it_and_only_one_has_single_replica_logs(self):
        self.bulk = self.bulk[:1]
        self.check_all_nodes_lose_it()

    def test_a_node_that_is_its_only_seed(self):
        self.seeds = []
        self.begin("a")
        self.store("a", write("log.1"))
        self.stage.end(self.nodes["a"].process)
        self.seeds = [self.nodes["a"].peer]
        self.begin("a")
        eventually("it is a cluster of one", (self.data_dir("a") / "node-id").exists)
        self.kill("a")
        self.settings_file("a").unlink()
        # A single address may stand for other nodes, too, so an operator has to say that there are none.
        self.begin("a")
        self.await_serving("a")
        self.assertIn("belfry cluster add", self.nodes["a"].readiness()[1])
        self.insist("a", "cluster", "add", "a")
        self.store("a", write("log.1", "later"))
        self.assertEqual(self.ask("a", "get", "log.1").stdout, b"k v\nlater v\n")

    def test_a_former_member_runs_standalone_without_it(self):
        self.config.write_text('[cluster]\nnodes = ["a"]\n' + TOPICS)
        self.seeds = []
        self.begin("a")
        self.await_serving("a")
        self.store("a", write("log.1"))
        for count, config in enumerate((self.config.read_text(), TOPICS), 2):
            self.kill("a")
            self.settings_file("a").unlink()
            self.config.write_text(config)
            self.begin("a")
            self.await_serving("a")
            self.store("a", write("log.1", str(count)))
            self.assertEqual(self.ask("a", "get", "log.1", "--count").stdout.decode(), f"{count}\n")


class OwnTopics(ShardsCase):
    def setUp(self):
        super().setUp()
        seeds, self.seeds = self.seeds, []
        self.begin("a")
        self.seeds = seeds
        self.store("a", write("log.1", "1", "first"))
        self.assertEqual(self.consume("a", "billing"), ["first"])
        self.store("a", write("log.1", "2", "second"))

    def consume(self, name, group):
        events = self.of(self.nodes[name], "sub", "log.>", "--group", group, "--from", "earliest", "--count", "1")
        return [each["payload"] for each in events if each["type"] == "message"]

    def check_they_grow_with_the_node(self):
        self.begin("abc")
        self.await_serving("abc")
        self.insist("a", "cluster", "add", "b", "c")
        self.insist("b", "cluster", "replicas", "3")
        for name in "abc":
            self.assertEqual([self.replicas(name, topic) for topic in ("log.1", *OWN_TOPICS)], [3, 3, 3])

    def test_they_follow_the_default_of_a_grown_cluster(self):
        self.stage.end(self.nodes["a"].process)
        self.check_they_grow_with_the_node()
        self.insist("c", "cluster", "replicas", "1")
        self.assertEqual([self.replicas("a", topic) for topic in ("log.1", *OWN_TOPICS)], [1, 1, 1])
        self.insist("c", "cluster", "replicas", "3")
        self.await_replicas()
        self.kill("a")
        self.assertEqual(self.consume("b", "billing"), ["second"])

    def test_they_follow_after_a_restore(self):
        backup = str(self.stage.folder / "backup")
        self.ok("backup", backup, "--server", self.nodes["a"].server)
        self.kill("a")
        shutil.rmtree(self.data_dir("a"))
        self.ok("restore", backup, str(self.data_dir("a")))
        self.check_they_grow_with_the_node()
        # As an older version has left them: the command repairs that, although the default does not change.
        self.insist("a", "topic", "set", "belfry.group.>", "--replicas", "1")
        self.insist("b", "cluster", "replicas", "3")
        self.assertEqual(self.replicas("c", OWN_TOPICS[0]), 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
