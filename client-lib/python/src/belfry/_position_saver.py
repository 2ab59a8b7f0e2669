# SPDX-License-Identifier: Apache-2.0
"""Saves how far named subscriptions have come: once a second while there is news, and when they end."""
import asyncio
import json
import time
from collections.abc import Callable, Iterable
from typing import Any

from ._connection import Connection
from ._errors import BelfryError, InvalidOption, describe
from ._position_store import PositionStore
from ._positions import Positions
from ._publishes import STORED, tail_of
from ._subscriber import Subscriber
from ._tasks import Timers, is_done_within, may_go_unawaited, settle
from ._values import Values

# In seconds: between saves, and how long a call of the store may take before it counts as hung.
_INTERVAL, _STUCK = 1, 15
# In seconds: however soon the client closes, a save that is younger does not count as hung.
_STUCK_MIN = 1
# Each hung save may occupy a thread that handlers need.
_HUNG_MAX = 8


class TopicPositions:
    """Stores each name as a key of a key-value topic."""

    def __init__(self, topic: str, connection: Connection, values: Values) -> None:
        self._topic, self._connection, self._values = topic, connection, values

    async def load(self, name: str) -> Positions | None:
        entry = await self._values.get(self._topic, name)
        return None if entry is None else Positions.from_json(entry.json())

    async def save(self, name: str, positions: Positions) -> None:
        await self._connection.publishes.add(self._topic, json.dumps(positions.to_json()).encode(), STORED,
                                             tail_of(STORED, name, {"belfry-if": "any"}))


class PositionSaver:
    """Saves one name at a time, because a store may not expect concurrent saves. Only a hung save is passed over."""

    def __init__(self, store: PositionStore, connection: Connection) -> None:
        self._store = store
        self._connection = connection
        self._named: dict[str, Subscriber] = {}
        self._timers = Timers()
        self._saving = asyncio.Lock()
        self._failing: set[str] = set()
        self._saves: dict[str, asyncio.Task[None]] = {}
        self._unsaved: list[str] = []
        # When the client began to close, and when it gives up.
        self._closing: asyncio.Future[tuple[float, float]] = asyncio.get_running_loop().create_future()

    async def load(self, name: str) -> Positions | None:
        self._check_free(name)
        if name in self._named:
            await self._save_and_wait([name])
        try:
            positions = await self._call(self._store.load, name)
            if positions is not None and not isinstance(positions, Positions):
                raise TypeError(f"load returned a {type(positions).__name__}, not Positions or None")
        except Exception as error:
            raise BelfryError("POSITION_STORE", f"the positions of {name} cannot be read: {describe(error)}",
                              advise=True, cause=error)
        self._check_free(name)
        return positions

    def add(self, name: str, subscriber: Subscriber) -> None:
        self._named[name] = subscriber
        self._plan()

    def begin_close(self, deadline: float) -> None:
        settle(self._closing, (time.monotonic(), deadline))

    async def save_all(self) -> None:
        await self._save_and_wait(self._named)

    async def _save_and_wait(self, names: Iterable[str]) -> None:
        """After a hung save has returned, saves what has changed since it began."""
        while names := await self._save_some(names):
            if all(name in self._saves for name in names):
                await asyncio.wait([self._saves[name] for name in names], return_when=asyncio.FIRST_COMPLETED)

    async def _save_some(self, names: Iterable[str]) -> list[str]:
        """Returns the names whose saves hang."""
        hung = []
        async with self._saving:
            for name in list(names):
                if name in self._saves or not await self._save_unless_hung(name):
                    hung.append(name)
        self._plan()
        return hung

    async def _save_unless_hung(self, name: str) -> bool:
        subscriber = self._named.get(name)
        if subscriber is None or not (subscriber.closed or subscriber.progress and subscriber.progress.changed):
            return True
        if len(self._saves) >= _HUNG_MAX:
            self._connection.notices.report(BelfryError(
                "POSITION_STORE", f"the saves of {', '.join(self._saves)} hang, and all other saves wait"))
            await asyncio.wait(self._saves.values(), return_when=asyncio.FIRST_COMPLETED)
        self._saves[name] = self._connection.tasks.spawn(self._save_and_forget(name, subscriber))
        return await self._is_done_in_time(self._saves[name])

    async def _is_done_in_time(self, save: "asyncio.Task[None]") -> bool:
        """While the client closes, a save leaves half of the remaining time to the other names."""
        began = time.monotonic()
        either: list[asyncio.Future[Any]] = [save, self._closing]
        await asyncio.wait(either, timeout=_STUCK, return_when=asyncio.FIRST_COMPLETED)
        if not self._closing.done():
            return save.done()
        closing_since, deadline = self._closing.result()
        halfway = (max(began, closing_since) + deadline) / 2
        return await is_done_within(min(max(halfway, began + _STUCK_MIN), began + _STUCK) - time.monotonic(), save)

    async def _save_and_forget(self, name: str, subscriber: Subscriber) -> None:
        try:
            if await self._save(name, subscriber) and self._named.get(name) is subscriber:
                del self._named[name]
        finally:
            self._saves.pop(name, None)

    def close(self) -> None:
        self._unsaved += [name for name, subscriber in self._named.items()
                          if name in self._saves or subscriber.progress and subscriber.progress.changed]
        self._named.clear()
        self._saves.clear()
        self._timers.clear_all()

    def report_unsaved(self) -> None:
        """After `close`, and after the client has cancelled its handlers, which would cancel `on_notice` too."""
        if self._unsaved:
            self._connection.notices.report(BelfryError(
                "POSITION_STORE", f"the client closed before the positions of {', '.join(self._unsaved)} were saved; "
                "the next run continues from the last save, or from `start` if there was none"))

    def _check_free(self, name: str) -> None:
        if name in self._named and not self._named[name].closed:
            raise InvalidOption(f"name: another subscription of this client is named {name}")

    def _plan(self) -> None:
        if self._named and "save" not in self._timers:
            self._timers.set("save", _INTERVAL, lambda: self._connection.tasks.spawn(self._save_some(self._named)))

    async def _save(self, name: str, subscriber: Subscriber) -> bool:
        """Returns whether these were its last positions."""
        progress = subscriber.progress
        assert progress is not None
        last = subscriber.closed and subscriber.runner is None and not subscriber.queue.messages
        if not progress.changed:
            return last
        progress.changed = saved = False
        try:
            await self._call(self._store.save, name, progress.handled())
            saved = True
        except Exception as error:
            if name not in self._failing:
                self._connection.notices.report(BelfryError(
                    "POSITION_STORE", f"the positions of {name} cannot be saved, retrying: {describe(error)}",
                    cause=error))
        finally:
            progress.changed |= not saved
        (self._failing.discard if saved else self._failing.add)(name)
        return saved and last

    async def _call(self, method: Callable[..., Any], name: str, *arguments: Any) -> Any:
        """In a task of its own, so that a CancelledError from the store is a failure like any other. A call that hangs
        is not given up, because it could overwrite the positions of a later call."""
        call = may_go_unawaited(self._connection.tasks.spawn(self._connection.threads.call(method, name, *arguments)))
        try:
            if not await is_done_within(_STUCK, call):
                self._connection.notices.report(BelfryError(
                    "POSITION_STORE", f"the position store has not answered for {name} in {_STUCK} s; still waiting"))
                await asyncio.wait([call])
            if call.cancelled():
                raise RuntimeError("the store's call was cancelled")
            return call.result()
        finally:
            call.cancel()
