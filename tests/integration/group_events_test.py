#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What happens around a consumer group: handlers that hang, late receipts, restarts, deletions, dead letters,
requests that have ended, and nodes that cannot serve."""
import array
import fcntl
import json
import os
import shutil
import signal
import subprocess
import termios
import unittest

from groups_test import GroupCase
from keepers_case import KeepersCase
from processes import PATIENCE, eventually

PIPE_BYTES = 4096
# A command that prints this hangs until its pipe is read.
LONG = "x" * 30 * PIPE_BYTES


class EventCase(GroupCase):
    def setUp(self):
        super().setUp()
        self.start()

    def restart(self):
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()

    def create(self, *words, group="billing", topics="orders.>"):
        self.ok("group", "set", group, "--filter", topics, *words)

    def next(self, count=1, group="billing"):
        """Waits for that many messages, from whatever the group consumes."""
        topics = self.show(group)["filter"].replace(">", "%3E")
        messages = []

        def pulled():
            target = f"/pull?group={group}&topic={topics}&limit={count - len(messages)}&wait=1s"
            messages.extend(self.post(target)["messages"])
            return len(messages) == count
        eventually(f"{group} delivers {count}", pulled)
        return messages

    def answer(self, messages, more="", group="billing"):
        """How many receipts were valid."""
        receipts = ",".join(each["receipt"] for each in messages)
        return self.post(f"/ack?group={group}", f"receipt={receipts}{more}")["acknowledged"]

    def start_piped(self, *words):
        """A command with a small pipe that nobody reads."""
        reader, writer = os.pipe()
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        command = self.stage.run("belfry", *words, env=self.environment, stdout=writer, stderr=subprocess.DEVNULL)
        os.close(writer)
        command.stdout = open(reader, "rb")
        self.addCleanup(command.kill)
        return command

    def await_full(self, command):
        def is_full():
            waiting = array.array("i", [0])
            fcntl.ioctl(command.stdout, termios.FIONREAD, waiting)
            return waiting[0] >= PIPE_BYTES
        eventually("its pipe is full", is_full)

    def start_logged(self, *words):
        """A command, and a function that gives what it has printed."""
        path = self.stage.folder / f"output-{len(self.stage.programs)}"
        with open(path, "wb") as output:
            command = self.stage.run("belfry", *words, env=self.environment, stdout=output, stderr=output)
        return command, path.read_text

    def await_workers(self, count, group="billing"):
        eventually(f"{count} workers", lambda: f'"workers_total":{count},'.encode() in self.belfry(
            "group", "show", group, "--json").stdout)

    def letters(self, count, group="billing"):
        def stored():
            lines = self.json_lines(self.belfry("fetch", f"belfry.dead.{group}", "--json").stdout.decode())
            return len(lines) == count and lines
        return eventually(f"{group} has {count} dead letters", stored)


def attempts(messages):
    return [(each["payload"], each["tries"]) for each in messages]


class Deadlines(EventCase):
    def test_a_message_that_hangs_holds_up_no_other(self):
        self.create("--deadline", "300ms", "--backoff", "0", "--max-attempts", "3")
        self.publish("hangs")
        for attempt in (1, 2, 3):
            self.assertEqual(attempts(self.next()), [("hangs", attempt)])
        self.publish(*range(100))
        self.assertEqual(sorted(set(map(int, self.take(100)))), list(range(100)))
        (letter,) = self.letters(1)
        self.assertEqual(letter["headers"]["belfry-dead-reason"], "no result within the deadline")

    def test_jobs_that_wait_behind_a_long_one_go_to_an_idle_worker(self):
        self.create("--deadline", "1h")
        busy = self.start_piped("sub", "orders.>", "--group", "billing")
        # They are so short that the worker fetches ahead.
        self.publish(*range(100), LONG, *range(100, 150))
        for _ in range(100):
            busy.stdout.readline()
        self.await_full(busy)
        self.assertEqual(sorted(map(int, self.take(50))), list(range(100, 150)))
        eventually("only the long one is left", lambda: self.show()["lag"] == 1)
        self.assertEqual(self.show()["failed"], 0)

    def test_a_hanging_worker_is_shown_and_its_message_goes_to_another(self):
        self.create("--deadline", "500ms")
        busy = self.start_piped("sub", "orders.>", "--group", "billing")
        self.publish(LONG)
        self.await_full(busy)
        eventually("it is overdue", lambda: [each["state"] for each in self.show()["workers"]] == ["overdue"])
        self.publish("next")
        self.assertEqual(sorted(self.take(2)), ["next", LONG])

    def test_an_extended_deadline_outlasts_that_of_the_group(self):
        self.create("--deadline", "2s", "--max-attempts", "0")
        self.publish("long")
        extended = eventually("an attempt is extended in time", lambda: (
            (taken := self.next()) and self.answer(taken, "&extend=1h") == 1 and taken))
        self.publish("short")
        self.assertEqual(attempts(self.next() + self.next()), [("short", 1), ("short", 2)])
        self.assertEqual(self.answer(extended, "&extend=1h"), 1)
        self.assertEqual(self.answer(extended), 1)
        self.assertEqual(self.answer(extended, "&extend=1h"), 0)

    def test_a_bad_extension(self):
        self.create()
        for more, text in (("extend=5", "with a unit"), ("extend=0s", "1ms to 1d"), ("extend=2d", "1ms to 1d"),
                           ("extend=-1s", "1ms to 1d"), ("extend=1s&error=no", "either error or extend")):
            status, said = self.post(f"/ack?group=billing&receipt=1&{more}")
            self.assertEqual(status, 400, more)
            self.assertIn(text, said)


class Receipts(EventCase):
    def two_attempts(self, *words):
        """The first has missed its deadline, and the second is in flight."""
        self.create("--deadline", "100ms", *words)
        self.ok("pub", "orders.eu", "open", "--key", "ann", "--ack", "stored")
        first = self.next()
        eventually("the deadline passes", lambda: self.show()["failed"] == 1)
        self.create("--deadline", "1h")
        second = self.next()
        self.assertEqual(attempts(first + second), [("open", 1), ("open", 2)])
        return first, second

    def test_a_late_receipt_does_not_release_the_key(self):
        first, second = self.two_attempts("--order", "key")
        self.ok("pub", "orders.eu", "close", "--key", "ann", "--ack", "stored")
        for more in ("", "&error=late", "&extend=1ms"):
            self.assertEqual(self.answer(first, more), 0, more)
            self.assertEqual(self.pull(), [])
        self.assertEqual(self.answer(second), 1)
        self.assertEqual(attempts(self.next()), [("close", 1)])

    def test_a_late_failure_does_not_count_against_the_next_attempt(self):
        first, second = self.two_attempts("--max-attempts", "2")
        self.assertEqual(self.answer(first, "&error=late"), 0)
        shown = self.show()
        self.assertEqual((shown["open"], shown["failed"], shown["dead"]), (1, 1, 0))
        self.assertEqual(self.answer(second), 1)

    def test_a_failure_that_is_sent_twice_counts_once(self):
        self.create("--backoff", "0")
        self.publish("a")
        first = self.next()
        self.assertEqual(self.answer(first, "&error=no"), 1)
        self.assertEqual(attempts(self.next()), [("a", 2)])
        self.assertEqual(self.answer(first, "&error=no"), 0)
        self.assertEqual(self.show()["open"], 1)


class State(EventCase):
    def test_a_restart_keeps_the_backoff(self):
        self.create("--backoff", "10m")
        self.publish("refused")
        self.answer(self.next(), "&error=later")
        for payload in ("a", "b"):
            self.restart()
            self.publish(payload)
            messages = self.next()
            self.assertEqual(attempts(messages + self.pull()), [(payload, 1)])
            self.answer(messages)
            shown = self.show()
            self.assertEqual((shown["lag"], shown["retrying"], shown["open"]), (1, 1, 0))

    def test_a_backoff_ends_after_a_restart(self):
        self.create("--backoff", "1s")
        self.publish("refused")
        self.answer(self.next(), "&error=later")
        self.restart()
        self.assertEqual(attempts(self.next()), [("refused", 2)])

    def test_a_restart_keeps_thousands_of_holes(self):
        self.create("--backoff", "10m")
        self.publish(*range(3000))
        for _ in range(3):
            messages = self.next(1000)
            self.answer(messages[0::2], "&error=later")
            self.answer(messages[1::2])
        self.restart()
        self.publish("new")
        self.assertEqual(attempts(self.next() + self.pull()), [("new", 1)])
        self.assertEqual((self.show()["lag"], self.show()["retrying"]), (1501, 1500))
        self.ok("group", "replay", "billing", "--from", "now", "--yes")
        eventually("the pages are removed",
                   lambda: "page:" not in self.ok("fetch", "belfry.group.billing", "--from", "state", "--json"))

    def test_deleted_and_expired_messages_are_not_delivered(self):
        self.create()
        for topic in ("deleted", "aged", "trimmed", "kept"):
            self.publish(*range(50), topic=f"orders.{topic}")
        eventually("they wait", lambda: self.show()["lag"] == 200)
        self.ok("topic", "delete", "orders.deleted", "--yes")
        self.ok("topic", "set", "orders.aged", "--retain-age", "1s")
        self.ok("topic", "set", "orders.trimmed", "--retain-messages", "10")
        for topic, floor in (("orders.aged", 50), ("orders.trimmed", 40)):
            eventually("retention", lambda: self.json_of("topic", "show", topic)["floor"] == floor)
        messages = self.next(60)
        self.assertEqual(sorted((each["topic"], int(each["payload"])) for each in messages + self.pull()),
                         [("orders.kept", n) for n in range(50)] + [("orders.trimmed", n) for n in range(40, 50)])
        self.answer(messages)
        eventually("nothing is left", lambda: self.show()["lag"] == 0)
        self.assertGreaterEqual(self.show()["lost"], 90)

    def test_a_deleted_message_is_not_redelivered(self):
        self.create("--backoff", "10m")
        self.publish("a")
        self.answer(self.next(), "&error=later")
        self.ok("topic", "delete", "orders.eu", "--yes")
        eventually("it waits no more", lambda: (self.show()["lag"], self.show()["retrying"]) == (0, 0))

    def test_a_group_that_expires_under_its_worker_gives_a_gap(self):
        worker, said = self.start_logged("sub", "orders.>", "--group", "billing", "--from", "now",
                                         "--expire-after", "1s", "--json")
        self.addCleanup(worker.send_signal, signal.SIGCONT)
        self.await_workers(1)
        self.publish("before")
        eventually("it works", lambda: self.show()["done"] == 1)
        worker.send_signal(signal.SIGSTOP)
        eventually("it is gone", lambda: b"no consumer group" in self.belfry("group", "show", "billing").stderr)
        self.publish("meanwhile")
        worker.send_signal(signal.SIGCONT)
        eventually("the worker hears of it", lambda: '"type":"gap"' in said())
        self.publish("afterwards")
        eventually("it continues", lambda: "afterwards" in said())


class Settings(EventCase):
    def send(self, *keys):
        for key in keys:
            self.ok("pub", "orders.eu", key, "--key", key[0], "--ack", "stored")

    def test_a_change_leaves_messages_in_flight_and_backoffs_alone(self):
        self.create("--backoff", "10m", "--deadline", "10m")
        self.send("failed", "open")
        failed, in_flight = self.next(2)
        self.answer([failed], "&error=later")
        for number, words in enumerate((("--order", "key"), ("--skip-damaged",), ("--order", "none"))):
            self.ok("group", "set", "billing", *words)
            self.send(str(number))
            self.assertEqual(attempts(self.next() + self.pull()), [(str(number), 1)], words)
        self.assertEqual(self.answer([in_flight]), 1)

    def test_a_new_order_applies_to_the_messages_that_wait(self):
        self.create("--deadline", "10m")
        self.send("a1", "a2", "a3", "a4", "a5", "b1")
        first, second = self.next(2)
        self.ok("group", "set", "billing", "--order", "key")
        self.assertEqual(attempts(self.next() + self.pull()), [("b1", 1)])
        self.answer([first])
        self.assertEqual(self.pull(), [])
        self.answer([second])
        self.assertEqual(attempts(self.next() + self.pull()), [("a3", 1)])
        self.ok("group", "set", "billing", "--order", "none")
        self.assertEqual(attempts(self.next(2) + self.pull()), [("a4", 1), ("a5", 1)])


class DeadLetters(EventCase):
    def bury(self, count=1, group="billing", reason="declined"):
        messages = self.next(count, group)
        self.assertEqual(self.answer(messages, f"&error={reason}", group), count)
        return messages

    def test_they_keep_key_headers_and_their_first_origin(self):
        self.create("--max-attempts", "1")
        self.create("--max-attempts", "1", group="second", topics="belfry.dead.billing")
        headers = {"tenant": "north", "basket": "x" * (32 * 1024 - 100)}
        self.ok("pub", "orders.eu", "order", "--ack", "stored", "--key", "ann",
                *(f"--header={name}={value}" for name, value in headers.items()))
        (order,) = self.bury(reason="r" * 2000)
        self.bury(group="second")
        (first,), (second,) = self.letters(1), self.letters(1, "second")
        for letter, more in (
                (first, {"belfry-dead-topic": "orders.eu", "belfry-dead-id": order["id"]}),
                (second, {"belfry-dead-topic": "belfry.dead.billing", "belfry-dead-group": "second",
                          "belfry-dead-first-topic": "orders.eu", "belfry-dead-first-id": order["id"],
                          "belfry-dead-first-group": "billing"})):
            self.assertEqual((letter["payload"], letter["key"]), ("order", "ann"))
            self.assertEqual({name: letter["headers"].get(name) for name in headers | more}, headers | more)

    def test_each_has_an_identity_of_its_own(self):
        self.create("--max-attempts", "1")
        # One request, so they may have the same time, and they have the same offset.
        batch = [{"topic": f"orders.{number}", "payload": "order"} for number in range(20)]
        self.post("/publish", json.dumps(batch))
        self.bury(20)
        self.assertEqual(len({each["uid"] for each in self.letters(20)}), 20)

    def forward(self, message, topic):
        self.ok("pub", topic, "again", "--ack", "stored",
                *(f"--header={name}={value}" for name, value in message["headers"].items()))

    def test_a_message_with_the_headers_of_a_dead_letter_becomes_a_dead_letter_of_its_own(self):
        self.create("--max-attempts", "1")
        self.publish("order")
        self.bury()
        self.forward(self.letters(1)[0], "orders.again")
        (again,) = self.bury()
        headers = self.letters(2)[1]["headers"]
        self.assertEqual((headers["belfry-dead-id"], headers.get("belfry-dead-first-id")), (again["id"], None))

    def test_a_message_with_the_headers_of_a_retry_has_a_uid_of_its_own(self):
        self.create("--max-attempts", "1")
        self.publish("order")
        self.bury()
        self.letters(1)
        self.ok("group", "retry", "billing")
        (retried,) = self.next()
        for _ in range(2):
            self.forward(retried, "orders.eu")
        self.assertEqual(len({each["uid"] for each in [retried, *self.next(2)]}), 3)

    def test_a_wildcard_leaves_out_the_dead_letters_of_other_groups(self):
        for group, topics in (("audit", ">"), ("archive", ">"), ("stars", "*.*.*"), ("graves", "belfry.dead.>")):
            self.create("--max-attempts", "1", group=group, topics=topics)
        self.publish("malformed")
        for group in ("audit", "archive"):
            self.bury(group=group)
        self.assertEqual(sorted(each["topic"] for each in self.next(2, "graves")),
                         ["belfry.dead.archive", "belfry.dead.audit"])
        self.publish("fine", topic="orders.eu.north")
        for group in ("audit", "archive", "stars"):
            self.assertEqual(attempts(self.next(group=group)), [("fine", 1)])
            self.assertEqual(self.show(group)["lag"], 1)

    def test_they_do_not_circle_between_groups_that_ask_for_them(self):
        self.create("--max-attempts", "1")
        self.create("--max-attempts", "1", group="one", topics="belfry.dead.>")
        self.create("--max-attempts", "1", group="two", topics="belfry.dead.one")
        self.publish("malformed")
        for group in ("billing", "one", "two", "one"):
            self.bury(group=group)
        eventually("it is put aside", lambda: self.show("one")["dead"] == 2)
        self.letters(1, "one")

    def test_retry_delivers_them_again_to_their_group_alone(self):
        self.create("--max-attempts", "1")
        self.create(group="audit")
        self.ok("pub", "orders.eu", "order", "--ack", "stored", "--key", "ann", "--header", "tenant=north")
        (order,) = self.bury()
        self.letters(1)
        self.ok("group", "retry", "billing")
        self.restart()
        eventually("it is shown", lambda: (self.show()["dead_retrying"], self.show()["lag"]) == (1, 1))
        (again,) = self.bury()
        for field in ("topic", "payload", "key", "uid", "tries"):
            self.assertEqual(again[field], order[field], field)
        self.assertEqual(again["headers"]["tenant"], "north")
        self.assertEqual(self.letters(2)[1]["headers"]["belfry-dead-first-id"], order["id"])

        # The first letter has had its retry.
        self.ok("group", "retry", "billing")
        last = self.next()
        self.assertEqual([each["uid"] for each in last + self.pull()], [order["uid"]])
        self.answer(last)
        self.assertEqual(self.json_of("group", "retry", "billing")["lag"], 0)
        self.assertEqual((self.pull(), self.show("audit")["lag"]), ([], 1))

    def test_retry_leaves_the_letters_of_other_groups_in_a_shared_topic(self):
        for group in ("billing", "audit"):
            self.create("--max-attempts", "1", "--dead-letter", "belfry.dead.all", group=group)
        self.publish("order")
        for group in ("audit", "billing"):
            self.bury(group=group)
        self.letters(2, "all")
        self.ok("group", "retry", "billing")
        self.answer(self.next())
        eventually("nothing is left", lambda: self.show()["lag"] == 0)

    def test_retry_follows_the_dead_letter_topic(self):
        self.assertIn("there is no consumer group", self.fails(1, "group", "retry", "billing"))
        self.create("--max-attempts", "1")
        self.assertEqual(self.json_of("group", "retry", "billing")["lag"], 0)
        for payload, words, group in (
                ("a", ("topic", "delete", "belfry.dead.billing", "--yes"), "billing"),
                ("b", ("group", "set", "billing", "--dead-letter", "belfry.dead.new"), "billing"), ("c", (), "new")):
            self.publish(payload)
            self.bury()
            self.letters(1, group)
            self.ok("group", "retry", "billing")
            again = self.next()
            self.assertEqual(attempts(again), [(payload, 1)])
            self.answer(again)
            if words:
                self.ok(*words)

    def test_a_retry_ends_with_its_dead_letter_topic(self):
        self.create("--max-attempts", "1")
        self.publish("a")
        self.bury()
        self.letters(1)
        self.ok("group", "retry", "billing")
        self.ok("topic", "delete", "belfry.dead.billing", "--yes")
        self.restart()
        eventually("nothing is left", lambda: (self.show()["lag"], self.show()["dead_retrying"]) == (0, 0))


class Requests(EventCase):
    def start_server(self, topic, *words):
        server = self.start_piped("reply", topic, "done", *words)
        self.ok("wait", "--subscribers", f"{topic}=1", "--timeout", f"{PATIENCE - 5}s")
        if words:
            self.await_workers(1, "tellers")
        return server

    def start_request(self, topic, payload):
        return self.stage.run("belfry", "request", topic, payload, "--timeout", "1h", env=self.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def test_a_request_is_not_stored_and_says_how_long_it_waits(self):
        self.publish("order")
        self.assertIn(b"no responders", self.belfry("request", "orders.eu", "refused").stderr)
        _, said = self.start_logged("reply", "orders.eu", "done", "--group", "tellers", "--json")
        self.await_workers(1, "tellers")
        self.assertEqual(self.ok("request", "orders.eu", "in time", "--timeout", "50s").strip(), "done")
        (request,) = [json.loads(line) for line in said().splitlines() if "belfry-reply-to" in line]
        self.assertEqual(request["payload"], "in time")
        self.assertIn(int(request["headers"]["belfry-timeout"]), range(1, 50_001))
        self.assertEqual(self.json_of("topic", "show", "orders.eu")["head"], 1)

    def test_a_request_that_has_timed_out_is_not_started(self):
        for topic, words in (("print", ()), ("scan", ("--group", "tellers"))):
            with self.subTest(words):
                server = self.start_server(topic, *words)
                long = self.start_request(topic, LONG)
                self.await_full(server)
                self.fails(1, "request", topic, "timed-out", "--timeout", "300ms")
                # The server counts from the arrival. This one leaves it time to be past the first one's timeout.
                self.fails(1, "request", topic, "in-doubt", "--timeout", "500ms")
                last = self.start_request(topic, "last")
                while b"last" not in (line := server.stdout.readline()):
                    self.assertTrue(line)
                    self.assertNotIn(b"timed-out", line)
                self.assertEqual((long.wait(PATIENCE), last.wait(PATIENCE)), (0, 0))

    def test_a_server_that_closes_fails_what_it_has_not_started(self):
        server = self.start_server("print")
        long = self.start_request("print", LONG)
        self.await_full(server)
        waiting = self.start_request("print", "waiting")
        eventually("it is sent", lambda: self.json_of("topic", "show", "print")["messages_in"] == 2)
        server.terminate()
        server.stdout.read()
        self.assertEqual(long.communicate(timeout=PATIENCE)[0].strip(), b"done")
        reply, error = waiting.communicate(timeout=PATIENCE)
        self.assertRegex(reply + error, b"done|the server closed")


class FullPipes(EventCase):
    def test_commands_end_on_sigterm(self):
        self.publish(LONG)
        commands = [self.start_piped(*words) for words in (
            ("sub", "orders.>", "--from", "earliest"), ("sub", "orders.>", "--group", "billing"),
            ("fetch", "orders.eu"), ("reply", "print"))]
        self.ok("wait", "--subscribers", "print=1", "--timeout", f"{PATIENCE - 5}s")
        self.stage.run("belfry", "request", "print", LONG, env=self.environment, stderr=subprocess.DEVNULL)
        for command in commands:
            self.await_full(command)
            command.terminate()
        for command in commands:
            command.wait(PATIENCE)
        # It was not printed, so it is not acknowledged.
        self.assertEqual(self.take(1), [LONG])


class Causes:
    def assert_names_cause(self, cause, server, *commands):
        """Each command, which may wait or fail, says the cause and blames no connection."""
        paths = [self.stage.folder / f"said-{number}" for number in range(len(commands))]
        running = []
        for path, words in zip(paths, commands):
            with open(path, "wb") as output:
                running.append(self.stage.run("belfry", *words, "--timeout", "3s", "--server", server,
                                              env=self.environment, stdout=output, stderr=output))
        for path, words, command in zip(paths, commands, running):
            with self.subTest(words):
                self.assertNotEqual(command.wait(PATIENCE), 0)
                self.assertNotRegex(path.read_text(), "cannot reach 127|start the broker")
                self.assertRegex(path.read_text(), cause)


WORKERS = (("sub", "log.>", "--group", "billing"), ("reply", "log.>", "--group", "billing"))


class CausesOnOneNode(Causes, GroupCase):
    def test_a_full_disk(self):
        free = shutil.disk_usage(self.stage.folder).total
        port = self.start_broker(f"store.free_min={2 * free}", config=self.stage.keep_topics("log.>"))
        self.assert_names_cause("full|space", f"127.0.0.1:{port}", *WORKERS,
                                ("group", "set", "billing", "--filter", "log.>"))

    def test_a_cluster_that_forms(self):
        absent = ",".join(f"127.0.0.1:{self.stage.hold_port()}" for _ in range(2))
        port = self.start_broker("node.id=a", "cluster.nodes=a,b,c", f"cluster.seeds={absent}",
                                 "listen.peer=127.0.0.1:0", "cluster.join_timeout=1s",
                                 config=self.stage.keep_topics("log.>"))
        self.assert_names_cause("(?i)node|leader|forming|joining", f"127.0.0.1:{port}", *WORKERS, ("fetch", "log.a"),
                                ("get", "log.a", "key"))


class InACluster(Causes, KeepersCase):
    def test_nodes_that_are_away(self):
        """One test, because a cluster takes seconds to form."""
        a = self.nodes["a"]
        self.ok("topic", "set", "alone.>", "--replay", "disk", "--replicas", "1", "--server", a.server)
        self.ok("pub", "alone.a", "--lines", "--ack", "stored", "--server", a.server, stdin=b"one\ntwo\n")
        self.ok("group", "set", "audit", "--filter", "alone.a", "--server", a.server)
        self.ok("group", "set", "billing", "--filter", "log.>", "--server", a.server)
        owner = self.of(a, "topic", "show", "alone.a")[0]["owner"]
        left, other = (name for name in "abc" if name != owner)
        server = self.nodes[left].server

        self.kill(owner)
        eventually("it knows", lambda: self.states(self.nodes[left])[owner] != "up")
        eventually("the group runs", lambda: self.belfry("group", "show", "audit", "--server", server).stdout)
        self.assertIn("nothing was changed",
                      self.fails(1, "group", "replay", "audit", "--from", "now", "--yes", "--server", server))
        self.start_keepers(owner)
        self.assertEqual(self.ok("sub", "alone.a", "--group", "audit", "--count", "2", "--server", server),
                         "alone.a one\nalone.a two\n")

        self.kill(owner, other)
        eventually("it knows", lambda: "up" not in self.states(self.nodes[left]).values())
        self.assert_names_cause("(?i)majority|quorum|leader|unavailable", server, *WORKERS, ("fetch", "log.a"),
                                ("group", "show", "billing"), ("group", "set", "billing", "--max-attempts", "9"))
        self.start_keepers(other + owner)
        shown = eventually("the group is back", lambda: self.belfry(
            "group", "show", "billing", "--json", "--server", server).stdout)
        self.assertEqual(json.loads(shown)["tries"], 5, "a command that failed has changed nothing")


if __name__ == "__main__":
    unittest.main(verbosity=2)
