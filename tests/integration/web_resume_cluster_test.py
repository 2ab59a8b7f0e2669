#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Event streams in a cluster: an id holds on every node, and a stream does not wait for a node that is away."""
import json
import signal
import unittest

from cluster_test import ClusterCase
from logins import table
from processes import eventually
from web_resume_test import BOTH, HUB, ID_BYTES_MAX, SUBSCRIBE, Pages, address, pattern, texts_of


class ThreeNodes(Pages, ClusterCase):
    may_have_repeats = False

    def setUp(self):
        super().setUp()
        config = self.stage.folder / "belfry.toml"
        config.write_text(table("topics", match="log.>", replay="disk", replicas=1)
                          + table("topics", match="copied.>", replay="disk", replicas=3))
        self.nodes = {}
        for name in "abc":
            self.nodes[name] = self.start(name, *(node.peer for node in self.nodes.values()), config=config, sets=(
                "listen.web=127.0.0.1:0", "cluster.nodes=a,b,c", f"node.data_dir={self.stage.folder}/{name}"))
        for name, node in self.nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in "abc"})
            self.await_ready(node.server)
        self.port = self.nodes["a"].ports["web"]

    def post(self, target, body, kind):
        """A leader may change at any time, and an anonymous publish that meets the change has an unknown outcome."""
        messages = json.loads(body)
        outcomes = [{"error": "not sent"} for _ in messages]

        def all_are_stored():
            missing = [number for number, outcome in enumerate(outcomes) if "error" in outcome]
            status, text = self.exchange(target, json.dumps([messages[number] for number in missing]), kind)
            self.assertIn(status, (200, 500, 503), text)
            self.may_have_repeats |= status == 500
            for number, outcome in zip(missing, json.loads(text)):
                outcomes[number] = outcome
            return status == 200
        eventually("all messages are stored", all_are_stored)
        return json.dumps(outcomes)

    def test_streams(self):
        """One cluster for all, because it takes ten seconds to form."""
        self.a_page_continues_on_another_node()
        self.a_stream_opens_while_the_node_of_its_topic_hangs()
        self.a_stream_opens_while_the_node_of_its_topic_has_ended()

    def a_page_continues_on_another_node(self):
        eventually("logs have their copies", lambda: all(
            (each["copies"] or {}).get("whole") == 16 for each in self.of(self.nodes["a"], "cluster")))
        b, c = (self.nodes[name].ports["web"] for name in "bc")
        cases = [(path, kind, count) for path in BOTH for kind in ("log", "copied") for count in (8, 300)]
        for number, (path, kind, count) in enumerate(cases):
            with self.subTest(path=path, kind=kind, count=count):
                topics = [f"{kind}.{number}.{each}" for each in range(count)]
                target = address(path, topics if count == 8 else pattern(path, f"{kind}.{number}"))
                self.publish("old", topics[::2])
                last_id = self.id_after(target, port=b)
                rendered = self.publish("one", topics)[0]
                second = self.open(target, last_id, port=c)
                self.assertEqual(second.read(texts_of("one", topics)), [])
                second.close()
                self.publish("two", topics)
                pages = [self.open(target, second.last_id), self.open(target, rendered, port=b)]
                self.publish("end", topics)
                for page in pages:
                    others = page.read(texts_of("end", topics))
                    self.assertEqual(page.gaps, [])
                    self.assertLessEqual(set(texts_of("two", topics)), set(others))
                    self.assertLessEqual(page.longest_id, ID_BYTES_MAX)
                if count == 8 and not self.may_have_repeats:
                    self.assertEqual(len(pages[0].texts), 2 * count)

    def topic_of(self, name):
        def owner(topic):
            self.publish("old", [topic])
            return self.of(self.nodes["a"], "topic", "show", topic)[0]["owner"]
        return next(topic for topic in (f"log.{number}" for number in range(100)) if owner(topic) == name)

    def a_stream_opens_while_the_node_of_its_topic_has_ended(self):
        away, here = self.topic_of("b"), self.topic_of("a")
        self.stage.end(self.nodes["b"].process)
        for path in BOTH:
            self.open(address(path, away))
            self.assertEqual(self.rest(self.open(address(path, [away, here, "live.a"])), [here, "live.a"]), [])

    def a_stream_opens_while_the_node_of_its_topic_hangs(self):
        away = self.topic_of("b")
        last_id = self.id_after(address(HUB, away))
        self.publish("missed", [away])
        hanging = self.nodes["b"].process
        hanging.send_signal(signal.SIGSTOP)
        self.addCleanup(hanging.send_signal, signal.SIGCONT)
        fresh, resumed = self.open(address(SUBSCRIBE, away)), self.open(address(HUB, away), last_id)
        hanging.send_signal(signal.SIGCONT)
        eventually("the node is back", lambda: self.belfry(
            "pub", away, "back", "--ack", "stored", "--server", self.nodes["a"].server).returncode == 0)
        # Nothing is lost silently.
        self.assertIn(f"missed {away}", resumed.read(["back"]))
        while "back" not in fresh.texts and not fresh.gaps:
            fresh.next()


if __name__ == "__main__":
    unittest.main(verbosity=2)
