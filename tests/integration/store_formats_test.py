#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What each released version stored opens in this one, whole: messages, positions, settings, and what a log remembers
of its producers. stores/README.md says what is there and how a new format comes in."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from cluster_test import ClusterCase
from command_case import CommandCase
from group_events_test import EventCase, attempts
from processes import PATIENCE, eventually

STORES = pathlib.Path(__file__).resolve().parent / "stores"
sys.path.insert(0, str(STORES))
import make  # noqa: E402
import make_cluster  # noqa: E402


def known(found, expected):
    """What was found, without the JSON fields that the release did not have."""
    if isinstance(expected, dict) and isinstance(found, dict):
        return {key: known(found[key], value) for key, value in expected.items() if key in found}
    if isinstance(expected, list) and isinstance(found, list) and len(found) == len(expected):
        return [known(*pair) for pair in zip(found, expected)]
    return found


class StoreFormats(CommandCase):
    def start(self):
        self.port = self.start_broker("listen.peer=127.0.0.1:0", config="belfry.toml")

    def contents(self, expected):
        return make.contents(self.ok, expected)

    def assert_same(self, found, expected):
        self.assertEqual(sorted(found), sorted(expected), "topics")
        for topic, wanted in expected.items():
            self.assertEqual(known(found[topic], wanted), wanted, topic)

    def begin_epochs(self, found, expected):
        """After kill -9 nothing proves that an asynchronous log is whole: its readers are told, by a new epoch."""
        for topic, wanted in expected.items():
            if wanted["durability"] == "async" and wanted["epoch"]:
                self.assertNotEqual(found[topic]["epoch"], wanted["epoch"], topic)
                for each in (wanted, *wanted["messages"]):
                    if "id" in each:
                        each["id"] = f'{found[topic]["epoch"].lstrip("0")}-{each["offset"]}'
                    each["epoch"] = found[topic]["epoch"]

    def read_unread_orders(self, unread):
        """By the positions that a client of the release kept in a file."""
        said = self.stage.folder / "ledger"
        with open(said, "wb") as out:
            ledger = self.stage.run("examples/order_ledger", "positions", f"127.0.0.1:{self.port}",
                                    stdin=subprocess.PIPE, stdout=out)
        eventually("all orders are read", lambda: len(said.read_text().splitlines()) > len(unread))
        ledger.stdin.close()
        self.assertEqual(ledger.wait(PATIENCE), 0)
        verdict, *orders = said.read_text().splitlines()
        self.assertEqual((verdict, sorted(orders)), ("(resumed)", sorted(unread)))

    def publish_more(self, expected):
        for topic, wanted in expected.items():
            if wanted["epoch"] is None:
                continue
            outcome = self.json_of("pub", topic, "one more", "--literal")
            self.assertEqual((outcome["epoch"], outcome["offset"]), (wanted["epoch"], wanted["head"]), topic)
            wanted["head"] += 1
            more = {"payload": "one more", "epoch": wanted["epoch"], "offset": outcome["offset"]}
            wanted["messages"].append(more)
            if "values" in wanted:
                wanted["values"].append(more)
            if wanted["retain_messages"]:
                wanted["floor"] += 1
                del wanted["messages"][0]
                eventually("retention goes on", lambda: self.json_of(
                    "topic", "show", topic, "--literal")["floor"] == wanted["floor"])

    def repeat(self, retries):
        """What a publisher sends again, because it saw no outcome, is there already."""
        with contextlib.closing(make.Publisher(self.port)) as publisher:
            for retry in retries:
                messages = [{**message, "payload": message["payload"].encode()} for message in retry["messages"]]
                self.assertEqual(publisher.publish(retry["sequence"], messages), retry["positions"])

    def check(self, store):
        shutil.copytree(store, self.stage.folder, dirs_exist_ok=True)
        expected = json.loads((store / "expected.json").read_text())
        topics = expected["topics"]
        self.start()
        found = self.contents(topics)
        if expected["killed"]:
            self.begin_epochs(found, topics)
        self.assert_same(found, topics)
        self.read_unread_orders(expected["unread_orders"])
        self.repeat(expected["retries"])
        self.publish_more(topics)
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        self.assert_same(self.contents(topics), topics)
        self.assertEqual(self.stage.end(self.broker), 0)

    def test_each_opens_whole_and_goes_on(self):
        """$BELFRY_STORES has the stores of a build on another system instead."""
        folder = pathlib.Path(os.environ.get("BELFRY_STORES", STORES))
        stores = sorted(path.parent for path in folder.glob("format-*/*/expected.json"))
        self.assertGreaterEqual(len(stores), 2)
        for store in stores:
            with self.subTest(store=str(store.relative_to(folder))):
                self.setUp()  # a folder of its own
                self.check(store)


