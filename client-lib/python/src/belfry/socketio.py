# SPDX-License-Identifier: Apache-2.0
"""Client managers for python-socketio, in place of its Redis managers.

    socketio.AsyncServer(client_manager=AsyncBelfryManager("127.0.0.1:7450"))
    socketio.Server(client_manager=BelfryManager("127.0.0.1:7450"))

Packets travel on one topic, as MessagePack. Nothing that is received is unpickled."""
import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Iterator, Sequence
from typing import Any

import msgpack
import socketio

from . import blocking
from ._arguments import check_topic
from ._errors import BelfryError
from ._events import Gap
from ._filter import Topic
from ._lazy_client import LazyClient
from ._message import Message
from ._notices import log
from ._options import Options

__all__ = ["AsyncBelfryManager", "BelfryManager"]

# In seconds, after a failure to connect or to subscribe.
_RETRY_AFTER = 1
# Where python-socketio exports them depends on its version.
_AsyncBase: Any = socketio.AsyncRedisManager.__mro__[1]
_Base: Any = socketio.PubSubManager


def _pack(packet: dict[str, Any]) -> bytes:
    # Data that is a tuple becomes several arguments of the event, and a list becomes one.
    packed: bytes = msgpack.packb([packet, isinstance(packet.get("data"), tuple)])
    return packed


def _unpack(message: Message) -> list[dict[str, Any]]:
    """Empty if the message is no packet."""
    try:
        packet, is_tuple = msgpack.unpackb(message.payload, strict_map_key=False)
        return [{**packet, "data": tuple(packet["data"])} if is_tuple else {**packet}]
    except (ValueError, TypeError, KeyError):
        log.warning("%s has a message that is no Socket.IO packet", message.topic)
        return []


def _warn(gap: Gap) -> None:
    log.warning("Socket.IO has lost %s packets from other servers (%s)", gap.count or "some", gap.cause)


class AsyncBelfryManager(_AsyncBase):  # type: ignore[misc]
    """`channel` is the topic. `options` are those of `belfry.connect`."""
    name = "belfry"

    def __init__(self, servers: str | Sequence[str] = "127.0.0.1:7450", channel: str = "socketio",
                 write_only: bool = False, logger: Any = None, **options: Any) -> None:
        check_topic(channel)
        super().__init__(channel=channel, write_only=write_only, logger=logger)
        self._client = LazyClient(Options(servers, **options))
        self._listening = asyncio.Event()

    async def close(self) -> None:
        """Stops listening, and ends the connection."""
        if listener := getattr(self, "thread", None):
            listener.cancel()
            await asyncio.wait([listener])
        await self._client.close()

    async def _publish(self, data: dict[str, Any]) -> None:
        client = await self._client.get()
        # A server's own clients get its packets through the broker, too, and the first of them may already be waiting.
        if hasattr(self, "thread") and not self._listening.is_set():
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._listening.wait(), _RETRY_AFTER)
        await client.publish(self.channel, _pack(data))

    async def _listen(self) -> AsyncIterator[dict[str, Any]]:
        while True:
            try:
                async with (await self._client.get()).subscribe(Topic(self.channel), on_gap=_warn) as messages:
                    self._listening.set()
                    async for message in messages:
                        for packet in _unpack(message):
                            yield packet
            except BelfryError as error:
                self._listening.set()
                log.error("Socket.IO cannot receive from Belfry, retrying: %s", error)
            await asyncio.sleep(_RETRY_AFTER)


class BelfryManager(_Base):  # type: ignore[misc]
    """For servers with threads, and with `write_only` for emitting from Django views and Celery tasks."""
    name = "belfry"

    def __init__(self, servers: str | Sequence[str] = "127.0.0.1:7450", channel: str = "socketio",
                 write_only: bool = False, logger: Any = None, **options: Any) -> None:
        check_topic(channel)
        super().__init__(channel=channel, write_only=write_only, logger=logger)
        self._client = blocking.connect_lazily(servers, **options)
        self._messages: blocking.Subscription | None = None

    def initialize(self) -> None:
        # A server's own clients get its packets through the broker, too, so it subscribes before the first connects.
        if not self.write_only:
            self._messages = self._subscribe()
        super().initialize()

    def close(self) -> None:
        """Stops listening, and ends the connection."""
        self._client.close()

    def _subscribe(self) -> blocking.Subscription | None:
        try:
            return self._client.subscribe(Topic(self.channel), on_gap=_warn)
        except BelfryError as error:
            log.error("Socket.IO cannot receive from Belfry, retrying: %s", error)
            return None

    def _publish(self, data: dict[str, Any]) -> None:
        self._client.publish(self.channel, _pack(data))

    def _listen(self) -> Iterator[dict[str, Any]]:
        while True:
            try:
                for message in self._messages or ():
                    yield from _unpack(message)
            except BelfryError as error:
                log.error("Socket.IO cannot receive from Belfry, retrying: %s", error)
            if self._client.state == "closed":
                return
            time.sleep(_RETRY_AFTER)
            self._messages = self._subscribe()
