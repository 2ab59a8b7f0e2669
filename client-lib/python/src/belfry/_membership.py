# SPDX-License-Identifier: Apache-2.0
"""The options of a worker, and what they are in a GroupRequest."""
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Literal

from . import _wire as wire
from ._arguments import Duration, check_callbacks, check_handler, check_integer, check_topic, milliseconds_of
from ._context import isolated
from ._errors import BelfryError, InvalidOption
from ._events import Gap
from ._filter import check_filter
from ._job import Job
from ._protobuf import Record
from ._start import CheckedStart

PREFETCH_MAX = 1000


class Membership:
    def __init__(self, group: str, filter: str, handler: Callable[[Job], object], *,
                 start: Literal["earliest", "now"] | datetime | timedelta = "earliest",
                 concurrency: int | None = None,
                 prefetch: int | None = None,
                 deadline: Duration | None = None,
                 max_attempts: int | None = None,
                 backoff: Duration | None = None,
                 dead_letter: str | None = None,
                 order_by_key: bool | None = None,
                 expire_after: Duration | Literal["never"] | None = None,
                 timeout: Duration | None = None,
                 on_gap: Callable[[Gap], object] | None = None,
                 on_end: Callable[[BelfryError], object] | None = None) -> None:
        if not isinstance(group, str) or not isinstance(filter, str):
            raise InvalidOption(f"group and filter: must be strings, not {group!r} and {filter!r}")
        if start not in ("earliest", "now") and not isinstance(start, (datetime, timedelta)):
            raise InvalidOption("start: a consumer group must start at 'earliest', 'now', a datetime or a timedelta")
        if order_by_key is not None and not isinstance(order_by_key, bool):
            raise InvalidOption(f"order_by_key: must be True or False, not {order_by_key!r}")
        if dead_letter is not None:
            check_topic(dead_letter)
        check_handler(handler)
        check_callbacks(on_gap=on_gap, on_end=on_end)
        self.group, self.filter, self.timeout = group, filter, timeout
        self.handler, self.on_gap, self.on_end = isolated(handler), isolated(on_gap), isolated(on_end)
        self.concurrency = None if concurrency is None else check_integer("concurrency", concurrency, 1, 1024)
        self.prefetch = None if prefetch is None else check_integer("prefetch", prefetch, 0, PREFETCH_MAX)
        self._start = CheckedStart(start, check_filter(filter))
        field = wire.GroupSettings
        self._settings = {
            field.deadline_ms: None if deadline is None else milliseconds_of("deadline", deadline),
            field.tries: None if max_attempts is None else check_integer("max_attempts", max_attempts, 0, 2**32 - 1),
            field.backoff_ms: None if backoff is None else milliseconds_of("backoff", backoff, zero=True),
            field.dead_letter: dead_letter,
            field.order_by_key: order_by_key,
            field.expire_after_ms: (None if expire_after is None else 0 if expire_after == "never"
                                    else milliseconds_of("expire_after", expire_after))}

    def record(self) -> Record:
        """The part of a GroupRequest that the options decide."""
        start = self._start.record()
        age = start[wire.Start.age_us]
        return {wire.GroupRequest.group: self.group, wire.GroupRequest.filter: self.filter,
                wire.GroupRequest.settings: self._settings,
                wire.GroupRequest.start: {wire.GroupStart.age_us: age} if age else {
                    wire.GroupStart.now: start.get(wire.Start.now),
                    wire.GroupStart.time_unix_us: start.get(wire.Start.time_unix_us)}}
