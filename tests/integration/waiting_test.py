#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What waits is cheap: clients that wait for a lease, and consumer groups that wait for a worker."""
import os
import unittest

from forgetting_case import ForgettingCase, Reader, holder_of, lease_write, protocol
from processes import eventually


class Waiting(ForgettingCase):
    def hand_over(self, reader, holder):
        """Releases the lease. The waiters whose turn it is."""
        topic = reader.filter.text
        (released,) = self.client.write(lease_write(topic, holder, b""))
        reader.read_until(lambda: topic in reader.topics and reader.topics[topic].offset > released.position.offset)
        return [each for header in reader.messages[-1].headers if header.key == "belfry-next"
                for each in header.value.decode().split(" ")]

    def line_up(self, topic, holders):
        """The first one gets the lease."""
        reader = Reader(topic, now=True).connect(self.client)
        outcomes = [each.outcome for each in self.client.attempt(*(lease_write(topic, each) for each in holders))]
        self.assertEqual(outcomes, [protocol().OUTCOME_OK] + [protocol().OUTCOME_FAILED] * (len(holders) - 1))
        return reader

    def test_a_release_names_the_next_three_of_many_waiters(self):
        holders = [holder_of(number) for number in range(50)]
        self.ok("topic", "set", "memory.leases", "--keys", "1")
        for topic in ("kept.leases", "memory.leases"):
            reader = self.line_up(topic, holders)
            # To ask again costs nobody their place.
            self.client.attempt(*(lease_write(topic, each) for each in reversed(holders[1:])))
            tokens = []
            for turn, holder in enumerate(holders[1:], 1):
                self.assertEqual(self.hand_over(reader, holders[turn - 1]), holders[turn:turn + 3])
                tokens += [each.sum for each in self.client.write(lease_write(topic, holder))]
            self.assertEqual(tokens, sorted(set(tokens)))
            self.assertEqual(self.hand_over(reader, holders[-1]), [])

    def test_waiters_that_have_left_block_nobody(self):
        holders = [holder_of(number) for number in range(8)]
        reader = self.line_up("kept.leases", holders)
        self.assertEqual(self.hand_over(reader, holders[0]), holders[1:4])
        self.client.write(lease_write("kept.leases", holders[5]))
        self.assertEqual(self.hand_over(reader, holders[5]), holders[6:])

    def test_groups_without_workers_leave_their_backlog_on_disk(self):
        messages, size, groups = 4000, 1000, [f"idle-{number}" for number in range(4)]
        for _ in range(messages // 100):
            self.client.write(*({"topic": "kept.a", "payload": os.urandom(size)} for _ in range(100)))
        before = self.metric("belfry_store_read_bytes_total")
        for group in groups:
            self.ok("group", "set", group, "--filter", "kept.>")
        for group in groups:
            eventually("it knows its lag", lambda group=group: self.json_of("group", "show", group)["lag"] == messages)
        eventually("the metrics have them", lambda: self.metric("belfry_group_lag_messages") == len(groups) * messages)
        # Each reads one batch, for the age of its oldest message.
        self.assertLess((self.metric("belfry_store_read_bytes_total") - before) / len(groups), messages * size / 10)
        self.ok("sub", "kept.>", "--group", groups[0], "--count", str(messages))
        eventually("the backlog is done", lambda: self.json_of("group", "show", groups[0])["lag"] == 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
