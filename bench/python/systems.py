# SPDX-License-Identifier: Apache-2.0
"""The two libraries behind one interface."""
import asyncio
from collections.abc import Callable
from typing import Any

import redis.asyncio
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer

import belfry
from belfry.channels import BelfryChannelLayer

TOPIC = "bench.python"
# Gets a payload, and returns whether it was the last.
Take = Callable[[bytes], bool]


class Belfry:
    def __init__(self, address: str) -> None:
        self._address = address
        self.gaps = 0

    async def connect(self) -> None:
        self._client = await belfry.connect(self._address)
        self.publish = self._client.publish

    async def publish_batch(self, payload: bytes, count: int) -> None:
        for result in [self._client.publish_nowait(TOPIC, payload) for _ in range(count)]:
            await result

    async def iterate(self, ready: Callable[[], None], take: Take) -> None:
        messages = await self._client.subscribe(TOPIC, on_gap=self._on_gap)
        ready()
        async for message in messages:
            if take(message.payload):
                return

    async def call_back(self, ready: Callable[[], None], take: Take) -> None:
        done = asyncio.Event()
        await self._client.subscribe(TOPIC, lambda message: done.set() if take(message.payload) else None,
                                     on_gap=self._on_gap)
        ready()
        await done.wait()

    def layer(self, _: str) -> Any:
        return BelfryChannelLayer(self._address)

    def _on_gap(self, _: belfry.Gap) -> None:
        self.gaps += 1


class Redis:
    gaps = 0

    def __init__(self, address: str) -> None:
        self._url = f"redis://{address}"

    async def connect(self) -> None:
        if not redis.asyncio.connection.HIREDIS_AVAILABLE:
            raise RuntimeError("redis.asyncio does not find hiredis")
        self._client = redis.asyncio.from_url(self._url)
        self.publish = self._client.publish

    async def publish_batch(self, payload: bytes, count: int) -> None:
        pipeline = self._client.pipeline(transaction=False)
        for _ in range(count):
            pipeline.publish(TOPIC, payload)
        await pipeline.execute()

    async def iterate(self, ready: Callable[[], None], take: Take) -> None:
        subscription = self._client.pubsub()
        await subscription.subscribe(TOPIC)
        messages = subscription.listen()
        await anext(messages)
        ready()
        async for message in messages:
            if take(message["data"]):
                return

    async def call_back(self, ready: Callable[[], None], take: Take) -> None:
        done = asyncio.Event()
        subscription = self._client.pubsub()
        await subscription.subscribe(**{TOPIC: lambda message: done.set() if take(message["data"]) else None})
        messages = subscription.listen()
        await anext(messages)
        ready()
        reading = asyncio.ensure_future(anext(messages))  # It calls the handler, and yields nothing.
        await done.wait()
        reading.cancel()

    def layer(self, scenario: str) -> Any:
        return (RedisPubSubChannelLayer if scenario == "channels-pubsub" else RedisChannelLayer)([self._url])


System = Belfry | Redis
SYSTEMS: dict[str, type[Belfry] | type[Redis]] = {"belfry": Belfry, "redis.asyncio": Redis}
