# SPDX-License-Identifier: Apache-2.0
"""Decides whether the leaders of the topics in which a client holds keys still count it as present. Each topic has a
time, `danger_from`, from which its leader may count the client as absent.

    the node reaches all leaders    each frame confirms all topics
    the node is partitioned         only an answer of a topic's leader confirms that topic
    no connection                   no topic is confirmed

It has no clock and no timers."""
import math
from collections.abc import Iterator

from . import _wire as wire
from ._protobuf import Fields

# The broker drops a session after three silent heartbeat intervals. Its last sign of life from this client is at most
# one interval older than this client's from the broker.
CONFIRMED_INTERVALS = 2
# In seconds: how long a topic may be in danger before the client changes nodes. It doubles with each move, because a
# leader may be unreachable from every node.
_PATIENCE_FIRST, _PATIENCE_MAX = 0.5, 300
# Of one ping: the protocol's limit, and a size that any broker reads.
_PING_TOPICS_MAX, _PING_BYTES_MAX = 1000, 32 << 10


class Contact:
    def __init__(self) -> None:
        self.partitioned = False
        self.topics: dict[str, float] = {}
        """`danger_from` by the confirmations that came while the node was partitioned."""
        self._connected = False
        self._danger_from = -math.inf
        self._confirmed_for = 0.0
        self._patience = _PATIENCE_FIRST
        self._danger_seen: float | None = None
        self._nonce = 0
        self._asked: dict[int, list[str]] = {}
        # Frames confirm nothing until the ping with this nonce is answered.
        self._stale_until = 0

    def danger_from(self, topic: str) -> float:
        return max(self._danger_from, self.topics.get(topic, -math.inf))

    def in_danger(self, now: float) -> list[str]:
        return [] if now < self._danger_from else [topic for topic, since in self.topics.items() if now >= since]

    def add(self, topic: str) -> None:
        self.topics[topic] = -math.inf

    def remove(self, topic: str) -> None:
        del self.topics[topic]
        if not self.topics:
            self._danger_seen, self._patience = None, _PATIENCE_FIRST

    # ---- the session

    def on_welcome(self, now: float, heartbeat: float, partitioned: bool) -> None:
        self._confirmed_for = CONFIRMED_INTERVALS * heartbeat
        self._connected, self.partitioned = True, partitioned
        self.on_frame(now)

    def on_heartbeat(self, now: float, heartbeat: Fields) -> None:
        nonce = heartbeat.number(wire.Heartbeat.nonce)
        if nonce >= self._stale_until:
            self._stale_until = 0
        self.partitioned = heartbeat.flag(wire.Heartbeat.partitioned)
        self.on_frame(now)
        unreachable = set(heartbeat.numbers(wire.Heartbeat.unreachable))
        for index, topic in enumerate(self._asked.pop(nonce, ())):
            if index not in unreachable:
                self.confirm(topic, now)

    def on_frame(self, now: float) -> None:
        if not self.partitioned and not self._stale_until:
            self._danger_from = now + self._confirmed_for

    def confirm(self, topic: str, now: float) -> None:
        """The node has shown that it reaches the leader of this topic."""
        if self.partitioned and not self._stale_until and topic in self.topics:
            self.topics[topic] = now + self._confirmed_for

    def on_stall(self) -> None:
        """The event loop was blocked, so the next frames may have waited in the socket for all that time."""
        self._stale_until = self._nonce + 1

    def on_end(self, now: float) -> None:
        self._connected = self.partitioned = False
        self._danger_seen, self._stale_until = None, 0
        self._asked.clear()
        self._danger_from = min(self._danger_from, now)
        self.topics = {topic: min(since, now) for topic, since in self.topics.items()}

    def pings(self, topics: list[str] | None = None) -> Iterator[tuple[int, list[str]]]:
        """Nonces and topics of one ping, or of as many as the topics need. By default they ask a partitioned node for
        all topics, first those that were confirmed longest ago."""
        if topics is None:
            topics = sorted(self.topics, key=self.topics.__getitem__) if self.partitioned else []
        groups: list[list[str]] = [[]]
        size = 0
        for topic in topics:
            if len(groups[-1]) == _PING_TOPICS_MAX or size >= _PING_BYTES_MAX:
                groups.append([])
                size = 0
            groups[-1].append(topic)
            size += len(topic.encode())
        for group in groups:
            self._nonce += 1
            if group:
                self._asked[self._nonce] = group
            yield self._nonce, group

    # ---- moving

    def check_move(self, now: float) -> str | None:
        """To be called regularly. Returns a topic if it is time to try another node for its sake."""
        if not self._connected:
            return None
        endangered = self.in_danger(now)
        if not endangered:
            self._danger_seen, self._patience = None, _PATIENCE_FIRST
            return None
        if self._danger_seen is None:
            self._danger_seen = now
        return endangered[0] if now - self._danger_seen >= self._patience else None

    def on_move(self) -> None:
        self._patience = min(2 * self._patience, _PATIENCE_MAX)
