# SPDX-License-Identifier: Apache-2.0
"""A client on an event loop in a thread of its own, which any thread or event loop can use.

It starts with the first call, and again with the first call in a forked process. Callers hold no lock that the client
needs, because a signal handler or a finalizer may interrupt them to close it."""
import asyncio
import atexit
import contextvars
import copy
import inspect
import math
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import Any, Generic, TypeVar

from . import _child_exit, _gevent
from ._arguments import check_handler
from ._client import Client
from ._errors import InvalidOption, closed_error
from ._http2 import leave_inherited_sockets
from ._job import Job
from ._lazy_client import LazyClient
from ._opening import Resource
from ._options import Options, State
from ._tasks import call_from_thread, is_done_within, settle
from ._threads import Threads

T = TypeVar("T")
Work = Callable[[Client], Awaitable[T]]

# In seconds: the timeout of a close that the application has not asked for, and how much longer than its timeout a
# close is awaited. The client's thread may need a lock, as that of a log handler, that a signal has interrupted.
_CLOSE_TIMEOUT, _CLOSE_MARGIN = 5, 5

# Those that have not ended. The ones of a parent process stay here: finalizing them would act on its event loops.
_loop_threads: "set[LoopThread]" = set()


@atexit.register
def _close_all() -> None:
    threads = [thread for thread in list(_loop_threads) if not thread.is_inherited]
    for thread in threads:
        thread.begin_close(_CLOSE_TIMEOUT, False)
    for thread in threads:
        thread.close(_CLOSE_TIMEOUT, False)


def check_plain(callback: object) -> None:
    if callback is not None:
        check_handler(callback, "callback")
    if inspect.iscoroutinefunction(callback):
        raise InvalidOption(f"{callback!r} is a coroutine function; a blocking client takes plain functions")


class _Call(Generic[T]):
    """Work for the client's thread, and its outcome."""
    __slots__ = ("work", "on_done", "task", "value", "error")
    task: "asyncio.Task[None] | None"
    value: T

    def __init__(self, work: Work[T], on_done: Callable[[], object]) -> None:
        self.work, self.on_done = work, on_done
        self.error: BaseException | None = None

    def result(self) -> T:
        error, self.error = self.error, None
        if error is None:
            return self.value
        try:
            raise error
        finally:
            del error  # Its traceback would keep the caller alive until the next garbage collection.