class Settings(EventCase):
    def start_with(self, store):
        self.assertEqual(self.stage.end(self.broker), 0)
        shutil.copytree(STORES / store, self.stage.folder, dirs_exist_ok=True)
        self.start(self.stage.folder / "belfry.toml")

    def test_partial_settings_and_a_group_with_pages_go_on(self):
        expected = json.loads((STORES / "settings-4/expected.json").read_text())
        self.start_with("settings-4")
        for topic, wanted in expected["topics"].items():
            self.assertEqual(known(self.json_of("topic", "show", topic), wanted), wanted, topic)
        self.assertEqual(self.ok("get", "shop.flags", "search").strip(), "on")
        # Of three messages, one has failed, one was acknowledged and one was in flight.
        left = [(str(number), 1 if number % 3 else 2) for number in range(expected["messages"]) if number % 3 != 1]
        messages = self.next(len(left))
        self.assertCountEqual(attempts(messages), left)
        self.assertIn(expected["first_uid"], [each["uid"] for each in messages])
        self.answer(messages)
        self.assertEqual(self.show()["lag"], 0)

    def test_globs_and_settled_dead_letters_go_on(self):
        expected = json.loads((STORES / "settings-5/expected.json").read_text())
        self.start_with("settings-5")
        topics = self.json_lines(self.ok("topics", "--glob", "chat:*", "--json"))
        self.assertEqual({each["topic"]: each["retain_messages"] for each in topics}, expected["retain_messages"])
        waiting = self.json_lines(self.ok("group", "dead", "billing", "--json"))
        self.assertEqual([each["payload"] for each in waiting], expected["waiting"])
        self.assertEqual([each["payload"] for each in self.next()], expected["retried"])

    def test_a_setting_of_an_earlier_format_still_fixes_all_fields(self):
        self.start_with("format-3/stopped")
        config = self.stage.folder / "belfry.toml"
        self.ok("topic", "set", "notes.>", "--retain-messages", "1000")
        config.write_text(config.read_text() + '[[topics]]\nmatch = "notes.>"\nreplay = "memory"\nkeys = 7\n')
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start(config)
        wanted = {"replay": "disk", "keys": 0, "retain_age_ms": 7 * 86_400_000, "retain_messages": 1000}
        self.assertEqual(known(self.json_of("topic", "show", "notes.long"), wanted), wanted)


