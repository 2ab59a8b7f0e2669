# SPDX-License-Identifier: Apache-2.0
"""How far a subscription with a start has come in each topic. What it has received says where to ask the broker to
continue after a break; what it has handled says where another process may continue. A checkpoint counts for the
first at once, and for the second when the handler reaches it."""
from . import _wire as wire
from ._errors import BelfryError, with_keys_advice
from ._events import Attached, Checkpoint, Complete, Gap, Queued, TopicGap
from ._message import Message
from ._positions import NO_EPOCH, Position, Positions
from ._protobuf import Record
from ._start import CheckedStart, resume_of

_COUNTING_BACK = wire.Start.last_n, wire.Start.last_matching


class _Marks:
    """The next position in each topic."""

    def __init__(self, start: Positions) -> None:
        self.next = dict(start.topics)
        self.after = start.after
        # Topics in the middle of their snapshot, which cannot be continued: they begin with a new snapshot.
        self.in_snapshot: set[str] = set()

    def advance(self, topic: str, to: Position) -> None:
        known = self.next.get(topic)
        if known is not None and known.epoch == to.epoch and known.offset < to.offset:
            self.next[topic] = to

    def skip(self, gap: Gap) -> None:
        for lost in gap.topics:
            self.advance(lost.topic, Position(lost.epoch, lost.to_offset))

    def set_snapshot(self, topic: str, running: bool) -> None:
        (self.in_snapshot.add if running else self.in_snapshot.discard)(topic)

    def forget(self, topic: str) -> None:
        self.next.pop(topic, None)
        self.in_snapshot.discard(topic)

    def reach(self, checkpoint: Checkpoint) -> None:
        self.after = checkpoint.as_of
        for topic in checkpoint.forgotten:
            self.forget(topic)

    def complete(self, event: Complete) -> None:
        self.in_snapshot.discard(event.topic)
        if event.next is None:
            self.next.pop(event.topic, None)
        elif event.topic in self.next:
            self.next[event.topic] = event.next


