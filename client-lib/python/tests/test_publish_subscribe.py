# SPDX-License-Identifier: Apache-2.0
"""Publishing and subscribing on a healthy broker."""
import asyncio
import gc
import logging
import pickle
import tracemalloc
from datetime import datetime, timezone

import pytest

import belfry
from stage import eventually, fails_with, texts


async def test_payloads_keys_and_headers(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("town.>")
    large = bytes(range(256)) * 4000
    for payload in ("grüß", b"\xff", bytearray(b"a"), {"a": [1, None]}, 7, None, large):
        await client.publish("town.square", payload)
    assert [(await anext(messages)).payload for _ in range(7)] == [
        "grüß".encode(), b"\xff", b"a", b'{"a":[1,null]}', b"7", b"", large]
    result = await client.publish("town.hall", "x", key=b"\xfe", headers={"n": 1, "no": None}, counts=True)
    assert (result.ack, result.subscribers, result.nodes) == ("accepted", 1, 1)
    message = pickle.loads(pickle.dumps(await anext(messages)))
    assert (message.topic, message.headers, message.id, message.uid) == ("town.hall", {"n": "1"}, "", None)
    assert message.time > datetime(2020, 1, 1, tzinfo=timezone.utc)
    await client.publish("town.hall", "x", key=message.key)
    assert (await anext(messages)).key == message.key


async def test_more_than_the_windows_of_http2_arrives_in_order(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("t")
    for turn in range(30):
        for number in range(500):
            client.publish_nowait("t", f"{turn} {number} ".ljust(1000))
        await client.flush()
        assert [text.split() for text in await texts(messages, 500)] == [[str(turn), str(n)] for n in range(500)]


@pytest.mark.parametrize("pattern", ["a*", "a?c", "[a-c]b*", "[^a]*", r"a\*", "[c-a]bc", "*[", "ä?",
                                     "*b*c", "[]a", "a\\"])
async def test_globs_match_as_in_the_broker(stage, broker, pattern):
    client = await stage.connect(broker)
    got = []
    await client.subscribe(belfry.Glob(pattern), lambda message: got.append(message.topic))
    topics = ["abc", "a*", "bbc", "xbc", "a", "äx", "a[", "a\\", "a.b.c"]
    matched = [topic for topic in topics if (await client.publish(topic, "", counts=True)).subscribers]
    everything = await client.subscribe(">")
    got.clear()
    await asyncio.gather(*(client.publish(topic, "") for topic in topics))
    await texts(everything, len(topics))
    assert got == matched


async def test_a_subscription_outlasts_a_loop_but_not_its_block(stage, broker):
    client = await stage.connect(broker)
    async with client.subscribe(belfry.Topic("a.*")) as messages:
        await asyncio.gather(client.publish("a.b", "no"), client.publish("a.*", "1"), client.publish("a.*", "2"))
        async for message in messages:
            assert message.text() == "1"
            break
        assert await texts(messages, 1) == ["2"]
    assert [message async for message in messages] == []
    assert (await client.publish("a.*", "", counts=True)).subscribers == 0


async def test_a_loop_gets_gaps_by_items_or_callback_or_as_a_notice(stage, broker):
    client = await stage.connect(broker)
    gaps = []
    items, told, silent = [await client.subscribe("t", queue_messages=2, on_gap=on_gap)
                           for on_gap in (None, gaps.append, None)]
    last = await client.subscribe("t")
    for number in range(5):
        await client.publish("t", number)
    await texts(last, 5)
    gap = belfry.Gap("local-overflow", 3, (belfry.TopicGap("t", 3),))
    async for item in items.items():
        assert item == gap
        break
    assert await texts(told, 2) == await texts(silent, 2) == ["3", "4"]
    assert (gaps, stage.codes()) == ([gap], ["GAP"])


async def test_overflow_disconnect_ends_the_loop_after_what_was_queued(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("t", queue_messages=1, overflow="disconnect")
    await asyncio.gather(client.publish("t", "1"), client.publish("t", "2"))
    await eventually("it has ended", lambda: messages.closed)
    assert await texts(messages, 1) == ["1"]
    with fails_with("SLOW_SUBSCRIBER", belfry.SubscribeError):
        await anext(messages)


@pytest.mark.parametrize("as_loop", [False, True])
async def test_a_busy_consumer_lets_other_tasks_run(stage, broker, advance_clock, as_loop):
    client = await stage.connect(broker)
    order = []

    def slow(message):
        order.append(message.text())
        asyncio.get_running_loop().call_soon(order.append, "other")
        advance_clock(0.1)
    messages = await client.subscribe("t", None if as_loop else slow)
    for number in "123":
        client.publish_nowait("t", number)
    for _ in range(3 if as_loop else 0):
        slow(await anext(messages))
    await eventually("all have run", lambda: len(order) == 6)
    assert order == ["1", "other", "2", "other", "3", "other"]


def test_a_pickled_request_error_has_the_name_that_earlier_releases_know():
    pickled = pickle.dumps(belfry.RequestError("TIMEOUT", "too late"), protocol=0)
    assert b"belfry._errors\nRequestError" in pickled
    assert type(pickle.loads(pickled)) is belfry.RequestError


async def test_failures_that_nobody_awaits_are_logged_once_and_counted(stage, broker, caplog):
    client = await stage.connect(broker, on_notice=None)
    for _ in range(100):
        client.publish_nowait("live", "x", ack="stored")
    with fails_with("NO_REPLAY", belfry.PublishError) as caught:
        await client.publish("live", "x", ack="stored")
    copy = pickle.loads(pickle.dumps(caught.value))
    assert (copy.code, copy.published, str(copy)) == ("NO_REPLAY", False, str(caught.value))
    await client.close()
    assert [record.getMessage().split(":")[0] for record in caplog.records if record.levelno >= logging.WARNING] == [
        "a publish failed", "99 publishes failed"]


async def test_a_client_refuses_another_event_loop(stage, broker):
    client = await stage.connect(broker)
    with pytest.raises(RuntimeError, match="another event loop"):
        await asyncio.to_thread(asyncio.run, client.publish("t", "x"))


async def test_nothing_remains_of_topics_and_calls_that_have_gone(stage, broker):
    client = await stage.connect(broker)
    await client.serve("ask.>", lambda _: None)

    async def use(name):
        async with client.subscribe(f"t.{name}") as messages, client.join("state.room", name):
            await client.publish(f"t.{name}", "x")
            await anext(messages)
            await client.request(f"ask.{name[-1]}")
            await client.get("state.room", name)

    async def memory_after(rounds):
        for turn in rounds:
            await asyncio.gather(*(use(f"{turn}-{number}") for number in range(100)))
        client._publishes._heads.clear()  # A cache with a bound.
        await client.publish("t", "")
        gc.collect()
        return sum(each.size for each in tracemalloc.take_snapshot().statistics("filename")
                   if "/belfry/" in each.traceback[0].filename)
    tracemalloc.start()
    try:
        before = await memory_after(range(2))
        assert await memory_after(range(2, 6)) - before < 25_000  # 60 bytes for each use
    finally:
        tracemalloc.stop()
