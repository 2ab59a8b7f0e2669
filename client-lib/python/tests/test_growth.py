# SPDX-License-Identifier: Apache-2.0
"""What has come and gone leaves nothing behind, and no step costs by all subscriptions that exist."""
import asyncio
import gc
import itertools
import sys

import belfry
from belfry._events import Checkpoint
from belfry._filter import check_filter
from belfry._filter_index import FilterIndex
from belfry._message import Message
from belfry._progress import ReplayProgress
from belfry._queue import ItemQueue
from belfry._start import CheckedStart
from stage import command, eventually, texts


def delete(broker, topic):
    command(broker, "topic", "delete", topic, "--yes")


async def test_a_running_subscription_forgets_a_deleted_topic_and_its_positions_read_the_next_log(stage, broker):
    async def read():
        async for item in jobs.items():
            assert isinstance(item, belfry.Item)

    client = await stage.connect(broker)
    jobs = await client.subscribe("log.>", start="earliest")
    reading = asyncio.create_task(read())
    for job in "ab":
        await client.publish(f"log.{job}", job, ack="stored")
    await eventually("both are read", lambda: [each.offset for each in jobs.positions.topics.values()] == [1, 1])
    delete(broker, "log.a")
    await eventually("it is forgotten", lambda: list(jobs.positions.topics) == ["log.b"])
    await jobs.close()
    await reading
    await client.publish("log.a", "again", ack="stored")
    rest = await client.subscribe("log.>", start=jobs.positions, on_caught_up=lambda: rest.close())
    assert [message.text() async for message in rest] == ["again"]


async def test_a_resume_reports_a_topic_that_was_deleted_meanwhile_and_forgets_it(stage, broker):
    client, gaps = await stage.connect(broker), []
    await client.publish("log.a", "a", ack="stored")
    async with client.subscribe("log.>", lambda _: None, start="earliest") as first:
        await eventually("it is read", lambda: [each.offset for each in first.positions.topics.values()] == [1])
    delete(broker, "log.a")
    second = await client.subscribe("log.>", print, start=first.positions, on_gap=gaps.append)
    await eventually("it is forgotten", lambda: not second.positions.topics)
    assert [gap.cause for gap in gaps] == ["topic-reset"]


async def test_a_mirror_forgets_topics_that_are_deleted_while_it_is_connected_or_away(stage, broker):
    client, proxy = await stage.connect(broker), await stage.proxy(broker)
    for room in "abc":
        await client.put(f"state.{room}", "subject", room)
    mirror = await (await stage.connect(proxy)).mirror("state.>")
    delete(broker, "state.a")
    await eventually("its value is gone", lambda: len(mirror) == 2)
    broker.kill()
    broker.start()
    command(broker, "wait")
    delete(broker, "state.b")  # The event loop has not run since the broker was killed.
    await eventually("only one is left", lambda: list(mirror._subscriber.progress.handled().topics) == ["state.c"])
    assert [message.text() for message in mirror] == ["c"]


def test_a_checkpoint_counts_for_a_new_session_at_once_and_for_the_positions_when_the_handler_reaches_it():
    def receive(topic, position):
        message = Message(topic, b"")
        message.position = position
        assert progress.receive(topic, position) is True
        queue.add(message)

    def checkpoint(sequence, topic):
        progress.on_checkpoint(event := Checkpoint({"1": sequence}, {topic}))
        queue.push_event(event)

    progress = ReplayProgress(CheckedStart(belfry.Last(1), check_filter("*")), False, False, False)
    queue, first, later = ItemQueue("drop-newest", 100, 10_000), belfry.Position("e", 0), belfry.Position("f", 0)
    progress.on_result({"1": 1}, False)
    for topic in "abc":
        receive(topic, first)
    checkpoint(5, "a")
    checkpoint(6, "b")
    receive("b", later)
    assert progress._positions(progress._received) == belfry.Positions({"b": ("f", 1), "c": ("e", 1)}, True, {"1": 6})
    progress.on_result({"1": 7}, False)
    assert progress.handled() == belfry.Positions(dict.fromkeys("abc", first), True, {"1": 1})
    items = list(iter(queue.pop, None))
    assert len(items) == 5, "checkpoints in a row are one"
    for item in items:
        progress.on_handled(item)
    assert progress.handled() == belfry.Positions({"b": ("f", 1), "c": ("e", 1)}, True, {"1": 6})


def test_the_index_finds_what_each_filter_matches():
    def names(*segments):
        return [".".join(each) for count in (1, 2, 3) for each in itertools.product(segments, repeat=count)]

    wildcards = names("a", "b", "*", "")[:3] + names("a", "*", "")[3:]
    given = [*wildcards, ">", *(f"{each}.>" for each in wildcards), belfry.Topic("a.*"),
             *map(belfry.Glob, ["*", "a.*", "a.b", "a?b.a", "a.[ab].*", r"a\.b", r"\*.a"])]
    filters, index = [check_filter(each) for each in given], FilterIndex()
    for each in filters:
        index.add(each, each)
    for topic in names("a", "b", "*", ""):
        assert sorted(index.matching(topic), key=id) == sorted((f for f in filters if f.matches(topic)), key=id), topic
    for each in filters:
        index.remove(each, each)
    assert not (index._literals or index._root.children or index._root.items)


async def test_a_subscription_and_its_message_cost_the_same_beside_thousands(stage, broker):
    async def lines_run():
        def trace(frame, event, argument):
            nonlocal lines
            lines += 1
            return trace
        lines = 0
        sys.settrace(lambda frame, *_: trace if "/src/belfry/" in frame.f_code.co_filename else None)
        try:
            for number in range(10):
                async with client.subscribe(f"own.{number}.*") as messages:
                    await client.publish(f"own.{number}.a", "x")
                    await texts(messages, 1)
        finally:
            sys.settrace(None)
        return lines

    client = await stage.connect(broker)
    alone = await lines_run()
    await asyncio.gather(*(client.subscribe(each) for number in range(1000) for each in (
        f"a.{number}", f"b.{number}.>", f"*.x{number}", belfry.Glob(f"c.{number}.*x"), "shared")))
    assert await lines_run() < 2 * alone


async def test_subscriptions_requests_and_leases_leave_no_objects(stage, broker):
    async def once(name):
        async with client.subscribe(f"live.{name}.*"), client.subscribe(f"log.{name}", start="now", caught_up=True):
            async with client.acquire("state.jobs", name):
                await client.request("echo")

    async def objects_after(prefix):
        for wave in range(5):
            await asyncio.gather(*(once(f"{prefix}{wave}-{number}") for number in range(100)))
        await client.request("echo")
        gc.collect()
        return sum(str(type(each).__module__).startswith("belfry.") for each in gc.get_objects())

    client = await stage.connect(broker)
    await client.serve("echo", lambda _: None)
    before = await objects_after("a")
    assert await objects_after("b") < before + 250
