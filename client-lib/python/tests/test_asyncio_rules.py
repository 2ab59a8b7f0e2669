# SPDX-License-Identifier: Apache-2.0
"""What asyncio programs count on: cancellation, context variables, timeouts, paused loops and names."""
import asyncio
import contextlib
import contextvars
import inspect
import socket
import threading

import hpack
import pytest

import belfry
import belfry.blocking
from stage import HOST, block_until, command, eventually, fails_with, freeze, thaw

tenant = contextvars.ContextVar("tenant", default=None)


async def cancel_one_wait(iterator):
    waiting = asyncio.ensure_future(anext(iterator))
    for _ in range(5):
        await asyncio.sleep(0)
    assert waiting.cancel()
    await asyncio.wait([waiting])


async def test_a_cancelled_wait_ends_no_iterator(stage, broker):
    client = await stage.connect(broker)
    items = (await client.subscribe("log.a")).items()
    await cancel_one_wait(items)
    await client.publish("log.a", "tea", ack="stored")
    assert (await anext(items)).text() == "tea"
    freeze(broker)
    async with contextlib.aclosing(client.fetch("log.a", timeout=0.01)) as hurried:
        with fails_with("TIMEOUT"):
            await anext(hurried)
    await cancel_one_wait(history := client.fetch("log.a"))
    thaw(broker)
    assert [message.text() async for message in history] == ["tea"]


@pytest.mark.parametrize("is_coroutine", [False, True])
@pytest.mark.parametrize("kind", ["subscribe", "mirror", "serve", "work"])
async def test_each_call_of_a_handler_has_its_own_context(stage, broker, kind, is_coroutine):
    tenant.set("of connect")
    client, found = await stage.connect(broker), []

    def plain(_):
        found.append(tenant.get())
        tenant.set("of a handler")

    async def coroutine(given):
        before = tenant.get()
        tenant.set(given)
        await asyncio.sleep(0)
        found.append(before if tenant.get() is given else "lost")
    tenant.set("of the call")
    topic = "t" if kind == "serve" else "state.a"
    await getattr(client, kind)(*["group"][:kind == "work"], topic, coroutine if is_coroutine else plain)
    tenant.set("of later code")
    await asyncio.gather(*(client.request(topic) if kind == "serve" else client.put(topic, number, "x")
                           for number in range(20)))
    await eventually("all are handled", lambda: len(found) == 20)
    assert set(found) == {"of the call"}


def test_a_handler_in_a_thread_begins_without_context_variables(belfry_broker):
    found = []
    with belfry.blocking.connect(belfry_broker.address) as client:
        client.subscribe("t", lambda _: (found.append(tenant.get()), tenant.set("of a handler")))
        for _ in range(3):
            client.publish("t", "")
        block_until("all are handled", lambda: len(found) == 3)
    assert found == [None] * 3


def test_handler_threads_are_bounded(belfry_broker):
    threads, served = [], threading.Barrier(8)
    with belfry.blocking.connect(belfry_broker.address, threads=4) as client:
        for _ in range(200):
            client.subscribe("t", lambda _: threads.append(threading.current_thread()))
        client.publish("t", "")
        block_until("all are called", lambda: len(threads) == 200)
        assert len(set(threads)) <= 4
        client.serve("wide", lambda _: served.wait(), concurrency=8)
        askers = [threading.Thread(target=client.request, args=["wide"], kwargs={"timeout": 60}) for _ in range(7)]
        for asker in askers:
            asker.start()
        client.request("wide", timeout=60)
        for asker in askers:
            asker.join()


def test_every_blocking_call_takes_a_timeout(broker):
    with belfry.blocking.connect(broker.address) as client:
        member = client.join("state.room", "ann")
        freeze(broker)
        client.publish_nowait("t", "")
        for call, *arguments in [
                (client.subscribe, "t"), (client.mirror, "state.a"), (client.presence, "state.a"), (client.flush,),
                (client.serve, "t", print), (client.work, "g", "log.a", print), (client.get, "state.a"),
                (client.serve_in_group, "h", "t", print), (client.members, "state.a"), (client.count, "state.a"),
                (client.history, "log.a"), (member.update, "away"), (member.leave,)]:
            with fails_with("TIMEOUT"):
                call(*arguments, timeout=0.01)
        with belfry.blocking.connect_lazily(broker.address, timeout=None) as lazy, fails_with("TIMEOUT"):
            lazy.publish("t", "", timeout=0.01)
        thaw(broker)
        assert client.publish("t", "", counts=True).subscribers == 0
    for name, method in inspect.getmembers(belfry.blocking.Client, inspect.isfunction):
        assert name[0] == "_" or {"timeout", "options"} & set(inspect.signature(method).parameters), name


@pytest.mark.parametrize("what", ["the session expires", "the broker restarts"])
def test_the_first_publish_after_a_paused_loop(stage, what):
    broker = stage.broker(**{"session__heartbeat": "200ms", "session__grace": "1s"} if "expires" in what else {})
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        client = loop.run_until_complete(belfry.connect(broker.address, name="paused"))
        if "expires" in what:
            block_until(what, lambda: "paused" not in command(broker, "sessions"))
        else:
            broker.stop()
            broker.start()
            command(broker, "wait")
        try:
            assert loop.run_until_complete(client.publish("t", "tea")).ack == "accepted"
        finally:
            loop.run_until_complete(client.close())


async def test_the_second_address_of_a_name(broker, monkeypatch):
    port, resolve = broker.ports["grpc"], socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *more: resolve("127.0.0.3", *more) + resolve(HOST, *more))
    with contextlib.ExitStack() as held:  # A listener whose backlog is full answers nothing.
        held.enter_context(socket.create_server(("127.0.0.3", port), backlog=0))
        for _ in range(4):
            filler = held.enter_context(socket.socket())
            filler.setblocking(False)
            filler.connect_ex(("127.0.0.3", port))
        async with belfry.connect(f"nodes.test:{port}", timeout=60) as client:
            assert await client.get("state.a") is None


@pytest.mark.parametrize("status, code, retryable", [
    ("401", "UNAUTHENTICATED", False), ("403", "PERMISSION_DENIED", False), ("404", "UNSUPPORTED", False),
    ("400", "CONNECTION_LOST", False), ("500", "CONNECTION_LOST", False), ("503", "CONNECTION_LOST", True)])
async def test_the_http_status_of_a_proxy(status, code, retryable):
    async def refuse(reader, writer):
        block = hpack.Encoder().encode([(":status", status)])
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError):
            await reader.readuntil(b"Broker/Session")
            writer.write(bytes([0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, len(block), 1, 5, 0, 0, 0, 1]) + block)
            await reader.read()
    problems = []
    async with await asyncio.start_server(refuse, HOST, 0) as proxy:
        opening = asyncio.ensure_future(belfry.connect(f"{HOST}:{proxy.sockets[0].getsockname()[1]}",
                                                       on_state=lambda _, why: problems.append(why)))
        await eventually("it is refused", lambda: problems)
        opening.cancel()
        await asyncio.gather(opening, return_exceptions=True)
    await eventually("the proxy has ended", lambda: len(asyncio.all_tasks()) == 1)
    await asyncio.sleep(0)
    assert (problems[0].code, problems[0].retryable) == (code, retryable) and status in str(problems[0])
