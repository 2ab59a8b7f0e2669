# SPDX-License-Identifier: Apache-2.0
"""Publishes that have no result yet, as the frames that carry them.

    add -> gathering -> waiting -> in flight -> settled
                           ^-- a session was lost: what asked for "stored" is sent again under its old sequences, by
                               which the log recognizes it; of all else nobody can say whether it was published

A message whose result was reported, or whose caller was cancelled, is never sent again: a batch that goes back to
waiting is split around such messages. The messages of one frame have the same ack and the same timeout, and
all or none have an idempotency key. A request has a frame of its own, which is encoded when it is sent, because it
says how much time it has left.
"""
import asyncio
import math
import os
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from typing import Literal, NamedTuple

from . import _wire as wire
from ._arguments import Headers, bytes_of, check_headers, check_topic
from ._errors import BelfryError, InvalidOption, PublishError, error_from, recast
from ._positions import Position, position_from
from ._protobuf import Fields, encode, varint
from ._publish_retries import PublishRetries
from ._tasks import Timers, fail, settle

Ack = Literal["none", "accepted", "stored", "replicated"]
# In the order of belfry.v1.AckLevel.
ACKS: tuple[Ack, ...] = ("none", "accepted", "stored", "replicated")
NONE, ACCEPTED, STORED, REPLICATED = range(4)
TIMEOUT = 10.0

# With one more message, a frame stays within what any broker reads. 11 bytes are for abandoned_through.
_FRAME_BYTES = (32 << 10) - 11
# A log remembers 256 batches of a producer.
_IN_FLIGHT_MAX = 200
# In seconds: how long messages may gather for one frame while none can be sent. They share a deadline.
_GATHERING = 0.05
# The memory of a publish beside its bytes.
_OVERHEAD = 200
_KEY_AND_HEADERS_MAX = 32 << 10
_TOPICS_REMEMBERED = 4096
# The field of a belfry.v1.PublishBatch.
_MESSAGES = 3
# Only a log decides these, after it has looked for an earlier attempt. It also refuses one that arrives later.
_FINAL_ERRORS = ("CONDITION_FAILED", "TOO_MANY_KEYS", "NOT_A_NUMBER", "IDEMPOTENCY_KEY_REUSED")
_IDEMPOTENCY_KEY_BYTES = 256


class Published(NamedTuple):
    """The result of a publish."""
    ack: Ack
    """What is known to be true, which can be more than was asked for."""
    position: Position | None = None
    """With the ack "stored" or "replicated"."""
    subscribers: int | None = None
    """With `counts`: the subscriptions that matched."""
    nodes: int | None = None
    """With `counts`: the nodes that have such a subscription."""
    sum: int | None = None
    """The new value of a counter, or the fencing token of a lease."""

    @property
    def id(self) -> str:
        """As `Message.id`."""
        return self.position.id if self.position else ""

    @property
    def idempotent(self) -> bool:
        """The broker has honoured the `idempotency_key`."""
        return isinstance(self, Idempotent)

    @property
    def duplicate(self) -> bool:
        """An earlier publish with the same `idempotency_key` has stored the message, and this is its result."""
        return isinstance(self, Duplicate)


# Classes instead of fields, because programs unpack the tuple.
class Idempotent(Published):
    __slots__ = ()


class Duplicate(Idempotent):
    __slots__ = ()


_RESULTS = [Published(ack) for ack in ACKS]


def tail_of(ack: int, key: object = None, headers: Headers | None = None, counts: bool = False,
            idempotency_key: object = None) -> bytes:
    """The fields of a belfry.v1.Publish after its payload."""
    pairs = [(bytes_of("header name", name), bytes_of(f"header {name}", value))
             for name, value in check_headers(headers).items() if value is not None]
    encoded_key = None if key is None else bytes_of("key", key)
    if sum(len(name) + len(value) for name, value in pairs) + len(encoded_key or b"") > _KEY_AND_HEADERS_MAX:
        raise PublishError("BAD_HEADER", "the key and the headers are over 32 KiB together")
    if counts and ack == NONE:
        raise InvalidOption("counts: they come with the broker's answer, so ack cannot be 'none'")
    # The position of a stored message comes with a result of its own.
    return encode({wire.Publish.headers: [{wire.Header.key: name, wire.Header.value: value} for name, value in pairs],
                   wire.Publish.key: encoded_key, wire.Publish.ack: ack,
                   wire.Publish.want_outcome: bool(counts or ack >= STORED) or None,
                   wire.Publish.idempotency_key: None if idempotency_key is None else _check_key(idempotency_key)})


