# SPDX-License-Identifier: Apache-2.0
"""Request-reply and consumer groups."""
import asyncio
from datetime import timedelta

import pytest

import belfry
from stage import command, eventually, fails_with


async def forever(_=None):
    await asyncio.Event().wait()


async def test_replies_of_one_and_of_all(stage, broker):
    client, one, two = [await stage.connect(broker) for _ in range(3)]
    with fails_with("NOBODY_THERE", belfry.RequestError):
        await client.request("ask")

    async def echo(request):
        return request.headers["h"]
    await one.serve("ask", lambda _: "one")
    await one.serve("ask", lambda _: "the same subscriber")
    await two.serve("ask", echo)
    assert sorted(reply.text() for reply in await client.request_all("ask", headers={"h": "two"})) == ["one", "two"]
    with fails_with("REQUEST_FAILED", belfry.RequestError) as caught:
        await client.request_all("ask")
    assert (str(caught.value), [reply.text() for reply in caught.value.replies]) == ("'h'", ["one"])


async def test_more_requests_than_frames_may_be_in_flight(stage, broker):
    client = await stage.connect(broker)
    await client.serve_in_group("echo", "ask", lambda job: job.payload)
    replies = await asyncio.gather(*(client.request("ask", number, timeout=60) for number in range(1000)))
    assert [reply.json() for reply in replies] == list(range(1000))


async def test_a_request_that_has_timed_out_in_the_queue_is_not_started(stage, broker):
    client = await stage.connect(broker)
    started, go_on = [], asyncio.Event()

    async def handler(request):
        started.append(request.text())
        await go_on.wait()
    await client.serve("ask", handler, concurrency=1)
    arrivals = await client.subscribe("ask")
    first = asyncio.create_task(client.request("ask", "first", timeout=60))
    await anext(arrivals)
    with fails_with("TIMEOUT"):
        await client.request("ask", "late", timeout=0.05)
    with fails_with("TIMEOUT"):  # The server counts from the arrival.
        await client.request("ask", "later", timeout=0.5)
    go_on.set()
    await first
    await client.request("ask", "last")
    assert "late" not in started and started[-1] == "last"


@pytest.mark.parametrize("in_group", [False, True])
async def test_a_closing_server_fails_what_it_will_not_answer(stage, broker, in_group):
    client, server = await stage.connect(broker), await stage.connect(broker)
    started = []
    options = {"handler": lambda request: started.append(request) or forever(), "concurrency": 1}
    await (server.serve_in_group("g", "ask", **options) if in_group else server.serve("ask", **options))
    request = asyncio.create_task(client.request("ask", timeout=3600))
    await eventually("it has started", lambda: started)
    await server.close(timeout=0)
    with fails_with("REQUEST_FAILED") as caught:
        await request
    assert "closed before it finished" in str(caught.value)


async def test_workers_share_the_messages_and_retry_failures(stage, broker):
    client = await stage.connect(broker)
    handled = []

    async def handler(job):
        if job.text() == "bad":
            raise ValueError("cannot")
        handled.append((job.json(), job.attempt))
    options = {"max_attempts": 2, "backoff": timedelta(milliseconds=10), "dead_letter": "log.dead", "concurrency": 4}
    for _ in range(2):
        await (await stage.connect(broker)).work("g", "log.jobs", handler, **options)
    dead = await client.subscribe("log.dead", start="earliest")
    await asyncio.gather(*(client.publish("log.jobs", each, ack="stored") for each in ["bad", *range(500)]))
    letter = await anext(dead)
    assert letter.text() == "bad" and "cannot" in letter.headers.values()
    await eventually("all are handled", lambda: len(handled) == 500)
    assert sorted(handled) == [(number, 1) for number in range(500)]
    assert stage.codes() == ["HANDLER_THREW"] * 2


async def test_a_handler_that_never_returns_is_cancelled_at_its_deadline(stage, broker):
    client = await stage.connect(broker)
    events = []

    async def handler(job):
        try:
            if job.attempt == 1:
                await forever()
        finally:
            events.append((job.attempt, job.expired))
    async with client.work("g", "log.jobs", handler, deadline=1, backoff=0.01):
        await client.publish("log.jobs", "x", ack="stored")
        await eventually("it is redelivered", lambda: len(events) == 2)
    assert (events, stage.codes()) == ([(1, True), (2, False)], ["TIMEOUT"])


