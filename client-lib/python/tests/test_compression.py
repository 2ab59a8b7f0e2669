# SPDX-License-Identifier: Apache-2.0
"""The option `compression`, with a real broker, and with answers that cannot be inflated; a broker that is too old."""
import asyncio
import contextlib
import gzip
import os

import hpack
import pytest

import belfry
from stage import HOST, eventually, fails_with

TEXT = b"the bell rings at noon; " * 40_000
# Of HTTP/2.
DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, END_HEADERS = 1, 4


async def test_small_large_and_incompressible_messages_arrive_unchanged(stage, broker):
    payloads = [b"small", TEXT, os.urandom(100_000), b"", TEXT[:1100]]
    client, plain = await stage.connect(broker, compression="gzip"), await stage.connect(broker)
    subscriptions = [await each.subscribe("log.a") for each in (client, plain)]
    for payload in payloads:
        await client.publish("log.a", payload, ack="stored")
    for subscription in subscriptions:
        assert [(await anext(subscription)).payload for _ in payloads] == payloads
    assert [message.payload for message in await client.history("log.a")] == payloads


@pytest.mark.parametrize("compression", ["gzip", None])
async def test_publishes_deliveries_and_history_take_fewer_bytes_only_with_the_option(stage, broker, compression):
    proxy = await stage.proxy(broker)
    client = await stage.connect(proxy, compression=compression)
    messages = await client.subscribe("log.a")
    await client.publish("log.a", TEXT, ack="stored")
    assert (await anext(messages)).payload == TEXT
    assert len(await client.history("log.a")) == 1
    if compression:
        assert sum(proxy.bytes.values()) < len(TEXT) / 4
    else:
        assert proxy.bytes["sent"] > len(TEXT) and proxy.bytes["received"] > 2 * len(TEXT)


def frame(kind, flags, stream, body):
    return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body


def response(flags, headers):
    return frame(HEADERS, END_HEADERS | flags, 1, hpack.Encoder().encode({":status": "200", **headers}))


@contextlib.asynccontextmanager
async def mock_node(answer):
    """Answers the first call of each connection with these frames. Yields its address."""
    tasks = []

    async def serve(reader, writer):
        tasks.append(asyncio.current_task())
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            await reader.readuntil(b"application/grpc")
            writer.write(frame(SETTINGS, 0, 0, b"") + answer)
            await reader.read()
    async with await asyncio.start_server(serve, HOST, 0) as server:
        yield f"{HOST}:{server.sockets[0].getsockname()[1]}"
        await eventually("the client has hung up", lambda: all(task.done() for task in tasks))


@pytest.mark.parametrize("packed, compression, words", [
    (gzip.compress(bytes((32 << 20) + 1)), "gzip", "inflates to more than 32 MiB"),
    (b"plain text", "gzip", "not valid gzip"),
    (gzip.compress(TEXT)[:-4], "gzip", "truncated"),
    (gzip.compress(TEXT), None, "sent a compressed message"),
], ids=["beyond the limit", "not gzip", "truncated", "without the option"])
async def test_an_answer_that_cannot_be_inflated_is_refused(packed, compression, words):
    message = b"\1" + len(packed).to_bytes(4, "big") + packed
    async with mock_node(response(0, {"grpc-encoding": "gzip"}) + frame(DATA, 0, 1, message)) as address:
        with fails_with("PROTOCOL_ERROR", belfry.ConnectError) as caught:
            await belfry.connect(address, compression=compression, timeout=None)
    assert words in str(caught.value)


async def test_a_broker_before_0_6_is_refused():
    empty_welcome = bytes([0, 0, 0, 0, 2, 0x0a, 0])
    async with mock_node(response(0, {}) + frame(DATA, 0, 1, empty_welcome)) as address:
        with fails_with("VERSION_MISMATCH", belfry.ConnectError) as caught:
            await belfry.connect(address, timeout=None)
    assert "through 0.6, or with all nodes stopped" in str(caught.value)


@pytest.mark.parametrize("compression", ["zstd", "GZIP", "", True])
def test_other_values_of_the_option_are_refused(compression):
    with pytest.raises(belfry.InvalidOption, match="compression: must be 'gzip'"):
        belfry.connect(compression=compression)
