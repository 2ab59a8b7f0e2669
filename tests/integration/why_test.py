#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry why gives each of its reasons, and the commands that list subscribers, holders and losses agree with it."""
import signal
import unittest

from cluster_test import ClusterCase
from library_clients import LANGUAGES, start_client, start_stuck_client, start_subscriber
from logins import login_of, users
from processes import eventually
from redis_case import RedisCase


class Asking:
    def why(self, client, topic, *words):
        done = self.belfry("why", client, topic, "--json", *words)
        (verdict,) = self.json_lines(done.stdout)
        self.assertEqual(done.returncode, 0 if verdict["reaches"] else 3, done)
        return verdict

    def await_reason(self, reason, *question):
        return eventually(reason, lambda: (verdict := self.why(*question))["reason"] == reason and verdict)


class OneNode(Asking, RedisCase):
    def begin(self, *sets, config=None):
        self.ports = self.start("a", "session.heartbeat=1s", *sets, config=config)
        self.server = self.environment["BELFRY_SERVER"] = f"127.0.0.1:{self.ports['grpc']}"

    def test_the_nearest_filter_comes_with_its_fix(self):
        self.begin()
        start_subscriber(self.stage, self.server, "web-1", "orders.>", "chat.*", "News.>")
        self.assertEqual([each["filter"] for each in self.why("web-1", "chat.eu")["matching"]], ["chat.*"])
        for topic, nearest, fix in (("chat.eu.lobby", "chat.*", "subscribe to chat.>"), ("news.1", "News.>", "case"),
                                    ("chat:1", "chat.*", "the glob chat:*")):
            verdict = self.why("web-1", topic)
            self.assertEqual((verdict["reason"], verdict["nearest"][0]["filter"]), ("no_subscription", nearest))
            self.assertIn(fix, verdict["fix"])
        self.assertCountEqual([each["filter"] for each in self.json_of("session", "show", "web-1")["filters"]],
                              ["orders.>", "chat.*", "News.>"])
        self.assertEqual(self.json_of("status")["messages_in"], 0, "nothing was published")

    def test_a_client_that_has_left_says_when_and_why(self):
        self.begin("session.grace=1s")
        self.assertIn("no node has or remembers", self.why("web-1", "a")["explanation"])
        for end, text in ((lambda program: program.kill(), "closed or broke"),
                          (lambda program: program.send_signal(signal.SIGSTOP), "(?i)heartbeat|silen")):
            program = start_subscriber(self.stage, self.server, "web-1", "a")
            self.addCleanup(program.kill)
            self.assertTrue(self.why("web-1", "a")["reaches"])
            end(program)
            self.assertRegex(self.await_reason("not_connected", "web-1", "a")["explanation"], text)
            eventually("its session ends", lambda: not self.ok("sessions", "--json"))
            verdict = self.why("web-1", "a")
            self.assertRegex(verdict["explanation"], text)
            self.assertGreaterEqual(verdict["disconnected_ms"], 1000)

    def test_a_redis_client_is_found_by_its_name(self):
        self.begin()
        self.subscriber(self.ports, "chat:*", patterns=["news:*"], client_name="worker-7")
        self.assertTrue(self.why("worker-7", "news:1")["reaches"])
        self.assertIn("PSUBSCRIBE", self.why("worker-7", "chat:1")["fix"])
        self.ok("session", "kick", self.json_of("session", "show", "worker-7")["session_id"])
        self.assertIn("KICKED", self.why("worker-7", "news:1")["explanation"])

    def test_drops_in_each_library_are_seen(self):
        self.begin()
        for language in LANGUAGES:
            start_stuck_client(self.stage, language, self.server, language, language)
            self.ok("pub", language, "x", "--count", "100")
            session = eventually("it reports", lambda name=language: (
                (each := self.json_of("sessions", "--client", name))["client_dropped"] or 0) >= 89 and each)
            self.assertEqual((session["slow"], session["dropped"]), (True, 0))
            self.assertIn(session["client_queued"] + session["client_dropped"], (99, 100), "one is in the handler")
            self.assertIn("handler is too slow", self.await_reason("dropping", language, language)["explanation"])
        # The command has the C++ library, and nobody reads its output.
        self.addCleanup(self.start_sub("cpp").kill)
        self.ok("wait", "--subscribers", "cpp=1")

        def drops():
            self.ok("pub", "cpp", "x" * 100_000, "--count", "50")
            sessions = self.json_lines(self.ok("sessions", "--slow", "--json"))
            return [each for each in sessions if "cpp" in each["library"] and each["client_dropped"]]
        self.assertGreater(eventually("it reports", drops)[0]["client_queued"], 0)
        self.assertGreater(self.metric(self.ports, "belfry_core_client_dropped_total"), 2 * 89)
        self.assertGreater(self.metric(self.ports, "belfry_core_client_queued_messages"), 0)

    def test_an_idle_library_reports_zero_and_another_client_nothing(self):
        self.begin()
        self.subscriber(self.ports, "a", client_name="redis")
        for language in LANGUAGES:
            start_client(self.stage, language, self.server, language, "")
            eventually("it reports", lambda name=language: self.json_of(
                "sessions", "--client", name)["client_queued"] == 0)
        self.assertIsNone(self.json_of("sessions", "--client", "redis")["client_dropped"])

    def test_drops_on_the_broker_are_a_reason(self):
        self.begin("session.heartbeat=10m", "slow.queue_messages=10")
        program = start_subscriber(self.stage, self.server, "web-1", "a")
        program.send_signal(signal.SIGSTOP)
        self.addCleanup(program.kill)
        eventually("it drops", lambda: self.ok("pub", "a", "x" * 100_000, "--count", "50")
                   and self.why("web-1", "a")["dropped"])
        self.assertIn("the broker has dropped", self.await_reason("dropping", "web-1", "a")["explanation"])

    def test_a_worker_gets_the_topics_of_its_group(self):
        self.begin(config=self.stage.keep_topics("orders.>"))
        start_client(self.stage, "node", self.server, "web-1", "await client.work('billing', 'orders.>', () => {});")
        self.assertIn("consumer group billing", self.await_reason(None, "web-1", "orders.eu")["explanation"])
        self.assertEqual([each["group"] for each in self.json_of("topic", "show", "orders.eu")["subscriptions"]],
                         ["billing"])

    def test_each_user_learns_what_its_permissions_allow(self):
        config = self.stage.folder / "belfry.toml"
        config.write_text(users(self.stage.folder, root={"operate": [">"], "administer": [">"]}, ops={"operate": [">"]},
                                ann={"subscribe": ["chat.>"], "deny_subscribe": ["chat.staff"]},
                                ben={"subscribe": ["chat.>"], "operate": ["chat.>"]}))
        self.begin(config=config)

        def of(user):
            (self.stage.folder / user).write_text(login_of(user).token)
            return "--token-file", str(self.stage.folder / user)
        for user in ("ann", "ben"):
            sub = self.start_sub("chat.lobby", *of(user))
            self.assertIn(b"subscribed", sub.stderr.readline() + sub.stderr.readline())
        self.assertIn("the rule chat.staff",
                      self.await_reason("permission", "ann", "chat.staff", *of("root"))["explanation"])
        self.assertNotIn("rule", self.await_reason("permission", "ann", "chat.staff", *of("ops"))["explanation"])
        self.assertIn("that you may see", self.await_reason("unknown", "ann", "chat.lobby", *of("ben"))["explanation"])
        self.assertTrue(self.why("ben", "chat.lobby", *of("ben"))["reaches"])
        for words in (("why", "ben", "news"), ("subscriptions", "news")):
            self.assertIn("PERMISSION_DENIED", self.belfry(*words, *of("ben")).stderr.decode())
        for user, seen in (("ops", ["ann", "ben"]), ("ben", ["ben"])):
            for words in (("subscriptions",), ("subscriptions", "chat.lobby"), ("sessions",)):
                listed = self.json_lines(self.ok(*words, "--json", *of(user)))
                self.assertCountEqual([each["principal"] for each in listed], seen, words)
        self.assertEqual(self.ok("subscriptions", "--client", "ann", "--json", *of("ben")), "")
        self.assertEqual(self.belfry("session", "show", "ann", *of("ben")).returncode, 1)

    def test_a_worker_of_a_group_that_its_user_may_not_inspect_is_reached(self):
        config = self.stage.keep_topics("orders.>")
        config.write_text(users(self.stage.folder, shop={
            "publish": ["belfry.group.billing"], **dict.fromkeys(("subscribe", "read", "operate"), ["orders.>"])
        }) + config.read_text())
        self.begin(config=config)
        token = self.environment["BELFRY_TOKEN_FILE"] = str(self.stage.folder / "token")
        (self.stage.folder / "token").write_text(login_of("shop").token)
        self.start_sub("orders.>", "--group", "billing", "--token-file", token)
        self.assertNotIn("billing", self.await_reason(None, "shop", "orders.eu")["explanation"])


