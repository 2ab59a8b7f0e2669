#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`belfry sub --from`, `belfry fetch` and `belfry pub --ack stored` as scripts see them."""
import json
import os
import unittest

from command_case import CommandCase
from processes import PATIENCE, eventually


class Replay(CommandCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.keep_topics("log.>")
        self.port = self.start_broker(config=self.config)

    def publish(self, count, topic="log.a"):
        done = self.ok("pub", topic, "--lines", "--ack", "stored", "--json",
                       stdin="\n".join(str(number) for number in range(count)).encode())
        return self.json_lines(done)

    def sub(self, *words):
        """To its end, which --count must bring; the lines without states."""
        lines = self.json_lines(self.ok("sub", *words, "--json"))
        return [line for line in lines if line["type"] != "state"]

    def test_outcomes_say_where_and_how_safe(self):
        first, second = self.publish(2)
        self.assertEqual((first["outcome"], first["achieved"], first["offset"]), ("ok", "stored", 0))
        self.assertEqual((second["epoch"], second["offset"]), (first["epoch"], 1))
        self.assertRegex(self.ok("pub", "log.a", "x", "--ack", "stored"),
                         r"^ok: stored, 0 subscribers on 0 nodes, offset 2 of epoch [0-9a-f]{16}\n$")
        error = self.fails(1, "pub", "live.a", "x", "--ack", "stored")
        self.assertIn("not published", error)

    def test_a_lower_limit_locks_nobody_out_of_what_is_stored(self):
        topic = "log." + 100 * "x"
        self.publish(3, topic)
        self.stage.end(self.broker)
        self.start_broker("limits.topic_bytes=20", config=self.config)
        self.fails(1, "pub", topic, "one more")
        self.assertEqual(self.json_of("topic", "show", topic)["head"], 3)
        self.assertEqual(self.json_of("topics", topic)["topic"], topic)
        self.assertEqual(len(self.json_lines(self.ok("fetch", topic, "--json"))), 3)
        read = self.sub(topic, "--from", "earliest", "--count", "3")
        self.assertEqual([line["payload"] for line in read if line["type"] == "message"], ["0", "1", "2"])
        self.ok("topic", "set", topic, "--retain-messages", "2")
        self.ok("topic", "delete", topic, "--yes")
        self.assertIsNone(self.json_of("topic", "show", topic)["head"])

    def damage_one_block(self):
        """Of the log, in a copy of the store that is served from now on."""
        backup, data = self.stage.folder / "backup", self.stage.folder / "restored"
        self.ok("backup", str(backup))
        self.stage.end(self.broker)
        table = max(backup.rglob("*.sst"), key=lambda path: path.stat().st_size)
        with open(table, "r+b") as file:
            file.seek(table.stat().st_size // 2)
            file.write(b"damage")
        self.assertIn(b"some messages are corrupt", self.belfry("restore", str(backup), str(data)).stderr)
        self.start_broker(f"node.data_dir={data}", config=self.config)

    def test_damage_is_passed_over_if_asked(self):
        count = 2000
        self.ok("pub", "log.a", "--lines", "--ack", "stored",
                stdin="\n".join(os.urandom(200).hex() for _ in range(count)).encode())
        self.damage_one_block()
        error = self.fails(1, "fetch", "log.a")
        self.assertRegex(error, r"part of log\.a is corrupt, starting at offset \d+; use --skip-damaged to read past it$")

        def accounted(lines):
            """Each offset once, in order, as a message or in the one gap."""
            due = 0
            for line in lines:
                if line["type"] == "gap":
                    self.assertEqual((line["cause"], line["from"], line["count"]),
                                     ("damaged", due, line["to"] - due))
                    due = line["to"]
                elif line["type"] == "message":
                    self.assertEqual(line["offset"], due)
                    due += 1
            self.assertEqual(due, count)
            self.assertEqual(len([line for line in lines if line["type"] == "gap"]), 1)

        fetched = self.json_lines(self.ok("fetch", "log.a", "--skip-damaged", "--json"))
        accounted(fetched)
        readable = len(fetched) - 1
        self.assertGreater(readable, count // 2)
        (lost,) = [line for line in fetched if line["type"] == "gap"]
        with_key = self.json_lines(self.ok("fetch", "log.a", "--key", "", "--skip-damaged", "--json"))
        self.assertEqual(with_key, [{**line, "count": None} if line == lost else line for line in fetched])
        accounted(self.sub("log.a", "--from", "earliest", "--skip-damaged", "--count", str(readable)))
        accounted(self.sub("log.>", "--from", "age:1h", "--skip-damaged", "--count", str(readable)))
        self.assertEqual(len(self.json_lines(self.ok("fetch", "log.a", "--skip-damaged", "--count",
                                                     str(readable - 1), "--json"))), readable)
        reader = self.start_sub("log.a", "--from", "earliest", "--json")
        notice = next(line for line in map(json.loads, reader.stdout) if line["type"] == "notice")
        reader.stdout.close()
        self.assertEqual(notice["code"], "store_damaged")
        self.assertIn("--skip-damaged", notice["text"])

    def test_bench(self):
        words = ["bench", "replay", "--topic-prefix", "log.bench", "--messages", "500", "--publishers", "2", "--readers",
                 "3", "--json"]
        for ack in ("stored", "accepted"):
            (result,) = self.json_lines(self.ok(*words, "--ack", ack))
            self.assertEqual((result["published"], result["failed"], result["unknown"]), (500, 0, 0), result)
            self.assertEqual((result["expected"], result["delivered"], result["gaps"]), (1500, 1500, 0), result)
            for name in ("publishes_per_s", "read_per_s", "p50_us", "p99_us", "seconds"):
                self.assertGreater(result[name], 0, name)
            self.assertIsNotNone(result["broker_cpu_s"])
        # Each run deletes its topic.
        eventually("nothing is kept", lambda: not any(each["bytes"] for each in self.json_lines(
            self.ok("topics", "log.>", "--json"))))
        text = self.ok("bench", "replay", "--topic-prefix", "log.bench", "--messages", "10", "--readers", "0")
        self.assertIn("published   10 in", text)
        self.assertNotIn("read  ", text)

    def test_bench_of_a_topic_without_replay_says_what_to_configure(self):
        for ack in ("stored", "accepted"):
            error = self.fails(1, "bench", "replay", "--topic-prefix", "live.bench", "--messages", "10", "--ack", ack)
            self.assertIn("is not a replay topic", error)
            self.assertIn("belfry topic set 'live.bench.>' --wildcard --replay disk", error)

    def test_sub_from_each_start(self):
        epoch = self.publish(10)[0]["epoch"]
        def offsets(start, count):
            lines = self.sub("log.a", "--from", start, "--count", str(count))
            return [line["offset"] for line in lines if line["type"] == "message"]
        self.assertEqual(offsets("earliest", 10), list(range(10)))
        self.assertEqual(offsets("last:3", 3), [7, 8, 9])
        self.assertEqual(offsets("offset:8", 2), [8, 9])
        self.assertEqual(offsets("age:1h", 10), list(range(10)))
        self.assertEqual(offsets("time:2020-01-01T00:00:00Z", 10), list(range(10)))
        verdict, attached, *messages = self.sub("log.>", "--from", "last:2", "--count", "2")
        self.assertEqual(verdict, {"type": "subscribed", "filter": "log.>", "verdict": "new", "epoch": None,
                                   "head": None, "floor": None})
        self.assertEqual(attached, {"type": "subscribed", "filter": "log.>", "topic": "log.a", "verdict": "new",
                                    "epoch": epoch, "next": 8, "head": 10, "floor": 0})
        self.assertEqual([(each["payload"], each["epoch"]) for each in messages], [("8", epoch), ("9", epoch)])

    def test_sub_goes_on_with_what_comes_and_lives_through_a_restart(self):
        self.publish(3)
        sub = self.start_sub("log.>", "--from", "earliest", "--json", "--count", "9")
        eventually("the history was read", lambda: self.json_of("topic", "show", "log.a")["subscribers"] == 1)
        self.publish(3)
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(port=self.port, config=self.config)
        self.publish(3)
        out, _ = sub.communicate(timeout=PATIENCE)
        lines = self.json_lines(out)
        self.assertEqual([line["offset"] for line in lines if line["type"] == "message"], list(range(9)))
        self.assertEqual([line for line in lines if line["type"] == "gap"], [])

    def test_a_log_that_was_not_served_for_a_while_says_so(self):
        before = self.publish(3)[0]["epoch"]
        for config in (None, self.config):
            self.assertEqual(self.stage.end(self.broker), 0)
            self.start_broker(f"node.data_dir={self.stage.folder / 'data'}", port=self.port, config=config)
            self.assertEqual(self.belfry("pub", "log.a", "more").returncode, 0 if config else 1)
        after = self.json_of("topic", "show", "log.a")
        self.assertEqual(after["head"], 4, "the refused message is not in the log")
        self.assertNotEqual(after["epoch"], before, "so that its readers are told")
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(port=self.port, config=self.config)
        self.assertEqual(self.json_of("topic", "show", "log.a")["epoch"], after["epoch"])

    def test_so_does_one_that_was_live_while_the_store_was_offline(self):
        before = self.publish(3)[0]["epoch"]
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(
            f"node.data_dir={self.stage.folder / 'data'}", f"node.runtime_dir={self.broken_runtime_dir()}")
        self.ok("pub", "log.a", "not in the log")
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(port=self.port, config=self.config)
        after = self.json_of("topic", "show", "log.a")
        self.assertEqual(after["head"], 3)
        self.assertNotEqual(after["epoch"], before, "so that its readers are told")

    def test_a_topic_that_turns_live_still_reaches_its_readers(self):
        self.publish(1)
        sub = self.start_sub("log.a", "--from", "earliest", "--json", "--count", "3")
        eventually("it reads", lambda: self.json_of("topic", "show", "log.a")["subscribers"] == 1)
        self.ok("topic", "set", "log.a", "--replay", "none", "--yes")
        self.ok("pub", "log.a", "live one")
        self.ok("pub", "log.a", "live two")
        lines = self.json_lines(sub.communicate(timeout=PATIENCE)[0])
        messages = [line for line in lines if line["type"] == "message"]
        self.assertEqual([line["offset"] for line in messages], [0, None, None])
        self.assertEqual([line["payload"] for line in messages[1:]], ["live one", "live two"])

    def test_a_store_that_is_offline_is_what_a_subscriber_blames(self):
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(f"node.runtime_dir={self.broken_runtime_dir()}", config=self.config)
        done = self.belfry("--timeout", "2s", "sub", "log.a", "--from", "earliest")
        self.assertEqual(done.returncode, 1)
        self.assertIn("cannot serve the request (STORE_OFFLINE)", done.stderr.decode().splitlines()[-1])

    def test_a_break_is_told_where_live_topics_match(self):
        subs = {filter: self.start_sub(filter, "--from", "now", "--json") for filter in ("rooms.>", "log.>")}

        def both_there():
            return [self.json_of("topic", "show", topic)["subscribers"] for topic in ("rooms.a", "log.a")] == [1, 1]
        eventually("both are there", both_there)
        # Those that were live may have lost something also if they have replay afterwards.
        for kept in ("log.>", ">"):
            config = self.stage.keep_topics(kept)
            self.broker.kill()
            self.broker.wait()
            self.start_broker(port=self.port, config=config)
            eventually("both are back", both_there)
            for topic in ("rooms.a", "log.a"):
                self.ok("pub", topic, "last")
            for filter, sub in subs.items():
                types = []
                while not types or types[-1] != "message":
                    types.append(json.loads(sub.stdout.readline())["type"])
                self.assertEqual("gap" in types, filter == "rooms.>", types)

    def test_now_is_from_now_on(self):
        self.publish(3)
        sub = self.start_sub("log.a", "--from", "now", "--json", "--count", "1")
        self.assertEqual(json.loads(sub.stdout.readline())["type"], "state")
        self.assertEqual(json.loads(sub.stdout.readline())["type"], "subscribed")
        self.publish(1)
        message = json.loads(sub.communicate(timeout=PATIENCE)[0].splitlines()[-1])
        self.assertEqual(message["offset"], 3)

    def test_fetch(self):
        self.publish(10)
        def offsets(*words):
            return [line["offset"] for line in self.json_lines(self.ok("fetch", "log.a", "--json", *words))]
        self.assertEqual(offsets(), list(range(10)))
        self.assertEqual(offsets("--from", "offset:2", "--to", "offset:5"), [2, 3, 4])
        self.assertEqual(offsets("--from", "last:4", "--count", "2"), [6, 7])
        self.assertEqual(offsets("--from", "now"), [])
        self.assertEqual(self.ok("fetch", "log.a", "--from", "last:1"), "log.a 9\n")
        self.assertIn("has no history", self.fails(1, "fetch", "log.none"))
        self.assertIn("is not a replay topic", self.fails(1, "fetch", "live.a"))

    def test_fetch_tells_what_is_gone_at_the_end_too(self):
        self.ok("topic", "set", "log.short", "--replay", "memory", "--retain-messages", "2")
        self.ok("pub", "log.short", "x", "--count", "5")

        def gone():
            return self.json_lines(self.ok("fetch", "log.short", "--json", "--from", "offset:0", "--to", "offset:2"))
        eventually("they are removed", lambda: [line["type"] for line in gone()] == ["gap"])
        self.assertEqual([(line["from"], line["to"]) for line in gone()], [(0, 2)])

    def test_a_start_by_age_tells_what_retention_took_of_that_time(self):
        self.ok("topic", "set", "log.short", "--replay", "memory", "--retain-messages", "2")
        self.ok("pub", "log.short", "x", "--count", "5")
        for start in ("offset:0", "age:1h", "time:0001-01-01T00:00:00Z"):
            for lines in (self.json_lines(self.ok("fetch", "log.short", "--json", "--from", start)),
                          self.sub("log.short", "--from", start, "--count", "2")):
                gap, *messages = [line for line in lines if line["type"] != "subscribed"]
                self.assertEqual((gap["type"], gap["from"], gap["to"], gap["count"]), ("gap", 0, 3, 3), start)
                self.assertEqual([line["offset"] for line in messages], [3, 4])
        self.assertEqual(self.ok("fetch", "log.short", "--from", "time:9999-01-01T00:00:00Z"), "")

    def test_many_are_fetched(self):
        self.ok("pub", "log.big", "x" * 1000, "--count", "50000")
        offsets = [line["offset"] for line in self.json_lines(self.ok("fetch", "log.big", "--json"))]
        self.assertEqual(offsets, list(range(50000)))

    def test_what_cannot_be_is_refused(self):
        self.publish(1)
        for words, what in ((["live.a", "--from", "earliest"], "is not a replay topic"),
                            (["log.a", "--from", "offset:5"], "beyond the end")):
            done = self.belfry("sub", *words)
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stderr.decode().splitlines()[-1], rf"^belfry: .*{what}.*; .+")


if __name__ == "__main__":
    unittest.main(verbosity=2)
