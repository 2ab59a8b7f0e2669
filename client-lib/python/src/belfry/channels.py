# SPDX-License-Identifier: Apache-2.0
"""A channel layer for Django Channels.

    CHANNEL_LAYERS = {"default": {"BACKEND": "belfry.channels.BelfryChannelLayer",
                                  "CONFIG": {"hosts": ["127.0.0.1:7450"]}}}

Topics:

    PREFIX.group.NAME     a group; each process with members subscribes once, so a group_send is one publish
    PREFIX.process.ID     the channels of one process; the key of a message is its channel
    PREFIX.channel.NAME   a named channel; its receivers form a consumer group

The layer has one client in a thread of its own, because `async_to_sync` makes a new event loop for each call."""
import asyncio
import os
import re
import secrets
import threading
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

import msgpack

from ._arguments import check_integer, seconds_of
from ._background import Background
from ._channel_queues import ChannelQueues
from ._client import Client
from ._errors import BelfryError, RequestError
from ._events import Gap
from ._filter import Topic
from ._job import Job
from ._message import Message
from ._notices import log
from ._options import Options
from ._publishes import TIMEOUT
from ._subscription import Subscription
from ._tasks import is_done_within
from ._worker import Worker

__all__ = ["BelfryChannelLayer"]

_GROUP_NAME = re.compile(r"[A-Za-z0-9_.-]{1,99}")
_CHANNEL_NAME = re.compile(r"(?=.{1,99}$)[A-Za-z0-9_.-]+(![A-Za-z0-9_.-]*)?")
# In seconds.
_SWEEP_EVERY, _DAY = 5, 86_400


def _check_name(what: str, pattern: "re.Pattern[str]", name: object) -> None:
    if not isinstance(name, str) or not pattern.fullmatch(name):
        raise TypeError(f"{what} name must be a string of fewer than 100 ASCII letters, digits, hyphens, underscores "
                        f"or periods, not {name!r}")


def _pack(message: object) -> bytes:
    if not isinstance(message, dict):
        raise TypeError(f"message must be a dict, not {type(message).__name__}")
    packed: bytes = msgpack.packb(message)
    return packed


def _process_of(channel: str) -> str | None:
    """None for a named channel."""
    return channel.partition("!")[0].rpartition(".")[2] if "!" in channel else None


class _Process:
    """The channels and group members of this process. All but `queues` is confined to the client's thread."""

    def __init__(self, prefix: str, queues: ChannelQueues, group_expiry: float) -> None:
        self.pid, self.id = os.getpid(), secrets.token_hex(8)
        self.queues = queues
        self.listens = False
        self._prefix, self._group_expiry = prefix, group_expiry
        # By group: when the membership of each channel expires.
        self._groups: dict[str, dict[str, float]] = {}
        self._sweeper: asyncio.TimerHandle | None = None
        # Named channels: until when each is consumed without a receiver.
        self._named: dict[str, float] = {}
        self._opened: dict[str, asyncio.Task[Subscription | Worker]] = {}

    async def listen(self, client: Client) -> None:
        topic = f"{self._prefix}.process.{self.id}"
        await self._open(topic, lambda: client.subscribe(Topic(topic), self._on_message, on_gap=_warn))
        await self._open(f"{topic}.groups", lambda: client.serve(
            Topic(f"{topic}.groups"), lambda request: self.change(client, *request.json())))
        self.listens = True

    async def work(self, client: Client, channel: str) -> None:
        """Takes one message of a named channel at a time, so that an idle process gets the next."""
        async def take(job: Job) -> None:
            await self.queues.hand_over(channel, job.payload)
        topic = f"{self._prefix}.channel.{channel}"
        self._named[channel] = time.monotonic() + self.queues.expiry
        await self._open(topic, lambda: client.work(topic, topic, take, prefetch=0, deadline=self.queues.expiry,
                                                    expire_after=_DAY))

    async def change(self, client: Client, group: str, channel: str, is_member: bool) -> None:
        topic = f"{self._prefix}.group.{group}"
        if is_member:
            self._groups.setdefault(topic, {})[channel] = time.monotonic() + self._group_expiry
            await self._open(topic, lambda: client.subscribe(Topic(topic), self._on_group_message, on_gap=_warn))
        else:
            self._discard(topic, channel)

    async def flush(self, _: Client) -> None:
        for topic, members in list(self._groups.items()):
            for channel in list(members):
                self._discard(topic, channel)
        self.queues.drop_before(float("inf"))

    async def _open(self, topic: str, begin: Callable[[], Awaitable[Subscription | Worker]]) -> None:
        """Once for all callers."""
        if self._sweeper is None:
            self._sweep_later()
        task = self._opened.get(topic)
        if task is None or task.done() and (task.cancelled() or task.exception() or task.result().closed):
            task = self._opened[topic] = asyncio.ensure_future(begin())
        if not await is_done_within(TIMEOUT, task):
            raise BelfryError("TIMEOUT", f"the broker has not confirmed {topic}", retryable=True, advise=True)
        if not task.cancelled():
            task.result()

    def _discard(self, topic: str, channel: str) -> None:
        members = self._groups.get(topic, {})
        if members.pop(channel, None) is None or members:
            return
        del self._groups[topic]
        self._close(topic)

    def _close(self, topic: str) -> None:
        task = self._opened.pop(topic)
        if not task.cancel() and not task.cancelled() and task.exception() is None:
            opened = task.result()
            if isinstance(opened, Subscription):
                opened._subscriber.end()
            else:
                opened._begin_stop()

    def _on_message(self, message: Message) -> None:
        self.queues.put([message.key], message.payload)

    def _on_group_message(self, message: Message) -> None:
        now = time.monotonic()
        self.queues.put([channel for channel, ends in self._groups.get(message.topic, {}).items() if ends > now],
                        message.payload)

    def _sweep(self) -> None:
        now = time.monotonic()
        self.queues.drop_before(now)
        for topic, channel in [(topic, channel) for topic, members in self._groups.items()
                               for channel, ends in members.items() if ends <= now]:
            self._discard(topic, channel)
        for channel, ends in list(self._named.items()):
            if self.queues.has_receivers(channel):
                self._named[channel] = now + self.queues.expiry
            elif ends <= now:
                del self._named[channel]
                self._close(f"{self._prefix}.channel.{channel}")
        self._sweep_later()

    def _sweep_later(self) -> None:
        self._sweeper = asyncio.get_running_loop().call_later(_SWEEP_EVERY, self._sweep)


