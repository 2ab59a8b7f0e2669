# SPDX-License-Identifier: Apache-2.0
"""The client: checks the arguments of each call, and passes it to the part that carries it out."""
import asyncio
import dataclasses
import math
import time
import weakref
from collections.abc import AsyncGenerator, Callable, Iterable
from typing import Any, Concatenate, ParamSpec

from ._arguments import (Duration, Headers, Key, Payload, check_callbacks, check_choice, check_handler, check_headers,
                         check_integer, check_key, check_keys, encode_payload, limit_of, milliseconds_of, seconds_of)
from ._claim import Claim
from ._connection import Connection
from ._context import isolated
from ._errors import BelfryError, InvalidOption, PublishError, closed_error, recast, with_keys_advice
from ._events import Attached, Complete, Gap, Started
from ._filter import Filter, Topic, check_filter, check_one_topic, name_of
from ._held_keys import HeldKeys
from ._history import Fetch, FetchedMessages
from ._holds import Lease, Member
from ._membership import Membership
from ._message import Message
from ._mirror import Change, MemberEvent, Mirror, member_events
from ._opening import Opening, Resource, opening
from ._options import Options, State, taking
from ._pool import Pool
from ._position_saver import PositionSaver, TopicPositions
from ._positions import position_of_id
from ._publishes import ACCEPTED, ACKS, STORED, TIMEOUT, Ack, Published, tail_of
from ._queue import OVERFLOWS, Overflow
from ._requests import Requests
from ._serving import CONCURRENCY, RequestHandler, Server, Serving
from ._start import CheckedStart, Start
from ._steps import Steps
from ._subscriber import QUEUE_BYTES, QUEUE_MESSAGES, Handler, Subscriber, ignore
from ._subscription import Subscription
from ._tasks import check_loop, is_done_within, settle
from ._topic_settings import Declaration, Durability, Replay, check_settings
from ._values import Values
from ._wait_limit import WaitLimit
from ._worker import Worker

P = ParamSpec("P")
OnEnd = Callable[[BelfryError], object]

# The default of arguments for which None would be a dangerous mistake.
_UNSET: Any = object()
# In seconds: how long `close` waits for handlers that it has cancelled.
_CANCEL_PATIENCE = 1


def _working(make: Callable[P, Membership], serves: bool,
             doc: str) -> "Callable[Concatenate[Client, P], Opening[Worker]]":
    """A method with the parameters of Membership."""
    def work(self: "Client", /, *arguments: P.args, **options: P.kwargs) -> Opening[Worker]:
        return Opening(self._work(make(*arguments, **options), serves))
    work.__doc__ = doc
    return work


