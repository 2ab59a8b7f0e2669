#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What an operator on call looks at and changes: observers, pending messages, publishers and sizes."""
import json
import unittest
import urllib.error
import urllib.request

from cluster_test import ClusterCase
from library_clients import start_client, start_stuck_client
from logins import login_of, users
from processes import PATIENCE, eventually
from redis_case import RedisCase

REJECTS_TORN = """await client.work('billing', 'orders.>', job => {
  if (job.text() === 'torn') throw new Error('the total is missing');
}, { maxAttempts: 0, orderByKey: true, backoff: '1h' });"""


class OneNode(RedisCase):
    def begin(self, *sets, config=None):
        self.ports = self.start("a", "session.heartbeat=1s", "store.ballast=0B", *sets, config=config)
        self.server = self.environment["BELFRY_SERVER"] = f"127.0.0.1:{self.ports['grpc']}"

    def rows(self, *words):
        return self.json_lines(self.ok(*words, "--json"))

    def with_users(self, *sets, **rights):
        config = self.stage.keep_topics("orders.>", keys=1)
        config.write_text(users(self.stage.folder, **rights) + config.read_text())
        self.begin(*sets, config=config)

    def of(self, user):
        (self.stage.folder / user).write_text(login_of(user).token)
        return "--token-file", str(self.stage.folder / user)


class Observers(OneNode):
    def test_an_observer_receives_messages_and_is_no_recipient(self):
        self.begin()
        observer = self.start_sub("load", "--observe", "--raw", "--count", "2")
        (listed,) = eventually("it subscribes", lambda: self.rows("subscriptions"))
        self.assertTrue(listed["observer"])
        self.assertEqual(self.belfry("request", "load", "first").stderr.replace(b"load", b"none"),
                         self.belfry("request", "none", "x").stderr)
        redis = self.client(self.ports)
        self.assertEqual((redis.pubsub_numsub("load"), redis.pubsub_channels()), ([(b"load", 0)], []))
        self.assertEqual(redis.publish("load", "second"), 0)
        self.assertEqual(observer.communicate(timeout=PATIENCE)[0], b"first\nsecond\n")

    def test_the_count_stays_right_when_an_observer_dies(self):
        self.begin("session.grace=1s")
        self.subscriber(self.ports, "load")
        observer = self.start_sub("load", "--observe")
        eventually("it subscribes", lambda: len(self.rows("subscriptions")) == 2)
        observer.kill()
        eventually("its session ends", lambda: len(self.rows("subscriptions")) == 1)
        self.assertEqual(self.json_of("topic", "show", "load")["subscribers"], 1)


