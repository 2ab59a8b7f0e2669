#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Presence channels of Laravel: tokens as its broadcaster signs them, requests as Laravel Echo sends them."""
import json
import re
import time
import unittest
import urllib.parse

from mercure_test import CHANNEL, DETAIL, HUB, form_of, sign
from processes import ROOT
from web_case import WebCase

EXAMPLES = ROOT / "conf/examples"
ROOM = CHANNEL + "presence-room.1"


def path_of(topic, match_type="exact"):
    return f"{HUB}/subscriptions/{match_type}/{urllib.parse.quote(topic, safe='')}"


def signed(*details):
    return sign({"aud": f"http://localhost:7454{HUB}", "iss": "http://localhost:8000", "sub": "7",
                 "exp": int(time.time()) + 300,
                 "authorization_details": [{"type": DETAIL, **each} for each in details]},
                secret=(EXAMPLES / "mercure.secret").read_text().strip())


def token(name, topic=ROOM):
    events = {"match": path_of(topic, ":match_type") + "{/:subscriber}?", "match_type": "urlpattern"}
    return signed({"actions": ["subscribe"], "topics": [{"match": topic}, events], "payload": {"name": name}})


class PresenceChannels(WebCase):
    def start(self, change=lambda config: config):
        path = self.stage.folder / "belfry.toml"
        path.write_text(change((EXAMPLES / "mercure.toml").read_text().replace("conf/examples", str(EXAMPLES))))
        self.start_broker(path, f"node.data_dir={self.stage.folder / 'data'}")

    def listen(self, by, **parameters):
        events = self.open_events(f"{HUB}?{urllib.parse.urlencode(parameters)}", Authorization=f"Bearer {by}")
        self.assertEqual(events.answer.status, 200)
        self.assertEqual(events.next()["event"], "subscribed")
        return events

    def join(self, name, **parameters):
        events = path_of(ROOM, ":match_type") + "/:subscriber"
        return self.listen(token(name), match=ROOM, match_urlpattern=events, **parameters)

    def get(self, path, by=None):
        return self.ask("GET", path, Authorization=f"Bearer {by or token('reader')}")

    def here(self):
        status, text, _ = self.get(path_of(ROOM))
        self.assertEqual(status, 200, text)
        return {each["payload"]["name"]: each for each in json.loads(text)["subscriptions"]}

    def change(self, events):
        event = events.next()
        self.assertEqual(event["event"], "mercure", event)
        return json.loads(event["data"])

    def publish(self, topic, data):
        return self.ask("POST", HUB, form_of({"topic": topic, "data": data}),
                        Content_Type="application/x-www-form-urlencoded",
                        Authorization="Bearer " + signed({"actions": ["publish"], "topics": [{"match": "*"}]}))

    def test_pages_see_who_is_here_who_joins_and_who_leaves(self):
        self.start()
        self.assertEqual(self.here(), {})
        ann = self.join("ann")
        self.assertEqual(list(self.here()), ["ann"])
        bob = self.join("bob")
        joined = self.change(ann)
        self.assertRegex(joined["subscriber"],
                         r"^urn:uuid:[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$")
        self.assertEqual(joined, {"id": f"{path_of(ROOM)}/{urllib.parse.quote(joined['subscriber'], safe='')}",
                                  "type": "subscription", "match_type": "exact", "match": ROOM,
                                  "subscriber": joined["subscriber"], "active": True, "payload": {"name": "bob"}})
        self.assertEqual(self.here()["bob"], joined)
        self.assertEqual(json.loads(self.get(joined["id"])[1]), joined)
        self.assertEqual(self.publish(ROOM, "hello")[0], 200)
        self.assertEqual([page.next()["data"] for page in (ann, bob)], ["hello", "hello"])

        bob.close()
        left = self.change(ann)
        self.assertEqual((left["subscriber"], left["active"]), (joined["subscriber"], False))
        self.assertEqual(list(self.here()), ["ann"])
        self.assertEqual(self.get(joined["id"])[0], 404)

    def test_a_page_that_reconnects_joins_before_it_leaves(self):
        self.start()
        ann = self.join("ann")
        bob = self.join("bob")
        bob.close()
        bob = self.join("bob", last_event_id=bob.last_id)
        self.assertEqual([self.change(ann)["active"] for _ in range(3)], [True, True, False])
        self.assertEqual(sorted(self.here()), ["ann", "bob"])

    def test_a_member_that_reconnects_to_a_live_channel_gets_a_gap(self):
        self.start(lambda config: config.replace('match = "https://laravel.>"', 'match = "other.>"'))
        ann = self.join("ann")
        ann.close()
        self.assertEqual(self.join("ann", last_event_id=ann.last_id).next()["event"], "gap")

    def test_events_continue_where_a_list_ends(self):
        self.start()
        self.join("ann")
        cursor = re.search(r'rel="mercure".*last-event-id="([^"]*)"', self.get(path_of(ROOM))[2]["link"])[1]
        self.join("bob")
        events = self.listen(token("reader"), match_urlpattern=path_of(ROOM) + "/:subscriber", last_event_id=cursor)
        self.assertEqual(self.change(events)["payload"], {"name": "bob"})

    def test_a_token_is_for_its_own_channel(self):
        self.start()
        self.join("ann")
        other = token("eve", CHANNEL + "presence-room.2")
        self.assertEqual(self.get(path_of(ROOM), other)[0], 403)
        self.assertEqual(self.ask("GET", path_of(ROOM))[0], 401)
        events = self.listen(other, match=CHANNEL + "presence-room.2", match_urlpattern=path_of(ROOM) + "/:subscriber")
        self.assertEqual(events.next()["event"], "refused")
        self.assertEqual(self.get(f"{HUB}?{urllib.parse.urlencode({'match': ROOM})}", other)[0], 403)
        self.assertEqual(list(self.here()), ["ann"])
        self.assertIn("is reserved for the hub", self.publish(f"mercure.subscriptions.{ROOM}", "x")[1])

    def test_a_page_that_cannot_join_gets_the_messages(self):
        self.start(lambda config: config.replace("keys = 10000", "keys = 1"))
        self.join("ann")
        bob = self.join("bob")
        self.assertEqual(json.loads(bob.next()["data"])["error"], "TOO_MANY_KEYS")
        self.publish(ROOM, "hello")
        self.assertEqual(bob.next()["data"], "hello")

    def test_without_keys_the_list_names_the_setting(self):
        self.start(lambda config: config.replace("keys = 10000", ""))
        ann = self.join("ann")
        status, text, _ = self.get(path_of(ROOM))
        self.assertEqual(status, 501)
        self.assertIn("settings replay and keys", text)
        self.publish(ROOM, "hello")
        self.assertEqual(ann.next()["data"], "hello")


if __name__ == "__main__":
    unittest.main()
