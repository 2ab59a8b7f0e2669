# SPDX-License-Identifier: Apache-2.0
"""What waits for a subscription's handler, in order. When the queue is full, the overflow policy says which messages
are lost, and a gap takes their place.

    before        [m1] [gap A] [m2] [m3]                    full
    drop-oldest   [gap local: m1] [gap A] [m2] [m3] [m4]
    drop-newest   [m1] [gap A] [m2] [m3] [gap local: m4]
    conflate      [m1] [gap A] [m3] [m4]                    if m4 has the topic and key of m2
"""
import weakref
from collections import Counter, OrderedDict, deque
from collections.abc import Hashable
from typing import Literal

from ._events import GAP_TOPICS_MAX, Checkpoint, Event, Gap, Queued, Started, TopicGap, merge_gaps
from ._message import Message

Overflow = Literal["drop-oldest", "drop-newest", "conflate", "disconnect"]
# In the order of belfry.v1.OverflowPolicy, which is also that of the live lanes.
OVERFLOWS: tuple[Overflow, ...] = ("drop-oldest", "drop-newest", "conflate", "disconnect")

# The memory of a waiting message beside its bytes.
_OVERHEAD = 128
_COUNT_MAX = 2**32 - 1


def _size(message: Message) -> int:
    return len(message.payload) + len(message._rest) + _OVERHEAD


class _Latest:
    """As much of a deque as the queue needs, in which a message can be found by its topic and key."""

    def __init__(self) -> None:
        self._items: OrderedDict[Hashable, Queued] = OrderedDict()

    def __len__(self) -> int:
        return len(self._items)

    def append(self, item: Queued) -> None:
        self._items[(item.topic, item.key) if isinstance(item, Message) else object()] = item

    def pop(self) -> Queued:
        return self._items.popitem()[1]

    def popleft(self) -> Queued:
        return self._items.popitem(last=False)[1]

    def remove_like(self, message: Message) -> Queued | None:
        return self._items.pop((message.topic, message.key), None)


def _add_event(items: deque[Queued] | _Latest, event: Event) -> None:
    """Between two messages, or events of topics, there is at most one gap of each cause, and checkpoints in a row are
    one. So a stuck handler gathers no heap of them."""
    last: list[Queued] = []
    while items and isinstance(event, (Gap, Started, Checkpoint)):
        before = items.pop()
        if isinstance(before, Gap) and isinstance(event, Gap) and before.cause == event.cause:
            last.append(merge_gaps(before, event))
            break
        if isinstance(before, Started) and isinstance(event, Started):
            last.append(event)
            break
        last.append(before)
        if isinstance(before, Checkpoint) and isinstance(event, Checkpoint):
            before.as_of = event.as_of
            before.forgotten |= event.forgotten
            break
        if isinstance(event, Checkpoint) or not isinstance(before, (Gap, Started, Checkpoint)):
            last.insert(0, event)
            break
    else:
        last.insert(0, event)
    for item in reversed(last):
        items.append(item)


def _gap_of(lost: list[Message]) -> Gap:
    topics = tuple(TopicGap(topic, count) for topic, count in Counter(each.topic for each in lost).items())
    return Gap("local-overflow", len(lost), topics if len(topics) <= GAP_TOPICS_MAX else ())


class Backlog:
    """What a connection's pings tell operators about slow handlers."""

    def __init__(self) -> None:
        self.queues: weakref.WeakSet[ItemQueue] = weakref.WeakSet()
        """Those that may have messages."""
        self.dropped = 0
        """By full queues, since the last ping."""

    def report(self) -> tuple[int, int]:
        """How many messages wait, and `dropped`, as a ping can hold them."""
        for queue in [queue for queue in self.queues if not queue.messages]:
            queue.in_backlog = False
            self.queues.remove(queue)
        dropped, self.dropped = self.dropped, 0
        return min(sum(queue.messages for queue in self.queues), _COUNT_MAX), min(dropped, _COUNT_MAX)


class ItemQueue:
    def __init__(self, policy: Overflow, messages_max: int, bytes_max: int, backlog: Backlog | None = None) -> None:
        self._backlog = backlog or Backlog()
        self.in_backlog = False
        self.messages = 0
        self._bytes = 0
        self._policy = policy
        self._messages_max = messages_max
        self._bytes_max = bytes_max
        self._items: deque[Queued] | _Latest = _Latest() if policy == "conflate" else deque()
        # drop-oldest: the gap, and the events that stood among the dropped messages.
        self._front: deque[Queued] | None = None
        # drop-newest: it was full, and has not been half free since.
        self._shut = False

    @property
    def full(self) -> bool:
        return self.messages >= self._messages_max or self._bytes >= self._bytes_max

    @property
    def half_free(self) -> bool:
        return self.messages * 2 <= self._messages_max and self._bytes * 2 <= self._bytes_max

    def push(self, messages: list[Message]) -> bool:
        """False: the queue is full, and the policy is to end the subscription."""
        items = self._items
        size = sum([len(each.payload) + len(each._rest) for each in messages]) + _OVERHEAD * len(messages)
        self._shut = self._shut and not self.half_free
        if (isinstance(items, deque) and not self._shut and self.messages + len(messages) <= self._messages_max
                and self._bytes + size <= self._bytes_max):
            items.extend(messages)
            if not self.in_backlog:
                self._enter_backlog()
            self.messages += len(messages)
            self._bytes += size
            return True
        dropped: list[Message] = []
        for at, message in enumerate(messages):
            if isinstance(items, _Latest) and isinstance(replaced := items.remove_like(message), Message):
                self._forget(replaced)
            if self._policy == "disconnect" and self.full:
                return False
            if self._policy == "drop-newest" and (self.full or self._shut):
                self._shut = True
                self._backlog.dropped += len(messages) - at
                self.push_event(_gap_of(messages[at:]))
                break
            while self.full:
                self._drop_oldest(dropped)
            self.add(message)
        if dropped:
            self._backlog.dropped += len(dropped)
            self._lose_first(_gap_of(dropped))
        return True

    def add(self, message: Message) -> None:
        """Whether or not there is room."""
        self._items.append(message)
        self.messages += 1
        self._bytes += _size(message)
        if not self.in_backlog:
            self._enter_backlog()

    def _enter_backlog(self) -> None:
        self.in_backlog = True
        self._backlog.queues.add(self)

    def push_event(self, event: Event) -> None:
        _add_event(self._items, event)

    def pop(self) -> Queued | None:
        if self._front:
            return self._front.popleft()
        if not self._items:
            return None
        item = self._items.popleft()
        if isinstance(item, Message):
            # As _forget, without its calls.
            self.messages -= 1
            self._bytes -= len(item.payload) + len(item._rest) + _OVERHEAD
        return item

    def clear(self) -> None:
        self._items, self._front = type(self._items)(), None
        self.messages = self._bytes = 0

    def _forget(self, message: Message) -> None:
        self.messages -= 1
        self._bytes -= _size(message)

    def _drop_oldest(self, dropped: list[Message]) -> None:
        if self._front is None:
            self._front = deque()
        while not isinstance(item := self._items.popleft(), Message):
            _add_event(self._front, item)
        self._forget(item)
        dropped.append(item)

    def _lose_first(self, gap: Gap) -> None:
        assert self._front is not None
        if self._front and isinstance(first := self._front[0], Gap) and first.cause == gap.cause:
            self._front[0] = merge_gaps(first, gap)
        else:
            self._front.appendleft(gap)
