# SPDX-License-Identifier: Apache-2.0
"""The client for code without an event loop: Django views, Celery tasks and scripts.

Its methods are those of `belfry.Client`, but they block. Any thread may call them, and a forked process gets a
connection of its own. Handlers and callbacks run in other threads, where they can block and use the client."""
import asyncio
import concurrent.futures
import contextlib
import functools
import math
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

import belfry

from ._arguments import Duration, Key, Payload, check_callbacks, limit_of, seconds_of
from ._background import Background, LoopThread
from ._errors import BelfryError
from ._history import Fetch
from ._opening import Resource
from ._options import Options, taking
from ._tasks import is_done_within

__all__ = ["Client", "Lease", "Member", "Mirror", "Subscription", "Worker", "connect", "connect_lazily"]

P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")
R = TypeVar("R", bound=Resource)
H = TypeVar("H", bound="_Handle[Any]")


async def _now(function: Callable[[], T]) -> T:
    return function()


async def _within(seconds: float, work: Awaitable[T]) -> T:
    task = asyncio.ensure_future(work)
    try:
        if not await is_done_within(seconds, task):
            task.cancel()
            await asyncio.wait([task])
        if task.cancelled():
            raise BelfryError("TIMEOUT", f"nothing happened within {seconds:g} s", retryable=True)
        return task.result()
    finally:
        task.cancel()


class _Handle(Generic[R]):
    """Ends with its `with` block. It belongs to the process that opened it."""

    def __init__(self, thread: LoopThread, inner: R) -> None:
        self._thread, self._inner = thread, inner

    def _run(self, work: Callable[[], Awaitable[T]], timeout: Duration | None = None) -> T:
        seconds = limit_of("timeout", timeout)
        return self._thread.run(lambda _: work() if seconds == math.inf else _within(seconds, work()))

    def _end(self) -> None:
        with contextlib.suppress(BelfryError):  # It has ended with the client.
            if not self._thread.is_inherited:
                self._run(self._inner._end)

    def __enter__(self: H) -> H:
        return self

    def __exit__(self, *_: object) -> None:
        self._end()


class Subscription(_Handle[belfry.Subscription]):
    """An iterator over its messages, unless it has a handler."""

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
        return self._take(self._inner.__anext__, timeout)

    def __iter__(self) -> Iterator[belfry.Message]:
        return iter(self.next, None)

    def items(self) -> Iterator[belfry.Item]:
        return iter(lambda: self._take(self._inner._next_of_items, None), None)

    def add_keys(self, keys: Iterable[str]) -> None:
        self._run(lambda: self._inner.add_keys(keys))

    def remove_keys(self, keys: Iterable[str]) -> None:
        self._run(lambda: _now(lambda: self._inner.remove_keys(keys)))

    def close(self) -> None:
        self._end()

    def _take(self, take: Callable[[], Awaitable[T]], timeout: Duration | None) -> T | None:
        try:
            return self._run(take, timeout)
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

    def update(self, data: Payload) -> None:
        self._run(lambda: self._inner.update(data))

    def leave(self) -> None:
        self._end()


class Lease(_Handle[belfry.Lease]):
    """A thread cannot be interrupted, so check `held` as you work. If the lease was lost during its `with` block, the
    end of the block raises a BelfryError with the code LEASE_LOST."""

    def __init__(self, thread: LoopThread, inner: belfry.Lease) -> None:
        super().__init__(thread, inner)
        self.topic, self.key, self.number = inner.topic, inner.key, inner.number

    @property
    def held(self) -> bool:
        return self._inner.held and not self._thread.is_inherited

    def wait_ended(self, timeout: Duration | None = None) -> BelfryError:
        ended = self._inner._claim.ended
        return ended.result() if ended.done() else self._run(self._inner.wait_ended, timeout)

    def update(self, data: Payload) -> None:
        self._run(lambda: self._inner.update(data))

    def release(self) -> None:
        self._end()

    def __exit__(self, *exception: object) -> None:
        self._end()
        ended = self._inner._claim.ended
        if exception[0] is None and ended.done() and ended.result().code == "LEASE_LOST":
            raise ended.result()


class Worker(_Handle[belfry.Worker]):
    """A thread cannot be cancelled at its deadline, so long handlers check `job.expired`."""

    @property
    def closed(self) -> bool:
        return self._inner.closed or self._thread.is_inherited

    def stop(self) -> None:
        """Within a callback of its client, it does not wait for the handlers."""
        self._end()

    def _end(self) -> None:
        if self._thread.in_handler:
            self._run(lambda: _now(self._inner._begin_stop))
        else:
            super()._end()


def _opening(method: Callable[Concatenate[belfry.Client, P], Awaitable[T]],
             wrap: Callable[[LoopThread, T], U]) -> "Callable[Concatenate[Client, P], U]":
    """The blocking form of a method."""
    def call(self: "Client", /, *arguments: P.args, **options: P.kwargs) -> U:
        thread = self._background.thread()
        given: Any = [thread.threaded(each) if callable(each) else each for each in arguments]
        named: Any = {name: thread.threaded(each) if callable(each) else each for name, each in options.items()}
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
        self._background.thread().run(queue)
        return result
    functools.update_wrapper(call, method)
    return call


class Client:
    """See `belfry.Client`. A client that is still open closes when the interpreter exits."""

    def __init__(self, options: Options) -> None:
        self._background = Background(options)

    @property
    def state(self) -> belfry.State:
        return self._background.state

    @property
    def name(self) -> str:
        return self._background.thread().run(lambda client: _now(lambda: client.name))

    publish = _blocking(belfry.Client.publish)
    publish_nowait = _queueing(belfry.Client.publish_nowait)
    flush = _blocking(belfry.Client.flush)
    subscribe = _opening(belfry.Client.subscribe, Subscription)
    put = _blocking(belfry.Client.put)
    remove = _blocking(belfry.Client.remove)
    add = _blocking(belfry.Client.add)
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

    def fetch(self, topic: str, *, start: belfry.Start = "earliest", keys: Iterable[str] | None = None,
              to: int | None = None, limit: int | None = None, skip_damaged: bool = False,
              on_gap: Callable[[belfry.Gap], object] | None = None) -> Iterator[belfry.Message]:
        check_callbacks(on_gap=on_gap)
        thread = self._background.thread()
        batches = thread.run(lambda client: _now(
            Fetch(client._connection, client._pool, topic, start, keys, to, limit, skip_damaged).batches))

        def read() -> Iterator[belfry.Message]:
            # The event loop closes `batches` when this generator is dropped.
            while batch := thread.run(lambda _: anext(batches, None)):
                if batch.gap is not None and on_gap is not None:
                    on_gap(batch.gap)
                yield from batch.messages
        return read()

    def close(self, *, timeout: Duration = 5, hand_over: bool = False) -> None:
        """Within a callback of this client, it does not wait."""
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