class PendingMessages(OneNode):
    def pending(self, *words):
        return [(each["offset"], each["state"], each["attempts"])
                for each in self.rows("group", "pending", "billing", *words)]

    def await_pending(self, *wanted):
        eventually(f"{wanted} are pending", lambda: self.pending() == list(wanted))

    def test_a_stuck_message_is_listed_redelivered_and_given_up(self):
        self.begin(config=self.stage.keep_topics("orders.>"))
        for payload in ("good", "torn", "behind", "last"):
            self.ok("pub", "orders.eu", payload, "--key", "zed", "--ack", "stored")
        start_client(self.stage, "node", self.server, "web-1", REJECTS_TORN)
        for attempts in (1, 2, 3):
            self.await_pending((1, "backoff", attempts), (2, "blocked", 0), (3, "blocked", 0))
            self.assertEqual(self.json_of("group", "show", "billing")["stuck"], attempts // 3)
            if attempts < 3:
                self.ok("group", "redeliver", "billing", "orders.eu", "1")
        first = self.json_of("group", "pending", "billing", "--limit", "1")
        self.assertEqual([first[name] for name in ("topic", "key", "worker", "last_error", "stuck")],
                         ["orders.eu", "zed", "web-1", "the total is missing", True])
        self.assertGreater(first["next_attempt_ms"], 60_000)
        self.assertEqual(self.pending("--key", "other"), [])
        eventually("the list of groups says so", lambda: b"1 stuck message" in self.belfry("groups").stderr)
        self.assertIn("earlier one", self.fails(1, "group", "redeliver", "billing", "orders.eu", "2"))
        for topic, offset in (("orders.eu", "0"), ("orders.us", "1")):
            self.assertIn("not pending", self.fails(1, "group", "give-up", "billing", topic, offset))

        self.ok("group", "give-up", "billing", "orders.eu", "2")
        self.assertEqual(self.pending(), [(1, "backoff", 3), (3, "blocked", 0)], "the key stays blocked")
        self.ok("group", "give-up", "billing", "orders.eu", first["id"])
        letters = self.rows("group", "dead", "billing")
        self.assertEqual([each["payload"] for each in letters], ["behind", "torn"])
        self.assertIn("the total is missing", letters[1]["reason"])
        self.await_pending()

    def test_a_retried_dead_letter_has_no_offset_in_its_topic(self):
        self.begin(config=self.stage.keep_topics("orders.>"))
        for payload in ("good", "torn"):
            self.ok("pub", "orders.eu", payload, "--ack", "stored")
        start_client(self.stage, "node", self.server, "web-1", REJECTS_TORN)
        self.await_pending((1, "backoff", 1))
        self.ok("group", "give-up", "billing", "orders.eu", "1")
        self.ok("group", "retry", "billing")
        self.await_pending((None, "backoff", 1))
        letter = self.json_of("group", "pending", "billing")["id"]
        self.assertIn(letter, self.ok("group", "give-up", "billing", "orders.eu", letter))

    def test_the_list_of_groups_tells_of_a_problem(self):
        self.begin(config=self.stage.keep_topics("orders.>"))
        self.ok("topic", "set", "graves", "--replay", "memory")
        self.ok("group", "set", "billing", "--filter", "orders.>", "--dead-letter", "graves", "--max-attempts", "1")
        self.ok("topic", "set", "graves", "--replay", "none", "--yes")
        self.ok("pub", "orders.eu", "torn", "--ack", "stored")
        start_client(self.stage, "node", self.server, "web-1",
                     "await client.work('billing', 'orders.>', () => { throw new Error('no'); });")
        problem = eventually("it has a problem", lambda: self.json_of("group", "show", "billing")["problem"])
        eventually("the list says so", lambda: problem.encode() in self.belfry("groups").stderr)

    def test_a_restart_keeps_the_attempts_and_a_message_can_be_given_up_without_workers(self):
        config = self.stage.keep_topics("orders.>")
        self.begin(config=config)
        self.ok("pub", "orders.eu", "torn", "--ack", "stored")
        worker = start_client(self.stage, "node", self.server, "web-1", REJECTS_TORN)
        self.await_pending((0, "backoff", 1))
        worker.kill()
        self.assertEqual(self.stage.end(self.broker), 0)
        self.begin(config=config)
        self.await_pending((0, "backoff", 1))
        self.ok("group", "give-up", "billing", "orders.eu", "0")
        self.assertEqual(self.json_of("group", "dead", "billing")["payload"], "torn")

    def test_a_loss_shows_in_the_list_of_groups(self):
        self.begin(config=self.stage.keep_topics("orders.>", "memory", retain_messages=10))
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.assertFalse(self.json_of("group", "show", "billing")["recent_loss"])
        self.ok("pub", "orders.eu", "x", "--count", "50", "--ack", "stored")
        eventually("it is counted", lambda: any(each["recent_loss"] and each["lost"] for each in self.rows("groups")))
        self.assertRegex(self.ok("groups"), r"STUCK +LOST")

    def test_keys_and_errors_need_a_workers_permissions_and_changes_administer(self):
        self.with_users(root=dict.fromkeys(("administer", "publish", "subscribe", "read"), [">"]),
                        ops={"operate": [">"]},
                        dev={"operate": [">"], "subscribe": ["orders.>"], "read": ["orders.>"]})
        self.ok("group", "set", "billing", "--filter", "orders.>", *self.of("root"))
        self.ok("pub", "orders.eu", "x", "--ack", "stored", *self.of("root"))
        eventually("it is listed", lambda: self.pending(*self.of("dev")) == [(0, "ready", 0)])
        for user, words in (("ops", ("pending", "billing")), ("dev", ("give-up", "billing", "orders.eu", "0"))):
            self.assertIn(b"PERMISSION_DENIED", self.belfry("group", *words, *self.of(user)).stderr)


class Publishers(OneNode):
    def test_the_busiest_publisher_of_a_topic_is_named_whatever_its_protocol(self):
        self.begin("listen.web=127.0.0.1:0")
        self.assertEqual(self.rows("publishers", "chat"), [], "from now on they are counted")
        start_client(self.stage, "node", self.server, "web-1", """
            for (let n = 0; n < 500; ++n) await client.publish(n < 5 ? 'chat' : 'other', '0123456789');""")
        for _ in range(2):
            redis = self.client(self.ports, client_name="bot")
            for _ in range(50):
                redis.publish("chat", "x")
        for _ in range(10):
            urllib.request.urlopen(f"http://127.0.0.1:{self.ports['web']}/publish?topic=chat", b"x", PATIENCE).close()
        self.assertCountEqual([(each["client_id"], each["messages"]) for each in self.rows("publishers", "chat")],
                              [("bot", 100), ("http", 10), ("web-1", 5)])
        self.assertEqual(self.json_of("publishers", "--client", "web-1")["messages"], 500)
        self.assertEqual(self.json_of("sessions", "--client", "web-1")["publishes"]["bytes"], 5000)

    def test_a_client_that_connects_for_each_publish_is_one_publisher(self):
        self.begin("io.threads=1")
        self.rows("publishers", "chat")
        for _ in range(5):
            start_client(self.stage, "node", self.server, "cron",
                         "await client.publish('chat', 'x'); await client.close();")
        for topic in ((), ("chat",)):
            eventually("its sessions add up", lambda: [(each["client_id"], each["messages"])
                                                       for each in self.rows("publishers", *topic)] == [("cron", 5)])

    def test_a_refusal_by_the_mercure_hub_is_recorded(self):
        self.with_users("listen.web=127.0.0.1:0", ops={"operate": [">"]}, ann={"publish": ["orders.>"]})
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports['web']}/.well-known/mercure", b"topic=news",
                                         {"Authorization": f"Bearer {login_of('ann').token}"})
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            urllib.request.urlopen(request, timeout=PATIENCE)
        self.assertRegex(self.belfry("why", "ann", "news", *self.of("ops")).stdout, b"reason +PERMISSION_DENIED")

    def test_a_flood_shows_in_its_topic_and_in_the_sessions(self):
        self.begin()
        for name, pause in (("calm", 100), ("flood", 1)):
            start_client(self.stage, "node", self.server, name,
                         f"setInterval(() => client.publish('chat', 'x').catch(() => {{}}), {pause});")
        shown = eventually("the topic is busy", lambda: self.json_of("topic", "show", "chat")["publishers"])
        self.assertEqual(shown[0]["client_id"], "flood")
        self.assertEqual(self.json_of("sessions", "--sort", "rate", "--limit", "1")["client_id"], "flood")
        self.assertEqual(self.json_of("sessions", "--sort", "name", "--limit", "1")["client_id"], "calm")

    def test_why_explains_a_refusal_by_the_node_or_by_the_log_to_those_who_may_see_it(self):
        self.with_users(ops={"operate": [">"]}, ann={"publish": ["orders.>"], "operate": ["orders.>"]},
                        ben={"operate": [">"], "deny_operate": ["secret"]})
        self.ok("put", "orders.eu", "a", "1", *self.of("ann"))
        self.assertEqual(self.belfry("put", "orders.eu", "a", "2", "--if-absent", *self.of("ann")).returncode, 1)
        self.assertNotIn(b"refused:", self.belfry("why", "ann", "orders.eu", *self.of("ops")).stdout)
        for words, error in ((("pub", "news", "x"), "PERMISSION_DENIED"),
                             (("put", "orders.eu", "b", "1"), "TOO_MANY_KEYS")):
            self.assertNotEqual(self.belfry(*words, *self.of("ann")).returncode, 0)
            said = self.belfry("why", "ann", words[1], *self.of("ops")).stdout.decode()
            self.assertRegex(said, f"^refused: a publish of .* to {words[1]}, .*\nreason +{error}")
        self.assertEqual(sum(each["refused"] for each in self.rows("publishers", *self.of("ann"))), 2)
        self.assertEqual(self.rows("publishers", *self.of("ben")), [])
        self.assertNotIn(b"refused:", self.belfry("why", "ann", "news", *self.of("ben")).stdout)


