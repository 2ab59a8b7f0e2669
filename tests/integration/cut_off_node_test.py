#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A node whose peers stand still answers no reads from what it last knew, and tells its clients that it is cut off.
A client whose node stands still keeps its members."""
import concurrent.futures
import itertools
import json
import os
import queue
import signal
import subprocess
import unittest

import grpc

from admin_service_test import broker_pb2
from processes import PATIENCE, eventually
from shards_case import ShardsCase, is_ok, write

CONDITION_FAILED = 37


def others_than(name):
    return "abc".replace(name, "")


class CutOffNode(ShardsCase):
    def freeze(self, names):
        self.send_signal(names, signal.SIGSTOP)
        for name in names:
            pid = self.nodes[name].process.pid
            # Returns when all of its threads have stopped.
            os.waitid(os.P_PID, pid, os.WSTOPPED)

    def open_session(self, name, client_id):
        """A function that pings, and the Welcome. A ping returns whether the node is partitioned, and the indexes of
        the topics that it cannot reach."""
        outgoing = queue.Queue()
        self.addCleanup(outgoing.put, None)
        hello = broker_pb2.Hello(min_version=1, max_version=1, client_id=client_id, incarnation=1)
        outgoing.put(broker_pb2.ClientFrame(hello=hello))
        incoming = self.stub(name).Session(iter(outgoing.get, None), timeout=PATIENCE)
        nonces = itertools.count(1)

        def ping(*topics):
            nonce = next(nonces)
            outgoing.put(broker_pb2.ClientFrame(ping=broker_pb2.Ping(nonce=nonce, topics=topics)))
            heartbeat = next(frame.heartbeat for frame in incoming if frame.heartbeat.nonce == nonce)
            return heartbeat.partitioned, list(heartbeat.unreachable)
        return ping, next(incoming).welcome

    def test_a_write_that_has_failed_is_not_stored_by_the_node_that_the_client_has_left(self):
        self.begin_cluster()
        self.store("a", write("log.1"))
        old, new = others_than(self.leader("log.1"))
        batch = broker_pb2.ClientFrame(publish=broker_pb2.PublishBatch(
            producer_id=os.urandom(16), first_sequence=1, messages=[write("log.1", value="late", belfry_if="absent")]))

        def session(name, token=b""):
            outgoing = queue.Queue()
            self.addCleanup(outgoing.put, None)
            outgoing.put(broker_pb2.ClientFrame(hello=broker_pb2.Hello(
                min_version=1, max_version=1, client_id=name, resume_token=token)))
            incoming = self.stub(name).Session(iter(outgoing.get, None), timeout=PATIENCE)

            def publish():
                outgoing.put(batch)
                return next(frame.published for frame in incoming if frame.HasField("published"))
            return next(incoming).welcome.resume_token, publish
        token, first_attempt = session(old)
        _, resend = session(new, token)
        self.assertEqual(resend().outcomes[0].error.code, CONDITION_FAILED)
        self.store("a", write("log.1", value=""))
        self.assertEqual([each.outcome for each in first_attempt().outcomes], [broker_pb2.OUTCOME_UNKNOWN])
        self.assertNotIn("late", self.ask(new, "fetch", "log.1").stdout.decode())

    def test_a_leader_without_followers_answers_no_read(self):
        self.begin_cluster()
        self.store("a", write("log.1"))
        leader = self.leader("log.1")
        stub = self.stub(leader)

        def fetch(**more):
            request = broker_pb2.FetchRequest(topic="log.1", **{"from": broker_pb2.Start(state=True)}, **more)
            try:
                return list(stub.Fetch(request, timeout=PATIENCE))
            except grpc.RpcError as error:
                return error.code()
        self.assertEqual(fetch(count_values=True)[0].values, 1)

        self.freeze(others_than(leader))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reads = [pool.submit(fetch, **more)
                     for more in ({"keys": [b"k"]}, {"keys": [b"absent"]}, {}, {"count_values": True})]
            (outcome,) = self.publish(leader, write("log.1", belfry_if="absent"))
        self.assertEqual([read.result() for read in reads], [grpc.StatusCode.UNAVAILABLE] * len(reads))
        self.assertFalse(is_ok(outcome))
        self.assert_none_refused([outcome])

        self.send_signal(others_than(leader), signal.SIGCONT)
        eventually("it reads again", lambda: self.ask(leader, "get", "log.1", "k").stdout == b"v\n")
        eventually("the condition fails again", lambda: self.publish(
            leader, write("log.1", belfry_if="absent"))[0].error.code == CONDITION_FAILED)

    def test_a_leader_that_stood_still_answers_with_the_new_value(self):
        self.begin_cluster()
        self.store("a", write("log.1", value="old"))
        leader = self.leader("log.1")
        stub = self.stub(leader)
        request = broker_pb2.FetchRequest(topic="log.1", **{"from": broker_pb2.Start(state=True)})
        list(stub.Fetch(request, timeout=PATIENCE))
        self.freeze(leader)
        self.store(others_than(leader)[0], write("log.1", value="new"))
        # The request is the first thing that the node finds when it continues.
        read = stub.Fetch(request, timeout=PATIENCE)
        self.send_signal(leader, signal.SIGCONT)
        try:
            self.assertEqual([each.payload for batch in read for each in batch.messages], [b"new"])
        except grpc.RpcError as error:
            self.assertEqual(error.code(), grpc.StatusCode.UNAVAILABLE)

    def test_heartbeats_say_whether_the_node_reaches_the_leaders(self):
        self.begin_cluster()
        self.store("a", write("log.1"))
        ping, _ = self.open_session("a", "early")
        eventually("it reaches all leaders", lambda: ping("live", "log.1") == (False, []))
        self.assertEqual(ping("", "no..topic", "log.>", "x" * 5000)[1], [3])
        self.assertEqual(ping(*["live"] * 1002)[1], [1000, 1001])

        self.freeze("bc")
        eventually("it is cut off", lambda: ping("live", "log.1") == (True, [1]))
        self.assertTrue(self.open_session("a", "late")[1].partitioned)
        self.send_signal("bc", signal.SIGCONT)
        eventually("it reaches all leaders again", lambda: ping("live", "log.1") == (False, []))

    def test_a_missing_owner_makes_only_its_own_topics_unreachable(self):
        self.begin_cluster()
        self.insist("a", "topic", "set", "bulk.>", "--replay", "disk", "--replicas", "1")
        topics = [f"bulk.{number}" for number in range(8)]
        owners = [self.leader(topic) for topic in topics]
        other = others_than(owners[0])[0]
        ping, _ = self.open_session(other, "early")
        self.kill(owners[0])
        unreachable = [index for index, owner in enumerate(owners) if owner == owners[0]]
        eventually("it names those topics", lambda: ping(*topics, "log.1") == (True, unreachable))

    def test_a_member_stays_when_its_node_stands_still(self):
        self.sets.append("session.heartbeat=1s")
        self.begin_cluster()
        self.store("a", write("log.1", "first"), write("log.1", "first", ""))
        frozen, other = others_than(self.leader("log.1"))
        watcher = self.stage.run("belfry", "members", "log.1", "--watch", "--json", "--server",
                                 self.nodes[other].server, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

        def next_change():
            event = json.loads(watcher.stdout.readline())
            return event["type"], event["member"]
        members = {}
        for member in "ann", "bob":
            members[member] = self.stage.run("belfry", "join", "log.1", member, "--leave-after", "2s", "--server",
                                             self.nodes[frozen].server, stderr=subprocess.DEVNULL)
            # Without nodes it would wait in vain to leave.
            self.addCleanup(members[member].kill)
            self.assertEqual(next_change(), ("joined", member))
        # Bob dies with the node. By the time that he is removed, Ann would be too, if she had not moved.
        self.freeze(frozen)
        members["bob"].kill()
        self.assertEqual(next_change(), ("left", "bob"))
        self.store(other, write("log.1", "last"))
        self.assertEqual(next_change(), ("joined", "last"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
