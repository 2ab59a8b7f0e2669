# SPDX-License-Identifier: Apache-2.0
"""Client managers for python-socketio, in place of its Redis managers.

    socketio.AsyncServer(client_manager=AsyncBelfryManager("127.0.0.1:7450"))
    socketio.Server(client_manager=BelfryManager("127.0.0.1:7450"))

Packets travel on one topic. Each manager has a client in a thread of its own, so any thread or event loop can emit."""
import asyncio
import contextlib
import inspect
import json as standard_json
import os
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import Any

import socketio

from ._arguments import check_topic
from ._background import Background, check_plain
from ._client import Client
from ._errors import BelfryError
from ._filter import Topic
from ._gevent import threads_are_greenlets
from ._notices import log
from ._open_topics import OpenTopics
from ._options import Options
from ._outage import options_of, publish_promptly, wait_for_session
from ._socketio_packets import pack, unpack
from ._subscription import Subscription

__all__ = ["AsyncBelfryManager", "BelfryManager"]

# In seconds, after a failure to connect or to subscribe.
_RETRY_AFTER = 1
# How many packets cross to the server's thread at a time.
_BATCH_MAX = 256
# Where python-socketio exports them depends on its version.
_AsyncBase: Any = socketio.AsyncRedisManager.__mro__[1]
_Base: Any = socketio.PubSubManager


class _Packets:
    """The topic of a manager. Its coroutines run in the client's thread."""

    def __init__(self, topic: str) -> None:
        self.is_server = False
        self._topic = topic
        self._client: Client | None = None

    async def publish(self, client: Client, payload: bytes) -> None:
        # A server's own clients get its packets through the broker, too, and the first of them may already be waiting.
        if self.is_server:
            await wait_for_session(client)
            with contextlib.suppress(BelfryError):  # `take` reports it.
                await self._subscribe(client)
        await publish_promptly(client, self._topic, payload)

    async def take(self, client: Client) -> list[dict[str, Any]]:
        """Waits for the next packets. Empty if the subscription has ended."""
        messages = await self._subscribe(client)
        if messages is None or (first := await anext(messages, None)) is None:
            return []
        payloads = [first.payload]
        while messages.queued and len(payloads) < _BATCH_MAX:
            payloads.append((await anext(messages)).payload)
        packets = [packet for packet in map(unpack, payloads) if packet is not None]
        if len(packets) < len(payloads):
            client._connection.notices.report(BelfryError(
                "PROTOCOL_ERROR", f"{self._topic} has a message that is no Socket.IO packet"))
        return packets

    async def _subscribe(self, client: Client) -> Subscription | None:
        if client is not self._client:  # In each process.
            self._client, self._open = client, OpenTopics(lambda: None)
        await self._open.open(client, self._topic, lambda: client.subscribe(
            Topic(self._topic), on_gap=lambda gap: client._connection.notices.warn_of_loss(
                "Socket.IO has lost packets from other servers", gap)))
        messages = self._open.get(self._topic)
        return messages if isinstance(messages, Subscription) else None


class _Manager:
    """What both managers share."""
    name = "belfry"
    server: Any

    @property
    def host_id(self) -> str:
        """A server skips the packets that have its own id, so forked workers must not share their parent's."""
        return self._host_id if os.getpid() == self._host_pid else f"{self._host_id}-{os.getpid()}"

    @host_id.setter
    def host_id(self, value: str) -> None:
        self._host_id, self._host_pid = value, os.getpid()

    def _connect_lazily(self, options: Options, channel: str, json: Any) -> None:
        self._background, self._packets, self._json = Background(options, keeps_trying=True), _Packets(channel), json
        self._background.close_with(self)

    def _pack(self, packet: dict[str, Any]) -> bytes:
        return pack(packet, self._json or getattr(getattr(self.server, "packet_class", None), "json", standard_json))

    def _report(self, error: BelfryError) -> None:
        if error.code != "CLIENT_CLOSED":
            log.error("Socket.IO cannot receive from Belfry, retrying: %s", error)


class AsyncBelfryManager(_Manager, _AsyncBase):  # type: ignore[misc]
    """`channel` is the topic. `json` encodes data in place of the server's module. `options` are those of
    `belfry.connect`."""

    def __init__(self, servers: str | Sequence[str] | None = None, channel: str = "socketio",
                 write_only: bool = False, logger: Any = None, json: Any = None, **options: Any) -> None:
        check_topic(channel)
        super().__init__(channel=channel, write_only=write_only, logger=logger)
        self._loops: list[asyncio.AbstractEventLoop] = []
        options.update({name: _on_loop(self._loops, each) for name, each in options.items()
                        if inspect.iscoroutinefunction(each)})
        self._connect_lazily(options_of(servers, options), channel, json)

    def initialize(self) -> None:
        self._packets.is_server = not self.write_only
        super().initialize()

    async def close(self) -> None:
        """Stops listening, and ends the connection."""
        if listener := getattr(self, "thread", None):
            listener.cancel()
            await asyncio.wait([listener])
        await self._background.aclose()

    async def _publish(self, data: dict[str, Any]) -> None:
        payload, packets = self._pack(data), self._packets
        if not packets.is_server or not self._loops:
            self._loops[:] = [asyncio.get_running_loop()]
        await self._background.call(lambda client: packets.publish(client, payload))

    async def _listen(self) -> AsyncIterator[dict[str, Any]]:
        self._loops[:] = [asyncio.get_running_loop()]
        while True:
            try:
                for packet in await self._background.call(self._packets.take):
                    yield packet
            except BelfryError as error:
                self._report(error)
                await asyncio.sleep(_RETRY_AFTER)


def _on_loop(loops: list[asyncio.AbstractEventLoop], callback: Callable[..., Any]) -> Callable[..., Any]:
    """A coroutine function of the application runs on the application's event loop, as long as that is running."""
    async def call(*arguments: Any) -> Any:
        for loop in loops[:]:
            if loop.is_running():
                return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(callback(*arguments), loop))
        return await callback(*arguments)
    return call


class BelfryManager(_Manager, _Base):  # type: ignore[misc]
    """For servers with threads or gevent, and with `write_only` for emitting from Django views and Celery tasks."""

    def __init__(self, servers: str | Sequence[str] | None = None, channel: str = "socketio",
                 write_only: bool = False, logger: Any = None, json: Any = None, **options: Any) -> None:
        check_topic(channel)
        for callback in ("on_state", "on_notice"):
            check_plain(options.get(callback))
        super().__init__(channel=channel, write_only=write_only, logger=logger)
        self._connect_lazily(options_of(servers, options), channel, json)

    def initialize(self) -> None:
        self._packets.is_server = not self.write_only
        if self._packets.is_server and "gevent" in self.server.async_mode and not threads_are_greenlets():
            raise RuntimeError("BelfryManager would block this gevent server; call gevent.monkey.patch_all() first")
        super().initialize()

    def close(self) -> None:
        """Stops listening, and ends the connection."""
        self._background.close()

    def _publish(self, data: dict[str, Any]) -> None:
        payload, packets = self._pack(data), self._packets
        self._background.thread().run(lambda client: packets.publish(client, payload))

    def _listen(self) -> Iterator[dict[str, Any]]:
        while self._background.state != "closed":
            try:
                yield from self._background.thread().run(self._packets.take)
            except BelfryError as error:
                self._report(error)
                time.sleep(0 if error.code == "CLIENT_CLOSED" else _RETRY_AFTER)
