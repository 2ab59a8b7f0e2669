# SPDX-License-Identifier: Apache-2.0
"""Gives each call of a handler its own copy of the context variables, as if it were a task of its own."""
import contextvars
from collections.abc import Callable, Coroutine, Generator
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., object] | None)


class _InContext(Coroutine[Any, Any, Any]):
    """Runs each step of a coroutine in a context. A task for each message would cost two turns of the event loop."""
    __slots__ = ("_context", "_steps")

    def __init__(self, context: contextvars.Context, steps: Coroutine[Any, Any, Any]) -> None:
        self._context, self._steps = context, steps

    def __await__(self) -> Generator[Any, None, Any]:
        return self  # type: ignore[return-value]

    def __next__(self) -> Any:
        return self._context.run(self._steps.send, None)

    def send(self, value: Any) -> Any:
        return self._context.run(self._steps.send, value)

    def throw(self, *error: Any) -> Any:
        return self._context.run(self._steps.throw, *error)

    def close(self) -> None:
        self._context.run(self._steps.close)


def continued_in(context: contextvars.Context, result: object) -> object:
    """What a handler has returned in `context`. A coroutine keeps running there."""
    return _InContext(context, result) if isinstance(result, Coroutine) else result


def isolated(handler: F) -> F:
    """Each call begins with the context variables that are set now."""
    if handler is None:
        return handler
    function, origin = cast(Callable[..., object], handler), contextvars.copy_context()

    def call(*arguments: Any) -> object:
        context = origin.copy()
        return continued_in(context, context.run(function, *arguments))
    return cast(F, call)
