# SPDX-License-Identifier: Apache-2.0
"""The key-value store, members and leases."""
import asyncio
import json
from datetime import timedelta

import pytest

import belfry
from belfry._claim import Claim
from stage import command, eventually, fails_with


async def test_conditions_counters_and_expiry(stage, broker):
    client = await stage.connect(broker)
    first = await client.put("state.a", "k", {"n": 1}, if_absent=True)
    with fails_with("CONDITION_FAILED", belfry.PublishError) as caught:
        await client.put("state.a", "k", "x", if_absent=True)
    assert caught.value.current_id == first.id == (await client.get("state.a", "k")).id
    await client.remove("state.a", "k", if_id=first.id)
    assert await client.get("state.a", "k") is await client.get("state.unused", "k") is None
    assert await client.add("state.a", 7, -2**62 - 1) == -2**62 - 1
    await client.put("state.a", "short", "x", ttl=timedelta(milliseconds=1))
    entries = await client.mirror("state.a")
    await eventually("it has expired", lambda: ("state.a", "short") not in entries)
    assert [entry.key for entry in entries] == ["7"]


async def test_many_gets_at_once(stage, broker):
    client = await stage.connect(broker)
    await asyncio.gather(*(client.put(f"state.{n % 3}", n, n) for n in range(4000)))
    entries = await asyncio.gather(*(client.get(f"state.{n % 3}", n) for n in range(4000)))
    assert [entry.json() for entry in entries] == list(range(4000))
    assert await client.count("state.0") == len(await client.members("state.0")) == 1334


async def test_a_mirror_follows_a_deleted_topic_and_awaits_its_callback(stage, broker):
    client = await stage.connect(broker)
    changes = []

    async def on_change(change):
        await client.flush()
        changes.append((change.key, change.message and change.message.text()))
    for key in "ab":
        await client.put("state.a", key, "1")
    entries = await client.mirror("state.>", on_change)
    assert (len(entries), entries.get("state.a", "b").text(), changes) == (2, "1", [("a", "1"), ("b", "1")])
    command(broker, "topic", "delete", "state.a", "--yes")
    await client.put("state.a", "c", "2")
    await eventually("all changes have come", lambda: len(changes) == 5)
    assert (set(changes[2:]), [entry.key for entry in entries]) == ({("a", None), ("b", None), ("c", "2")}, ["c"])


async def test_members_join_update_leave_and_are_handed_over(stage, broker):
    watcher, server, other = [await stage.connect(broker) for _ in range(3)]
    events = []
    await watcher.presence("state.room", lambda event: events.append(f"{event.member} {event.cause or event.type}"))
    async with server.join("state.room", "ann", on_request=lambda request: request.topic) as ann:
        await ann.update({"away": True})
        async with server.join("state.room", "ann", {"away": True}):
            pass
        assert (await watcher.request("state.room", key="ann")).text() == "state.room"
    await server.join("state.room", "bob")
    await server.close()
    await other.join("state.room", "cy", leave_after=1)
    await other.close(hand_over=True)
    await eventually("all events have come", lambda: len(events) == 7)
    assert events == ["ann joined", "ann updated", "ann left", "bob joined", "bob left", "cy joined", "cy gone"]


async def test_a_holder_receives_only_the_changes_of_its_own_members(stage, broker):
    holder, other = await stage.connect(broker, name="holder"), await stage.connect(broker)
    watched = await other.mirror("state.hall")
    await asyncio.gather(*(holder.join("state.hall", member) for member in ("ann", "bob")))
    await asyncio.gather(*(other.join("state.hall", str(n)) for n in range(100)))
    first = (await other.get("state.hall", "bob")).id
    await other.remove("state.hall", "bob")
    await eventually("bob has returned", lambda: any(each.key == "bob" and each.id != first for each in watched))
    sessions = map(json.loads, command(broker, "sessions", "--json").splitlines())
    assert next(each["delivered"] for each in sessions if each["client_id"] == "holder") < 10


