#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listen.web as a hub of Mercure: the requests are those of Laravel's driver, Laravel Echo and Symfony's component."""
import base64
import functools
import hashlib
import hmac
import json
import subprocess
import time
import unittest
import urllib.parse

from logins import base64url
from processes import BIN, PATIENCE, ROOT
from web_case import WebCase

HUB = "/.well-known/mercure"
SECRET = "0123456789abcdef0123456789abcdef"
APPLICATION = "https://shop.example"
AUDIENCE = f"{APPLICATION}{HUB}"
CHANNEL = "https://laravel.alt/echo/channel/"
DETAIL = "https://mercure.rocks/authorization-detail"

CONFIG = f"""
[node]
data_dir = "DATA"
[[topics]]
match = "https://laravel.>"
replay = "memory"
[[issuers]]
issuer = "{APPLICATION}"
audience = "{AUDIENCE}"
secret_file = "secret"
publish = [">"]
subscribe = [">"]
read = [">"]
[[users]]
name = "default"
subscribe = ["glob:{CHANNEL}*", "live.>"]
read = ["glob:{CHANNEL}*"]
deny_subscribe = ["glob:{CHANNEL}private-*"]
deny_read = ["glob:{CHANNEL}private-*"]
"""


def sign(claims, kind="at+jwt", secret=SECRET):
    text = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "HS256", "typ": kind}, claims))
    return f"{text}.{base64url(hmac.digest(secret.encode(), text.encode(), hashlib.sha256))}"


def token(application=APPLICATION, audience=AUDIENCE, secret=SECRET, **actions):
    """As Laravel signs it: topics for each action."""
    details = [{"type": DETAIL, "actions": [action], "topics": [{"match": topic} for topic in topics]}
               for action, topics in actions.items()]
    now = int(time.time())
    return sign({"aud": audience, "iss": application, "client_id": "Shop", "sub": "7", "iat": now, "jti": "1",
                 "exp": now + 300, "authorization_details": details}, secret=secret)


PUBLISHER = token(publish=["*"])


def php_urlencode(text):
    return urllib.parse.quote_plus(text, safe="").replace("~", "%7E")


def form_of(fields):
    """As Symfony's Hub writes it: a list is a field for each, and null is none."""
    pairs = [(name, each) for name, value in fields.items() if value is not None
             for each in (value if isinstance(value, list) else [value])]
    return "&".join(f"{name}={php_urlencode(str(value))}" for name, value in pairs)


