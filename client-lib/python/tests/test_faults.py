# SPDX-License-Identifier: Apache-2.0
"""Brokers that die, drain, freeze or are cut off; handlers that misbehave; a blocked event loop; cancellation.
conftest.py checks after each test that nothing is left behind."""
import asyncio
import itertools
import json
import logging

import pytest

import belfry
from belfry.testing import Broker
from stage import block_until, command, eventually, fails_with, freeze, texts, thaw

QUICK = {"session__heartbeat": "200ms"}


async def forever(_=None):
    await asyncio.Event().wait()


async def test_a_broker_that_is_killed_and_comes_back(stage, broker):
    states, gaps = [], []
    client = await stage.connect(broker, on_state=lambda state, _: states.append(state))
    live = await client.subscribe("live", on_gap=gaps.append)
    log = await client.subscribe("log.a", start="earliest")
    entries = await client.mirror("state.a")
    await client.join("state.room", "ann")
    await client.publish("log.a", "before", ack="stored")
    freeze(broker)
    unknown = asyncio.create_task(client.publish("live", "in flight"))
    counted = asyncio.create_task(client.add("state.a", "n", 1))
    await eventually("both are sent", lambda: len(client._publishes.in_flight) == 2)
    broker.kill()
    await eventually("it has noticed", lambda: client.state == "reconnecting")
    waiting = asyncio.gather(client.publish("log.a", "after", ack="stored"), client.get("state.room", "ann"))
    broker.start()
    with fails_with("CONNECTION_LOST", belfry.PublishError) as caught:
        await unknown
    assert (caught.value.published, await counted, (await waiting)[1].key) == ("unknown", 1, "ann")
    assert await texts(log, 2) == ["before", "after"]
    await client.publish("live", "again")
    assert (await texts(live, 1), [gap.cause for gap in gaps]) == (["again"], ["reconnect"])
    await eventually("the mirror follows", lambda: entries.get("state.a", "n"))
    assert [state for state, _ in itertools.groupby(states)] == ["connected", "reconnecting", "connected"]


async def test_a_cancelled_publish_is_not_sent_again(stage, broker):
    client = await stage.connect(broker)
    freeze(broker)
    results = [client.publish_nowait("log.a", text, ack="stored", timeout=60) for text in ("kept", "cancelled", "last")]
    await eventually("they are sent", lambda: client._publishes.in_flight)
    results.pop(1).cancel()
    broker.kill()
    broker.start()
    await asyncio.gather(*results)
    assert await texts(await client.subscribe("log.a", start="earliest"), 2) == ["kept", "last"]


@pytest.mark.parametrize("fault", ["killed", "drained", "frozen"])
async def test_a_client_moves_to_another_node(stage, fault):
    nodes = stage.cluster(session__heartbeat="500ms")
    client = await stage.connect(nodes[0])
    log = await client.subscribe("log.a", start="earliest")
    lease = await client.acquire("state.jobs", "j", leave_after=60)
    await client.publish("log.a", "0", ack="replicated", timeout=60)
    # A transfer of leadership to a frozen node pauses the shard for longer than a resent publish waits.
    await eventually("the balancer has made node a the leader", lambda: json.loads(
        command(nodes[0], "topic", "show", "log.a", "--json")).get("leader") == "a")
    results = [client.publish_nowait("log.a", number, ack="replicated", timeout=60) for number in range(1, 50)]
    if fault == "drained":
        await asyncio.to_thread(command, nodes[0], "node", "drain", "a")
    else:
        (freeze if fault == "frozen" else Broker.kill)(nodes[0])
    results += [client.publish_nowait("log.a", number, ack="replicated", timeout=60) for number in range(50, 100)]
    await asyncio.gather(*results)
    assert await texts(log, 100) == [str(number) for number in range(100)]
    await eventually("it has moved", lambda: client.state == "connected"
                     and client._connection.addresses[0] != nodes[0].address)
    assert (await client.get("state.jobs", "j")).text() == client.name and lease.held


