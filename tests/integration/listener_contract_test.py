#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The rules for a client are the same on every listener: login, permissions, limits, cut sessions and traces.

A listener joins the contract with one class that says how to publish and subscribe by its protocol."""
import http.client
import itertools
import json
import os
import queue
import re
import unittest
import urllib.parse

import grpc
import redis

from logins import Login, Provider, bearer, login_of, users
from processes import PATIENCE, eventually
from python_grpc_smoke import broker_pb2, broker_pb2_grpc
from redis_case import PLAIN, RedisCase

HUB = "/.well-known/mercure"
ALL = [">"]
USERS = {
    "operator": {"publish": ALL, "subscribe": ALL, "read": ALL, "operate": ALL, "administer": ALL},
    "member": {"publish": ALL, "subscribe": ALL, "read": ALL},
    "writer": {"publish": ALL},
    "reader": {"read": ALL},
    "viewer": {"subscribe": ALL},
    "single": {"subscribe": ALL, "connections": 1},
}
OPERATOR, MEMBER, WRITER, READER, VIEWER, SINGLE = map(login_of, USERS)
# The result of a subscription has one text for all users and filters; the log has the rest.
GRPC_DENIED = "may not {right} "


class Refused(Exception):
    """With the words of the broker."""


class ListenerCase(RedisCase):
    """A broker for each test, because it logs a repeated warning only once."""

    # The permissions of the identity provider's tokens, and what the topics log.> are.
    issued = {"publish": ALL, "subscribe": ALL, "read": ALL}
    replay = "memory"

    def setUp(self):
        super().setUp()
        self.provider = Provider(self.stage.folder)
        self.config = config = self.stage.keep_topics("log.>", replay=self.replay)
        config.write_text(config.read_text() + users(self.stage.folder, **USERS)
                          + self.provider.table(**self.issued))
        self.ports = self.start("a", "listen.web=127.0.0.1:0", "log.traces=true", "slow.queue_bytes=2MiB",
                                "slow.redis_queue_bytes=2MiB", config=config)

    def request(self, login, method, target, body=None, port="web", **headers):
        """A connection whose response is yet to be read."""
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[port], timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request(method, target, body, {**bearer(login), **headers})
        return connection

    def response(self, *request, **options):
        answer = self.request(*request, **options).getresponse()
        self.addCleanup(answer.close)
        if answer.status != 200:
            raise Refused(f"{answer.status} {answer.read().decode()}")
        return answer

    def announce(self, topic, text):
        """A publish that is not under test."""
        self.response(OPERATOR, "POST", f"/publish?topic={topic}", text).read()

    def stored(self, topic):
        lines = self.response(OPERATOR, "GET", f"/fetch?topic={topic}").read().splitlines()
        return [json.loads(line)["payload"] for line in lines]

    def count(self, name):
        page = self.response(OPERATOR, "GET", "/metrics", port="http").read().decode()
        return float(re.search(rf"^{name} (\S+)$", page, re.MULTILINE)[1])

    def operate(self, *words):
        token = self.stage.folder / "operator.token"
        token.write_text(OPERATOR.token)
        return self.belfry_of(self.ports, *words, "--token-file", str(token))

    def log(self):
        return (self.stage.folder / "a.log").read_text()

    def logged(self, message):
        """The first line with this message."""
        return eventually(f"the log says: {message}", lambda: re.search(rf".*{message}.*", self.log()))[0]

    def is_accepted(self, login):
        try:
            self.response(login, "GET", "/fetch?topic=log.none").read()
        except Refused as refusal:
            # LOGIN_ENDED: the token expired during this request.
            self.assertRegex(str(refusal), "UNAUTHENTICATED|LOGIN_ENDED")
            return False
        return True

    def outlive_a_token(self, begin):
        """What begin(login) has returned while its token was valid; it has ended since."""
        for seconds in (3, 10, PATIENCE // 2):  # a busy machine needs a longer one
            login = self.provider.login("ann", seconds)
            try:
                begun = begin(login)
            except Refused:
                if self.is_accepted(login):
                    raise
                continue
            eventually("the token has ended", lambda login=login: not self.is_accepted(login))
            return begun
        raise AssertionError("no token lasted long enough")


class Contract:
    """For every listener. It has:

    publisher(login)          a function (topic, text, **headers), on one connection if that is what logs in
    subscribe(login, topic)   the texts, until the broker ends the subscription, which is in force and tolerates no loss

    All raise Refused."""

    wrong_login = "UNAUTHENTICATED"
    denied = "PERMISSION_DENIED: {user} may not {right} {topic}"
    over_limit = "RATE_LIMITED"

    def assert_refused(self, text, action):
        with self.assertRaises(Refused) as raised:
            action()
        self.assertIn(text, str(raised.exception))

    def assert_denied(self, login, right, topic, action):
        self.assert_refused(self.denied.format(user=login.name, right=right, topic=topic), action)
        self.assertIn(f"user={login.name} right={right} topic={topic}", self.logged("permission denied"))

    def assert_cut(self, login, reason):
        line = self.logged("session cut")
        for field in (f"principal={login.name}", "address=127.0.0.1", f"reason={reason}"):
            self.assertIn(field, line)
        self.assertEqual(self.count("belfry_core_sessions_cut_total"), 1)

    def test_a_message_arrives(self):
        texts = self.subscribe(VIEWER, "news")
        self.publisher(WRITER)("news", "hello")
        self.assertEqual(next(texts), "hello")
        self.assertEqual(self.count("belfry_core_sessions_cut_total"), 0)

    def test_operators_see_who_subscribes(self):
        texts = self.subscribe(VIEWER, "news")
        (shown,) = self.operate("topic", "show", "news")
        self.assertEqual([(each["filter"], each["principal"], each["node"]) for each in shown["subscriptions"]],
                         [("news", VIEWER.name, "a")])
        self.assertTrue(self.operate("why", VIEWER.name, "news")[0]["reaches"])
        self.announce("news", "hello")
        self.assertEqual(next(texts), "hello")

    def test_a_wrong_login_is_refused_logged_and_counted(self):
        wrong = Login(MEMBER.name, login_of("somebody else").token)
        self.assert_refused(self.wrong_login, lambda: self.publisher(wrong)("log.a", "x"))
        self.assert_refused(self.wrong_login, lambda: self.subscribe(wrong, "news"))
        self.assertIn("address=127.0.0.1", self.logged("login refused"))
        self.assertNotIn(wrong.token, self.log())
        self.assertEqual(self.count("belfry_auth_logins_refused_total"), 2)
        self.assertEqual(self.stored("log.a"), [])

    def test_publishing_needs_its_permission(self):
        self.assert_denied(VIEWER, "publish", "log.a", lambda: self.publisher(VIEWER)("log.a", "x"))
        self.assertEqual(self.stored("log.a"), [])

    def test_subscribing_needs_its_permission(self):
        self.assert_denied(WRITER, "subscribe", "news", lambda: self.subscribe(WRITER, "news"))

    def test_the_permission_to_read_does_not_replace_it(self):
        self.assert_denied(READER, "subscribe", "log.a", lambda: self.subscribe(READER, "log.a"))

    def test_a_user_has_only_so_many_connections(self):
        texts = self.subscribe(SINGLE, "news")
        self.assert_refused(self.over_limit, lambda: self.subscribe(SINGLE, "news"))
        # The limit is the user's, not the listener's.
        self.assert_refused("429 RATE_LIMITED", lambda: self.response(SINGLE, "GET", "/subscribe?topic=news"))
        others = self.subscribe(VIEWER, "news")
        self.announce("news", "hello")
        self.assertEqual((next(texts), next(others)), ("hello", "hello"))

    def test_a_kick_is_logged_and_counted_and_frees_the_place(self):
        texts = self.subscribe(SINGLE, "news")
        (session,) = self.operate("sessions")
        self.operate("session", "kick", session["session_id"])
        self.announce("news", "too late")
        self.assertEqual(list(texts), [])
        self.assert_cut(SINGLE, "KICKED")

        def is_admitted():
            try:
                return self.subscribe(SINGLE, "news")
            except Refused:
                return None
        eventually("the user can come back", is_admitted)

    def test_nothing_is_delivered_or_published_after_a_token_has_ended(self):
        def begin(login):
            texts, publish = self.subscribe(login, "news"), self.publisher(login)
            publish("log.a", "in time")
            return texts, publish
        texts, publish = self.outlive_a_token(begin)
        self.announce("news", "too late")
        with self.assertRaises(Refused):
            publish("log.a", "too late")
        self.assertEqual(list(texts), [])
        self.announce("log.a", "marker")
        self.assertEqual(set(self.stored("log.a")), {"in time", "marker"})


class CutsSlowSubscribers:
    def test_a_slow_subscriber_is_logged_and_counted(self):
        texts = self.subscribe(VIEWER, "news")

        def is_cut():
            for _ in range(10):
                self.announce("news", "x" * 500_000)
            return "session cut" in self.log()
        eventually("it is cut", is_cut)
        self.assert_cut(VIEWER, "SLOW_SUBSCRIBER")
        list(texts)


class HasHeaders:
    def test_a_sampled_trace_is_logged(self):
        publish = self.publisher(WRITER)
        unsampled, sampled, span = "a" * 32, "b" * 32, "c" * 16
        publish("news", "x", traceparent=f"00-{unsampled}-{span}-00")
        publish("news", "x", traceparent=f"00-{sampled}-{span}-01")
        self.assertIn(f"trace={sampled} span={span} topic=news", self.logged("traced message"))
        self.assertEqual(self.log().count("traced message"), 1)


class HasHistory:
    """read(login, topic) returns the first stored text."""

    def test_history_needs_the_permission_to_read(self):
        self.announce("log.a", "old")
        self.assertEqual(self.read(MEMBER, "log.a"), "old")
        self.assert_denied(VIEWER, "read", "log.a", lambda: self.read(VIEWER, "log.a"))


class GrpcCase(ListenerCase):
    def call(self, method, login, request):
        channel = grpc.insecure_channel(f"127.0.0.1:{self.ports['grpc']}", [
            ("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), ("grpc.http2.bdp_probe", 0)])
        self.addCleanup(channel.close)
        return getattr(broker_pb2_grpc.BrokerStub(channel), method)(
            request, timeout=PATIENCE, metadata=[("authorization", f"Bearer {login.token}")])

    @staticmethod
    def refusal(error):
        assert error.code() != grpc.StatusCode.DEADLINE_EXCEEDED, error
        return Refused(f"{error.code().name}: {error.details()}")

    def first(self, stream, field=None):
        """The next response, or this field of the next one that has it."""
        try:
            for response in stream:
                if field is None or response.HasField(field):
                    return getattr(response, field) if field else response
        except grpc.RpcError as error:
            raise self.refusal(error) from None
        raise Refused("the call has ended")

    def texts(self, stream, field):
        while True:
            try:
                batch = self.first(stream, field)
            except Refused:
                return
            yield from (message.payload.decode() for message in batch.messages)

    @staticmethod
    def check(result):
        if result.HasField("error"):
            raise Refused(result.error.text)

    @staticmethod
    def message(topic, text, headers):
        return broker_pb2.Publish(
            topic=topic, payload=text.encode(), ack=broker_pb2.ACK_LEVEL_ACCEPTED, want_outcome=True,
            headers=[broker_pb2.Header(key=key, value=value.encode()) for key, value in headers.items()])


class GrpcSession(Contract, CutsSlowSubscribers, HasHeaders, HasHistory, GrpcCase):
    denied = GRPC_DENIED

    def open(self, login):
        """A function that sends a frame, and the frames of the broker."""
        outgoing = queue.Queue()
        incoming = self.call("Session", login, iter(outgoing.get, None))
        self.addCleanup(outgoing.put, None)
        self.addCleanup(incoming.cancel)

        def send(**frame):
            outgoing.put(broker_pb2.ClientFrame(**frame))
        send(hello=broker_pb2.Hello(min_version=1, max_version=1, client_id=os.urandom(8).hex(), incarnation=1))
        self.first(incoming, "welcome")
        return send, incoming

    def publisher(self, login):
        send, incoming = self.open(login)
        producer, sequence = os.urandom(16), itertools.count(1)

        def publish(topic, text, **headers):
            send(publish=broker_pb2.PublishBatch(producer_id=producer, first_sequence=next(sequence),
                                                 messages=[self.message(topic, text, headers)]))
            self.check(self.first(incoming, "published").outcomes[0])
        return publish

    def subscribe(self, login, topic, start=None):
        send, incoming = self.open(login)
        send(subscribe=broker_pb2.SubscribeBatch(subscriptions=[broker_pb2.Subscribe(
            id=1, filter=broker_pb2.Filter(text=topic), overflow=broker_pb2.OVERFLOW_POLICY_DISCONNECT, start=start)]))
        self.check(self.first(incoming, "subscribed").results[0])
        return self.texts(incoming, "deliver")

    def read(self, login, topic):
        return next(self.subscribe(login, topic, broker_pb2.Start(earliest=True)))


class GrpcCalls(Contract, CutsSlowSubscribers, HasHeaders, HasHistory, GrpcCase):
    denied = GRPC_DENIED

    def publisher(self, login):
        def publish(topic, text, **headers):
            request = broker_pb2.PublishRequest(messages=[self.message(topic, text, headers)])
            try:
                response = self.call("Publish", login, request)
            except grpc.RpcError as error:
                raise self.refusal(error) from None
            self.check(response.outcomes[0])
        return publish

    def subscribe(self, login, topic):
        stream = self.call("Subscribe", login, broker_pb2.SubscribeRequest(
            filters=[broker_pb2.Filter(text=topic)], overflow=broker_pb2.OVERFLOW_POLICY_DISCONNECT))
        self.addCleanup(stream.cancel)
        self.check(self.first(stream, "subscribed"))
        return self.texts(stream, "batch")

    def read(self, login, topic):
        request = broker_pb2.FetchRequest(topic=topic, **{"from": broker_pb2.Start(earliest=True)})
        return self.first(self.call("Fetch", login, request)).messages[0].payload.decode()


class Redis(Contract, CutsSlowSubscribers, ListenerCase):
    # Its clients know these words.
    wrong_login = "invalid username-password pair"
    denied = "no permissions to access one of the channels"
    over_limit = "max number of clients reached"

    def open(self, login):
        """A function that sends a command, and the connection, which never logs in again."""
        connection = redis.Connection("127.0.0.1", self.ports["redis"], socket_timeout=PATIENCE, **PLAIN)
        self.addCleanup(connection.disconnect)

        def command(*words):
            try:
                connection.send_command(*words)
                return connection.read_response()
            except (redis.ConnectionError, redis.ResponseError) as error:
                raise Refused(str(error)) from None
        command("AUTH", login.name, login.token)
        return command, connection

    def publisher(self, login):
        command, _ = self.open(login)
        return lambda topic, text: command("PUBLISH", topic, text)

    def subscribe(self, login, topic):
        command, connection = self.open(login)
        command("SUBSCRIBE", topic)

        def texts():
            try:
                while True:
                    yield connection.read_response()[2].decode()
            except (redis.ConnectionError, redis.ResponseError):
                return
        return texts()


class WebListenerCase(ListenerCase):
    def events(self, login, target):
        answer = self.response(login, "GET", target)

        def texts():
            is_named = False
            for line in answer:
                is_named = line != b"\n" and (is_named or line.startswith(b"event:"))
                if line.startswith(b"data: ") and not is_named:
                    yield line.decode().removeprefix("data: ").rstrip("\n")
        return texts()


class Http(Contract, CutsSlowSubscribers, HasHeaders, HasHistory, WebListenerCase):
    def publisher(self, login):
        return lambda topic, text, **headers: self.response(
            login, "POST", "/publish", json.dumps({"topic": topic, "payload": text, "headers": headers})).read()

    def subscribe(self, login, topic):
        return self.events(login, f"/subscribe?topic={topic}&overflow=disconnect")

    def read(self, login, topic):
        return json.loads(self.response(login, "GET", f"/fetch?topic={topic}").readline())["payload"]

    def test_a_stream_names_the_permission_that_is_missing(self):
        for login, query, right in ((WRITER, "topic=news", "subscribe"), (READER, "topic=log.a", "subscribe"),
                                    (READER, "topic=log.a&from=earliest", "subscribe"),
                                    (VIEWER, "topic=log.a&from=earliest", "read")):
            with self.subTest(user=login.name, query=query), self.assertRaisesRegex(
                    Refused, f"^403 PERMISSION_DENIED: {login.name} may not {right} "):
                self.events(login, f"/subscribe?{query}")

    def test_a_pull_that_outlasts_its_token_gets_no_message(self):
        self.operate("group", "set", "workers", "--filter", "log.a", "--deadline", "1s", "--backoff", "0")
        pull = "/pull?group=workers&topic=log.a"

        def begin(login):
            self.response(login, "POST", pull).read()
            return self.request(login, "POST", f"{pull}&wait=50s")
        waiting = self.outlive_a_token(begin)
        self.announce("log.a", "too late")
        self.assertRegex(waiting.getresponse().read().decode(), "^(LOGIN_ENDED|UNAUTHENTICATED): ")
        # It goes to a worker that may have it.
        (message,) = json.load(self.response(MEMBER, "POST", f"{pull}&wait=50s"))["messages"]
        self.assertEqual(message["payload"], "too late")


class Mercure(Contract, WebListenerCase):
    def publisher(self, login):
        return lambda topic, text: self.response(
            login, "POST", HUB, urllib.parse.urlencode({"topic": topic, "data": text}),
            **{"Content-Type": "application/x-www-form-urlencoded"}).read()

    def subscribe(self, login, topic):
        return self.events(login, f"{HUB}?match={topic}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
