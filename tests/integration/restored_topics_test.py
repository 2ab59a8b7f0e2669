#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""belfry restore --topic: deleted topics come back into a running broker or cluster, once."""
import contextlib
import shutil
import signal
import unittest

from command_case import CommandCase
from keepers_case import KeepersCase
from pages import bad_days
from processes import eventually
from tcp_proxy import TcpProxy


class RestoredTopics(CommandCase):
    def setUp(self):
        super().setUp()
        self.port = self.start_broker(config=self.stage.keep_topics("log.>"))
        self.backup = self.stage.folder / "backup"

    def publish(self, topic, *payloads):
        self.ok("pub", topic, "--lines", "--ack", "stored", stdin="\n".join(payloads).encode())

    def save(self):
        self.ok("backup", str(self.backup))

    def delete(self, topic):
        self.ok("topic", "delete", topic, "--yes")

    def restore(self, topic, *words):
        lines = self.json_lines(self.ok("restore", str(self.backup), "--topic", topic, "--json", *words))
        return {line["topic"]: (line["messages"], line["present"]) for line in lines}

    @contextlib.contextmanager
    def paused_restore(self, topic):
        """Yields a restore whose first MB has reached the broker. The rest follows, and it ends, after the block."""
        with TcpProxy(self.port, pause_after=1_000_000) as proxy:
            restoring = self.stage.run("belfry", "restore", self.backup, "--topic", topic, "--timeout", "1m",
                                       "--server", f"127.0.0.1:{proxy.server_address[1]}", env=self.environment)
            eventually("some are back", lambda: self.json_of("topic", "show", topic)["head"])
            yield restoring
            proxy.resumed.set()
            restoring.wait()

    def messages(self, topic):
        return [line for line in self.json_lines(self.ok("fetch", topic, "--json")) if line["type"] == "message"]

    def payloads(self, topic):
        return [message["payload"] for message in self.messages(topic)]

    def test_a_message_keeps_its_key_and_headers(self):
        self.ok("pub", "log.a", "one", "--ack", "stored", "--key", "k", "--header", "a=1", "--header", "a=2")
        self.publish("log.a", "two")
        (old, _) = self.messages("log.a")
        self.save()
        self.delete("log.a")
        said = self.ok("restore", str(self.backup), "--topic", "log.a")
        self.assertEqual(said, "log.a: 2 messages\n"
                               "restored 2 messages in 1 topic; the messages have new offsets and timestamps\n")
        new, last = self.messages("log.a")
        self.assertEqual((new["payload"], new["key"], last["payload"]), ("one", "k", "two"))
        self.assertEqual(new["headers"], {"a": ["1", "2"], "belfry-restored": f"0@{old['time']}",
                                          "belfry-origin": old["uid"].removeprefix("log.a/")})
        self.assertEqual([path.name for path in self.stage.folder.glob("backup*")], ["backup"])

    def test_only_deleted_topics_come_back(self):
        for topic in ("log.a", "log.b", "log.c"):
            self.publish(topic, "one", "two")
        self.save()
        self.publish("log.b", "three")
        self.delete("log.a")
        self.assertEqual(self.restore("log.>"), {"log.a": (2, 0)})
        self.assertEqual(self.payloads("log.a"), ["one", "two"])
        self.assertEqual(self.payloads("log.b"), ["one", "two", "three"])
        self.assertIn("nothing to restore", self.ok("restore", str(self.backup), "--topic", "log.b"))

    def test_a_topic_with_new_messages_needs_a_word(self):
        self.publish("log.a", "one", "two")
        self.save()
        self.delete("log.a")
        self.publish("log.a", "new")
        self.assertRegex(self.fails(1, "restore", str(self.backup), "--topic", "log.a"),
                         "newer messages in log.a; add --append")
        self.assertEqual(self.payloads("log.a"), ["new"])
        self.assertEqual(self.restore("log.a", "--append"), {"log.a": (2, 0)})
        self.assertEqual(self.restore("log.a", "--append"), {"log.a": (0, 2)})
        self.assertEqual(self.payloads("log.a"), ["new", "one", "two"])

    def test_it_continues_after_an_interruption(self):
        count = 50_000
        self.publish("log.a", *(str(number) for number in range(count)))
        self.save()
        self.delete("log.a")
        with self.paused_restore("log.a") as restoring:
            restoring.send_signal(signal.SIGINT)
        self.assertEqual(restoring.returncode, 1)
        self.assertEqual([path.name for path in self.stage.folder.glob("backup*")], ["backup"])
        (published, present), = self.restore("log.a").values()
        self.assertEqual(published + present, count)
        self.assertGreater(min(published, present), 0)
        self.assertEqual(self.payloads("log.a"), [str(number) for number in range(count)])

    def test_what_was_restored_and_saved_again_is_the_same_log(self):
        self.publish("log.a", "one")
        self.save()
        self.delete("log.a")
        self.restore("log.a")
        self.publish("log.a", "two")
        shutil.rmtree(self.backup)
        self.save()
        self.assertEqual(self.restore("log.a"), {})
        self.delete("log.a")
        self.assertEqual(self.restore("log.a"), {"log.a": (2, 0)})
        self.assertEqual(self.restore("log.a"), {"log.a": (0, 2)})

    def test_what_retention_has_removed_does_not_come_back_again(self):
        self.publish("log.a", *"12345")
        self.save()
        self.delete("log.a")
        self.ok("topic", "set", "log.a", "--retain-messages", "2")
        self.restore("log.a")
        eventually("the oldest are removed", lambda: self.payloads("log.a") == ["4", "5"])
        self.assertEqual(self.restore("log.a"), {"log.a": (0, 2)})

    def test_another_backup_is_not_taken_for_what_retention_has_removed(self):
        self.publish("log.a", *"123")
        self.save()
        self.ok("topic", "set", "log.a", "--retain-messages", "2")
        self.publish("log.a", *"456")
        eventually("the oldest are removed", lambda: self.payloads("log.a") == ["5", "6"])
        later = str(self.stage.folder / "later")
        self.ok("backup", later)
        self.delete("log.a")
        self.ok("topic", "set", "log.a", "--retain-messages", "2")
        self.restore("log.a")
        eventually("the first is removed", lambda: self.payloads("log.a") == ["2", "3"])
        self.assertIn("another backup", self.fails(1, "restore", later, "--topic", "log.a", "--append"))

    def test_values_come_back_without_their_messages(self):
        self.ok("topic", "set", "log.a", "--retain-messages", "1", "--keys", "10")
        for key, value in ("a", "1"), ("n", "2"), ("b", "3"):
            self.ok("pub", "log.a", value, "--key", key, "--ack", "stored", "--header", "belfry-if=absent")
        self.ok("pub", "log.a", "", "--key", "n", "--ack", "stored", "--header", "belfry-add=5")
        eventually("retention removes the others", lambda: self.payloads("log.a") == ["7"])
        self.save()
        self.ok("topic", "delete", "log.a", "--yes")
        self.assertIn("keys is not set for log.a", self.fails(1, "restore", str(self.backup), "--topic", "log.a"))
        self.ok("topic", "set", "log.a", "--replay", "disk", "--keys", "10")
        self.assertEqual(self.restore("log.a"), {"log.a": (3, 0)})
        values = self.json_lines(self.ok("fetch", "log.a", "--from", "state", "--json"))
        self.assertEqual([(each["key"], each["payload"]) for each in values if each["type"] == "message"],
                         [("a", "1"), ("b", "3"), ("n", "7")])

    def entries(self, topic):
        lines = self.json_lines(self.ok("fetch", topic, "--from", "state", "--json"))
        return {each["key"]: each["payload"] for each in lines if each["type"] == "message"}

    def expire(self, topic):
        self.ok("topic", "set", topic, "--retain-age", "1s", "--yes")
        eventually("its messages expire", lambda: not self.payloads(topic))

    def test_an_expired_entry_comes_back_as_history_only(self):
        self.ok("topic", "set", "log.>", "--keys", "10")
        for value in "one", "two":
            self.ok("put", "log.a", "text", value, "--ttl", "200ms")
        eventually("the entry expires", lambda: not self.entries("log.a"))
        self.ok("put", "log.a", "stays", "three")
        self.save()
        self.delete("log.a")
        self.restore("log.a")
        self.assertEqual([each for each in self.payloads("log.a") if each], ["one", "two", "three"])
        self.assertEqual(self.entries("log.a"), {"stays": "three"})

    def test_a_topic_without_messages_was_not_deleted(self):
        self.ok("topic", "set", "log.>", "--keys", "10")
        for topic in ("log.changed", "log.emptied", "log.deleted"):
            self.ok("put", topic, "ann", "admin")
        self.save()
        self.ok("put", "log.changed", "ann", "guest")
        self.ok("pub", "log.emptied", "", "--key", "ann", "--ack", "stored")
        self.expire("log.changed")
        self.expire("log.emptied")
        self.delete("log.deleted")
        self.assertEqual(self.restore("log.>", "--append"), {"log.deleted": (1, 0)})
        self.assertEqual([self.entries(f"log.{each}") for each in ("changed", "emptied", "deleted")],
                         [{"ann": "guest"}, {}, {"ann": "admin"}])

    def test_newer_entries_of_a_deleted_topic_stay(self):
        self.ok("topic", "set", "log.>", "--keys", "10")
        for key, value in ("ann", "member"), ("ann", "admin"), ("bob", "member"), ("bob", "admin"), ("eve", "admin"):
            self.ok("put", "log.a", key, value)
        self.save()
        self.delete("log.a")
        self.ok("put", "log.a", "ann", "guest")
        self.expire("log.a")
        self.assertIn("add --append", self.fails(1, "restore", str(self.backup), "--topic", "log.a"))
        self.ok("topic", "set", "log.a", "--retain-age", "1h")
        self.ok("pub", "log.a", "", "--key", "eve", "--ack", "stored")
        self.assertIn("2 messages, 3 left out because their keys have newer entries",
                      self.ok("restore", str(self.backup), "--topic", "log.a", "--append"))
        self.assertEqual(self.entries("log.a"), {"ann": "guest", "bob": "admin"})
        self.ok("put", "log.a", "bob", "guest")
        self.assertEqual(self.restore("log.a", "--append"), {"log.a": (0, 2)})
        self.assertEqual(self.entries("log.a"), {"ann": "guest", "bob": "guest"})

    def test_a_key_that_is_deleted_during_the_restore_stays_deleted(self):
        self.ok("topic", "set", "log.>", "--keys", "10")
        self.ok("pub", "log.a", "--lines", "--key", "busy", "--ack", "stored", stdin=(b"x" * 2000 + b"\n") * 900)
        self.ok("put", "log.a", "ann", "admin")
        self.save()
        self.delete("log.a")
        with self.paused_restore("log.a") as restoring:
            self.ok("pub", "log.a", "", "--key", "ann", "--ack", "stored")
        self.assertEqual(restoring.returncode, 0)
        self.assertEqual(self.entries("log.a"), {"busy": "x" * 2000})

    def test_forwarded_headers_of_a_restored_message_make_a_new_message(self):
        for topic in ("log.a", "log.b"):
            self.publish(topic, "one")
        self.publish("log.b", "two")
        self.save()
        self.delete("log.a")
        self.restore("log.a")
        self.delete("log.b")
        (restored,) = self.messages("log.a")
        for topic in ("log.a", "log.b"):
            self.ok("pub", topic, "one", "--ack", "stored",
                    *(f"--header={name}={value}" for name, value in restored["headers"].items()))
        self.assertEqual(len({each["uid"] for each in self.messages("log.a")}), 2)
        self.assertIn("add --append", self.fails(1, "restore", str(self.backup), "--topic", "log.b"))

    def test_a_forwarded_header_does_not_stand_for_a_message_of_the_backup(self):
        self.publish("log.a", "one")
        self.save()
        self.delete("log.a")
        self.restore("log.a")
        (restored,) = self.messages("log.a")
        self.delete("log.a")
        self.ok("pub", "log.a", "new", "--ack", "stored",
                f"--header=belfry-restored={restored['headers']['belfry-restored']}")
        self.assertIn("add --append", self.fails(1, "restore", str(self.backup), "--topic", "log.a"))
        self.assertEqual(self.restore("log.a", "--append"), {"log.a": (1, 0)})

    def test_nobody_claims_the_uid_of_another_topic(self):
        self.publish("log.a/b", "one")
        (other,) = self.messages("log.a/b")
        self.ok("pub", "log.a", "two", "--ack", "stored", "--header", "belfry-restored=0@now",
                "--header", f"belfry-origin={other['uid'].removeprefix('log.a/')}")
        self.assertRegex(self.messages("log.a")[0]["uid"], r"^log\.a/\d+-0$")

    def test_settings_of_the_backup_remove_nothing(self):
        self.publish("log.a", "one", "two")
        self.save()
        self.ok("topic", "set", "log.a", "--retain-messages", "1")
        self.ok("backup", str(self.stage.folder / "later"))
        shutil.copy(self.stage.folder / "later/topic-settings", self.backup)
        self.delete("log.a")
        self.assertEqual(self.restore("log.a"), {"log.a": (2, 0)})

    def test_errors(self):
        self.publish("log.a", "one")
        self.save()
        restore = ("restore", str(self.backup), "--topic")
        self.assertIn("no topic in the backup matches other; the backup contains log.a",
                      self.fails(1, *restore, "other"))
        self.delete("log.a")
        self.ok("topic", "set", "log.a", "--replay", "none")
        self.assertRegex(self.fails(1, *restore, "log.a"), "replay is not enabled for log.a; .* belfry topic set")
        self.stage.end(self.broker)
        self.assertIn("cannot reach", self.fails(1, *restore, "log.a", "--timeout", "100ms"))


class RestoredInCluster(KeepersCase):
    def test_a_topic_was_deleted_by_mistake(self):
        day = bad_days()["a topic was deleted by mistake"]
        server = ("--server", self.nodes["b"].server)
        topics = ("log.a", "log.b", "log.c")
        for topic in topics:
            self.ok("pub", topic, "--lines", "--ack", "stored", *server, stdin=b"one\ntwo")
        backup = str(self.stage.folder / "backup")
        self.ok("backup", backup, *server)
        self.ok("topic", "delete", "log.a", "--yes", *server)
        self.assertIn(day.sign, self.fails(1, "fetch", "log.a", *server))
        (command,) = day.commands
        self.ok(*(word.replace("/backups/monday", backup) for word in command), *server)
        for topic in topics:
            self.assertEqual(self.payloads("c", topic), ["one", "two"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
