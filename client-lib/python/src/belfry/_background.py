# SPDX-License-Identifier: Apache-2.0
"""A client on an event loop in a thread of its own, which any thread or event loop can use.

It starts with the first call, and again with the first call in a forked process."""
import asyncio
import atexit
import concurrent.futures
import copy
import functools
import inspect
import math
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from ._client import Client
from ._errors import InvalidOption, closed_error
from ._job import Job
from ._lazy_client import LazyClient
from ._options import Options, State
from ._tasks import is_done_within
from ._threads import Threads

T = TypeVar("T")

_backgrounds: "weakref.WeakSet[Background]" = weakref.WeakSet()
# Those of the parent process. They must never be finalized, which would act on its event loops.
_inherited: "list[LoopThread]" = []


def _after_fork() -> None:
    for background in _backgrounds:
        background.forget_parent()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class LoopThread:
    """The thread, and its client. It belongs to one process."""

    def __init__(self, options: Options) -> None:
        self._pid = os.getpid()
        self._threads = Threads()
        self._in_handler = threading.local()
        options = copy.copy(options)
        options.on_state = options.on_state and self._in_order(self.threaded(options.on_state))
        options.on_notice = options.on_notice and self._in_order(self.threaded(options.on_notice))
        self.lazy = LazyClient(options)
        self._lock = threading.Lock()
        self._accepts = True
        self._loop = asyncio.new_event_loop()
        self._closing: concurrent.futures.Future[None] | None = None
        self._thread = threading.Thread(target=self._run, name="belfry", daemon=True)
        self._thread.start()

    @property
    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    @property
    def in_handler(self) -> bool:
        """The caller is a callback of this client."""
        return hasattr(self._in_handler, "yes")

    def check_process(self) -> None:
        if self.is_inherited:
            raise RuntimeError("this was opened before fork(), so it belongs to the parent process")

    def submit(self, work: Callable[[Client], Awaitable[T]]) -> "concurrent.futures.Future[T]":
        """Connects first, if need be."""
        async def run() -> T:
            return await work(await self.lazy.get())
        self.check_process()
        with self._lock:
            if not self._accepts:
                raise closed_error()
            return asyncio.run_coroutine_threadsafe(run(), self._loop)

    def run(self, work: Callable[[Client], Awaitable[T]]) -> T:
        if threading.current_thread() is self._thread:  # As in a callback of a future from publish_nowait.
            raise RuntimeError("a blocking call in the client's own thread would never return")
        result = self.submit(work)
        try:
            return result.result()
        except concurrent.futures.CancelledError:
            raise closed_error() from None
        except BaseException:  # Such as KeyboardInterrupt.
            result.cancel()
            raise

    def threaded(self, function: Callable[..., Any]) -> Callable[..., Awaitable[Any]]:
        """A callback that runs in another thread, where it can block and use the client."""
        if inspect.iscoroutinefunction(function):
            raise InvalidOption(f"{function!r} is a coroutine function; a blocking client takes plain functions")

        def in_thread(*arguments: Any) -> Any:
            self._in_handler.yes = True
            return function(*arguments)

        async def call(*arguments: Any) -> Any:
            result = self._threads.start(in_thread, *arguments)
            try:
                await is_done_within(math.inf, result)
            except asyncio.CancelledError:
                # A thread cannot be cancelled at a job's deadline, so the job keeps its slot until the client closes.
                if not (arguments and isinstance(arguments[0], Job) and arguments[0].expired):
                    raise
            return await result
        return call

    def close(self, timeout: float, hand_over: bool) -> None:
        """Within a callback of this client it does not wait, because the client waits for the callback."""
        with self._lock:
            if self._closing is None:
                self._closing = asyncio.run_coroutine_threadsafe(self._close(timeout, hand_over), self._loop)
        if not self.in_handler:
            self._thread.join()

    async def _close(self, timeout: float, hand_over: bool) -> None:
        try:
            await self.lazy.close(timeout, hand_over)
        finally:
            with self._lock:
                self._accepts = False
            self._loop.call_soon(self._loop.stop)

    def _run(self) -> None:
        loop = self._loop
        try:
            loop.run_forever()
            if tasks := asyncio.all_tasks(loop):
                for task in tasks:
                    task.cancel()
                loop.run_until_complete(asyncio.wait(tasks))
            loop.run_until_complete(loop.shutdown_asyncgens())
        finally:
            self._threads.close()
            loop.close()

    @staticmethod
    def _in_order(callback: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[None]]:
        lock = asyncio.Lock()

        async def call(*arguments: Any) -> None:
            async with lock:
                await callback(*arguments)
        return call


class Background:
    def __init__(self, options: Options) -> None:
        self._options = options
        self._lock = threading.Lock()
        self._thread: LoopThread | None = None
        self._closed = False
        self._at_exit = functools.partial(self.close, 5, False)
        _backgrounds.add(self)

    @property
    def state(self) -> State:
        client = self._thread and self._thread.lazy.client
        return "closed" if self._closed else client.state if client else "connecting"

    def thread(self) -> LoopThread:
        with self._lock:
            if self._thread is None:
                if self._closed:
                    raise closed_error()
                self._thread = LoopThread(self._options)
                atexit.register(self._at_exit)
            return self._thread

    async def call(self, work: Callable[[Client], Awaitable[T]]) -> T:
        """From any event loop."""
        return await asyncio.wrap_future(self.thread().submit(work))

    def close(self, timeout: float, hand_over: bool) -> None:
        with self._lock:
            self._closed = True
        if self._thread is not None:
            self._thread.close(timeout, hand_over)
            if not self._thread.in_handler:
                atexit.unregister(self._at_exit)

    def forget_parent(self) -> None:
        if self._thread is not None:
            _inherited.append(self._thread)
        self._lock, self._thread = threading.Lock(), None
        atexit.unregister(self._at_exit)
