#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A page that reconnects with the id of any event has every message, or a gap: on /subscribe and on the Mercure hub."""
import datetime
import http.client
import json
import threading
import unittest
import urllib.parse

from command_case import CommandCase
from logins import bearer, login_of, table, users
from processes import PATIENCE, eventually

HUB = "/.well-known/mercure"
SUBSCRIBE = "/subscribe"
BOTH = (SUBSCRIBE, HUB)
ID_BYTES_MAX = 1024
KEEP_ALIVE_SECONDS = 15


def address(path, topics, **more):
    return f"{path}?{urllib.parse.urlencode({'topic': topics, **more}, doseq=True)}"


def pattern(path, prefix):
    return f"{prefix}.{{name}}" if path == HUB else f"{prefix}.*"


def texts_of(word, topics):
    return [f"{word} {topic}" for topic in topics]


class Page:
    """A stream after its first event. Unlike an EventSource, it also sees the events that have no data."""

    def __init__(self, port, target, headers):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        self.connection.request("GET", target, headers=headers)
        self.answer = self.connection.getresponse()
        assert self.answer.status == 200, (self.answer.status, self.answer.read())
        self.last_id = headers.get("Last-Event-ID", "")
        self.longest_id = 0
        self.texts, self.gaps = [], []
        assert self.next()["event"] == "subscribed"

    def next(self):
        fields, keep_alives = {}, 0
        while (line := self.answer.readline().decode()) != "\n":
            keep_alives += line.startswith(":")
            assert line and keep_alives < PATIENCE / KEEP_ALIVE_SECONDS, f"nothing follows {self.texts[-5:]}"
            name, _, value = line.rstrip("\n").partition(": ")
            fields[name] = value
        self.last_id = fields.get("id", self.last_id)
        self.longest_id = max(self.longest_id, len(self.last_id))
        if fields.get("event") == "gap":
            self.gaps.append(json.loads(fields["data"]))
        elif "event" not in fields and "data" in fields:
            self.texts.append(fields["data"])
        return fields

    def read(self, texts):
        """Until it has them all. The other texts that it has got so far."""
        wanted = set(texts)
        missing = wanted - set(self.texts)
        while missing:
            missing.discard(self.next().get("data"))
        return [text for text in self.texts if text not in wanted]

    def close(self):
        self.answer.close()
        self.connection.close()


class Pages:
    """Pages and publishers of the node at self.port."""

    markers = 0

    def open(self, target, last_id=None, login=None, port=None):
        headers = {**({"Last-Event-ID": last_id} if last_id else {}), **(bearer(login) if login else {})}
        page = Page(port or self.port, target, headers)
        self.addCleanup(page.close)
        return page

    def id_after(self, target, texts=(), last_id=None, **options):
        """Of a page that is left when it has these texts."""
        page = self.open(target, last_id, **options)
        page.read(texts)
        page.close()
        return page.last_id

    def exchange(self, target, body, kind):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", target, body, {"Content-Type": kind})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()

    def post(self, target, body, kind):
        status, text = self.exchange(target, body, kind)
        self.assertEqual(status, 200, text[:500])
        return text

    def publish(self, word, topics):
        """The texts of texts_of(); their ids."""
        messages = [{"topic": topic, "payload": text, "key": "k", "ack": "accepted" if "live" in topic else "stored"}
                    for topic, text in zip(topics, texts_of(word, topics))]
        return [each.get("id") for each in json.loads(self.post("/publish", json.dumps(messages), "application/json"))]

    def update(self, topic, data, **more):
        form = urllib.parse.urlencode({"topic": topic, "data": data, **more})
        return self.post(HUB, form, "application/x-www-form-urlencoded")

    def rest(self, page, topics):
        """All texts that the page gets of what has been published: a marker follows them in each topic."""
        self.markers += 1
        self.publish(f"marker{self.markers}", topics)
        texts = page.read(texts_of(f"marker{self.markers}", topics))
        page.close()
        return texts

    def assert_gets(self, page, topics, texts):
        """Just these, each once, and no gap."""
        self.assertCountEqual(self.rest(page, topics), texts)
        self.assertEqual(page.gaps, [])

    def assert_header(self, page, last_id):
        for name in ("mercure-last-event-id", "last-event-id"):
            self.assertEqual(page.answer.headers[name], last_id)


