#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listen.web publishes a body as it was sent, and refuses one that exceeds a limit."""
import gzip
import json
import socket
import unittest

from processes import PATIENCE
from web_case import WebCase

HUB = "/.well-known/mercure"
FORM = "application/x-www-form-urlencoded"


def nested(depth):
    return "[" * depth + "]" * depth


class WebBodies(WebCase):
    def setUp(self):
        super().setUp()
        self.start_broker(self.stage.keep_topics("log.>", keys=10))

    def post(self, body, target="/publish?ack=stored", **headers):
        return self.ask("POST", target, body, **headers)[:2]

    def last(self):
        """The last message of log.a."""
        lines = self.ask("GET", "/fetch?topic=log.a&from=last:1")[1].splitlines()
        return json.loads(lines[0]) if lines else None

    def published(self, body, *target, **headers):
        status, text = self.post(body, *target, **headers)
        self.assertEqual(status, 200, text)
        return self.last()

    def assert_refused(self, answer, status, text):
        self.assertEqual(answer[0], status, answer[1][:200])
        self.assertIn(text, answer[1])

    def test_a_json_payload_is_published_byte_for_byte(self):
        for value in ("123456789012345678901234567890", "9" * 400, "0.123456789012345678901", "[19.90]", "[1e2]",
                      '{"b":1, "a":2}', r'["\u00e9\/\ud83d"]', "null", "true", nested(511)):
            self.assertEqual(self.published(f'{{"topic": "log.a", "payload": {value} }}')["payload"], value)
        text = r'[{"topic": "log.a", "p\u0061yload": "\u00e9\n\ud83d\ude00"}]'
        self.assertEqual(self.published(b"\xef\xbb\xbf" + text.encode())["payload"], "é\n😀")
        self.assert_refused(self.post(r'{"topic": "log.a", "payload": "\ud83d"}'), 400, "surrogate")

    def test_null_means_not_given_in_every_other_field(self):
        fields = dict.fromkeys(("key", "ack", "if", "add", "ttl", "headers", "base64"))
        message = self.published(json.dumps({"topic": "log.a", "payload": "x", **fields}))
        self.assertEqual((message["payload"], message.get("key"), message.get("headers")), ("x", None, None))
        message = self.published(json.dumps(
            {"topic": "log.a", "payload": None, "base64": "eQ==", "headers": {"a": None, "b": 1.50}}))
        self.assertEqual((message["payload"], message["headers"]), ("y", {"b": "1.5"}))
        self.assertNotIn("headers", self.published('{"topic": "log.a", "payload": "z", "headers": []}'))
        self.assert_refused(self.post('{"topic": null, "payload": "x"}'), 400, "BAD_TOPIC")
        self.assert_refused(self.post('{"topic": "log.a", "headers": "a"}'), 400, "headers is an object")

    def test_deep_json_is_refused_and_the_broker_continues(self):
        deep = nested(200_000)
        for body in (deep, f'{{"topic": "log.a", "payload": {deep}}}', f'{{"topic": {deep}}}',
                     '{"topic": "log.a", "headers": ' + '{"a":' * 200_000, f'{{"payload": {nested(512)}}}'):
            self.assert_refused(self.post(body), 400, "more than 512 levels")
        self.assertIsNone(self.last())
        self.assertEqual(self.published(deep, "/publish?topic=log.a&ack=stored")["payload"], deep)

    def test_wide_requests_are_refused(self):
        self.assert_refused(self.post(json.dumps([{"topic": "log.a"}] * 10_001)), 400, "at most 10000 messages")
        headers = {f"h{number}": "" for number in range(200_000)}
        self.assert_refused(self.post(json.dumps({"topic": "log.a", "headers": headers})), 400, "BAD_HEADER")
        for count, text in ((101, "at most 100 topics"), (40_000, "at most 16384 parameters")):
            form = "&".join(f"topic=t{number}" for number in range(count))
            self.assert_refused(self.post(form, HUB, Content_Type=FORM), 413, text)
        topics = "&".join(f"topic=t{number}" for number in range(100))
        for field, status, text in (("data", 413, "PAYLOAD_TOO_LARGE"), ("id", 400, "BAD_HEADER")):
            self.assert_refused(self.post(f"{topics}&{field}={'x' * (7 << 20)}", HUB, Content_Type=FORM), status, text)
        self.assert_refused(self.post('[{"topic": "log.a"}]', "/publish?key=" + "k" * 40_000), 400, "BAD_HEADER: ")
        receipts = "group=g&error=" + "x" * 1000 + "&receipt=" + "1," * 1_000_000
        self.assert_refused(self.post(receipts, "/ack"), 400, "1 to 1000 messages")
        self.assertIsNone(self.last())

    def test_fields_in_the_url_count_for_every_message_of_a_list(self):
        body = json.dumps([{"topic": "log.a", "key": "own", "payload": ""}] * 2)
        status, text = self.post(body, "/publish?key=k&add=2&ack=stored")
        self.assertEqual((status, [result["sum"] for result in json.loads(text)]), (200, [2, 4]))
        self.assertEqual(self.last()["key"], "k")

    def test_gzip_is_decoded(self):
        raw = "/publish?topic=log.a&ack=stored"
        long = "one\n" * 20_000
        self.assertEqual(self.published(gzip.compress(long.encode()), raw, Content_Encoding="GZIP")["payload"], long)
        two = gzip.compress(b"a") + gzip.compress(b"b")
        self.assertEqual(self.published(two, raw, Content_Encoding="identity, x-gzip")["payload"], "ab")
        message = gzip.compress(b'{"topic": "log.a", "payload": "json"}')
        self.assertEqual(self.published(message, Content_Encoding="gzip")["payload"], "json")
        packed = gzip.compress(b"chunks")
        chunks = b"%x\r\n%s\r\n0\r\n\r\n" % (len(packed), packed)
        self.assertEqual(self.published(chunks, raw, Transfer_Encoding="gzip, chunked")["payload"], "chunks")

    def test_other_encodings_and_broken_gzip_publish_nothing(self):
        whole = gzip.compress(b"text")
        for body, encoding, status, text in (
                (whole, "br", 415, "content-encoding: br"), (gzip.compress(whole), "gzip, gzip", 415, "once"),
                (b"text", "gzip", 400, "not gzip"), (whole[:-1], "gzip", 400, "incomplete"),
                (whole + b"more", "gzip", 400, "not gzip"), (b"", "gzip", 400, "not gzip"),
                (gzip.compress(bytes(9 << 20)), "gzip", 413, "limits.frame_bytes")):
            self.assert_refused(self.post(body, "/publish?topic=log.a", Content_Encoding=encoding), status, text)
        self.assertIsNone(self.last())

    def test_content_types_and_expect_may_have_any_case(self):
        self.assertEqual(self.published("topic=log.a&payload=b", Content_Type=FORM.title())["payload"], "b")
        self.assertEqual(self.post("topic=a&data=b", HUB, Content_Type=FORM.upper())[0], 200)
        self.assert_refused(self.post("--a--", Content_Type="multipart/form-data; boundary=a"), 415, "multipart")
        with socket.create_connection(("127.0.0.1", self.port), PATIENCE) as client:
            client.sendall(b"POST /publish?topic=a HTTP/1.1\r\nHost: 127.0.0.1\r\nExpect: 100-Continue\r\n"
                           b"Content-Length: 2\r\n\r\n")
            self.assertTrue(client.recv(100).startswith(b"HTTP/1.1 100"))

    def test_responses_suit_caches_and_event_stream_libraries(self):
        self.assertEqual(self.ask("GET", "/fetch?topic=log.a")[2]["cache-control"], "no-store")
        events = self.open_events("/subscribe?topic=a")
        self.assertEqual(events.answer.headers["content-type"], "text/event-stream; charset=utf-8")


if __name__ == "__main__":
    unittest.main(verbosity=2)
