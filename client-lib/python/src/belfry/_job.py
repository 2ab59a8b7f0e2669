# SPDX-License-Identifier: Apache-2.0
"""One delivery of a message to a worker, and its deadline."""
import time
from collections.abc import Callable

from . import _wire as wire
from ._arguments import Duration, seconds_of
from ._message import Message
from ._positions import Position
from ._protobuf import Fields

_EXTENSION_MAX = 86_400


class Job(Message):
    """A message of a consumer group. Any thread may use it."""
    __slots__ = ("_attempt", "_receipt", "_deadline", "_group_deadline", "_extended", "_on_extended", "_sent",
                 "_voided")

    def __init__(self, delivery: Fields, deadline: float, group_deadline: float,
                 on_extended: Callable[["Job"], None]) -> None:
        field = wire.GroupDelivery
        encoded = delivery.data(field.message)
        fields = self._decoded = Fields(encoded)
        super().__init__(fields.text(wire.Message.topic), fields.data(wire.Message.payload), encoded)
        if delivery.has(field.epoch):
            self.position = Position(delivery.id(field.epoch), delivery.number(field.offset))
        self._attempt = delivery.number(field.tries)
        self._receipt = delivery.number(field.id)
        self._deadline, self._group_deadline = deadline, group_deadline
        self._extended, self._on_extended = False, on_extended
        self._sent, self._voided = deadline - group_deadline, False

    @property
    def attempt(self) -> int:
        """The delivery attempt, starting at 1."""
        return self._attempt

    @property
    def expired(self) -> bool:
        """The deadline has passed or the group has voided the attempt, so another worker may have the message."""
        return self._voided or time.monotonic() >= self._deadline

    def extend_deadline(self, duration: Duration | None = None) -> None:
        """Sets the deadline to `duration` from now: by default the group's deadline, and at most 1 day. It has no
        effect once the deadline has passed."""
        seconds = self._group_deadline if duration is None else min(seconds_of("duration", duration), _EXTENSION_MAX)
        if not self.expired:
            self._deadline, self._extended = time.monotonic() + seconds, True
            self._on_extended(self)
