# SPDX-License-Identifier: Apache-2.0
"""library_app.py NAME NODE SERVICE CALLS: the fleet's application with the Python library (README.md)."""
import asyncio
import collections
import itertools
import sys
import time

import belfry

NAME, NODE, SERVICE, CALLS = sys.argv[1:]
SLOW_SECONDS = 0.06
numbers = collections.defaultdict(itertools.count)
release = asyncio.Event()


def report(event, text=""):
    print(time.monotonic_ns() // 1000, event, text, flush=True)


def failed(error):
    report("failed", repr(error))


def next_payload(stream):
    payload = f"{stream} {NAME} {next(numbers[stream])}"
    report("sent", payload)
    return payload


def receive(message):
    report("got", message.text())
    if int(message.text().split()[2]) % 250 == 1:
        computed_at = time.monotonic() + SLOW_SECONDS
        while time.monotonic() < computed_at:
            pass
    return message.text()


async def work(job):
    if receive(job).startswith("long"):
        await release.wait()


async def use_values(client):
    number = next(numbers["value"]) + 1
    await client.put("state.values", NAME, number)
    assert (await client.get("state.values", NAME)).json() == number, "get returned an old value"
    assert await client.add("state.counters", NAME, 1) == number, "add returned a wrong sum"


async def request(client, stream, topic):
    payload = next_payload(stream)
    assert (await client.request(topic, payload, timeout=30)).text() == payload, "a wrong reply"


def calls_of(client, command, count="0"):
    if command == "round":
        for at in range(int(count)):
            yield client.publish_nowait(f"live.{at % 2}", next_payload("live"))
        for _ in range(int(count) // 10):
            yield client.publish_nowait("log.events", next_payload("stored"), ack="stored")
            yield client.publish_nowait("log.jobs", next_payload("job"), ack="stored", key=NAME)
        yield use_values(client)
        yield request(client, "request", f"echo.{SERVICE}")
        if CALLS:
            yield request(client, "call", CALLS)
    elif command == "hold":
        yield client.publish("log.jobs", next_payload("long"), ack="stored", key=f"long {NAME}")
    elif command == "release":
        release.set()
        release.clear()


async def main():
    client = await belfry.connect(NODE, name=NAME, positions="state.positions", on_notice=failed)
    watched = {"on_gap": lambda gap: report("gap", gap.cause), "on_end": failed}
    lease = await client.acquire("state.leases", NAME)
    lost = asyncio.create_task(lease.wait_ended())
    lost.add_done_callback(failed)
    await client.subscribe("live.*", receive, **watched)
    await client.subscribe("log.events", receive, name=NAME, start="earliest", **watched)
    await client.serve(f"echo.{NAME}", receive, on_end=failed)
    await client.work("workers", "log.jobs", work, concurrency=4, order_by_key=True, deadline=3600, **watched)
    if CALLS:
        await client.serve_in_group("callers", CALLS, receive, **watched)
    report("done")
    while line := await asyncio.to_thread(sys.stdin.readline):
        for result in await asyncio.gather(*calls_of(client, *line.split()), return_exceptions=True):
            if isinstance(result, BaseException):
                failed(result)
        report("done")


asyncio.run(main())
