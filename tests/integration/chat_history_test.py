#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""History as a chat reads it, through the command, HTTP and gRPC: pages before an id, the last messages of a key, and
the signal that a subscription has caught up."""
import json
import unittest
import urllib.error
import urllib.parse
import urllib.request
from typing import NamedTuple

import grpc

from admin_service_test import broker_pb2, broker_pb2_grpc, connect, literal, wildcard
from cluster_test import ClusterCase
from logins import table
from pages import blocks
from processes import PATIENCE, eventually
from web_case import EventStream

TOPICS = "".join(table("topics", **settings) for settings in (
    {"match": "disk.>", "replay": "disk", "replicas": 1},
    {"match": "memory.>", "replay": "memory"},
    {"match": "short.>", "replay": "memory", "retain_messages": 10},
    {"match": "state.>", "replay": "memory", "keys": 100},
    {"match": "copied.>", "replay": "disk"}))
CAUGHT_UP = "(caught up)"


class Line(NamedTuple):
    id: str
    text: str


class Refused(Exception):
    pass


def texts(lines):
    return [line.text for line in lines]


def numbers(*bounds):
    return [str(number) for number in range(*bounds)]


class Command:
    """Each of the three interfaces has page() and follow(); follow() yields payloads and CAUGHT_UP."""

    def __init__(self, case, node):
        self.case, self.node = case, node

    def page(self, topic, count, before=None, keys=()):
        words = ["--before", before, "--count", str(count)] if before else ["--from", f"last-matching:{count}"]
        done = self.case.belfry("fetch", topic, *words, *(f"--key={key}" for key in keys), "--json",
                                "--server", self.node.server)
        if done.returncode != 0:
            raise Refused(done.stderr.decode())
        return [Line(each["id"], each["payload"]) for each in self.case.json_lines(done.stdout)]

    def follow(self, topic, start, keys=()):
        sub = self.case.start_sub(topic, "--from", start, "--caught-up", *(f"--key={key}" for key in keys), "--json",
                                  "--timeout", f"{PATIENCE}s", "--server", self.node.server)
        for event in map(json.loads, sub.stdout):
            if event["type"] in ("message", "caught_up", "gap"):
                yield {"caught_up": CAUGHT_UP, "gap": event}.get(event["type"]) or event["payload"]


class Http:
    def __init__(self, case, node):
        self.case, self.port = case, node.ports["web"]

    def get(self, path, **query):
        target = f"http://127.0.0.1:{self.port}{path}?{urllib.parse.urlencode(query, doseq=True)}"
        try:
            with urllib.request.urlopen(target, timeout=PATIENCE) as answer:
                return [Line(each["id"], each["payload"]) for each in map(json.loads, answer)]
        except urllib.error.HTTPError as error:
            with error:
                raise Refused(f"{error.code} {error.read().decode()}") from None

    def page(self, topic, count, before=None, keys=()):
        query = {"before": before, "limit": count} if before else {"from": f"last-matching:{count}"}
        return self.get("/fetch", topic=topic, key=keys, **query)

    def open(self, last_id=None, **query):
        events = EventStream(self.port, f"/subscribe?{urllib.parse.urlencode(query, doseq=True)}",
                             {"Last-Event-ID": last_id} if last_id else {})
        self.case.addCleanup(events.close)
        self.case.assertEqual(events.next()["event"], "subscribed")
        return events

    @staticmethod
    def read(events):
        while event := events.next():
            yield {None: event["data"], "caught-up": CAUGHT_UP}.get(event.get("event"), event)

    def follow(self, topic, start, keys=()):
        return self.read(self.open(topic=topic, key=keys, caught_up="true", **{"from": start}))


class Grpc:
    def __init__(self, case, node):
        self.case = case
        self.stub = broker_pb2_grpc.BrokerStub(case.enterContext(connect(node.ports["grpc"])))

    def publish(self, topic, payloads, key=lambda payload: ""):
        """Their ids."""
        outcomes = self.stub.Publish(broker_pb2.PublishRequest(messages=[
            broker_pb2.Publish(topic=topic, payload=payload.encode(), key=key(payload).encode(),
                               ack=broker_pb2.ACK_LEVEL_STORED) for payload in payloads]), timeout=PATIENCE).outcomes
        self.case.assertEqual([each.error.text for each in outcomes if each.HasField("error")], [])
        return [f"{each.position.epoch:016x}-{each.position.offset}" for each in outcomes]

    def fetch(self, topic, start, before=None, **more):
        if before:
            epoch, offset = before.split("-")
            more["before"] = broker_pb2.Position(epoch=int(epoch, 16), offset=int(offset))
        request = broker_pb2.FetchRequest(topic=topic, **{"from": broker_pb2.Start(**start)}, **more)
        try:
            return [Line(f"{run.epoch:016x}-{run.base_offset + at}",
                         batch.messages[run.first_index + at].payload.decode())
                    for batch in self.stub.Fetch(request, timeout=PATIENCE)
                    for run in batch.runs for at in range(run.count)]
        except grpc.RpcError as error:
            raise Refused(f"{error.code().name} {error.details()}") from None

    def page(self, topic, count, before=None, keys=()):
        return self.fetch(topic, {"last_matching": count}, before, keys=[key.encode() for key in keys])

    def follow(self, topic, start, keys=(), caught_up=True):
        kind, _, count = start.partition(":")
        at = {{"last": "last_n"}.get(kind, kind.replace("-", "_")): int(count) if count else True}
        events = self.stub.Subscribe(broker_pb2.SubscribeRequest(
            filters=[wildcard(topic) if "*" in topic else literal(topic)], keys=[key.encode() for key in keys],
            start=broker_pb2.Start(caught_up=caught_up, **at)), timeout=PATIENCE)
        self.case.addCleanup(events.cancel)
        for event in events:
            if event.subscribed.HasField("error"):
                raise Refused(event.subscribed.error.text)
            yield from (message.payload.decode() for message in event.batch.messages)
            if event.HasField("gap"):
                yield event.gap
            if event.attached.caught_up:
                yield CAUGHT_UP


class HistoryCase(ClusterCase):
    def start_node(self, name, *seeds, sets=(), ports=None):
        config = self.stage.folder / "belfry.toml"
        config.write_text(TOPICS)
        return self.start(name, *seeds, config=config, ports=ports, sets=(
            "listen.web=127.0.0.1:0", f"node.data_dir={self.stage.folder}/{name}", "store.ballast=0",
            "session.drain_window=100ms", *sets))

    def use(self, node):
        self.node = node
        self.environment["BELFRY_SERVER"] = node.server
        self.command, self.http, self.grpc = self.interfaces = [kind(self, node) for kind in (Command, Http, Grpc)]

    def each_page(self, expected, *request, **more):
        for interface in self.interfaces:
            self.assertEqual(texts(interface.page(*request, **more)), expected, (interface, request, more))

    def each_pages_back(self, expected, topic, size, keys=()):
        """From the end until a page is empty."""
        for interface in self.interfaces:
            read, before = [], None
            while page := interface.page(topic, size, before, keys):
                self.assertEqual(len(page), min(size, len(expected) - len(read)), (interface, topic, before))
                read, before = page + read, page[0].id
            self.assertEqual(texts(read), expected, (interface, topic))

    def each_catches_up(self, expected, topic, start, keys=(), live=None, ordered=True):
        """The stored messages, the signal, and then only what is published to `live`."""
        streams = [interface.follow(topic, start, keys) for interface in self.interfaces]
        for stream in streams:
            stored = list(iter(stream.__next__, CAUGHT_UP))
            self.assertEqual(stored if ordered else sorted(stored), expected, (stream, topic, start))
        for payload in ("new", "newer"):
            self.grpc.publish(live or topic, [payload], lambda _: keys[0] if keys else "any")
            self.assertEqual([next(stream) for stream in streams], [payload] * 3, (topic, start))


class OneNode(HistoryCase):
    def setUp(self):
        super().setUp()
        self.use(self.start_node("a"))

    def test_paging_ends_at_the_first_message(self):
        # The last page is full in one topic, and short in the other.
        for topic, count in (("disk.a", 9), ("memory.a", 7)):
            ids = self.grpc.publish(topic, numbers(count))
            self.each_pages_back(numbers(count), topic, 3)
            self.each_page([], topic, 3, ids[0], keys=["ann"])

    def test_a_page_has_50_messages_by_default(self):
        last = self.grpc.publish("memory.a", numbers(61))[-1]
        self.assertEqual(texts(self.http.get("/fetch", topic="memory.a", before=last)), numbers(10, 60))
        self.assertEqual([each["payload"] for each in self.of(self.node, "fetch", "memory.a", "--before", last)],
                         numbers(10, 60))

    def test_before_ends_other_starts(self):
        ids = self.grpc.publish("disk.a", numbers(9))
        for start, expected in (("earliest", numbers(4)), ("offset:2", numbers(2, 4)), ("offset:6", [])):
            self.assertEqual(texts(self.http.get("/fetch", topic="disk.a", before=ids[4], **{"from": start})), expected)
        self.assertEqual(texts(self.grpc.fetch("disk.a", {"earliest": True}, ids[0])), [])
        self.assertEqual(texts(self.grpc.fetch("disk.a", {"last_matching": 2}, ids[7], to_offset=4)), ["2", "3"])
        self.assertEqual(texts(self.grpc.fetch("disk.a", {"last_matching": 2}, "0-4")), ["2", "3"])
        self.assertEqual(texts(self.grpc.fetch("disk.a", {"last_matching": 0})), [])
        self.assertEqual(len(self.grpc.fetch("disk.a", {"last_matching": 2**64 - 1}, keys=[b"ann"])), 0)
        self.assertEqual(texts(self.grpc.fetch("disk.a", {"last_matching": 2**64 - 1})), numbers(9))

    def test_quiet_keys_in_a_busy_topic(self):
        # At both ends of the log, and on both sides of the edges of the search's first windows.
        keys = {"0": "ann", "1": "bob", "700": "ann", "2807": "ann", "2808": "bob", "2935": "ann", "2936": "ann",
                "2999": "bob"}
        for topic in ("disk.rooms", "memory.rooms"):
            self.grpc.publish(topic, numbers(3000), lambda payload: keys.get(payload, "crowd"))
            self.each_pages_back([payload for payload in keys if keys[payload] == "ann"], topic, 2, ["ann"])
            self.each_pages_back(list(keys), topic, 5, ["ann", "bob"])
            self.each_page([], topic, 5, keys=["nobody"])
            self.each_page(numbers(2937, 2999), topic, 62, keys=["crowd"])
            self.assertEqual(texts(self.grpc.fetch(topic, {"last_n": 10}, keys=[b"ann"])), [])
            self.each_catches_up(["700", "2807", "2935", "2936"], topic, "last-matching:4", ["ann"])
            self.each_catches_up([], topic, "last-matching:4", ["nobody"])

    def test_paging_ends_where_retention_has_been(self):
        ids = []
        for payload in numbers(40):
            ids += self.grpc.publish("short.a", [payload], lambda payload: f"k{int(payload) % 2}")
        eventually("retention has run", lambda: len(self.grpc.fetch("short.a", {"earliest": True})) == 10)
        self.each_pages_back(numbers(30, 40), "short.a", 4)
        self.each_pages_back(numbers(31, 40, 2), "short.a", 3, ["k1"])
        for keys in ((), ["k1"]):
            self.each_page([], "short.a", 4, ids[20], keys)
        self.each_catches_up(numbers(31, 40, 2), "short.a", "last-matching:20", ["k1"])

    def test_an_id_of_a_deleted_log_never_pages_its_successor(self):
        old = self.grpc.publish("disk.a", numbers(5))[-1]
        self.ok("topic", "delete", "disk.a", "--yes")
        self.assertEqual(self.http.page("disk.a", 3, old), [])
        self.assertRaisesRegex(Refused, "NOT_FOUND", self.grpc.page, "disk.a", 3, old)
        self.assertRaisesRegex(Refused, "has no history", self.command.page, "disk.a", 3, old)
        self.grpc.publish("disk.a", numbers(9))
        for interface in self.interfaces:
            self.assertRaisesRegex(Refused, "different log", interface.page, "disk.a", 3, old)

    def test_an_id_outlives_a_restart(self):
        ids = self.grpc.publish("disk.a", numbers(9), lambda payload: f"k{int(payload) % 2}")
        self.stage.end(self.node.process)
        self.use(self.start_node("a"))
        self.each_page(["3", "5"], "disk.a", 2, ids[7], ["k1"])

    def test_each_start_catches_up_once(self):
        for number, (start, expected) in enumerate((
                ("earliest", numbers(5)), ("last:2", ["3", "4"]), ("last-matching:2", ["3", "4"]),
                ("offset:4", ["4"]), ("offset:5", []), ("now", []))):
            self.grpc.publish(f"disk.{number}", numbers(5))
            self.each_catches_up(expected, f"disk.{number}", start)

    def test_a_topic_without_messages_catches_up(self):
        for topic, start in (("disk.a", "earliest"), ("memory.a", "last-matching:5"), ("state.a", "state")):
            self.each_catches_up([], topic, start)
        self.each_catches_up([], "disk.b", "last-matching:5", ["ann"])
        self.each_catches_up([], "memory.none.*", "earliest", live="memory.none.a")

    def test_a_wildcard_catches_up_after_all_its_topics(self):
        # More than one read takes.
        stored = {topic: [f"{topic} {number:0500}" for number in range(700)] for topic in ("disk.w", "memory.w")}
        for topic, payloads in stored.items():
            self.grpc.publish(topic, payloads)
        everything = sorted(stored["disk.w"] + stored["memory.w"])
        several = self.http.read(self.http.open(topic=[*stored, "disk.none"], caught_up="true", **{"from": "earliest"}))
        self.assertEqual(sorted(iter(several.__next__, CAUGHT_UP)), everything)
        self.each_catches_up(everything, "*.w", "earliest", live="short.w", ordered=False)
        self.grpc.publish("disk.none", ["new"])
        self.assertEqual(next(several), "new")

    def test_state_catches_up_after_the_entries(self):
        for topic in ("state.one.a", "state.two.a", "state.two.b"):
            self.grpc.publish(topic, numbers(6), lambda payload: f"k{int(payload) % 2}")
        self.each_catches_up(["4", "5"], "state.one.a", "state")
        self.each_catches_up(["4", "4", "5", "5"], "state.two.*", "state", live="state.two.c", ordered=False)

    def test_only_those_who_ask_get_the_signal(self):
        self.grpc.publish("memory.a", ["old"])
        streams = [self.grpc.follow("memory.a", "earliest", caught_up=False),
                   self.http.read(self.http.open(topic="memory.a", **{"from": "earliest"}))]
        self.assertEqual([next(stream) for stream in streams], ["old"] * 2)
        self.grpc.publish("memory.a", ["new"])
        self.assertEqual([next(stream) for stream in streams], ["new"] * 2)

    def test_a_browser_catches_up_on_each_connection(self):
        query = {"topic": "disk.a", "key": "ann", "from": "last-matching:2", "caught_up": "true"}
        self.grpc.publish("disk.a", numbers(3), lambda _: "ann")
        first = self.http.open(**query)
        self.assertEqual(list(iter(self.http.read(first).__next__, CAUGHT_UP)), ["1", "2"])
        first.close()
        self.grpc.publish("disk.a", numbers(3, 7), lambda _: "ann")
        again = self.http.read(self.http.open(first.last_id, **query))
        self.assertEqual(list(iter(again.__next__, CAUGHT_UP)), numbers(3, 7))
        self.assertEqual(next(self.http.read(self.http.open(topic="live.a", caught_up="true"))), CAUGHT_UP)

    def test_the_client_library_catches_up_once_across_a_restart(self):
        self.stage.end(self.node.process)
        ports = {"grpc": self.stage.hold_port(), "peer": 0, "http": 0}
        self.use(self.start_node("a", ports=ports))
        self.grpc.publish("disk.a", numbers(3), lambda _: "ann")
        stream = self.command.follow("disk.a", "last-matching:2", ["ann"])
        self.assertEqual(list(iter(stream.__next__, CAUGHT_UP)), ["1", "2"])
        self.stage.end(self.node.process)
        self.use(self.start_node("a", ports=ports))
        self.grpc.publish("disk.a", numbers(3, 7), lambda _: "ann")
        self.assertEqual([next(stream) for _ in range(4)], numbers(3, 7))
        self.grpc.publish("disk.a", ["new"], lambda _: "ann")
        self.assertEqual(next(stream), "new")

    def test_the_paging_loop_of_the_grpc_guide(self):
        self.ok("topic", "set", "chat.rooms", "--replay", "memory")
        self.grpc.publish("chat.rooms", numbers(240), lambda payload: ("kitchen", "garden")[int(payload) % 2])
        (example,) = [each for each in blocks("docs/connect/grpc.md", "python") if "last_matching" in each]
        pages = []
        exec(example, {"v1": broker_pb2, "broker": self.grpc.stub, "print": pages.append})
        self.assertEqual([(int(page[0]), len(page)) for page in pages], [(140, 50), (40, 50), (0, 20)])

    def test_bad_input(self):
        some = self.grpc.publish("state.a", ["1"], lambda _: "ann")[0]
        for words, named in ((("fetch", "disk.a", "--before", "7"), "--before"),
                             (("fetch", "disk.a", "--before", some, "--from", "earliest"), "--before"),
                             (("fetch", "disk.a", "--from", "last-matching:many"), "last-matching:N"),
                             (("sub", "disk.*", "--from", "last-matching:3"), "single topic"),
                             (("sub", "disk.a", "--caught-up"), "--from"),
                             (("sub", "disk.a", "--caught-up", "--from", "now", "--group", "g"), "--group")):
            self.assertIn(named, self.fails(2, *words))
        self.assertIn("not a replay topic", self.fails(1, "fetch", "live.a", "--before", some))
        for path, query, named in (("/fetch", {"before": "7"}, "before"), ("/fetch", {"before": ""}, "before"),
                                   ("/fetch", {"before": [some, some]}, "before"),
                                   ("/fetch", {"before": some, "from": "state"}, "BAD_START"),
                                   ("/fetch", {"from": "last-matching:-1"}, "last-matching:N"),
                                   ("/subscribe", {"before": some}, "before"),
                                   ("/subscribe", {"caught_up": "yes"}, "caught_up"),
                                   ("/subscribe", {"topic": "disk.*", "from": "last-matching:3"}, "BAD_START")):
            with self.assertRaisesRegex(Refused, f"^400 .*{named}", msg=query):
                self.http.get(path, **{"topic": "state.a", **query})
        self.assertRaisesRegex(Refused, "literal filter", next, self.grpc.follow("disk.*", "last-matching:3"))


class ThreeNodes(HistoryCase):
    def test_each_node_serves_each_kind_of_topic(self):
        ports = {name: {"grpc": 0, "peer": self.stage.hold_port(), "http": 0} for name in "abc"}
        seeds = [f"127.0.0.1:{each['peer']}" for each in ports.values()]

        def start(name):
            return self.start_node(name, *seeds, ports=ports[name], sets=["cluster.nodes=a,b,c", "io.threads=1"])
        nodes = [start(name) for name in ports]
        for node in nodes:
            self.await_ready(node.server)
        self.use(nodes[0])
        self.ok("wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")
        topics = ("copied.rooms", "disk.rooms", "memory.rooms")
        for topic in topics:
            self.grpc.publish(topic, numbers(400), lambda payload: "crowd" if int(payload) % 100 else "ann")
        # One of the nodes leads or owns a topic, and the others read it from there.
        for number, node in enumerate(nodes):
            self.use(node)
            for topic in topics:
                self.each_pages_back(numbers(0, 400, 100), topic, 3, ["ann"])
                self.each_catches_up(["newer"] if number else ["399"], topic, "last-matching:1", ["crowd"])
            self.each_catches_up(["newer"] * 3, "*.rooms", "last:1", live="copied.rooms")
            self.each_catches_up([], f"copied.empty{number}", "earliest")

        # A wildcard has not caught up while the owner of one of its topics is away.
        owner = "abc".index(self.json_of("topic", "show", "disk.rooms")["owner"])
        self.use(nodes[owner - 1])
        self.stage.end(nodes[owner].process)
        stream = self.http.follow(["disk.*", "live.*"], "earliest")
        start("abc"[owner])
        stored = [each for each in iter(stream.__next__, CAUGHT_UP) if isinstance(each, str)]
        self.assertEqual(stored, numbers(400) + ["new", "newer"] * 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