class LoopThread:
    """The thread, and its client. It belongs to one process."""

    def __init__(self, options: Options, keeps_trying: bool) -> None:
        self._pid = os.getpid()
        self._loop = _gevent.new_event_loop()
        self._context = contextvars.Context()
        self._threads = Threads(options.threads, self._loop)
        self._in_handler = threading.local()
        options = copy.copy(options)
        options.on_state = options.on_state and self._in_order(options.on_state)
        options.on_notice = options.on_notice and self._in_order(options.on_notice)
        self.lazy = LazyClient(options, keeps_trying)
        self._calls: set[_Call[Any]] = set()
        self._closing: asyncio.Task[None] | None = None
        self._is_over = False
        self._thread = threading.Thread(target=self._run, name="belfry", daemon=True)
        self._thread.start()
        _loop_threads.add(self)
        _child_exit.register(_close_all)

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

    def connect_within(self, seconds: float) -> bool:
        """If the time is up, the attempt goes on for the next call."""
        try:
            return self.run(lambda _: asyncio.sleep(0, True), seconds)
        except TimeoutError:
            return False

    def run(self, work: Work[T], patience: float = math.inf) -> T:
        """Connects first, if need be."""
        if asyncio._get_running_loop() is self._loop:  # As in a callback of a future from publish_nowait.
            raise RuntimeError("a blocking call in the client's own thread would never return")
        pending = threading.Lock()
        pending.acquire()
        call = self._submit(work, pending.release)
        try:
            if not pending.acquire(timeout=patience if patience < threading.TIMEOUT_MAX else -1):
                raise TimeoutError
        except BaseException:  # Such as KeyboardInterrupt.
            call_from_thread(self._loop, self._cancel, call)
            raise
        return call.result()

    async def call(self, work: Work[T]) -> T:
        """As `run`, from any event loop."""
        loop = asyncio.get_running_loop()
        done: asyncio.Future[None] = loop.create_future()
        call = self._submit(work, lambda: call_from_thread(loop, settle, done, None))
        try:
            await done
        except asyncio.CancelledError:
            call_from_thread(self._loop, self._cancel, call)
            raise
        return call.result()

    def threaded(self, function: Callable[..., Any], counts: bool = True,
                 waits: bool = True) -> Callable[..., Awaitable[Any]]:
        """A callback that runs in another thread, where it can block and use the client. See `Threads.start`. `waits`:
        if the system refuses a thread, because a failure would skip the message. A job fails, and is redelivered."""
        check_plain(function)

        def in_thread(check_start: Callable[[], None] | None, *arguments: Any) -> Any:
            self._in_handler.yes = True
            if check_start is not None:
                check_start()
            result = function(*arguments)
            if inspect.iscoroutine(result):  # Its work has not been done, so a job must not be acknowledged.
                result.close()
                raise InvalidOption(f"{function!r} returned a coroutine; a blocking client takes plain functions")
            return result

        async def call(*arguments: Any) -> Any:
            job = arguments[0] if arguments and isinstance(arguments[0], Job) else None
            client = self.lazy.client
            check_start = None if client is None else client._serving.start_checks.get(asyncio.current_task())
            if waits and job is None:
                result = await self._threads.start_when_possible(in_thread, check_start, *arguments, counts=counts)
            else:
                result = self._threads.start(in_thread, check_start, *arguments, counts=counts and job is None)
            try:
                await is_done_within(math.inf, result)
            except asyncio.CancelledError:
                # A thread cannot be cancelled at a job's deadline, so the job keeps its slot until the client closes.
                if job is None or not job.expired:
                    result.cancel()
                    raise
            return await result
        return call

    def begin_close(self, timeout: float, hand_over: bool) -> None:
        def begin() -> None:
            self._closing = self._closing or asyncio.Task(self._close(timeout, hand_over))
        call_from_thread(self._loop, begin)

    def close(self, timeout: float, hand_over: bool) -> None:
        """Within a callback of this client it does not wait, because the client waits for the callback."""
        self.begin_close(timeout, hand_over)
        if not self.in_handler and asyncio._get_running_loop() is not self._loop and _gevent.can_block():
            self._thread.join(min(timeout + _CLOSE_MARGIN, threading.TIMEOUT_MAX))

    def _submit(self, work: Work[T], on_done: Callable[[], object]) -> _Call[T]:
        self.check_process()
        call = _Call(work, on_done)
        self._calls.add(call)  # First, so that `_run` finds it if the loop ends before it has begun.
        try:
            self._loop.call_soon_threadsafe(self._begin, call, context=self._context)
        except RuntimeError:
            self._calls.discard(call)
            raise closed_error() from None
        return call

    def _begin(self, call: _Call[T]) -> None:
        call.task = None if self._is_over else asyncio.Task(self._carry_out(call))

    def _cancel(self, call: _Call[T]) -> None:
        def undo(_: object) -> None:
            self._calls.discard(call)
            if isinstance(opened := getattr(call, "value", None), Resource) and self.lazy.client is not None:
                self.lazy.client._connection.tasks.spawn(opened._end())  # Its caller will never have it.
        if call.task is not None:
            call.task.add_done_callback(undo)
            call.task.cancel()

    async def _carry_out(self, call: _Call[T]) -> None:
        try:
            call.value = await call.work(self.lazy.client or await self.lazy.get())
        except asyncio.CancelledError:
            call.error = closed_error()
        except Exception as error:
            call.error = error
        self._calls.discard(call)
        call.on_done()

    async def _close(self, timeout: float, hand_over: bool) -> None:
        try:
            await self.lazy.close(timeout, hand_over)
        finally:
            self._is_over = True
            self._loop.call_soon(self._loop.stop)

    def _run(self) -> None:
        loop = self._loop
        with _gevent.loop_of_its_own():
            try:
                loop.run_forever()
                self._cancel_tasks()
                loop.run_until_complete(loop.shutdown_asyncgens())
            finally:
                self._threads.close()
                loop.close()
                for call in list(self._calls):
                    call.error = closed_error()
                    call.on_done()
                _loop_threads.discard(self)

    def _cancel_tasks(self) -> None:
        if tasks := asyncio.all_tasks(self._loop):
            for task in tasks:
                task.cancel()
            self._loop.run_until_complete(asyncio.wait(tasks))

    def _in_order(self, callback: Callable[..., Any]) -> Callable[..., Awaitable[None]]:
        """A coroutine function runs on the client's event loop."""
        lock = asyncio.Lock()
        run = callback if inspect.iscoroutinefunction(callback) else self.threaded(callback, counts=False, waits=False)

        async def call(*arguments: Any) -> None:
            async with lock:
                await run(*arguments)
        return call


class Background:
    def __init__(self, options: Options, *, keeps_trying: bool = False) -> None:
        """For `keeps_trying`, see LazyClient."""
        self._options, self._keeps_trying = options, keeps_trying
        # By process id. Some servers, such as uWSGI, fork without running Python's fork hooks.
        self._threads: dict[int, LoopThread] = {}
        self._closed = False

    @property
    def state(self) -> State:
        thread = self._threads.get(os.getpid())
        client = thread and thread.lazy.client
        return "closed" if self._closed else client.state if client else "connecting"

    def thread(self) -> LoopThread:
        return self._threads.get(os.getpid()) or self._start()

    def has(self, thread: LoopThread) -> bool:
        return self._threads.get(os.getpid()) is thread

    async def call(self, work: Work[T]) -> T:
        return await self.thread().call(work)

    def close(self, timeout: float = _CLOSE_TIMEOUT, hand_over: bool = False) -> None:
        self._closed = True
        if thread := self._threads.get(os.getpid()):
            thread.close(timeout, hand_over)

    async def aclose(self, timeout: float = _CLOSE_TIMEOUT) -> None:
        """From any event loop."""
        helper = Threads(1, asyncio.get_running_loop())
        try:
            await helper.start(self.close, timeout)
        finally:
            helper.close()

    def close_with(self, owner: object) -> None:
        """Closes the client when `owner` is garbage collected."""
        weakref.finalize(owner, self._begin_close).atexit = False

    def _begin_close(self) -> None:
        if thread := self._threads.get(os.getpid()):
            thread.begin_close(_CLOSE_TIMEOUT, False)

    def _start(self) -> LoopThread:
        if self._closed:
            raise closed_error()
        leave_inherited_sockets()
        for pid in [pid for pid in list(self._threads) if pid != os.getpid()]:  # A later child may get the same id.
            self._threads.pop(pid, None)
        started = LoopThread(self._options, self._keeps_trying)
        thread = self._threads.setdefault(os.getpid(), started)
        if thread is not started or self._closed:  # Another caller was faster.
            started.close(0, False)
        return thread
