# SPDX-License-Identifier: Apache-2.0
"""Calls that wait: for their turn at a lease, for all entries of a mirror, and for a broker that is short of memory."""
import asyncio

import pytest

import belfry
from belfry import _held_key, _wire as wire
from belfry._filter import check_filter
from belfry._protobuf import Fields, encode
from stage import eventually, fails_with


def test_the_wait_follows_the_place_in_the_header():
    waiters = "$h1.ann $h2.bob $h3."
    assert [_held_key.wait_behind(waiters, holder) for holder in waiters.split()] == [0, 0.1, 0.2]
    assert _held_key.wait_behind("", "$h1.ann") == 0
    unnamed = {_held_key.wait_behind(waiters, "$h4.eve") for _ in range(100)}
    assert len(unnamed) > 1 and all(0.3 <= wait <= 0.71 for wait in unnamed)


async def wait_in_line(stage, broker, count):
    """Returns the client's HeldKey and the call, of each waiter."""
    waiters = []
    for _ in range(count):
        client = await stage.connect(broker)
        call = asyncio.create_task(client.acquire("state.jobs", "job", leave_after=3600))
        key, = await eventually("it has asked", lambda: [key for key in client._held._keys() if key._stage == "taken"])
        waiters.append((key, call))
    return waiters


async def test_waiters_get_a_lease_in_order_and_ask_only_in_their_turn(stage, broker, monkeypatch):
    monkeypatch.setattr(_held_key, "_TURN", 3600)
    lease = await (await stage.connect(broker)).acquire("state.jobs", "job")
    waiters = await wait_in_line(stage, broker, 3)
    refused_at = waiters[-1][0].as_of
    for key, call in waiters:
        assert key.as_of == refused_at, "it has not asked again"
        await lease.release()
        lease = await call
        await eventually("no turn is pending", lambda: all(key._turn not in key._topic.timers for key, _ in waiters))


async def test_the_next_waiter_takes_the_lease_if_the_first_has_left(stage, broker):
    lease = await (await stage.connect(broker)).acquire("state.jobs", "job")
    (_, first), (_, second) = await wait_in_line(stage, broker, 2)
    first.cancel()
    await asyncio.wait([first])
    await lease.release()
    assert (await second).fencing_token > lease.fencing_token


@pytest.mark.parametrize("end", [belfry.Complete("a", belfry.Position("1", 5)), belfry.Complete("a", None),
                                 belfry.Attached("a", "reset", belfry.Position("0", 0), 0, 0)])
async def test_a_mirror_waits_for_each_topic_that_was_attached_with_values(stage, broker, end):
    client = await stage.connect(broker)
    mirror, place = belfry.Mirror(client._connection, check_filter("*"), None, None), belfry.Position("1", 0)
    for event in (belfry.Started("new", 1), belfry.Attached("a", "new", place, 0, 5),
                  belfry.Attached("new", "new", place, 0, 1), belfry.Complete("new", place), end):
        assert not mirror._complete.done()
        mirror._on_event(event)
    assert mirror._complete.done()
    await mirror.close()


def refuse_subscriptions(connection, patch):
    def refuse(frame_max):
        error = {wire.Error.code: 10, wire.Error.text: "the node is short of memory", wire.Error.retryable: 1}
        for each in take(frame_max):
            result = {wire.SubscribeResult.id: Fields(each).number(wire.Subscribe.id), wire.SubscribeResult.verdict: 4,
                      wire.SubscribeResult.error: error}
            connection.loop.call_soon(connection._on_frame, wire.ServerFrame.subscribed,
                                      Fields(encode({wire.SubscribeResults.results: result})))
        return []
    take = connection.routes._take_subscriptions
    patch.setattr(connection.routes, "_take_subscriptions", refuse)


def refuse_publishes(connection, patch):
    def refuse(*_):
        raise belfry.PublishError("NODE_MEMORY", "the node is short of memory", retryable=True)
    patch.setattr(connection.publishes, "add", refuse)
    patch.setattr(connection.publishes, "add_request", refuse)


@pytest.mark.parametrize("refuse", [refuse_subscriptions, refuse_publishes])
async def test_calls_that_wait_for_memory_say_so_and_go_on_when_there_is_some(stage, broker, monkeypatch, refuse):
    client = await stage.connect(broker)
    with monkeypatch.context() as patch:
        refuse(client._connection, patch)
        joined = asyncio.create_task(client.join("state.room", "ann"))
        await eventually("there is a notice", lambda: "NODE_MEMORY" in stage.codes())
        for call in (client.join, client.try_acquire, client.request):
            with fails_with("NODE_MEMORY") as caught:
                await call("state.room", call.__name__, timeout=0.5)
            assert "short of memory" in str(caught.value) and caught.value.retryable
    await joined
