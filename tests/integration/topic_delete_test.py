#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry topic delete with a filter."""
import os
import pty
import unittest

from command_case import CommandCase
from logins import login_of, table, users

TOPICS = ["jobs.a.1", "jobs.b.1", "jobs.b.2", "orders.eu"]


class DeleteCase(CommandCase):
    def start(self, more=""):
        config = self.stage.folder / "belfry.toml"
        config.write_text(more + table("topics", match="jobs.a.>", replay="memory")
                          + table("topics", match="jobs.>", replay="disk")
                          + table("topics", match="orders.>", replay="disk"))
        self.start_broker("listen.peer=", "store.ballast=0B", config=config)
        for topic in TOPICS:
            self.ok("pub", topic, "x", "--ack", "stored")

    def logs(self):
        return sorted(each["topic"] for each in self.json_lines(self.ok("topics", "--json")) if each["epoch"])


class Delete(DeleteCase):
    def setUp(self):
        super().setUp()
        self.start()

    def test_all_that_match_are_deleted_and_named(self):
        self.assertEqual(sorted(self.ok("topic", "delete", "jobs.*.1", "--yes").splitlines()),
                         ["deleted: topic jobs.a.1", "deleted: topic jobs.b.1"])
        self.assertEqual(self.json_of("topic", "delete", "jobs.>", "--yes"),
                         {"topic": "jobs.b.2", "deleted": True, "messages": 1, "bytes": 24, "values": 0,
                          "entry_bytes": 0})
        self.assertEqual(self.logs(), ["orders.eu"])
        again = self.belfry("topic", "delete", "jobs.>", "--yes", "--json")
        self.assertEqual((again.returncode, again.stdout), (0, b""))
        self.assertIn(b"no stored topic matches jobs.>", again.stderr)

    def test_the_settings_of_the_filter_stay(self):
        self.ok("topic", "set", "jobs.b.*", "--retain-messages", "5")
        self.ok("topic", "set", "jobs.b.1", "--retain-messages", "9")
        self.ok("topic", "delete", "jobs.b.*", "--yes")
        self.assertEqual(self.json_of("topic", "show", "jobs.b.1")["retain_messages"], 5)

    def test_it_asks_first(self):
        self.assertIn("--yes", self.fails(2, "topic", "delete", "jobs.>"))
        for answer, code, left in ((b"n\n", 1, TOPICS), (b"y\n", 0, ["orders.eu"])):
            ours, theirs = pty.openpty()
            self.addCleanup(os.close, ours)
            self.addCleanup(os.close, theirs)
            os.write(ours, answer)
            command = self.stage.run("belfry", "topic", "delete", "jobs.>", env=self.environment, stdin=theirs,
                                     stdout=theirs, stderr=theirs)
            self.assertEqual((command.wait(), self.logs()), (code, left))
            self.assertIn(b"3 topics under jobs.> (jobs.a.1, jobs.b.1, jobs.b.2) with 3 messages", os.read(ours, 4096))

    def test_literal_and_invalid_filters_delete_nothing_else(self):
        self.ok("pub", "jobs.*", "x", "--literal", "--ack", "stored")
        self.ok("topic", "delete", "jobs.*", "--literal", "--yes")
        self.fails(2, "topic", "delete", "jobs.>.1", "--yes")
        self.assertEqual(self.logs(), TOPICS)

    def test_own_topics_stay_unless_the_filter_names_them(self):
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.ok("pub", "belfry.dead.billing", "x", "--ack", "stored")
        for text in ("*.*.billing", ">"):
            self.ok("topic", "delete", text, "--yes")
        self.assertEqual(self.logs(), ["belfry.dead.billing", "belfry.group.billing"])
        self.assertEqual(self.ok("topic", "delete", "belfry.dead.>", "--yes"), "deleted: topic belfry.dead.billing\n")
        self.assertEqual(self.json_of("group", "show", "billing")["filter"], "orders.>")


class Permissions(DeleteCase):
    def test_a_user_deletes_only_what_it_may_administer(self):
        everything = dict.fromkeys(("publish", "operate"), [">"])
        self.start(users(self.stage.folder, default=everything,
                         team={"operate": ["jobs.b.>"], "administer": ["jobs.b.>"]}))
        self.assertIn("may not administer", self.fails(1, "topic", "delete", "jobs.>", "--yes"))
        self.assertEqual(self.logs(), TOPICS)
        token = self.stage.folder / "token"
        token.write_text(login_of("team").token)
        self.ok("topic", "delete", ">", "--yes", "--token-file", token)
        self.assertEqual(self.logs(), ["jobs.a.1", "orders.eu"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
