# SPDX-License-Identifier: Apache-2.0
"""A channel layer for Django Channels.

    CHANNEL_LAYERS = {"default": {"BACKEND": "belfry.channels.BelfryChannelLayer",
                                  "CONFIG": {"hosts": ["127.0.0.1:7450"]}}}

Topics:

    PREFIX.group.NAME          a group; each process with members subscribes once, so a group_send is one publish
    PREFIX.process.ID          the channels of one process; the key of a message is its channel
    PREFIX.process.ID.groups   requests to add those channels to groups, or to discard them
    PREFIX.changes.ID          stored: such requests that the process was not there for
    PREFIX.channel.NAME        stored: a named channel; its receivers form a consumer group

The layer has one client in a thread of its own, because `async_to_sync` makes a new event loop for each call."""
import os
import re
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

import msgpack

from ._arguments import check_integer, seconds_of
from ._background import Background
from ._channel_process import ChannelProcess
from ._channel_queues import ChannelQueues
from ._errors import InvalidOption
from ._outage import options_of, publish_promptly

__all__ = ["BelfryChannelLayer"]

Host = str | tuple[str, int] | Mapping[str, Any]

_GROUP_NAME = re.compile(r"[A-Za-z0-9_.-]{1,99}")
_CHANNEL_NAME = re.compile(r"(?=.{1,99}$)[A-Za-z0-9_.-]+(![A-Za-z0-9_.-]*)?")


class _ForeignChannel(TypeError, AssertionError):
    """channels_redis raises an AssertionError."""


def _check_name(what: str, pattern: "re.Pattern[str]", name: object) -> None:
    if not isinstance(name, str) or not pattern.fullmatch(name):
        raise TypeError(f"{what} name must be a string of fewer than 100 ASCII letters, digits, hyphens, underscores "
                        f"or periods, not {name!r}")


def _process_of(channel: str) -> str | None:
    """None for a named channel."""
    return channel.partition("!")[0].rpartition(".")[2] if "!" in channel else None


def _server_of(host: Any) -> Any:
    """Of the forms that channels_redis takes."""
    if isinstance(host, Mapping):
        if set(host) not in ({"address"}, {"host"}, {"host", "port"}):
            raise InvalidOption('hosts: a dict has "address", or "host" and "port"; other options belong beside hosts')
        host = host.get("address") or ((host["host"], host["port"]) if "port" in host else host["host"])
    if isinstance(host, (tuple, list)) and len(host) == 2:
        name = str(host[0]).strip("[]")
        return f"[{name}]:{host[1]}" if ":" in name else f"{name}:{host[1]}"
    return host