class Client(Resource):
    """One session with a cluster, which carries all publishes and subscriptions. It belongs to one event loop."""

    def __init__(self, options: Options) -> None:
        self._loop = asyncio.get_running_loop()
        connection = self._connection = Connection(options)
        self._publishes = connection.publishes
        self._pool = Pool(connection)
        self._values = Values(connection, self._pool)
        self._serving = Serving(connection)
        self._requests = Requests(connection)
        self._held = HeldKeys(self._serving)
        store = options.positions
        self._saver = None if store is None else PositionSaver(
            TopicPositions(store, connection, self._values) if isinstance(store, str) else store, connection)
        self._subscribers: dict[Subscriber, None] = {}
        # Those that the broker has ended, while their handlers may still work through their queues.
        self._draining: weakref.WeakSet[Subscriber] = weakref.WeakSet()
        self._workers: set[Worker] = set()
        # From the call of close(); from when its workers have stopped; and from when the other handlers have returned,
        # which until then can publish, and read and write entries.
        self._closing: asyncio.Future[None] | None = None
        self._closed = False
        self._finished = False

    @property
    def state(self) -> State:
        return "closed" if self._closed else self._connection.state

    @property
    def name(self) -> str:
        return self._connection.name

    @property
    def payload_bytes_max(self) -> int:
        """The largest payload that the broker accepts, as the node said when the client last connected."""
        return self._publishes.payload_max

    async def ensure_topics(self, topics: str | Topic, *, replay: Replay | None = None,
                            durability: Durability | None = None, retain_age: Duration | None = None,
                            retain_bytes: int | str | None = None, retain_messages: int | None = None,
                            replicas: int | None = None, keys: int | None = None,
                            timeout: Duration | None = 30) -> None:
        """Gives a topic, or the topics of a wildcard, these settings unless they have them. Every server may call it at
        each start: it never deletes data, and fails with the code CONDITION_FAILED if the change would."""
        self._check_open()
        settings = check_settings(replay, durability, retain_age, retain_bytes, retain_messages, replicas, keys)
        await Declaration(self._connection, self._pool, check_filter(topics), settings).make(
            limit_of("timeout", timeout))

    # ---- publish

    async def publish(self, topic: str | Topic, payload: Payload, *, ack: Ack = "accepted",
                      key: Key | bytes | None = None, headers: Headers | None = None, timeout: Duration = TIMEOUT,
                      counts: bool = False, idempotency_key: str | None = None) -> Published:
        """Returns the publish result, or raises a PublishError. While there is no connection, the message waits for
        it until the timeout. Cancelling the call does not recall the message. An `idempotency_key` makes the publish
        safe to repeat for an hour; it requires a persistent topic, and implies at least the ack "stored"."""
        result = self._publish(topic, payload, ack, key, headers, timeout, counts, idempotency_key, False)
        # With nothing in flight, the first message of a turn need not wait for company.
        if not self._publishes.in_flight and ack != "none":
            self._connection.flush()
        return await result

    def publish_nowait(self, topic: str | Topic, payload: Payload, *, ack: Ack = "accepted",
                       key: Key | bytes | None = None, headers: Headers | None = None, timeout: Duration = TIMEOUT,
                       counts: bool = False, idempotency_key: str | None = None) -> "asyncio.Future[Published]":
        """Queues the message, and returns a future of its result. You need not await it: failures are notices, too.
        Raises at once if an argument is wrong or `publish_bytes` are waiting."""
        return self._publish(topic, payload, ack, key, headers, timeout, counts, idempotency_key, True)

    def _publish(self, topic: str | Topic, payload: Payload, ack: Ack, key: object, headers: Headers | None,
                 timeout: Duration, counts: bool, idempotency_key: str | None,
                 reported: bool) -> "asyncio.Future[Published]":
        if self._finished or asyncio._get_running_loop() is not self._loop:
            self._check_open(PublishError)
        level = ACCEPTED if ack == "accepted" else check_choice("ack", ack, ACKS)
        if idempotency_key is not None:
            level = max(level, STORED)
        plain = key is None and headers is None and not counts and idempotency_key is None
        return self._publishes.add(topic.name if isinstance(topic, Topic) else topic,
                                   payload if type(payload) is bytes else encode_payload(payload), level,
                                   None if plain else tail_of(level, key, headers, counts, idempotency_key),
                                   TIMEOUT if timeout is TIMEOUT else seconds_of("timeout", timeout), reported)

    async def flush(self, *, timeout: Duration | None = None) -> None:
        """Returns when every publish so far has a result."""
        if not self._closed:
            check_loop(self._loop)
        await self._limit("flush", timeout).wait(self._publishes.flush())

    # ---- subscribe

    @opening
    async def subscribe(self, filter: Filter, handler: Handler | None = None, *, start: Start | None = None,
                        keys: Iterable[str] | None = None, name: str | None = None, skip_damaged: bool = False,
                        overflow: Overflow = "drop-oldest", queue_messages: int = QUEUE_MESSAGES,
                        queue_bytes: int = QUEUE_BYTES, on_gap: Callable[[Gap], object] | None = None,
                        on_event: Callable[[Started | Attached | Complete], object] | None = None,
                        caught_up: bool = False, on_caught_up: Callable[[], object] | None = None,
                        on_end: OnEnd | None = None, timeout: Duration | None = None) -> Subscription:
        """Returns when the broker has confirmed the subscription: from then on, each message arrives or a gap reports
        its loss. Without a handler, iterate over the subscription. `on_caught_up` is called once, after the messages
        that were stored when it began; with `caught_up`, `items()` has a CaughtUp there."""
        self._check_open()
        wanted, limit = check_filter(filter), self._limit("subscribe", timeout)
        check_callbacks(handler=handler, on_gap=on_gap, on_event=on_event, on_caught_up=on_caught_up, on_end=on_end)
        check_choice("overflow", overflow, OVERFLOWS)
        check_integer("queue_messages", queue_messages, 1)
        check_integer("queue_bytes", queue_bytes, 1)
        if keys is not None and not wanted.literal:
            raise InvalidOption("keys: requires a single topic")
        selected = None if keys is None else check_keys(keys)
        if start is None and keys is not None:
            start = "now"
        needing_start = {"name": name is not None, "skip_damaged": skip_damaged, "caught_up": caught_up,
                         "on_caught_up": on_caught_up is not None}
        for option, given in needing_start.items():
            if given and start is None:
                raise InvalidOption(f"{option}: needs a `start`")
        if name is not None and start is not None:
            CheckedStart(start, wanted)
            start = await limit.wait(self._saved_start(name, start))
        subscriber = Subscriber(self._connection, wanted, handler, start=start, keys=selected,
                                skip_damaged=skip_damaged, overflow=overflow, queue_messages=queue_messages,
                                queue_bytes=queue_bytes, on_gap=on_gap, on_event=on_event, on_end=on_end,
                                on_caught_up=on_caught_up or (ignore if caught_up else None))
        if name is not None and self._saver is not None:
            self._saver.add(name, subscriber)
        await self._own(subscriber).wait_until_confirmed(limit)
        return Subscription(subscriber)

    async def _saved_start(self, name: str, start: Start) -> Start:
        if not isinstance(name, str) or not name:
            raise InvalidOption(f"name: must be a non-empty string, not {name!r}")
        if self._saver is None:
            raise InvalidOption("name: needs the `positions` option of connect()")
        saved = await self._saver.load(name)
        self._check_open()
        # The library for C++ does not store the flag `state`.
        return start if saved is None else dataclasses.replace(saved, state=saved.state or start == "state")

    def _own(self, subscriber: Subscriber) -> Subscriber:
        def on_closed(error: BelfryError | None) -> None:
            del self._subscribers[subscriber]
            if error is not None and subscriber.runner is not None:
                self._draining.add(subscriber)
        self._subscribers[subscriber] = None
        subscriber.on_closed.append(on_closed)
        return subscriber

    def fetch(self, topic: str | Topic, *, start: Start = "earliest", keys: Iterable[str] | None = None,
              to: int | None = None, limit: int | None = None, skip_damaged: bool = False,
              on_gap: Callable[[Gap], object] | None = None,
              timeout: Duration | None = None) -> AsyncGenerator[Message, None]:
        """The history of a replay topic, up to its end as of now, or up to the offset `to`, exclusive. `timeout` limits
        each wait for the next message."""
        messages = self._fetch(topic, start, keys, to, limit, skip_damaged, on_gap, timeout)
        return Steps(messages.next, messages.close)

    def _fetch(self, topic: str | Topic, start: Start, keys: Iterable[str] | None, to: int | None, limit: int | None,
               skip_damaged: bool, on_gap: Callable[[Gap], object] | None, timeout: Duration | None) -> FetchedMessages:
        self._check_open()
        check_callbacks(on_gap=on_gap)
        limit_of("timeout", timeout)
        fetch = Fetch(self._connection, self._pool, check_one_topic(topic), start, keys, to, limit, skip_damaged)
        return FetchedMessages(fetch, on_gap, lambda: self._limit("fetch", timeout))

    async def history(self, topic: str | Topic, *, count: int = 50, before: str | None = None,
                      keys: Iterable[str] | None = None, skip_damaged: bool = False,
                      timeout: Duration | None = None) -> list[Message]:
        """A page of a replay topic, oldest first: its last `count` messages, or the last ones before the message with
        the id `before`. A page with fewer messages is the first that the topic still has."""
        self._check_open()
        selected = None if keys is None else check_keys(keys)
        return await self._limit("history", timeout).read(lambda: self._values.page(
            check_one_topic(topic), check_integer("count", count, 1),
            None if before is None else position_of_id("before", before), selected, skip_damaged))

    # ---- key-value

    async def put(self, topic: str | Topic, key: Key, value: Payload, *, if_absent: bool = False, if_id: str = _UNSET,
                  ttl: Duration | None = None, headers: Headers | None = None,
                  timeout: Duration = TIMEOUT, idempotency_key: str | None = None) -> Published:
        """Sets the value of a key. Returns when it is stored: once, even if the connection breaks meanwhile."""
        payload = encode_payload(value)
        if not payload:
            raise InvalidOption("value: an empty value would remove the key; use remove()")
        change = {"belfry-if": _condition(if_absent, if_id)}
        return await self._change(topic, key, payload, change, ttl, headers, timeout, idempotency_key)

    async def remove(self, topic: str | Topic, key: Key, *, if_id: str = _UNSET, headers: Headers | None = None,
                     timeout: Duration = TIMEOUT, idempotency_key: str | None = None) -> Published:
        change = {"belfry-if": _condition(False, if_id)}
        return await self._change(topic, key, b"", change, None, headers, timeout, idempotency_key)

    async def add(self, topic: str | Topic, key: Key, number: int, *, ttl: Duration | None = None,
                  headers: Headers | None = None, timeout: Duration = TIMEOUT,
                  idempotency_key: str | None = None) -> int:
        """Adds to a counter, and returns its new value. A key without a value counts as 0."""
        return (await self.increment(topic, key, number, ttl=ttl, headers=headers, timeout=timeout,
                                     idempotency_key=idempotency_key)).sum or 0

    async def increment(self, topic: str | Topic, key: Key, number: int, *, ttl: Duration | None = None,
                        headers: Headers | None = None, timeout: Duration = TIMEOUT,
                        idempotency_key: str | None = None) -> Published:
        """As `add`, but returns the whole result, with `sum` and `duplicate`."""
        change = {"belfry-add": check_integer("number", number, -2**63)}
        return await self._change(topic, key, b"", change, ttl, headers, timeout, idempotency_key)

    async def _change(self, topic: str | Topic, key: Key, payload: bytes, change: Headers, ttl: Duration | None,
                      headers: Headers | None, timeout: Duration, idempotency_key: str | None) -> Published:
        expiry = {} if ttl is None else {"belfry-ttl": f"{milliseconds_of('ttl', ttl)}ms"}
        try:
            return await self.publish(topic, payload, ack=ACKS[STORED], key=check_key(key), timeout=timeout,
                                      headers={**check_headers(headers), **change, **expiry},
                                      idempotency_key=idempotency_key)
        except PublishError as error:
            with_keys_advice(error, name_of(topic))
            raise

    async def get(self, topic: str | Topic, key: Key = "", *, timeout: Duration | None = None) -> Message | None:
        """The message that is the key's value, if it has one."""
        if self._finished or asyncio._get_running_loop() is not self._loop:
            self._check_open()
        return await self._limit("get", timeout).read(lambda: self._values.get(check_one_topic(topic), check_key(key)))

    @opening
    async def mirror(self, filter: Filter, on_change: Callable[[Change], object] | None = None, *,
                     on_end: OnEnd | None = None, timeout: Duration | None = None) -> Mirror:
        """A map that follows the entries of the matching topics. Returns when it has loaded them all. `on_change` gets
        each initial entry, and then each change."""
        self._check_open()
        check_callbacks(on_change=on_change, on_end=on_end)
        limit = self._limit("mirror", timeout)
        mirror = Mirror(self._connection, check_filter(filter), on_change, on_end)
        self._own(mirror._subscriber)
        await mirror._load(limit)
        return mirror

    # ---- presence and leases

    @opening
    async def join(self, topic: str | Topic, member: Key, data: Payload = None, *, leave_after: Duration = 10,
                   on_request: RequestHandler | None = None, on_end: OnEnd | None = None,
                   timeout: Duration | None = None) -> Member:
        """Makes `member` a member of a key-value topic, until it leaves or this client is gone."""
        claim = Claim("member", name_of(topic), member, data, leave_after, on_request, on_end)
        await self._claim(claim, timeout)
        return Member(claim)

    @opening
    async def acquire(self, topic: str | Topic, key: Key, data: Payload = None, *, leave_after: Duration = 10,
                      on_request: RequestHandler | None = None, timeout: Duration | None = None) -> Lease:
        """Waits until no other client has the key, and takes it. Others read `data`, by default the client's name."""
        claim = Claim("lease", name_of(topic), key, self.name if data is None else data, leave_after, on_request)
        await self._claim(claim, timeout)
        return Lease(claim)

    async def try_acquire(self, topic: str | Topic, key: Key, data: Payload = None, *, leave_after: Duration = 10,
                          on_request: RequestHandler | None = None, timeout: Duration | None = 10) -> Lease | None:
        """As `acquire`, but returns None if the key is taken."""
        claim = Claim("lease", name_of(topic), key, self.name if data is None else data, leave_after, on_request,
                      waits=False)
        return Lease(claim) if await self._claim(claim, timeout) else None

    async def _claim(self, claim: Claim, timeout: Duration | None) -> bool:
        self._check_open()
        seconds = limit_of("timeout", timeout)
        self._held.add(claim)
        return await claim.wait(seconds)

    @opening
    async def presence(self, filter: Filter, handler: Callable[[MemberEvent], object] | None = None, *,
                       on_end: OnEnd | None = None, timeout: Duration | None = None) -> Mirror:
        """A mirror of the members. The handler gets "joined" for each of them, and then each event."""
        check_callbacks(handler=handler)
        return await self.mirror(filter, handler and member_events(handler), on_end=on_end, timeout=timeout)

    async def members(self, topic: str | Topic, *, timeout: Duration | None = None) -> list[Message]:
        """A message for each member, whose `key` is the member."""
        self._check_open()
        return await self._limit("members", timeout).read(lambda: self._values.all(check_one_topic(topic)))

    async def count(self, topic: str | Topic, *, timeout: Duration | None = None) -> int:
        """How many members, or other entries, a topic has. None of them is read."""
        self._check_open()
        return await self._limit("count", timeout).read(lambda: self._values.count(check_one_topic(topic)))

    # ---- request-reply

    @opening
    async def serve(self, filter: Filter, handler: RequestHandler, *, concurrency: int = CONCURRENCY,
                    on_end: OnEnd | None = None, timeout: Duration | None = None) -> Subscription:
        """Answers the requests that match a filter with what the handler returns."""
        self._check_open()
        check_handler(handler)
        check_callbacks(on_end=on_end)
        check_integer("concurrency", concurrency, 1)
        limit = self._limit("serve", timeout)
        subscriber = Server(self._serving, check_filter(filter), isolated(handler), concurrency, on_end).subscriber
        await self._own(subscriber).wait_until_confirmed(limit)
        return Subscription(subscriber)

    async def request(self, topic: str | Topic, payload: Payload = None, *, key: Key = _UNSET,
                      headers: Headers | None = None, timeout: Duration = 5) -> Message:
        """Returns the first reply. With a `key`, it asks the holders of that member or lease. A RequestError has the
        code NOBODY_THERE, REQUEST_FAILED or TIMEOUT."""
        return (await self.request_all(topic, payload, key=key, headers=headers, timeout=timeout, replies=1))[0]

    async def request_all(self, topic: str | Topic, payload: Payload = None, *, key: Key = _UNSET,
                          headers: Headers | None = None, timeout: Duration = 5,
                          replies: int | None = None) -> list[Message]:
        """Returns when each subscriber has replied, or when there are this many `replies`."""
        self._check_open()
        wanted = math.inf if replies is None else check_integer("replies", replies, 1)
        # A key that is None by mistake must not turn the request into a broadcast.
        return await self._requests.ask(name_of(topic), payload, None if key is _UNSET else check_key(key), headers,
                                        timeout, wanted)

    # ---- consumer groups

    work = _working(Membership, serves=False, doc="""
        Joins a consumer group, and creates it if there is none. A message is acknowledged when the handler returns, and
        redelivered if the handler raises an exception. A handler that runs past its deadline is cancelled.""")

    serve_in_group = _working(Membership, serves=True, doc="""
        As `serve`, but each request goes to only one worker of the group. `concurrency` is 100 by default.""")

    async def _work(self, membership: Membership, serves: bool) -> Worker:
        self._check_open()
        if self._closing is not None:
            raise closed_error()
        limit = self._limit("serve_in_group" if serves else "work", membership.timeout)
        worker = Worker(self._connection, membership, serves)
        self._workers.add(worker)
        worker._ended.add_done_callback(lambda _: self._workers.discard(worker))
        await worker._join(limit)
        return worker

    # ---- the end

    async def close(self, *, timeout: Duration = 5, hand_over: bool = False) -> None:
        """Ends the subscriptions and workers. Waits for running handlers and for publish results, saves positions and
        releases leases, within `timeout` in all; then it cancels what still runs. Members leave at once; with
        `hand_over` they stay for their `leave_after`, so that they can join through another server."""
        deadline = time.monotonic() + seconds_of("timeout", timeout, zero=True)
        if self._closing is None or not self._closing.done():
            check_loop(self._loop)  # A forked process would end the session of its parent.
        connection, caller = self._connection, asyncio.current_task()
        if self._closing is not None:
            if caller not in connection.handlers:
                await is_done_within(math.inf, self._closing)
            return
        self._closing = self._loop.create_future()
        connection.handlers.disown(caller)
        if self._saver is not None:
            self._saver.begin_close(deadline)
        try:
            await self._stop_workers(deadline, caller)
            self._end_all(hand_over)
            await is_done_within(deadline - time.monotonic(), connection.tasks.spawn(self._finish_work()))
            await self._serving.close()
            connection.flush(at_once=True)
            self._cancel_all()
            await connection.close()
        finally:
            if connection.state != "closed":  # This call was cancelled.
                self._end_all(hand_over)
                self._cancel_all()
            connection.abort()
            if self._saver is not None:
                self._saver.report_unsaved()
            connection.notices.close()
            try:
                await is_done_within(_CANCEL_PATIENCE, rest := asyncio.ensure_future(self._rest()))
            finally:
                rest.cancel()
                connection.handlers.cancel()
                connection.threads.close()
                settle(self._closing, None)

    async def _end(self) -> None:
        await self.close()

    async def _stop_workers(self, deadline: float, caller: object) -> None:
        """Their handlers can use the client until they have finished."""
        for worker in list(self._workers):
            worker._begin_stop()
        for worker in list(self._workers):
            if caller not in worker._running.values():
                await is_done_within(deadline - time.monotonic(), worker._ended)

    def _end_all(self, hand_over: bool) -> None:
        for worker in list(self._workers):
            worker._abandon()
        self._closed = True
        self._requests.close(closed_error())
        for subscriber in [*self._subscribers, *self._draining]:
            subscriber.end()
        self._held.end_claims(closed_error(), hand_over)

    async def _finish_work(self) -> None:
        if self._saver is not None:  # One handler or publish may use up the timeout.
            self._connection.tasks.spawn(self._saver.save_all())
        await self._connection.handlers.rest()
        self._end_calls()
        await self.flush()
        if self._saver is not None:
            await self._saver.save_all()
        await self._held.release()

    def _end_calls(self) -> None:
        self._finished = True
        self._pool.close(closed_error())

    def _cancel_all(self) -> None:
        self._end_calls()
        self._held.close()
        if self._saver is not None:
            self._saver.close()
        self._connection.tasks.cancel()
        self._connection.handlers.cancel()

    async def _rest(self) -> None:
        await self._connection.tasks.rest()
        await self._connection.handlers.rest()

    def _limit(self, call: str, timeout: Duration | None) -> WaitLimit:
        return WaitLimit(f"{call}()", timeout, lambda: self._connection.problem)

    def _check_open(self, kind: type[BelfryError] = BelfryError) -> None:
        if self._closed:
            raise recast(kind, closed_error())
        check_loop(self._loop)


def _condition(if_absent: bool, if_id: str) -> str:
    if if_id is _UNSET:
        # "any": only if the topic is a key-value store. Elsewhere it would be an ordinary message.
        return "absent" if if_absent else "any"
    if if_absent:
        raise InvalidOption("if_id: cannot be combined with if_absent")
    return position_of_id("if_id (for a key without a value, use if_absent)", if_id).id


async def open_client(options: Options) -> Client:
    client = Client(options)
    try:
        await client._connection.open()
    except BaseException:
        await client.close(timeout=0)
        raise
    return client


@taking(Options)
def connect(options: Options) -> Opening[Client]:
    """Connects to a cluster, given the HOST:PORT or unix:PATH of any of its nodes, or a belfry:// URL; by default
    BELFRY_URL. Await the result, or use it with `async with`. Raises a ConnectError if no node accepts the client in
    time. From then on, the client reconnects by itself."""
    return Opening(open_client(options))
