#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The incidents with which docs/operate/troubleshooting.md opens: each happens, and its commands print what the page
shows."""
import re
import shlex
import unittest

from group_events_test import EventCase
from library_clients import start_client, start_stuck_client, start_subscriber
from pages import sessions
from processes import eventually

INCIDENTS = sessions("docs/operate/troubleshooting.md")


def pattern_of(line):
    """Session IDs, times and the widths of columns vary."""
    line = re.sub(r"\b[0-9a-f]{16}\b|\S+Z\b|[\d.]+ s\b|127\S+", "\0", line)
    return " +".join(map(re.escape, line.split())).replace("\0", ".+")


class Incidents(EventCase):
    def setUp(self):
        super(EventCase, self).setUp()
        config = self.stage.keep_topics("orders.>")
        config.write_text(config.read_text().replace("[node]", '[session]\nheartbeat = "1s"\n[node]\nid = "a"'))
        self.start(config)
        self.server = self.environment["BELFRY_SERVER"]

    def follow(self, heading):
        """What the commands have printed."""
        printed = ""
        for command, lines in INCIDENTS[heading]:
            done = self.belfry(*shlex.split(command)[1:])
            self.assertIn(done.returncode, (0, 3), done)
            printed += done.stdout.decode()
            for line in lines:
                self.assertRegex(done.stdout.decode(), pattern_of(line))
        return printed

    def test_each_has_a_test(self):
        for heading in INCIDENTS:
            self.assertTrue(hasattr(self, "test_" + heading.lower().replace(" ", "_")), heading)

    def test_a_client_gets_no_messages(self):
        start_subscriber(self.stage, self.server, "web-1", "chat.*")
        start_subscriber(self.stage, self.server, "web-2", "chat.>")
        self.follow("A client gets no messages")

    def test_a_client_loses_messages(self):
        start_stuck_client(self.stage, "node", self.server, "web-3", "ticks")
        self.ok("pub", "ticks", "x")
        eventually("the handler has it", lambda: self.json_of("sessions")["client_queued"] == 0)
        self.ok("pub", "ticks", "x", "--count", "99")
        eventually("it reports", lambda: (self.json_of("sessions")["client_dropped"] or 0) >= 89)
        self.follow("A client loses messages")

    def test_which_server_holds_a_lease(self):
        self.ok("topic", "set", "jobs.locks", "--replay", "disk", "--keys", "10")
        start_client(self.stage, "node", self.server, "web-4", "await client.acquire('jobs.locks', 'nightly');")
        self.follow("Which server holds a lease")

    def test_jobs_have_failed(self):
        self.create("--max-attempts", "1")
        self.publish("order 17")
        self.answer(self.next(), "&error=card+declined")
        eventually("it waits", lambda: self.show()["dead_waiting"] == 1)
        self.follow("Jobs have failed")
        self.assertEqual(self.next()[0]["payload"], "order 17")

    def test_a_message_is_stuck(self):
        self.ok("pub", "orders.eu", "torn", "--key", "zed", "--ack", "stored")
        start_client(self.stage, "node", self.server, "web-5", """await client.work('billing', 'orders.>', () => {
            throw new Error('the total is missing'); }, { maxAttempts: 0, backoff: '50s' });""")
        eventually("it has failed", lambda: self.show()["failed"] == 1)
        self.follow("A message is stuck")

    def test_a_publisher_floods_or_is_refused(self):
        start_client(self.stage, "node", self.server, "web-6",
                     "await client.publish('chat.eu', 'x', { ack: 'stored' }).catch(() => {});")
        self.follow("A publisher floods or is refused")

    def test_a_topic_has_no_history(self):
        self.ok("topic", "set", "room:*", "--replay", "disk")
        self.follow("A topic has no history")
        self.ok("pub", "room:1", "hello", "--ack", "stored")

    def test_the_disk_fills_up(self):
        self.publish("small", topic="orders.a")
        self.publish("x" * 100_000, topic="orders.b")
        self.assertRegex(self.follow("The disk fills up"),
                         r"(?s)orders\.b.*orders\.a.*2 messages in 2 persistent.*ballast")


if __name__ == "__main__":
    unittest.main(defaultTest="Incidents", verbosity=2)