async def test_a_lease_ends_when_its_node_is_cut_off_from_the_cluster(stage):
    nodes = stage.cluster(**QUICK)
    lease = await (await stage.connect(nodes[0])).acquire("state.jobs", "j", leave_after=2)
    for node in nodes[1:]:
        freeze(node)
    assert (await lease.wait_ended()).code == "LEASE_LOST"


async def test_a_frozen_broker_is_noticed_and_used_again(stage):
    broker = stage.broker(**QUICK)
    reasons = []
    client = await stage.connect(broker, on_state=lambda _, why: reasons.append(why and why.code))
    messages = await client.subscribe("t")
    freeze(broker)
    await eventually("it has noticed", lambda: "HEARTBEAT_TIMEOUT" in reasons)
    published = client.publish_nowait("t", "waited", timeout=60)
    thaw(broker)
    await published
    assert await texts(messages, 1) == ["waited"]


async def test_closing_while_the_broker_is_frozen(stage, broker):
    client = await stage.connect(broker)
    await client.work("g", "log.a", print)
    await client.join("state.room", "ann")
    freeze(broker)
    calls = [asyncio.ensure_future(call) for call in (
        client.publish("t", bytes(1 << 20)), client.subscribe("t"), client.get("state.a", "k"), client.request("t"),
        client.acquire("state.jobs", "j"), client.mirror("state.a"), anext(client.fetch("log.a")),
        client.count("state.a"))]
    await client.close(timeout=0.05)
    assert {error.code for error in await asyncio.gather(*calls, return_exceptions=True)} == {"CLIENT_CLOSED"}


async def test_a_cut_connection_resumes_without_a_loss(stage, broker):
    proxy = await stage.proxy(broker)
    client, publisher = await stage.connect(proxy), await stage.connect(broker)
    messages = await client.subscribe("t")
    proxy.swallows = True
    await publisher.publish("t", "swallowed")
    own = client.publish_nowait("t", "own")
    await eventually("it is sent", lambda: client._publishes.in_flight)
    proxy.cut()
    await own
    assert (await texts(messages, 2), stage.notices) == (["swallowed", "own"], [])


async def test_a_gap_does_not_bring_back_the_data_of_an_earlier_join(stage):
    broker = stage.broker(config='[[topics]]\nmatch = "short"\nreplay = "memory"\nkeys = 10\nretain_messages = 5\n',
                          session__grace="0s")
    proxy = await stage.proxy(broker)
    client, other = await stage.connect(proxy), await stage.connect(broker)
    first = await client.join("short", "ann", "old", leave_after=3600)
    proxy.swallows = True
    await other.join("short", "ann", "new")
    for _ in range(300):
        await other.put("short", "x", "x")
    changes = await other.subscribe("short")
    proxy.cut()
    assert await texts(changes, 1) == ["new"]
    await first.update("newer")
    assert await texts(changes, 1) == ["newer"]


async def test_a_holder_that_is_cut_off_stops_before_the_next_starts(stage):
    broker = stage.broker(**QUICK)
    proxy = await stage.proxy(broker)
    lease = await (await stage.connect(proxy)).acquire("state.jobs", "j", leave_after=1)
    successor = await stage.connect(broker)
    proxy.swallows = True
    assert (await successor.acquire("state.jobs", "j")).fencing_token > lease.fencing_token
    assert not lease.held
    assert (await lease.wait_ended()).code == "LEASE_LOST"


async def test_publishes_while_offline_are_bounded_and_then_time_out(stage, broker, advance_clock):
    client = await stage.connect(broker, publish_bytes=100_000)
    broker.kill()
    await eventually("it has noticed", lambda: client.state == "reconnecting")
    waiting = []
    with fails_with("IN_FLIGHT_FULL", belfry.PublishError) as caught:
        for _ in range(101):
            waiting.append(client.publish_nowait("log.a", bytes(1000), ack="stored"))
    assert len(waiting) > 50 and broker.address in str(caught.value)
    advance_clock(10)
    errors = await asyncio.gather(*waiting, return_exceptions=True)
    assert {(error.code, error.published) for error in errors} == {("TIMEOUT", False)}
    broker.start()
    assert (await client.publish("log.a", "first", ack="stored")).position.offset == 0