class OneNode(Pages, CommandCase):
    def start(self, more=""):
        config = self.stage.keep_topics("log.>")
        config.write_text(config.read_text() + table("topics", match="mem.>", replay="memory")
                          + table("topics", match="values.>", replay="disk", keys=10)
                          + table("topics", match="short.>", replay="memory", retain_messages=2) + more)
        sets = ("listen.web=127.0.0.1:0", "listen.grpc=127.0.0.1:0", "listen.http=", "listen.peer=")
        self.words = ("--config", config, *(word for each in sets for word in ("--set", each)))
        self.start_again()

    def start_again(self):
        self.process, ports = self.stage.start("belfryd", "belfryd", *self.words)
        self.port = ports["web"]


class FirstEvent(OneNode):
    def check(self, path, kind="log", history=(), **start):
        """`history`: which of the messages from before it the stream brings."""
        self.start()
        for number, is_pattern in enumerate((False, True)):
            with self.subTest(is_pattern=is_pattern):
                prefix = f"{kind}.{number}"
                *used, unused = topics = [f"{prefix}.{name}" for name in "abcd"]
                self.publish("first", used)
                parameters = {name: value() if callable(value) else value for name, value in start.items()}
                self.publish("second", used)
                target = address(path, [pattern(path, prefix), f"{kind}.other"] if is_pattern else topics, **parameters)
                last_id = self.id_after(target)
                self.publish("third", topics)
                # It breaks at once again.
                last_id = self.id_after(target, last_id=last_id)
                self.publish("fourth", [unused, used[1]])
                page = self.open(target, last_id)
                entries = [f"third {used[0]}", f"fourth {used[1]}", f"fourth {unused}"]
                if start.get("from") == "state":  # the markers replace entries that the snapshot has not read yet
                    page.read(entries)
                texts = self.rest(page, topics)
                wanted = [text for word in history for text in texts_of(word, used)]
                wanted += texts_of("third", topics) + texts_of("fourth", [unused, used[1]])
                if start.get("from") == "state":  # an entry that was replaced is no loss
                    self.assertLessEqual(set(texts), set(wanted))
                else:
                    self.assertCountEqual(texts, wanted)
                # A pattern can match topics without replay.
                if not is_pattern or "from" in start:
                    self.assertEqual(page.gaps, [])
                if path == HUB and not is_pattern:
                    self.assert_header(page, last_id)

    def test_without_a_start(self):
        self.check(SUBSCRIBE)

    def test_topics_in_memory(self):
        self.check(SUBSCRIBE, "mem")

    def test_from_now(self):
        self.check(SUBSCRIBE, **{"from": "now"})

    def test_from_earliest(self):
        self.check(SUBSCRIBE, history=("first", "second"), **{"from": "earliest"})

    def test_from_the_last_messages(self):
        self.check(SUBSCRIBE, history=("second",), **{"from": "last:1"})

    def test_from_a_time(self):
        def now():
            return datetime.datetime.now(datetime.timezone.utc).strftime("time:%Y-%m-%dT%H:%M:%S.%fZ")
        self.check(SUBSCRIBE, history=("second",), **{"from": now})

    def test_from_state(self):
        self.check(SUBSCRIBE, "values", history=("second",), **{"from": "state"})

    def test_the_hub(self):
        self.check(HUB)

    def test_the_hub_from_earliest(self):
        self.check(HUB, history=("first", "second"), lastEventID="earliest")