class ReplayProgress:
    def __init__(self, start: CheckedStart, skip_damaged: bool, selective: bool, awaits_caught_up: bool) -> None:
        """`selective`: the broker leaves out messages with other keys."""
        self.changed = False
        """`handled` has changed since this was last reset."""
        self.needs_snapshot = False
        """While it is set, a new session begins with all entries again. A resume may leave out a silent shard."""
        self.awaits_caught_up = awaits_caught_up
        self._start = start
        self._skip_damaged = skip_damaged
        self._selective = selective
        self._state = start.kind == wire.Start.state or start.positions.state
        self._others_from_earliest = (start.positions.others_from_earliest if start.kind == wire.Start.resume
                                      else start.kind != wire.Start.now)
        self._received = _Marks(start.positions)
        self._handled = _Marks(start.positions)
        self._accepted = self._took_all = self._checkpointed = False
        # It has had a position in some topic, though that may be forgotten since.
        self._placed = False

    def next_start(self) -> Record:
        """A belfry.v1.Start."""
        kind = self._start.kind
        if self.needs_snapshot:
            self._received, self._handled = _Marks(Positions()), _Marks(Positions())
            self._accepted = self._checkpointed = self._placed = False
        # An offset without a log is still that offset. "now" and "earliest" are what they were when the broker accepted
        # them, and so are the last messages if they were all there were.
        resumes = (self._placed or self._checkpointed and kind != wire.Start.offset
                   or self._took_all and kind in _COUNTING_BACK or self._accepted
                   and kind in (wire.Start.now, wire.Start.earliest, wire.Start.state, wire.Start.resume))
        start = {wire.Start.resume: resume_of(self._positions(self._received))} if resumes else self._start.record()
        return {**start, wire.Start.skip_damaged: self._skip_damaged,
                wire.Start.caught_up: self.awaits_caught_up or None, wire.Start.checkpoints: True}

    def explain(self, refusal: BelfryError, topic: str) -> BelfryError:
        """The error to report if the broker rejects the start position."""
        return with_keys_advice(refusal, topic) if self._state else refusal

    def handled(self) -> Positions:
        return self._positions(self._handled)

    @property
    def begins_again(self) -> bool:
        """The start was accepted before, and is asked for again as it was. What came in between may be lost."""
        return (self._accepted and not self._took_all and not self._placed and not self._checkpointed
                and self._start.kind in _COUNTING_BACK)

    def is_in_snapshot(self, topic: str) -> bool:
        return topic in self._received.in_snapshot

    def on_result(self, as_of: dict[str, int], nothing_left_out: bool) -> None:
        self._accepted = self.changed = True
        self._took_all |= nothing_left_out
        self._received.after = as_of or self._received.after
        if not self._checkpointed:
            self._handled.after = self._received.after

    def on_checkpoint(self, checkpoint: Checkpoint) -> None:
        self._checkpointed = True
        self._received.reach(checkpoint)

    def on_attached(self, event: Attached) -> None:
        if event.next.epoch == NO_EPOCH:
            return self._received.forget(event.topic)
        self.changed = self._placed = True
        if event.topic not in self._handled.next:
            self._handled.next[event.topic] = event.next
            self._handled.set_snapshot(event.topic, self._begins_snapshot(event))
        self._received.next[event.topic] = event.next
        self._received.set_snapshot(event.topic, self._begins_snapshot(event))

    def on_complete(self, event: Complete) -> None:
        self._received.complete(event)

    def on_gap(self, gap: Gap) -> None:
        self._received.skip(gap)

    def on_passed(self, topic: str, to: Position) -> None:
        """The messages before `to` have other keys."""
        if self._handled.next.get(topic) == self._received.next.get(topic):
            self.changed = True
            self._handled.advance(topic, to)
        self._received.advance(topic, to)

    def receive(self, topic: str, position: Position) -> bool | Gap:
        """Whether the message is new. A Gap if messages before it are missing and nobody has said so."""
        wanted = self._received.next.get(topic)
        same_log = wanted is not None and wanted.epoch == position.epoch
        if wanted is None:
            self._placed = True
            self._handled.next.setdefault(topic, position)
        elif same_log and position.offset < wanted.offset:
            return False
        self._received.next[topic] = Position(position.epoch, position.offset + 1)
        if wanted is None or wanted == position or same_log and (self._selective or self.is_in_snapshot(topic)):
            return True
        if not same_log:
            return Gap("topic-reset", None, (TopicGap(topic, 0, wanted.epoch, wanted.offset),))
        count = position.offset - wanted.offset
        return Gap("overflow", count, (TopicGap(topic, count, wanted.epoch, wanted.offset, position.offset),))

    def put_back(self, topic: str, position: Position) -> None:
        """The message was not taken after all."""
        self._received.next[topic] = position

    def on_handled(self, item: Queued) -> None:
        marks = self._handled
        if isinstance(item, Checkpoint):
            self.changed |= bool(item.forgotten) or item.as_of != marks.after
            return marks.reach(item)
        self.changed = True
        if isinstance(item, Message):
            if item.position is not None:
                marks.next[item.topic] = Position(item.position.epoch, item.position.offset + 1)
        elif isinstance(item, Gap):
            marks.skip(item)
        elif isinstance(item, Complete):
            marks.complete(item)
        elif isinstance(item, Attached) and item.next.epoch == NO_EPOCH:
            marks.forget(item.topic)
        elif isinstance(item, Attached):
            marks.set_snapshot(item.topic, self._begins_snapshot(item))
            if item.topic not in marks.next or marks.next[item.topic].epoch != item.next.epoch:
                marks.next[item.topic] = item.next

    def _begins_snapshot(self, event: Attached) -> bool:
        return self._state and event.verdict != "resumed" and event.head > 0

    def _positions(self, marks: _Marks) -> Positions:
        return Positions({topic: each for topic, each in marks.next.items() if topic not in marks.in_snapshot},
                         self._others_from_earliest, dict(marks.after), self._state)
