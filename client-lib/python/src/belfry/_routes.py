# SPDX-License-Identifier: Apache-2.0
"""The client's subscriptions at the broker, and which subscriptions of this process each message is for. All with the
same filter and overflow policy share one route; a subscription with a start has its own.

Messages come in lanes. Lanes 0 to 3 carry live messages, one lane for each policy: a message comes once, and is matched
here again. Each route with a start has a lane from 4 on. Live topics that it also matches come in its policy's lane.

    unsent -> sent -> confirmed, or refused           refused for now -> unsent, some time later
"""
import asyncio
import itertools
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import replace
from operator import attrgetter
from typing import Literal

from . import _wire as wire
from ._errors import BelfryError, error_from
from ._events import Attached, Checkpoint, Complete, Gap, Started, TopicGap, gap_from, merge_gaps, verdict_of
from ._filter_index import FilterIndex
from ._message import Message, read_messages
from ._positions import NO_EPOCH, position_from, sequences_from
from ._protobuf import Fields, encode
from ._queue import OVERFLOWS
from ._subscriber import Subscriber

_REPLAY_LANES = len(OVERFLOWS)
# belfry.v1.Verdict
_REFUSED, _REMOVED = 4, 5
_FRAME_BYTES = 64 << 10
_TOPICS_REMEMBERED = 16_384
_topic_of = attrgetter("topic")

# Who takes a topic's messages, and whether they want only those without a position.
_Takers = list[tuple[Callable[[list[Message]], None], bool]]


class Route:
    def __init__(self, number: int, first: Subscriber) -> None:
        self.id = number
        self.first = first
        """With a start, its only member."""
        # An OrderedDict, because a dict takes ever longer to find its first key while keys are removed in order.
        self.members: OrderedDict[Subscriber, None] = OrderedDict()
        self.filter = first.filter
        self.policy = OVERFLOWS.index(first.overflow)
        self.replay = first.progress is not None
        self.key = self.filter.kind, self.filter.text, self.policy
        self.topic = self.filter.text if self.filter.literal else None
        self.lane = -1
        self.state: Literal["unsent", "sent", "confirmed", "refused"] = "unsent"
        self.refusal: BelfryError | None = None
        """Why the broker has refused it for now, until it confirms it."""
        self.lost: Gap | None = None
        """Lost before the route was confirmed in a new session."""
        self.late: Callable[[list[Message]], None] | None = None
        """Of a server that has closed: declines the requests that still come."""
        self.removed = False
        """REMOVED overtakes the messages in the broker's queue, so a closed server's route is removed twice. The second
        answer comes a round trip later."""