class Reconnects(OneNode):
    def test_every_id_continues_right_after_its_event(self):
        self.start()
        topics = ["log.a", "log.b", "mem.c"]
        for path in BOTH:
            target = address(path, topics)
            page = self.open(target)
            for word in ("1", "2"):
                self.publish(word, topics)
            ids = [page.next()["id"] for _ in range(6)]
            pages = [self.open(target, last_id) for last_id in ids]
            self.publish("end", topics)
            for number, again in enumerate(pages):
                self.assertCountEqual(again.read(texts_of("end", topics)), page.texts[number + 1:], path)
                self.assertEqual(again.gaps, [])

    def test_a_live_topic_beside_a_stored_one_has_a_gap(self):
        self.start()
        topics = ["live.a", "log.a"]
        for path in BOTH:
            last_id = self.id_after(address(path, topics))
            self.publish("missed", topics)
            page = self.open(address(path, topics), last_id)
            self.assertEqual(self.rest(page, topics), ["missed log.a"])
            self.assertEqual([gap["cause"] for gap in page.gaps], ["reconnect"])
        self.assert_header(page, "earliest")

    def test_a_user_who_may_not_read_has_a_live_stream_and_a_gap(self):
        self.start(users(self.stage.folder, default={"publish": [">"]},
                         viewer={"subscribe": ["log.>"], "read": ["log.open"]}))
        viewer = login_of("viewer")
        for path in BOTH:
            for filters, topics, readable in ((["log.a"], ["log.a"], []), ([pattern(path, "log")], ["log.a"], []),
                                              (["log.a", "log.open"], ["log.a", "log.open"], ["log.open"])):
                with self.subTest(path=path, filters=filters):
                    first = self.open(address(path, filters), login=viewer)
                    self.assert_gets(first, topics, [])
                    self.publish("missed", topics)
                    page = self.open(address(path, filters), first.last_id, viewer)
                    self.assertEqual(self.rest(page, topics), texts_of("missed", readable))
                    self.assertEqual([gap["cause"] for gap in page.gaps], ["reconnect"])

    def test_an_id_gives_no_permission(self):
        self.start(users(self.stage.folder, default={"publish": [">"], "subscribe": [">"], "read": [">"]},
                         viewer={"subscribe": ["log.>"]}))
        topics = ["log.a", "log.b"]
        for path in BOTH:
            ids = (self.id_after(address(path, topics)), self.publish("rendered", topics)[0])
            self.publish("secret", topics)
            for last_id in ids:
                page = self.open(address(path, topics), last_id, login_of("viewer"))
                self.assertEqual((self.rest(page, topics), len(page.gaps)), ([], 1))

    def test_overlapping_topics_deliver_once(self):
        self.start()
        topics = ["log.a", "log.b", "live.a"]
        for path, filters in ((SUBSCRIBE, ["log.a", "log.>", "*.a", "live.a", "log.a"]),
                              (SUBSCRIBE, ["glob:l*", "log.*", "log.b"]),
                              (HUB, ["log.a", "log.{name}", "{kind}.a", "live.a"]), (HUB, ["*", "log.b"])):
            with self.subTest(path=path, filters=filters):
                page = self.open(address(path, filters))
                self.publish("one", topics)
                page.read(texts_of("one", topics))
                last_id = page.last_id
                self.publish("two", topics)
                self.assert_gets(page, topics, texts_of("one", topics) + texts_of("two", topics))
                again = self.open(address(path, filters), last_id)
                wanted = texts_of("two", topics[:2]) + texts_of(f"marker{self.markers}", topics[:2])
                self.assertCountEqual(self.rest(again, topics), wanted)

    def test_the_id_may_be_in_the_address(self):
        """event-source-polyfill appends lastEventId to the address that the page began with."""
        self.start()
        topics = ["log.a", "log.b"]
        for path, more in ((SUBSCRIBE, {}), (SUBSCRIBE, {"from": "now"}), (HUB, {})):
            with self.subTest(path=path, **more):
                older = self.id_after(address(path, topics, **more))
                self.publish("seen", topics)
                newer = self.id_after(address(path, topics, **more), texts_of("seen", topics), older)
                self.publish("missed", topics)
                pages = [self.open(address(path, topics, **more, lastEventId=newer)),
                         self.open(address(path, topics, **more, last_event_id=older, lastEventId=newer)),
                         self.open(address(path, topics, **more, lastEventId=older), newer)]
                self.publish("end", topics)
                for page in pages:
                    self.assertCountEqual(page.read(texts_of("end", topics)), texts_of("missed", topics))

    def test_what_retention_has_removed_is_a_gap_and_shows_in_the_header(self):
        self.start()
        for number, (path, shape) in enumerate((path, shape) for path in BOTH for shape in ("one", "two", "pattern")):
            with self.subTest(path=path, shape=shape):
                topic = f"short.{number}.a"
                filters = {"one": [topic], "two": ["log.a", topic], "pattern": [pattern(path, f"short.{number}")]}
                target = address(path, filters[shape])
                self.publish("0", [topic])
                last_id = self.id_after(target)
                for word in "12345":
                    self.publish(word, [topic])
                page = self.open(target, last_id)
                self.assertEqual(page.read([f"5 {topic}"]), [f"4 {topic}"])
                self.assertIn("retention", [gap["cause"] for gap in page.gaps])
                if path == HUB:
                    self.assert_header(page, "earliest")

    def test_the_header_confirms_a_pattern_that_has_lost_nothing(self):
        self.start()
        target = address(HUB, ["log.{name}"])
        last_id = self.id_after(target)
        self.publish("missed", ["log.a"])
        page = self.open(target, last_id)
        self.assert_header(page, last_id)
        self.assert_gets(page, ["log.a"], ["missed log.a"])

    def test_a_live_stream_has_the_id_of_the_publisher(self):
        self.start()
        page = self.open(address(HUB, ["live.a", "live.b"]))
        self.assertEqual(self.update("live.a", "named", id="edition-7"), "edition-7")
        self.assertEqual(page.next(), {"id": "edition-7", "data": "named"})
        # The next update does not inherit it.
        self.update("live.a", "unnamed")
        self.assertEqual(page.next()["data"], "unnamed")
        self.assertNotEqual(page.last_id, "edition-7")
        again = self.open(address(HUB, ["live.a", "live.b"]), "edition-7")
        self.assert_header(again, "earliest")
        self.assertEqual((self.rest(again, ["live.a"]), len(again.gaps)), ([], 1))

    def test_the_id_of_a_publisher_does_not_keep_a_stream_from_resuming(self):
        self.start()
        for topics in (["log.a"], ["log.a", "live.a"]):
            page = self.open(address(HUB, topics))
            for topic in topics:
                self.update(topic, f"named {topic}", id="edition-7")
                page.read([f"named {topic}"])
            self.publish("missed", ["log.a"])
            self.assertEqual(self.rest(self.open(address(HUB, topics), page.last_id), topics), ["missed log.a"])


