# SPDX-License-Identifier: Apache-2.0
"""An event loop in a greenlet. Where gevent has patched `threading`, a new thread is a greenlet of the same thread.

asyncio keeps the running loop for each thread, so all other greenlets would seem to run in the client's loop, and
Django would refuse their queries. And unlike a thread, a greenlet goes on running in a forked child."""
import asyncio
import contextlib
import os
import selectors
import sys
import threading
from collections.abc import Iterator
from typing import Any, NamedTuple


class _State(NamedTuple):
    """What asyncio keeps for each thread."""
    loop: asyncio.AbstractEventLoop | None
    generator_hooks: Any

    def swap_in(self) -> "_State":
        before = _State(asyncio._get_running_loop(), sys.get_asyncgen_hooks())
        asyncio._set_running_loop(self.loop)
        sys.set_asyncgen_hooks(*self.generator_hooks)
        return before


# For each greenlet with a loop: its own state while others run, and theirs while it runs.
_put_aside: dict[object, _State] = {}
# The greenlets at the root of the threads whose switches are traced.
_traced: set[object] = set()


def threads_are_greenlets() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def can_block() -> bool:
    """gevent runs signal handlers in its hub, which must not wait."""
    return not threads_are_greenlets() or sys.modules["greenlet"].getcurrent() is not sys.modules["gevent"].get_hub()


def new_event_loop() -> asyncio.AbstractEventLoop:
    if not threads_are_greenlets():
        return asyncio.new_event_loop()
    pid = os.getpid()

    class Selector(selectors.DefaultSelector):
        def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
            events = super().select(timeout)
            if os.getpid() != pid:  # It would take over the session of the parent.
                threading.Event().wait()
            return events
    return asyncio.SelectorEventLoop(Selector())


@contextlib.contextmanager
def loop_of_its_own() -> Iterator[None]:
    """An event loop that runs in this block is the running loop only for the calling greenlet."""
    if not threads_are_greenlets():
        yield
        return
    greenlet = sys.modules["greenlet"]
    own = root = greenlet.getcurrent()
    while root.parent is not None:
        root = root.parent
    if root not in _traced:
        _traced.add(root)
        greenlet.settrace(_tracer(greenlet.gettrace()))
    _put_aside[own] = _State(None, (None, None)).swap_in()
    try:
        yield
    finally:
        _put_aside.pop(own).swap_in()


def _tracer(earlier: Any) -> Any:
    def trace(event: str, origin_and_target: tuple[object, object]) -> None:
        for each in origin_and_target:
            if each in _put_aside:
                _put_aside[each] = _put_aside[each].swap_in()
        if earlier is not None:
            earlier(event, origin_and_target)
    return trace