async def test_a_holder_with_more_members_than_it_may_select_follows_the_whole_room(stage):
    client = await stage.connect(stage.broker("small", limits__subscriptions=10))
    for n in range(30):
        await client.join("state.hall", str(n))
    watched = await client.mirror("state.hall")
    first = (await client.get("state.hall", "29")).id
    await client.remove("state.hall", "29")
    await eventually("it has returned", lambda: any(each.key == "29" and each.id != first for each in watched))


async def test_a_lease_has_one_holder_at_a_time(stage, broker):
    clients = [await stage.connect(broker) for _ in range(2)]
    holders, numbers = [], []

    async def hold(client):
        async with client.acquire("state.jobs", "j") as lease:
            holders.append(lease)
            assert await client.try_acquire("state.jobs", "j") is None
            assert (await client.get("state.jobs", "j")).text() == client.name
            assert holders == [lease] and lease.held
            numbers.append(holders.pop().fencing_token)
        assert not lease.held and (await lease.wait_ended()).code == "CLIENT_CLOSED"
    await asyncio.gather(*map(hold, clients * 3))
    assert numbers == sorted(set(numbers)) and len(numbers) == 6
    assert await clients[0].try_acquire("state.jobs", "j")
    with fails_with("TIMEOUT"):
        await clients[1].acquire("state.jobs", "j", timeout=0.05)
    with fails_with("CONDITION_FAILED"):
        await clients[0].join("state.jobs", "j")


@pytest.mark.parametrize("code", ["LEASE_LOST", "CLIENT_CLOSED"])
async def test_the_end_of_a_lease_interrupts_its_block(stage, broker, code):
    client, operator = await stage.connect(broker), await stage.connect(broker)
    with fails_with(code):
        async with client.acquire("state.jobs", "j"):
            cause = asyncio.create_task(operator.remove("state.jobs", "j") if code == "LEASE_LOST" else client.close())
            await asyncio.Event().wait()
    await cause
    assert await operator.try_acquire("state.jobs", "j")


async def test_closing_releases_a_lease_after_the_handlers_have_finished(stage, broker):
    client, successor = await stage.connect(broker), await stage.connect(broker)
    lease = await client.acquire("state.jobs", "j", leave_after=3600)
    began, go_on = asyncio.Event(), asyncio.Event()

    async def handler(_):
        began.set()
        await go_on.wait()
    await client.subscribe("t", handler)
    await client.publish("t", "")
    await began.wait()
    closing = asyncio.create_task(client.close(timeout=3600))
    await lease.wait_ended()
    assert await successor.try_acquire("state.jobs", "j") is None
    go_on.set()
    await closing
    assert await successor.try_acquire("state.jobs", "j")


async def test_closing_releases_a_lease_after_its_block_has_cleaned_up(stage, broker):
    client, other = await stage.connect(broker), await stage.connect(broker)
    entered, steps = asyncio.Event(), []

    async def own():
        with fails_with("CLIENT_CLOSED"):
            async with client.acquire("state.owners", "room"):
                try:
                    entered.set()
                    await asyncio.Event().wait()
                finally:
                    for _ in range(50):  # time for a release
                        await other.publish("town.square", "saving")
                    steps.append("saved")

    async def succeed():
        await other.acquire("state.owners", "room")
        steps.append("next")
    owner = asyncio.create_task(own())
    await entered.wait()
    await asyncio.gather(succeed(), client.close(timeout=60), owner)
    assert steps == ["saved", "next"]


async def test_acquire_returns_no_lease_that_is_gone(stage, broker, monkeypatch):
    client = await stage.connect(broker)
    on_held = Claim.on_held
    monkeypatch.setattr(Claim, "on_held", lambda claim, number: (on_held(claim, number), claim.lose("at once")))
    with fails_with("LEASE_LOST"):
        await client.acquire("state.owners", "room")
