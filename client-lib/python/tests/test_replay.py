# SPDX-License-Identifier: Apache-2.0
"""Replay topics: history, start positions, keys, and positions that outlast a process."""
import asyncio
import contextlib
from datetime import datetime, timedelta

import pytest

import belfry
from stage import command, eventually, fails_with, looks, texts


async def fill(client, topic, count, size=0):
    return await asyncio.gather(*(client.publish(topic, str(number).ljust(size), key=number % 2, ack="stored")
                                  for number in range(count)))


async def fetched(client, topic, **options):
    return [int(message.payload) async for message in client.fetch(topic, **options)]


async def test_starts(stage, broker):
    client = await stage.connect(broker)
    results = await fill(client, "log.a", 5)
    for start, first in [("earliest", 0), (belfry.Last(2), 3), (belfry.Offset(1), 1), (belfry.After(results[1].id), 2),
                         (timedelta(hours=1), 0), (datetime(2020, 1, 1), 0)]:
        assert await fetched(client, "log.a", start=start) == list(range(first, 5))
        async with client.subscribe("log.a", start=start) as messages:
            message = await anext(messages)
            assert message.position == results[first].position
            assert message.uid == f"log.a/{round(message.time.timestamp() * 1e6)}-{first}"
    assert await fetched(client, "log.a", to=4, keys=["1"]) == [1, 3]
    assert await fetched(client, "log.a", limit=2) == [0, 1]
    for nothing in ({"limit": 0}, {"to": 0}, {"keys": []}, {"start": datetime.now() + timedelta(days=1)}):
        assert await fetched(client, "log.a", **nothing) == []
    assert await fetched(client, "log.empty") == []


async def test_a_fetch_after_a_message_of_a_replaced_log(stage, broker):
    client = await stage.connect(broker)
    old = await fill(client, "log.a", 5)
    command(broker, "topic", "delete", "log.a", "--yes")
    await fill(client, "log.a", 3)
    for last in (old[0], old[4]):
        gaps = []
        assert await fetched(client, "log.a", start=belfry.After(last.id), on_gap=gaps.append) == [0, 1, 2]
        assert [gap.cause for gap in gaps] == ["topic-reset"]


async def test_a_fetch_after_a_removed_message_has_a_gap(stage, broker):
    client = await stage.connect(broker)

    async def keep_three():
        command(broker, "topic", "set", "log.a", "--retain-messages", "3")
        stored = await fill(client, "log.a", 10)
        await eventually("retention has run", lambda: len(command(broker, "fetch", "log.a").splitlines()) == 3)
        return stored

    async def gaps_after(message):
        gaps = []
        assert await fetched(client, "log.a", start=belfry.After(message.id), on_gap=gaps.append) == [7, 8, 9]
        return [(gap.cause, gap.count) for gap in gaps]

    first, *_ = await keep_three()
    assert await gaps_after(first) == [("retention", 6)]
    command(broker, "topic", "delete", "log.a", "--yes")
    await keep_three()
    assert await gaps_after(first) == [("topic-reset", None)]


async def test_a_long_fetch_continues_after_its_connection_is_cut(stage, broker):
    await fill(await stage.connect(broker), "log.a", 200, 100_000)
    proxy = await stage.proxy(broker)
    numbers = []
    async for message in (await stage.connect(proxy)).fetch("log.a"):
        numbers.append(int(message.payload))
        if len(numbers) == 10:
            proxy.cut()
    assert numbers == list(range(200))


async def test_more_open_fetches_than_a_connection_takes(stage, broker):
    client = await stage.connect(broker)
    await fill(client, "log.a", 2)
    assert await asyncio.gather(*(fetched(client, "log.a") for _ in range(250))) == [[0, 1]] * 250


async def test_a_slow_loop_loses_nothing_of_a_log(stage, broker):
    client = await stage.connect(broker)
    await fill(client, "log.a", 300)
    messages = await client.subscribe("log.>", start="earliest", queue_messages=20)
    assert await texts(messages, 300) == [str(number) for number in range(300)]