class LostLogs(OneNode):
    def test_a_restart_is_a_gap_in_topics_in_memory_that_the_page_had_nothing_of(self):
        self.start()
        self.publish("old", ["mem.used", "log.used"])
        streams = [(path, topics) for path in BOTH for kind in ("mem", "log")
                   for topics in ([f"{kind}.used"], [f"{kind}.unused"], [f"{kind}.used", f"{kind}.unused"])]
        streams += [(SUBSCRIBE, ["mem.*"]), (SUBSCRIBE, ["log.*"])]
        ids = [self.id_after(address(path, topics)) for path, topics in streams]
        for _ in range(2):
            self.publish("missed", ["mem.used", "mem.unused"])
            self.stage.end(self.process)
            self.start_again()
            for number, (path, topics) in enumerate(streams):
                with self.subTest(path=path, topics=topics):
                    page = self.open(address(path, topics), ids[number])
                    if path == HUB and topics[0].startswith("mem"):
                        self.assert_header(page, "earliest")
                    self.rest(page, [topic.replace("*", "used") for topic in topics])
                    self.assertEqual(bool(page.gaps), topics[0].startswith("mem"), page.gaps)
                    ids[number] = page.last_id

    def test_a_restart_is_a_gap_after_the_id_of_a_publish(self):
        self.start()
        ids = [self.update(topic, "rendered") for topic in ("log.a", "live.a")]
        self.publish("missed", ["mem.a"])
        self.stage.end(self.process)
        self.start_again()
        for last_id in ids:
            page = self.open(address(HUB, ["log.a", "mem.a"]), last_id)
            self.assert_header(page, "earliest")
            self.rest(page, ["log.a", "mem.a"])
            self.assertTrue(page.gaps, last_id)


