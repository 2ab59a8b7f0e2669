# SPDX-License-Identifier: Apache-2.0
"""A map that follows the entries of key-value topics.

    Attached   the topic's entries come, for the first time or again      all that the map has may be gone
    message    an entry, or a change                                      is there; an empty message removes its key
    Complete   all entries have come                                      what has not come again is gone

Until the first snapshot of all topics is complete, a new session begins it again."""
import asyncio
import math
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass, field
from inspect import isawaitable
from typing import Literal

from ._arguments import Key, check_key
from ._connection import Connection
from ._context import isolated
from ._errors import BelfryError, closed_error
from ._events import Attached, Complete, Started
from ._filter import CheckedFilter
from ._message import Message
from ._opening import Resource
from ._subscriber import Subscriber, ignore
from ._tasks import fail, settle
from ._wait_limit import WaitLimit


@dataclass(frozen=True)
class Change:
    topic: str
    key: str
    message: Message | None
    """None if the key was removed."""
    previous: Message | None
    """None if the key had no value."""
    removal: Message | None = field(default=None, repr=False)
    """The tombstone that removed the key, unless the mirror has missed it."""


@dataclass(frozen=True)
class MemberEvent:
    type: Literal["joined", "updated", "left"]
    topic: str
    member: str
    message: Message
    """Has the member's data; for "left", its last data."""
    cause: Literal["left", "gone"] | None = None
    """Of "left". gone: the last client that had the member has lost its connection for good."""


def member_events(handler: Callable[[MemberEvent], object]) -> Callable[[Change], object]:
    def on_change(change: Change) -> object:
        message, previous = change.message, change.previous
        if message is None:
            assert previous is not None
            gone = change.removal is not None and change.removal.headers.get("belfry-removed") == "gone"
            return handler(MemberEvent("left", change.topic, change.key, previous, "gone" if gone else "left"))
        # An entry also changes when a second client joins with the member, or one of several leaves.
        if previous is not None and previous.payload == message.payload:
            return None
        return handler(MemberEvent("joined" if previous is None else "updated", change.topic, change.key, message))
    return on_change


class Mirror(Resource):
    """The current entries of one topic, or of all that match a filter. After `close` they stay as they were then. Any
    thread may read them."""

    def __init__(self, connection: Connection, wanted: CheckedFilter, on_change: Callable[[Change], object] | None,
                 on_end: Callable[[BelfryError], object] | None) -> None:
        self._notices = connection.notices
        self._on_change = isolated(on_change)
        self._topics: dict[str, dict[str, Message]] = {}
        self._size = 0
        # Topics whose entries are coming, with the keys that have not come again.
        self._missing: dict[str, set[str]] = {}
        # Of the first snapshot: how many topics it has, those that are complete, and the topics of a snapshot that was
        # broken off which it has not named yet.
        self._loading: float | None = math.inf
        self._loaded: set[str] = set()
        self._earlier: set[str] = set()
        self._complete: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._subscriber = Subscriber(connection, wanted, self._on_message, start="state", on_gap=ignore,
                                      on_event=self._on_event, on_end=on_end)
        self._subscriber.on_closed.append(lambda error: fail(self._complete, error or closed_error("the mirror")))
        self._need_snapshot(True)

    @property
    def closed(self) -> bool:
        return self._subscriber.closed

    def get(self, topic: str, key: Key = "") -> Message | None:
        return self._topics.get(topic, {}).get(check_key(key))

    def values(self, topic: str | None = None) -> list[Message]:
        """Of this topic, or of all."""
        topics = list(self._topics.values()) if topic is None else [self._topics.get(topic, {})]
        return [message for entries in topics for message in list(entries.values())]

    def __len__(self) -> int:
        return self._size

    def __iter__(self) -> Iterator[Message]:
        return iter(self.values())

    def __contains__(self, topic_and_key: tuple[str, Key]) -> bool:
        return self.get(*topic_and_key) is not None

    async def close(self) -> None:
        self._subscriber.end()

    _end = close

    async def _load(self, limit: WaitLimit) -> None:
        try:
            await limit.wait(self._complete)
        except BaseException:
            self._subscriber.end()
            raise

    def _need_snapshot(self, needed: bool) -> None:
        assert self._subscriber.progress is not None
        self._subscriber.progress.needs_snapshot = needed

    def _on_event(self, event: Started | Attached | Complete) -> object:
        gone: list[Change] = []
        if isinstance(event, Started):
            self._missing.clear()
            if self._loading is not None:
                self._loading, self._loaded, self._earlier = event.topics_with_values, set(), set(self._topics)
            if event.verdict == "reset" and not event.topics_with_values and self._subscriber.filter.literal:
                gone = self._remove(self._subscriber.filter.text)  # The topic was deleted.
        elif isinstance(event, Attached):
            self._earlier.discard(event.topic)
            if event.head == 0:  # No entries come of a new log without messages, or of one that is gone.
                if self._missing.pop(event.topic, None) is not None and self._loading is not None:
                    self._loaded.add(event.topic)
                gone = self._remove(event.topic)
            elif event.verdict != "resumed":
                self._missing[event.topic] = set(self._topics.get(event.topic, ()))
        else:
            if self._loading is not None and (event.next is not None or event.topic in self._missing):
                self._loaded.add(event.topic)
            missing = self._missing.pop(event.topic, ())
            gone = self._remove(event.topic, None if event.next is None else missing)
        # Topics that are new since the beginning are complete, too, and may be so before others.
        if self._loading is not None and len(self._loaded) >= self._loading and not self._missing:
            gone += [change for topic in self._earlier for change in self._remove(topic)]
            self._loading, self._loaded, self._earlier = None, set(), set()
            self._need_snapshot(False)
            settle(self._complete, None)
        return self._tell(iter(gone))

    def _on_message(self, message: Message) -> object:
        if message.position is None:  # A live topic has no entries.
            return None
        topic, key = message.topic, message.key
        if topic in self._missing:
            self._missing[topic].discard(key)
        if not message.payload:
            return self._tell(iter(self._remove(topic, [key], message)))
        entries = self._topics.setdefault(topic, {})
        previous = entries.get(key)
        if previous is not None and previous.position == message.position:
            return None
        entries[key] = message
        self._size += previous is None
        return self._on_change and self._on_change(Change(topic, key, message, previous))

    def _remove(self, topic: str, keys: Iterable[str] | None = None, removal: Message | None = None) -> list[Change]:
        entries = self._topics.get(topic, {})
        changes = [Change(topic, key, None, entries.pop(key), removal)
                   for key in (list(entries) if keys is None else keys) if key in entries]
        self._size -= len(changes)
        if not entries:
            self._topics.pop(topic, None)
        return changes

    def _tell(self, changes: Iterator[Change]) -> Awaitable[None] | None:
        """Returns what is to be awaited, once the callback has returned something to await."""
        async def finish(started: Awaitable[object] | None) -> None:
            while started is not None:
                await self._subscriber.finish(started)
                started = self._tell_until_awaitable(changes)
        started = self._tell_until_awaitable(changes)
        return None if started is None else finish(started)

    def _tell_until_awaitable(self, changes: Iterator[Change]) -> Awaitable[object] | None:
        for change in changes:
            try:
                if self._on_change is not None and isawaitable(result := self._on_change(change)):
                    return result
            except Exception as error:
                self._notices.threw(f"a handler of {self._subscriber.filter.text}", error)
        return None