class BelfryChannelLayer:
    extensions = ["groups", "flush"]

    def __init__(self, hosts: str | Sequence[Host] | None = None, prefix: str = "asgi",
                 expiry: float = 60, group_expiry: float = 86_400, capacity: int = 100,
                 channel_capacity: "Mapping[str | re.Pattern[str], int] | None" = None, **options: Any) -> None:
        """`hosts` are nodes of one cluster. `options` are those of `belfry.connect`."""
        _check_name("The prefix", _GROUP_NAME, prefix)
        self.prefix = prefix
        self.expiry, self.group_expiry = seconds_of("expiry", expiry), seconds_of("group_expiry", group_expiry)
        self.capacity = check_integer("capacity", capacity, 1)
        self.channel_capacity = channel_capacity or {}
        servers = hosts if hosts is None or isinstance(hosts, str) else [_server_of(host) for host in hosts]
        self._options = options_of(servers, options)
        self._start()

    def serialize(self, message: dict[str, Any]) -> bytes:
        """A subclass may override it, together with `deserialize`."""
        packed: bytes = msgpack.packb(message)
        return packed

    def deserialize(self, payload: bytes) -> Any:
        return msgpack.unpackb(payload, strict_map_key=False)

    async def new_channel(self, prefix: str = "specific") -> str:
        process = self._process()
        name = f"{prefix.rstrip('.')}.{process.id}!{secrets.token_hex(12)}"
        _check_name("Channel", _CHANNEL_NAME, name)
        if not process.listens:
            await self._background.call(lambda client: process.on(client).listen())
        return name

    async def send(self, channel: str, message: dict[str, Any]) -> None:
        _check_name("Channel", _CHANNEL_NAME, channel)
        payload, owner, process = self._pack(message), _process_of(channel), self._process()
        topic = f"{self.prefix}.process.{owner}"
        await self._background.call(lambda client: process.on(client).named.send(client, channel, payload)
                                    if owner is None else publish_promptly(client, topic, payload, channel))

    async def receive(self, channel: str) -> dict[str, Any]:
        """Skips messages that it cannot read, because an exception would end the consumer."""
        process = self._process()
        queues = process.queues
        if not isinstance(channel, str) or channel not in queues.read_at:  # Otherwise it has been checked.
            _check_name("Channel", _CHANNEL_NAME, channel)
            if _process_of(channel) not in (None, process.id):
                raise _ForeignChannel(f"{channel} is not from new_channel() of this process, so it cannot receive here")
        while True:
            payload = await (queues.get(channel) if "!" in channel else self._receive_named(process, channel))
            try:
                message = self.deserialize(payload)
            except Exception:
                message = None
            if isinstance(message, dict):
                return message
            queues.unreadable += 1

    async def group_add(self, group: str, channel: str) -> None:
        await self._change(group, channel, True)

    async def group_discard(self, group: str, channel: str) -> None:
        await self._change(group, channel, False)

    async def group_send(self, group: str, message: dict[str, Any]) -> None:
        _check_name("Group", _GROUP_NAME, group)
        topic, payload = f"{self.prefix}.group.{group}", self._pack(message)
        await self._background.call(lambda client: publish_promptly(client, topic, payload))

    async def flush(self) -> None:
        """Drops the waiting messages and the group members of this process."""
        process = self._process()
        await self._background.call(lambda client: process.on(client).flush())

    async def close(self) -> None:
        """Ends the connection. The next call makes another, without the channels and groups of this one."""
        background = self._background
        self._start()
        await background.aclose(1)

    async def close_pools(self) -> None:
        """channels_redis closes the connections of the running event loop here. This layer has none that belong to an
        event loop."""

    def _start(self) -> None:
        self._background = Background(self._options, keeps_trying=True)
        # Channels drops its layers without closing them when the settings change.
        self._background.close_with(self)
        self._processes: dict[int, ChannelProcess] = {}

    def _process(self) -> ChannelProcess:
        pid = os.getpid()
        return self._processes.get(pid) or self._processes.setdefault(pid, ChannelProcess(
            self.prefix, ChannelQueues(self.expiry, self.capacity, self.channel_capacity), self.group_expiry))

    def _pack(self, message: dict[str, Any]) -> bytes:
        if not isinstance(message, dict):
            raise TypeError(f"message must be a dict, not {type(message).__name__}")
        return self.serialize(message)

    async def _receive_named(self, process: ChannelProcess, channel: str) -> bytes:
        with process.named.receiving(channel):
            await self._background.call(lambda client: process.on(client).named.consume(client, channel))
            return await process.queues.get(channel)

    async def _change(self, group: str, channel: str, is_member: bool) -> None:
        _check_name("Group", _GROUP_NAME, group)
        _check_name("Channel", _CHANNEL_NAME, channel)
        process, owner = self._process(), _process_of(channel)
        if owner is None and is_member:
            await self._background.call(lambda client: process.on(client).named.add(client, group, channel))
        elif owner is None:
            await self._background.call(lambda client: process.named.discard(client, group, channel))
        elif owner == process.id:
            await self._background.call(lambda client: process.on(client).change(group, channel, is_member))
        else:
            other, change = owner, (group, channel, is_member)
            await self._background.call(lambda client: process.others.send(client, other, change))
