# SPDX-License-Identifier: Apache-2.0
"""Runs blocking functions of the application outside the event loop.

A ThreadPoolExecutor does not fit: a function that never returns would keep the process from exiting, and it takes no
more work once the interpreter is shutting down, which is when a blocking client saves its positions."""
import asyncio
import contextlib
import inspect
import queue
import threading
from collections.abc import Callable
from typing import Any

from ._tasks import fail, settle

_IDLE_SECONDS = 60
_Job = tuple["asyncio.Future[Any]", Callable[..., Any], tuple[Any, ...]]


class Threads:
    """As many daemon threads as there are calls at a time."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        # The most recently used come last, so that the others can end.
        self._idle: dict[threading.Thread, queue.SimpleQueue[_Job | None]] = {}
        self._closed = False

    async def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """A coroutine function runs on the event loop."""
        if inspect.iscoroutinefunction(function):
            return await function(*arguments)
        result = await self.start(function, *arguments)
        return await result if inspect.isawaitable(result) else result

    def start(self, function: Callable[..., Any], *arguments: Any) -> "asyncio.Future[Any]":
        future = asyncio.get_running_loop().create_future()
        with self._lock:
            inbox = self._idle.popitem()[1] if self._idle else None
        if inbox is None:
            inbox = queue.SimpleQueue()
            threading.Thread(target=self._serve, args=(inbox,), name="belfry-handler", daemon=True).start()
        inbox.put((future, function, arguments))
        return future

    def close(self) -> None:
        """A thread that is busy ends when its function returns."""
        with self._lock:
            self._closed = True
            idle, self._idle = self._idle, {}
        for thread, inbox in idle.items():
            inbox.put(None)
            thread.join()

    def _serve(self, inbox: "queue.SimpleQueue[_Job | None]") -> None:
        while True:
            try:
                if not self._run(inbox.get(timeout=_IDLE_SECONDS), inbox):
                    return
            except queue.Empty:
                with self._lock:
                    if self._idle.pop(threading.current_thread(), None):
                        return

    def _run(self, job: _Job | None, inbox: "queue.SimpleQueue[_Job | None]") -> bool:
        if job is None:
            return False
        future, function, arguments = job
        report: Callable[[Any, Any], None]
        try:
            report, outcome = settle, function(*arguments)
        except BaseException as error:
            # These would end the event loop, or cannot be put into a future.
            fatal = not isinstance(error, Exception) or isinstance(error, StopIteration)
            report, outcome = fail, RuntimeError(repr(error)) if fatal else error
        with self._lock:
            stays = not self._closed
            if stays:
                self._idle[threading.current_thread()] = inbox
        with contextlib.suppress(RuntimeError):  # The event loop is closed.
            future.get_loop().call_soon_threadsafe(report, future, outcome)
        return stays
