# SPDX-License-Identifier: Apache-2.0
"""Publishes that wait for their topic's leader (ADR 0039).

After an OWNER_AWAY, a topic's publishes queue here in order. The first is retried alone, and the others follow once it
is no longer rejected. Other topics are not held up.
"""
import math
import time
from dataclasses import dataclass, field
from typing import Generic, Protocol, TypeVar

from ._errors import PublishError
from ._tasks import Timers

_INTERVAL = 0.2
# A publish must have this much more time left than the last retry took to be rejected, so that it ends with a known
# result.
_MARGIN = 0.1
_TIME_MIN = _INTERVAL + _MARGIN


class Retry(Protocol):
    deadline: float
    first: int
    """The sequence with which it was last sent."""

    @property
    def cost(self) -> int: ...

    @property
    def is_cancelled(self) -> bool: ...


R = TypeVar("R", bound=Retry)
R_contra = TypeVar("R_contra", contravariant=True)


class Pipeline(Protocol[R_contra]):
    """The queue of all other publishes."""

    def last_sequence(self) -> int: ...

    def is_settled_through(self, sequence: int) -> bool: ...

    def resend(self, retry: R_contra) -> None: ...

    def drop(self, retry: R_contra, error: PublishError) -> None: ...


@dataclass
class _Topic(Generic[R]):
    error: PublishError
    sent_through: int
    """No later sequence is of this topic."""
    was_rejected: bool = True
    """Since the last retry."""
    retried_at: float | None = None
    rejected: list[R] = field(default_factory=list)
    queued: list[R] = field(default_factory=list)
    """These were published after all that is rejected or in flight."""


class PublishRetries(Generic[R]):
    def __init__(self, pipeline: Pipeline[R], bytes_max: int) -> None:
        self.topics: dict[str, _Topic[R]] = {}
        self._pipeline = pipeline
        self._room = bytes_max
        self._timers = Timers()

    def on_rejected(self, name: str, retry: R, error: PublishError) -> None:
        if not self.topics:
            self._timers.set("retry", _INTERVAL, self._advance)
        topic = self.topics.setdefault(name, _Topic(error, self._pipeline.last_sequence()))
        topic.was_rejected = True
        self._admit(retry, topic.rejected, error)

    def queue(self, name: str, retry: R) -> None:
        """For a new publish to one of its `topics`."""
        self._admit(retry, self.topics[name].queued, self.topics[name].error)

    def on_passed(self, name: str, sequence: int) -> None:
        """This publish may be stored, so a retry of an earlier one would be out of order."""
        if topic := self.topics.get(name):
            topic.rejected = [each for each in topic.rejected if each.first > sequence or self._drop(each, topic)]

    def close(self) -> None:
        self._timers.clear_all()
        while self.topics:
            self._expire(self.topics.popitem()[1], math.inf)

    def _advance(self) -> None:
        now = time.monotonic()
        for name, topic in list(self.topics.items()):
            self._expire(topic, now + _TIME_MIN)
            if not self._pipeline.is_settled_through(topic.sent_through):
                continue
            if topic.was_rejected and topic.retried_at is not None:
                self._expire(topic, now + (now - topic.retried_at) + _MARGIN)
            topic.retried_at = now
            due = sorted(topic.rejected, key=lambda retry: retry.first) + topic.queued
            if topic.was_rejected and due:
                due, topic.queued, topic.rejected = due[:1], due[1:], []
            else:
                self.topics.pop(name, None)
            for retry in due:
                self._room += retry.cost
                self._pipeline.resend(retry)
            topic.was_rejected, topic.sent_through = False, self._pipeline.last_sequence()
        if self.topics:
            self._timers.set("retry", _INTERVAL, self._advance)

    def _admit(self, retry: R, place: list[R], error: PublishError) -> None:
        if self._room > 0 and retry.deadline > time.monotonic() + _TIME_MIN:
            self._room -= retry.cost
            place.append(retry)
        else:
            self._pipeline.drop(retry, error)

    def _expire(self, topic: _Topic[R], until: float) -> None:
        for place in topic.rejected, topic.queued:
            place[:] = [each for each in place
                        if each.deadline > until and not each.is_cancelled or self._drop(each, topic)]

    def _drop(self, retry: R, topic: _Topic[R]) -> bool:
        self._room += retry.cost
        self._pipeline.drop(retry, topic.error)
        return False
