# SPDX-License-Identifier: Apache-2.0
"""The messages that wait for the channels of one process. The client's thread puts them in, and any event loop takes
them out. A channel takes memory only while it has messages or receivers."""
import asyncio
import fnmatch
import math
import re
import threading
import time
from collections import deque
from collections.abc import Iterable, Mapping

from ._notices import log
from ._tasks import call_from_thread, settle

# When it expires, its payload, and a future that is done when a receiver has taken it.
_Entry = tuple[float, bytes, "asyncio.Future[None] | None"]

# A channel that has been read within this many seconds may hold this many times its capacity. The broker delivers a
# burst faster than a healthy consumer takes it.
_READ_WITHIN, _BURST = 5, 100


def _settle_all(futures: "list[asyncio.Future[None]]") -> None:
    for future in futures:
        if not future.done():
            future.set_result(None)


class ChannelQueues:
    def __init__(self, expiry: float, capacity: int, channel_capacity: "Mapping[str | re.Pattern[str], int]") -> None:
        self.expiry = expiry
        self.read_at: dict[str, float] = {}
        """Of the channels that have been read lately."""
        self.unreadable = 0
        """How many messages receivers have skipped since the last sweep."""
        self._capacity = capacity
        self._capacities = [(re.compile(fnmatch.translate(name)) if isinstance(name, str) else name, count)
                            for name, count in channel_capacity.items()]
        self._least_capacity = min([capacity, *channel_capacity.values()])
        self._lock = threading.Lock()
        self._queues: dict[str, deque[_Entry]] = {}
        self._receivers: dict[str, list[asyncio.Future[None]]] = {}
        self._dropped = 0

    def put(self, channels: Iterable[str], payload: bytes, taken: "asyncio.Future[None] | None" = None) -> None:
        """A full channel drops its oldest messages."""
        now = time.monotonic()
        entry = now + self.expiry, payload, taken
        woken: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
        with self._lock:
            for channel in channels:
                queue = self._queues.get(channel)
                if queue is None:
                    queue = self._queues[channel] = deque()
                queue.append(entry)
                if channel in self._receivers:
                    self.read_at[channel] = now
                    for receiver in self._receivers.pop(channel):
                        woken.setdefault(receiver.get_loop(), []).append(receiver)
                elif len(queue) > self._least_capacity:
                    self._trim(channel, queue, now)
        for loop, receivers in woken.items():
            call_from_thread(loop, _settle_all, receivers)

    def take_back(self, channel: str) -> bool:
        """Drops what waits for a channel. Returns whether there was anything."""
        with self._lock:
            return self._queues.pop(channel, None) is not None

    async def get(self, channel: str) -> bytes:
        """Cancelling it loses no message."""
        while True:
            with self._lock:
                while queue := self._queues.get(channel):
                    expires, payload, taken = queue.popleft()
                    if not queue:
                        del self._queues[channel]
                    now = self.read_at[channel] = time.monotonic()
                    if taken is not None:
                        call_from_thread(taken.get_loop(), settle, taken, None)
                    if expires > now:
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

    def sweep(self, now: float) -> None:
        """Forgets the channels whose messages have all expired, and logs what was lost."""
        with self._lock:
            self._queues = {channel: queue for channel, queue in self._queues.items()
                            if queue[-1][0] > now or queue[-1][2] is not None}
            self.read_at = {channel: at for channel, at in self.read_at.items() if at > now - _READ_WITHIN}
            dropped, unreadable, self._dropped, self.unreadable = self._dropped, self.unreadable, 0, 0
        if dropped:
            log.warning("the channel layer has dropped %d messages of channels that were over capacity", dropped)
        if unreadable:
            log.warning("the channel layer has skipped %d messages that it cannot deserialize; a program other than a "
                        "channel layer may be publishing to its topics", unreadable)

    def _trim(self, channel: str, queue: deque[_Entry], now: float) -> None:
        room = next((count for pattern, count in self._capacities if pattern.match(channel)), self._capacity)
        if self.read_at.get(channel, -math.inf) > now - _READ_WITHIN:
            room *= _BURST
        while len(queue) > room:
            queue.popleft()
            self._dropped += 1
