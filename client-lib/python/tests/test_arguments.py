# SPDX-License-Identifier: Apache-2.0
"""Bad input gets a quick, clear error; and the package agrees with the rest of Belfry."""
import asyncio
import re
import traceback
from datetime import timedelta

import pytest

import belfry
from belfry import _codes
from belfry._options import Options
from stage import HOST, ROOT, fails_with, free_port

WRONG_CALLS = [
    ("BAD_TOPIC", "is empty", lambda c: c.publish("", "x")),
    ("BAD_TOPIC", "reserved", lambda c: c.publish("$g", "x")),
    ("BAD_TOPIC", "not a string", lambda c: c.publish(["t"], "x")),
    ("BAD_TOPIC", "surrogate", lambda c: c.get("\ud800", "k")),
    ("PAYLOAD_TOO_LARGE", "limits.payload_bytes", lambda c: c.publish("t", bytes(32 << 20))),
    ("BAD_HEADER", "32 KiB", lambda c: c.publish("t", "x", headers={"h": bytes(16 << 20)})),
    ("INVALID_OPTION", "payload", lambda c: c.publish("t", {1, 2})),
    ("INVALID_OPTION", "payload", lambda c: c.publish("t", float("nan"))),
    ("INVALID_OPTION", "ack", lambda c: c.publish("t", "x", ack="sure")),
    ("INVALID_OPTION", "counts", lambda c: c.publish("t", "x", ack="none", counts=True)),
    ("INVALID_OPTION", "timeout", lambda c: c.publish("t", "x", timeout="soon")),
    ("INVALID_OPTION", "timeout", lambda c: c.request("t", timeout=float("nan"))),
    ("INVALID_OPTION", "headers", lambda c: c.publish("t", "x", headers=[("a", "b")])),
    ("BAD_FILTER", "belfry.Glob", lambda c: c.subscribe("a.b*")),
    ("BAD_FILTER", "not a string", lambda c: c.subscribe(None)),
    ("INVALID_OPTION", "handler", lambda c: c.subscribe("t", "earliest")),
    ("INVALID_OPTION", "start", lambda c: c.subscribe("log.a", start=5)),
    ("INVALID_OPTION", "start", lambda c: c.subscribe("log.a", start=timedelta(seconds=-1))),
    ("INVALID_OPTION", "single topic", lambda c: c.subscribe("log.*", start=belfry.Offset(1))),
    ("INVALID_OPTION", "id of a message", lambda c: c.subscribe("log.a", start=belfry.After("7"))),
    ("INVALID_OPTION", "list of strings", lambda c: c.subscribe("log.a", keys="ann")),
    ("INVALID_OPTION", "positions", lambda c: c.subscribe("log.a", name="n", start="now")),
    ("INVALID_OPTION", "start", lambda c: c.subscribe("log.a", skip_damaged=True)),
    ("NO_REPLAY", "start", lambda c: c.subscribe("live", start="earliest")),
    ("NO_REPLAY", "replay", lambda c: anext(c.fetch("live"))),
    ("INVALID_OPTION", "single topic", lambda c: c.subscribe("log.*", start=belfry.LastMatching(1))),
    ("INVALID_OPTION", "start", lambda c: c.subscribe("log.a", on_caught_up=print)),
    ("INVALID_OPTION", "id of a message", lambda c: c.history("log.a", before="")),
    ("INVALID_OPTION", "id of a message", lambda c: c.history("log.a", before=0)),
    ("INVALID_OPTION", "count", lambda c: c.history("log.a", count=0)),
    ("NO_REPLAY", "replay", lambda c: c.history("live")),
    ("INVALID_OPTION", "at least one", lambda c: c.ensure_topics("a.>")),
    ("INVALID_OPTION", "replay", lambda c: c.ensure_topics("a.>", replay=True)),
    ("INVALID_OPTION", "keys", lambda c: c.ensure_topics("a.>", keys=2**32)),
    ("INVALID_OPTION", "retain_age", lambda c: c.ensure_topics("a.>", retain_age="a month")),
    ("INVALID_OPTION", "own topics", lambda c: c.ensure_topics(belfry.Glob("belfry.*"), replay="disk")),
    ("NO_REPLAY", "live has no key-value store", lambda c: c.get("live", "k")),
    ("NO_REPLAY", "live has no key-value store", lambda c: c.put("live", "k", "v")),
    ("NO_REPLAY", "live has no key-value store", lambda c: c.mirror("live")),
    ("INVALID_OPTION", "wildcard", lambda c: c.get("state.*", "k")),
    ("INVALID_OPTION", "remove", lambda c: c.put("state.a", "k", "")),
    ("INVALID_OPTION", "if_absent", lambda c: c.put("state.a", "k", "v", if_id=None)),
    ("INVALID_OPTION", "key", lambda c: c.put("state.a", None, "v")),
    ("INVALID_OPTION", "integer", lambda c: c.add("state.a", "k", 1.5)),
    ("NO_KEYS", "key-value", lambda c: c.put("log.a", "k", "v")),
    ("NO_KEYS", "live", lambda c: c.join("live", "ann")),
    ("INVALID_OPTION", "1 s to 1 h", lambda c: c.join("state.a", "ann", leave_after=10_000)),
    ("PAYLOAD_TOO_LARGE", "16 KiB", lambda c: c.acquire("state.a", "k", bytes(20_000))),
    ("INVALID_OPTION", "key", lambda c: c.request("state.a", key=None)),
    ("INVALID_OPTION", "concurrency", lambda c: c.work("g", "log.a", print, concurrency=0)),
    ("INVALID_OPTION", "start", lambda c: c.work("g", "log.a", print, start="state")),
    ("BAD_GROUP", "name", lambda c: c.work("a b", "log.a", print)),
]


