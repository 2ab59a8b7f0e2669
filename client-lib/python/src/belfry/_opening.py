# SPDX-License-Identifier: Apache-2.0
"""The result of a call that opens something: await it, or enter it with `async with`."""
import functools
from collections.abc import Callable, Coroutine, Generator
from types import TracebackType
from typing import Any, ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R", bound="Resource")


class Resource:
    """Ends with its `async with` block."""
    __slots__ = ()

    async def _end(self) -> None:
        raise NotImplementedError

    async def __aenter__(self: R) -> R:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        traceback: TracebackType | None) -> None:
        await self._end()


class Opening(Coroutine[Any, Any, R]):
    """A coroutine that is also an asynchronous context manager."""
    __slots__ = ("_work", "_resource")

    def __init__(self, work: Coroutine[Any, Any, R]) -> None:
        self._work = work

    def __await__(self) -> Generator[Any, None, R]:
        return self._work.__await__()

    def send(self, value: Any) -> Any:
        return self._work.send(value)

    def throw(self, *error: Any) -> Any:
        return self._work.throw(*error)

    def close(self) -> None:
        self._work.close()

    async def __aenter__(self) -> R:
        self._resource = await self._work
        return await self._resource.__aenter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        traceback: TracebackType | None) -> None:
        await self._resource.__aexit__(kind, error, traceback)


def opening(function: Callable[P, Coroutine[Any, Any, R]]) -> Callable[P, Opening[R]]:
    @functools.wraps(function)
    def call(*arguments: P.args, **options: P.kwargs) -> Opening[R]:
        return Opening(function(*arguments, **options))
    return call
