# SPDX-License-Identifier: Apache-2.0
"""Several clients on one connection, as Traefik and Envoy carry them. One channel of grpcio is such a connection."""
import json
import queue
import subprocess

import grpc

from processes import BIN, PATIENCE, eventually
from python_grpc_smoke import broker_pb2 as pb, broker_pb2_grpc


class Session:
    def __init__(self, stub, name, token=b"", received=0):
        self.frames = queue.Queue()
        self.call = stub.Session(iter(self.frames.get, None), timeout=PATIENCE)
        self.send(hello=pb.Hello(min_version=1, max_version=1, client_id=name, incarnation=1, resume_token=token,
                                 received_through=received))
        self.welcome = self.next("welcome")

    def send(self, **frame):
        self.frames.put(pb.ClientFrame(**frame))

    def next(self, kind):
        return next(getattr(frame, kind) for frame in self.call if frame.HasField(kind))

    def end(self):
        self.call.cancel()
        self.frames.put(None)


class SharedConnectionChecks:
    """For a test case whose `port` leads to a broker with several reactors."""

    def command(self, *words):
        return subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{self.port}", *words], check=True,
                              capture_output=True, timeout=PATIENCE).stdout

    def connect(self):
        channel = grpc.insecure_channel(f"127.0.0.1:{self.port}", [("grpc.use_local_subchannel_pool", 1)])
        self.addCleanup(channel.close)
        return broker_pb2_grpc.BrokerStub(channel)

    def session(self, *arguments):
        session = Session(*arguments)
        self.addCleanup(session.end)
        return session

    def check_sessions_resume(self):
        names = [f"web-{number}" for number in range(16)]
        before = [self.session(self.connect(), name) for name in names]
        for session in before:
            session.send(subscribe=pb.SubscribeBatch(subscriptions=[pb.Subscribe(id=1, filter=pb.Filter(text="news"))]))
            session.next("subscribed")
            session.end()
        eventually("all are parked",
                   lambda: json.loads(self.command("status", "--json"))["sessions_parked"] == len(names))
        self.command("pub", "news", "meanwhile")
        shared = self.connect()
        after = [self.session(shared, name, old.welcome.resume_token, 1) for name, old in zip(names, before)]
        for session in after:
            self.assertTrue(session.welcome.resumed)
            self.assertEqual(session.next("deliver").messages[0].payload, b"meanwhile")
        after[-1].send(publish=pb.PublishBatch(producer_id=bytes(16), first_sequence=1, messages=[
            pb.Publish(topic="news", payload=b"after", ack=pb.ACK_LEVEL_ACCEPTED)]))
        for session in after:
            self.assertEqual(session.next("deliver").messages[0].payload, b"after")

    def check_cancelled_calls(self):
        shared = self.connect()
        bystander = self.session(shared, "bystander")
        for count in range(1, 2501):
            call = shared.Subscribe(pb.SubscribeRequest(filters=[pb.Filter(text="room")]), timeout=PATIENCE)
            next(call)
            call.cancel()
            # Not only at the end: the broker ends a session that is silent for three heartbeat intervals.
            if count % 100 == 0:
                bystander.send(ping=pb.Ping(nonce=count))
                eventually("it gets an answer", lambda: bystander.next("heartbeat").nonce == count)
