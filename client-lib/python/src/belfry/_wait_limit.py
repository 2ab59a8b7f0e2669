# SPDX-License-Identifier: Apache-2.0
"""The `timeout` of a call that has no timer of its own."""
import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ._arguments import Duration, limit_of
from ._errors import BelfryError, timed_out
from ._tasks import is_done_within

T = TypeVar("T")


class WaitLimit:
    def __init__(self, what: str, timeout: Duration | None,
                 obstacle: Callable[[], BelfryError | None] = lambda: None) -> None:
        """`what`: the name of the call. `obstacle`: why it is still waiting, if that is known."""
        self._what, self._obstacle = what, obstacle
        self._seconds = limit_of("timeout", timeout)
        self._deadline = time.monotonic() + self._seconds

    async def wait(self, work: Awaitable[T]) -> T:
        """Cancels the work at the deadline. All waits share the timeout."""
        if self._seconds == math.inf:
            return await work
        task = asyncio.ensure_future(work)
        try:
            if not await is_done_within(self._deadline - time.monotonic(), task):
                task.cancel()
                await asyncio.wait([task])
            if task.cancelled():
                raise timed_out(f"{self._what} did not finish within {self._seconds:g} s", self._obstacle())
            return task.result()
        finally:
            task.cancel()

    async def read(self, read: Callable[[], Awaitable[T]]) -> T:
        """`read` retries for a time of its own. With a timeout, it is repeated until then."""
        async def repeat() -> T:
            while True:
                try:
                    return await read()
                except BelfryError as error:
                    if not error.retryable or self._seconds == math.inf:
                        raise
        return await self.wait(repeat())
