#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The order in which subscribers see concurrent publishers: docs/use/delivery-guarantees.md#ordering."""
import concurrent.futures
import re
import threading
import unittest

from processes import PATIENCE
from redis_case import RedisCase

PUBLISHERS = 4
SUBSCRIBERS = 6
MESSAGES = 1000  # of each publisher in a round
PIPELINE = 50
# Without a remedy, the subscribers disagree only in some rounds.
ROUNDS = 10
CHANNEL = b"board"


def bulks(*words):
    return b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def array(*words):
    return b"*%d\r\n%s" % (len(words), bulks(*words))


PAYLOADS = [[b"%d-%05d" % (publisher, number) for number in range(MESSAGES)] for publisher in range(PUBLISHERS)]
PIPELINES = [[b"".join(array(b"PUBLISH", CHANNEL, payload) for payload in payloads[first:first + PIPELINE])
              for first in range(0, MESSAGES, PIPELINE)] for payloads in PAYLOADS]
ROUND_BYTES = PUBLISHERS * MESSAGES * len(array(b"message", CHANNEL, PAYLOADS[0][0]))


class Ordering(RedisCase):
    """Uses plain sockets, so that the publishers are fast enough to overlap."""

    def open_stream(self, ports):
        stream = self.connect(ports).makefile("rwb")
        self.addCleanup(stream.close)
        return stream

    def subscribe(self, ports):
        stream = self.open_stream(ports)
        stream.write(array(b"SUBSCRIBE", CHANNEL))
        stream.flush()
        confirmation = b"*3\r\n%s:1\r\n" % bulks(b"subscribe", CHANNEL)
        self.assertEqual(stream.read(len(confirmation)), confirmation)
        return stream

    def receive_round(self, stream):
        order = tuple(re.findall(rb"\d-\d{5}", stream.read(ROUND_BYTES)))
        by_publisher = sorted(order, key=lambda payload: payload[0])
        self.assertTrue(by_publisher == sum(PAYLOADS, []), "a publisher's messages are lost, repeated or reordered")
        return order

    def rounds_with_different_orders(self, ports):
        """Also checks that each subscriber receives all messages of each publisher in order."""
        subscribers = [self.subscribe(ports) for _ in range(SUBSCRIBERS)]
        publishers = [self.open_stream(ports) for _ in range(PUBLISHERS)]
        together = threading.Barrier(PUBLISHERS, timeout=PATIENCE)

        def publish(stream, pipelines):
            for pipeline in pipelines:
                together.wait()
                stream.write(pipeline)
                stream.flush()
            for _ in range(MESSAGES):
                self.assertRegex(stream.readline(), rb"^:\d")

        different = 0
        with concurrent.futures.ThreadPoolExecutor(PUBLISHERS) as pool:
            for _ in range(ROUNDS):
                list(pool.map(publish, publishers, PIPELINES))
                different += len(set(map(self.receive_round, subscribers))) > 1
        return different

    def test_a_live_topic_keeps_the_order_of_each_publisher(self):
        different = self.rounds_with_different_orders(self.start("a", "io.threads=4"))
        print(f"without a remedy, the subscribers disagreed in {different} of {ROUNDS} rounds")

    def test_a_replay_topic_in_memory_has_one_order(self):
        config = self.stage.keep_topics(CHANNEL.decode(), replay="memory")
        self.assertEqual(self.rounds_with_different_orders(self.start("a", "io.threads=4", config=config)), 0)

    def test_a_single_node_with_one_thread_has_one_order(self):
        self.assertEqual(self.rounds_with_different_orders(self.start("a", "io.threads=1")), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