class Cluster(Asking, ClusterCase):
    def test_any_node_answers_for_all_and_names_those_that_are_missing(self):
        a, b, c = self.join("a", "b", "c")
        self.environment["BELFRY_SERVER"] = a.server
        start_subscriber(self.stage, b.server, "web-b", "chat.*")
        start_subscriber(self.stage, c.server, "web-c", "chat.1")
        shown = self.json_of("topic", "show", "chat.1")
        self.assertEqual([(each["client_id"], each["filter"], each["node"])
                          for each in sorted(shown["subscriptions"], key=lambda each: each["node"])],
                         [("web-b", "chat.*", "b"), ("web-c", "chat.1", "c")])
        self.assertTrue(shown["subscriptions_complete"])
        self.assertEqual((self.why("web-c", "chat.1")["reaches"], self.why("web-c", "chat.1")["node"]), (True, "c"))
        self.assertCountEqual([each["node"] for each in self.json_of("disk")["nodes"]], "abc")
        eventually("top lists both sessions", lambda: len(
            self.json_of("top", "--cluster", "--count", "1", "--interval", "1s")["sessions"]) == 2)

        for node in (b, c):
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        c.process.send_signal(signal.SIGSTOP)
        self.await_states(a, a="self", b="up", c="down")
        verdict = self.why("web-c", "chat.1")
        self.assertEqual((verdict["reason"], verdict["missing_nodes"][0]["node"]), ("unknown", "c"))
        self.assertFalse(self.json_of("topic", "show", "chat.1")["subscriptions_complete"])
        for words in ("subscriptions", "rules", "disk"):
            self.assertIn(b"node c", self.belfry(words).stderr, words)
        self.assertTrue(self.why("web-b", "chat.1")["reaches"], "one node of three has probably stopped")

        start_subscriber(self.stage, a.server, "web-a", "chat.1")
        b.process.send_signal(signal.SIGSTOP)
        self.await_states(a, a="self", b="down", c="down")
        self.assertIn("no link with nodes b, c", self.await_reason("cut_off", "web-a", "chat.1")["explanation"])

    def test_members_and_leases_name_their_holders_on_other_nodes(self):
        a = self.start("a", sets=("cluster.nodes=a", f"node.data_dir={self.stage.folder}/a"))
        b = self.start("b", a.peer, sets=("cluster.nodes=a", f"node.data_dir={self.stage.folder}/b"))
        self.await_ready(b.server)
        self.environment["BELFRY_SERVER"] = a.server
        eventually("it is set", lambda: self.belfry(
            "topic", "set", "jobs", "--replay", "disk", "--keys", "1000").returncode == 0)
        start_client(self.stage, "node", b.server, "web-b", """
            await client.acquire('jobs', 'nightly');
            await Promise.all(Array.from({ length: 300 }, (_, n) => client.join('jobs', `m${n}`, 'x')));""")
        members = self.of(a, "members", "jobs")
        self.assertEqual(len(members), 301)
        for entry in (*members, self.json_of("get", "jobs", "nightly")):
            self.assertEqual([(each["client_id"], each["node"]) for each in entry["holders"]], [("web-b", "b")])
        self.assertNotIn("held by", self.ok("members", "jobs"), "a script's lines stay as they are")


if __name__ == "__main__":
    unittest.main(verbosity=2)
