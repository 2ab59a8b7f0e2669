# SPDX-License-Identifier: Apache-2.0
"""Named channels, which any process may receive from: stored topics whose receivers form a consumer group.

A worker takes one message at a time, and only while a call of `receive` waits. A named channel in a group gets the
group's messages from the processes that have added it, which share that job as another consumer group."""
import asyncio
import contextlib
import hashlib
import math
import secrets
import time
from collections.abc import Iterator

from ._channel_queues import ChannelQueues
from ._client import Client
from ._errors import BelfryError
from ._events import Gap
from ._filter import Topic
from ._job import Job
from ._open_topics import OpenTopics
from ._outage import wait_for_session
from ._request_error import RequestError
from ._stored_topics import StoredTopics
from ._tasks import is_done_within
from ._worker import Pause, Worker

# In seconds: how long a message waits for the next call of `receive`, before it returns to the consumer group.
_GRACE = 0.05
# In seconds: after which the group redelivers a message that was lost on its way to a worker.
_DEADLINE = 3
# In seconds: a discard lets earlier messages of the group pass until there is such a pause, but only for so long.
_PAUSE, _DRAIN_MAX = 0.1, 3
_GROUP_NAME_MAX = 120
_DAY = 86_400

# The senders whose messages `flush` has dropped, and when the last of those expire. It is shared by all layers of the
# process, because a test suite makes a new layer for each change of its settings.
_flushed: dict[str, float] = {}


class NamedChannels:
    def __init__(self, prefix: str, topics: OpenTopics, queues: ChannelQueues, group_expiry: float) -> None:
        self._prefix, self._topics, self._queues, self._group_expiry = prefix, topics, queues, group_expiry
        self._stored = StoredTopics(f"{prefix}.channel.>", max(queues.expiry, 60))
        self._sender = secrets.token_hex(8)
        # A token and a channel for each call of `receive`. Any thread may change it.
        self._receiving: dict[object, str] = {}
        # Until when each channel keeps its worker without a receiver.
        self._consumed: dict[str, float] = {}
        # By group and channel: when the membership expires.
        self._members: dict[tuple[str, str], float] = {}

    async def send(self, client: Client, channel: str, payload: bytes) -> None:
        topic = self._topic_of(channel)
        headers = {"sender": self._sender, "expires": f"{time.time() + self._queues.expiry:.3f}"}
        await wait_for_session(client)
        if not await self._stored.publish(client, topic, payload, channel, headers):
            if (await client.publish(topic, payload, key=channel, headers=headers, counts=True)).subscribers == 0:
                client._connection.notices.report(BelfryError(
                    "NOBODY_THERE", f"a message to the channel {channel} was lost, because it has no receiver and "
                    f"{self._stored.obstacle}"))

    @contextlib.contextmanager
    def receiving(self, channel: str) -> Iterator[None]:
        """For any thread. Call `consume` within the block."""
        token = object()
        self._receiving[token] = channel
        try:
            yield
        finally:
            del self._receiving[token]

    async def consume(self, client: Client, channel: str) -> None:
        topic = self._topic_of(channel)
        self._consumed[channel] = time.monotonic() + self._queues.expiry
        try:
            await self._topics.open(client, topic, lambda: client.work(
                topic, topic, lambda job: self._hand_over(client, channel, job), prefetch=0, deadline=_DEADLINE,
                max_attempts=0, backoff=0, expire_after=_DAY, on_gap=lambda gap: _warn(client, gap)))
        except BelfryError as error:
            if not error.retryable:  # An outage must not end `runworker`.
                raise
        if isinstance(worker := self._topics.get(topic), Worker):
            worker._resume()

    async def add(self, client: Client, group: str, channel: str) -> None:
        requests, name = self._requests_topic, self._forwarder_of(group, channel)
        self._members[group, channel] = time.monotonic() + self._group_expiry
        try:
            await self._topics.open(client, requests, lambda: client.serve(
                Topic(requests), lambda request: self._remove(*request.json())))
            await self._topics.open(client, name, lambda: client.work(
                name, f"{self._prefix}.group.{group}", lambda job: self.send(client, channel, job.payload), start="now",
                expire_after=60,  # A gap at the join is about the time before the channel was added.
                on_gap=lambda gap: _warn(client, gap) if self._topics.get(name) else None))
        except BelfryError:
            self._forget(group, channel)
            raise

    async def discard(self, client: Client, group: str, channel: str) -> None:
        await wait_for_session(client)
        try:
            await client.request_all(self._requests_topic, [group, channel])
        except RequestError as error:
            if error.code != "NOBODY_THERE":  # No process has added a named channel.
                raise

    def sweep(self, now: float) -> None:
        for (group, channel), ends in list(self._members.items()):
            if ends <= now:
                self._forget(group, channel)
        receiving = set(self._receiving.copy().values())
        for channel, ends in list(self._consumed.items()):
            if channel in receiving:
                self._consumed[channel] = time.monotonic() + self._queues.expiry
            elif ends <= now:
                del self._consumed[channel]
                self._topics.close(self._topic_of(channel))

    def flush(self) -> None:
        now = time.monotonic()
        for sender in [sender for sender, ends in _flushed.copy().items() if ends < now]:
            _flushed.pop(sender, None)
        _flushed[self._sender], self._sender = now + self._queues.expiry, secrets.token_hex(8)

    async def _hand_over(self, client: Client, channel: str, job: Job) -> None:
        if job.headers.get("sender") in _flushed:
            return
        if _has_expired(job):
            return _warn(client, Gap("retention", 1))
        taken = asyncio.get_running_loop().create_future()
        self._queues.put([channel], job.payload, taken)
        try:
            while not await is_done_within(_GRACE, taken):
                if channel not in self._receiving.copy().values() and self._queues.take_back(channel):
                    raise Pause
                if job._deadline < time.monotonic() + _DEADLINE / 2:  # The receiver's event loop is busy.
                    job.extend_deadline()
        except asyncio.CancelledError:
            if self._queues.take_back(channel):
                raise

    async def _remove(self, group: str, channel: str) -> None:
        forwarder = self._topics.get(self._forwarder_of(group, channel))
        if not isinstance(forwarder, Worker):
            return self._forget(group, channel)
        deadline, handled = time.monotonic() + _DRAIN_MAX, None
        while (forwarder._running or handled != forwarder._handled) and time.monotonic() < deadline:
            handled = forwarder._handled
            await asyncio.sleep(_PAUSE)
        self._forget(group, channel)
        await forwarder.stop()

    def _forget(self, group: str, channel: str) -> None:
        self._members.pop((group, channel), None)
        self._topics.close(self._forwarder_of(group, channel))

    @property
    def _requests_topic(self) -> str:
        return f"{self._prefix}.process.named.groups"

    def _topic_of(self, channel: str) -> str:
        return f"{self._prefix}.channel.{channel}"

    def _forwarder_of(self, group: str, channel: str) -> str:
        name = f"{self._prefix}.group.{group}:{channel}"
        return name if len(name) <= _GROUP_NAME_MAX else (
            f"{self._prefix}.group.{hashlib.sha256(name.encode()).hexdigest()[:20]}")


def _has_expired(job: Job) -> bool:
    try:
        return float(job.headers.get("expires", math.inf)) < time.time()
    except ValueError:
        return False


def _warn(client: Client, gap: Gap) -> None:
    client._connection.notices.warn_of_loss("the channel layer has lost messages of a named channel", gap)
