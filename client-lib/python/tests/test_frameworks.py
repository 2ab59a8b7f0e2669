# SPDX-License-Identifier: Apache-2.0
"""The real frameworks and servers: Django Channels, python-socketio, gunicorn, Celery, and the recipe with FastAPI."""
import asyncio
import json
import os
import pathlib
import signal

import aiohttp
import pytest
import socketio

from belfry._socketio_packets import unpack
from belfry.socketio import AsyncBelfryManager, BelfryManager
from stage import HOST, ROOT, command, eventually

SITES = pathlib.Path(__file__).parent / "applications"
UVICORN = "-m", "uvicorn", "--log-level", "warning", "--fd", "FD"
GUNICORN = "-m", "gunicorn", "--log-level", "warning", "--preload", "--bind", "fd://FD"


@pytest.fixture
def site(broker):
    return {"paths": [SITES], "env": {"BELFRY_SERVERS": broker.address}}


async def test_django_channels(stage, broker, site):
    _, daphne = stage.serve("-m", "daphne", "-v", "0", "--fd", "FD", "chat_site:asgi", **site)
    _, uvicorn = stage.serve(*UVICORN, "--lifespan", "off", "chat_site:asgi", **site)
    _, gunicorn = stage.serve(*GUNICORN, "--workers", "2", "chat_site:wsgi", **site)
    stage.run("-c", "import chat_site, django.core.management as m; m.call_command('runworker', 'jobs')", **site)
    async with aiohttp.ClientSession() as http:
        ann = await http.ws_connect(f"http://{HOST}:{daphne}/async")
        bob = await http.ws_connect(f"http://{HOST}:{uvicorn}/sync")
        await ann.send_json({"text": "from a consumer"})
        assert await ann.receive_json() == await bob.receive_json() == "from a consumer"
        async with http.get(f"http://{HOST}:{gunicorn}/say?text=from+a+view") as response:
            assert response.status == 200
        assert await ann.receive_json() == await bob.receive_json() == "from a view"
        command(broker, "wait", "--subscribers", "asgi.channel.jobs=1", "--timeout", "60s")
        await ann.send_json({"job": "from a worker"})
        assert await ann.receive_json() == "FROM A WORKER"
        await asyncio.gather(ann.close(), bob.close())


async def test_socketio(stage, broker, site):
    ports = [stage.serve(*UVICORN, "--factory", "socketio_site:asgi", **site)[1] for _ in range(2)]
    ports.append(stage.serve(*GUNICORN, "--threads", "8", "socketio_site:wsgi()", **site)[1])
    clients, heard = [], [[], [], []]
    for port, said in zip(ports, heard):
        clients.append(client := socketio.AsyncClient(reconnection=False, handle_sigint=False))
        client.on("said", lambda *arguments, said=said: said.append(arguments))
        client.on("question", lambda *_: "answer")
        await client.connect(f"http://{HOST}:{port}", transports=["polling"], wait_timeout=60)
    ann, bob, cy = clients

    async def all_hear(*expected):
        await eventually(f"{expected}, not {heard}", lambda: heard == [[each] if each else [] for each in expected])
        for said in heard:
            said.clear()
    await all_hear(*[("welcome",)] * 3)
    await ann.emit("say", ("two", [b"\0"]))
    await all_hear(None, ("two", [b"\0"]), ("two", [b"\0"]))
    await cy.emit("say", [1, 2])
    await all_hear(([1, 2],), ([1, 2],), None)
    assert await ann.call("ask", bob.get_sid()) == await ann.call("ask", cy.get_sid()) == "answer"

    broker.kill()
    broker.start()
    command(broker, "wait", "--subscribers", "socketio=3", "--timeout", "60s")
    command(broker, "pub", "socketio", "no packet")
    outside = AsyncBelfryManager(broker.address, write_only=True)
    await outside.emit("said", "from a script", room="room")
    await outside.close()
    await all_hear(*[("from a script",)] * 3)
    outside = BelfryManager(broker.address, write_only=True)
    outside.emit("said", "from a task", room=cy.get_sid())
    outside.close()
    await all_hear(None, None, ("from a task",))

    await ann.emit("kick", bob.get_sid())
    await eventually("he is disconnected", lambda: not bob.connected)
    for program in stage.programs:
        os.killpg(program.pid, signal.SIGKILL)
    await asyncio.gather(*(client.disconnect() for client in clients))
    await eventually("the clients have ended", lambda: len(asyncio.all_tasks()) == 1)
    await asyncio.gather(*(client.eio.http.close() for client in clients if client.eio.http))
    await asyncio.sleep(0)  # Their sockets close in the next turn.


async def test_workers_of_gunicorn_and_celery_get_their_own_connections(stage, broker, site):
    visits = await (await stage.connect(broker)).subscribe("log.visits", start="earliest")
    _, port = stage.serve(*GUNICORN, "--workers", "2", "--threads", "2", "--max-requests", "2", "tasks_site:wsgi",
                          **site)
    stage.run("-m", "celery", "-A", "tasks_site:app", "worker", "--concurrency", "2", "--max-tasks-per-child", "2",
              "--without-mingle", "--without-gossip", **site)
    stage.output_of("-c", "import tasks_site\nfor _ in range(6): tasks_site.visit.delay()", **site)
    for _ in range(6):
        async with aiohttp.request("GET", f"http://{HOST}:{port}/") as response:
            assert response.status == 200
    seen = [(await anext(visits)).json() for _ in range(12)]
    assert sorted(count for _, _, count in seen) == list(range(1, 13))
    assert all(name == f"site-{pid}" for pid, name, _ in seen) and len({pid for pid, _, _ in seen}) > 2


