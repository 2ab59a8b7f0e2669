#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry topic set changes the fields that it names, and deletes nothing else without --yes."""
import os
import pty
import subprocess
import unittest

from command_case import CommandCase
from logins import table
from processes import PATIENCE, eventually

DAY_MS = 86_400_000
FLAGS = table("topics", match="shop.flags", replay="disk", keys=100)
OTHERS = (table("topics", match="shop.cache", replay="memory", retain_messages=50)
          + table("topics", match="shop.>", replay="disk"))


class TopicSettings(CommandCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.start(FLAGS + OTHERS)
        self.ok("put", "shop.flags", "search", "on")
        self.ok("pub", "shop.orders", "--lines", "--ack", "stored", stdin=b"a\nb\nc\n")

    def start(self, tables):
        self.config.write_text('[store]\nballast = "0B"\n' + tables)
        self.start_broker(config=self.config)

    def restart(self, tables=FLAGS + OTHERS):
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start(tables)

    def set(self, *words):
        self.ok("topic", "set", *words)

    def assert_has(self, topic, **fields):
        shown = self.json_of("topic", "show", topic)
        self.assertEqual({name: shown[name] for name in fields}, fields, topic)

    def assert_flag(self):
        self.assertEqual(self.ok("get", "shop.flags", "search").strip(), "on")

    def answer(self, letter, *words):
        """Runs topic set on a terminal. Its question and its exit code."""
        terminal, own = pty.openpty()
        self.addCleanup(os.close, terminal)
        command = self.stage.run("belfry", "topic", "set", *words, env=self.environment, stdin=own, stderr=own,
                                 stdout=subprocess.DEVNULL)
        os.close(own)
        question = b""
        while b"[y/N]" not in question:
            question += os.read(terminal, 4096)
        os.write(terminal, letter + b"\n")
        return question.decode(), command.wait(PATIENCE)

    def test_a_wildcard_leaves_the_other_fields_of_its_topics(self):
        self.ok("pub", "shop.cache", "warm")
        self.set("shop.>", "--retain-age", "7d", "--yes")
        self.assertIn("warm", self.ok("fetch", "shop.cache"))
        for _ in range(2):
            self.assert_has("shop.flags", replay="disk", keys=100, retain_age_ms=7 * DAY_MS)
            self.assert_has("shop.cache", replay="memory", retain_messages=50, retain_age_ms=7 * DAY_MS)
            self.assert_flag()
            self.ok("put", "shop.flags", "coupons", "on")
            self.restart()
        self.set("shop.>", "--reset")
        self.assert_has("shop.flags", keys=100, settings_filter="shop.flags")
        self.assert_flag()

    def test_a_wildcard_leaves_live_topics_live(self):
        self.set(">", "--retain-age", "1d", "--yes")
        self.assert_has("town.square", replay="none")
        self.assert_has("shop.orders", replay="disk", retain_age_ms=DAY_MS, head=3)

    def test_each_field_comes_from_the_topic_then_the_latest_wildcard_then_the_file(self):
        self.set("shop.flags", "--retain-messages", "10")
        self.set("shop.*", "--retain-age", "1d", "--retain-bytes", "1MiB", "--retain-messages", "20", "--yes")
        self.set("*.flags", "--retain-age", "2d")
        for _ in range(2):
            self.assert_has("shop.flags", keys=100, retain_messages=10, retain_bytes=1 << 20, retain_age_ms=2 * DAY_MS)
            self.assert_has("shop.orders", retain_messages=20, retain_age_ms=DAY_MS)
            self.restart()
        # This does not make the older age of shop.* the latest.
        self.set("shop.*", "--retain-bytes", "2MiB", "--yes")
        self.assert_has("shop.flags", retain_bytes=2 << 20, retain_age_ms=2 * DAY_MS)

    def test_the_file_still_decides_the_fields_that_were_not_named(self):
        self.set("shop.flags", "--retain-age", "1d")
        self.restart(table("topics", match="shop.flags", replay="disk", keys=200) + OTHERS)
        self.assert_has("shop.flags", keys=200, retain_age_ms=DAY_MS)

    def test_a_reset_that_deletes_says_what_and_needs_yes(self):
        self.set("shop.prices", "--keys", "10")
        self.ok("put", "shop.prices", "bread", "2")
        self.assertIn("1 key-value entry of topic shop.prices", self.fails(2, "topic", "set", "shop.prices", "--reset"))
        self.assertEqual(self.ok("get", "shop.prices", "bread").strip(), "2")
        self.set("shop.prices", "--reset", "--yes")

        self.set("shop.cache", "--retain-messages", "none")
        self.ok("pub", "shop.cache", "x", "--count", "60")
        self.assertIn("10 messages of topic shop.cache", self.fails(2, "topic", "set", "shop.cache", "--reset"))
        self.assert_has("shop.cache", floor=0, head=60)

    def test_another_kind_of_replay_names_the_values_that_go(self):
        for kind in ("none", "memory"):
            self.assertIn("4 messages and 1 key-value entry of 2 topics: shop.flags, shop.orders",
                          self.fails(2, "topic", "set", "shop.>", "--replay", kind))
        self.assert_flag()

    def test_a_named_limit_deletes_in_a_script(self):
        self.set("shop.orders", "--retain-messages", "1")
        eventually("the oldest are removed", lambda: self.json_of("topic", "show", "shop.orders")["floor"] == 2)
        self.set("shop.flags", "--keys", "none")
        self.assertNotEqual(self.belfry("get", "shop.flags", "search").returncode, 0)

    def test_a_named_limit_asks_on_a_terminal(self):
        for words, loss in ((("shop.orders", "--retain-messages", "1"), "2 messages of topic shop.orders"),
                            (("shop.orders", "--retain-age", "1ms"), "up to 3 messages of topic shop.orders"),
                            (("shop.flags", "--keys", "none"), "1 key-value entry of topic shop.flags")):
            question, code = self.answer(b"n", *words)
            self.assertIn(loss, question)
            self.assertEqual(code, 1)
        self.assert_flag()
        self.assert_has("shop.orders", floor=0)
        self.assertEqual(self.answer(b"y", "shop.orders", "--retain-messages", "1")[1], 0)
        self.assert_has("shop.orders", retain_messages=1)

    def test_a_wider_filter_goes_beneath_a_narrower_one_on_a_terminal_too(self):
        self.set("shop.*", "--retain-messages", "1000", "--yes")
        self.ok("pub", "shop.old.orders", "x", "--count", "2", "--ack", "stored")
        self.assertEqual(self.answer(b"y", "shop.>", "--retain-messages", "1")[1], 0)
        for _ in range(2):
            self.assert_has("shop.orders", retain_messages=1000, floor=0)
            self.assert_has("shop.old.orders", retain_messages=1)
            self.restart()

    def test_shortening_a_narrower_table_or_an_overlapping_filter_needs_yes(self):
        self.set("*.orders", "--retain-bytes", "1GiB", "--yes")
        for words, kept in ((("shop.>", "--retain-messages", "1"), "the table shop.cache"),
                            (("shop.*", "--retain-bytes", "1KiB"), "the rule *.orders")):
            self.assertIn(kept, self.fails(2, "topic", "set", *words))
        self.assert_has("shop.cache", retain_messages=50)
        self.assert_has("shop.orders", retain_bytes=1 << 30, floor=0)
        self.set("shop.>", "--retain-messages", "1", "--yes")
        self.assert_has("shop.cache", retain_messages=1)

    def own_settings(self):
        return [[self.json_of("topic", "show", topic)[name] for name in (
            "replay", "durability", "keys", "retain_age_ms", "retain_messages", "retain_bytes")]
            for topic in ("belfry.group.billing", "belfry.dead.billing")]

    def test_a_wildcard_leaves_out_the_topics_of_the_broker(self):
        self.ok("group", "set", "billing", "--filter", "shop.orders", "--max-attempts", "7")
        before = self.own_settings()
        for words in ((">", "--retain-age", "1h", "--retain-messages", "1"), ("*.*.billing", "--retain-bytes", "1KiB"),
                      (">", "--keys", "none"), (">", "--replay", "memory"), (">", "--replay", "none")):
            self.set(*words, "--yes")
            self.assertEqual(self.own_settings(), before, words)
        self.restart()
        self.assertEqual(self.json_of("group", "show", "billing")["tries"], 7)
        self.set("belfry.dead.>", "--retain-age", "1d")
        self.assert_has("belfry.dead.billing", retain_age_ms=DAY_MS)

    def test_also_a_wildcard_that_was_set_before_the_first_group(self):
        self.set(">", "--replay", "disk", "--retain-messages", "5", "--keys", "100", "--yes")
        self.ok("group", "set", "billing", "--filter", "shop.orders")
        self.assert_has("belfry.dead.billing", replay="disk", retain_messages=0, keys=0)
        self.assertGreater(self.json_of("topic", "show", "belfry.group.billing")["keys"], 100)

    def test_the_state_of_groups_goes_only_with_yes(self):
        self.ok("group", "set", "billing", "--filter", "shop.orders")
        for words in (("--reset",), ("--replay", "memory")):
            self.assertIn("belfry.group.billing", self.fails(2, "topic", "set", "belfry.group.>", *words))
        before = self.own_settings()[0]
        for words in (("--keys", "none"), ("--replay", "memory")):
            self.set("belfry.>", *words)
            self.assertEqual(self.own_settings()[0], before, "a wider filter goes beneath the broker's")
        self.restart()
        self.assertEqual(self.json_of("group", "show", "billing")["filter"], "shop.orders")


if __name__ == "__main__":
    unittest.main(verbosity=2)