class Mercure(WebCase):
    def start(self, *sets, config=CONFIG):
        secret = self.stage.folder / "secret"
        secret.write_text(SECRET + "\n")
        secret.chmod(0o600)
        path = self.stage.folder / "belfry.toml"
        path.write_text(config.replace("DATA", str(self.stage.folder / "data")))
        self.start_broker(path, *sets)

    def post(self, by=PUBLISHER, **fields):
        """Symfony\\Component\\Mercure\\Hub::publish"""
        headers = {"Content_Type": "application/x-www-form-urlencoded", "Accept": "*/*"}
        if by:
            headers["Authorization"] = f"Bearer {by}"
        return self.ask("POST", HUB, form_of(fields), **headers)

    def publish(self, **fields):
        status, text, headers = self.post(**fields)
        self.assertEqual(status, 200, text)
        self.assertEqual(headers["content-type"], "text/plain; charset=utf-8")
        return text

    def broadcast(self, channels, text, private=False):
        """MercureBroadcaster::broadcast"""
        data = json.dumps({"channels": channels, "event": "Said", "payload": {"text": text}},
                          separators=(",", ":")).replace("/", "\\/")
        topics = [CHANNEL + urllib.parse.quote(each, safe="") for each in channels]
        return self.publish(topic=topics, data=data, private="on" if private else None, id=None, type=None, retry=None)

    def listen(self, topics, last_id="", by=None, **headers):
        """As Laravel Echo does, whose EventSource has a cookie."""
        pairs = [("match", each) for each in topics] + ([("last_event_id", last_id)] if last_id else [])
        if by:
            headers["Cookie"] = f"theme=dark; __Secure-mercure_access_token={by}"
        events = self.open_events(f"{HUB}?{urllib.parse.urlencode(pairs)}", **headers)
        self.assertEqual(events.answer.status, 200, events.answer.status != 200 and events.answer.read())
        self.assertEqual(events.next()["event"], "subscribed")
        return events

    def texts(self, events, count):
        return [json.loads(events.next()["data"])["payload"]["text"] for _ in range(count)]

    def test_an_update_for_several_channels_comes_once(self):
        self.start()
        both = self.listen([CHANNEL + "a", CHANNEL + "b"])
        second = self.listen([CHANNEL + "b"])
        pattern = self.open_events(f"{HUB}?match_urlpattern={CHANNEL}:name&match={CHANNEL}b",
                                   Authorization=f"Bearer {token(subscribe=['*'])}")
        pattern.next()
        self.broadcast(["a", "b"], "1")
        self.broadcast(["b"], "2")
        self.broadcast(["c", "a"], "3")
        # Only the messages of one topic have an order.
        self.assertCountEqual(self.texts(both, 3), ["1", "2", "3"])
        self.assertEqual(self.texts(second, 2), ["1", "2"])
        self.assertCountEqual(self.texts(pattern, 3), ["1", "2", "3"])

    def test_a_repeated_update_with_an_idempotency_key_is_stored_once(self):
        self.start(config=CONFIG.replace('replay = "memory"', 'replay = "disk"'))
        events = self.listen([CHANNEL + "a"])

        def post(data, key):
            return self.ask("POST", HUB, form_of({"topic": [CHANNEL + "a", "live.a"], "data": data}),
                            Content_Type="application/x-www-form-urlencoded", Authorization=f"Bearer {PUBLISHER}",
                            Idempotency_Key=key)[0]
        self.assertEqual([post("1", "k"), post("1", "k"), post("2", ""), post("3", "l")], [200, 200, 400, 200])
        self.assertEqual([events.next()["data"] for _ in range(2)], ["1", "3"])

    def test_a_page_that_comes_back_gets_each_update_once(self):
        self.start()
        topics = [CHANNEL + "a", CHANNEL + "b"]
        events = self.listen(topics)
        self.broadcast(["a", "b"], "1")
        self.assertEqual(self.texts(events, 1), ["1"])
        events.close()
        self.broadcast(["b", "a"], "2")
        self.broadcast(["b"], "3")
        again = self.listen(topics, last_id=events.last_id)
        self.assertEqual(again.answer.headers["mercure-last-event-id"], events.last_id)
        self.assertEqual(self.texts(again, 2), ["2", "3"])
        # The header is newer than the address.
        third = self.listen(topics, last_id=events.last_id, Last_Event_ID=again.last_id)
        self.broadcast(["a"], "4")
        self.assertEqual(self.texts(third, 1), ["4"])

    def test_a_page_that_joins_a_channel_misses_nothing_of_the_others(self):
        """Echo opens its stream again with other topics and the id of its last event."""
        self.start()
        events = self.listen([CHANNEL + "a", CHANNEL + "b"])
        self.broadcast(["a"], "1")
        self.assertEqual(self.texts(events, 1), ["1"])
        events.close()
        self.broadcast(["c"], "before it has joined")
        self.broadcast(["b"], "2")
        again = self.listen([CHANNEL + "c", CHANNEL + "b"], last_id=events.last_id)
        self.broadcast(["c"], "3")
        self.assertEqual(sorted(self.texts(again, 2)), ["2", "3"])

    def test_an_update_for_a_channel_that_is_joined_just_then_is_not_lost(self):
        self.start()
        events = self.listen([CHANNEL + "b"])
        self.broadcast(["b"], "1")
        self.assertEqual(self.texts(events, 1), ["1"])
        for text, joined in (("2", CHANNEL + "a"), ("3", CHANNEL + "c"), ("4", "live.x")):
            events.close()
            data = json.dumps({"payload": {"text": text}})
            self.publish(topic=[joined, CHANNEL + "b"], data=data)
            events = self.listen([joined, CHANNEL + "a", CHANNEL + "b"], last_id=events.last_id)
            if joined == "live.x":  # it has no replay
                self.assertEqual(events.next()["event"], "gap")
            self.broadcast(["b"], f"after {text}")
            for expected in (text, f"after {text}"):
                self.assertEqual(self.texts(events, 1), [expected])

    def test_an_id_that_nobody_knows_ends_in_a_gap(self):
        self.start()
        events = self.listen([CHANNEL + "a"], last_id="urn:uuid:5e94c686")
        self.assertEqual(events.answer.headers["mercure-last-event-id"], "earliest")
        self.assertEqual(json.loads(events.next()["data"])["cause"], "reconnect")
        self.broadcast(["a"], "1")
        self.assertEqual(self.texts(events, 1), ["1"])
        self.assertEqual(self.texts(self.listen([CHANNEL + "a"], last_id="earliest"), 1), ["1"])

    def test_private_updates_are_for_whom_the_application_names(self):
        self.start()
        topics = [CHANNEL + "a", CHANNEL + "private-a"]
        ann = self.listen(topics, by=token(subscribe=[CHANNEL + "private-a"]))
        other = self.listen(topics, by=token(subscribe=[CHANNEL + "private-b"]))
        guest = self.listen(topics)
        self.broadcast(["private-a"], "secret", private=True)
        self.broadcast(["a"], "open")
        self.assertEqual(self.texts(ann, 2), ["secret", "open"])
        for events in (other, guest):
            self.assertEqual(json.loads(events.next()["data"])["error"], "PERMISSION_DENIED")
            self.assertEqual(self.texts(events, 1), ["open"])
        # Nor by any other way.
        private = urllib.parse.quote(CHANNEL + "private-a")
        self.assertEqual(self.ask("GET", f"/subscribe?topic={private}")[0], 403)
        self.assertEqual(self.ask("GET", f"/fetch?topic={private}")[0], 403)
        sub = subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{self.grpc}", "sub", CHANNEL + "private-a"],
                             capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertIn("PERMISSION_DENIED", sub.stderr)

    def test_a_private_update_for_several_topics_comes_once_and_names_none_of_the_others(self):
        self.start()
        one, other = (f"https://example.com/{each}/1" for each in ("users", "orders"))
        every = token(subscribe=["*"])
        page = self.listen([one, other], by=every)
        pattern = self.open_events(f"{HUB}?match_urlpattern=https://example.com/*&match={one}",
                                   Authorization=f"Bearer {every}")
        reader = self.open_events(f"/subscribe?topic={other}&format=json", Authorization=f"Bearer {every}")
        for events in (pattern, reader):
            events.next()
        for text in ("1", "2"):
            self.publish(topic=[one, other], data=text, private="on")
        for events in (page, pattern):
            self.assertEqual([events.next()["data"] for _ in range(2)], ["1", "2"])
        message = reader.next()["data"]
        self.assertIn(other, message)
        self.assertNotIn(one, message)

    def test_what_everybody_may_read_is_never_private(self):
        self.start()
        status, text, _ = self.post(topic=[CHANNEL + "private-a", CHANNEL + "a"], data="x", private="on")
        self.assertEqual(status, 409)
        self.assertIn("deny_subscribe", text)
        self.stage.end(self.stage.programs[-1])
        self.start(config="[web]\norigins = []\n")
        status, text, _ = self.post(topic="a", private="on")
        self.assertEqual(status, 409)
        self.assertIn("[[issuers]]", text)
        self.publish(topic="a", by=None)

    def test_pages_publish_what_their_token_permits(self):
        """Echo's whispers."""
        self.start("web.origins=https://shop.example,*")
        whisper = "https://laravel.alt/echo/whisper/private-a"
        page = token(publish=[whisper], subscribe=[whisper])
        events = self.listen([whisper], by=page)
        body = urllib.parse.urlencode({"topic": whisper, "data": "psst", "private": "on"})
        form = {"Content_Type": "application/x-www-form-urlencoded;charset=UTF-8",
                "Cookie": f"mercure_access_token={page}"}
        status, text, headers = self.ask("POST", HUB, body, Origin="https://shop.example", **form)
        self.assertEqual((status, headers["access-control-allow-credentials"]), (200, "true"), text)
        self.assertEqual(events.next()["data"], "psst")
        # A cookie does not count on the page of another site.
        status, _, headers = self.ask("POST", HUB, body, Origin="https://evil.example", **form)
        self.assertEqual((status, headers["access-control-allow-credentials"]), (401, None))
        other = urllib.parse.urlencode({"topic": CHANNEL + "a"})
        self.assertEqual(self.ask("POST", HUB, other, **form)[0], 403)

    def test_plain_streams_take_the_cookie(self):
        self.start()
        topic = CHANNEL + "private-a"
        cookie = f"mercureAuthorization={token(subscribe=[topic])}"
        events = self.open_events(f"/subscribe?topic={topic}", Cookie=cookie)
        events.next()
        self.broadcast(["private-a"], "secret", private=True)
        self.assertEqual(self.texts(events, 1), ["secret"])

    def test_older_clients(self):
        """Mercure 0.x: Symfony's LcobucciFactory, and pages that select by URI templates."""
        self.start()
        old = sign({"mercure": {"publish": ["*"], "subscribe": []}}, "JWT")
        reader = sign({"mercure": {"subscribe": ["https://example.com/books/1"]}, "exp": int(time.time()) + 60}, "JWT")
        query = urllib.parse.urlencode([("topic", "https://example.com/books/1"), ("topic", "live.{name}")])
        events = self.open_events(f"{HUB}?{query}", Cookie=f"mercureAuthorization={reader}")
        events.next()
        self.publish(by=old, topic="https://example.com/books/1", data="new", private="on", type="note", id="7",
                     retry="5000")
        event = events.next()
        self.assertEqual((event["data"], event["event"], event["retry"]), ("new", "note", "5000"))
        self.publish(by=old, topic="live.x/y", data="not this")
        self.publish(by=old, topic="live.x", data="this")
        self.assertEqual(events.next()["data"], "this")

    def follow(self, target, by):
        events = self.open_events(target, Authorization=f"Bearer {by}")
        self.assertEqual(events.answer.status, 200, events.answer.status != 200 and events.answer.read())
        self.assertEqual(events.next()["event"], "subscribed")
        return events

    def test_a_selector_with_a_variable_permits_one_segment(self):
        self.start()
        for orders in ("https://example.com/orders/", "https://laravel.example/orders/"):  # live, and stored
            old = sign({"mercure": {"subscribe": [orders + "{id}"]}}, "JWT")
            new = sign({"aud": AUDIENCE, "iss": APPLICATION, "sub": "7", "exp": int(time.time()) + 300,
                        "authorization_details": [{"type": DETAIL, "actions": ["subscribe"], "topics": [
                            {"match": orders + ":id", "match_type": "urlpattern"}]}]})
            for by in (old, new):
                pages = {target: self.follow(target, by) for target in (
                    f"{HUB}?topic={orders}1", f"{HUB}?topic={orders}%7Bid%7D", f"{HUB}?topic={orders}%7B%2Ball%7D",
                    f"{HUB}?match_urlpattern={orders}*", f"/subscribe?topic={orders}1",
                    f"/subscribe?topic=glob:{orders}*")}
                for topic, data in (("1/invoice", "secret"), ("1", "paid"), ("1/invoice", "secret"), ("1", "sent")):
                    self.publish(topic=orders + topic, data=data, private="on")
                for target, events in pages.items():
                    self.assertEqual([events.next()["data"] for _ in range(2)], ["paid", "sent"], target)
                for path in (HUB, "/subscribe", "/fetch"):
                    answer = self.ask("GET", f"{path}?topic={orders}1/invoice", Authorization=f"Bearer {by}")
                    self.assertEqual(answer[0], 403, answer[1])

    def test_ids_and_gaps_name_no_topic_beyond_a_selector(self):
        self.start(config=CONFIG.replace('replay = "memory"', 'replay = "memory"\nretain_messages = 1'))
        for number, shape in enumerate((HUB + "?topic={}%7B%2Ball%7D", "/subscribe?topic=glob:{}*",
                                        "/subscribe?topic=glob:{}*&from=now")):
            orders = f"https://laravel.example/{number}/orders/"
            target, by = shape.format(orders), sign({"mercure": {"subscribe": [orders + "{id}"]}}, "JWT")
            first = self.follow(target, by)
            first.close()
            for topic, data in [("1/invoice", "secret")] * 5 + [("1", "lost"), ("1", "paid")]:
                self.publish(topic=orders + topic, data=data, private="on")
            again = self.follow(f"{target}&last_event_id={first.last_id}", by)
            events = [again.next()]
            for awaited, topic in (("paid", "2"), ("marker", "3")):
                while events[-1]["data"] != awaited:
                    events.append(again.next())
                self.publish(topic=orders + topic, data="marker", private="on")
            gaps = [json.loads(each["data"]) for each in events if each.get("event") == "gap"]
            self.assertIn([gap["count"] for gap in gaps if gap["cause"] == "retention"], ([1], [None]), target)
            self.assertNotRegex(str(events), "invoice|secret")
            for last_id in (first.last_id, *(each["id"] for each in events if "id" in each)):
                positions = last_id.removeprefix("2.").partition("~")[0]
                self.assertNotIn(b"invoice", base64.urlsafe_b64decode(positions + "=="), target)

    def test_a_selector_with_a_variable_limits_publishes(self):
        self.start()
        orders = "https://laravel.example/orders/"
        by = sign({"mercure": {"publish": [orders + "{id}"]}}, "JWT")
        events = self.follow(f"{HUB}?topic={orders}1&topic={orders}1/invoice", token(subscribe=["*"]))
        for topics in ([orders + "1/invoice"], [orders + "1", orders + "1/invoice"]):
            self.assertEqual(self.post(by=by, topic=topics, data="forged")[0], 403)
        for topic, status in (("1/invoice", 403), ("2", 200)):
            answer = self.ask("POST", f"/publish?topic={orders}{topic}", "x", Authorization=f"Bearer {by}")
            self.assertEqual(answer[0], status, answer[1])
        self.publish(by=by, topic=orders + "1", data="paid")
        self.publish(topic=orders + "1/invoice", data="marker")
        self.assertCountEqual([events.next()["data"] for _ in range(2)], ["paid", "marker"])

    def test_the_templates_of_api_platform(self):
        self.start()
        site = "https://example.com/"
        for template, selected in (("books/{id}{._format}", ["books/1", "books/1.jsonld"]),
                                   ("books{/id}", ["books", "books/1", "books/1.jsonld"])):
            query = urllib.parse.urlencode({"topic": [site + template, "live.marker"]}, doseq=True)
            # As what a page asks for, and as what its token permits.
            pages = [self.follow(f"{HUB}?{query}", sign({"mercure": {"subscribe": selectors}}, "JWT"))
                     for selectors in (["*"], [site + template, "live.marker"])]
            for topic in ("books", "books/1", "books/1/reviews", "bookshops", "books/1.jsonld"):
                self.publish(topic=site + topic, data=topic)
            self.publish(topic="live.marker", data="marker")
            for events in pages:
                self.assertEqual(list(iter(lambda events=events: events.next()["data"], "marker")), selected, template)

    def test_a_token_that_grants_nothing_leaves_the_public_channels(self):
        """Laravel sets its cookie also for a page that has joined no private channel."""
        self.start()
        claims = {"aud": AUDIENCE, "iss": APPLICATION, "client_id": "Shop", "exp": int(time.time()) + 300}
        for more in ({"sub": "7"}, {"sub": "anonymous"}, {"sub": "7", "authorization_details": []}):
            with self.subTest(**more):
                empty = sign({**claims, **more})
                events = self.listen([CHANNEL + "a", CHANNEL + "private-a"], by=empty)
                self.assertEqual(events.next()["event"], "refused")
                self.broadcast(["private-a"], "secret", private=True)
                self.broadcast(["a"], "open")
                self.assertEqual(self.texts(events, 1), ["open"])
                self.assertEqual(self.post(by=empty, topic=CHANNEL + "a", data="x")[0], 403)

    def test_a_relative_pattern_is_resolved_against_the_hub(self):
        self.start("web.origins=" + APPLICATION)
        events = self.open_events(f"{HUB}?match_urlpattern=/books/:id", Host="shop.example", X_Forwarded_Proto="https",
                                  Authorization=f"Bearer {token(subscribe=['*'])}")
        self.assertEqual(events.next()["event"], "subscribed")
        for topic in ("https://other.example/books/1", "http://shop.example/books/1", f"{APPLICATION}/books/1/reviews",
                      f"{APPLICATION}/books/1", "/books/2"):
            self.publish(topic=topic, data=topic)
        self.assertEqual([events.next()["data"] for _ in range(2)], [f"{APPLICATION}/books/1", "/books/2"])

    def test_no_client_imitates_the_events_of_a_stream(self):
        self.start()
        events = self.listen([CHANNEL + "a"])
        for kind in ("gap", "note"):
            message = [{"topic": CHANNEL + "a", "payload": kind, "headers": {"mercure-type": kind}}]
            status, text, _ = self.ask("POST", "/publish", json.dumps(message), Content_Type="application/json",
                                       Authorization=f"Bearer {PUBLISHER}")
            self.assertEqual(status, 200, text)
        self.assertNotIn("event", events.next())
        self.assertEqual(events.next()["event"], "note")

    def test_refusals_say_what_is_missing(self):
        self.start()
        metadata = f"http://127.0.0.1:{self.port}/.well-known/oauth-protected-resource{HUB}"
        wrong = sign({"mercure": {"publish": ["*"]}}, secret="x" * 32)
        for by, status, challenge in [(None, 401, ""), (wrong, 401, ', error="invalid_token"'),
                                      (token(publish=["a"]), 403, ', error="insufficient_scope"')]:
            with self.subTest(challenge):
                answer = self.post(by=by, topic="https://example.com/1")
                self.assertEqual(answer[0], status, answer[1])
                self.assertEqual(answer[2]["www-authenticate"], f'Bearer resource_metadata="{metadata}"{challenge}')
        status, text, _ = self.ask("GET", urllib.parse.urlparse(metadata).path)
        self.assertEqual((status, json.loads(text)["resource"]), (200, f"http://127.0.0.1:{self.port}{HUB}"))
        for method, target, body, status, text in [
                ("GET", HUB, None, 400, "?match="),
                ("GET", f"{HUB}?matchRegexp=a", None, 400, "match_urlpattern"),
                ("GET", f"{HUB}?match_urlpattern=/(a)", None, 400, "supports :name and *"),
                ("GET", f"{HUB}?" + "&".join(f"match={each}" for each in range(101)), None, 400, "at most 100"),
                ("GET", f"{HUB}?match=a&last_event_id=a%0D%0Ab:c", None, 400, "control characters"),
                ("GET", f"{HUB}?match=a", None, 401, "PERMISSION_DENIED"),
                ("GET", f"{HUB}/subscriptions/exact/a", None, 401, "may not"),
                ("GET", f"{HUB}/subscriptions", None, 404, "/exact/TOPIC"),
                ("PUT", HUB, None, 405, "POST"),
                ("POST", HUB, "{}", 415, "x-www-form-urlencoded")]:
            with self.subTest(f"{method} {target[:60]}"):
                answer = self.ask(method, target, body)
                self.assertEqual(answer[0], status, answer[1])
                self.assertIn(text, answer[1])

    def test_the_example_is_a_hub_for_laravel(self):
        examples = ROOT / "conf/examples"
        secret = (examples / "mercure.secret").read_text().strip()
        self.start(config=(examples / "mercure.toml").read_text().replace("conf/examples", str(examples)))
        self.assertIn(f"MERCURE_JWT_SECRET={secret}\n", (ROOT / "docs/connect/mercure.md").read_text())
        signed = functools.partial(token, "http://localhost:8000", f"http://localhost:7454{HUB}", secret)
        page = self.listen([CHANNEL + "a", CHANNEL + "private-a"], by=signed(subscribe=[CHANNEL + "private-a"]),
                           Origin="http://localhost:8000")
        for channel, private in (("private-a", "on"), ("a", None)):
            self.publish(by=signed(publish=["*"]), topic=CHANNEL + channel, data=channel, private=private)
            self.assertEqual(page.next()["data"], channel)

    def test_the_configuration_for_symfony_keeps_orders_private(self):
        section = (ROOT / "docs/connect/mercure.md").read_text().split("## Symfony")[1].split("\n## ")[0]
        settings = dict(line.split("=", 1) for line in section.split("```\n")[1].splitlines())
        config = section.split("```toml\n")[1].split("```")[0]
        self.assertIn(f'web = "{urllib.parse.urlparse(settings["MERCURE_URL"]).netloc}"', config)
        secret = settings["MERCURE_JWT_SECRET"]
        (self.stage.folder / "mercure.secret").write_text(secret)
        self.start(config=config)
        order, book = f"{APPLICATION}/orders/1", f"{APPLICATION}/books/1"
        by_proxy = {"Host": "shop.example", "Origin": APPLICATION}
        page = self.listen([order, book], by=sign({"mercure": {"subscribe": [order]}}, "JWT", secret), **by_proxy)
        guest = self.listen([order, book], **by_proxy)
        self.assertEqual(guest.next()["event"], "refused")
        application = sign({"mercure": {"publish": ["*"]}}, "JWT", secret)
        self.publish(by=application, topic=order, data="paid", private="on")
        self.publish(by=application, topic=book, data="new")
        self.assertEqual(sorted(page.next()["data"] for _ in range(2)), ["new", "paid"])
        self.assertEqual(guest.next()["data"], "new")

    def test_a_stream_ends_with_its_token(self):
        self.start()
        ended = sign({"mercure": {"subscribe": ["*"]}, "exp": int(time.time()) - 58}, "JWT")
        events = self.listen(["https://example.com/1"], by=ended)
        self.assertIn("LOGIN_ENDED", events.answer.read().decode())
        self.assertEqual(self.ask("GET", f"{HUB}?match=a", Authorization=f"Bearer {ended}")[0], 401)


if __name__ == "__main__":
    unittest.main()
