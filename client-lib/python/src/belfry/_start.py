# SPDX-License-Identifier: Apache-2.0
"""Where a subscription begins in replay topics, as the application writes it and as the broker reads it."""
import time
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Literal

from . import _wire as wire
from ._arguments import check_integer, seconds_of
from ._errors import InvalidOption
from ._filter import CheckedFilter
from ._positions import Position, Positions, position_of_id
from ._protobuf import Id, Record


@dataclass(frozen=True)
class Last:
    """Starts with the last `count` messages of each topic."""
    count: int


@dataclass(frozen=True)
class Offset:
    """Starts with the message at this offset of a single topic."""
    offset: int


@dataclass(frozen=True)
class After:
    """Starts after the message with this `id` of a single topic."""
    id: str


Start = Literal["now", "earliest", "state"] | Last | Offset | After | datetime | timedelta | Positions
"""A datetime or a timedelta starts with the first message at that time, or that long ago."""

_NAMED = {"now": wire.Start.now, "earliest": wire.Start.earliest, "state": wire.Start.state}


class CheckedStart:
    def __init__(self, start: Start, wanted: CheckedFilter) -> None:
        self.positions = Positions()
        self._since: float | None = None
        if isinstance(start, (Offset, After)) and not wanted.literal:
            raise InvalidOption(f"start: {start!r} needs a single topic, and {wanted.text} is a pattern")
        if isinstance(start, After):
            epoch, offset = position_of_id("start", start.id)
            start = Positions({wanted.text: Position(epoch, offset + 1)}, others_from_earliest=True)
        # The field of belfry.v1.Start that is set, and its value.
        self.kind: int
        self._value: int | Record
        if isinstance(start, str) and start in _NAMED:
            self.kind, self._value = _NAMED[start], 1
        elif isinstance(start, Last):
            self.kind, self._value = wire.Start.last_n, check_integer("start: Last", start.count)
        elif isinstance(start, Offset):
            self.kind, self._value = wire.Start.offset, check_integer("start: Offset", start.offset)
        elif isinstance(start, datetime):
            self.kind, self._value = wire.Start.time_unix_us, max(0, round(start.timestamp() * 1e6))
        elif isinstance(start, timedelta):
            age = min(seconds_of("start", start, zero=True), time.time())
            self.kind, self._value = wire.Start.time_unix_us, max(0, round((time.time() - age) * 1e6))
            self._since = time.monotonic() - age
        elif isinstance(start, Positions):
            self.positions = Positions.from_json(start.to_json())
            self.kind, self._value = wire.Start.resume, resume_of(self.positions)
        else:
            raise InvalidOption(f"start: {start!r} is unknown; use 'now', 'earliest', 'state', Last, Offset, After, "
                                "a datetime, a timedelta or Positions")

    def record(self) -> Record:
        """A belfry.v1.Start, as of now."""
        age = None if self._since is None else max(1, round((time.monotonic() - self._since) * 1e6))
        return {self.kind: self._value, wire.Start.age_us: age}


def resume_of(positions: Positions) -> Record:
    """A belfry.v1.Resume."""
    return {
        wire.Resume.topics: [
            {wire.TopicPosition.topic: topic,
             wire.TopicPosition.next: {wire.Position.epoch: Id(epoch), wire.Position.offset: offset}}
            for topic, (epoch, offset) in positions.topics.items()],
        wire.Resume.others_from_earliest: positions.others_from_earliest,
        wire.Resume.others_after: [{wire.StorePosition.store: Id(store), wire.StorePosition.sequence: sequence}
                                   for store, sequence in positions.after.items()],
        wire.Resume.state: positions.state,
    }