def _warn(gap: Gap) -> None:
    log.warning("the channel layer has lost %s messages (%s)", gap.count or "some", gap.cause)


class BelfryChannelLayer:
    extensions = ["groups", "flush"]

    def __init__(self, hosts: str | Sequence[str | tuple[str, int]] = "127.0.0.1:7450", prefix: str = "asgi",
                 expiry: float = 60, group_expiry: float = 86_400, capacity: int = 100,
                 channel_capacity: "Mapping[str | re.Pattern[str], int] | None" = None, **options: Any) -> None:
        """`hosts` are nodes of one cluster. `options` are those of `belfry.connect`."""
        _check_name("The prefix", _GROUP_NAME, prefix)
        self.prefix = prefix
        self.expiry, self.group_expiry = seconds_of("expiry", expiry), seconds_of("group_expiry", group_expiry)
        self.capacity = check_integer("capacity", capacity, 1)
        self.channel_capacity = channel_capacity or {}
        servers = hosts if isinstance(hosts, str) else [
            ":".join(map(str, host)) if isinstance(host, (tuple, list)) else host for host in hosts]
        self._options = Options(servers, **options)
        self._lock = threading.Lock()
        self._start()

    async def new_channel(self, prefix: str = "specific") -> str:
        process = self._process()
        name = f"{prefix.rstrip('.')}.{process.id}!{secrets.token_hex(12)}"
        _check_name("Channel", _CHANNEL_NAME, name)
        if not process.listens:
            await self._background.call(process.listen)
        return name

    async def send(self, channel: str, message: dict[str, Any]) -> None:
        _check_name("Channel", _CHANNEL_NAME, channel)
        payload, owner = _pack(message), _process_of(channel)
        topic = f"{self.prefix}.channel.{channel}" if owner is None else f"{self.prefix}.process.{owner}"
        await self._background.call(lambda client: client.publish(topic, payload, key=channel))

    async def receive(self, channel: str) -> dict[str, Any]:
        process = self._process()
        if (payload := process.queues.pop(channel)) is None:
            _check_name("Channel", _CHANNEL_NAME, channel)
            if "!" not in channel:
                await self._background.call(lambda client: process.work(client, channel))
            elif _process_of(channel) != process.id:
                raise TypeError(f"{channel} is not from new_channel() of this process, so it cannot receive here")
            payload = await process.queues.get(channel)
        message: dict[str, Any] = msgpack.unpackb(payload, strict_map_key=False)
        return message

    async def group_add(self, group: str, channel: str) -> None:
        await self._change(group, channel, True)

    async def group_discard(self, group: str, channel: str) -> None:
        await self._change(group, channel, False)

    async def group_send(self, group: str, message: dict[str, Any]) -> None:
        _check_name("Group", _GROUP_NAME, group)
        payload = _pack(message)
        await self._background.call(lambda client: client.publish(f"{self.prefix}.group.{group}", payload))

    async def flush(self) -> None:
        """Drops the waiting messages and the group members of this process."""
        await self._background.call(self._process().flush)

    async def close(self) -> None:
        """Ends the connection. The next call makes another, without the channels and groups of this one."""
        background = self._background
        self._start()
        await asyncio.to_thread(background.close, 1, False)

    def _start(self) -> None:
        self._background = Background(self._options)
        self._own: _Process | None = None

    def _process(self) -> _Process:
        if self._own is None or self._own.pid != os.getpid():
            with self._lock:
                if self._own is None or self._own.pid != os.getpid():
                    queues = ChannelQueues(self.expiry, self.capacity, self.channel_capacity)
                    self._own = _Process(self.prefix, queues, self.group_expiry)
        return self._own

    async def _change(self, group: str, channel: str, is_member: bool) -> None:
        """The process that has the channel keeps its memberships."""
        _check_name("Group", _GROUP_NAME, group)
        _check_name("Channel", _CHANNEL_NAME, channel)
        process, owner = self._process(), _process_of(channel)
        if owner is None:
            raise TypeError(f"{channel} is a named channel; only channels from new_channel() can be in a group")
        if owner == process.id:
            return await self._background.call(lambda client: process.change(client, group, channel, is_member))
        try:
            await self._background.call(lambda client: client.request(f"{self.prefix}.process.{owner}.groups",
                                                                      [group, channel, is_member]))
        except RequestError as error:
            if error.code != "NOBODY_THERE":  # The process is gone, and its channels with it.
                raise
