# SPDX-License-Identifier: Apache-2.0
"""The blocking client and the channel layer in the programs that host Python applications."""
import pathlib

import aiohttp
import pytest

from stage import HOST, looks

SITES = pathlib.Path(__file__).parent / "applications"
GUNICORN = "-m gunicorn --log-level warning --workers 2 --max-requests 3 --bind fd://FD shop_site:wsgi"
EXEC = "-c", "import os, sys; os.execvp(sys.argv[1], sys.argv[1:])"
UWSGI = "uwsgi_python3 --master --processes 2 --max-requests 3 --min-worker-lifetime 0 --http-socket fd://FD " \
        "--module shop_site:wsgi"
CELERY = "-m celery -A shop_site:app worker --without-mingle --without-gossip"
ORDERS = 8


async def orders_of(stage, broker, place, processes=1):
    """Places ORDERS orders, or more until so many processes have taken one."""
    client = await stage.connect(broker)
    orders, staff = await client.subscribe("log.orders", start="earliest"), await client.subscribe("asgi.group.staff")
    seen = []
    for enough in looks(f"{processes} processes take orders",
                        lambda: len(seen) >= ORDERS and len({pid for pid, _, _ in seen}) >= processes):
        if enough:
            break
        await place()
        seen.append((await anext(orders)).json())
        await anext(staff)
    assert [total for _, _, total in seen] == [14] * len(seen)
    assert await client.history("log.problems") == []
    return [(pid, name) for pid, name, _ in seen]


@pytest.mark.parametrize("words, patched", [
    (GUNICORN.split(), False),
    ([*GUNICORN.split(), "--preload"], False),
    ([*GUNICORN.split(), "--worker-class", "gevent"], False),
    ([*GUNICORN.split(), "--worker-class", "gevent", "--preload"], True),
    ([*EXEC, *UWSGI.split(), "--enable-threads"], False),
    ([*EXEC, *UWSGI.split(), "--enable-threads", "--lazy-apps"], False),
], ids=["gunicorn", "gunicorn-preload", "gunicorn-gevent", "gunicorn-gevent-preload", "uwsgi", "uwsgi-lazy-apps"])
async def test_web_servers(stage, broker, words, patched):
    _, port = stage.serve(*words, paths=[SITES],
                          env={"BELFRY_SERVERS": broker.address, "PATCH_AT_IMPORT": "yes" if patched else ""})

    async def place():
        async with aiohttp.request("GET", f"http://{HOST}:{port}/") as response:
            assert response.status == 200
    # A gevent worker accepts requests for up to a second after --max-requests.
    workers = await orders_of(stage, broker, place, processes=2)
    assert all(name == f"shop-{pid}" for pid, name in workers)


@pytest.mark.parametrize("pool", ["prefork", "gevent"])
async def test_celery(stage, broker, pool):
    site = {"paths": [SITES], "env": {"BELFRY_SERVERS": broker.address}}
    sender = stage.run("-c", "import sys, shop_site\nshop_site.client.close()\nprint()\n"
                       "for _ in sys.stdin: shop_site.order.delay()", stdin=-1, bufsize=1, **site)
    sender.stdout.readline()
    stage.run(*CELERY.split(), "--pool", pool, "--concurrency", "2", stdout=None, **site)

    async def place():
        sender.stdin.write("\n")
    workers = await orders_of(stage, broker, place)
    assert all(name == (f"shop-{pid}" if pool == "prefork" else "shop") for pid, name in workers)


def test_greenlets_share_a_client_and_a_forked_child_leaves_its_session_alone(stage, broker):
    assert stage.output_of("-c", f"""
from gevent import monkey; monkey.patch_all()
import asyncio, os, gevent, belfry.blocking
client = belfry.blocking.connect({broker.address!r}, on_state=lambda state, why: why and print(why))
messages = client.subscribe("t")
if os.fork() == 0:
    client.publish("t", "from the child")
    client.get("state.a")
    os._exit(0)
os.wait()
adders = [gevent.spawn(client.add, "state.a", "n", 1) for _ in range(100)]
print(messages.next().text(), sorted(each.get() for each in adders) == [*range(1, 101)], asyncio._get_running_loop())
""") == "from the child True None\n"


def test_a_signal_handler_closes_the_client_under_gevent(stage, belfry_broker):
    assert stage.output_of("-c", f"""
from gevent import monkey; monkey.patch_all()
import signal, belfry.blocking
client = belfry.blocking.connect({belfry_broker.address!r})
messages = client.subscribe("t")
signal.signal(signal.SIGALRM, lambda *_: client.close())
signal.setitimer(signal.ITIMER_REAL, 0.05)
print(list(messages), client.state)
""") == "[] closed\n"


async def test_a_celery_child_that_ends_releases_what_it_has_after_the_shutdown_handlers(stage, broker):
    (stage.directory / "leaving_site.py").write_text("""
import celery.signals
from tasks_site import app, client
@app.task(name="hold")
def hold():
    client.acquire("state.jobs", "j", leave_after=3600)
@celery.signals.worker_process_shutdown.connect
def say_goodbye(**_):
    client.publish("log.a", "goodbye", ack="stored")
""")
    site = {"paths": [SITES, stage.directory], "env": {"BELFRY_SERVERS": broker.address}}
    client = await stage.connect(broker)
    stage.output_of("-c", "import leaving_site; leaving_site.hold.delay()", **site)
    stage.run(*CELERY.replace("shop_site", "leaving_site").split(), "--concurrency", "1", "--max-tasks-per-child", "1",
              stdout=None, **site)
    assert (await anext(await client.subscribe("log.a", start="earliest"))).text() == "goodbye"
    await client.acquire("state.jobs", "j")
