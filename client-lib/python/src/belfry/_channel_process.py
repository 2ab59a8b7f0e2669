# SPDX-License-Identifier: Apache-2.0
"""The channels of one process, and the groups that they are in. Its methods run in the client's thread."""
import asyncio
import math
import secrets
import time
from collections.abc import Awaitable

from ._channel_changes import ChangeReceiver, ChangeSender
from ._channel_queues import ChannelQueues
from ._client import Client
from ._errors import BelfryError
from ._events import Gap
from ._filter import Topic
from ._message import Message
from ._named_channels import NamedChannels
from ._open_topics import OpenTopics

# In seconds.
_SWEEP_EVERY = 5


class ChannelProcess:
    _client: Client
    _changes: ChangeReceiver

    def __init__(self, prefix: str, queues: ChannelQueues, group_expiry: float) -> None:
        self.id = secrets.token_hex(8)
        self.queues = queues
        self._prefix, self._group_expiry = prefix, group_expiry
        self._topic = f"{prefix}.process.{self.id}"
        self._topics = OpenTopics(lambda: self._changes.catch_up())
        self.named = NamedChannels(prefix, self._topics, queues, group_expiry)
        self.others = ChangeSender(prefix, group_expiry)
        # By the topic of a group: when the membership of each channel expires.
        self._groups: dict[str, dict[str, float]] = {}

    def on(self, client: Client) -> "ChannelProcess":
        """Call it before any other method."""
        if not hasattr(self, "_client"):
            self._client = client
            self._changes = ChangeReceiver(client, f"{self._prefix}.changes.{self.id}", self._apply)
            self._sweep()
        return self

    @property
    def listens(self) -> bool:
        """Any thread may read it."""
        return self._topics.get(self._topic) is not None and self._topics.get(f"{self._topic}.groups") is not None

    async def listen(self) -> None:
        client, requests = self._client, f"{self._topic}.groups"
        await self._topics.open(client, f"arrivals at {requests}", lambda: client.subscribe(
            Topic(requests), self._changes.on_arrival, on_gap=lambda _: self._changes.catch_up()))
        await self._topics.open(client, requests, lambda: client.serve(Topic(requests), self._changes.on_request))
        await self._topics.open(client, self._topic, lambda: client.subscribe(
            Topic(self._topic), lambda message: self.queues.put([message.key], message.payload), on_gap=self._on_gap))

    async def change(self, group: str, channel: str, is_member: bool) -> None:
        if is_member and self._client.state == "connected":  # A stored discard is older, and must not undo this.
            await self._changes.wait()
        await self._apply(group, channel, is_member)

    async def flush(self) -> None:
        self.named.flush()
        self._expire(math.inf)

    async def _apply(self, group: str, channel: str, is_member: bool) -> None:
        topic = f"{self._prefix}.group.{group}"
        if not is_member:
            return self._discard(topic, channel)
        members = self._groups.setdefault(topic, {})
        was_member, members[channel] = channel in members, time.monotonic() + self._group_expiry
        try:
            await self._topics.open(self._client, topic, lambda: self._client.subscribe(
                Topic(topic), self._on_group_message, on_gap=self._on_gap))
        except BelfryError:
            if not was_member:
                self._discard(topic, channel)
            raise

    def _discard(self, topic: str, channel: str) -> None:
        members = self._groups.get(topic, {})
        if members.pop(channel, None) is not None and not members:
            del self._groups[topic]
            self._topics.close(topic)

    def _on_gap(self, gap: Gap) -> None:
        self._client._connection.notices.warn_of_loss("the channel layer has lost messages", gap)
        self._changes.catch_up()

    def _on_group_message(self, message: Message) -> Awaitable[None] | None:
        if not self._changes.caught_up:
            return self._deliver_when_caught_up(message)
        self._deliver(message)
        return None

    async def _deliver_when_caught_up(self, message: Message) -> None:
        await self._changes.wait()
        self._deliver(message)

    def _deliver(self, message: Message) -> None:
        now = time.monotonic()
        self.queues.put([channel for channel, ends in self._groups.get(message.topic, {}).items() if ends > now],
                        message.payload)

    def _expire(self, now: float) -> None:
        self.queues.sweep(now)
        self.named.sweep(now)
        for topic, channel in [(topic, channel) for topic, members in self._groups.items()
                               for channel, ends in members.items() if ends <= now]:
            self._discard(topic, channel)

    def _sweep(self) -> None:
        asyncio.get_running_loop().call_later(_SWEEP_EVERY, self._sweep)
        self._expire(time.monotonic())
        if self._client.state == "connected":
            self._topics.reopen_ended()