class Positions(OneNode):
    def test_a_loss_is_reported_once(self):
        self.start()
        target = address(SUBSCRIBE, "short.a", **{"from": "now"})
        self.publish("first", ["short.a"])
        last_id = self.id_after(target)
        for word in "12345":
            self.publish(word, ["short.a"])
        page = self.open(target, last_id)
        self.assertEqual(page.next()["event"], "gap")
        page.close()
        page = self.open(target, page.last_id)
        # No marker: it would make retention remove a message that the page may not have read yet.
        self.assertEqual(page.read(["5 short.a"]), ["4 short.a"])
        self.assertEqual(page.gaps, [])

    def test_a_break_at_a_gap_brings_all_entries(self):
        self.start(table("topics", match="state.>", replay="memory", keys=10, retain_messages=2))

        def put(*keys):
            self.post("/publish", json.dumps([{"topic": "state.a", "key": key, "payload": key} for key in keys]),
                      "application/json")
        put("a")
        target = address(SUBSCRIBE, "state.a", **{"from": "state"})
        last_id = self.id_after(target, ["a"])
        put(*"bcdef")
        page = self.open(target, last_id)
        self.assertEqual(page.next()["event"], "gap")
        page.close()
        self.assertEqual(self.open(target, page.last_id).read("abcdef"), [])

    def test_a_break_before_the_first_gap_does_not_hide_it(self):
        self.start()
        target = address(SUBSCRIBE, ["log.a", "mem.a"])
        (rendered,) = self.publish("rendered", ["log.a"])
        self.stage.end(self.process)
        self.start_again()
        for last_id in (rendered, "1234567890abcdef-7"):
            page = self.open(target, self.id_after(target, last_id=last_id))
            self.rest(page, ["log.a", "mem.a"])
            self.assertTrue(page.gaps, last_id)

    def test_two_wildcards_have_a_gap_for_each_restart(self):
        self.start()
        target = address(SUBSCRIBE, ["mem.*", "log.*"], **{"from": "now"})
        last_id = self.id_after(target)
        for _ in range(2):
            self.publish("lost", ["mem.a"])
            self.stage.end(self.process)
            self.start_again()
            page = self.open(target, last_id)
            for event in ("gap", "position"):
                while page.next().get("event") != event:
                    pass
            page.close()
            last_id = page.last_id

    def test_a_stream_that_skips_all_updates_gets_its_position(self):
        self.start()
        page = self.open(address(HUB, "log.book/{id}"))
        events = []
        threading.Thread(target=lambda: events.append(page.next()), daemon=True).start()
        eventually("it has an event", lambda: self.update("log.book/1/invoice", "skipped") and events)
        self.assertEqual(events[0]["event"], "position")

    def test_an_event_source_at_its_users_limit_is_asked_to_retry(self):
        self.start(users(self.stage.folder, ann={"subscribe": [">"], "connections": 1}))
        self.open(address(SUBSCRIBE, "live.a"), login=login_of("ann"))
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", address(SUBSCRIBE, "live.a"),
                           headers={"Accept": "text/event-stream", **bearer(login_of("ann"))})
        self.assertRegex(connection.getresponse().read().decode(), r"^: RATE_LIMITED.*\nretry: \d+\n$")


class OtherTopics(OneNode):
    """A page of the hub reconnects with other topics."""

    def reconnect(self, topics):
        self.start()
        last_id = self.id_after(address(HUB, "log.book.a"))
        self.publish("missed", ["log.book.a", "log.book.b"])
        page = self.open(address(HUB, topics), last_id)
        self.assert_header(page, "earliest")
        return page

    def test_a_further_topic_starts_now(self):
        topics = ["log.book.a", "log.book.b"]
        self.assert_gets(self.reconnect(topics), topics, ["missed log.book.a"])

    def test_a_pattern_in_place_of_a_topic_is_a_gap(self):
        page = self.reconnect("log.book.{id}")
        self.rest(page, ["log.book.a"])
        self.assertEqual(len(page.gaps), 1)