async def test_the_handler_of_a_void_attempt_is_cancelled(stage, broker):
    client = await stage.connect(broker)
    expired = []

    async def handler(job):
        try:
            await asyncio.to_thread(command, broker, "group", "replay", "g", "--from", "now", "--yes")
            await forever()
        finally:
            expired.append(job.expired)
    async with client.work("g", "log.jobs", handler, deadline=3600):
        await client.publish("log.jobs", "x", ack="stored")
        await eventually("it is cancelled", lambda: expired)
    assert (expired, stage.codes()) == ([True], ["TIMEOUT"])


async def test_an_extended_deadline_outlasts_that_of_the_group(stage, broker):
    client = await stage.connect(broker)
    attempts, go_on = [], asyncio.Event()

    async def handler(job):
        attempts.append((job.text(), job.attempt))
        if job.text() == "long":
            job.extend_deadline(timedelta(hours=1))
            await go_on.wait()
            attempts.append(("finished", job.attempt))
        elif job.attempt < 3:
            await forever()
    async with client.work("g", "log.jobs", handler, deadline=1, backoff=0.01, concurrency=3):
        for name in ("long", "clock"):
            await client.publish("log.jobs", name, ack="stored")
        await eventually("two deadlines have passed", lambda: ("clock", 3) in attempts)
        go_on.set()
    assert [each for each in attempts if each[0] != "clock"] == [("long", 1), ("finished", 1)]


@pytest.mark.parametrize("how", ["stop", "close", "stop within", "close within"])
async def test_a_worker_that_ends_finishes_its_message_and_returns_the_others(stage, broker, how):
    client, successor = await stage.connect(broker), await stage.connect(broker)
    handled, began, go_on = [], asyncio.Event(), asyncio.Event()

    def end():
        return worker.stop() if "stop" in how else client.close(timeout=3600)

    async def handler(job):
        began.set()
        await (end() if "within" in how else go_on.wait())
        handled.append((job.json(), job.attempt))
    for number in range(3):
        await client.publish("log.jobs", number, ack="stored")
    worker = await client.work("g", "log.jobs", handler, prefetch=5, backoff=0.01)
    await began.wait()
    if "within" not in how:
        await asyncio.gather(end(), asyncio.to_thread(asyncio.get_running_loop().call_soon_threadsafe, go_on.set))
    await eventually("it has ended", lambda: worker.closed and handled)
    await successor.work("g", "log.jobs", lambda job: handled.append((job.json(), job.attempt)))
    # A handler that has closed its client cannot acknowledge its message.
    await eventually("the others are handled", lambda: len(handled) == 3 + (how == "close within"))
    assert sorted({number for number, _ in handled}) == [0, 1, 2]
    assert how == "close within" or handled == [(0, 1), (1, 1), (2, 1)]


@pytest.mark.parametrize("kind", ["def", "async def"])
async def test_a_job_that_a_signal_interrupts_is_redelivered(stage, broker, kind):
    client, jobs = await stage.connect(broker), asyncio.Queue()
    await client.publish("log.jobs", "x", ack="stored")
    stage.output_of("-c", f"""
import asyncio, signal, sys, belfry
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
{kind} handler(job):
    signal.raise_signal(signal.SIGTERM)
async def main():
    async with belfry.connect({broker.address!r}) as client:
        await client.work("g", "log.jobs", handler, backoff=0.01, deadline=2)
        await asyncio.Event().wait()
asyncio.run(main())
""")
    await client.work("g", "log.jobs", jobs.put)
    assert (await jobs.get()).text() == "x"


