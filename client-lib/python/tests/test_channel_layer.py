# SPDX-License-Identifier: Apache-2.0
"""The channel layer by itself. Two layers stand for two processes."""
import asyncio
import contextlib
import gc
import hashlib
import json
import signal
import threading

import pytest

import belfry
from belfry.channels import BelfryChannelLayer
from stage import block_until, command, eventually, fails_with, looks


@contextlib.asynccontextmanager
async def two_layers(broker, **config):
    host = broker.address.rpartition(":")[0]
    layers = [BelfryChannelLayer([(host, broker.ports["grpc"])], **config) for _ in range(2)]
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
        process = layer._process()
        await eventually("all is forgotten", lambda: not process._groups and not process.queues._queues)


async def test_each_message_of_a_named_channel_has_one_receiver(broker, advance_clock):
    async with two_layers(broker) as layers:
        got = []

        async def work(layer):
            while True:
                got.append((await layer.receive("jobs"))["n"])
        workers = [asyncio.create_task(work(layer)) for layer in layers]
        await eventually("both wait", lambda: all(layer._process().queues._receivers for layer in layers))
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
        await eventually("both have left the consumer group",
                         lambda: not any(layer._process()._topics._open for layer in layers))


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


async def test_wrong_names_and_messages(belfry_broker):
    layer = BelfryChannelLayer(belfry_broker.address)
    for call in (layer.send("a b", {}), layer.send("a", "text"), layer.group_send("a.*", {}),
                 layer.group_send("x" * 100, {}), layer.receive("specific.other!process"), layer.receive([])):
        with pytest.raises(TypeError):
            await call
    with pytest.raises(ValueError, match="HOST:PORT"):
        BelfryChannelLayer(["redis://localhost:6379"])


@pytest.mark.parametrize("host, address", [
    (("::1", 7), "[::1]:7"), (["[::1]", "7"], "[::1]:7"), ({"host": "a", "port": 7}, "a:7"), ({"host": "a"}, "a:7450"),
    ({"address": ("a", 7)}, "a:7"), ({"address": "a:7"}, "a:7")])
def test_hosts_as_channels_redis_takes_them(host, address):
    assert BelfryChannelLayer([host])._options.servers == [address]


async def test_a_named_channel_keeps_messages_until_they_expire_or_are_flushed(belfry_broker, monkeypatch):
    async with two_layers(belfry_broker) as (one, two):
        await one.send("jobs", {"n": "flushed"})
        await one.flush()
        with monkeypatch.context() as patch:
            patch.setattr("time.time", lambda: 0)
            await one.send("jobs", {"n": "expired"})
        await one.send("jobs", {"n": "kept"})
        assert await two.receive("jobs") == {"n": "kept"}


async def test_a_process_that_has_stopped_receiving_keeps_no_job(belfry_broker):
    async with two_layers(belfry_broker, expiry=3600) as (busy, idle):
        await idle.send("jobs", {"n": "first"})
        await busy.receive("jobs")
        for number in range(10):
            await idle.send("jobs", {"n": number})
        assert sorted([(await idle.receive("jobs"))["n"] for _ in range(10)]) == list(range(10))
        await idle.send("jobs", {"n": "last"})
        assert await busy.receive("jobs") == {"n": "last"}


async def test_named_channels_survive_the_loss_of_a_node(stage):
    nodes = stage.cluster()
    async with two_layers(nodes[0]) as (layer, _):
        # On a busy machine the layer's first declaration can time out.
        show = ("topic", "show", "asgi.channel.warm-up", "--json")
        for declared in looks("the declaration", lambda: '"disk"' in command(nodes[0], *show)):
            if not declared:
                await layer.send("warm-up", {})
        channels = [f"jobs-{number}" for number in range(6)]
        for channel in channels:
            await layer.send(channel, {"type": "before"})
        await layer.send("first", {})
        await layer.receive("first")  # The first consumer group changes settings, which needs all nodes.
        command(nodes[0], "wait", "--replicas", "--timeout", "60s")
        nodes[1].kill()
        for channel in channels:
            await layer.send(channel, {"type": "after"})
            assert [(await layer.receive(channel))["type"] for _ in range(2)] == ["before", "after"]


async def test_a_named_channel_in_a_group(belfry_broker):
    async with two_layers(belfry_broker) as (one, two):
        for layer in (one, two):
            await layer.group_add("room", "audit")
        await one.group_send("room", {"n": "once"})
        assert await two.receive("audit") == {"n": "once"}
        await one.group_discard("room", "audit")
        await one.group_send("room", {"n": "after the discard"})
        await one.send("audit", {"n": "last"})
        assert await two.receive("audit") == {"n": "last"}


async def test_a_burst_reaches_a_consumer_that_reads(belfry_broker):
    async with two_layers(belfry_broker, capacity=10) as (layer, sender):
        channel, marker = await layer.new_channel(), await layer.new_channel()
        await layer.group_add("room", channel)
        await sender.send(channel, {})
        await layer.receive(channel)
        await asyncio.gather(*(sender.group_send("room", {"n": number}) for number in range(500)))
        await sender.send(marker, {})
        await layer.receive(marker)
        assert [(await layer.receive(channel))["n"] for _ in range(500)] == list(range(500))


