# SPDX-License-Identifier: Apache-2.0
"""The channel layer by itself. Two layers stand for two processes."""
import asyncio
import contextlib

import pytest

from belfry.channels import BelfryChannelLayer
from stage import HOST, command, eventually


@contextlib.asynccontextmanager
async def two_layers(broker, **config):
    layers = [BelfryChannelLayer([(HOST, broker.ports["grpc"])], **config) for _ in range(2)]
    try:
        yield layers
    finally:
        for layer in layers:
            await layer.close()


async def test_groups_and_channels_across_processes(stage, broker):
    client = await stage.connect(broker)
    async with two_layers(broker) as (one, two):
        ann, bob, cy = await one.new_channel(), await one.new_channel("my."), await two.new_channel()
        for channel in (ann, bob, cy):
            await two.group_add("room", channel)
        message = {"type": "said", "bytes": b"\0", 1: [None]}
        await one.group_send("room", message)
        received = [await one.receive(ann), await one.receive(bob), await two.receive(cy)]
        assert received == [message] * 3 and received[0] is not received[1]
        await two.group_discard("room", ann)
        await two.group_send("room", {"type": "for the others"})
        await two.send(ann, {"type": "for ann"})
        assert (await one.receive(ann), await one.receive(bob)) == ({"type": "for ann"}, {"type": "for the others"})
        await one.flush()
        await two.group_discard("room", cy)
        await two.group_add("room", "specific.0123456789abcdef!gone")
        for layer in (one, two):
            await layer.group_send("nobody", {})
        assert (await client.publish("asgi.group.room", "", counts=True)).subscribers == 0


async def test_capacity_and_expiry(broker, advance_clock):
    async with two_layers(broker, capacity=2, channel_capacity={"large.*": 9}, group_expiry=60) as (layer, _):
        small, large, marker = await layer.new_channel(), await layer.new_channel("large"), await layer.new_channel()

        async def send_to_group(*numbers):
            for number in numbers:
                await layer.group_send("room", {"n": number})
            await layer.send(marker, {})
            await layer.receive(marker)
        for channel in (small, large):
            await layer.group_add("room", channel)
        await send_to_group(0, 1, 2, 3)
        assert (await layer.receive(small), await layer.receive(large)) == ({"n": 2}, {"n": 0})
        advance_clock(70)
        await send_to_group(4)
        await layer.send(large, {"n": "new"})
        assert await layer.receive(large) == {"n": "new"}
        await eventually("all is forgotten", lambda: not layer._own._groups and not layer._own.queues._queues)


async def test_each_message_of_a_named_channel_has_one_receiver(broker, advance_clock):
    async with two_layers(broker) as layers:
        got = []

        async def work(layer):
            while True:
                got.append((await layer.receive("jobs"))["n"])
        workers = [asyncio.create_task(work(layer)) for layer in layers]
        await eventually("both wait", lambda: all(layer._own and layer._own.queues._receivers for layer in layers))
        for number in range(50):
            await layers[0].send("jobs", {"n": number})
        await eventually("all have come", lambda: len(got) == 50)
        assert sorted(got) == list(range(50))
        for worker in workers:
            worker.cancel()
        await asyncio.wait(workers)
        for seconds in (0, 70):
            advance_clock(seconds)
            for layer in layers:
                await layer.group_send("nobody", {})  # Its thread has caught up.
        await eventually("both have left the consumer group", lambda: not any(layer._own._opened for layer in layers))


def test_each_call_in_an_event_loop_of_its_own_and_a_broker_that_restarts(broker):
    layer = BelfryChannelLayer(broker.address)
    channel = asyncio.run(layer.new_channel())
    asyncio.run(layer.group_add("room", channel))
    broker.kill()
    broker.start()
    command(broker, "wait", "--subscribers", "asgi.group.room=1", "--timeout", "60s")
    asyncio.run(layer.group_send("room", {"type": "again"}))
    assert asyncio.run(layer.receive(channel)) == {"type": "again"}
    asyncio.run(layer.close())


async def test_wrong_names_and_messages(broker):
    layer = BelfryChannelLayer(broker.address)
    for call in (layer.send("a b", {}), layer.send("a", "text"), layer.group_send("a.*", {}),
                 layer.group_send("x" * 100, {}), layer.group_add("room", "named"),
                 layer.receive("specific.other!process")):
        with pytest.raises(TypeError):
            await call
    with pytest.raises(ValueError, match="HOST:PORT"):
        BelfryChannelLayer(["redis://localhost:6379"])