async def test_wrong_calls_say_what_is_wrong_and_do_no_harm(stage, broker):
    client = await stage.connect(broker)
    for code, words, call in WRONG_CALLS:
        with fails_with(code) as caught:
            await call(client)
        assert words in str(caught.value)
    assert (await client.publish("t", "x")).ack == "accepted"
    assert stage.notices == []


@pytest.mark.parametrize("options", [
    {"servers": "redis://localhost:6379"}, {"servers": []}, {"servers": 7450}, {"servers": "host:70000"}, {"name": ""},
    {"user": "ann"}, {"token": "two words"}, {"token": "t", "user": "u", "password": "p"}, {"tls": "ca.pem"},
    {"tls": belfry.Tls(ca="/missing.pem")}, {"timeout": 0}, {"positions": object()}, {"on_state": "print"}])
def test_wrong_options_of_connect(options):
    with pytest.raises(ValueError, match=next(iter(options)).replace("token", "token|user")):
        belfry.connect(**options)


def test_urls(monkeypatch):
    def read(*servers, **options):
        checked = Options(*servers, **options)
        return checked.servers, checked.login

    monkeypatch.setenv("BELFRY_URL", "")
    assert read() == (["127.0.0.1:7450"], None)
    monkeypatch.setenv("BELFRY_URL", "belfry://ann:p%25:@x@a,[::1]:7/")
    both = ["a:7450", "[::1]:7"]
    assert read() == read(both, user="ann", password="p%:@x")
    assert read(password="other") == read(both, user="ann", password="other")
    assert read(token="t") == (both, "Bearer t")
    assert read("b") == (["b:7450"], None)
    assert read(["belfry://ann:p@a", "b"]) == read("a,b", user="ann", password="p")


@pytest.mark.parametrize("servers", [
    "redis://ann:secret@a", "belfry://ann:secret", "belfry://ann:secret@", "belfry://:secret@a", "ann:secret@a",
    "belfry://ann:secret@a/0", ["belfry://ann:secret@a", "belfry://bob:secret@b"], b"belfry://ann:secret@a",
    [{"address": "belfry://ann:secret@a"}]])
def test_no_error_quotes_a_password(servers):
    with pytest.raises(belfry.InvalidOption) as caught:
        belfry.connect(servers)
    assert "secret" not in "".join(traceback.format_exception(caught.value))


async def test_a_forgotten_await_is_named(stage, broker):
    client = await stage.connect(broker)
    opening = belfry.connect(broker.address)
    with pytest.raises(AttributeError, match="'publish' yet: the call was not awaited"):
        opening.publish("t", "x")
    with pytest.raises(TypeError, match="use `async with`"), opening:
        pass
    with pytest.raises(TypeError, match="not awaited"):
        async for _ in client.subscribe("t"):
            pass


async def test_another_thread_or_event_loop_is_refused_and_does_no_harm(stage, broker):
    client = await stage.connect(broker)
    messages = await client.subscribe("t")
    for call in (lambda: client.publish_nowait("t", "x"), lambda: asyncio.run(client.flush()),
                 lambda: asyncio.run(client.close()), lambda: asyncio.run(anext(messages))):
        with pytest.raises(RuntimeError, match="use belfry.blocking"):
            await asyncio.to_thread(call)
    await client.publish("t", "still here")
    assert (await anext(messages)).text() == "still here"


def test_a_forked_process_cannot_use_or_close_the_client_of_its_parent(stage, broker):
    assert stage.output_of("-W", "ignore", "-c", f"""
import asyncio, os, belfry
async def main():
    async with belfry.connect("{broker.address}") as client:
        if os.fork() == 0:
            for call in (lambda: client.publish_nowait("t", "x"), lambda: asyncio.run(client.close())):
                try:
                    call()
                except RuntimeError as error:
                    print("thread or process" in str(error))
            os._exit(0)
        os.wait()
        print((await client.publish("t", "x")).ack)
asyncio.run(main())""").split() == ["True", "True", "accepted"]


async def test_nobody_listens():
    address = f"{HOST}:{free_port()}"
    with fails_with("CONNECTION_LOST", belfry.ConnectError) as caught:
        await belfry.connect(address, on_state=lambda *_: None, timeout=timedelta(milliseconds=300))
    assert address in str(caught.value) and caught.value.retryable


@pytest.mark.parametrize("answer", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"-ERR unknown command 'PRI'\r\n"])
async def test_another_kind_of_server(answer):
    done = asyncio.Event()

    async def serve(reader, writer):
        writer.write(answer)
        await reader.read()
        writer.close()
        await writer.wait_closed()
        done.set()
    async with await asyncio.start_server(serve, HOST, 0) as server:
        with fails_with("PROTOCOL_ERROR", belfry.ConnectError):
            await belfry.connect(f"{HOST}:{server.sockets[0].getsockname()[1]}", timeout=None)
        await done.wait()


def test_the_error_codes_are_those_of_the_catalogue():
    catalogue = re.findall(r"^ +k(\w+) = ([1-9]\d*),$", (ROOT / "common/error_code.h").read_text(), re.MULTILINE)
    assert {number: name.title().replace("_", "") for number, (name, _) in _codes.CODES.items()} == {
        int(number): name for name, number in catalogue}


def test_the_version_is_that_of_the_broker():
    assert f"project(belfry VERSION {belfry.__version__} " in (ROOT / "CMakeLists.txt").read_text()