class Clusters(ClusterCase):
    def start_cluster(self):
        nodes = []
        for name in make_cluster.ZONES:
            folder = self.stage.folder / name
            nodes.append(self.start(name, *(node.peer for node in nodes), config=folder / "belfry.toml", sets=(
                f"node.data_dir={folder}/data", f"node.runtime_dir={folder}/run")))
        self.of(nodes[0], "wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")
        return nodes

    def assert_goes_on(self, node, expected):
        for topic, payloads in expected["messages"].items():
            self.assertEqual(self.of(node, "topic", "show", topic)[0]["replicas"], expected["replicas"][topic], topic)
            self.of(node, "pub", topic, "more", "--ack", "stored")
            found = [each["payload"] for each in self.of(node, "fetch", topic) if "payload" in each]
            self.assertEqual(found, [*payloads, "more"], topic)

    def test_a_cluster_with_zones_goes_on(self):
        for store in ("zones-1", "zones-2", "zones-3"):
            with self.subTest(store=store):
                self.setUp()
                shutil.unpack_archive(STORES / store / "nodes.tar.xz", self.stage.folder)
                nodes = self.start_cluster()
                zones = {each["node"]: each["zone"] for each in self.of(nodes[0], "cluster")}
                self.assertEqual(zones, make_cluster.ZONES)
                self.assert_goes_on(nodes[1], json.loads((self.stage.folder / "expected.json").read_text()))
                # The older releases did not record that a user asked for this single replica.
                warnings = str(self.of(nodes[1], "status")[0]["warnings"])
                self.assertEqual("notes.> has 1" in warnings, store != "zones-3", warnings)
                changed = str(self.of(nodes[1], "cluster", "replicas", "3"))
                self.assertEqual("notes.> has 1" in changed, store != "zones-3", changed)
                self.doCleanups()

    def start_early_cluster(self):
        nodes = self.start_cluster()
        for node in nodes:
            self.await_ready(node.server)
        return nodes

    def assert_has(self, node, expected):
        found = {each["topic"]: each for each in self.of(node, "topics")}
        for topic, wanted in expected.items():
            self.assertEqual(known(found[topic], wanted["shown"]), wanted["shown"], topic)
            self.assertEqual(known(self.of(node, "fetch", topic), wanted["messages"]), wanted["messages"], topic)

    def test_a_stopped_cluster_of_each_early_release_goes_on(self):
        for release in "0.1", "0.2", "0.3":
            with self.subTest(release=release):
                self.setUp()
                shutil.unpack_archive(STORES / f"cluster-{release}/nodes.tar.xz", self.stage.folder)
                expected = json.loads((self.stage.folder / "expected.json").read_text())
                nodes = self.start_early_cluster()
                self.assert_has(nodes[1], expected)
                if release == "0.3":
                    self.assertEqual(self.of(nodes[2], "get", "rooms.1", "owner")[0]["payload"], "latest")
                    jobs = self.of(nodes[2], "sub", "audit.>", "--group", "billing", "--count", "1")
                    self.assertEqual([each["payload"] for each in jobs if "payload" in each], ["salt for audit.eu"])
                for topic, wanted in expected.items():
                    self.of(nodes[2], "pub", topic, "more", "--ack", "stored")
                    shown = wanted["shown"]
                    wanted["messages"].append({"payload": "more", "epoch": shown["epoch"], "offset": shown["head"]})
                    shown["head"] += 1
                # A change of settings needs a majority that counts.
                self.of(nodes[0], "topic", "set", "later.>", "--replay", "disk")
                for node in nodes:
                    self.assertEqual(self.stage.end(node.process), 0)
                self.assert_has(self.start_early_cluster()[0], expected)
                self.doCleanups()

    def test_a_backup_with_the_state_of_groups_is_restored(self):
        backup = self.stage.folder / "backup"
        shutil.unpack_archive(STORES / "zones-3/backup.tar.xz", backup)
        self.assertTrue((backup / "topic-settings").read_text().startswith("belfry-topic-settings 6"))
        self.assertTrue((backup / "group-state").exists())
        self.ok("restore", backup, self.stage.folder / "data")
        self.start_broker("node.data_dir=data", "listen.peer=", config=self.stage.keep_topics("orders.>"))
        self.assertIn(b"salt", self.belfry("sub", "orders.>", "--group", "billing", "--count", "1").stdout)

    def test_a_restored_backup_gets_its_replicas_back(self):
        shutil.copytree(STORES / "restored-1", self.stage.folder / "a")
        self.assertTrue((self.stage.folder / "a/data/restored-settings").exists())
        for name in make_cluster.ZONES:
            make_cluster.configure(self.stage.folder / name, name)
        nodes = self.start_cluster()
        self.assert_goes_on(nodes[1], json.loads((STORES / "restored-1/expected.json").read_text()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