async def test_handlers_that_raise_are_logged_and_get_the_next_message(stage, broker, caplog):
    client = await stage.connect(broker, on_notice=None, on_state=lambda *_: 1 / 0)
    seen = []

    def plain(message):
        seen.append(f"plain {message.text()}")
        raise KeyError("plain")

    async def coroutine(message):
        seen.append(f"coroutine {message.text()}")
        raise KeyError("coroutine") if message.text() == "1" else asyncio.CancelledError()
    await client.subscribe("t", plain)
    await client.subscribe("t", coroutine)
    for number in "123":
        client.publish_nowait("t", number)
    await eventually("all are handled", lambda: len(seen) == 6)
    await client.close()
    first, later = [record for record in caplog.records if record.levelno == logging.ERROR]
    assert (first.exc_info[0], first.code) == (ZeroDivisionError, "HANDLER_THREW")
    assert "more like it" in later.getMessage()


async def test_a_handler_that_never_returns_stalls_only_itself(stage, broker):
    client = await stage.connect(broker)
    cancelled = []

    async def stuck(message):
        try:
            await forever()
        finally:
            cancelled.append(message.text())
    slow = await client.subscribe("t", stuck, queue_messages=10)
    others = await client.subscribe("t")
    for number in range(1000):
        client.publish_nowait("t", number)
    assert (await texts(others, 1000))[-1] == "999" and slow.queued == 10
    await client.close(timeout=0.01)
    assert cancelled == ["0"]


async def test_a_handler_can_close_its_client(stage, broker):
    client = await stage.connect(broker)
    closed = asyncio.Event()

    async def handler(_):
        await client.close(timeout=3600)
        closed.set()
    await client.subscribe("t", handler)
    client.publish_nowait("t", "")
    await closed.wait()
    with fails_with("CLIENT_CLOSED", belfry.PublishError):
        await client.publish("t", "")


async def test_an_event_loop_that_is_blocked_for_a_minute(stage, advance_clock):
    broker = stage.broker(**QUICK, session__grace="1s")
    client = await stage.connect(broker)
    gaps = []
    live = await client.subscribe("live", on_gap=gaps.append)
    log = await client.subscribe("log.a", start="earliest")
    await client.join("state.room", "ann", leave_after=1)
    members = await client.presence("state.room")
    lease = await client.acquire("state.jobs", "j", leave_after=30)

    # The broker's clock cannot be moved, so the loop is blocked until the broker has given the client up.
    block_until("the session is gone", lambda: "ann" not in command(broker, "members", "state.room")
                and client.name not in command(broker, "sessions"))
    command(broker, "pub", "log.a", "meanwhile")
    advance_clock(60)
    assert not lease.held

    # The heartbeats that have waited in the socket must not revive the lease.
    assert (await lease.wait_ended()).code == "LEASE_LOST"
    assert await texts(log, 1) == ["meanwhile"]
    await client.publish("live", "again")
    assert (await texts(live, 1), [gap.cause for gap in gaps]) == (["again"], ["reconnect"])
    await eventually("the member is back", lambda: members.get("state.room", "ann").position.offset > 1
                     if ("state.room", "ann") in members else False)


async def test_a_block_that_has_blocked_the_loop_learns_that_its_lease_was_lost(stage, broker, advance_clock):
    client = await stage.connect(broker)
    with fails_with("LEASE_LOST"):
        async with client.acquire("state.jobs", "j"):
            advance_clock(60)


async def test_results_that_arrived_while_the_loop_was_blocked_are_no_timeouts(stage, broker, advance_clock):
    client = await stage.connect(broker)
    published = client.publish_nowait("log.a", "x")
    client._connection.flush()
    block_until("it has arrived", lambda: "log.a" in command(broker, "topics"))
    advance_clock(60)
    assert (await published).ack == "accepted"