async def test_a_worker_stops_after_a_job_was_cancelled_before_its_first_step(stage, broker):
    client, seen = await stage.connect(broker), []

    def cancel_the_next():
        for task in worker._running.values():
            task.cancel()

    async def handler(job):
        seen.append(job.json())
        if seen == [0]:
            await eventually("the next is waiting", lambda: worker._queue)
            asyncio.get_running_loop().call_soon(cancel_the_next)
    for number in range(2):
        await client.publish("log.jobs", number, ack="stored")
    worker = await client.work("g", "log.jobs", handler, prefetch=1)
    await eventually("both are handled", lambda: seen == [0, 1])
    await worker.stop()


async def test_an_exception_without_a_working_str_is_a_failure_like_any_other(stage, broker):
    class Unprintable(Exception):
        def __str__(self):
            return self.args[0]

    def handler(message):
        seen.append(message)
        raise Unprintable({"status": 500})

    client, seen = await stage.connect(broker), []
    await client.serve("ask", handler)
    with fails_with("REQUEST_FAILED") as caught:
        await client.request("ask")
    assert str(caught.value) == "Unprintable"
    await client.subscribe("news", handler)
    await client.publish("news", 1)
    await eventually("it is reported", lambda: stage.codes() == ["HANDLER_THREW"])
    await client.work("g", "log.a", handler, backoff=0, max_attempts=2)
    await client.publish("log.a", 1, ack="stored")
    await eventually("the job is redelivered", lambda: [job.attempt for job in seen[2:]] == [1, 2])


async def test_the_requester_learns_of_a_reply_that_finds_the_buffer_full(stage, broker):
    client, server = await stage.connect(broker), await stage.connect(broker, publish_bytes=1000)

    def handler(_):
        server.publish_nowait("filler", bytes(2000))
        return "an answer"

    await server.serve("ask", handler)
    with fails_with("REQUEST_FAILED"):
        await client.request("ask")
    assert stage.codes() == ["IN_FLIGHT_FULL"]


@pytest.mark.parametrize("in_group", [False, True])
async def test_a_backlog_for_a_slow_plain_handler_leaves_the_event_loop_its_turns(stage, broker, advance_clock,
                                                                                  in_group):
    client, server, order = await stage.connect(broker), await stage.connect(broker), []

    def handler(request):
        order.append(request.json())
        advance_clock(0.06)
        asyncio.get_running_loop().call_soon(order.append, "turn")

    await (server.serve_in_group("g", "ask", handler) if in_group else server.serve("ask", handler))
    await asyncio.gather(*(client.request("ask", number, timeout=60) for number in range(20)))
    assert order == [each for number in range(20) for each in (number, "turn")]


async def test_a_generator_function_is_no_handler(stage, broker):
    async def streams(job):
        yield job

    def yields(job):
        yield job

    client, attempts = await stage.connect(broker), []
    for handler in (streams, yields):
        with fails_with("INVALID_OPTION"):
            await client.work("g", "log.a", handler)
        with fails_with("INVALID_OPTION"):
            await client.subscribe("log.a", handler)
    await client.work("g", "log.a", lambda job: attempts.append(job.attempt) or streams(job), backoff=0, max_attempts=2)
    await client.publish("log.a", 1, ack="stored")
    await eventually("the job is redelivered", lambda: attempts == [1, 2])


async def test_a_base_exception_fails_its_request(stage, broker):
    class Abort(BaseException):
        pass

    def handler(_):
        raise Abort

    client = await stage.connect(broker)
    await client.serve("ask", handler)
    with fails_with("REQUEST_FAILED"):
        await client.request("ask")


async def test_a_gap_goes_to_another_worker_if_on_gap_does_not_finish(stage, broker):
    client = await stage.connect(broker)
    first, second = [], []

    async def hang(gap):
        first.append(gap.cause)
        await forever()
    await client.work("g", "log.a", lambda _: None, deadline=1, on_gap=hang)
    await client.publish("log.a", "old", ack="stored")
    await eventually("it is done", lambda: '"done":1' in command(broker, "group", "show", "g", "--json"))
    command(broker, "topic", "delete", "log.a", "--yes")
    await client.publish("log.a", "new", ack="stored")
    await eventually("the first worker has the gap", lambda: first)
    await client.work("g", "log.a", lambda _: None, on_gap=lambda gap: second.append(gap.cause))
    await eventually("the second worker has the gap", lambda: second)
    assert first == second == ["topic-reset"]