# The recipe's application, with a model that falls silent after three words if it is to hang.
ANSWERS = """
import asyncio, os, model, uvicorn
original = model.generate
async def generate(question, so_far):
    async for piece in original(question, so_far):
        yield piece
        so_far += piece
        if "HANG" in os.environ and len(so_far.split()) == 3:
            await asyncio.Event().wait()
model.generate = generate
uvicorn.run("app:app", fd=int(os.sys.argv[1]), log_level="warning")
"""


async def events_of(http, url, last_id=None):
    async with http.get(url, headers={"Last-Event-ID": last_id} if last_id else {}) as response:
        async for line in response.content:
            if line.startswith(b"id: "):
                last_id = line[4:].decode().strip()
            if line.startswith(b"data: "):
                yield last_id, json.loads(line[6:])


async def test_an_answer_survives_a_reload_and_a_dead_server(stage, broker):
    command(broker, "topic", "set", "--wildcard", "answers.>", "--replay", "disk", "--retain-age", "1h")
    options = {"paths": [ROOT / "examples/fastapi-answers"], "env": {"BELFRY_SERVERS": broker.address}}
    first, port = stage.serve("-c", ANSWERS, "FD", **{**options, "env": {**options["env"], "HANG": "1"}})
    async with aiohttp.ClientSession() as http:
        async with http.post(f"http://{HOST}:{port}/answers", json={"question": "Why do bells ring?"}) as response:
            path = f"/answers/{(await response.json())['id']}"

        async def three_words():
            events, text = events_of(http, f"http://{HOST}:{port}{path}"), ""
            while len(text.split()) < 3:
                last_id, part = await anext(events)
                text += part.get("text", "")
            await events.aclose()
            return last_id, text
        last_id, begun = await three_words()
        assert await three_words() == (last_id, begun)

        first.kill()
        _, port = stage.serve("-c", ANSWERS, "FD", **options)
        rest = [part async for _, part in events_of(http, f"http://{HOST}:{port}{path}", last_id)]
        whole = [part async for _, part in events_of(http, f"http://{HOST}:{port}{path}")]
        assert rest[-1] == whole[-1] == {"done": True}
        assert begun + "".join(part.get("text", "") for part in rest) == "".join(
            part.get("text", "") for part in whole) == "You asked: Why do bells ring? A real model would know. "
        for wrong, status in [("/", 200), ("/answers/>", 422), (f"/answers/{'0' * 32}", 404)]:
            async with http.get(f"http://{HOST}:{port}{wrong}") as response:
                assert response.status == status


# Each run of the job has words of its own. A file named after a run and a word lets that word through.
TWO_RUNS = """
import asyncio, itertools, os, model, uvicorn
runs = itertools.count(1)
async def generate(question, so_far):
    run = next(runs)
    for number in range(len(so_far.split()), 4):
        while not os.path.exists(f"{os.environ['GATES']}/{run}-{number}"):
            await asyncio.sleep(0.01)
        yield f"{'one' if run == 1 else 'two'}{number} "
model.generate = generate
uvicorn.run("app:app", fd=int(os.sys.argv[1]), log_level="warning")
"""


async def test_an_answer_whose_job_runs_twice_has_the_words_of_one_run_after_the_other(stage, broker, tmp_path):
    command(broker, "topic", "set", "--wildcard", "answers.>", "--replay", "disk", "--retain-age", "1h")
    _, port = stage.serve("-c", TWO_RUNS, "FD", paths=[ROOT / "examples/fastapi-answers"],
                          env={"BELFRY_SERVERS": broker.address, "GATES": str(tmp_path)})
    client = await stage.connect(broker)
    async with aiohttp.ClientSession() as http:
        async with http.post(f"http://{HOST}:{port}/answers", json={"question": "Why?"}) as response:
            answer = (await response.json())["id"]
        log = await client.subscribe(f"answers.{answer}", start="earliest")

        async def until(field, value):
            while (await anext(log)).json().get(field) != value:
                pass

        async def let_through(run, number):
            (tmp_path / f"{run}-{number}").touch()
            await until("text", f"{'one' if run == 1 else 'two'}{number} ")

        await let_through(1, 0)
        await client.publish("answers.jobs", f"answers.{answer}", ack="stored")
        await until("claim", True)
        for run, number in [(2, 1), (1, 1), (1, 2), (2, 2), (2, 3), (1, 3)]:
            await let_through(run, number)
        events = [event async for event in events_of(http, f"http://{HOST}:{port}/answers/{answer}")]
        assert "".join(part.get("text", "") for _, part in events) == "one0 two1 two2 two3 "
        assert events[-1][1] == {"done": True}
        assert [event async for event in events_of(http, f"http://{HOST}:{port}/answers/{answer}",
                                                   events[2][0])] == events[3:]


async def test_forked_socketio_servers_do_not_take_each_others_packets_for_their_own(stage, broker):
    packets = await (await stage.connect(broker)).subscribe("socketio")
    stage.output_of("-c", f"""
import os, belfry.socketio
manager = belfry.socketio.BelfryManager({broker.address!r})
for _ in range(2):
    if os.fork() == 0:
        break
    os.wait()
for _ in range(2):
    manager.emit("news", "", namespace="/")
""")
    hosts = [unpack((await anext(packets)).payload)["host_id"] for _ in range(6)]
    assert hosts[::2] == hosts[1::2] and len(set(hosts)) == 3