def _check_key(idempotency_key: object) -> bytes:
    if not isinstance(idempotency_key, str) or not idempotency_key:
        raise InvalidOption(f"idempotency_key: must be a non-empty string, not {idempotency_key!r}")
    encoded = bytes_of("idempotency_key", idempotency_key)
    if len(encoded) > _IDEMPOTENCY_KEY_BYTES:
        raise PublishError("BAD_IDEMPOTENCY_KEY", f"the idempotency key has {len(encoded)} bytes", advise=True)
    return encoded


_TAILS = [tail_of(ack) for ack in range(len(ACKS))]


# The ack, the timeout, and whether failures are reported as notices.
_Kind = tuple[int, float, bool]


class _Batch:
    __slots__ = ("kind", "deadline", "parts", "size", "results", "first", "body", "settled", "again", "stamp",
                 "_messages")

    def __init__(self, kind: _Kind) -> None:
        self.kind = kind
        self.deadline = time.monotonic() + kind[1]
        self.parts: list[bytes] = []
        self.size = 0
        self.results: list[asyncio.Future[Published] | None] = []
        """None once the broker has answered. A future is also done if its caller was cancelled."""
        self.first = 0
        self.body = b""
        self.settled = 0
        """All messages before this index have their results."""
        self.again = False
        """An earlier session may have taken it in."""
        self.stamp: Callable[[], bytes | None] | None = None
        """Of a request: returns its message as of now, or None if the request has ended."""
        self._messages: list[bytes] | None = None

    @property
    def cost(self) -> int:
        return self.size + _OVERHEAD * len(self.results)

    @property
    def is_cancelled(self) -> bool:
        return all(result.done() for _, result in self.unanswered())

    def message(self, sequence: int) -> bytes:
        """Returns the belfry.v1.Publish with this sequence."""
        if self._messages is None:
            self._messages = Fields(self.body).all(_MESSAGES)
        return self._messages[sequence - self.first]

    def topic(self, sequence: int) -> str:
        return Fields(self.message(sequence)).text(wire.Publish.topic)

    def unanswered(self) -> "Iterator[tuple[int, asyncio.Future[Published]]]":
        """The sequences and futures of its messages without a result, including cancelled ones."""
        for sequence, result in enumerate(self.results[self.settled:], self.first + self.settled):
            if result is not None:
                yield sequence, result

    def parts_without_results(self, border: int) -> "list[_Batch]":
        """Its runs of messages that still await a result. A run also ends before the sequence `border`."""
        runs: list[list[int]] = []
        for at, result in enumerate(self.results):
            if result is None or result.done():
                continue
            if runs and runs[-1][1] == at and self.first + at != border:
                runs[-1][1] += 1
            else:
                runs.append([at, at + 1])
        if runs == [[0, len(self.results)]]:
            return [self]
        messages = Fields(self.body).all(_MESSAGES) if runs else []
        parts = []
        for begin, end in runs:
            part = _Batch(self.kind)
            part.deadline, part.again, part.first = self.deadline, self.again, self.first + begin
            part.results = self.results[begin:end]
            part.body = encode({_MESSAGES: messages[begin:end]})
            part.size = len(part.body)
            parts.append(part)
        return parts


