#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The relay from redis.upstream subscribes to what the cluster wants, so a script learns whether anybody listens."""
import signal
import threading
import unittest

import redis

from processes import PATIENCE, eventually
from redis_case import RedisCase, start_redis

SCRIPT = "return redis.call('publish', ARGV[1], ARGV[2])"


class RedisRelay(RedisCase):
    def setUp(self):
        super().setUp()
        self.server, self.port = start_redis(self.stage)
        self.there = redis.Redis(port=self.port, socket_timeout=PATIENCE)
        self.addCleanup(self.there.close)

    def start(self, name, *sets, config=None):
        return super().start(name, f"redis.upstream=127.0.0.1:{self.port}", *sets, config=config)

    def count(self, channel, payload="text"):
        return self.there.eval(SCRIPT, 0, channel, payload)

    def await_relay(self, ports):
        eventually("it relays", lambda: self.metric(ports, "belfry_redis_upstream_relays"))
        eventually("it has left other channels", lambda: self.count("nobody") == 0)

    def check_subscriptions(self, ports):
        for number in range(100):
            channel = f"room.{number}"
            self.assertEqual(self.count(channel), 0)
            listener = self.subscriber(ports, channel)
            self.assertEqual(self.count(channel, "at once"), 1)
            self.assertEqual(self.next(listener)["data"], b"at once")
            listener.close()
        eventually("nobody listens", lambda: self.there.pubsub_channels("room.*") == [])

    def test_a_confirmed_subscription_is_counted_and_gets_the_message(self):
        ports = self.start("a")
        self.await_relay(ports)
        self.check_subscriptions(ports)

    def test_so_does_one_on_another_node(self):
        a = self.start("a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: not self.metric(b, "belfry_redis_upstream_relays"))
        self.await_relay(a)
        self.check_subscriptions(b)

    def test_a_counted_subscriber_gets_the_message_without_waiting_for_its_confirmation(self):
        a = self.start("a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: not self.metric(b, "belfry_redis_upstream_relays"))
        self.await_relay(a)
        listener = self.client(b).pubsub()
        self.addCleanup(listener.close)
        for number, publish in enumerate([self.client(a).publish, self.client(b).publish, self.count] * 50):
            kind = "p" if number % 2 else ""
            getattr(listener, f"{kind}subscribe")(f"room.{number}")
            self.assertTrue(any(publish(f"room.{number}", "counted") for _ in range(100_000)))
            self.assertEqual([self.next(listener)["type"] for _ in range(2)], [f"{kind}subscribe", f"{kind}message"])

    def test_a_stopping_node_without_a_successor_relays_for_its_last_clients(self):
        ports = self.start("a", "session.drain_window=60s")
        self.await_relay(ports)
        listeners = [self.subscriber(ports, "town") for _ in range(20)]
        self.broker.terminate()
        eventually("it drains", lambda: "draining" in (self.stage.folder / "a.log").read_text())
        for _ in range(200):
            self.assertEqual(self.count("town"), 1)
        for listener in listeners:
            listener.close()

    def test_a_planned_stop_of_the_relay_loses_nothing(self):
        a = self.start("a")
        relay = self.broker
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: not self.metric(b, "belfry_redis_upstream_relays"))
        self.await_relay(a)
        listener = self.subscriber(b, "town")
        relay.terminate()
        sent = 0
        while relay.poll() is None:
            self.count("town", sent := sent + 1)
        self.count("town", "end")
        heard = set(iter(lambda: self.next(listener)["data"], b"end"))
        self.assertEqual(len(heard), sent)

    def test_overlapping_subscriptions_get_each_message_once(self):
        ports = self.start("a")
        self.await_relay(ports)
        listener = self.subscriber(ports, "room.1")
        self.subscriber(ports, patterns=("room.*", "r*", "room.?"))
        for payload in ("same", "same", "same", "end"):
            self.count("room.1", payload)
        self.assertEqual([self.next(listener)["data"] for _ in range(4)], [b"same"] * 3 + [b"end"])

    def test_a_wildcard_is_counted(self):
        ports = self.start("a")
        self.await_relay(ports)
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{ports['grpc']}"
        command = self.start_sub("a[1].*.>", "--count", "1")
        # Unlike a Redis client, it gets messages only from its confirmation on.
        self.assertTrue(any(line.startswith(b"# subscribed") for line in command.stderr))
        self.assertEqual(self.count("a[1].b.c"), 1)
        self.assertEqual(command.communicate(timeout=PATIENCE)[0], b"a[1].b.c text  publisher=redis.upstream\n")
        self.assertEqual(self.count("a1.b.c"), 0)

    def test_replay_topics_get_every_message(self):
        ports = self.start("a", config=self.stage.keep_topics("log.>"))
        self.await_relay(ports)
        self.belfry_of(ports, "topic", "set", "later", "--replay", "memory")
        for topic in ("log.a", "later"):
            self.count(topic)
            eventually("it is stored", lambda topic=topic: b"text" in self.belfry(
                "fetch", topic, "--server", f"127.0.0.1:{ports['grpc']}").stdout)

    def test_subscriptions_continue_while_redis_stands_still(self):
        ports = self.start("a")
        self.await_relay(ports)
        self.server.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.send_signal, signal.SIGCONT)
        listener = self.subscriber(ports, "one", "two")
        self.server.send_signal(signal.SIGCONT)
        eventually("Redis has both", lambda: len(self.there.pubsub_channels("[ot]??")) == 2)
        self.count("two")
        self.assertEqual(self.next(listener)["data"], b"text")
        self.check_subscriptions(ports)

    def test_a_subscription_that_a_busy_redis_has_refused_is_made_again(self):
        ports = self.start("a")
        self.await_relay(ports)
        self.there.config_set("lua-time-limit", 10)

        def spin():
            with self.assertRaises(redis.ResponseError):
                self.there.eval("while true do end", 0)

        def is_busy():
            try:
                return not self.there.ping()
            except redis.ResponseError:
                return True
        (script := threading.Thread(target=spin)).start()
        eventually("it is busy", is_busy)
        listener = self.subscriber(ports, "town")
        self.there.script_kill()
        script.join()
        eventually("it is counted", lambda: (self.count("town"), self.count("nobody")) == (1, 0))
        self.assertEqual(self.next(listener)["data"], b"text")

    def test_a_user_that_may_only_use_patterns_still_relays(self):
        self.there.execute_command("ACL", "SETUSER", "default", "-subscribe")
        ports = self.start("a")
        listener = self.subscriber(ports, "town")
        eventually("it says so", lambda: "never returns 0" in (self.stage.folder / "a.log").read_text())
        eventually("it relays", lambda: self.count("town"))
        self.assertEqual(self.next(listener)["data"], b"text")


if __name__ == "__main__":
    unittest.main(verbosity=2)