class Routes:
    def __init__(self, wake: Callable[[], None]) -> None:
        """`wake`: there is something to send."""
        self.drained = asyncio.Event()
        """No more requests come for servers that have closed."""
        self.drained.set()
        self._wake = wake
        self._ids = itertools.count(1)
        self._by_id: dict[int, Route] = {}
        self._by_lane: dict[int, Route] = {}
        self._live: dict[tuple[int, str, int], Route] = {}
        self._by_filter: FilterIndex[Route] = FilterIndex()
        self._takers: list[dict[str, _Takers]] = [{} for _ in OVERFLOWS]
        self._unsent: OrderedDict[Route, None] = OrderedDict()
        self._refused: dict[Route, None] = {}
        self._removals: list[int] = []
        self._unanswered: set[int] = set()
        self._draining: dict[int, Route] = {}
        self._session = 0

    def add(self, subscriber: Subscriber) -> None:
        route = Route(next(self._ids), subscriber)
        if not route.replay:
            route = self._live.setdefault(route.key, route)
        subscriber.route = route
        route.members[subscriber] = None
        if len(route.members) == 1:
            self._by_id[route.id] = route
            self._by_filter.add(route.filter, route)
            self._send(route)
        elif route.state == "confirmed":
            subscriber.since = self._session
            subscriber.confirm()
            self._changed(route)

    def remove(self, subscriber: Subscriber) -> None:
        route, subscriber.route = subscriber.route, None
        assert route is not None
        del route.members[subscriber]
        self._changed(route)
        if route.members:
            route.first = next(iter(route.members))
            return
        del self._by_id[route.id]
        self._unsent.pop(route, None)
        self._refused.pop(route, None)
        if not route.replay:
            del self._live[route.key]
        elif self._by_lane.get(route.lane) is route:
            del self._by_lane[route.lane]
        if route.state in ("sent", "confirmed"):
            self._removals.append(route.id)
            self._wake()
        if route.state == "confirmed" and subscriber.on_late is not None:
            route.late = subscriber.on_late
            self._draining[route.id] = route
            self.drained.clear()
        else:
            self._by_filter.remove(route.filter, route)

    def take_up(self, subscriber: Subscriber) -> None:
        """A subscription that has given up its lane has room again."""
        if subscriber.route is not None and subscriber.route.state == "refused":
            self._send(subscriber.route)

    def change_keys(self, subscriber: Subscriber) -> None:
        assert subscriber.route is not None and subscriber.keys is not None
        # The broker has the earlier keys, and gets the change after its answer.
        if subscriber.route.state == "sent":
            return
        if subscriber.route.state != "confirmed":
            return subscriber.keys.release()
        self._unsent[subscriber.route] = None
        self._wake()

    def try_again(self) -> None:
        """Those that the broker could not take for now."""
        refused, self._refused = self._refused, {}
        for route in refused:
            if route.state == "refused" and not route.first.paused:
                self._send(route)

    def end_slow(self, error: BelfryError) -> None:
        """The session has ended because the handlers were too slow, which is what these have asked for."""
        for route in list(self._by_id.values()):
            # A log does not mind how slowly it is read.
            if route.first.overflow == "disconnect" and (not route.replay or route.first.had_live):
                _refuse(route, error)

    def close(self) -> None:
        for route in list(self._by_id.values()):
            _refuse(route, None)

    # ---- to the broker

    def next_frame(self, frame_max: int) -> bytes | None:
        """A ClientFrame."""
        if self._removals:
            ids, self._removals = self._removals[:10_000], self._removals[10_000:]
            self._unanswered.update(ids)
            return encode({wire.ClientFrame.unsubscribe: {wire.UnsubscribeBatch.ids: ids}})
        while self._unsent:
            if batch := self._take_subscriptions(frame_max):
                return encode({wire.ClientFrame.subscribe: {wire.SubscribeBatch.subscriptions: batch}})
        return None

    def _take_subscriptions(self, frame_max: int) -> list[bytes]:
        batch: list[bytes] = []
        size = 0
        while self._unsent and len(batch) < 4096:
            route = next(iter(self._unsent))
            keys, progress = route.first.keys, route.first.progress
            subscribe = {wire.Subscribe.id: route.id, wire.Subscribe.overflow: route.policy, wire.Subscribe.filter: {
                wire.Filter.kind: route.filter.kind, wire.Filter.text: route.filter.text}}
            if route.state == "confirmed":
                # Only its keys have changed. The changes may fill a frame.
                if batch:
                    break
                if keys is not None and keys.changed:
                    batch.append(encode({**subscribe, wire.Subscribe.start: {wire.Start.now: 1},
                                         **keys.take_changes(_FRAME_BYTES // 2)}))
                if keys is None or not keys.changed:
                    del self._unsent[route]
                break
            encoded = encode({**subscribe, wire.Subscribe.start: progress and progress.next_start(),
                              **(keys.all() if keys else {})})
            size += len(encoded) + 8
            if batch and size > _FRAME_BYTES:
                break
            del self._unsent[route]
            if size > max(frame_max - 8, _FRAME_BYTES):
                _refuse(route, BelfryError("RESUME_TOO_LARGE", f"{route.filter.text} has positions in too many topics, "
                                           "or too many keys, for one frame", advise=True))
                break
            batch.append(encoded)
            route.state = "sent"
            if keys is not None:
                keys.on_all_sent()
        return batch

    def on_session(self, resumed: bool) -> None:
        """The broker continues where the last connection ended, or knows nothing of this client."""
        if resumed:
            self._removals[:0] = self._unanswered
        else:
            self._session += 1
            self._removals = []
            self._by_lane.clear()
            for number in list(self._draining):
                self._end_draining(number)
        self._unanswered.clear()
        for route in list(self._by_id.values()):
            keys = route.first.keys
            # The answers to changes of its keys may be lost, or still to come. It is made again, with another lane.
            if resumed and keys is not None and keys.unanswered:
                self._give_up(route)
            if not resumed:
                route.lane = -1
                if keys is not None:
                    keys.release()
                for member in route.members:
                    member.on_new_session()
            if not route.first.paused and not (resumed and route.state == "confirmed"):
                self._send(route)

    # ---- from the broker

    def on_results(self, results: Fields) -> BelfryError | None:
        """Returns why some were refused for now."""
        for_now = None
        for result in results.messages(wire.SubscribeResults.results):
            number, verdict = result.number(wire.SubscribeResult.id), result.number(wire.SubscribeResult.verdict)
            route = self._by_id.get(number)
            if verdict == _REMOVED:
                self._on_removed(number)
            elif route is not None and verdict != _REFUSED:
                self._confirm(route, result)
            elif route is not None:
                error = error_from(result.message(wire.SubscribeResult.error))
                later = error.retryable and route.state != "confirmed"
                self._unsent.pop(route, None)
                route.state = "refused"
                if not later:
                    progress = route.first.progress
                    _refuse(route, error if progress is None else progress.explain(error, route.filter.text))
                    continue
                for_now = route.refusal = error
                self._refused[route] = None
                if route.first.keys is not None:
                    route.first.keys.release()
        return for_now

    def _on_removed(self, number: int) -> None:
        self._unanswered.discard(number)
        route = self._draining.get(number)
        if route is not None and route.removed:
            self._end_draining(number)
        elif route is not None:
            route.removed = True
            self._changed(route)
            self._removals.append(number)
            self._wake()

    def _confirm(self, route: Route, result: Fields) -> None:
        field = wire.SubscribeResult
        keys = route.first.keys
        if keys is not None:
            keys.on_answer()
            if route.state == "confirmed":
                return
        self._unsent.pop(route, None)
        route.state, route.lane, route.refusal = "confirmed", result.number(field.lane), None
        self._changed(route)
        if keys is not None and keys.changed:
            self.change_keys(route.first)
        lost, route.lost = route.lost, None
        for member in list(route.members):
            # What was lost before its first confirmation does not concern a subscription.
            concerned = member.since != 0
            member.since = member.since or self._session
            if route.replay:
                self._by_lane[route.lane] = route
                member.live_too |= result.flag(field.live_too)
                member.start(Started(verdict_of(result.number(field.verdict)), result.number(field.topics_with_values)),
                             sequences_from(result.messages(field.as_of)), result.flag(field.nothing_left_out))
            else:
                member.confirm()
            if concerned and lost is not None and not _misses_nothing(member, lost):
                member.lose(lost)

    def deliver(self, data: bytes, at: int) -> None:
        """Of a belfry.v1.Deliver."""
        messages, others = read_messages(data, at, wire.Deliver.messages)
        lane = int(others.get(wire.Deliver.lane, 0))
        if lane >= _REPLAY_LANES:
            if route := self._by_lane.get(lane):
                route.first.take_replay(messages)
                if route.first.paused and route.members:
                    self._give_up(route)
            return
        known = self._takers[lane]
        for topic, group in itertools.groupby(messages, _topic_of):
            takers = known.get(topic)
            if takers is None:
                takers = self._find_takers(topic, lane)
            run = list(group)
            for take, live_only in takers:
                # Messages with a position come in the subscription's own lane.
                if wanted := [each for each in run if each.position is None] if live_only else run:
                    take(wanted)

    def on_attached(self, attached: Fields) -> None:
        field = wire.TopicAttached
        route = self._by_lane.get(attached.number(field.lane))
        if route is None or route.first.progress is None:
            return
        topic, position = attached.text(field.topic), position_from(attached.message(field.next))
        if attached.flag(field.caught_up):
            route.first.catch_up()
        elif attached.has(field.checkpoint):
            checkpoint = attached.message(field.checkpoint)
            route.first.checkpoint(Checkpoint(sequences_from(checkpoint.messages(wire.Checkpoint.as_of)),
                                              set(checkpoint.texts(wire.Checkpoint.forgotten))))
        elif attached.flag(field.values_sent):
            route.first.attach(Complete(topic, None if position.epoch == NO_EPOCH else position))
        elif attached.flag(field.passed):
            route.first.progress.on_passed(topic, position)
        else:
            route.first.attach(Attached(topic, verdict_of(attached.number(field.verdict)), position,
                                        attached.number(field.floor), attached.number(field.head)))

    def on_gap(self, lost: Fields) -> None:
        gap, lane = gap_from(lost), lost.number(wire.Gap.lane)
        if lane in self._by_lane:
            return self._by_lane[lane].first.lose(gap)
        if lane >= _REPLAY_LANES:
            return
        # Routes have no lane until they are confirmed, but each policy has its own.
        for route, part in self._parts_of(gap, lane, lost.numbers(wire.Gap.subscriptions)):
            if route.state != "confirmed":
                route.lost = part if route.lost is None else merge_gaps(route.lost, part)
                continue
            for member in list(route.members):
                is_new = part.cause == "reconnect" and member.since == self._session
                if not is_new and not _misses_nothing(member, part):
                    member.lose(part)

    # ---- bookkeeping

    def _parts_of(self, gap: Gap, lane: int, named: list[int]) -> list[tuple[Route, Gap]]:
        """Who has lost what."""
        if named:
            return [(self._by_id[each], gap) for each in named if each in self._by_id]
        if not gap.topics:
            return [(route, gap) for route in self._by_id.values() if route.policy == lane]
        parts: dict[Route, list[TopicGap]] = {}
        for lost in gap.topics:
            for route in self._by_filter.matching(lost.topic):
                if route.policy == lane and not (route.replay and lost.epoch != NO_EPOCH):
                    parts.setdefault(route, []).append(lost)
        return [(route, replace(gap, topics=tuple(topics), count=gap.count and sum(each.count for each in topics)))
                for route, topics in parts.items()]

    def _find_takers(self, topic: str, lane: int) -> _Takers:
        routes = [route for route in self._by_filter.matching(topic)
                  if route.state == "confirmed" and route.policy == lane]
        takers: _Takers = [(member.take, route.replay) for route in routes for member in route.members]
        # After the removal, a request may have come for another route alone.
        takers += [(route.late, False) for route in routes if route.late and not (route.removed and takers)]
        if len(self._takers[lane]) >= _TOPICS_REMEMBERED:
            self._takers[lane].clear()
        self._takers[lane][topic] = takers
        return takers

    def _changed(self, route: Route) -> None:
        if route.topic is None:
            self._takers[route.policy].clear()
        else:
            self._takers[route.policy].pop(route.topic, None)

    def _send(self, route: Route) -> None:
        route.state = "unsent"
        self._unsent[route] = None
        self._changed(route)
        self._wake()

    def _give_up(self, route: Route) -> None:
        """Gives up the lane of a route with a start. It is taken up again later, from where it is now."""
        self._removals.append(route.id)
        self._by_lane.pop(route.lane, None)
        self._unsent.pop(route, None)
        del self._by_id[route.id]
        route.id, route.lane, route.state = next(self._ids), -1, "refused"
        self._by_id[route.id] = route
        self._changed(route)
        if route.first.keys is not None:
            route.first.keys.release()
        self._wake()

    def _end_draining(self, number: int) -> None:
        route = self._draining.pop(number)
        self._changed(route)
        self._by_filter.remove(route.filter, route)
        if not self._draining:
            self.drained.set()


def _refuse(route: Route, error: BelfryError | None) -> None:
    for member in list(route.members):
        member.end(error)


def _misses_nothing(member: Subscriber, gap: Gap) -> bool:
    """A subscription that gets everything from logs has lost nothing in a live lane."""
    return member.progress is not None and not gap.topics and not member.live_too
