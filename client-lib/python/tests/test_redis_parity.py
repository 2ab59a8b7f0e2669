# SPDX-License-Identifier: Apache-2.0
"""One set of scenarios for the channel layer and the Socket.IO manager, against Belfry and against Redis."""
import asyncio
import contextlib
import datetime
import decimal
import json
import pathlib
import socket
import subprocess
import uuid

import aiohttp.web
import pytest
import socketio
from channels_redis.core import RedisChannelLayer

from belfry.channels import BelfryChannelLayer
from belfry.socketio import AsyncBelfryManager
from stage import HOST, block_until, free_port


@pytest.fixture(params=["belfry", "redis"])
def address(request, stage):
    if request.param == "belfry":
        yield f"belfry://{request.getfixturevalue('belfry_broker').address}"
        return
    port = free_port()
    with subprocess.Popen(["redis-server", "--bind", HOST, "--port", str(port), "--save", "", "--protected-mode", "no"],
                          stdout=subprocess.DEVNULL, cwd=stage.directory) as redis:
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex((HOST, port)) == 0
        block_until("Redis listens", listens)
        yield f"redis://{HOST}:{port}"
        redis.kill()


@contextlib.asynccontextmanager
async def two_layers(address):
    layers = [(BelfryChannelLayer(address) if "belfry" in address else RedisChannelLayer([address])) for _ in range(2)]
    yield layers
    for layer in layers:
        await layer.flush()
        await (layer.close() if "belfry" in address else layer.close_pools())


async def test_the_check_of_the_tutorial(address):
    async with two_layers(address) as (layer, _):
        for number in range(3):
            await layer.send("test_channel", {"type": "hello", "n": number})
        assert [(await layer.receive("test_channel"))["n"] for _ in range(3)] == [0, 1, 2]


async def test_groups_from_another_process(address):
    async with two_layers(address) as (web, task):
        ann, bob = await web.new_channel(), await web.new_channel()
        for channel in (ann, bob, "audit"):
            await task.group_add("room", channel)
        await task.group_discard("room", bob)
        await task.group_discard("room", "specific.0123456789abcdef!gone")
        await task.group_send("room", {"type": "said", "bytes": b"\0"})
        await task.send(bob, {"type": "left"})
        assert await web.receive(ann) == await task.receive("audit") == {"type": "said", "bytes": b"\0"}
        assert await web.receive(bob) == {"type": "left"}


async def test_a_named_channel_gets_what_was_sent_before_its_discard(address):
    group, channel = "g" * 99, "c" * 99
    async with two_layers(address) as (layer, _):
        await layer.group_add(group, channel)
        for number in range(50):
            await layer.group_send(group, {"n": number})
        await layer.group_discard(group, channel)
        assert [(await layer.receive(channel))["n"] for _ in range(50)] == list(range(50))


async def test_a_burst_to_twenty_consumers(address):
    async with two_layers(address) as (web, task):
        async def consume(channel):
            return [(await web.receive(channel))["n"] for _ in range(500)]
        channels = [await web.new_channel() for _ in range(20)]
        for channel in channels:
            await web.group_add("room", channel)
        consumers = asyncio.gather(*map(consume, channels))
        for number in range(500):
            await task.group_send("room", {"n": number})
        assert await consumers == [list(range(500))] * 20


class Json:
    loads = staticmethod(json.loads)

    @staticmethod
    def dumps(*arguments, **options):
        return json.dumps(*arguments, **options, default=str)


def manager_for(address, **options):
    return (AsyncBelfryManager if "belfry" in address else socketio.AsyncRedisManager)(address, **options)


def test_socketio_with_the_json_module_of_the_server(stage, address):
    """In a process of its own, because the Redis manager cannot be closed."""
    program = f"import asyncio, test_redis_parity; asyncio.run(test_redis_parity.emit_values({address!r}))"
    assert "as expected\n" in stage.output_of("-c", program, paths=[pathlib.Path(__file__).parent])


async def emit_values(address):
    server, app = socketio.AsyncServer(client_manager=manager_for(address), json=Json), aiohttp.web.Application()
    server.attach(app)
    runner, port = aiohttp.web.AppRunner(app), free_port()
    await runner.setup()
    await aiohttp.web.TCPSite(runner, HOST, port).start()
    client, heard = socketio.AsyncClient(handle_sigint=False), asyncio.Queue()
    client.on("value", heard.put_nowait)
    await client.connect(f"http://{HOST}:{port}", transports=["websocket"], wait_timeout=60)
    while heard.empty():  # The Redis manager does not wait for its subscription.
        await server.emit("value", "ready")
        await asyncio.sleep(0.005)
    plain = [datetime.datetime(2030, 1, 2), datetime.date(2030, 1, 2), datetime.timedelta(1), uuid.UUID(int=7),
             decimal.Decimal("3.20"), 2**70, "cut \ud83d"]
    await server.emit("value", [*plain, pathlib.PurePath("a")])
    outside = manager_for(address, write_only=True)
    for _ in range(2 if "belfry" in address else 1):  # The Redis manager stays with its first event loop.
        await asyncio.to_thread(asyncio.run, outside.emit("value", plain))
    while (first := await heard.get()) == "ready":
        pass
    expected = json.loads(Json.dumps(plain))
    assert (first, await heard.get()) == ([*expected, "a"], expected)
    print("as expected", flush=True)
    await client.disconnect()
