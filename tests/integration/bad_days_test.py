#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The table of incidents in docs/operate/troubleshooting.md. TESTS names, for each row, the test that runs the row's
commands as they are printed."""
import os
import unittest

import clocks_test
import recover_test
import replicated_topics_test
import restored_topics_test
from cluster_test import Node
from command_case import CommandCase
from pages import bad_days
from processes import BIN, eventually


class BadDays(CommandCase):
    def test_each_line_has_a_test(self):
        self.assertEqual(set(bad_days()), set(TESTS))

    def publish(self, topic, *words, stdin=b""):
        return self.belfry("pub", topic, *words, "--ack", "stored", stdin=stdin)

    def start_on_small_disk(self):
        """Only the broker sees its mount, which ends with it."""
        data = self.stage.folder / "data"
        data.mkdir()
        sets = ("listen.grpc=127.0.0.1:0", "listen.http=127.0.0.1:0", "listen.peer=", "store.free_min=16MiB",
                "store.ballast=0B")
        process, ports = self.stage.start(
            "belfryd", "/usr/bin/unshare", "--map-root-user", "--mount", "sh", "-c",
            'mount -t tmpfs -o size=256m none "$0" && exec "$@"', data, BIN / "belfryd", "--config",
            self.stage.keep_topics("log.>"), *(word for each in sets for word in ("--set", each)))
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{ports['grpc']}"
        return Node(process, {"peer": 0, **ports}, self.stage.folder / "belfryd.log")

    def test_a_disk_is_full(self):
        day = bad_days()["a disk is full"]
        listing, deletion, setting = day.commands
        node = self.start_on_small_disk()
        lines = b"\n".join(os.urandom(50_000).hex().encode() for _ in range(3000))

        def fill():
            # After the first refusal, a flush can still free the room of the write-ahead log.
            self.assertIn(b"nearly full", self.publish("log.old", "--lines", stdin=lines).stderr)
            return day.sign in node.readiness()[1]
        for fix in ([*deletion, "--yes"], setting):
            with self.subTest(fix):
                eventually("the disk is full", fill)
                self.assertIn("log.old", self.ok(*listing))
                self.ok(*fix)
                eventually("there is room again", lambda: self.publish("log.new", "x").returncode == 0)


TESTS = {
    "a node is lost": replicated_topics_test.ReplicatedTopics.test_a_node_with_an_empty_disk_gets_its_copies_again,
    "a disk is full": BadDays.test_a_disk_is_full,
    "two disks of three are lost": recover_test.Recover.test_topics_continue_with_the_last_disk,
    "a topic was deleted by mistake": restored_topics_test.RestoredInCluster.test_a_topic_was_deleted_by_mistake,
    "a clock is wrong": clocks_test.Clocks.test_the_wrong_one_is_named_until_it_is_right,
}

if __name__ == "__main__":
    unittest.main(verbosity=2)
