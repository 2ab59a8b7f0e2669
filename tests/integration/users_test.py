#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Users and their rights: two teams on one broker, by the command, as clients of Redis and over HTTP."""
import base64
import os
import pathlib
import pty
import re
import signal
import subprocess
import termios
import unittest
import urllib.error
import urllib.request

import redis

from processes import BIN, PATIENCE, eventually
from redis_case import WRONG_PASSWORD, RedisCase

ROOT = pathlib.Path(__file__).parents[2]


class Users(RedisCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "users.toml"
        text = (ROOT / "conf/examples/users.toml").read_text()
        self.config.write_text(text.replace("conf/examples/", f"{ROOT}/conf/examples/"))
        self.password = self.stage.folder / "password"
        self.password.write_text("example\n")
        self.ports = self.start("a", config=self.config)
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{self.ports['grpc']}"

    def as_user(self, user):
        return ["--user", user, "--password-file", str(self.password)]

    def reload(self, old, new):
        text = self.config.read_text()
        self.assertIn(old, text)
        self.config.write_text(text.replace(old, new, 1))
        self.broker.send_signal(signal.SIGHUP)

    def test_each_team_has_its_topics(self):
        self.ok("pub", "rooms.1", "hi", *self.as_user("chat"))
        for words, why in ((["pub", "orders.eu", "hi"], "chat may not publish orders.eu"),
                           (["pub", "rooms.staff", "hi"], "chat may not publish rooms.staff"),
                           (["pub", "try.shop.1", "hi"], "chat may not publish try.shop.1"),
                           (["topic", "delete", "orders.eu", "--yes"], "chat may not administer"),
                           (["fetch", "orders.eu"], "chat may not read orders.eu"),
                           (["put", "orders.eu", "a", "1"], "chat may not publish orders.eu"),
                           (["get", "orders.eu", "a"], "chat may not read orders.eu"),
                           (["sub", "orders.>"], "refused orders.>"),
                           (["bench", "latency"], "rejected the topic belfry.bench."),
                           (["backup", "copy"], "chat may not administer")):
            with self.subTest(words):
                self.assertIn(why, self.belfry(*words, *self.as_user("chat")).stderr.decode())
        self.ok("pub", "try.chat.1", "hi", *self.as_user("chat"))
        self.ok("pub", "orders.eu", "hi", *self.as_user("shop"))
        names = [topic["topic"] for topic in self.json_lines(self.ok("topics", "--json", *self.as_user("chat")))]
        self.assertEqual(names, ["rooms.1"])
        self.assertEqual(self.belfry("topics", *self.as_user("chat")).stderr, b"", "nothing about what it may not see")

    def test_who_may_do_what(self):
        chat = self.as_user("chat")
        self.assertRegex(self.ok("whoami", *chat), r"^user +chat, by password\npublish +rooms\.> \(user chat\)\n")
        rights = self.json_of("whoami", *chat)["rights"]
        self.assertIn({"pattern": "rooms.staff", "deny": True, "from": "user chat"}, rights["publish"])
        self.assertEqual(self.ok("can", "publish", "rooms.1", *chat), "chat may publish rooms.1: rooms.> (user chat)\n")
        for topic, why in (("rooms.staff", "rooms.staff is denied (user chat)"), ("orders.eu", "no rule allows it")):
            done = self.belfry("can", "publish", topic, *chat)
            self.assertEqual((done.returncode, done.stdout.decode()), (3, f"chat may not publish {topic}: {why}\n"))
        self.assertIn("PERMISSION_DENIED", self.fails(1, "can", "shop", "read", "orders.>", *chat))
        operator = self.as_user("operator")
        self.assertTrue(self.json_of("can", "shop", "read", "orders.>", *operator)["allowed"])
        self.assertIn("nobody", self.fails(1, "can", "nobody", "read", "a", *operator))

    def test_the_terminal_is_asked_for_the_password(self):
        terminal, own = pty.openpty()
        self.addCleanup(os.close, terminal)
        command = subprocess.Popen(["setsid", "--ctty", BIN / "belfry", "whoami", "--user", "chat"], stdin=own,
                                   stdout=own, stderr=own, env=self.environment)
        os.close(own)
        shown = b""
        while b"chat: " not in shown:
            shown += os.read(terminal, 1024)
        # What is typed before the terminal is made blind is thrown away.
        eventually("it is not shown", lambda: not termios.tcgetattr(terminal)[3] & termios.ECHO)
        os.write(terminal, b"example\n")
        while b"by password" not in shown:
            shown += os.read(terminal, 1024)
        self.assertNotIn(b"example", shown)
        self.assertEqual(command.wait(PATIENCE), 0)

    def test_who_is_nobody_is_refused(self):
        self.assertIn("UNAUTHENTICATED", self.fails(1, "topics"))
        self.password.write_text("wrong")
        self.assertIn("UNAUTHENTICATED", self.fails(1, "topics", *self.as_user("chat")))

    def test_redis_clients(self):
        chat = self.client(self.ports, username="chat", password="example")
        listener = self.subscriber(self.ports, "rooms.1", username="chat", password="example")
        self.assertEqual(chat.publish("rooms.1", "hi"), 1)
        self.assertEqual(self.next(listener)["data"], b"hi")
        denied = "this user has no permissions to access one of the channels used as arguments"
        for command in (["publish", "orders.eu", "hi"], ["subscribe", "rooms.1", "orders.eu"], ["psubscribe", "*"]):
            with self.subTest(command), self.assertRaisesRegex(redis.exceptions.NoPermissionError, denied):
                chat.execute_command(*command)
        with self.assertRaisesRegex(*WRONG_PASSWORD):
            self.client(self.ports, username="chat", password="wrong").ping()
        with self.assertRaises(redis.AuthenticationError):
            self.client(self.ports).ping()
        shop = self.client(self.ports, username="shop", password="example")
        self.assertEqual(shop.pubsub_channels(), [])
        self.assertEqual(chat.pubsub_channels(), [b"rooms.1"])
        self.assertEqual(shop.pubsub_numsub("rooms.1"), [(b"rooms.1", 0)])
        self.assertEqual(shop.publish("shop:cart:1", "hi"), 0)

    def test_a_reload_withdraws_rights(self):
        listener = self.subscriber(self.ports, "rooms.1", username="chat", password="example")
        self.reload('subscribe = ["rooms.>"]', 'subscribe = ["lobby"]')
        with self.assertRaises(redis.ConnectionError):
            while True:
                listener.get_message(timeout=PATIENCE)

    def test_a_reload_does_not_admit_anonymous_clients_ahead_of_their_password(self):
        text = self.config.read_text().replace("[security]", f'[security]\nredis_password_file = "{self.password}"')
        self.config.write_text(text + '[[users]]\nname = "default"\npublish = [">"]\n')
        self.broker.send_signal(signal.SIGHUP)
        log = self.stage.folder / "a.log"
        eventually("the reload is refused", lambda: "admits clients without a login" in log.read_text())
        self.assertNotEqual(self.belfry("pub", "orders", "x").returncode, 0)

    def test_a_filter_deletes_nothing_if_its_topics_cannot_all_be_listed(self):
        self.assertIn("nothing was deleted",
                      self.fails(1, "topic", "delete", "orders.>", "--yes", *self.as_user("chat")))
        self.reload('operate = [">"]', 'operate = ["rooms.>"]')
        eventually("the reload",
                   lambda: self.belfry("can", "operate", "orders.>", *self.as_user("operator")).returncode)
        self.assertIn("needs the permission operate",
                      self.fails(1, "topic", "delete", "orders.>", "--yes", *self.as_user("operator")))

    def test_a_user_has_limits(self):
        # Two connections: the one that publishes, and one that subscribes.
        self.reload('name = "chat"\n', 'name = "chat"\nconnections = 2\nsubscriptions = 1\npublishes_per_second = 1\n')
        chat = self.as_user("chat")
        eventually("they hold", lambda: len(self.json_of("whoami", *chat)["limits"]) == 3)
        one, two = (self.client(self.ports, username="chat", password="example") for _ in range(2))
        with self.assertRaisesRegex(redis.ResponseError, "limits"):
            for _ in range(100):
                one.publish("rooms.1", "hi")
        two.ping()
        with self.assertRaisesRegex(redis.RedisError, "max number of clients reached"):
            self.client(self.ports, username="chat", password="example").ping()
        self.assertIn("2 of 2 connections", self.ok("whoami", *chat))
        self.assertIn("RATE_LIMITED", self.belfry("sub", "rooms.1", "--timeout", "1s", *chat).stderr.decode())
        # Others have theirs.
        self.ok("pub", "orders.eu", "hi", *self.as_user("shop"))
        page = self.get("/metrics", "operator")[1]
        self.assertTrue(re.search(r"^belfry_auth_rate_limited_total [1-9]", page, re.MULTILINE), page)

    def test_a_place_that_is_free_again_can_be_taken(self):
        chat = '[[users]]\nname = "chat"\n'
        self.reload(chat, '[[users]]\nname = "default"\nconnections = 1\n' + chat)
        first, second = self.client(self.ports), self.client(self.ports)
        eventually("the user is there", lambda: self.answers(first))
        with self.assertRaisesRegex(redis.RedisError, "max number of clients reached"):
            second.ping()
        # To log in takes none of the default user's.
        self.assertTrue(self.client(self.ports, username="chat", password="example").ping())
        first.connection_pool.disconnect()
        eventually("the second has its place", lambda: self.answers(second))

    @staticmethod
    def answers(client):
        try:
            return client.ping()
        except redis.RedisError:
            return False

    def get(self, page, user=None):
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports['http']}{page}")
        if user:
            request.add_header("Authorization", "Basic " + base64.b64encode(f"{user}:example".encode()).decode())
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def test_the_pages(self):
        self.ok("pub", "orders.eu", "hi", *self.as_user("shop"))
        self.assertEqual(self.get("/healthz")[0], 200)
        self.assertEqual(self.get("/status.json")[0], 401)
        self.assertEqual(self.get("/topic.json?name=orders.eu", "chat")[0], 403)
        self.assertEqual(self.get("/topic.json?name=orders.eu", "shop")[0], 200)
        eventually("the operator sees it", lambda: "orders.eu" in self.get("/status.json", "operator")[1])
        self.assertNotIn("orders.eu", self.get("/status.json", "chat")[1])

    def test_refusals_stand_in_log_and_metrics_and_secrets_do_not(self):
        self.fails(1, "pub", "orders.eu", "hi", *self.as_user("chat"))
        self.fails(1, "topics", "--user", "nobody", "--password-file", str(self.password))
        log = (self.stage.folder / "a.log").read_text()
        self.assertRegex(log, r'permission denied.*user=chat right=publish topic=orders\.eu rule="no rule allows it"')
        self.assertRegex(log, "login refused.*why=")
        self.assertNotRegex(log, r"example\b(?!s)")
        page = self.get("/metrics", "operator")[1]
        self.assertTrue(re.search(r"^belfry_auth_permissions_denied_total [1-9]", page, re.MULTILINE), page)
        self.assertTrue(re.search(r"^belfry_auth_logins_refused_total [1-9]", page, re.MULTILINE), page)


if __name__ == "__main__":
    unittest.main()