async def test_foreign_messages_are_skipped(belfry_broker):
    async with two_layers(belfry_broker) as (layer, _):
        channel = await layer.new_channel()
        await layer.group_add("room", channel)
        for text in ('{"type": "said"}', "7", ""):
            command(belfry_broker, "pub", "asgi.group.room", text)
        await layer.group_send("room", {"type": "own"})
        assert await layer.receive(channel) == {"type": "own"}


async def test_a_subclass_can_serialize(belfry_broker):
    class JsonLayer(BelfryChannelLayer):
        def serialize(self, message):
            return json.dumps(message, default=list).encode()

        def deserialize(self, payload):
            return json.loads(payload)
    layer = JsonLayer(belfry_broker.address)
    await layer.send(channel := await layer.new_channel(), {"set": {1}})
    assert await layer.receive(channel) == {"set": [1]}
    await layer.close()


async def test_changes_reach_a_process_that_is_reconnecting(stage, broker, caplog):
    proxy = await stage.proxy(broker)
    web, task = BelfryChannelLayer(proxy.address), BelfryChannelLayer(broker.address)
    channel = await web.new_channel()
    for group in ("private", *(f"user-{number}" for number in range(50))):
        await web.group_add(group, channel)
    paused = threading.Event()
    web._background.thread()._loop.call_soon_threadsafe(paused.wait)
    broker.kill()
    broker.start()
    await task.group_discard("private", channel)
    await task.group_add("public", channel)
    paused.set()
    await asyncio.to_thread(command, broker, "wait", "--subscribers", "asgi.group.public=1", "--timeout", "60s")
    for group in ("private", "public"):
        await task.group_send(group, {"to": group})
    assert await web.receive(channel) == {"to": "public"}
    assert caplog.text.count("has lost messages") == 1
    await asyncio.gather(web.close(), task.close())


def users(stage, subscribe):
    passwords = stage.directory / "passwords"
    passwords.write_text(f"web:{hashlib.sha256(b'the-long-password-of-web').hexdigest()}\n")
    passwords.chmod(0o600)
    return (f'[security]\npassword_file = "{passwords}"\n'
            f'[[users]]\nname = "web"\npublish = ["asgi.>", "belfry.group.asgi.>"]\nsubscribe = ["{subscribe}"]\n')


LOGIN = {"user": "web", "password": "the-long-password-of-web"}


async def test_consumers_hear_again_when_a_permission_returns(stage):
    broker = stage.broker(config=users(stage, "asgi.>"))

    def reload(subscribe):
        (broker.directory / "belfry.toml").write_text(users(stage, subscribe))
        broker.process.send_signal(signal.SIGHUP)
    async with two_layers(broker, **LOGIN) as (layer, _):
        channel = await layer.new_channel()
        await layer.group_add("room", channel)
        process = layer._process()
        reload("other.>")
        await eventually("it is refused", lambda: not process.listens)
        with fails_with("PERMISSION_DENIED"):
            await layer.new_channel()
        reload("asgi.>")
        await eventually("it is back", lambda: process.listens and process._topics.get("asgi.group.room"))
        await layer.group_send("room", {"type": "again"})
        assert await layer.receive(channel) == {"type": "again"}


async def test_a_user_that_cannot_declare_topics_learns_of_each_loss(stage, caplog, monkeypatch):
    monkeypatch.setattr("belfry._channel_changes._RECONNECT_PATIENCE", 0)
    async with two_layers(stage.broker(config=users(stage, "asgi.>")), **LOGIN) as (one, two):
        await one.send("jobs", {"n": "lost"})
        assert "belfry topic set --wildcard 'asgi.channel.>'" in caplog.text
        with fails_with("NOBODY_THERE") as caught:
            await one.group_discard("room", "specific.0123456789abcdef!gone")
        assert "belfry topic set --wildcard 'asgi.changes.>'" in str(caught.value)
        receiving = asyncio.create_task(two.receive("jobs"))
        await eventually("it waits", lambda: two._process().queues._receivers)
        await one.send("jobs", {"n": "live"})
        assert await receiving == {"n": "live"}


async def test_calls_do_not_wait_out_a_long_outage(broker, advance_clock):
    async with two_layers(broker, timeout=3600) as (layer, fresh):
        channel = await layer.new_channel()
        await layer.group_add("room", channel)
        broker.kill()
        await eventually("it has noticed", lambda: layer._background.state == "reconnecting")
        await fresh.flush()
        advance_clock(3601)
        with fails_with("CONNECTION_LOST", belfry.PublishError) as caught:
            await layer.group_send("room", {})
        assert caught.value.published is False
        with fails_with("CONNECTION_LOST", belfry.ConnectError):
            await fresh.group_send("room", {})
        await layer.group_discard("room", channel)
        broker.start()
        await layer.group_send("room", {})


def test_a_layer_that_is_dropped_leaves_no_thread(belfry_broker):
    before = set(threading.enumerate())
    layer = BelfryChannelLayer(belfry_broker.address)
    asyncio.run(layer.group_add("room", asyncio.run(layer.new_channel())))
    del layer
    gc.collect()
    block_until("its thread has ended", lambda: set(threading.enumerate()) == before)


@pytest.mark.parametrize("forever", [2**31, float("inf")])
async def test_an_expiry_beyond_the_longest_retention(broker, forever):
    async with two_layers(broker, expiry=forever, group_expiry=forever) as (one, two):
        await one.send("jobs", {"type": "kept"})
        assert await two.receive("jobs") == {"type": "kept"}
