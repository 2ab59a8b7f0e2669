#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Redis patterns select topics in settings, deletions and lists, but only by their own spelling."""
import signal
import unittest

from command_case import CommandCase
from keepers_case import KeepersCase
from library_clients import start_client
from logins import login_of, table, users
from processes import eventually


class GlobCase(CommandCase):
    def start(self, text="[node]\n"):
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(text)
        self.start_broker("listen.peer=", "store.ballast=0B", f"node.data_dir={self.stage.folder}/data",
                          config=self.config)

    def replay(self, topic):
        return self.json_of("topic", "show", topic)["replay"]

    def listed(self, *words, field="topic"):
        return [each[field] for each in self.json_lines(self.ok(*words, "--json"))]


class OneNode(GlobCase):
    def test_a_glob_gives_logs_that_outlive_the_node(self):
        self.start()
        self.ok("topic", "set", "--glob", "chat:*", "--replay", "disk")
        self.ok("topic", "set", "*.eu", "--retain-messages", "7", "--yes")
        for topic in ("chat:1", "chat:2.eu", "chats"):
            self.ok("pub", topic, "hello")
        self.broker.kill()
        self.broker.wait()
        self.start()
        self.assertEqual(self.listed("topics", "--glob", "chat:*", field="retain_messages"), [0, 7])
        self.assertEqual(self.ok("sub", "--glob", "chat:*", "--from", "earliest", "--count", "2").count("hello"), 2)
        self.assertEqual(self.json_of("topic", "show", "chat:1")["settings_filter"], "glob:chat:*")
        self.assertEqual(self.listed("rules", field="kind"), ["wildcard", "glob"])
        deleted = self.belfry("topic", "delete", "--glob", "chat:[12]*", "--yes")
        self.assertIn(b"deleted 2 topics with 2 messages", deleted.stderr)
        self.ok("pub", "chat:3", "x")
        self.assertIn("--yes", self.belfry("topic", "set", "--glob", "chat:*", "--reset").stderr.decode())
        self.assertIn(b"deleted 1 message", self.belfry("topic", "set", "--glob", "chat:*", "--reset", "--yes").stderr)
        self.assertEqual(self.replay("chat:3"), "none")
        self.assertIn(" 4", (self.stage.folder / "data/topic-settings").read_text().splitlines()[0],
                      "0.4 reads it again")

    def test_the_spelling_without_glob_keeps_its_meaning_and_says_so(self):
        self.start()
        for words in (("set", "chat:*", "--replay", "memory"), ("delete", "chat:*", "--yes")):
            self.assertEqual(self.replay("chat:*"), "none" if words[0] == "set" else "memory")
            self.assertEqual(self.replay("chat:1"), "none")
            self.assertIn(b"--glob 'chat:*'", self.belfry("topic", *words).stderr)

    def test_tables_take_globs_in_their_order_and_on_reload(self):
        text = table("topics", glob="chat:tmp:*", replay="none") + table("topics", glob="chat:*", replay="disk")
        self.start(text)
        self.assertEqual([self.replay(each) for each in ("chat:tmp:1", "chat:1", "room:1")], ["none", "disk", "none"])
        self.config.write_text(text + table("topics", match="glob:room:?", replay="memory")
                               + table("topics", match="glob:user:*", replay="memory"))
        self.broker.send_signal(signal.SIGHUP)
        eventually("it applies", lambda: self.replay("user:1") == "memory")
        self.assertEqual(self.replay("room:1"), "none", "this is a topic's name, as it was")
        self.assertIn('write glob = "room:?"', self.ok("status"))
        self.assertEqual(set(self.listed("rules", field="source")), {"configuration"})

    def test_the_libraries_declare_globs(self):
        self.start()
        for language, code in (("node", "await client.ensureTopics({ glob: 'node:*' }, { replay: 'disk' });"),
                               ("python", "await client.ensure_topics(belfry.Glob('python:*'), replay='disk')")):
            for _ in range(2):
                start_client(self.stage, language, self.environment["BELFRY_SERVER"], "web", code)
            self.assertEqual(self.replay(f"{language}:1"), "disk")

    def test_a_glob_needs_the_permission_for_all_its_topics(self):
        self.start(users(self.stage.folder, chat={"administer": ["glob:chat:*"], "operate": ["glob:chat:*"]},
                         shop={"administer": ["shop.>"]}))

        def of(user):
            (self.stage.folder / user).write_text(login_of(user).token)
            return "--token-file", str(self.stage.folder / user)
        for user, glob, code in (("chat", "chat:eu:*", 0), ("chat", "chat*", 1), ("shop", "shop.*", 0),
                                 ("shop", "sho?.*", 1)):
            done = self.belfry("topic", "set", "--glob", glob, "--replay", "memory", *of(user))
            self.assertEqual(done.returncode, code, done)
        self.assertEqual(self.listed("rules", *of("chat"), field="filter"), ["chat:eu:*"])

    def test_a_glob_leaves_the_topics_of_consumer_groups_alone(self):
        self.start()
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.ok("topic", "set", "--glob", "*", "--replay", "memory")
        self.assertEqual((self.replay("belfry.group.billing"), self.replay("a")), ("disk", "memory"))
        self.ok("pub", "a", "x")
        self.assertEqual(self.listed("topic", "delete", "--glob", "*", "--yes"), ["a"])


class Cluster(KeepersCase):
    def test_a_glob_reaches_every_node_and_its_logs_survive_one(self):
        self.ok("topic", "set", "--glob", "chat:*", "--replay", "disk", "--replicas", "3",
                "--server", self.nodes["a"].server)
        topics = [f"chat:{number}" for number in range(6)]
        for topic in topics:
            self.ok("pub", topic, "hello", "--ack", "replicated", "--server", self.nodes["b"].server)
        self.kill(*"abc")
        self.start_nodes("bc")
        for topic in topics:
            eventually("it is read", lambda topic=topic: b"hello" in self.belfry(
                "fetch", topic, "--server", self.nodes["c"].server).stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