async def test_keys_change_while_the_subscription_runs(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("log.a", keys=["a"])
    await messages.add_keys(["b"] + [f"many {number}" for number in range(10_000)])
    messages.remove_keys(["a"])
    for key in ("a", "b", "c", "many 9999"):
        await client.publish("log.a", key, key=key, ack="stored")
    assert await texts(messages, 2) == ["b", "many 9999"]


async def test_a_key_that_is_added_before_the_answer_to_the_subscription_is_selected(stage, broker):
    client = await stage.connect(await stage.proxy(broker))
    messages = await client.subscribe("log.a", keys=["a"])
    broker.kill()
    broker.start()
    # Through the proxy, the answer takes several turns of this event loop.
    for is_sent in looks("the client subscribes again", lambda: messages._subscriber.route.state == "sent"):
        if not is_sent:
            await asyncio.sleep(0)
    await messages.add_keys(["b"])
    for key in ("b", "a"):
        await client.publish("log.a", key, key=key, ack="stored")
    assert await texts(messages, 1) == ["b"]


class BlockingStore(dict):
    load, save = dict.get, dict.__setitem__


@pytest.mark.parametrize("kind", ["files", "topic", "own"])
async def test_a_named_subscription_continues_at_the_message_that_was_not_finished(stage, broker, kind):
    store = {"files": belfry.FilePositions(stage.directory / "p"), "topic": "state.p", "own": BlockingStore()}[kind]
    client = await stage.connect(broker, positions=store)
    await fill(client, "log.a", 5)
    messages = await client.subscribe("log.>", name="a/b.c", start="earliest")
    assert await texts(messages, 3) == ["0", "1", "2"]
    with fails_with("INVALID_OPTION"):
        await client.subscribe("log.>", name="a/b.c", start="earliest")
    await client.close()
    client = await stage.connect(broker, positions=store)
    async with client.subscribe("log.>", name="a/b.c", start="earliest") as messages:
        assert await texts(messages, 2) == ["2", "3"]
    assert await texts(await client.subscribe("log.>", name="a/b.c", start="earliest"), 1) == ["3"]


async def test_a_store_that_fails(stage, broker, advance_clock):
    directory = stage.directory / "p"
    client = await stage.connect(broker, positions=belfry.FilePositions(directory))
    await client.subscribe("log.a", print, name="n", start="now")
    directory.write_text("a file in its place")
    advance_clock(1)
    await eventually("it is told", lambda: stage.codes() == ["POSITION_STORE"])
    directory.unlink()
    advance_clock(1)
    await eventually("it is saved after all", (directory / "n.json").exists)
    (directory / "other.json").write_text("{}")
    with fails_with("POSITION_STORE") as caught:
        await client.subscribe("log.a", name="other", start="now")
    assert "other.json is corrupt" in str(caught.value)


@pytest.mark.parametrize("kind, interruption", [
    ("def", "sys.exit()"), ("async def", "sys.exit()"),
    ("async def", "asyncio.get_running_loop().call_soon(sys.exit); await asyncio.Event().wait()")])
async def test_the_position_stays_at_a_message_that_the_exit_interrupts(stage, broker, kind, interruption):
    client = await stage.connect(broker, positions=belfry.FilePositions(stage.directory / "positions"))
    for number in range(4):
        await client.publish("log.a", number, ack="stored")
    stage.output_of("-c", f"""
import asyncio, sys, belfry
{kind} handler(message):
    if message.json() == 2:
        {interruption}
async def main():
    async with belfry.connect({broker.address!r}, positions=belfry.FilePositions("positions")) as client:
        try:
            await client.subscribe("log.a", handler, name="reader", start="earliest")
            await asyncio.Event().wait()
        finally:
            await client.publish("log.a", 4, ack="stored")
            await client.publish("log.b", "bye", ack="stored")
asyncio.run(main())
""")
    await client.publish("log.a", 5, ack="stored")
    assert (await anext(await client.subscribe("log.a", name="reader", start="earliest"))).json() == 2


@pytest.mark.parametrize("fails", [False, True])
async def test_a_handler_that_close_waits_for_finishes_its_work_or_gets_its_message_again(stage, broker, fails):
    positions = belfry.FilePositions(stage.directory / "positions")
    other, client = await stage.connect(broker, positions=positions), await stage.connect(broker, positions=positions)
    await fill(other, "log.a", 3)
    running = asyncio.Event()

    async def handler(message):
        if message.json() == 1:
            running.set()
            await eventually("close() has begun", lambda: client.state == "closed")
            await client.put("state.a", "done", 1)
            await client.publish("log.b", (await client.get("state.a", "done")).payload, ack="stored")
            if fails:
                await client.request("nobody")

    await client.subscribe("log.a", handler, name="reader", start="earliest")
    await running.wait()
    await client.close(timeout=60)
    assert await fetched(other, "log.b") == [1]
    assert (await anext(await other.subscribe("log.a", name="reader", start="earliest"))).json() == (1 if fails else 2)
    with fails_with("CLIENT_CLOSED"):
        await client.publish("log.b", 2)


@pytest.mark.parametrize("fault", ["cancelled", "hangs"])
async def test_saving_continues_after_a_store_was_cancelled_or_hung(stage, broker, advance_clock, fault):
    class Store(BlockingStore):
        async def save(self, name, positions):
            if not called.is_set():
                called.set()
                await obstacle
            self[name] = positions

    store, called, obstacle = Store(), asyncio.Event(), asyncio.get_running_loop().create_future()
    client = await stage.connect(broker, positions=store)
    await client.subscribe("log.a", print, name="n", start="now")
    advance_clock(1)
    await called.wait()
    if fault == "cancelled":
        obstacle.cancel()
    else:
        advance_clock(15)
    await eventually("a notice arrives", lambda: "POSITION_STORE" in stage.codes())
    if fault == "hangs":
        obstacle.set_result(None)
    await eventually("it is saved after all", lambda: "n" in store)


class HangingStore(BlockingStore):
    """Saves of the names that begin with "hung" wait for `go_on`."""

    def __init__(self):
        self.hung, self.go_on = [], asyncio.Event()

    async def save(self, name, positions):
        if name.startswith("hung") and not self.go_on.is_set():
            self.hung.append(name)
            await self.go_on.wait()
        self[name] = positions


async def test_a_save_that_hangs_holds_up_only_its_own_name(stage, broker, advance_clock, monkeypatch):
    monkeypatch.setattr("belfry._position_saver._INTERVAL", 0.01)
    store = HangingStore()
    client = await stage.connect(broker, positions=store)
    hung = await client.subscribe("log.a", name="hung", start="earliest")
    await eventually("the save hangs", lambda: store.hung)
    await fill(client, "log.a", 3)
    assert await texts(hung, 2) == ["0", "1"]
    await hung.close()
    await client.subscribe("log.a", print, name="other", start="now")
    advance_clock(15)
    await eventually("the other name is saved", lambda: "other" in store)

    # A second call for the name could be overtaken by the first, and a load could miss what it saves.
    again = asyncio.ensure_future(client.subscribe("log.a", name="hung", start="now"))
    await client.subscribe("log.a", print, name="third", start="now")
    await eventually("the third name is saved", lambda: "third" in store)
    assert store.hung == ["hung"] and not again.done()
    store.go_on.set()
    assert await texts(await again, 1) == ["1"]
    assert stage.codes() == ["POSITION_STORE"]


async def test_a_store_that_hangs_for_all_names_gets_a_limited_number_of_calls(stage, broker, monkeypatch):
    monkeypatch.setattr("belfry._position_saver._HUNG_MAX", 2)
    monkeypatch.setattr("belfry._position_saver._STUCK", 0.01)
    store = HangingStore()
    client = await stage.connect(broker, positions=store)
    for name in ("hung1", "hung2", "hung3"):
        await client.subscribe("log.a", print, name=name, start="now")
    await eventually("a notice says that the others wait", lambda: any(
        "all other saves wait" in str(notice) for notice in stage.notices))
    assert store.hung == ["hung1", "hung2"]
    store.go_on.set()
    await eventually("all are saved", lambda: len(store) == 3)


async def test_close_saves_the_other_names_before_it_gives_up_on_a_save(stage, broker, advance_clock, monkeypatch):
    monkeypatch.setattr("belfry._position_saver._INTERVAL", 0.01)
    monkeypatch.setattr("belfry._position_saver._STUCK", 3600)
    store = HangingStore()
    client = await stage.connect(broker, positions=store)
    await client.subscribe("log.a", print, name="hung", start="now")
    await eventually("the save hangs", lambda: store.hung)
    other = await client.subscribe("log.a", print, name="other", start="now")
    closing = asyncio.create_task(client.close(timeout=10))
    await eventually("the client is closing", lambda: other.closed)
    assert "other" not in store
    advance_clock(5)
    await eventually("the other name is saved, or close() gives up", lambda: "other" in store or closing.done())
    advance_clock(5)
    await closing
    assert list(store) == ["other"] and store.hung == ["hung"]
    assert stage.codes() == ["POSITION_STORE"] and "the positions of hung were" in str(stage.notices[0])


async def test_close_reports_the_positions_that_it_has_not_saved(stage, broker):
    class Store(BlockingStore):
        async def save(self, name, positions):
            await asyncio.Event().wait()

    async def on_notice(notice):
        stage.notices.append(notice)

    client = await stage.connect(broker, positions=Store(), on_notice=on_notice)
    await client.subscribe("log.a", print, name="reader", start="now")
    await client.close(timeout=0.01)
    assert stage.codes() == ["POSITION_STORE"] and "reader" in str(stage.notices[0])


async def test_close_saves_positions_while_it_waits_for_a_handler(stage, broker, monkeypatch):
    monkeypatch.setattr("belfry._position_saver._INTERVAL", 3600)
    store, running, go_on = BlockingStore(), asyncio.Event(), asyncio.Event()
    client = await stage.connect(broker, positions=store)
    await client.subscribe("log.a", print, name="reader", start="now")
    await client.subscribe("slow", lambda _: running.set() or go_on.wait())
    await client.publish("slow", 1)
    await running.wait()
    closing = asyncio.create_task(client.close(timeout=600))
    try:
        await eventually("it is saved", lambda: "reader" in store)
    finally:
        go_on.set()
        await closing
    assert stage.codes() == []


@pytest.mark.parametrize("then", ["handler cancelled", "subscription closed", "client closed"])
async def test_the_queue_of_a_subscription_that_has_ended_with_an_error(stage, broker, then):
    store, seen, ends, go_on = BlockingStore(), [], [], asyncio.get_running_loop().create_future()
    client, other = await stage.connect(broker, positions=store), await stage.connect(broker)

    async def handler(message):
        seen.append(message.json())
        if len(seen) == 1:
            await go_on
        if then == "client closed":
            await client.request("database")

    await fill(other, "log.a", 3)
    subscription = await client.subscribe("log.a", handler, name="n", start="earliest", on_end=ends.append)
    await eventually("the rest is queued", lambda: seen and subscription.queued == 2)
    subscription._subscriber.end(belfry.BelfryError("PERMISSION_DENIED", "as after a reload of the users"))
    if then == "handler cancelled":
        go_on.cancel()
        await eventually("on_end is called", lambda: ends)
    else:
        if then == "subscription closed":
            await subscription.close()
        go_on.set_result(None)
    await client.close(timeout=60)
    assert (seen, len(ends), store["n"].topics["log.a"].offset) == {
        "handler cancelled": ([0, 1, 2], 1, 3), "subscription closed": ([0], 0, 1), "client closed": ([0], 0, 0)}[then]


async def test_a_cancellation_that_a_handler_has_caught_does_not_affect_the_next(stage, broker):
    client, seen, queued = await stage.connect(broker), [], asyncio.Event()

    async def handler(message):
        await queued.wait()
        seen.append(message.json())
        waiter = asyncio.get_running_loop().create_future()
        if message.json() == 0:  # As a TaskGroup does before Python 3.13, if a child fails while it waits.
            asyncio.current_task().cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await waiter
        elif message.json() == 1:
            waiter.cancel()
            await waiter

    await fill(client, "log.a", 3)
    subscription = await client.subscribe("log.a", handler, start="earliest")
    await eventually("the rest is queued", lambda: subscription.queued == 2)
    queued.set()
    await eventually("it is over", lambda: len(seen) == 3 or subscription.closed)
    assert seen == [0, 1, 2] and not subscription.closed
