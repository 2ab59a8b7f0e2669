#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Operators list, retry and discard the dead letters that wait, and their number outlives the node."""
import unittest
import urllib.request

from group_events_test import EventCase, attempts
from processes import PATIENCE, eventually

GROUPS_WITH_SERIES = 1000


class WaitingLetters(EventCase):
    def bury(self, *payloads, group="billing"):
        """Those of a group that allows one attempt."""
        before = len(self.waiting(group))
        self.answer(self.next(len(payloads), group), "&error=declined", group)
        eventually("they are stored", lambda: len(self.waiting(group)) == before + len(payloads))

    def begin(self, *payloads):
        self.create("--max-attempts", "1")
        self.publish(*payloads)
        self.bury(*payloads)

    def waiting(self, group="billing", *words):
        return self.json_lines(self.ok("group", "dead", group, "--json", *words))

    def assert_waiting(self, *payloads, group="billing"):
        self.assertEqual([each["payload"] for each in self.waiting(group)], list(payloads))
        eventually("the number agrees", lambda: self.show(group)["dead_waiting"] == len(payloads))

    def metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['http']}/metrics", timeout=PATIENCE) as answer:
            return answer.read().decode()

    def kill_and_start(self):
        self.broker.kill()
        self.broker.wait()
        self.start()

    def test_they_are_listed_in_pages_also_after_a_restart(self):
        self.begin(*"abc")
        self.kill_and_start()
        self.assert_waiting(*"abc")
        self.assertEqual(self.show()["dead"], 0, "since the start")
        (letter,) = self.waiting("billing", "--after", "0", "--limit", "1")
        self.assertEqual([letter[key] for key in ("payload", "topic", "reason", "attempts", "offset")],
                         ["b", "orders.eu", "declined", 1, 1])
        eventually("it is a metric", lambda: 'belfry_group_dead_letters_waiting{group="billing"} 3' in self.metrics())

    def test_they_are_counted_among_more_groups_than_have_series(self):
        self.begin("a")
        for number in range(GROUPS_WITH_SERIES):
            self.post(f"/pull?group=audit-{number}&topic=audit&wait=0s")
        eventually("the others displace it", lambda: 'belfry_group_workers{group="billing"}' not in self.metrics())
        counted = [line for line in self.metrics().splitlines() if line.startswith("belfry_group_dead_letters_total{")]
        self.assertEqual(len(counted), GROUPS_WITH_SERIES)
        self.assertIn('belfry_group_dead_letters_total{group="billing"} 1', counted)
        eventually("it waits", lambda: 'belfry_group_dead_letters_waiting{group="billing"} 1' in self.metrics())

    def test_one_is_retried_once_and_a_discarded_one_never(self):
        self.begin(*"abcde")
        ids = [each["id"] for each in self.waiting()]
        self.assertEqual(self.json_of("group", "discard", "billing", "3")["letters_changed"], 1)
        self.assertIn("retried: 1 dead letter", self.ok("group", "retry", "billing", ids[1]))
        self.kill_and_start()
        self.assert_waiting(*"ace")
        self.assertEqual(attempts(retried := self.next()), [("b", 1)])
        self.answer(retried)
        for verb, letter in (("retry", "1"), ("retry", "3"), ("discard", "5"), ("discard", "1-0")):
            self.assertIn("nothing was changed", self.fails(1, "group", verb, "billing", "0", letter))
        self.assertEqual(self.json_of("group", "retry", "billing")["letters_changed"], 3)
        self.assertEqual(attempts(retried := self.next(3)), [("a", 1), ("c", 1), ("e", 1)])
        self.answer(retried)
        self.restart()
        self.assert_waiting()
        self.publish("next")
        self.assertEqual(attempts(self.next()), [("next", 1)])
        self.assertEqual(self.show()["lag"], 1)
        self.assertEqual(len(self.letters(5)), 5, "all stay in their topic")

    def test_one_that_fails_again_waits_again(self):
        self.begin(*"ab")
        self.ok("group", "retry", "billing", "1")
        self.bury("b")
        self.assertEqual([each["offset"] for each in self.waiting()], [0, 2])
        self.assert_waiting(*"ab")

    def test_all_are_discarded_only_on_request(self):
        self.begin(*"ab")
        self.assertEqual(self.belfry("group", "discard", "billing").returncode, 2)
        self.assertIn("--yes", self.belfry("group", "discard", "billing", "--all").stderr.decode())
        self.assertIn("discarded: 2 dead letters", self.ok("group", "discard", "billing", "--all", "--yes"))
        self.publish("c")
        self.bury("c")
        self.assert_waiting("c")
        self.ok("group", "retry", "billing")
        self.assertEqual(attempts(self.next()), [("c", 1)])

    def test_retention_and_deletion_end_the_wait(self):
        self.begin(*"abc")
        self.ok("group", "discard", "billing", "1")
        self.ok("topic", "set", "belfry.dead.billing", "--retain-messages", "2")
        eventually("a is removed", lambda: len(self.waiting()) == 1)
        self.assert_waiting("c")
        self.ok("topic", "delete", "belfry.dead.billing", "--yes")
        self.assert_waiting()
        self.publish(*"de")
        self.bury(*"de")
        self.assert_waiting(*"de")

    def assert_overtaken_retry_is_a_gap(self, *letters):
        self.begin(*"abc")
        # The group then reads nothing until a worker asks.
        self.restart()
        self.ok("group", "retry", "billing", *letters)
        self.assertIn("being retried", self.fails(1, "group", "set", "billing", "--dead-letter", "belfry.dead.x"))
        self.ok("topic", "set", "belfry.dead.billing", "--retain-messages", "1")
        eventually("two are removed", lambda: self.json_of("topic", "show", "belfry.dead.billing")["floor"] == 2)
        self.assertEqual(attempts(self.next()), [("c", 1)])
        self.assertEqual(self.show()["gaps"], 1)

    def test_a_single_retry_that_retention_overtakes_is_a_gap(self):
        self.assert_overtaken_retry_is_a_gap("0", "2")

    def test_a_retry_of_all_that_retention_overtakes_is_a_gap(self):
        self.assert_overtaken_retry_is_a_gap()

    def test_groups_that_share_a_topic_have_their_own(self):
        groups = ("billing", "audit")
        self.ok("topic", "set", "failed", "--replay", "disk")
        for group in groups:
            self.create("--max-attempts", "1", "--dead-letter", "failed", group=group)
        self.publish(*"ab")
        for group in groups:
            self.bury(*"ab", group=group)
        self.ok("pub", "failed", "of nobody", "--ack", "stored")
        self.assertIn("not waiting", self.fails(1, "group", "retry", "billing", "2"))
        self.assertEqual(self.json_of("group", "discard", "billing", "--all", "--yes")["letters_changed"], 2)
        self.restart()
        self.assert_waiting()
        self.assert_waiting(*"ab", group="audit")


if __name__ == "__main__":
    unittest.main(defaultTest="WaitingLetters", verbosity=2)
