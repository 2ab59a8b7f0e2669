#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A restore brings back the moment of the backup: the positions of groups, the identity of messages, the expiry of
values and the replicas of a cluster."""
import base64
import itertools
import random
import shutil
import subprocess
import unittest
import urllib.request

from cluster_test import ClusterCase
from group_events_test import EventCase, attempts
from logins import table
from processes import BIN, PATIENCE, eventually


def identities(messages):
    return [(each["payload"], each["uid"]) for each in messages if "payload" in each]


class OneNode(EventCase):
    def setUp(self):
        super().setUp()
        self.backup = self.stage.folder / "backup"
        self.hours = itertools.count(1)

    def save(self):
        shutil.rmtree(self.backup, ignore_errors=True)
        # Positions are stored a moment after the acknowledgements, and at the latest with a change of the group.
        self.belfry("group", "set", "billing", "--deadline", f"{next(self.hours)}h")
        self.ok("backup", self.backup)

    def restore(self):
        self.assertEqual(self.stage.end(self.broker), 0)
        shutil.rmtree(self.stage.folder / "belfry-data")
        self.ok("restore", self.backup, self.stage.folder / "belfry-data")
        self.start()

    def restore_topic(self, topic):
        self.ok("topic", "delete", topic, "--yes")
        self.ok("restore", self.backup, "--topic", topic)

    def stored(self, topic="orders.eu"):
        return identities(self.json_lines(self.ok("fetch", topic, "--json")))

    def test_a_group_continues_and_messages_keep_their_uid(self):
        self.create("--backoff", "10m")
        self.publish("done", "failed", "open", "also done")
        done, failed, in_flight, also_done = self.next(4)
        self.answer([done, also_done])
        self.answer([failed], "&error=later")
        self.publish("waiting")
        self.save()
        self.publish("lost")
        waiting, lost = self.next(2)
        self.answer([in_flight, waiting, lost])

        self.restore()
        self.publish("new")
        again = self.next(3)
        self.assertEqual(identities(again[:2]), identities([in_flight, waiting]))
        self.assertEqual(attempts(again[2:] + self.pull()), [("new", 1)])
        self.assertNotEqual(again[2]["uid"], lost["uid"], "they have the same offset")
        self.assertEqual((self.show()["lag"], self.show()["retrying"]), (4, 1))

    def test_a_group_continues_through_restores_in_a_row(self):
        self.create()
        self.publish("done")
        self.answer(self.next())
        for _ in range(3):
            self.save()
            self.restore()
        self.publish("new")
        self.assertEqual(attempts(self.next() + self.pull()), [("new", 1)])

    def test_a_group_from_now_neither_goes_back_nor_skips(self):
        self.publish("old")
        self.ok("sub", "orders.>", "--group", "billing", "--from", "now", "--timeout", "1s")
        self.publish("waiting")
        self.publish("elsewhere", topic="orders.us")
        self.save()
        self.restore()
        self.assertEqual(sorted(attempts(self.next(2) + self.pull())), [("elsewhere", 1), ("waiting", 1)])

    def test_dead_letters_are_retried_once_also_across_a_restore(self):
        self.create("--max-attempts", "1")
        self.publish("retried")
        self.answer(self.next(), "&error=no")
        self.letters(1)
        self.ok("group", "retry", "billing")
        self.answer(self.next())
        self.publish("dead")
        dead = self.next()
        self.answer(dead, "&error=no")
        self.letters(2)
        self.save()
        self.restore()
        self.ok("group", "retry", "billing")
        self.assertEqual(identities(self.next() + self.pull()), identities(dead))

    def test_a_restored_topic_keeps_the_uids_each_time(self):
        self.publish("a", "b")
        before = self.stored()
        self.assertEqual(len({uid for _, uid in before}), 2)
        for _ in range(2):
            self.save()
            self.restore_topic("orders.eu")
            self.assertEqual(self.stored(), before)
        self.create()
        self.assertEqual(identities(self.next(2)), before)

    def test_headers_that_leave_no_room_for_the_origin_are_reported(self):
        self.ok("pub", "orders.eu", "order", "--ack", "stored", "--header", "basket=" + "x" * (32 * 1024 - 20))
        self.save()
        self.ok("topic", "delete", "orders.eu", "--yes")
        done = self.belfry("restore", self.backup, "--topic", "orders.eu")
        self.assertEqual((done.returncode, done.stdout), (1, b""))
        self.assertIn(b"exceed 32 KiB", done.stderr)

    def test_http_readers_see_the_same_uid(self):
        self.publish("a")
        ((_, uid),) = self.stored()
        for target in ("/fetch?topic=orders.eu", "/subscribe?topic=orders.eu&from=earliest&format=json"):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['web']}{target}", timeout=PATIENCE) as answer:
                self.assertIn(f'"uid":"{uid}"', next(line.decode() for line in answer if b'"payload"' in line), target)

    def test_values_expire_when_they_were_due(self):
        self.ok("topic", "set", "logins.>", "--replay", "disk", "--keys", "10")
        self.ok("put", "logins.a", "lasting", "valid")
        self.ok("put", "logins.a", "token", "replaced")
        self.ok("put", "logins.a", "token", "valid", "--ttl", "2s")
        self.ok("put", "logins.a", "later", "valid", "--ttl", "1h")
        self.save()

        def values():
            lines = self.json_lines(self.ok("fetch", "logins.a", "--from", "state", "--json"))
            return {each["key"]: each for each in lines if each["type"] == "message"}
        eventually("the token expires", lambda: "token" not in values())
        self.restore_topic("logins.a")
        self.assertEqual(sorted(values()), ["lasting", "later"])
        self.assertLessEqual(int(values()["later"]["headers"]["belfry-ttl"].removesuffix("ms")), 3_598_000)
        self.restore()
        self.assertEqual(sorted(values()), ["lasting", "later"])


REPLICATED = [f"log.{number}" for number in range(6)] + ["audit.logins"]
COPIED = [f"alone.{number}" for number in range(8)]
ALONE = [f"alone.{number}" for number in range(6)]
EARLY = [f"alone.early.{number}" for number in range(3)]
# Random, so that each fills blocks of its own.
LARGE = [base64.b64encode(random.Random(number).randbytes(30_000)).decode() for number in range(20)]


class RestoredCluster(ClusterCase):
    """With cluster.nodes, as in deploy/cluster.toml."""

    def setUp(self):
        super().setUp()
        self.backup = self.stage.folder / "backup"
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(table("topics", match="log.>", replay="disk", replicas=3)
                               + table("topics", match="alone.>", replay="disk", replicas=1))
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abc"}
        self.nodes = {}
        self.start_nodes("abc")
        self.await_replicas()

    def start_nodes(self, names):
        seeds = [f"127.0.0.1:{ports['peer']}" for ports in self.ports.values()]
        for name in names:
            self.nodes[name] = self.start(name, *seeds, ports=self.ports[name], config=self.config, sets=(
                "cluster.nodes=a,b,c", f"node.data_dir={self.stage.folder}/{name}", "store.ballast=0B",
                "cluster.join_timeout=2s"))

    def await_replicas(self):
        for node in self.nodes.values():
            self.await_ready(node.server)
        self.of(self.nodes["a"], "wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")

    def lose_all_disks(self):
        for name, node in self.nodes.items():
            node.process.kill()
            node.process.wait()
            shutil.rmtree(self.stage.folder / name)

    def read(self, name, topic, *words):
        done = self.belfry("fetch", topic, *words, "--json", "--server", self.nodes[name].server)
        return self.json_lines(done.stdout.decode())

    def damage_a_block(self):
        largest = max(self.backup.rglob("*.sst"), key=lambda path: path.stat().st_size)
        data = bytearray(largest.read_bytes())
        data[len(data) // 2] ^= 0xff
        largest.write_bytes(data)

    def assert_lacks_one_block(self, name):
        lines = eventually("it can be read", lambda: self.read(name, "log.large", "--skip-damaged"))
        found = [LARGE.index(each["payload"]) for each in lines if "payload" in each]
        (gap,) = [each for each in lines if each["type"] == "gap"]
        self.assertEqual((gap["cause"], gap["count"] + len(found)), ("damaged", len(LARGE)))
        self.assertEqual(found, sorted(set(found)))
        self.assertLess(gap["count"], 5)

    def test_a_restore_is_refused_without_its_tables_and_beside_an_earlier_one(self):
        self.of(self.nodes["a"], "pub", "alone.0", "kept", "--ack", "stored")
        self.of(self.nodes["a"], "backup", str(self.backup))
        self.lose_all_disks()
        self.ok("restore", self.backup, self.stage.folder / "a")
        done = subprocess.run([BIN / "belfryd", "--set", "node.id=a", "--set", "cluster.nodes=a,b,c", "--set",
                               f"node.data_dir={self.stage.folder}/a", "--set", "store.ballast=0B",
                               *(word for key in self.ports["a"] for word in ("--set", f"listen.{key}=127.0.0.1:0"))],
                              capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertIn("1 message of topic alone.0, but [[topics]] does not make them persistent", done.stderr)
        self.start_nodes("abc")
        self.await_replicas()
        self.assertEqual([each["payload"] for each in self.read("b", "alone.0")], ["kept"])

        self.stage.end(self.nodes["a"].process)
        shutil.rmtree(self.stage.folder / "a")
        self.ok("restore", self.backup, self.stage.folder / "a")
        self.start_nodes("a")
        eventually("it is refused", lambda: "has data of its own" in self.nodes["a"].readiness()[1])
        self.assertNotIn("has a cluster's backup", self.nodes["b"].readiness()[1])

    def publish_to_all(self, payload):
        for topic in COPIED:
            self.of(self.nodes["b"], "pub", topic, payload, "--ack", "stored")

    def move(self, replicas):
        self.await_replicas()
        return self.belfry("topic", "set", "alone.>", "--replicas", replicas, "--timeout", f"{PATIENCE - 5}s",
                           "--server", self.nodes["b"].server)

    def replicate_and_restore_a_copy(self, loses_disk, stopped="a"):
        """Node a gets back its directory from before its topics were replicated."""
        data = self.stage.folder / "a"
        self.publish_to_all("old")
        self.stage.end(self.nodes["a"].process)
        (shutil.move if loses_disk else shutil.copytree)(data, self.backup)
        self.start_nodes("a")
        self.assertEqual(self.move("3").returncode, 0)
        self.publish_to_all("new")
        for name in stopped:
            self.stage.end(self.nodes[name].process)
        shutil.rmtree(data)
        self.ok("restore", self.backup, data)
        self.start_nodes("a")

    def test_a_restored_copy_that_starts_first_stores_nothing_by_its_old_settings(self):
        self.replicate_and_restore_a_copy(loses_disk=False, stopped="abc")
        alone = self.nodes["a"].server
        for topic in COPIED:
            refused = self.belfry("pub", topic, "hidden", "--ack", "stored", "--timeout", "1s", "--server", alone)
            self.assertNotEqual(refused.returncode, 0, topic)
        self.start_nodes("bc")
        self.publish_to_all("last")
        for topic in COPIED:
            # A publish that timed out can still be stored, but only where readers find it.
            payloads = [each["payload"] for each in self.read("b", topic) if each["payload"] != "hidden"]
            self.assertEqual(payloads, ["old", "new", "last"], topic)

    def test_a_restored_copy_of_a_node_does_not_hide_newer_replicas(self):
        self.replicate_and_restore_a_copy(loses_disk=False)
        self.assertEqual(self.move("1").returncode, 0)
        for topic in COPIED:
            self.assertEqual([each["payload"] for each in self.read("b", topic)], ["old", "new"], topic)

    def test_nor_is_it_deleted_if_the_replicas_never_had_its_messages(self):
        self.replicate_and_restore_a_copy(loses_disk=True)
        self.assertIn(b"has another log of it", self.move("1").stderr)

    def test_it_ends_as_it_was_but_for_a_damaged_block(self):
        """One test, because a cluster takes seconds to form."""
        a = self.nodes["a"]
        self.of(a, "topic", "set", "audit.>", "--replay", "disk", "--replicas", "3", "--keys", "10")
        self.of(a, "topic", "set", "log.>", "--retain-age", "7d")
        for payload in LARGE:
            self.of(a, "pub", "log.large", payload, "--ack", "stored")
        for topic in REPLICATED + ALONE + EARLY:
            self.of(a, "pub", topic, "done", "--key", "k", "--ack", "stored")
        self.of(a, "sub", "log.0", "--group", "indexer", "--count", "1")
        self.of(a, "pub", "log.0", "waiting", "--ack", "stored")
        eventually("it is acknowledged", lambda: self.of(a, "group", "show", "indexer")[0]["done"] == 1)
        self.of(a, "group", "set", "indexer", "--max-attempts", "7")
        before = {topic: identities(self.read("a", topic)) for topic in REPLICATED + ALONE}
        self.of(a, "backup", str(self.backup))
        self.lose_all_disks()

        self.damage_a_block()
        done = self.belfry("restore", self.backup, self.stage.folder / "b")
        self.assertEqual(done.returncode, 0, done)
        self.assertRegex(done.stderr.decode(), r"corrupt.*\d+ messages? of topic log.large")
        # The empty nodes come first, and have a publisher.
        self.start_nodes("ac")
        eventually("they serve", lambda: self.nodes["a"].readiness()[0])
        self.assertIn("one of them may have a backup: start b", self.nodes["a"].readiness()[1])
        # Only the backup says that audit.> is persistent.
        self.assertNotEqual(self.belfry("pub", "audit.logins", "early", "--server", a.server).returncode, 0)
        for topic in EARLY:
            self.assertIn("cannot be reached",
                          self.fails(1, "pub", topic, "early", "--ack", "stored", "--server", a.server))
        self.start_nodes("b")
        self.await_replicas()
        for topic in EARLY:
            self.assertEqual([each["payload"] for each in self.read("a", topic)], ["done"], topic)
        for topic, messages in before.items():
            self.assertEqual(identities(self.read("a", topic)), messages, topic)
        for topic in (*REPLICATED, *ALONE, "belfry.group.indexer", "belfry.dead.indexer"):
            self.assertEqual(self.of(a, "topic", "show", topic)[0]["replicas"], 1 if topic in ALONE else 3, topic)
        self.assertEqual(self.of(a, "topic", "show", "log.1")[0]["retain_age_ms"], 7 * 86_400_000)

        # belfry wait --replicas has said that the others need the restored node no more.
        self.nodes["b"].process.kill()
        for topic in REPLICATED:
            eventually(f"c has {topic}", lambda: identities(self.read("c", topic)) == before[topic])
        self.assertEqual(self.ok("get", "audit.logins", "k", "--server", a.server).strip(), "done")
        self.assertEqual(identities(self.of(a, "sub", "log.0", "--group", "indexer", "--count", "1")),
                         before["log.0"][1:])
        self.assert_lacks_one_block("c")


if __name__ == "__main__":
    unittest.main(verbosity=2)
