# SPDX-License-Identifier: Apache-2.0
"""What a subscription reports beside messages."""
from dataclasses import dataclass, replace
from typing import Literal

from . import _wire as wire
from ._message import Message
from ._positions import NO_EPOCH, Position
from ._protobuf import Fields

GapCause = Literal["overflow", "reconnect", "peer-link", "retention", "memory", "topic-reset", "damaged",
                   "local-overflow", "unknown"]
"""unknown: a newer broker has reported a cause that this library does not know."""
Verdict = Literal["new", "resumed", "gapped", "reset"]
"""gapped: retention has removed what was next. reset: the log was replaced, and is read from its start."""

_CAUSES: dict[int, GapCause] = {0: "overflow", 1: "reconnect", 2: "peer-link", 3: "retention", 4: "memory",
                                5: "topic-reset", 6: "damaged"}
_VERDICTS: dict[int, Verdict] = {1: "resumed", 2: "gapped", 3: "reset"}
GAP_TOPICS_MAX = 64


@dataclass(frozen=True)
class TopicGap:
    topic: str
    count: int
    epoch: str = NO_EPOCH
    from_offset: int = 0
    to_offset: int = 0
    """Exclusive."""


@dataclass(frozen=True)
class Gap:
    """Messages were lost here, between the previous message and the next."""
    cause: GapCause
    count: int | None = None
    """None if nobody knows."""
    topics: tuple[TopicGap, ...] = ()
    """Empty if there are too many, or nobody knows."""


@dataclass(frozen=True)
class Started:
    """A subscription with a start begins, or begins again after a lost session."""
    verdict: Verdict
    topics_with_values: int
    """With start="state": how many topics begin with a snapshot."""


@dataclass(frozen=True)
class Attached:
    """The first message of this topic follows. Its log has the offsets from `floor` to `head`, exclusive. If the
    log is gone and there is no other, the verdict is "reset" and the epoch of `next` is "0"."""
    topic: str
    verdict: Verdict
    next: Position
    floor: int
    head: int


@dataclass(frozen=True)
class Complete:
    """With start="state": the snapshot of this topic is complete."""
    topic: str
    next: Position | None
    """None if the log was deleted, and its entries with it."""


@dataclass(frozen=True)
class CaughtUp:
    """All messages that were stored when the subscription began have come."""


@dataclass
class Checkpoint:
    """From here on, positions have `as_of` instead of these topics, which are empty or deleted. The application never
    sees it."""
    as_of: dict[str, int]
    forgotten: set[str]


Item = Message | Gap | Started | Attached | Complete | CaughtUp
Event = Gap | Started | Attached | Complete | CaughtUp | Checkpoint
Queued = Message | Event


def verdict_of(number: int) -> Verdict:
    return _VERDICTS.get(number, "new")


def gap_from(gap: Fields) -> Gap:
    """Of a belfry.v1.Gap."""
    return Gap(_CAUSES.get(gap.number(wire.Gap.cause), "unknown"),
               gap.number(wire.Gap.count) if gap.flag(wire.Gap.count_known) else None,
               tuple(TopicGap(each.text(wire.TopicGap.topic), each.number(wire.TopicGap.count),
                              each.id(wire.TopicGap.epoch), each.number(wire.TopicGap.from_offset),
                              each.number(wire.TopicGap.to_offset)) for each in gap.messages(wire.Gap.topics)))


def merge_gaps(first: Gap, second: Gap) -> Gap:
    """One gap that says what both say."""
    topics = {(each.topic, each.epoch): each for each in first.topics}
    for each in second.topics:
        if same := topics.get((each.topic, each.epoch)):
            each = replace(same, count=same.count + each.count, from_offset=min(same.from_offset, each.from_offset),
                           to_offset=max(same.to_offset, each.to_offset))
        topics[each.topic, each.epoch] = each
    listed = first.topics and second.topics and len(topics) <= GAP_TOPICS_MAX
    return Gap(first.cause, None if first.count is None or second.count is None else first.count + second.count,
               tuple(topics.values()) if listed else ())