async def drain(messages):
    async for _ in messages:
        pass


CALLS = {
    "publish": lambda client: client.publish("log.a", "x", ack="stored"),
    "flush": lambda client: client.publish_nowait("t", "x") and client.flush(),
    "subscribe": lambda client: client.subscribe("t"),
    "named": lambda client: client.subscribe("log.a", name="n", start="now"),
    "fetch": lambda client: drain(client.fetch("state.a")),
    "put": lambda client: client.put("state.a", "k", "v"),
    "remove": lambda client: client.remove("state.a", "gone"),
    "add": lambda client: client.add("state.a", "n", 1),
    "get": lambda client: client.get("state.a", "k"),
    "members": lambda client: client.members("state.a"),
    "count": lambda client: client.count("state.a"),
    "mirror": lambda client: client.mirror("state.a"),
    "history": lambda client: client.history("log.a"),
    "ensure_topics": lambda client: client.ensure_topics("rooms.>", replay="memory"),
    "presence": lambda client: client.presence("state.a"),
    "join": lambda client: client.join("state.room", "ann", on_request=print, leave_after=3600),
    "acquire": lambda client: client.acquire("state.room", "j", leave_after=3600),
    "try_acquire": lambda client: client.try_acquire("state.room", "j", leave_after=3600),
    "serve": lambda client: client.serve("t", print),
    "request": lambda client: client.request("echo"),
    "request_all": lambda client: client.request_all("echo"),
    "work": lambda client: client.work("g", "log.a", lambda _: None),
    "serve_in_group": lambda client: client.serve_in_group("s", "t", print),
}


async def cancel_at_each_step(begin, check):
    """Cancels the call after 0, 1, 2 ... turns of the event loop, until it is done before that."""
    for turns in itertools.count():
        task = asyncio.create_task(await begin())
        for _ in range(turns if turns < 30 else 30 + 2 ** (turns - 30)):
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        if not task.cancelled() and isinstance(task.result(), belfry._opening.Resource):
            await task.result().__aexit__(None, None, None)
        await check()
        if not task.cancelled():
            return


async def test_each_call_can_be_cancelled_at_each_step(stage, broker):
    client, other = await stage.connect(broker, positions="state.p"), await stage.connect(broker)
    await other.serve("echo", lambda _: None)
    await other.put("state.a", "k", "v")
    for name, call in CALLS.items():
        async def begin():
            return call(client)

        async def check():
            await eventually(f"nothing is left of {name}", lambda: not (
                client._subscribers or client._workers or client._held._topics or client._requests._open
                or client._publishes._flushes or any(http.calls for http in client._pool._open)))
            assert (await client.publish("t", "", counts=True)).subscribers == 0 or name == "serve_in_group"
            assert await other.count("state.room") == 0
        await cancel_at_each_step(begin, check)
    assert stage.notices == []


async def test_connect_can_be_cancelled_at_each_step(stage, broker):
    async def begin():
        return belfry.connect(broker.address)

    async def check():
        await eventually("no task is left", lambda: len(asyncio.all_tasks()) == 1)
    await cancel_at_each_step(begin, check)


async def test_close_can_be_cancelled_at_each_step(stage, broker):
    async def begin():
        client = await stage.connect(broker)
        await client.join("state.room", "ann")
        await client.get("state.room", "ann")
        return client.close()

    async def check():
        await stage.clients[-1].close()
        await eventually("no task is left", lambda: len(asyncio.all_tasks()) == 1)
    await cancel_at_each_step(begin, check)


async def test_a_cancelled_wait_for_a_message_loses_none(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("t")
    got = []
    for number in range(200):
        client.publish_nowait("t", number)
        task = asyncio.ensure_future(anext(messages))
        for _ in range(number % 8):
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        got += [] if task.cancelled() else [task.result().text()]
    assert got + await texts(messages, 200 - len(got)) == [str(number) for number in range(200)]
