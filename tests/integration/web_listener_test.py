#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listen.web: publishing and subscribing by HTTP, with nothing but a socket."""
import http.client
import json
import socket
import unittest
import urllib.parse

from processes import PATIENCE
from web_case import WebCase


class WebListener(WebCase):
    def start(self, *sets):
        self.start_broker(self.stage.keep_topics("log.>", keys=3), *sets)

    def publish(self, target, body, **headers):
        status, text, _ = self.ask("POST", f"/publish{target}", body, **headers)
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def events(self, target, **headers):
        events = self.open_events(f"/subscribe{target}", **headers)
        self.assertEqual(events.answer.status, 200)
        self.assertEqual(events.next()["event"], "subscribed")
        return events

    def test_a_message_comes_as_it_was_published(self):
        self.start()
        events = self.events("?topic=town.%3E")
        self.assertEqual(self.publish("?topic=town.square", "hello"), {"ack": "accepted", "subscribers": 1, "nodes": 1})
        self.assertEqual(events.next()["data"], "hello")
        self.publish("?topic=town.square", "two\r\nlines\n")
        self.assertEqual(events.next()["data"], "two\nlines\n")
        self.publish("?topic=town.square", b"\xff\x00")
        self.assertEqual(events.next(), {"event": "base64", "data": "/wA="})

    def test_messages_as_json_and_as_a_form(self):
        self.start()
        events = self.events("?topic=town.*&format=json")
        answer = self.publish("", json.dumps([
            {"topic": "town.a", "payload": {"x": 1}, "headers": {"h": "v"}, "key": "k"},
            {"topic": "town.b", "base64": "/wA="}]))
        self.assertEqual([each["subscribers"] for each in answer], [1, 1])
        first, second = (json.loads(events.next()["data"]) for _ in range(2))
        self.assertEqual((first["topic"], json.loads(first["payload"]), first["headers"], first["key"]),
                         ("town.a", {"x": 1}, {"h": "v"}, "k"))
        self.assertEqual((second["topic"], second["base64"]), ("town.b", "/wA="))
        self.publish("", urllib.parse.urlencode({"topic": "town.c", "payload": "a+b ü"}),
                     Content_Type="application/x-www-form-urlencoded")
        self.assertEqual(json.loads(events.next()["data"])["payload"], "a+b ü")

    def test_a_large_payload_of_control_characters_arrives_whole(self):
        self.start()
        # Five bytes, so that the slices in which it is escaped end at each of them.
        payloads = ["before", "\x01ü\r\n" * 40_000, '"\\\t' * 30_000, "after"]
        streams = [self.events(f"?topic=log.a{form}") for form in ("", "&format=json")]
        for payload in payloads:
            self.publish("?topic=log.a&ack=stored", payload.encode())
        streams += [self.events(f"?topic=log.a&from=earliest{form}") for form in ("", "&format=json")]
        for text, as_json in streams[:2], streams[2:]:
            self.assertEqual([text.next()["data"] for _ in payloads], [each.replace("\r", "") for each in payloads])
            self.assertEqual([json.loads(as_json.next()["data"])["payload"] for _ in payloads], payloads)
        lines = self.ask("GET", "/fetch?topic=log.a")[1].splitlines()
        self.assertEqual([json.loads(line)["payload"] for line in lines], payloads)
        pulled = []
        while len(pulled) < len(payloads):
            pulled += json.loads(self.ask("POST", "/pull?group=g&topic=log.a&limit=10&wait=30s")[1])["messages"]
        self.assertEqual([(each["payload"], each["tries"]) for each in pulled], [(each, 1) for each in payloads])

    def test_a_stream_continues_behind_its_last_id(self):
        self.start()
        ids = [self.publish("?topic=log.a&ack=stored", str(number))["id"] for number in range(3)]
        events = self.events("?topic=log.a&from=earliest")
        self.assertEqual([events.next()["data"] for _ in range(2)], ["0", "1"])
        self.assertEqual(events.last_id, ids[1])
        events.close()
        again = self.events("?topic=log.a&from=earliest", Last_Event_ID=ids[1])
        self.assertEqual(again.next(), {"id": ids[2], "data": "2"})

    def test_a_stream_that_breaks_at_once_misses_nothing(self):
        self.start()
        ids = [self.publish("?topic=log.a&ack=stored", str(number))["id"] for number in range(3)]
        for start, last_id, expected in (("earliest", None, "0"), ("last:1", None, "2"), ("state", None, "2"),
                                         ("now", ids[0], "1")):
            for _ in range(2):
                events = self.events(f"?topic=log.a&from={start}", **({"Last_Event_ID": last_id} if last_id else {}))
                last_id = events.last_id
                events.close()
            again = self.events(f"?topic=log.a&from={start}", Last_Event_ID=last_id)
            self.assertEqual(again.next()["data"], expected, start)
            again.close()

    def test_history_as_lines(self):
        self.start()
        ids = [self.publish("?topic=log.a&ack=stored", str(number))["id"] for number in range(3)]
        status, text, _ = self.ask("GET", "/fetch?topic=log.a&from=last:2&limit=1")
        self.assertEqual(status, 200, text)
        messages = [json.loads(line) for line in text.splitlines()]
        self.assertEqual([(each["id"], each["payload"]) for each in messages], [(ids[1], "1")])
        self.assertEqual(self.ask("GET", "/fetch?topic=log.none")[:2], (200, ""))
        self.assertEqual(self.ask("GET", "/fetch?topic=live")[0], 400)

    def test_keys_and_their_latest_values(self):
        self.start()
        for key, value in (("a", "1"), ("b", "2"), ("a", "3"), ("c", "4")):
            self.publish(f"?topic=log.a&key={key}", value)
        status, text, _ = self.ask("GET", "/fetch?topic=log.a&from=state&key=a&key=b")
        self.assertEqual(status, 200, text)
        self.assertEqual([json.loads(line)["payload"] for line in text.splitlines()], ["2", "3"])
        events = self.events("?topic=log.a&from=state&key=a&key=b")
        self.assertEqual([events.next()["data"] for _ in range(2)], ["2", "3"])
        events.close()
        for key, value in (("c", "5"), ("b", "6")):
            self.publish(f"?topic=log.a&key={key}", value)
        again = self.events("?topic=log.a&from=state&key=a&key=b", Last_Event_ID=events.last_id)
        self.assertEqual(again.next()["data"], "6")

    def value(self, key):
        lines = self.ask("GET", f"/fetch?topic=log.a&from=state&key={key}")[1].splitlines()
        return json.loads(lines[0])["payload"] if lines else None

    def refused(self, target, body=""):
        status, text, headers = self.ask("POST", f"/publish{target}", body)
        self.assertEqual((status, headers["content-type"]), (409, "application/json"), text)
        answer = json.loads(text)
        self.assertEqual(answer["error"], "CONDITION_FAILED")
        return answer.get("id")

    def test_a_value_changes_only_if_it_is_the_expected_one(self):
        self.start()
        first = self.publish("?topic=log.a&key=owner&if=absent", "ann")["id"]
        self.assertEqual(self.refused("?topic=log.a&key=owner&if=absent", "bob"), first)
        second = self.publish(f"?topic=log.a&key=owner&if={first}", "cem")["id"]
        self.assertEqual(self.refused(f"?topic=log.a&key=owner&if={first}", "dan"), second)
        self.assertEqual(self.value("owner"), "cem")
        self.publish(f"?topic=log.a&key=owner&if={second}", "")
        self.assertIsNone(self.value("owner"))
        self.assertIsNone(self.refused(f"?topic=log.a&key=owner&if={second}", "eve"))

    def test_a_value_is_a_counter(self):
        self.start()
        sums = [self.publish(f"?topic=log.a&key=n&add={number}", "")["sum"] for number in ("5", "%2B2", "-10")]
        self.assertEqual(sums, [5, 7, -3])
        self.assertEqual(self.value("n"), "-3")

    def test_values_change_by_json_and_by_a_form(self):
        self.start()
        answers = self.publish("", json.dumps([
            {"topic": "log.a", "key": "n", "add": 2},
            {"topic": "log.a", "key": "b", "payload": "x", "if": "absent", "ttl": "1h"}]))
        self.assertEqual([each.get("sum") for each in answers], [2, None])
        form = urllib.parse.urlencode({"topic": "log.a", "key": "n", "add": "3", "ttl": "1h"})
        self.assertEqual(self.publish("", form, Content_Type="application/x-www-form-urlencoded")["sum"], 5)
        messages = [{"topic": "log.a", "key": "b", "payload": "y", "if": "absent"},
                    {"topic": "log.a", "key": "n", "add": 1}]
        status, text, _ = self.ask("POST", "/publish", json.dumps(messages))
        failed, added = json.loads(text)
        self.assertEqual((status, failed["error"], failed["id"], added["sum"]),
                         (409, "CONDITION_FAILED", answers[1]["id"], 6))

    def test_a_value_expires(self):
        self.start()
        events = self.events("?topic=log.a&from=state&format=json")
        self.publish("?topic=log.a&key=typing&ttl=10ms", "ann")
        removed = json.loads(events.next()["data"])
        if removed["payload"] == "ann":  # it was read before it expired
            removed = json.loads(events.next()["data"])
        self.assertEqual((removed["key"], removed["payload"], removed["headers"]),
                         ("typing", "", {"belfry-removed": "expired"}))
        self.assertIsNone(self.value("typing"))

    def test_one_id_for_all_topics(self):
        self.start()
        for topic in ("log.a", "log.b"):
            self.publish(f"?topic={topic}&ack=stored", f"first of {topic}")
        events = self.events("?topic=log.%3E&topic=log.b&from=earliest")
        self.assertEqual({events.next()["data"] for _ in range(3)}, {"first of log.a", "first of log.b"})
        events.close()
        for topic in ("log.c", "log.a"):
            self.publish(f"?topic={topic}&ack=stored", f"next of {topic}")
        again = self.events("?topic=log.%3E&topic=log.b&from=earliest", Last_Event_ID=events.last_id)
        self.assertEqual({again.next()["data"] for _ in range(2)}, {"next of log.a", "next of log.c"})

    def test_a_live_stream_that_comes_back_hears_of_the_break(self):
        self.start()
        events = self.events("?topic=a", Last_Event_ID="live")
        gap = events.next()
        self.assertEqual((gap["event"], json.loads(gap["data"])),
                         ("gap", {"cause": "reconnect", "count": None, "topics": []}))

    def test_what_is_wrong_is_said(self):
        self.start()
        for method, target, body, status, text in [
                ("POST", "/publish", "hello", 400, "/publish?topic="),
                ("POST", "/publish?topic=$a", "hello", 400, "BAD_TOPIC"),
                ("POST", "/publish?topic=a&ack=stored", "hello", 400, "NO_REPLAY"),
                ("POST", "/publish?topic=a&ack=sure", "hello", 400, "none, accepted, stored or replicated"),
                ("POST", "/publish?topic=a&ack=stored", "hello", 400, "leave out ack and from"),
                ("POST", "/publish?topic=a&key=a&key=b", "hello", 400, "one key, not 2"),
                ("POST", "/publish?topik=a", "hello", 400, "topik"),
                ("POST", "/publish?topic=%zz", "hello", 400, "hexadecimal"),
                ("POST", "/publish?topic=a", "x" * (4 << 20), 413, "PAYLOAD_TOO_LARGE"),
                ("POST", "/publish?topic=a", "x" * (9 << 20), 413, "limits.frame_bytes"),
                ("POST", "/publish?topic=a&key=k&if=absent", "x", 400, "NO_KEYS"),
                ("POST", "/publish?topic=log.a&if=7", "x", 400, 'if = "7"'),
                ("POST", "/publish?topic=log.a&add=much", "", 400, 'add = "much"'),
                ("POST", "/publish?topic=log.a&ttl=30", "x", 400, 'ttl = "30"'),
                ("POST", "/publish", '{"topic": "log.a", "ttl": 30}', 400, 'ttl = "30"'),
                ("POST", "/publish?topic=log.a", "text", 200, ""),
                ("POST", "/publish?topic=log.a&add=1", "", 409, "NOT_A_NUMBER"),
                ("POST", "/publish?topic=log.a&key=1", "x", 200, ""),
                ("POST", "/publish?topic=log.a&key=2", "x", 200, ""),
                ("POST", "/publish?topic=log.a&key=3", "x", 507, "TOO_MANY_KEYS"),
                ("GET", "/publish?topic=a", None, 405, "POST"),
                ("GET", "/subscribe", None, 400, "specify a topic"),
                ("GET", "/subscribe?topic=a.>.b", None, 400, "'>'"),
                ("GET", "/subscribe?topic=a&from=earliest", None, 400, "NO_REPLAY"),
                ("GET", "/subscribe?topic=a&from=yesterday", None, 400, "age:15m"),
                ("GET", "/subscribe?topic=log.a&from=earliest&from=now", None, 400, "one from, not 2"),
                ("GET", "/fetch?topic=log.a&limit=1&limit=1&limit=2", None, 400, "one limit, not 3"),
                ("GET", "/subscribe?topic=log.a&from=earliest&last_event_id=x", None, 400, "BAD_POSITION"),
                ("GET", "/subscribe?" + "&".join(["topic=a"] * 9_000), None, 414, "64 KiB"),
                ("GET", "/", None, 404, "/subscribe?topic=")]:
            with self.subTest(f"{method} {target[:60]}"):
                answer = self.ask(method, target, body)
                self.assertEqual(answer[0], status, answer[1])
                self.assertIn(text, answer[1])

    def test_a_slow_reader_hears_what_it_lost(self):
        self.start("slow.queue_bytes=2MiB")
        slow, fast = (self.events("?topic=a") for _ in range(2))
        text = "x" * 100_000
        for number in range(200):
            self.publish("?topic=a", f"{number} {text}")
            self.assertEqual(fast.next()["data"], f"{number} {text}")
        received, lost = [], 0
        while not received or received[-1] != 199:
            event = slow.next()
            if event.get("event") == "gap":
                lost += json.loads(event["data"])["count"]
            else:
                received.append(int(event["data"].split()[0]))
        self.assertEqual(received, sorted(received))
        self.assertEqual(len(received) + lost, 200)
        self.assertGreater(lost, 0)

    def test_a_slow_reader_of_history_misses_nothing(self):
        self.start("slow.queue_bytes=2MiB")
        slow = self.events("?topic=log.a&from=now")
        text = "x" * 100_000
        for number in range(200):
            self.publish("?topic=log.a", f"{number} {text}")
        self.assertEqual([int(slow.next()["data"].split()[0]) for _ in range(200)], list(range(200)))

    def test_bytes_that_are_no_http(self):
        self.start()
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE) as client:
            client.sendall(b"hello\r\n\r\n")
            self.assertIn(b"400 Bad Request", client.recv(1000))

    def test_requests_behind_each_other_on_one_connection(self):
        self.start()
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE) as client:
            request = (b"POST /publish?topic=log.%d&ack=stored HTTP/1.1\r\nhost: localhost\r\n"
                       b"content-length: 2\r\n\r\nhi")
            client.sendall(b"".join(request % number for number in range(20)))
            client.shutdown(socket.SHUT_WR)
            answers = b""
            while part := client.recv(65_536):
                answers += part
        self.assertEqual(answers.count(b"HTTP/1.1 200 OK"), 20)
        self.assertEqual(answers.count(b'"ack":"stored"'), 20)

    def test_pages_of_other_sites_need_permission(self):
        self.start("web.origins=https://shop.example")
        self.assertEqual(self.ask("POST", "/publish?topic=a", "x", Origin="https://evil.example")[0], 403)
        self.assertEqual(self.ask("POST", "/publish?topic=a", "x", Host="evil.example")[0], 403)
        self.assertEqual(self.ask("POST", "/publish?topic=a", "x", Origin="https://shop.example")[0], 200)
        self.assertEqual(self.ask("POST", "/publish?topic=a", "x", Host="shop.example")[0], 200)
        self.assertEqual(self.ask("OPTIONS", "/publish", Origin="https://shop.example")[0], 204)

    def test_head_answers_as_get_does_and_the_connection_goes_on(self):
        self.start()
        self.publish("?topic=log.a&ack=stored", "old")
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE) as client, \
                client.makefile("rb") as answers:
            for target, status, kind in (("/fetch?topic=log.a", 200, "ndjson"),
                                         ("/fetch?topic=live", 400, "text/plain"),
                                         ("/subscribe?topic=log.a&from=earliest", 200, "text/event-stream"),
                                         ("/subscribe?topic=a", 200, "text/event-stream"),
                                         ("/.well-known/mercure?topic=a", 200, "text/event-stream"),
                                         ("/events.js", 200, "javascript"), ("/publish?topic=a", 405, "text/plain")):
                client.sendall(f"HEAD {target} HTTP/1.1\r\nhost: localhost\r\n\r\n".encode())
                # A body of the last response would stand here.
                self.assertRegex(answers.readline().decode(), f"^HTTP/1.1 {status} ", target)
                self.assertIn(kind, http.client.parse_headers(answers)["content-type"], target)
            client.sendall(b"POST /publish?topic=a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 0\r\n\r\n")
            self.assertEqual(answers.readline(), b"HTTP/1.1 200 OK\r\n")
            result = json.loads(answers.read(int(http.client.parse_headers(answers)["content-length"])))
        self.assertEqual(result["subscribers"], 0)

    def test_a_page_can_read_that_its_request_was_too_large(self):
        site = "https://shop.example"
        self.start(f"web.origins={site}")
        for status, method, target, large in ((413, "POST", "/publish?topic=a", {"Content_Length": str(9 << 20)}),
                                              (414, "GET", "/fetch?topic=" + "a" * 70_000, {"Accept": "*/*"}),
                                              (431, "GET", "/fetch?topic=log.a", {"Cookie": "a=" + "b" * 40_000})):
            for origin, allowed in ((site, site), ("https://evil.example", None)):
                for headers in ({"Origin": origin, **large}, {**large, "Accept_Language": "en", "Origin": origin}):
                    with self.subTest(status=status, origin=origin, first=next(iter(headers))):
                        answer = self.ask(method, target, **headers)
                        self.assertEqual((answer[0], answer[2]["access-control-allow-origin"]), (status, allowed))

    def test_an_event_source_is_asked_to_retry_where_others_get_503(self):
        self.start("listen.peer=127.0.0.1:0", f"cluster.seeds=127.0.0.1:{self.stage.hold_port()}",
                   "cluster.join_timeout=10m")
        for target in ("/subscribe?topic=a", "/.well-known/mercure?topic=a"):
            self.assertEqual(self.ask("GET", target)[0], 503)
            status, text, _ = self.ask("GET", target, accept="text/event-stream")
            self.assertEqual(status, 200)
            self.assertRegex(text, r"^: NODE_JOINING.*\nretry: \d+\n$")

    def test_a_drain_sends_streams_away(self):
        self.start("session.drain_window=2s")
        events = self.events("?topic=a")
        self.stage.programs[-1].terminate()
        rest = events.answer.read().decode()
        self.assertIn("retry: ", rest)


if __name__ == "__main__":
    unittest.main()
