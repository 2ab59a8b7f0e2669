#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A list or a snapshot that lacks a shard or a node waits, or says so. It never passes for the whole."""
import concurrent.futures
import threading
import unittest

import grpc

from admin_service_test import broker_pb2, broker_pb2_grpc, connect, wildcard
from belfry_top_test import Terminal
from processes import BIN, PATIENCE, eventually
from shards_case import OWNER_AWAY, ShardsCase, write

# Enough for most shards to have one.
TOPICS = [f"log.{number}" for number in range(32)]


class IncompleteLists(ShardsCase):
    def setUp(self):
        super().setUp()
        self.begin_cluster()
        self.store("a", *map(write, TOPICS))

    @staticmethod
    def snapshot_size(events):
        """The number of topics that a mirror would wait for before it counts as complete."""
        for event in events:
            if event.HasField("subscribed"):
                events.cancel()
                return event.subscribed.topics_with_values
        raise AssertionError("the subscription has ended")

    def test_a_snapshot_is_whole_while_leaders_and_settings_change(self):
        enough = threading.Event()

        def take_snapshots(name):
            sizes = set()
            while not enough.wait(0.01):
                sizes.add(self.snapshot_size(self.watch(name, "log.>")))
            return sizes
        with concurrent.futures.ThreadPoolExecutor() as pool:
            readers = [pool.submit(take_snapshots, name) for name in "ab"]
            try:
                self.insist("a", "group", "set", "billing", "--filter", "log.>")
                self.insist("a", "topic", "set", "other.>", "--replay", "disk", "--replicas", "1")
                self.insist("a", "topic", "set", "other.>", "--replicas", "3")
                for end in lambda: self.stage.end(self.nodes["c"].process), lambda: self.kill("c"):
                    end()
                    self.store("a", *map(write, TOPICS))
                    self.begin("c")
                    self.await_replicas()
            finally:
                enough.set()
        self.assertEqual([reader.result() for reader in readers], [{len(TOPICS)}] * 2)

    def test_a_watcher_that_resumes_loses_no_entry_when_nodes_restart(self):
        events = self.watch("a", "log.>")
        resume = broker_pb2.Resume(state=True, others_from_earliest=True)
        while len(resume.topics) < len(TOPICS):
            event = next(events)
            resume.others_after.extend(event.subscribed.as_of)
            if event.attached.values_sent:
                resume.topics.add(topic=event.attached.topic, next=event.attached.next)
        events.cancel()
        request = broker_pb2.SubscribeRequest(filters=[wildcard("log.>")], start=broker_pb2.Start(resume=resume))
        enough = threading.Event()

        def resume_once(name):
            with connect(self.ports[name]["grpc"]) as connection:
                left = set(TOPICS)
                for event in broker_pb2_grpc.BrokerStub(connection).Subscribe(request, timeout=PATIENCE):
                    # Either would make a mirror drop the topic's entries.
                    self.assertFalse(event.HasField("gap"), event)
                    self.assertNotEqual(event.attached.verdict, broker_pb2.VERDICT_RESET, event)
                    left.discard(event.attached.topic)
                    if not left:
                        return

        def resume_again_and_again(name):
            while not enough.wait(0.01):
                try:
                    resume_once(name)
                except grpc.RpcError as error:
                    self.assertEqual(error.code(), grpc.StatusCode.UNAVAILABLE)
            resume_once(name)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            watchers = [pool.submit(resume_again_and_again, name) for name in "abcabc"]
            try:
                for name in "abc":
                    self.stage.end(self.nodes[name].process)
                    self.begin(name)
                    self.await_replicas()
                # One node serves clients before it has heard of any leader.
                self.kill("abc")
                self.begin("a")
                self.await_serving("a")
                self.assertEqual(next(self.watch("a", "log.>")).notice.error.code, OWNER_AWAY)
                self.begin("bc")
                self.await_replicas()
            finally:
                enough.set()
        for watcher in watchers:
            watcher.result()

    def test_without_quorum_every_list_says_that_it_is_incomplete(self):
        self.insist("a", "group", "set", "billing", "--filter", "log.>")

        def overview_when(what, holds):
            return eventually(what, lambda: holds(page := self.page("a", "/status.json?cluster")) and page)

        def is_whole(page):
            # The page's script reads both fields, even if nothing is missing.
            return (page["replay_incomplete"], page["missing_nodes"]) == (False, []) and \
                page["replay_topics_total"] >= len(TOPICS)
        overview_when("the page lists all topics", is_whole)
        eventually("the group is listed", lambda: b"billing" in self.ask("a", "groups").stdout)
        eventually("no list has a remark",
                   lambda: not any(self.ask("a", command).stderr for command in ("topics", "groups")))

        self.kill("bc")
        overview_when("the page says that it is incomplete", lambda page: page["replay_incomplete"] is True)
        eventually("the node's own page says so", lambda: self.page("a", "/status.json")["replay_incomplete"])
        events = self.watch("a", "log.>")
        self.assertEqual(next(events).notice.error.code, OWNER_AWAY)
        topics, groups = (self.ask("a", command).stderr.decode() for command in ("topics", "groups"))
        self.assertIn("unavailable nodes: b, c", topics)
        self.assertIn("the list may lack consumer groups", groups)
        self.assertNotIn("no consumer groups", groups)
        self.assertNotRegex(topics, "# no ")
        self.assertEqual(self.ask("a", "topics").returncode, 1)
        eventually("a topic has a problem", lambda: self.show("a", TOPICS[0]).get("problem"))
        self.assertNotRegex(self.ask("a", "topic", "show", TOPICS[0]).stdout.decode(), r"entries +0")

        self.begin("bc")
        self.assertEqual(self.snapshot_size(events), len(TOPICS))
        overview_when("the page lists all topics again", is_whole)

    def test_a_snapshot_waits_for_the_owner_of_single_replica_topics(self):
        self.insist("a", "topic", "set", "bulk.>", "--replay", "disk", "--keys", "10", "--replicas", "1")
        self.store("a", *(write(f"bulk.{number}") for number in range(20)))
        self.kill("c")
        events = self.watch("a", "bulk.>")
        self.assertEqual(next(events).notice.error.code, OWNER_AWAY)
        # Replicated topics do not need that node.
        self.assertEqual(self.snapshot_size(self.watch("a", "log.>")), len(TOPICS))
        self.begin("c")
        self.assertEqual(self.snapshot_size(events), 20)


class Top(ShardsCase):
    def test_it_says_that_it_shows_one_node_of_three(self):
        self.config.write_text('[log]\nlevel = "info"\n')
        self.begin("abc")
        terminal = Terminal(self.stage, self.environment)
        self.addCleanup(terminal.end)
        terminal.run(BIN / "belfry", "top", "--server", self.nodes["a"].server)
        terminal.shows("(1 of 3 nodes)")


if __name__ == "__main__":
    unittest.main(verbosity=2)
