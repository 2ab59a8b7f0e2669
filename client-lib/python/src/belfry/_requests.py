# SPDX-License-Identifier: Apache-2.0
"""A client's open requests.

    ask -> publish, with the mailbox and an id -> subscribers -> replies, with the id as their key -> mailbox
              '-- the publish result says how many subscribers there are
"""
import asyncio
import math
import secrets
import time

from ._arguments import Duration, Headers, Payload, check_headers, check_key, check_topic, encode_payload, seconds_of
from ._client_topics import MAILBOX, OwnTopic, address_of
from ._connection import Connection
from ._errors import BelfryError, PublishError, timed_out
from ._message import Message
from ._publishes import ACCEPTED, Published, tail_of
from ._request_error import RequestError
from ._tasks import fail, settle


class _Request:
    def __init__(self, to: str, address: str, payload: bytes, tail: bytes, timeout: float, wanted: float) -> None:
        self.to, self.address, self.payload, self.tail = to, address, payload, tail
        self.timeout, self.deadline = timeout, time.monotonic() + timeout
        self.wanted = wanted
        self.subscribers = math.inf
        """Until the publish result has come."""
        self.replies: list[Message] = []
        self.failures: list[str] = []
        self.result: asyncio.Future[list[Message]] = asyncio.get_running_loop().create_future()

    def time_left(self) -> float:
        return 0 if self.result.done() else self.deadline - time.monotonic()

    def on_published(self, published: "asyncio.Future[Published]") -> None:
        error = published.exception()
        if error is None:
            subscribers = published.result().subscribers
            self.subscribers = math.inf if subscribers is None else subscribers
            self.check()
        # If the result is unknown, replies may still come. The request has a timer of its own.
        elif not isinstance(error, PublishError) or error.published is False and error.code != "TIMEOUT":
            fail(self.result, error)

    def check(self) -> None:
        if len(self.replies) + len(self.failures) < min(self.wanted, self.subscribers):
            return
        if self.replies and not self.failures:
            settle(self.result, self.replies[:])
        else:
            self.give_up("NOBODY_THERE", f"no responders for {self.to}")

    def give_up(self, code: str, why: str) -> None:
        """A handler that has failed says more than the rest."""
        error = (RequestError("REQUEST_FAILED", self.failures[0]) if self.failures
                 else RequestError(code, why, retryable=True))
        error.replies = tuple(self.replies)
        fail(self.result, error)


class Requests:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._mailbox = OwnTopic(connection, MAILBOX, self._send_all, self._on_reply, self._fail_all)
        # By id. Until the mailbox is open, none of them has been sent.
        self._open: dict[str, _Request] = {}

    async def ask(self, topic: str, payload: Payload, key: object, headers: Headers | None, timeout: Duration,
                  wanted: float) -> list[Message]:
        check_topic(topic)
        key = None if key is None else check_key(key)
        seconds = min(seconds_of("timeout", timeout), 1e9)
        data = encode_payload(payload)
        self._mailbox.open()
        name = secrets.token_urlsafe(12)
        tail = tail_of(ACCEPTED, key, {**check_headers(headers), "belfry-reply-to": self._mailbox.name,
                                       "belfry-request-id": name, "belfry-timeout": None}, counts=True)
        to, address = (topic, topic) if key is None else (f"key {key} of {topic}", address_of(topic, key))
        request = self._open[name] = _Request(to, address, data, tail, seconds, wanted)
        timer = asyncio.get_running_loop().call_later(seconds, self._on_timeout, request)
        try:
            if self._mailbox.is_open:
                self._send(request)
            return await request.result
        finally:
            timer.cancel()
            del self._open[name]

    def close(self, why: BelfryError) -> None:
        self._fail_all(why)
        self._mailbox.close()

    def _send(self, request: _Request) -> None:
        try:
            self._connection.publishes.add_request(request.address, request.payload, request.tail, request.timeout,
                                                   request.time_left).add_done_callback(request.on_published)
        except PublishError as error:
            fail(request.result, error)

    def _send_all(self) -> None:
        for request in self._open.values():
            self._send(request)

    def _fail_all(self, why: BelfryError) -> None:
        for request in self._open.values():
            fail(request.result, why)

    def _on_reply(self, reply: Message) -> None:
        if request := self._open.get(reply.key):
            failure = reply.headers.get("belfry-error")
            if failure is None:
                request.replies.append(reply)
            else:
                request.failures.append(failure)
            request.check()

    def _on_timeout(self, request: _Request) -> None:
        known = "" if request.subscribers == math.inf else f" of {request.subscribers}"
        who = f"only {len(request.replies)}{known} subscribers have" if request.replies else "nobody has"
        error = timed_out(f"{who} replied to {request.to} within {request.timeout:g} s",
                          self._connection.problem or self._mailbox.refusal)
        request.give_up(error.code, str(error))