class IdsOfPublishes(OneNode):
    """A server publishes, renders a page, and gives it the id of the publish."""

    def check(self, render):
        self.start()
        topics = ["log.book.a", "log.book.b", "log.book.new"]
        self.publish("old", topics[:2])
        last_id = render()
        self.publish("new", topics)
        pages = {target: self.open(target) for target in (
            address(HUB, topics, lastEventID=last_id), address(HUB, "log.book.{id}", lastEventID=last_id),
            address(SUBSCRIBE, topics, last_event_id=last_id), address(SUBSCRIBE, "log.book.*", last_event_id=last_id),
            address(SUBSCRIBE, topics, last_event_id=last_id, **{"from": "now"}))}
        self.publish("end", topics)
        for target, page in pages.items():
            with self.subTest(target):
                self.assertCountEqual(page.read(texts_of("end", topics)), texts_of("new", topics))
                self.assertEqual(page.gaps, [])
                if target.startswith(HUB):
                    self.assert_header(page, last_id)

    def test_of_an_update(self):
        self.check(lambda: self.update("log.book.a", "rendered"))

    def test_of_post_publish(self):
        self.check(lambda: self.publish("rendered", ["log.book.b"])[0])

    def test_of_a_topic_that_the_page_does_not_follow(self):
        self.check(lambda: self.update("mem.author", "rendered"))

    def test_of_an_update_that_is_not_stored(self):
        self.check(lambda: self.update("live.a", "rendered"))

    def test_of_another_topic_than_the_only_one_of_the_page(self):
        self.start()
        for path in BOTH:
            with self.subTest(path):
                self.publish("old", ["log.a"])
                last_id = self.update("log.other", "rendered")
                self.publish("new", ["log.a"])
                page = self.open(address(path, "log.a"), last_id)
                self.assertIn("new log.a", self.rest(page, ["log.a"]))

    def test_an_id_that_no_log_has_is_a_gap(self):
        self.start()
        topics = ["log.a", "log.b"]
        self.publish("old", topics)
        for path in BOTH:
            page = self.open(address(path, topics), "123456789abcdef-0")
            self.assertEqual((self.rest(page, topics), len(page.gaps)), ([], 1))
        self.assert_header(page, "earliest")


class ManyTopics(OneNode):
    def check(self, path, topics, filters=None):
        self.start()
        target = address(path, filters or topics)
        first = self.open(target)
        self.publish("one", topics)
        while len(first.texts) < len(topics) // 2 or "id" not in first.next():
            first.next()
        first.close()
        self.publish("two", topics)

        # Messages may come twice, but none is lost.
        second = self.open(target, first.last_id)
        self.assertLessEqual(set(texts_of("one", topics)), set(first.texts + second.read(texts_of("two", topics))))
        while second.next().get("event") != "position":
            pass
        second.close()

        self.publish("three", topics[::7])
        third = self.open(target, second.last_id)
        self.assertEqual(sorted(self.rest(third, topics)), sorted(texts_of("three", topics[::7])))
        for page in (first, second, third):
            self.assertLessEqual(page.longest_id, ID_BYTES_MAX)
            self.assertEqual(page.gaps, [])

    def test_a_break_among_the_last_messages_brings_no_older_ones(self):
        self.start()
        topics = [f"log.room.{number}" for number in range(200)]
        for word in ("oldest", "old", "last"):
            self.publish(word, topics)
        target = address(SUBSCRIBE, "log.room.*", **{"from": "last:1"})
        first = self.open(target)
        first.close()
        self.publish("new", topics[::2])
        self.assert_gets(self.open(target, first.last_id), topics,
                         texts_of("last", topics) + texts_of("new", topics[::2]))

    def test_ten_thousand_under_a_wildcard(self):
        self.check(SUBSCRIBE, [f"mem.{number}" for number in range(10_000)], ["mem.>"])

    def test_ten_thousand_under_a_template(self):
        self.check(HUB, [f"log.{number}" for number in range(10_000)], ["log.{id}"])

    def test_a_thousand_by_name(self):
        self.check(SUBSCRIBE, [f"{('log', 'mem')[number % 2]}.{number}" for number in range(1000)])

    def test_a_hundred_matchers(self):
        self.check(HUB, [f"log.{number}" for number in range(100)])

    def test_long_names(self):
        self.check(SUBSCRIBE, [f"log.{number}.{'x' * 200}" for number in range(20)], ["log.>"])


class LiveId(OneNode):
    def test_it_gives_a_gap(self):
        self.start()
        topics = ["log.a", "log.b"]
        self.publish("old", topics)
        page = self.open(address(SUBSCRIBE, topics), "live")
        self.assertEqual((self.rest(page, topics), [gap["cause"] for gap in page.gaps]), ([], ["reconnect"]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
