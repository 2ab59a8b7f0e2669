# SPDX-License-Identifier: Apache-2.0
"""Saves how far named subscriptions have come: once a second while there is news, and when they end."""
import asyncio
import json

from ._connection import Connection
from ._errors import BelfryError, InvalidOption, describe
from ._position_store import PositionStore
from ._positions import Positions
from ._publishes import STORED, tail_of
from ._subscriber import Subscriber
from ._tasks import Timers
from ._values import Values

_INTERVAL = 1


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
    def __init__(self, store: PositionStore, connection: Connection) -> None:
        self._store = store
        self._connection = connection
        self._named: dict[str, Subscriber] = {}
        self._timers = Timers()
        self._saving = asyncio.Lock()
        self._failing = False

    async def load(self, name: str) -> Positions | None:
        self._check_free(name)
        if name in self._named:
            await self.save_all()
        try:
            positions = await self._connection.threads.call(self._store.load, name)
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

    async def save_all(self) -> None:
        async with self._saving:
            for name, subscriber in list(self._named.items()):
                if await self._save(name, subscriber) and self._named.get(name) is subscriber:
                    del self._named[name]
        self._plan()

    def close(self) -> None:
        self._named.clear()
        self._timers.clear_all()

    def _check_free(self, name: str) -> None:
        if name in self._named and not self._named[name].closed:
            raise InvalidOption(f"name: another subscription of this client is named {name}")

    def _plan(self) -> None:
        if self._named and "save" not in self._timers:
            self._timers.set("save", _INTERVAL, lambda: self._connection.tasks.spawn(self.save_all()))

    async def _save(self, name: str, subscriber: Subscriber) -> bool:
        """Returns whether these were its last positions."""
        progress = subscriber.progress
        assert progress is not None
        last = subscriber.closed and subscriber.runner is None and not subscriber.queue.messages
        if not progress.changed:
            return last
        progress.changed = saved = False
        try:
            await self._connection.threads.call(self._store.save, name, progress.handled())
            saved = True
        except Exception as error:
            if not self._failing:
                self._connection.notices.report(BelfryError(
                    "POSITION_STORE", f"the positions of {name} cannot be saved, retrying: {describe(error)}",
                    cause=error))
        finally:
            progress.changed |= not saved
        self._failing = not saved
        return saved and last
