#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Redis clients that misbehave, are slow, vanish or come by the hundred: they cost nobody else anything, and nothing of
them stays."""
import resource
import signal
import socket
import struct
import unittest

from processes import PATIENCE, eventually
from redis_case import RedisCase

PAYLOAD = b"x" * 4096
SUBSCRIBERS = 300


class RedisFaults(RedisCase):
    def setUp(self):
        super().setUp()
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 4096), most))

    def test_who_does_not_read_is_cut_and_others_lose_nothing(self):
        ports = self.start("a", "slow.redis_queue_bytes=4MiB")
        stalled = self.connect(ports, b"SUBSCRIBE town\r\n")
        self.assertTrue(stalled.recv(100).startswith(b"*3\r\n$9\r\nsubscribe"))
        reader = self.subscriber(ports, "town")
        publisher = self.client(ports)
        heard = 0
        while publisher.pubsub_numsub("town") == [(b"town", 2)]:
            self.assertLess(heard, 20_000, "the broker queues without a bound")
            together = publisher.pipeline(transaction=False)
            for _ in range(50):
                together.publish("town", PAYLOAD)
            together.execute()
            for _ in range(50):
                self.assertEqual(self.next(reader)["data"], PAYLOAD)
                heard += 1
        self.assertEqual(publisher.publish("town", "still here"), 1)
        self.assertEqual(self.next(reader)["data"], b"still here")
        self.assertRegex((self.stage.folder / "a.log").read_text(),
                         r"session cut .*reason=SLOW_SUBSCRIBER .*slow\.redis_queue_bytes = 4194304")
        self.assertEqual(self.metric(ports, "belfry_core_sessions_cut_total"), 1)

    def test_a_node_that_is_full_says_so_and_still_serves_operators(self):
        ports = self.start("a", "limits.connections_per_address=20")
        held = [self.connect(ports) for _ in range(20)]
        eventually("all have a place", lambda: self.metric(ports, "belfry_redis_connections") == 20)
        with self.connect(ports).makefile("rb") as refused:
            self.assertEqual(refused.read(), b"-ERR max number of clients reached\r\n")
        for _ in range(20):
            self.addCleanup(socket.create_connection(("127.0.0.1", ports["grpc"]), PATIENCE).close)
        for _ in range(3):
            shown = self.ok("status", "--server", f"127.0.0.1:{ports['grpc']}")
            self.assertIn("20 are connected from that address, the maximum that limits.connections_per_address", shown)
        self.assertIn("limits.connections_per_address", (self.stage.folder / "a.log").read_text())
        held.pop().close()
        eventually("there is a place again", lambda: self.metric(ports, "belfry_redis_connections") < 20)
        self.assertTrue(self.client(ports).ping())

    def test_a_flood_without_a_password_is_not_buffered(self):
        word = self.stage.folder / "password"
        word.write_text("0" * 64)
        ports = self.start("a", f"security.redis_password_file={word}")
        flood = self.connect(ports)
        flood.settimeout(1)
        sent = 0
        # Nobody reads the replies, so at some point the broker does not read the questions.
        with self.assertRaises(TimeoutError):
            while sent < 200 << 20:
                sent += flood.send(b"PING\r\n" * 10_000)
        self.assertTrue(self.client(ports).execute_command("QUIT"))

    def test_a_hundred_thousand_commands_at_once_are_answered_in_order(self):
        ports = self.start("a")
        connection = self.connect(ports, b"".join(b"ECHO %06d\r\n" % each for each in range(100_000)))
        heard = connection.makefile("rb")
        for each in range(100_000):
            self.assertEqual(heard.read(12), b"$6\r\n%06d\r\n" % each)

    def test_nothing_stays_of_subscribers_that_come_and_go(self):
        a = self.start("a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        for number in range(200):
            ports = (a, b)[number % 2]
            lines = [b"SUBSCRIBE c%d.%d\r\nPSUBSCRIBE c%d.*\r\nSSUBSCRIBE s%d\r\n" % (number, each, each, each)
                     for each in range(20)]
            connection = self.connect(ports, b"".join(lines) + b"UNSUBSCRIBE\r\n" * (number % 3))
            if number % 4 == 0:  # some are reset, in the middle of it
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.close()
        for ports in (a, b):
            client = self.client(ports)
            eventually("no subscription is left", lambda client=client: (
                client.pubsub_channels(), client.pubsub_numpat(), client.execute_command("PUBSUB SHARDCHANNELS"))
                == ([], 0, []))
            eventually("no session is left", lambda ports=ports: self.metric(ports, "belfry_core_sessions") == 0)
            self.assertEqual(self.metric(ports, "belfry_core_subscriptions"), 0)

    def test_a_broker_that_stops_sends_everybody_away(self):
        ports = self.start("a", "session.drain_window=2s")
        connections = [self.connect(ports, b"SUBSCRIBE town\r\n") for _ in range(SUBSCRIBERS)]
        eventually("all are subscribed", lambda: self.client(ports).pubsub_numsub("town") == [(b"town", SUBSCRIBERS)])
        broker = self.stage.programs[-1]
        broker.send_signal(signal.SIGTERM)
        for connection in connections:
            while connection.recv(4096):
                pass  # the answer to SUBSCRIBE, then the end, and no reset
        self.assertEqual(broker.wait(PATIENCE), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
