# SPDX-License-Identifier: Apache-2.0
"""Reads what a topic's log has, with the Fetch call."""
import asyncio
import math
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable
from inspect import isawaitable
from typing import NamedTuple

from . import _wire as wire
from ._arguments import check_integer, check_keys
from ._connection import Connection
from ._errors import BelfryError, InvalidOption, closed_error, with_keys_advice
from ._events import Gap, TopicGap, gap_from
from ._filter import LITERAL, CheckedFilter
from ._message import Message, read_messages
from ._pool import Pool
from ._positions import Position, Positions, record_of
from ._protobuf import Fields, encode
from ._reader import NODE_FAILED, Reader
from ._start import CheckedStart, Start
from ._tasks import is_done_within, may_go_unawaited
from ._wait_limit import WaitLimit


class Batch(NamedTuple):
    messages: list[Message]
    gap: Gap | None = None
    values: int | None = None


def _batch_from(data: bytes) -> Batch:
    try:
        messages, others = read_messages(data, 0, wire.MessageBatch.messages)
        gap, values = others.get(wire.MessageBatch.gap), others.get(wire.MessageBatch.values)
        return Batch(messages, gap_from(Fields(gap)) if isinstance(gap, bytes) else None,
                     values if isinstance(values, int) else None)
    except (ValueError, IndexError) as error:
        raise BelfryError("PROTOCOL_ERROR", f"the broker sent messages that this client cannot read: {error}")


class Fetch:
    """One read of a topic, which continues on another node if its node fails."""

    def __init__(self, connection: Connection, pool: Pool, topic: str, start: Start, keys: Iterable[str] | None = None,
                 to: int | None = None, limit: int | None = None, skip_damaged: bool = False,
                 count_values: bool = False, before: Position | None = None, whole: bool = False) -> None:
        """`whole`: it fails instead of continuing."""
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
        # A snapshot cannot be continued: what follows in the log is not the rest of it.
        self._before, self._whole = before, whole or start == "state"
        # After a message that the application has named, or that this fetch has read. Its log may be gone since.
        self._next = self._start.positions.topics.get(topic)
        self._answered = False

    async def batches(self) -> AsyncGenerator[Batch, None]:
        addresses = deque(self._connection.addresses)
        failures, may_be_stale = 0, True
        while not self._is_done():
            began, http, reader, reused = self._next, None, None, False
            self._answered = False
            try:
                http = await self._pool.acquire(addresses[0])
                reused = http.reached
                reader = Reader(http, "Broker/Fetch", self._connection.login.authorization, self._request())
                while not self._is_done() and (data := await reader.next()) is not None:
                    yield self._take(_batch_from(data))
                return
            except BelfryError as error:
                if error.code == "NOT_FOUND":  # The topic has no message yet.
                    return
                if self._start.kind == wire.Start.state:
                    with_keys_advice(error, self._topic)
                if error.code == "BAD_POSITION" and self._next is not None and not self._answered:
                    yield self._start_over(self._next)
                    continue
                if error.code not in NODE_FAILED or self._answered and self._whole:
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
                       field.count_values: self._count_values, field.before: self._before and record_of(self._before)})

    def _take(self, batch: Batch) -> Batch:
        messages = batch.messages
        last = messages[-1].position if messages else None
        epoch = last.epoch if last else batch.gap.topics[0].epoch if batch.gap and batch.gap.topics else None
        if epoch is not None and self._next is not None and not self._answered and epoch != self._next.epoch:
            raise BelfryError("BAD_POSITION", "the log was replaced")
        self._answered = True
        if last is not None:
            self._next = Position(last.epoch, last.offset + 1)
        if self._left is not None:
            messages = messages[:self._left]
            self._left -= len(messages)
        return batch._replace(messages=messages)

    def _start_over(self, lost: Position) -> Batch:
        self._next, self._start = None, CheckedStart("earliest", CheckedFilter(LITERAL, self._topic))
        return Batch([], Gap("topic-reset", None, (TopicGap(self._topic, 0, lost.epoch, lost.offset),)))


class FetchedMessages:
    """The messages of a fetch, one by one. A task reads each batch, so a wait that is cancelled loses nothing."""

    def __init__(self, fetch: Fetch, on_gap: Callable[[Gap], object] | None, limit: Callable[[], WaitLimit]) -> None:
        """`limit`: of each wait for a batch."""
        self._tasks, self._pool = fetch._connection.tasks, fetch._pool
        self._batches = fetch.batches()
        self._on_gap, self._limit = on_gap, limit
        self._messages: deque[Message] = deque()
        self._reading: asyncio.Task[Batch | None] | None = None

    async def next(self) -> Message:
        while not self._messages:
            batch = await self.next_batch()
            if batch is None:
                raise StopAsyncIteration
            self._messages += batch.messages
            if batch.gap is not None and self._on_gap is not None and isawaitable(result := self._on_gap(batch.gap)):
                await result
        if self._pool.closed is not None:
            raise self._pool.closed
        return self._messages.popleft()

    async def next_batch(self) -> Batch | None:
        """None after the last."""
        if self._reading is None:
            self._reading = may_go_unawaited(self._tasks.spawn(self._read()))
        reading = self._reading
        await self._limit().wait(is_done_within(math.inf, reading))
        if reading is not self._reading:
            raise InvalidOption("another loop is already waiting for the next message of this fetch")
        self._reading = None
        if reading.cancelled():
            raise closed_error()
        return reading.result()

    async def close(self) -> None:
        if self._reading is not None and self._reading.cancel():
            await asyncio.wait([self._reading])
        await self._batches.aclose()

    async def _read(self) -> Batch | None:
        return await anext(self._batches, None)
