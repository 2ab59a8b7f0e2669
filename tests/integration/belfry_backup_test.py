#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry backup of a running node or cluster, and belfry restore: what is there afterwards, what a reader hears
that had seen more, and what is said when something is missing."""
import json
import re
import shutil
import signal
import subprocess
import threading
import unittest
import urllib.request

from cluster_test import ClusterCase
from command_case import CommandCase
from processes import PATIENCE, ROOT, eventually

STORES = ROOT / "tests/integration/stores"


class Backup(CommandCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.keep_topics("log.>")
        self.backup = self.stage.folder / "backup"

    def publish(self, *payloads):
        for payload in payloads:
            self.ok("pub", "log.a", payload, "--ack", "stored")

    def payloads(self):
        return [line["payload"] for line in self.json_lines(self.ok("fetch", "log.a", "--json")) if
                line["type"] == "message"]

    def head(self):
        return self.json_of("topic", "show", "log.a")["head"] or 0

    def test_a_reader_that_saw_more_than_the_backup_has_hears_of_it(self):
        port = self.start_broker(config=self.config)
        self.publish("one", "two")
        self.ok("topic", "set", "log.set", "--retain-age", "3d")
        sub = self.stage.run("belfry", "sub", "log.a", "--from", "earliest", "--json", env=self.environment,
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        heard = []
        reader = threading.Thread(target=lambda: heard.extend(json.loads(line) for line in sub.stdout))
        reader.start()
        self.addCleanup(reader.join)
        self.addCleanup(self.stage.end, sub)
        done = self.json_of("backup", str(self.backup))
        self.assertGreater(done["files"], 3)
        self.assertGreater(done["bytes"], 100)
        self.assertEqual(self.backup.stat().st_mode & 0o777, 0o700)
        self.assertFalse((self.backup / "store/tip").exists())
        self.publish("lost")
        eventually("it is heard", lambda: any(line.get("payload") == "lost" for line in heard))
        self.stage.end(self.broker)

        data = self.stage.folder / "data"
        self.assertIn("exists and is not empty", self.fails(1, "restore", str(self.backup), str(data)))
        data.rename(self.stage.folder / "old")
        self.assertIn("restored", self.ok("restore", str(self.backup), str(data)))
        self.start_broker(port=port, config=self.config)
        self.assertEqual(self.payloads(), ["one", "two"])
        self.assertEqual(self.json_of("topic", "show", "log.set")["retain_age_ms"], 3 * 86_400_000)
        self.publish("new")
        eventually("it is heard, after what was lost",
                   lambda: [line for line in heard if line.get("payload") == "new"])
        self.assertIn("topic_reset", [line.get("cause") for line in heard])

    def test_while_messages_come(self):
        self.start_broker(config=self.config)
        writer = self.stage.run("belfry", "pub", "log.a", "x", "--count", "100000000", "--ack", "stored",
                                env=self.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        eventually("some are stored", lambda: self.head() > 100)
        self.ok("backup", str(self.backup))
        self.assertIsNone(writer.poll(), "it was published all the while")
        head = self.head()
        self.stage.end(writer)
        self.stage.end(self.broker)
        (self.stage.folder / "data").rename(self.stage.folder / "old")
        self.ok("restore", str(self.backup), str(self.stage.folder / "data"))
        self.start_broker(config=self.config)
        restored = self.head()
        self.assertTrue(100 < restored <= head, (restored, head))

    def test_what_is_no_backup(self):
        self.start_broker(config=self.config)
        self.publish("one")
        data = self.stage.folder / "data"
        self.assertIn("of a running broker", self.fails(1, "restore", str(data), str(self.backup)))
        self.assertFalse(self.backup.exists())
        self.stage.end(self.broker)
        self.ok("restore", str(data), str(self.backup))
        self.assertFalse((self.backup / "store/tip").exists())

    def test_a_damaged_backup_is_not_restored(self):
        self.start_broker(config=self.config)
        self.publish("one")
        self.ok("backup", str(self.backup))
        for table in self.backup.glob("store/db/*.sst"):
            table.write_bytes(b"damaged" + table.read_bytes()[7:])
        data = self.stage.folder / "restored"
        self.assertIn("cannot be used", self.fails(1, "restore", str(self.backup), str(data)))
        self.assertEqual(list(self.stage.folder.glob("restored*")), [])

    def test_nor_is_one_whose_settings_are_damaged(self):
        self.start_broker(config=self.config)
        self.publish("one")
        self.ok("topic", "set", "other", "--replay", "disk")
        self.ok("backup", str(self.backup))
        (self.backup / "topic-settings").write_text("nonsense\n")
        self.assertIn("cannot be used", self.fails(1, "restore", str(self.backup), str(self.stage.folder / "restored")))

    def test_nor_is_one_with_a_missing_or_truncated_file(self):
        self.start_broker(config=self.config)
        self.publish("one")
        self.ok("topic", "set", "other", "--replay", "disk")
        self.ok("backup", str(self.backup))
        restore = ("restore", str(self.backup), str(self.stage.folder / "restored"))
        for file in [each for each in self.backup.rglob("*") if each.is_file() and each.stat().st_size]:
            name, whole = str(file.relative_to(self.backup)), file.read_bytes()
            with self.subTest(name):
                file.write_bytes(whole[:len(whole) // 2])
                self.assertIn(name, self.fails(1, *restore))
                file.write_bytes(whole)
        (self.backup / "topic-settings").unlink()
        self.assertIn("topic-settings is missing", self.fails(1, *restore))
        self.assertEqual(list(self.stage.folder.glob("restored*")), [])
        (self.backup / "manifest").unlink()
        self.assertIn("restored 1 topic", self.ok(*restore))

    def test_nor_is_a_copied_data_directory_that_ends_before_its_tip(self):
        self.start_broker(config=self.config)
        self.publish("one")
        self.assertEqual(self.stage.end(self.broker), 0)
        data, restored = self.stage.folder / "data", self.stage.folder / "restored"
        self.assertIn("restored 1 topic", self.ok("restore", str(data), str(restored)))
        self.assertEqual(list(restored.glob("store/*tip")), [])
        shutil.rmtree(restored)
        shutil.copytree(data / "store/db", self.stage.folder / "older")
        self.start_broker(config=self.config)
        self.publish("two")
        self.assertEqual(self.stage.end(self.broker), 0)
        shutil.rmtree(data / "store/db")
        (self.stage.folder / "older").rename(data / "store/db")
        self.assertIn("ends before its tip", self.fails(1, "restore", str(data), str(restored)))
        (data / "store/tip").unlink()
        self.assertIn("restored 1 topic", self.ok("restore", str(data), str(restored)))

    def test_one_with_a_manifest(self):
        data = self.stage.folder / "data"
        self.assertIn("restored 6 topics", self.ok("restore", str(STORES / "backup-2"), str(data)))
        self.assertFalse((data / "manifest").exists())

    def test_one_of_an_earlier_release(self):
        """Whose data are in stores/format-1."""
        data = STORES / "format-1/stopped"
        self.assertIn("restored 6 topics", self.ok("restore", str(STORES / "backup"), str(self.stage.folder / "data")))
        shutil.copy(data / "belfry.toml", self.stage.folder)
        self.start_broker(config="belfry.toml")
        kept = 0
        for topic, expected in json.loads((data / "expected.json").read_text())["topics"].items():
            if expected["replay"] != "disk" or not expected["epoch"]:
                continue
            messages = self.json_lines(self.ok("fetch", topic, "--literal", "--json"))
            self.assertEqual([{**each, "epoch": None, "id": None, "uid": None} for each in messages],
                             [{**each, "epoch": None, "id": None, "uid": None} for each in expected["messages"]])
            kept += 1
        self.assertEqual(kept, 6)

    def test_errors(self):
        self.start_broker()
        self.assertIn("has no persistent topics", self.fails(1, "backup", str(self.backup)))
        self.assertFalse(self.backup.exists())
        self.assertIn("is not a backup", self.fails(1, "restore", str(self.stage.folder), str(self.backup)))
        (self.stage.folder / "full").mkdir()
        (self.stage.folder / "full/file").write_text("mine")
        self.assertIn("not empty", self.fails(1, "backup", str(self.stage.folder / "full")))


TOPICS = [f"{kind}.{number}" for kind in ("copied", "alone") for number in range(6)]


class ClusterBackup(ClusterCase):
    """Of nodes that keep some topics with three copies, and others alone."""

    def setUp(self):
        super().setUp()
        self.backup = self.stage.folder / "backup"
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abc"}
        self.tables = self.stage.folder / "topics.toml"
        self.tables.write_text('[[topics]]\nmatch = "copied.>"\nreplay = "disk"\n'
                               '[[topics]]\nmatch = "alone.>"\nreplay = "disk"\nreplicas = 1\n')

    def start_keeper(self, name, *seeds, nodes="a,b,c"):
        return self.start(name, *seeds, ports=self.ports[name], config=self.tables,
                          sets=(f"cluster.nodes={nodes}", f"node.data_dir={self.stage.folder}/{name}",
                                "store.ballast=0B"))

    def start_cluster(self, **more):
        first = self.start_keeper("a", **more)
        nodes = [first, *(self.start_keeper(name, first.peer, **more) for name in "bc")]
        for node in nodes:
            self.await_ready(node.server)
        # A node is ready before the shards have leaders.
        self.ok("wait", "--replicas", "--server", first.server)
        return nodes

    def publish(self, node, *topics):
        for topic in topics:
            self.ok("pub", topic, f"of {topic}", "--ack", "stored", "--server", node.server)

    def payloads(self, node, topic):
        return [each["payload"] for each in self.of(node, "fetch", topic) if each["type"] == "message"]

    def restore(self, name):
        shutil.rmtree(self.stage.folder / name, ignore_errors=True)
        self.ok("restore", str(self.backup), str(self.stage.folder / name))

    def end(self, *nodes):
        for node in nodes:
            self.stage.end(node.process)

    def test_one_node_gets_all_topics(self):
        a, b, c = self.start_cluster()
        self.publish(a, *TOPICS)
        self.ok("topic", "set", "copied.1", "--retain-age", "3d", "--server", b.server)
        # The input has no end, so the writer outlasts a backup of any duration.
        numbers = self.stage.run("/usr/bin/seq", 0, "inf", stdout=subprocess.PIPE)
        writer = self.stage.run("belfry", "pub", "copied.busy", "--lines", "--ack", "stored", "--server", c.server,
                                stdin=numbers.stdout, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        numbers.stdout.close()
        sub = self.subscribe(a, "copied.0", "--from", "earliest")
        eventually("it reads", lambda: self.next_event(sub).get("payload") == "of copied.0")

        def head():
            return self.of(b, "topic", "show", "copied.busy")[0]["head"] or 0
        before = eventually("some are stored", lambda: head() > 100 and head())
        (done,) = self.of(b, "backup", str(self.backup))
        self.assertIsNone(writer.poll(), "it was published all the while")
        self.assertEqual((done["topics"], done["nodes"]), (len(TOPICS) + 1, 3))
        self.stage.end(writer)
        self.publish(a, "copied.0")
        self.end(c, b, a)

        self.restore("a")
        self.tables.write_text('[[topics]]\nmatch = ">"\nreplay = "disk"\n')
        alone = self.start("a", ports=self.ports["a"], config=self.tables,
                           sets=(f"node.data_dir={self.stage.folder}/a",))
        for topic in TOPICS:
            self.assertEqual(self.payloads(alone, topic), [f"of {topic}"])
        busy = self.ok("fetch", "copied.busy", "--server", alone.server).splitlines()
        self.assertGreaterEqual(len(busy), before)
        self.assertEqual(busy, [f"copied.busy {number}" for number in range(len(busy))])
        self.assertEqual(self.of(alone, "topic", "show", "copied.1")[0]["retain_age_ms"], 3 * 86_400_000)
        # It had seen one more.
        eventually("the reader gets a reset", lambda: self.next_event(sub).get("cause") == "topic_reset")

    def test_a_new_cluster_gets_all_topics(self):
        nodes = self.start_cluster()
        self.publish(nodes[0], *TOPICS)
        self.ok("backup", str(self.backup), "--server", nodes[1].server)
        self.end(*reversed(nodes))
        for name in "bc":
            shutil.rmtree(self.stage.folder / name)
        self.restore("a")
        a, b, _ = self.start_cluster(nodes="a")
        for words in (("add", "b"), ("add", "c"), ("replicas", "3")):
            self.ok("cluster", *words, "--server", a.server)
        (shown,) = self.of(b, "topic", "show", "copied.1")
        self.assertEqual(shown["replicas"], 3)
        for topic in TOPICS:
            self.assertEqual(self.payloads(b, topic), [f"of {topic}"])

    def test_the_settings_are_the_newest_of_all_nodes(self):
        # A backup does not wait for the node of an unreplicated topic.
        self.tables.write_text('[[topics]]\nmatch = "copied.>"\nreplay = "disk"\n')
        a, b, c = self.start_cluster()
        self.publish(a, "copied.1")
        self.end(a)
        self.ok("topic", "set", "copied.1", "--retain-age", "3d", "--server", b.server)
        for node in b, c:
            node.process.send_signal(signal.SIGSTOP)
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        a = self.start_keeper("a", b.peer)
        backup = self.stage.run("belfry", "backup", self.backup, "--server", a.server, stdout=subprocess.DEVNULL)

        def calls():
            with urllib.request.urlopen(f"http://127.0.0.1:{a.ports['http']}/metrics") as page:
                return int(re.search(rb"^belfry_rpc_calls_total (\d+)", page.read(), re.MULTILINE)[1])
        eventually("a has given its first share", lambda: calls() > 3)
        for node in b, c:
            node.process.send_signal(signal.SIGCONT)
        self.assertEqual(backup.wait(PATIENCE), 0)
        self.assertIn("copied.1", (self.backup / "topic-settings").read_text())

    def test_a_copied_data_directory_is_restored_without_its_replicas(self):
        nodes = self.start_cluster()
        self.publish(nodes[0], *TOPICS)
        self.end(*nodes)
        shutil.copytree(self.stage.folder / "a", self.backup)
        self.assertTrue((self.backup / "replicas").exists())
        self.restore("a")
        self.assertFalse((self.stage.folder / "a/replicas").exists())

    def test_nothing_is_left_of_one_that_would_lack_topics(self):
        a, b, c = self.start_cluster()
        self.publish(a, *TOPICS)
        self.end(c)
        asked = ("backup", str(self.backup), "--server", a.server)
        self.assertRegex(self.fails(1, *asked), "would be missing topics stored only on c, .*; start c")
        self.end(b)
        self.assertRegex(self.fails(1, *asked), "would be missing consumer groups and topics, .*; start b, c")
        self.assertEqual(list(self.stage.folder.glob("backup*")), [])
        self.assertIn("backed up node a", self.ok(*asked, "--local"))


if __name__ == "__main__":
    unittest.main()
