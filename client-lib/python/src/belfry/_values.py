# SPDX-License-Identifier: Apache-2.0
"""Short reads, which are repeated while the topic is unavailable: single entries, all of a topic, their number, and
pages of history. Single entries that are asked for in one turn of the event loop share one call for each topic."""
import asyncio
import contextlib
import time
from collections.abc import Callable

from ._connection import Connection
from ._errors import BelfryError, closed_error
from ._history import Fetch
from ._message import Message
from ._pool import Pool
from ._positions import Position
from ._start import LastMatching
from ._tasks import Backoff, fail, settle

# A request stays within what any broker reads.
_KEYS_MAX, _KEY_BYTES_MAX = 1000, 32 << 10
# In seconds: while the nodes that have the topic cannot be reached. As long as a publish waits.
_PATIENCE = 10
_READS_MAX = 100


class _Asked:
    """Keys of one topic, and who waits for them."""

    def __init__(self) -> None:
        self.callers: list[tuple[str, asyncio.Future[Message | None]]] = []
        self.size = self.waiting = 0
        self.task: asyncio.Task[None] | None = None


class Values:
    def __init__(self, connection: Connection, pool: Pool) -> None:
        self._connection = connection
        self._pool = pool
        self._gathering: dict[str, _Asked] = {}
        self._reads = asyncio.Semaphore(_READS_MAX)

    async def get(self, topic: str, key: str) -> Message | None:
        asked = self._gathering.get(topic)
        if asked is None or len(asked.callers) >= _KEYS_MAX or asked.size >= _KEY_BYTES_MAX:
            asked = self._gathering[topic] = _Asked()
            asked.task = self._connection.tasks.spawn(self._answer(topic, asked))
        result: asyncio.Future[Message | None] = asyncio.get_running_loop().create_future()
        asked.callers.append((key, result))
        asked.size += len(key)
        asked.waiting += 1
        try:
            return await result
        finally:
            asked.waiting -= 1
            if not asked.waiting and asked.task is not None:
                self._stop_gathering(topic, asked)
                asked.task.cancel()

    async def all(self, topic: str) -> list[Message]:
        return list((await self._read(topic))[0].values())

    async def count(self, topic: str) -> int:
        return (await self._read(topic, count=True))[1] or 0

    async def page(self, topic: str, count: int, before: Position | None, keys: list[str] | None,
                   skip_damaged: bool) -> list[Message]:
        messages, _ = await self._patiently(lambda: Fetch(self._connection, self._pool, topic, LastMatching(count),
                                                          keys, skip_damaged=skip_damaged, before=before, whole=True))
        return messages

    async def _answer(self, topic: str, asked: _Asked) -> None:
        self._stop_gathering(topic, asked)
        error = closed_error()
        try:
            entries, _ = await self._read(topic, [key for key, _ in asked.callers])
            for key, result in asked.callers:
                settle(result, entries.get(key))
        except BelfryError as failure:
            error = failure
        finally:
            for _, result in asked.callers:
                fail(result, error)

    def _stop_gathering(self, topic: str, asked: _Asked) -> None:
        if self._gathering.get(topic) is asked:
            del self._gathering[topic]

    async def _read(self, topic: str, keys: list[str] | None = None,
                    count: bool = False) -> tuple[dict[str, Message], int | None]:
        messages, counted = await self._patiently(
            lambda: Fetch(self._connection, self._pool, topic, "state", keys=keys, count_values=count))
        return {message.key: message for message in messages}, counted

    async def _patiently(self, begin: Callable[[], Fetch]) -> tuple[list[Message], int | None]:
        deadline = time.monotonic() + _PATIENCE
        backoff = Backoff(0.02, 1)
        while True:
            messages: list[Message] = []
            counted = None
            fetch = begin()
            try:
                async with self._reads, contextlib.aclosing(fetch.batches()) as batches:
                    async for batch in batches:
                        messages += batch.messages
                        counted = counted if batch.values is None else batch.values
                return messages, counted
            except BelfryError as error:
                if not error.retryable or time.monotonic() > deadline:
                    raise
            await asyncio.sleep(backoff.next())
