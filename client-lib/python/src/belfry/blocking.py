# SPDX-License-Identifier: Apache-2.0
"""The client for code without an event loop: Django views, Celery tasks and scripts.

Its methods are those of `belfry.Client`, but they block. Any thread may call them, and a forked process gets a
connection of its own. Handlers and callbacks run in other threads, where they can block and use the client."""
import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

import belfry

from ._arguments import Duration, Key, Payload, limit_of, seconds_of
from ._background import Background, LoopThread, check_plain
from ._errors import BelfryError, ConnectError
from ._opening import Resource
from ._options import Options, taking
from ._tasks import settle

__all__ = ["Client", "Lease", "Member", "Mirror", "Subscription", "Worker", "connect", "connect_lazily"]

P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")
R = TypeVar("R", bound=Resource)
H = TypeVar("H", bound="_Handle[Any]")

# The leases whose `with` blocks this thread is inside of.
_entered: contextvars.ContextVar[frozenset["Lease"]] = contextvars.ContextVar("entered", default=frozenset())


async def _now(function: Callable[[], T]) -> T:
    return function()


class _Handle(Generic[R]):
    """Ends with its `with` block. It belongs to the process that opened it."""

    def __init__(self, thread: LoopThread, inner: R) -> None:
        self._thread, self._inner = thread, inner

    def _run(self, work: Callable[[], Awaitable[T]], call: str = "", timeout: Duration | None = None) -> T:
        return self._thread.run(lambda client: client._limit(call, timeout).wait(work()))

    def _end(self, call: str = "", timeout: Duration | None = None) -> None:
        try:
            if not self._thread.is_inherited:
                self._run(self._inner._end, call, timeout)
        except BelfryError as error:
            if error.code != "CLIENT_CLOSED":  # It has ended with the client.
                raise

    def __enter__(self: H) -> H:
        return self

    def __exit__(self, *_: object) -> None:
        self._end()


class Subscription(_Handle[belfry.Subscription]):
    """An iterator over its messages, unless it has a handler."""

    def __init__(self, thread: LoopThread, inner: belfry.Subscription) -> None:
        super().__init__(thread, inner)
        # What the client's thread has taken stays here if the caller is interrupted, as by a gevent.Timeout.
        self._messages: deque[belfry.Message] = deque()
        self._items: deque[belfry.Item] = deque()

    @property
    def closed(self) -> bool:
        return self._inner.closed

    @property
    def queued(self) -> int:
        return self._inner.queued

    @property
    def positions(self) -> belfry.Positions:
        return self._inner.positions if self.closed else self._run(lambda: _now(lambda: self._inner.positions))

    def next(self, timeout: Duration | None = None) -> belfry.Message | None:
        """None once the subscription has ended. After `timeout` it raises a BelfryError with the code TIMEOUT."""
        return self._take(self._inner.__anext__, self._messages, timeout)

    def __iter__(self) -> Iterator[belfry.Message]:
        return iter(self.next, None)

    def items(self, timeout: Duration | None = None) -> Iterator[belfry.Item]:
        """`timeout` limits each wait, as with `next`. The iterator goes on afterwards."""
        return iter(lambda: self._take(self._inner._next_of_items, self._items, timeout), None)

    def add_keys(self, keys: Iterable[str], *, timeout: Duration | None = None) -> None:
        self._run(lambda: self._inner.add_keys(keys), "add_keys", timeout)

    def remove_keys(self, keys: Iterable[str]) -> None:
        self._run(lambda: _now(lambda: self._inner.remove_keys(keys)))

    def close(self) -> None:
        self._end()

    def _take(self, take: Callable[[], Awaitable[T]], taken: deque[T], timeout: Duration | None) -> T | None:
        async def fill() -> None:
            if not taken:
                taken.append(await take())
        try:
            while True:
                self._run(fill, "next", timeout)
                with contextlib.suppress(IndexError):  # Another thread was faster.
                    return taken.popleft()
        except StopAsyncIteration:
            return None
        except BelfryError as error:
            if error.code != "CLIENT_CLOSED":
                raise
            return None


class Mirror(_Handle[belfry.Mirror]):
    @property
    def closed(self) -> bool:
        return self._inner.closed or self._thread.is_inherited

    def get(self, topic: str, key: Key = "") -> belfry.Message | None:
        return self._followed.get(topic, key)

    def values(self, topic: str | None = None) -> list[belfry.Message]:
        return self._followed.values(topic)

    def __len__(self) -> int:
        return len(self._followed)

    def __iter__(self) -> Iterator[belfry.Message]:
        return iter(self._followed)

    def __contains__(self, topic_and_key: tuple[str, Key]) -> bool:
        return topic_and_key in self._followed

    def close(self) -> None:
        self._end()

    @property
    def _followed(self) -> belfry.Mirror:
        self._thread.check_process()  # In a forked process, the entries would never change again.
        return self._inner


