#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Idempotency keys through the command, HTTP and plain gRPC, and across a restart, a restore and a failover."""
import json
import shutil
import unittest

from admin_service_test import broker_pb2
from command_case import CommandCase
from logins import table
from processes import ROOT, eventually
from shards_case import ShardsCase, is_ok
from web_case import WebCase

TOPICS = table("topics", match="log.>", replay="disk", keys=100) + table("topics", match="memory.>", replay="memory")
NO_IDEMPOTENCY = 45


class Command(CommandCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(TOPICS)
        self.start_broker(config=self.config)

    def publish(self, payload, key):
        result = self.json_of("pub", "log.a", payload, "--idempotency-key", key)
        self.assertTrue(result["idempotent"])
        return result["offset"], result["duplicate"]

    def test_a_repeat_is_a_duplicate_and_other_content_an_error(self):
        self.assertEqual([self.publish("tea", "k") for _ in range(2)], [(0, False), (0, True)])
        self.assertIn("duplicate", self.ok("pub", "log.a", "tea", "--idempotency-key", "k"))
        self.assertIn("already used", self.fails(1, "pub", "log.a", "coffee", "--idempotency-key", "k"))
        self.assertIn("persistent", self.fails(1, "pub", "live", "tea", "--idempotency-key", "k"))
        self.assertIn("256", self.fails(1, "pub", "log.a", "tea", "--idempotency-key", "k" * 257))
        self.fails(2, "pub", "log.a", "tea", "--idempotency-key", "")
        self.assertEqual([self.ok("put", "log.b", "n", "--add", "2", "--idempotency-key", key) for key in "klk"],
                         ["2\n", "4\n", "2\n"])

    def test_an_import_of_lines_can_be_run_again(self):
        words = ("pub", "log.a", "--lines", "--idempotency-key", "import")
        self.ok(*words, stdin=b"a\na\n")
        self.assertIn("3 ok (2 already stored)", self.ok(*words, stdin=b"a\na\nb\n"))
        self.assertEqual(self.ok("fetch", "log.a", "--raw"), "a\na\nb\n")
        self.assertIn("2 ok (1 already stored)", self.ok(*words, stdin=b"b\nc\n"))
        self.assertEqual(self.publish("a", "import:1"), (4, False))

    def test_keys_return_with_a_restored_topic(self):
        self.publish("tea", "k")
        increment = ("put", "log.a", "n", "--add", "2", "--idempotency-key", "l")
        self.ok(*increment)
        lines = ("pub", "log.a", "--lines", "--idempotency-key", "import")
        self.ok(*lines, stdin=b"a\na\n")
        backup = self.stage.folder / "backup"
        self.ok("backup", backup)
        self.ok("topic", "delete", "log.a", "--yes")
        self.ok("restore", backup, "--topic", "log.a")
        self.assertEqual((self.publish("tea", "k"), self.ok(*increment)), ((0, True), "2\n"))
        self.assertIn("2 already stored", self.ok(*lines, stdin=b"a\na\n"))
        self.assertIn("already used", self.fails(1, "pub", "log.a", "coffee", "--idempotency-key", "k"))
        self.assertEqual(self.json_of("topic", "show", "log.a")["head"], 4)

    def test_keys_return_with_their_messages_after_a_kill_and_a_restore(self):
        self.publish("tea", "k")
        backup, restored = self.stage.folder / "backup", self.stage.folder / "restored"
        self.ok("backup", str(backup))
        self.publish("cake", "l")
        self.broker.kill()
        self.broker.wait()
        self.start_broker(config=self.config)
        self.assertEqual([self.publish("tea", "k"), self.publish("cake", "l")], [(0, True), (1, True)])
        self.stage.end(self.broker)
        self.ok("restore", str(backup), str(restored))
        self.start_broker(f"node.data_dir={restored}", config=self.config)
        self.assertEqual([self.publish("tea", "k"), self.publish("cake", "l")], [(0, True), (1, False)])


class StoredKeys(CommandCase):
    def start_with(self, sample):
        store = ROOT / "tests/integration/stores" / sample
        shutil.copytree(store, self.stage.folder, dirs_exist_ok=True)
        self.start_broker("listen.web=", config="belfry.toml")
        for words, first in json.loads((store / "expected.json").read_text())["publishes"]:
            again = self.json_of(*words)
            self.assertEqual((again["duplicate"], again["offset"], again.get("sum")),
                             (True, first["offset"], first.get("sum")))

    def test_the_keys_of_the_first_sample_are_honoured(self):
        self.start_with("idempotency-1")

    def test_derived_and_chosen_keys_are_honoured(self):
        self.start_with("idempotency-2")
        lines = ("pub", "shop.orders", "--lines", "--idempotency-key")
        self.assertIn("3 ok (2 already stored)", self.ok(*lines, "import", stdin=b"salt\n" * 3))
        self.assertNotIn("already", self.ok(*lines, "chosen", stdin=b"tea\n"))


class Http(WebCase):
    def setUp(self):
        super().setUp()
        config = self.stage.folder / "belfry.toml"
        config.write_text(TOPICS)
        self.start_broker(config)

    def post(self, target, body, **headers):
        status, text, _ = self.ask("POST", target, body, **headers)
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def test_the_header_the_parameter_and_the_field_name_the_same_key(self):
        first = self.post("/publish?topic=log.a", "tea", Idempotency_Key="k")
        self.assertEqual((first["idempotent"], first["duplicate"]), (True, False))
        for again in (self.post("/publish?topic=log.a&ack=stored", "tea", Idempotency_Key='"k"'),
                      self.post("/publish?topic=log.a&idempotency_key=k", "tea", Idempotency_Key="other"),
                      self.post("/publish", '{"topic": "log.a", "payload": "tea", "idempotency_key": "k"}'),
                      self.post("/publish", "topic=log.a&payload=tea&idempotency_key=k",
                                Content_Type="application/x-www-form-urlencoded")):
            self.assertEqual(again, {**first, "duplicate": True})
        self.assertEqual(self.ask("POST", "/publish?topic=log.a", "coffee", Idempotency_Key="k")[0], 422)
        self.assertEqual(self.ask("POST", "/publish?topic=log.a&idempotency_key=", "tea")[0], 400)
        self.assertNotIn("idempotent", self.post("/publish?topic=log.a", "tea"))

    def test_each_message_of_an_array_has_a_key_of_its_own(self):
        body = json.dumps([{"topic": topic, "payload": "tea"} for topic in ("log.a", "log.a", "live")])
        results = [self.post("/publish", body, Idempotency_Key="k") for _ in range(2)]
        self.assertEqual([[(each["idempotent"], each["duplicate"]) for each in result] for result in results],
                         [[(True, False), (True, False), (False, False)], [(True, True), (True, True), (False, False)]])

    def test_any_part_of_an_array_can_be_sent_again(self):
        def duplicates(*payloads):
            body = json.dumps([{"topic": "log.a", "payload": payload} for payload in payloads])
            return [each["duplicate"] for each in self.post("/publish", body, Idempotency_Key="k")]
        self.assertEqual(duplicates("a", "b", "c"), [False] * 3)
        self.assertEqual(duplicates("c", "b", "b"), [True, True, False])
        self.assertTrue(self.post("/publish?topic=log.a", "c", Idempotency_Key="k")["duplicate"])
        self.assertFalse(self.post("/publish?topic=log.a", "a", Idempotency_Key="k:1")["duplicate"])

    def test_an_empty_key_is_an_error(self):
        for key in ("", '""'):
            self.assertEqual(self.ask("POST", "/publish?topic=log.a", "tea", Idempotency_Key=key)[0], 400)
        for body in ('{"topic": "log.a", "idempotency_key": ""}', '[{"topic": "log.a", "idempotency_key": ""}]'):
            self.assertEqual(self.ask("POST", "/publish", body)[0], 400, body)

    def test_only_the_header_is_ignored_where_keys_cannot_be_honoured(self):
        for topic in ("live", "memory.a"):
            for payload in ("tea", "coffee"):
                self.assertFalse(self.post(f"/publish?topic={topic}", payload, Idempotency_Key="k" * 300)["idempotent"])
            status, text, _ = self.ask("POST", f"/publish?topic={topic}&idempotency_key=k", "tea")
            self.assertEqual((status, text.split(":")[0]), (400, "NO_IDEMPOTENCY"))


class Cluster(ShardsCase):
    def test_any_node_knows_a_key_after_its_leader_is_killed(self):
        self.config.write_text(TOPICS + table("topics", match="single.>", replay="disk", replicas=1)
                               + table("topics", match="fleeting.>", replay="memory", replicas=1))
        self.begin_cluster()

        def stored(node, topic):
            message = broker_pb2.Publish(topic=topic, payload=b"tea", idempotency_key="k")
            outcome = eventually("it is stored", lambda: next(filter(is_ok, self.publish(node, message)), None))
            self.assertTrue(outcome.idempotent)
            return outcome.position.offset, outcome.duplicate
        for topic in ("log.a", "single.a"):
            self.assertEqual([stored(node, topic) for node in "abc"][1:], [(0, True)] * 2)
        for node in "abc":
            outcomes = self.publish(node, *(broker_pb2.Publish(topic=topic, idempotency_key="k")
                                            for topic in ("live", "memory.a", "fleeting.a")))
            self.assertEqual([each.error.code for each in outcomes], [NO_IDEMPOTENCY] * 3)
        leader = self.leader("log.a")
        self.kill(leader)
        self.assertEqual([stored(node, "log.a") for node in "abc" if node != leader], [(0, True)] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
