# SPDX-License-Identifier: Apache-2.0
"""What a chat needs: topics that it declares itself, pages of history, the last messages of a key, and the end of the
stored messages."""
import asyncio
import queue
from datetime import timedelta

import pytest

import belfry
import belfry.blocking
from stage import PATIENCE, command, eventually, fails_with


async def fill(client, topic, count):
    """Every tenth message has the key "quiet"."""
    await asyncio.gather(*(client.publish(topic, number, key="busy" if number % 10 else "quiet", ack="stored")
                           for number in range(count)))


def numbers(messages):
    return [message.json() for message in messages]


async def test_pages_end_at_the_first_message(stage, broker):
    async def pages(**options):
        found = [await client.history("log.a", **options)]
        while found[0]:
            found.insert(0, await client.history("log.a", before=found[0][0].id, **options))
        return [numbers(page) for page in found]

    client = await stage.connect(broker)
    assert await pages() == [[]]
    await fill(client, "log.a", 120)
    assert await pages() == [[], [*range(20)], [*range(20, 70)], [*range(70, 120)]]
    assert await pages(keys=["quiet"], count=6) == [[], [*range(0, 60, 10)], [*range(60, 120, 10)]]
    assert await pages(keys=["nobody"]) == await pages(keys=[]) == [[]]
    last = client.fetch("log.a", start=belfry.LastMatching(2), keys=["quiet"], to=50)
    assert [message.json() async for message in last] == [30, 40]


async def test_each_call_takes_a_topic_whose_name_looks_like_a_wildcard(stage, broker):
    client, topic = await stage.connect(broker), belfry.Topic("state.*")
    await client.put(topic, "k", 1)
    async with client.join(topic, "ann", 2, on_request=lambda _: 3), client.acquire(topic, "job", 4):
        assert numbers([await client.get(topic, "k"), await client.request(topic, key="ann")]) == [1, 3]
        assert numbers(await client.history(topic)) == [each.json() async for each in client.fetch(topic)] == [1, 2, 4]
        assert len(await client.members(topic)) == await client.count(topic) == 3


async def test_an_id_of_a_deleted_log_is_refused(stage, broker):
    client = await stage.connect(broker)
    await fill(client, "log.a", 3)
    last, = await client.history("log.a", count=1)
    command(broker, "topic", "delete", "log.a", "--yes")
    await fill(client, "log.a", 3)
    with fails_with("BAD_POSITION"):
        await client.history("log.a", before=last.id)


async def test_the_last_messages_of_a_key_then_the_signal_once_then_new_ones(stage, broker):
    client, events = await stage.connect(broker), []
    await fill(client, "log.a", 100)
    await client.subscribe("log.a", lambda message: events.append(message.json()), start=belfry.LastMatching(3),
                           keys=["quiet"], on_caught_up=lambda: events.append("caught up"))
    await eventually("it has caught up", lambda: "caught up" in events)
    broker.kill()
    broker.start()
    await client.publish("log.a", 100, key="quiet", ack="stored", timeout=PATIENCE)
    await eventually("the new one has come", lambda: 100 in events)
    assert events == [70, 80, 90, "caught up", 100]


async def test_the_signal_waits_for_a_slow_handler_with_a_small_queue(stage, broker):
    async def handle(message):
        await asyncio.sleep(0)
        handled.append(message)

    client, handled, at_signal = await stage.connect(broker), [], asyncio.Queue()
    await fill(client, "log.a", 100)
    await client.subscribe("log.>", handle, start="earliest", queue_messages=8,
                           on_caught_up=lambda: at_signal.put(len(handled)))
    assert await at_signal.get() == 100


@pytest.mark.parametrize("count", [0, 5])
async def test_loops_get_the_signal(stage, broker, count):
    client = await stage.connect(broker)
    await fill(client, "log.a", count)
    messages = await client.subscribe("log.a", start="earliest", on_caught_up=lambda: messages.close())
    assert [message.json() async for message in messages] == [*range(count)]
    stored = []
    async for item in (await client.subscribe("log.a", start="earliest", caught_up=True)).items():
        if item == belfry.CaughtUp():
            break
        stored += [item] if isinstance(item, belfry.Message) else []
    assert numbers(stored) == [*range(count)]


async def test_ensure_topics_can_be_repeated_and_deletes_nothing(stage, broker):
    client = await stage.connect(broker)
    settings = {"replay": "disk", "keys": 1000, "retain_age": timedelta(days=30)}
    await asyncio.gather(*(client.ensure_topics("rooms.>", **settings) for _ in range(5)))
    await client.put("rooms.1", "a", "tea")
    await client.ensure_topics("rooms.>", **settings)
    with fails_with("CONDITION_FAILED") as caught:
        await client.ensure_topics("rooms.>", keys=0)
    assert "never deletes" in str(caught.value) and await client.count("rooms.1") == 1
    await client.ensure_topics(belfry.Topic("halls.*"), replay="memory")
    await client.publish("halls.*", "x", ack="stored")
    with fails_with("NO_REPLAY"):
        await client.publish("halls.1", "x", ack="stored")
    with fails_with("UNSUPPORTED"):
        await client.ensure_topics("rooms.>", replicas=3)
    with fails_with("INVALID_OPTION", ValueError):
        await client.ensure_topics("live.>", keys=5)


async def test_ensure_topics_waits_for_the_broker(stage, broker):
    client, closing = await stage.connect(broker), await stage.connect(broker)
    broker.kill()
    ensured, ended = (asyncio.create_task(each.ensure_topics("later.>", replay="disk", timeout=None))
                      for each in (client, closing))
    with pytest.raises(belfry.BelfryError) as caught:
        await client.ensure_topics("never.>", replay="disk", timeout=0.2)
    assert caught.value.retryable
    await closing.close(timeout=0)
    with fails_with("CLIENT_CLOSED"):
        await ended
    broker.start()
    await ensured
    await client.publish("later.1", "x", ack="stored", timeout=PATIENCE)


async def test_servers_at_each_node_of_a_cluster_declare_the_same_topics(stage):
    clients = [await stage.connect(node) for node in stage.cluster()]
    await asyncio.gather(*(each.ensure_topics("rooms.>", replay="disk", timeout=PATIENCE) for each in clients))
    for number, client in enumerate(clients):
        await client.publish("rooms.1", number, ack="stored", timeout=PATIENCE)
    for client in clients:
        messages = await client.subscribe("rooms.1", start=belfry.LastMatching(2),
                                          on_caught_up=lambda: messages.close())
        assert [each.json() async for each in messages] == numbers(await client.history("rooms.1", count=2)) == [1, 2]


def test_the_blocking_client(broker, monkeypatch):
    monkeypatch.setenv("BELFRY_URL", f"belfry://{broker.address}")
    with belfry.blocking.connect() as client:
        client.ensure_topics("rooms.>", replay="memory")
        ids = [client.publish("rooms.1", number, ack="stored").id for number in range(5)]
        assert numbers(client.history("rooms.1", count=2, before=ids[3])) == [1, 2]
        events = queue.Queue()
        client.subscribe("rooms.1", lambda message: events.put(message.json()), start=belfry.LastMatching(1),
                         on_caught_up=lambda: events.put("caught up"))
        assert [events.get(timeout=PATIENCE) for _ in range(2)] == [4, "caught up"]
        assert belfry.CaughtUp() in client.subscribe("rooms.1", start="earliest", caught_up=True).items()
        client.publish("t", bytes(client.payload_bytes_max))