class Member(_Handle[belfry.Member]):
    def __init__(self, thread: LoopThread, inner: belfry.Member) -> None:
        super().__init__(thread, inner)
        self.topic, self.key = inner.topic, inner.key

    @property
    def closed(self) -> bool:
        return self._inner.closed or self._thread.is_inherited

    def update(self, data: Payload, *, timeout: Duration | None = None) -> None:
        self._run(lambda: self._inner.update(data), "update", timeout)

    def leave(self, *, timeout: Duration | None = None) -> None:
        self._end("leave", timeout)


class Lease(_Handle[belfry.Lease]):
    """A thread cannot be interrupted, so check `held` as you work. If the lease was lost during its `with` block, the
    end of the block raises a BelfryError with the code LEASE_LOST."""

    def __init__(self, thread: LoopThread, inner: belfry.Lease) -> None:
        super().__init__(thread, inner)
        self.topic, self.key = inner.topic, inner.key
        self.fencing_token = self.number = inner.fencing_token

    @property
    def held(self) -> bool:
        return self._inner.held and not self._thread.is_inherited

    def wait_ended(self, timeout: Duration | None = None) -> BelfryError:
        ended = self._inner._claim.ended
        return ended.result() if ended.done() else self._run(self._inner.wait_ended, "wait_ended", timeout)

    def update(self, data: Payload, *, timeout: Duration | None = None) -> None:
        self._run(lambda: self._inner.update(data), "update", timeout)

    def release(self, *, timeout: Duration | None = None) -> None:
        self._end("release", timeout)

    def __enter__(self) -> "Lease":
        claim = self._inner._claim

        def await_block() -> None:
            claim.block_left = asyncio.get_running_loop().create_future()
        claim.on_lost = await_block
        _entered.set(_entered.get() | {self})
        return self

    def __exit__(self, *exception: object) -> None:
        self._leave_block()
        self._end()
        ended = self._inner._claim.ended
        if exception[0] is None and ended.done() and ended.result().code == "LEASE_LOST":
            raise ended.result()

    def _leave_block(self) -> None:
        """Lets a client that closes release the lease."""
        claim = self._inner._claim

        def leave() -> None:
            claim.on_lost = None
            if claim.block_left is not None:
                settle(claim.block_left, None)
        _entered.set(_entered.get() - {self})
        if not self._thread.is_inherited:
            with contextlib.suppress(RuntimeError):  # The client has closed its loop.
                claim.ended.get_loop().call_soon_threadsafe(leave)


class Worker(_Handle[belfry.Worker]):
    """A thread cannot be cancelled at its deadline, so long handlers check `job.expired`."""

    @property
    def closed(self) -> bool:
        return self._inner.closed or self._thread.is_inherited

    def stop(self, *, timeout: Duration | None = None) -> None:
        """Within a callback of its client, it does not wait for the handlers."""
        self._end("stop", timeout)

    def _end(self, call: str = "", timeout: Duration | None = None) -> None:
        if self._thread.in_handler:
            self._run(lambda: _now(self._inner._begin_stop))
        else:
            super()._end(call, timeout)


def _time_left(thread: LoopThread, timeout: Any) -> Any:
    """The first call of a lazy client connects within its timeout. Returns the rest of that timeout."""
    if thread.lazy.client is not None or timeout is None:
        return timeout
    seconds, began = limit_of("timeout", timeout), time.monotonic()
    if not thread.connect_within(seconds):
        raise ConnectError("TIMEOUT", f"cannot connect within {seconds:g} s", retryable=True)
    return max(seconds - (time.monotonic() - began), 0.001)


def _opening(method: Callable[Concatenate[belfry.Client, P], Awaitable[T]],
             wrap: Callable[[LoopThread, T], U]) -> "Callable[Concatenate[Client, P], U]":
    """The blocking form of a method."""
    def call(self: "Client", /, *arguments: P.args, **options: P.kwargs) -> U:
        thread = self._background.thread()
        counts = options.get("concurrency") is None  # A limit that the caller has set must be within reach.
        given: Any = [thread.threaded(each, counts) if callable(each) else each for each in arguments]
        named: Any = {name: thread.threaded(each, counts) if callable(each) else each for name, each in options.items()}
        if "timeout" in named:
            named["timeout"] = _time_left(thread, named["timeout"])
        return wrap(thread, thread.run(lambda client: method(client, *given, **named)))
    functools.update_wrapper(call, method)
    return call


