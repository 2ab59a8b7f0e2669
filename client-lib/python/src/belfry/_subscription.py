# SPDX-License-Identifier: Apache-2.0
"""What the application has of a subscription."""
import asyncio
import time
from collections.abc import AsyncGenerator, Iterable

from ._arguments import check_keys
from ._errors import InvalidOption, closed_error
from ._events import Checkpoint, Item, Queued
from ._message import Message
from ._opening import Resource
from ._positions import Positions
from ._selected_keys import SelectedKeys
from ._steps import Steps
from ._subscriber import Subscriber
from ._tasks import TIME_SLICE, check_loop


class Subscription(Resource):
    """An asynchronous iterator over its messages, unless it has a handler. It lasts until `close` or the end of its
    `async with` block. Cancelling a wait for the next message loses nothing."""

    def __init__(self, subscriber: Subscriber) -> None:
        self._subscriber = subscriber
        self._queue = subscriber.queue
        # With a start: the item that the loop is at. It counts as handled when the loop asks for the next.
        self._current: Queued | None = None
        self._turn_ends = 0.0

    @property
    def closed(self) -> bool:
        return self._subscriber.closed

    @property
    def queued(self) -> int:
        """How many messages wait in this process."""
        return self._queue.messages

    @property
    def positions(self) -> Positions:
        """How far the handler, or the loop, has come. Empty without a start."""
        progress = self._subscriber.progress
        return Positions() if progress is None else progress.handled()

    async def add_keys(self, keys: Iterable[str]) -> None:
        """Once this has returned, messages that are published with the new keys arrive, too."""
        confirmed = self._keys().add(check_keys(keys))
        self._subscriber.connection.routes.change_keys(self._subscriber)
        await confirmed

    def remove_keys(self, keys: Iterable[str]) -> None:
        self._keys().remove(check_keys(keys))
        self._subscriber.connection.routes.change_keys(self._subscriber)

    async def close(self) -> None:
        """Drops the queued messages. A handler that is running continues."""
        self._current = None
        self._subscriber.end()

    _end = close

    def __aiter__(self) -> "Subscription":
        return self

    async def __anext__(self) -> Message:
        while True:
            # The usual case needs no further coroutine.
            quick = self._current is None and time.monotonic() < self._turn_ends
            item = quick and self._queue.pop() or await self._next_item()
            if self._subscriber.progress is not None:
                self._current = item
            if isinstance(item, Message):
                return item
            if started := self._subscriber.begin(item):
                await self._subscriber.finish(started)

    def items(self) -> AsyncGenerator[Item, None]:
        """Messages, and between them each Gap; with a start also Started, Attached, Complete and CaughtUp."""
        return Steps(self._next_of_items)

    async def _next_of_items(self) -> Item:
        while True:
            item = self._current = await self._next_item()
            if not isinstance(item, Checkpoint):
                return item

    async def _next_item(self) -> Queued:
        subscriber = self._subscriber
        if subscriber.handler is not None:
            raise InvalidOption("this subscription has a handler; omit the handler to iterate")
        if self._current is not None:
            subscriber.on_handled(self._current)
            self._current = None
        if time.monotonic() >= self._turn_ends:
            await asyncio.sleep(0)
            self._turn_ends = time.monotonic() + TIME_SLICE
        while (item := self._queue.pop()) is None:
            if subscriber.closed:
                raise subscriber.error or StopAsyncIteration
            if subscriber.waiter is not None:
                raise InvalidOption("another loop is already waiting for the next message of this subscription")
            check_loop(subscriber.connection.loop)
            subscriber.waiter = subscriber.connection.loop.create_future()
            try:
                await subscriber.waiter
            finally:
                subscriber.waiter = None
            self._turn_ends = time.monotonic() + TIME_SLICE
        return item

    def _keys(self) -> SelectedKeys:
        if self._subscriber.keys is None:
            raise InvalidOption("this subscription has no `keys`: it receives all messages")
        if self.closed:
            raise closed_error(f"the subscription to {self._subscriber.filter.text}")
        return self._subscriber.keys