class Overview(OneNode):
    def test_a_restricted_user_counts_only_its_own_slow_sessions(self):
        self.with_users(default=dict.fromkeys(("subscribe", "publish"), [">"]), ops={"operate": [">"]},
                        ann={"operate": ["chat.>"]})
        start_stuck_client(self.stage, "node", self.server, "web-1", "ticks")
        self.ok("pub", "ticks", "x", "--count", "100")

        def slow(user):
            request = urllib.request.Request(f"http://127.0.0.1:{self.ports['http']}/status.json?cluster",
                                             headers={"Authorization": f"Bearer {login_of(user).token}"})
            with urllib.request.urlopen(request, timeout=PATIENCE) as response:
                status = json.load(response)
            return status["slow_sessions_total"], status["restricted"], status["slow_users"]
        eventually("the session is slow", lambda: slow("ops") == (1, False, []))
        self.assertEqual(slow("ann"), (0, True, []))


class Sizes(OneNode):
    def test_entries_and_logs_that_are_not_served_count(self):
        self.begin(config=self.stage.keep_topics(">", keys=100, retain_messages=1))
        for key in range(10):
            self.ok("put", "carts", str(key), "x" * 50_000)
        self.ok("pub", "trace", "x" * 100_000, "--ack", "stored")
        self.assertEqual(self.stage.end(self.broker), 0)
        self.begin(config=self.stage.keep_topics("carts", keys=100, retain_messages=1))
        carts, trace = self.rows("topics", "--sort", "size")
        self.assertAlmostEqual(carts["entry_bytes"], 500_000, delta=1000)
        self.assertEqual(carts["total_bytes"], carts["bytes"] + carts["entry_bytes"])
        self.assertEqual((trace["topic"], trace["bytes"]), ("trace", None))
        self.assertGreater(trace["unserved_bytes"], 100_000)
        disk = self.json_of("disk")
        self.assertEqual((disk["entry_bytes"], disk["unserved_bytes"]), (carts["entry_bytes"], trace["unserved_bytes"]))
        self.assertRegex(self.ok("disk"), "unserved .* of trace")
        self.assertIn("not served", self.ok("topic", "show", "trace"))
        self.ok("topic", "delete", "*", "--yes")
        self.assertEqual((self.rows("topics"), self.json_of("disk")["total_bytes"]), ([], 0))

    def test_a_node_without_a_data_directory_reports_its_free_space(self):
        self.begin(f"node.data_dir={self.stage.folder}/not/made")
        self.assertGreater(self.json_of("disk")["nodes"][0]["free_bytes"], 0)

    def test_a_wildcard_of_another_broker_draws_a_warning(self):
        self.begin(config=self.stage.keep_topics("other"))
        for topic, warns in (("orders.#", True), ("sales*", True), ("a.+.b", True), ("orders.>", False)):
            done = self.belfry("topic", "set", topic, "--replay", "memory")
            self.assertEqual((done.returncode, b"# " + topic.encode() in done.stderr), (0, warns), done)


