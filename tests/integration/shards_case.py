# SPDX-License-Identifier: Apache-2.0
"""Nodes a, b and c with key-value topics under log., and plain gRPC calls, which show what one node itself answers."""
import json
import signal
import urllib.request

from admin_service_test import broker_pb2, broker_pb2_grpc, connect, wildcard
from cluster_test import ClusterCase
from processes import PATIENCE, eventually

TOPICS = '[[topics]]\nmatch = "log.>"\nreplay = "disk"\nkeys = 100000\n'
OWNER_AWAY = 18


def write(topic, key="k", value="v", ack=broker_pb2.ACK_LEVEL_STORED, **headers):
    """A header belfry-ttl is given as belfry_ttl."""
    return broker_pb2.Publish(topic=topic, key=key.encode(), payload=value.encode(), ack=ack, headers=[
        broker_pb2.Header(key=name.replace("_", "-"), value=text.encode()) for name, text in headers.items()])


def is_ok(outcome):
    return outcome.outcome == broker_pb2.OUTCOME_OK


class ShardsCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(TOPICS)
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in "abc"}
        self.seeds = [f"127.0.0.1:{ports['peer']}" for ports in self.ports.values()]
        self.sets = ["cluster.join_timeout=1s", "session.drain_window=0s"]
        self.nodes = {}
        self.connections = {}
        self.addCleanup(lambda: self.kill(self.nodes))

    def data_dir(self, name):
        return self.stage.folder / name

    def begin(self, names):
        for name in names:
            self.nodes[name] = self.start(name, *self.seeds, ports=self.ports[name], config=self.config,
                                          sets=(f"node.data_dir={self.data_dir(name)}", *self.sets))

    def await_serving(self, names):
        for name in names:
            self.await_ready(self.nodes[name].server)

    def await_replicas(self):
        self.await_serving("abc")
        self.ok("wait", "--replicas", "--timeout", f"{PATIENCE - 5}s", "--server", self.nodes["a"].server)

    def begin_cluster(self):
        self.begin("abc")
        self.await_replicas()

    def send_signal(self, names, number):
        for name in names:
            self.nodes[name].process.send_signal(number)

    def kill(self, names):
        self.send_signal(names, signal.SIGKILL)
        for name in names:
            self.nodes[name].process.wait()

    def ask(self, name, *words):
        """Runs the command against this node, whether it succeeds or not."""
        return self.belfry(*words, "--server", self.nodes[name].server)

    def insist(self, name, *words):
        """Repeats a command that is refused while nodes are still finding each other."""
        eventually(f"belfry {' '.join(words)} succeeds", lambda: self.ask(name, *words).returncode == 0)

    def show(self, name, topic):
        (shown,) = self.of(self.nodes[name], "topic", "show", topic)
        return shown

    def replicas(self, name, topic):
        return self.show(name, topic).get("replicas") or 1

    def leader(self, topic):
        return eventually(f"{topic} has a leader", lambda: self.show("a", topic).get("owner"))

    def page(self, name, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[name]['http']}{path}", timeout=PATIENCE) as answer:
            return json.load(answer)

    def stub(self, name):
        if name not in self.connections:
            self.connections[name] = connect(self.ports[name]["grpc"])
            self.addCleanup(self.connections[name].close)
        return broker_pb2_grpc.BrokerStub(self.connections[name])

    def publish(self, name, *messages):
        """Their results."""
        with connect(self.ports[name]["grpc"]) as connection:
            request = broker_pb2.PublishRequest(messages=messages)
            return list(broker_pb2_grpc.BrokerStub(connection).Publish(request, timeout=PATIENCE).outcomes)

    def store(self, name, *messages):
        """Repeats each message until it is acknowledged."""
        left = list(messages)

        def all_stored():
            outcomes = self.publish(name, *left)
            self.assert_none_refused(outcomes)
            left[:] = [message for message, outcome in zip(left, outcomes) if not is_ok(outcome)]
            return not left
        eventually("all are stored", all_stored)

    def assert_none_refused(self, outcomes):
        self.assertEqual({each.error.text for each in outcomes
                          if each.outcome == broker_pb2.OUTCOME_FAILED and not each.error.retryable}, set())

    def watch(self, name, pattern):
        """The events of a subscription to all entries and their changes."""
        request = broker_pb2.SubscribeRequest(filters=[wildcard(pattern)], start=broker_pb2.Start(state=True),
                                              notices=True)
        return self.stub(name).Subscribe(request, timeout=PATIENCE, wait_for_ready=True)
