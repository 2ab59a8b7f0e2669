# SPDX-License-Identifier: Apache-2.0
"""An asynchronous generator that a cancelled wait does not end, as it would end one that is written with `yield`."""
from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Any, TypeVar

T = TypeVar("T")


class Steps(AsyncGenerator[T, None]):
    def __init__(self, step: Callable[[], Awaitable[T]], close: Callable[[], Awaitable[None]] | None = None) -> None:
        """`step` returns the next item, or raises StopAsyncIteration."""
        self._step, self._close = step, close
        self._closed = False

    async def __anext__(self) -> T:
        if self._closed:
            raise StopAsyncIteration
        return await self._step()

    async def asend(self, _: None) -> T:
        return await self.__anext__()

    async def athrow(self, error: Any, value: Any = None, traceback: Any = None) -> T:
        await self.aclose()
        raise value if isinstance(value, BaseException) else error

    async def aclose(self) -> None:
        self._closed = True
        if self._close is not None:
            await self._close()