def _blocking(method: Callable[Concatenate[belfry.Client, P], Awaitable[T]]) -> "Callable[Concatenate[Client, P], T]":
    return _opening(method, lambda _, result: result)


def _lease_or_none(thread: LoopThread, lease: belfry.Lease | None) -> Lease | None:
    return None if lease is None else Lease(thread, lease)


def _queueing(method: "Callable[Concatenate[belfry.Client, P], asyncio.Future[T]]"
              ) -> "Callable[Concatenate[Client, P], concurrent.futures.Future[T]]":
    """The form of a method that returns a future."""
    def call(self: "Client", /, *arguments: P.args, **options: P.kwargs) -> "concurrent.futures.Future[T]":
        result: concurrent.futures.Future[T] = concurrent.futures.Future()
        result.set_running_or_notify_cancel()

        def on_done(done: "asyncio.Future[T]") -> None:
            if done.exception() is None:
                result.set_result(done.result())
            else:
                result.set_exception(done.exception())

        async def queue(client: belfry.Client) -> None:
            method(client, *arguments, **options).add_done_callback(on_done)
        thread = self._background.thread()
        _time_left(thread, options.get("timeout"))
        thread.run(queue)
        return result
    functools.update_wrapper(call, method)
    return call


class Client:
    """See `belfry.Client`. A client that is still open closes when the interpreter exits."""

    def __init__(self, options: Options) -> None:
        for callback in (options.on_state, options.on_notice):
            check_plain(callback)
        self._background = Background(options)

    @property
    def state(self) -> belfry.State:
        return self._background.state

    @property
    def name(self) -> str:
        return self._background.thread().run(lambda client: _now(lambda: client.name))

    @property
    def payload_bytes_max(self) -> int:
        return self._background.thread().run(lambda client: _now(lambda: client.payload_bytes_max))

    ensure_topics = _blocking(belfry.Client.ensure_topics)
    publish = _blocking(belfry.Client.publish)
    publish_nowait = _queueing(belfry.Client.publish_nowait)
    flush = _blocking(belfry.Client.flush)
    subscribe = _opening(belfry.Client.subscribe, Subscription)
    history = _blocking(belfry.Client.history)
    put = _blocking(belfry.Client.put)
    remove = _blocking(belfry.Client.remove)
    add = _blocking(belfry.Client.add)
    increment = _blocking(belfry.Client.increment)
    get = _blocking(belfry.Client.get)
    mirror = _opening(belfry.Client.mirror, Mirror)
    join = _opening(belfry.Client.join, Member)
    acquire = _opening(belfry.Client.acquire, Lease)
    try_acquire = _opening(belfry.Client.try_acquire, _lease_or_none)
    presence = _opening(belfry.Client.presence, Mirror)
    members = _blocking(belfry.Client.members)
    count = _blocking(belfry.Client.count)
    serve = _opening(belfry.Client.serve, Subscription)
    request = _blocking(belfry.Client.request)
    request_all = _blocking(belfry.Client.request_all)
    work = _opening(belfry.Client.work, Worker)
    serve_in_group = _opening(belfry.Client.serve_in_group, Worker)

    def fetch(self, topic: str | belfry.Topic, *, start: belfry.Start = "earliest",
              keys: Iterable[str] | None = None, to: int | None = None, limit: int | None = None,
              skip_damaged: bool = False,
              on_gap: Callable[[belfry.Gap], object] | None = None,
              timeout: Duration | None = None) -> Iterator[belfry.Message]:
        thread = self._background.thread()
        _time_left(thread, timeout)
        fetched = thread.run(lambda client: _now(
            lambda: client._fetch(topic, start, keys, to, limit, skip_damaged, on_gap, timeout)))

        def read() -> Iterator[belfry.Message]:
            # The event loop ends the fetch when this generator is dropped.
            while batch := thread.run(lambda _: fetched.next_batch()):
                if batch.gap is not None and on_gap is not None:
                    on_gap(batch.gap)
                yield from batch.messages
        return read()

    def close(self, *, timeout: Duration = 5, hand_over: bool = False) -> None:
        """Within a callback of this client, it does not wait."""
        for lease in _entered.get():
            if self._background.has(lease._thread):
                lease._leave_block()
        self._background.close(seconds_of("timeout", timeout, zero=True), hand_over)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


@taking(Options)
def connect(options: Options) -> Client:
    """As `belfry.connect`."""
    client = Client(options)
    try:
        client.flush()
    except BaseException:
        client.close(timeout=0)
        raise
    return client


@taking(Options)
def connect_lazily(options: Options) -> Client:
    """Returns at once, so a module can call it when it is imported. The first call of each process connects, and raises
    a ConnectError if that fails; the next call tries again."""
    return Client(options)
