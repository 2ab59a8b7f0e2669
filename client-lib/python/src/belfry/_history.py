# SPDX-License-Identifier: Apache-2.0
"""Reads what a topic's log has, with the Fetch call."""
import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable
from inspect import isawaitable
from typing import NamedTuple

from . import _wire as wire
from ._arguments import check_integer, check_keys, check_topic
from ._connection import Connection
from ._errors import BelfryError, InvalidOption
from ._events import Gap, TopicGap, gap_from
from ._filter import LITERAL, CheckedFilter
from ._http2 import Http2Connection
from ._message import Message, read_messages
from ._pool import Pool
from ._positions import Position, Positions
from ._protobuf import Fields, encode
from ._start import CheckedStart, Start
from ._tasks import settle

# In seconds: how long a node may take for the next messages.
_PATIENCE = 10
# After these another node may continue. Of everything else, no node would say otherwise.
_NODE_FAILED = ("CONNECTION_LOST", "TIMEOUT", "SHUTTING_DOWN")


class Batch(NamedTuple):
    messages: list[Message]
    gap: Gap | None = None
    values: int | None = None


class _Reader:
    """One call."""

    def __init__(self, http: Http2Connection, authorization: str | None, request: bytes) -> None:
        self._frames: deque[bytes] = deque()
        self._ended = False
        self._error: BelfryError | None = None
        self._waiter: asyncio.Future[None] | None = None
        self.call = http.call("Fetch", authorization, self)
        self.call.send(request, last=True)

    def on_message(self, data: bytes) -> None:
        self._frames.append(data)
        self.call.paused = True
        self._wake()

    def on_writable(self) -> None:
        """The request is all there is to write."""

    def on_end(self, error: BelfryError | None) -> None:
        # NOT_FOUND: the topic has no message yet.
        self._ended, self._error = True, None if error is None or error.code == "NOT_FOUND" else error
        self._wake()

    async def next(self) -> Batch | None:
        while not self._frames:
            if self._error is not None:
                raise self._error
            if self._ended:
                return None
            self.call.paused = False
            self.call.grant()
            loop = asyncio.get_running_loop()
            self._waiter = loop.create_future()
            timer = loop.call_later(_PATIENCE, self._on_timeout)
            try:
                await self._waiter
            finally:
                timer.cancel()
        try:
            messages, others = read_messages(self._frames.popleft(), 0, wire.MessageBatch.messages)
            gap, values = others.get(wire.MessageBatch.gap), others.get(wire.MessageBatch.values)
            return Batch(messages, gap_from(Fields(gap)) if isinstance(gap, bytes) else None,
                         values if isinstance(values, int) else None)
        except (ValueError, IndexError) as error:
            raise BelfryError("PROTOCOL_ERROR", f"the broker sent messages that this client cannot read: {error}")

    def _on_timeout(self) -> None:
        # After a blocked event loop, the answer is read in the same turn as this timer.
        if not self._frames:
            self.call.end(BelfryError("TIMEOUT", "the broker did not respond in time", retryable=True, advise=True))

    def _wake(self) -> None:
        if self._waiter is not None:
            settle(self._waiter, None)


class Fetch:
    """One read of a topic, which continues on another node if its node fails."""

    def __init__(self, connection: Connection, pool: Pool, topic: str, start: Start, keys: Iterable[str] | None = None,
                 to: int | None = None, limit: int | None = None, skip_damaged: bool = False,
                 count_values: bool = False) -> None:
        check_topic(topic)
        if "*" in topic.split(".") or topic.split(".")[-1] == ">":
            raise InvalidOption(f"topic: this call reads one topic, and {topic} is a wildcard")
        if isinstance(start, Positions):
            raise InvalidOption("start: a fetch reads one topic; use Offset or After")
        if start == "state" and to is not None:
            raise InvalidOption("to: start='state' always reads the current entries; omit `to`")
        self._connection, self._pool, self._topic = connection, pool, topic
        self._start = CheckedStart(start, CheckedFilter(LITERAL, topic))
        self._keys = None if keys is None else set(check_keys(keys))
        self._to = None if to is None else check_integer("to", to)
        self._left = None if limit is None else check_integer("limit", limit, 0, 2**32 - 1)
        self._skip_damaged, self._count_values = bool(skip_damaged), count_values
        # After a message that the application has named, or that this fetch has read. Its log may be gone since.
        self._next = self._start.positions.topics.get(topic)
        self._answered = False

    async def messages(self, on_gap: Callable[[Gap], object] | None) -> AsyncGenerator[Message, None]:
        async with contextlib.aclosing(self.batches()) as batches:
            async for batch in batches:
                if batch.gap is not None and on_gap is not None and isawaitable(result := on_gap(batch.gap)):
                    await result
                for message in batch.messages:
                    if self._pool.closed is not None:
                        raise self._pool.closed
                    yield message
                await asyncio.sleep(0)

    async def batches(self) -> AsyncGenerator[Batch, None]:
        addresses = deque(self._connection.addresses)
        failures, may_be_stale = 0, True
        while not self._is_done():
            began, http, reader, reused = self._next, None, None, False
            self._answered = False
            try:
                http = await self._pool.acquire(addresses[0])
                reused = http.reached
                reader = _Reader(http, self._connection.login.authorization, self._request())
                while not self._is_done() and (batch := await reader.next()) is not None:
                    yield self._take(batch)
                return
            except BelfryError as error:
                if error.code == "BAD_POSITION" and self._next is not None and not self._answered:
                    yield self._start_over(self._next)
                    continue
                # A snapshot cannot be continued: what follows in the log is not the rest of it.
                if error.code not in _NODE_FAILED or self._answered and self._start.kind == wire.Start.state:
                    raise
                if http is not None:
                    http.usable = False
                if reused and may_be_stale and error.code != "TIMEOUT":  # Perhaps only the old connection was dead.
                    may_be_stale = False
                    continue
                failures = 0 if self._next != began else failures + 1
                if failures >= len(addresses):
                    raise
                addresses.rotate(-1)
            finally:
                if reader is not None:
                    reader.call.end()
                if http is not None:
                    self._pool.release(http)

    def _is_done(self) -> bool:
        return self._left == 0 or self._keys == set() or self._to is not None and (
            self._next.offset if self._next else 0) >= self._to

    def _request(self) -> bytes:
        start = self._start.record() if self._next is None else {wire.Start.offset: self._next.offset}
        field = wire.FetchRequest
        return encode({field.topic: self._topic, field.from_: {**start, wire.Start.skip_damaged: self._skip_damaged},
                       field.to_offset: self._to, field.max_messages: self._left, field.keys: list(self._keys or ()),
                       field.count_values: self._count_values})

    def _take(self, batch: Batch) -> Batch:
        messages = batch.messages
        last = messages[-1].position if messages else None
        if last is not None and self._next is not None and not self._answered and last.epoch != self._next.epoch:
            raise BelfryError("BAD_POSITION", "the log was replaced")
        self._answered = True
        if last is not None:
            self._next = Position(last.epoch, last.offset + 1)
        if self._keys is not None:  # Older brokers ignore the keys.
            messages = [message for message in messages if message.key in self._keys]
        if self._left is not None:
            messages = messages[:self._left]
            self._left -= len(messages)
        return batch._replace(messages=messages)

    def _start_over(self, lost: Position) -> Batch:
        self._next, self._start = None, CheckedStart("earliest", CheckedFilter(LITERAL, self._topic))
        return Batch([], Gap("topic-reset", None, (TopicGap(self._topic, 0, lost.epoch, lost.offset),)))
