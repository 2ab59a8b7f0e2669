# SPDX-License-Identifier: Apache-2.0
"""The messages that wait for the channels of one process. The client's thread puts them in, and any event loop takes
them out. A channel takes memory only while it has messages or receivers."""
import asyncio
import contextlib
import fnmatch
import re
import threading
import time
from collections import deque
from collections.abc import Iterable, Mapping

from ._notices import log
from ._tasks import settle

# When it expires, its payload, and a future that is done when a receiver has taken it.
_Entry = tuple[float, bytes, "asyncio.Future[None] | None"]


def _settle_all(futures: "list[asyncio.Future[None]]") -> None:
    for future in futures:
        if not future.done():
            future.set_result(None)


class ChannelQueues:
    def __init__(self, expiry: float, capacity: int, channel_capacity: "Mapping[str | re.Pattern[str], int]") -> None:
        self.expiry = expiry
        self._capacity = capacity
        self._capacities = [(re.compile(fnmatch.translate(name)) if isinstance(name, str) else name, count)
                            for name, count in channel_capacity.items()]
        self._lock = threading.Lock()
        self._queues: dict[str, deque[_Entry]] = {}
        self._receivers: dict[str, list[asyncio.Future[None]]] = {}
        self._dropped = 0

    def put(self, channels: Iterable[str], payload: bytes, taken: "asyncio.Future[None] | None" = None) -> None:
        """A full channel drops its oldest message."""
        entry = time.monotonic() + self.expiry, payload, taken
        woken: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
        with self._lock:
            for channel in channels:
                queue = self._queues.get(channel)
                if queue is None:
                    queue = self._queues[channel] = deque((), self._capacity_of(channel))
                elif len(queue) == queue.maxlen:
                    self._dropped += 1
                queue.append(entry)
                for receiver in self._receivers.pop(channel, ()):
                    woken.setdefault(receiver.get_loop(), []).append(receiver)
        for loop, receivers in woken.items():
            with contextlib.suppress(RuntimeError):  # The event loop is closed.
                loop.call_soon_threadsafe(_settle_all, receivers)

    async def hand_over(self, channel: str, payload: bytes) -> None:
        """Returns when a receiver has taken the message."""
        taken = asyncio.get_running_loop().create_future()
        self.put([channel], payload, taken)
        await taken

    def has_receivers(self, channel: str) -> bool:
        return channel in self._receivers

    def pop(self, channel: str) -> bytes | None:
        with self._lock:
            return self._pop(channel)

    async def get(self, channel: str) -> bytes:
        """Cancelling it loses no message."""
        while True:
            with self._lock:
                if (payload := self._pop(channel)) is not None:
                    return payload
                woken = asyncio.get_running_loop().create_future()
                self._receivers.setdefault(channel, []).append(woken)
            try:
                await woken
            except asyncio.CancelledError:
                with self._lock:
                    others = [each for each in self._receivers.pop(channel, ()) if each is not woken]
                    if others:
                        self._receivers[channel] = others
                raise

    def drop_before(self, time: float) -> None:
        """Forgets the channels whose messages all expire before this time."""
        with self._lock:
            self._queues = {channel: queue for channel, queue in self._queues.items() if queue[-1][0] > time}
            dropped, self._dropped = self._dropped, 0
        if dropped:
            log.warning("the channel layer has dropped %d messages of channels that were over capacity", dropped)

    def _pop(self, channel: str) -> bytes | None:
        while queue := self._queues.get(channel):
            expires, payload, taken = queue.popleft()
            if not queue:
                del self._queues[channel]
            if expires > time.monotonic() and (taken is None or not taken.cancelled()):
                if taken is not None:
                    taken.get_loop().call_soon_threadsafe(settle, taken, None)
                return payload
        return None

    def _capacity_of(self, channel: str) -> int:
        for pattern, count in self._capacities:
            if pattern.match(channel):
                return count
        return self._capacity