class Publishes:
    def __init__(self, bytes_max: int, wake: Callable[[], None], on_failure: Callable[[BelfryError], None],
                 problem: Callable[[], BelfryError | None]) -> None:
        """`wake`: there is something to send. `problem`: why there is no connection."""
        self.payload_max = 64 << 20
        self.in_flight: deque[_Batch] = deque()
        self._bytes_max = bytes_max
        self._wake = wake
        self._on_failure = on_failure
        self._problem = problem
        self._loop = asyncio.get_running_loop()
        self._timers = Timers()
        self._watched = math.inf
        self._producer = encode({wire.PublishBatch.producer_id: os.urandom(16)})
        self._heads: dict[str, bytes] = {}
        self._gathering: _Batch | None = None
        self._gather_end = 0.0
        self._waiting: deque[_Batch] = deque()
        self._sequence = 0
        self._abandoned = 0
        """The highest sequence whose result stays unknown. Later frames carry it, so that no log stores that message
        after theirs."""
        self._bytes = 0
        self._flushes: dict[asyncio.Future[None], int] = {}
        self._closed: BelfryError | None = None
        self._retries: PublishRetries[_Batch] = PublishRetries(self, bytes_max // 2)
        self._retried: set[asyncio.Future[Published]] = set()
        """Of the publishes that were given to `_retries`, until their results."""

    @property
    def has_unsent(self) -> bool:
        return self._gathering is not None or bool(self._waiting)

    def add(self, topic: str, payload: bytes, ack: int = ACCEPTED, tail: bytes | None = None,
            timeout: float = TIMEOUT, reported: bool = False, hidden: bool = False,
            exempt: bool = False, is_request: bool = False) -> "asyncio.Future[Published]":
        """Raises what is wrong at once. `reported`: a later failure is a notice. `hidden`: a topic of the library.
        `exempt`: a small message that is taken even if the buffer is full."""
        try:
            head = self._heads[topic]
        except (KeyError, TypeError):
            head = self._head_of(topic, hidden)
        if len(payload) > self.payload_max or self._bytes > self._bytes_max and not exempt or self._closed is not None:
            raise self._refusal(len(payload))
        batch = self._gathering
        kind = ack, timeout, reported
        message = b"".join((head, varint(len(payload)), payload, tail or _TAILS[ack]))
        result: asyncio.Future[Published] = self._loop.create_future()
        if topic in self._retries.topics and not is_request:
            self._retries.queue(topic, self._retry_of(kind, message, result))
            return result
        if batch is None or batch.kind != kind or batch.size >= _FRAME_BYTES or time.monotonic() > self._gather_end:
            batch = self._begin(kind)
        # PublishBatch.messages.
        batch.parts += b"\x1a", varint(len(message)), message
        batch.size += len(message) + 4
        self._bytes += len(message) + 4 + _OVERHEAD
        batch.results.append(result)
        return result

    def add_request(self, topic: str, payload: bytes, tail: bytes, timeout: float,
                    time_left: Callable[[], float]) -> "asyncio.Future[Published]":
        """`time_left`: 0 or less once the request has ended. It is then not sent any more."""
        def stamp() -> bytes | None:
            left = time_left()
            if left <= 0:
                return None
            header = {wire.Header.key: "belfry-timeout", wire.Header.value: str(math.ceil(left * 1000))}
            message = (encode({wire.Publish.topic: topic, wire.Message.payload: payload})
                       + encode({wire.Publish.headers: header}) + tail)
            return b"\x1a" + varint(len(message)) + message
        self._cut()
        result = self.add(topic, payload, ACCEPTED, tail, timeout, hidden=True, is_request=True)
        assert self._gathering is not None
        self._gathering.stamp = stamp
        self._cut()
        return result

    def _head_of(self, topic: str, hidden: bool) -> bytes:
        if not hidden:
            check_topic(topic, PublishError)
        head = encode({wire.Publish.topic: topic}) + b"\x12"
        if len(self._heads) >= _TOPICS_REMEMBERED:
            self._heads.clear()
        if not hidden:
            self._heads[topic] = head
        return head

    def _refusal(self, size: int) -> PublishError:
        if self._closed is not None:
            return recast(PublishError, self._closed)
        if size > self.payload_max:
            return PublishError("PAYLOAD_TOO_LARGE", f"the payload of {size} bytes is over the broker's limit of "
                                f"{self.payload_max} bytes", advise=True)
        problem = self._problem()
        return PublishError("IN_FLIGHT_FULL", f"{self._bytes // 1024} KiB of publishes are waiting for their results"
                            + (f": {problem}" if problem else ""), retryable=True, advise=not problem, cause=problem)

    def _begin(self, kind: _Kind) -> _Batch:
        self._cut()
        batch = self._gathering = _Batch(kind)
        self._gather_end = time.monotonic() + _GATHERING
        self._watch(batch.deadline)
        self._wake()
        return batch

    def _cut(self) -> None:
        """What has gathered becomes a frame."""
        batch, self._gathering = self._gathering, None
        if batch is not None:
            batch.first = self._sequence + 1
            self._sequence += len(batch.results)
            batch.body, batch.parts = b"".join(batch.parts), []
            self._waiting.append(batch)

    def next_frame(self) -> bytes | None:
        """A ClientFrame, which the caller writes at once."""
        if len(self.in_flight) >= _IN_FLIGHT_MAX:
            return None
        while True:
            if not self._waiting:
                self._cut()
            if not self._waiting:
                return None
            batch = self._waiting.popleft()
            messages = batch.body if batch.stamp is None else batch.stamp()
            if messages is not None:
                break
            self._forget(batch)
            self._give_up(batch, BelfryError("TIMEOUT", "the request ended before it was sent"), sent=False)
            self._finish_flushes()
        if batch.kind[0] == NONE:
            self._settle(batch, len(batch.results))
            self._forget(batch)
            self._finish_flushes()
        else:
            self.in_flight.append(batch)
        # PublishBatch.first_sequence, and ClientFrame.publish.
        head = self._producer + b"\x10" + varint(batch.first)
        if self._abandoned and batch.first > 1:
            head += b"\x20" + varint(min(self._abandoned, batch.first - 1))  # PublishBatch.abandoned_through
        return b"".join((b"\x22", varint(len(head) + len(messages)), head, messages))

    # ---- results

    def on_results(self, results: Fields) -> None:
        """Of a belfry.v1.PublishResults."""
        for outcome in results.messages(wire.PublishResults.outcomes):
            self._on_outcome(outcome)
        through = results.number(wire.PublishResults.ok_through)
        for batch in self.in_flight:
            if batch.first > through:
                break
            self._settle(batch, through - batch.first + 1)
        self._sweep()

    def _on_outcome(self, outcome: Fields) -> None:
        field = wire.PublishOutcome
        first = outcome.number(field.sequence)
        end = first + max(1, outcome.number(field.count))
        position = position_from(outcome.message(field.position)) if outcome.has(field.position) else None
        error = error_from(outcome.message(field.error)) if outcome.flag(field.outcome) else None
        ack = ACKS[min(outcome.number(field.achieved), REPLICATED)]
        subscribers, nodes = outcome.number(field.subscribers), outcome.number(field.nodes)
        total = outcome.signed(field.sum) if outcome.has(field.sum) else None
        result_type = (Duplicate if outcome.flag(field.duplicate) else
                       Idempotent if outcome.flag(field.idempotent) else Published)
        for batch in self.in_flight:
            if batch.first >= end:
                break
            for sequence in range(max(first, batch.first), min(end, batch.first + len(batch.results))):
                result, batch.results[sequence - batch.first] = batch.results[sequence - batch.first], None
                if result is None:
                    continue
                place = position and Position(position.epoch, position.offset + sequence - first)
                if error is None:
                    self._note_passed(batch, sequence)
                    settle(result, result_type(ack, place, subscribers, nodes, total))
                    continue
                # This attempt was not published, but an earlier attempt may have been.
                unknown = outcome.number(field.outcome) == 2 or batch.again and error.code not in _FINAL_ERRORS
                if error.code == "OWNER_AWAY" and error.retryable and not unknown and batch.stamp is None:
                    retry = self._retry_of(batch.kind, batch.message(sequence), result)
                    retry.first, retry.deadline = sequence, batch.deadline
                    self._retries.on_rejected(batch.topic(sequence), retry, _failure(error, unknown=False))
                else:
                    self._fail(batch, sequence, result, _failure(error, unknown, place))

    def _settle(self, batch: _Batch, end: int) -> None:
        if self._retries.topics:
            for sequence, _ in batch.unanswered():
                if sequence < batch.first + end:
                    self._note_passed(batch, sequence)
        published = _RESULTS[batch.kind[0]]
        for result in batch.results[batch.settled:end]:
            if result is not None and not result.done():
                result.set_result(published)
        batch.settled = max(batch.settled, end)

    def _fail(self, batch: _Batch, sequence: int, result: "asyncio.Future[Published]", error: PublishError) -> None:
        if error.published == "unknown":
            self._note_passed(batch, sequence)
            self._abandoned = max(self._abandoned, sequence)
        if not result.done():
            fail(result, error)
            if batch.kind[2]:
                self._on_failure(error)

    def _give_up(self, batch: _Batch, why: BelfryError, sent: bool) -> None:
        error = _failure(why, sent or batch.again)
        for sequence, result in batch.unanswered():
            self._fail(batch, sequence, result, error)
        batch.settled = len(batch.results)

    def _abandon_if_cancelled(self, sequence: int, result: "asyncio.Future[Published]") -> None:
        if result.cancelled():
            self._abandoned = max(self._abandoned, sequence)

    def _sweep(self) -> None:
        """Forgets the first batches in flight if all their messages have results."""
        was_full = len(self.in_flight) >= _IN_FLIGHT_MAX
        while self.in_flight:
            batch = self.in_flight[0]
            results = batch.results
            while batch.settled < len(results) and results[batch.settled] is None:
                batch.settled += 1
            if batch.settled < len(results):
                break
            self._forget(self.in_flight.popleft())
        self._finish_flushes()
        if was_full:
            self._wake()

    def _forget(self, batch: _Batch) -> None:
        self._bytes -= batch.cost

    # ---- retries

    def _retry_of(self, kind: _Kind, message: bytes, result: "asyncio.Future[Published]") -> _Batch:
        retry = _Batch(kind)
        retry.body, retry.results = encode({_MESSAGES: [message]}), [result]
        retry.size = len(retry.body)
        self._bytes += retry.cost
        if result not in self._retried:
            self._retried.add(result)
            result.add_done_callback(self._retried.discard)
        return retry

    def _note_passed(self, batch: _Batch, sequence: int) -> None:
        if self._retries.topics and batch.stamp is None:
            self._retries.on_passed(batch.topic(sequence), sequence)

    def last_sequence(self) -> int:
        return self._sequence + (len(self._gathering.results) if self._gathering else 0)

    def is_settled_through(self, sequence: int) -> bool:
        unsettled = self.in_flight or self._waiting
        return sequence < (unsettled[0].first if unsettled else self._sequence + 1)

    def resend(self, retry: _Batch) -> None:
        self._cut()
        self._sequence = retry.first = self._sequence + 1
        self._waiting.append(retry)
        self._watch(retry.deadline)
        self._wake()

    def drop(self, retry: _Batch, error: PublishError) -> None:
        self._forget(retry)
        self._give_up(retry, error, sent=False)

    # ---- sessions

    def on_resumed(self, through: int) -> None:
        """The broker has taken in all up to this sequence."""
        parts = self._take_open_parts(through + 1)
        self.in_flight.extend(part for part in parts if part.first <= through)
        self._waiting.extendleft(part for part in reversed(parts) if part.first > through)
        self._finish_flushes()

    def on_new_session(self) -> None:
        """It knows nothing of what was in flight."""
        lost = BelfryError("CONNECTION_LOST", "the connection was lost before the publish result arrived",
                           retryable=True)
        for batch in list(self.in_flight):
            if batch.kind[0] >= STORED and not batch.again:
                # The old node may pass these on at any time, so the first frame after a cancellation must fence them.
                for sequence, result in batch.unanswered():
                    result.add_done_callback(partial(self._abandon_if_cancelled, sequence))
            batch.again = True
            if batch.kind[0] < STORED:
                self._give_up(batch, lost, sent=True)
        self._waiting.extendleft(reversed(self._take_open_parts()))
        self._finish_flushes()

    def _take_open_parts(self, border: int = 0) -> list[_Batch]:
        """Empties `in_flight`."""
        parts = []
        while self.in_flight:
            self._forget(batch := self.in_flight.popleft())
            for sequence, result in batch.unanswered():
                self._abandon_if_cancelled(sequence, result)
            parts += batch.parts_without_results(border)
        self._bytes += sum(part.cost for part in parts)
        return parts

    def close(self, error: BelfryError) -> None:
        self._closed = error
        self._retries.close()
        self._timers.clear_all()
        self._expire(math.inf, error)

    # ---- waiting

    async def flush(self) -> None:
        flushed = self._loop.create_future()
        self._flushes[flushed] = self.last_sequence()
        self._finish_flushes()
        try:
            await flushed
        finally:
            del self._flushes[flushed]
        if self._retried:
            await asyncio.wait(self._retried)

    def _finish_flushes(self) -> None:
        for flushed, through in self._flushes.items():
            if self.is_settled_through(through):
                settle(flushed, None)

    def _watch(self, deadline: float) -> None:
        if deadline < self._watched:
            self._watched = deadline
            self._timers.set("deadline", max(0.01, deadline - time.monotonic()), self._on_deadline)

    def _on_deadline(self) -> None:
        problem = self._problem()
        self._watched = math.inf
        self._expire(time.monotonic(), BelfryError(
            "TIMEOUT", f"no publish result arrived in time{f': {problem}' if problem else ''}", retryable=True,
            advise=not problem, cause=problem))
        self._watch(min((batch.deadline for batch in (*self.in_flight, *self._waiting)
                         if batch.settled < len(batch.results)), default=math.inf))

    def _expire(self, now: float, why: BelfryError) -> None:
        self._cut()
        unsent = [batch for batch in self._waiting if batch.deadline <= now]
        self._waiting = deque(batch for batch in self._waiting if batch.deadline > now)
        for batch in [batch for batch in self.in_flight if batch.deadline <= now]:
            self._give_up(batch, why, sent=True)
        for batch in unsent:
            self._forget(batch)
            self._give_up(batch, why, sent=False)
        self._sweep()


def _failure(why: BelfryError, unknown: bool, current: Position | None = None) -> PublishError:
    error = recast(PublishError, why)
    if unknown:
        error.published = "unknown"
    if current is not None:
        error.current_id = current.id
    return error
