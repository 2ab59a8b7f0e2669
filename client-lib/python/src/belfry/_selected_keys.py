# SPDX-License-Identifier: Apache-2.0
"""The keys whose messages a subscription receives, and the changes that the broker has not confirmed yet."""
import asyncio
from collections import deque

from . import _wire as wire
from ._protobuf import Record
from ._tasks import fail, settle


class SelectedKeys:
    def __init__(self, keys: list[str]) -> None:
        self.wanted = set(keys)
        self._more: set[str] = set()
        self._fewer: set[str] = set()
        # Callers whose change goes into the next frame, and those of each frame that has no answer yet.
        self._next: list[asyncio.Future[None]] = []
        self._asked: deque[list[asyncio.Future[None]]] = deque()

    @property
    def unanswered(self) -> bool:
        return bool(self._asked)

    @property
    def changed(self) -> bool:
        """There are changes to send."""
        return bool(self._more or self._fewer or self._next)

    def add(self, keys: list[str]) -> "asyncio.Future[None]":
        """Done when the broker has confirmed the keys."""
        new = set(keys) - self.wanted
        self.wanted |= new
        self._more |= new
        self._fewer -= new
        confirmed = asyncio.get_running_loop().create_future()
        # Another caller may be adding the same keys.
        if self._more or self._asked:
            self._next.append(confirmed)
        else:
            confirmed.set_result(None)
        return confirmed

    def remove(self, keys: list[str]) -> None:
        gone = self.wanted.intersection(keys)
        self.wanted -= gone
        self._more -= gone
        self._fewer |= gone

    def all(self) -> Record:
        """For the first Subscribe. Without any key, the broker would send all messages."""
        return {wire.Subscribe.keys: list(self.wanted) or [""]}

    def on_all_sent(self) -> None:
        self._more.clear()
        self._fewer.clear()
        self._ask()

    def take_changes(self, room: int) -> Record:
        """For a later Subscribe: as many changes as fit into about `room` bytes."""
        changes: dict[int, list[str]] = {wire.Subscribe.without_keys: [], wire.Subscribe.keys: []}
        for keys, taken in zip((self._fewer, self._more), changes.values()):
            while keys and room > 0:
                taken.append(keys.pop())
                room -= 4 + 4 * len(taken[-1])
        if self._more or self._fewer:
            self._asked.append([])
        else:
            self._ask()
        return changes

    def on_answer(self) -> None:
        for caller in self._asked.popleft() if self._asked else ():
            settle(caller, None)

    def release(self, error: Exception | None = None) -> None:
        """The subscription has ended with `error`, or will be made again from its position with all keys."""
        self._ask()
        while self._asked:
            for caller in self._asked.popleft():
                if error is None:
                    settle(caller, None)
                else:
                    fail(caller, error)

    def _ask(self) -> None:
        self._asked.append(self._next)
        self._next = []