class Cluster(ClusterCase):
    def test_any_node_answers_for_the_groups_publishers_and_entries_of_the_others(self):
        a = self.start("a", sets=("cluster.nodes=a", f"node.data_dir={self.stage.folder}/a"))
        b = self.start("b", a.peer, sets=("cluster.nodes=a", f"node.data_dir={self.stage.folder}/b"))
        self.await_ready(b.server)
        self.environment["BELFRY_SERVER"] = b.server
        eventually("it is set", lambda: self.belfry(
            "topic", "set", "orders.>", "--replay", "disk", "--keys", "1").returncode == 0)
        observer = self.start_sub("orders.>", "--observe", "--raw", "--count", "1")
        eventually("it subscribes", lambda: [each for each in self.of(a, "subscriptions") if not each["pending"]])
        self.assertEqual(self.of(a, "pub", "orders.eu", "torn", "--ack", "stored")[0]["subscribers"], 0)
        self.assertEqual(observer.communicate(timeout=PATIENCE)[0], b"torn\n")
        self.assertGreater(self.json_of("topic", "show", "orders.eu")["entry_bytes"], 4)

        self.assertNotEqual(self.belfry("put", "orders.eu", "second", "x").returncode, 0)
        refused = [each for each in self.of(a, "publishers") if each["refused"]]
        self.assertEqual([(each["node"], each["last_refusal"]["topic"]) for each in refused], [("b", "orders.eu")])

        start_client(self.stage, "node", b.server, "web-1", REJECTS_TORN)
        eventually("it has failed", lambda: [each for each in self.of(b, "group", "pending", "billing")
                                             if each["last_error"]])
        self.ok("group", "give-up", "billing", "orders.eu", "0")
        self.assertEqual(self.json_of("group", "dead", "billing")["payload"], "torn")


if __name__ == "__main__":
    unittest.main(verbosity=2)
