# SPDX-License-Identifier: Apache-2.0
"""Runs tests that are coroutine functions, and checks after every test that no task, timer, thread or socket is left,
and that the event loop has seen no unhandled exception."""
import asyncio
import contextlib
import gc
import inspect
import os
import shutil
import signal
import threading
import time

import pytest

from belfry.pytest_plugin import belfry_broker, belfry_config  # noqa: F401
from stage import PATIENCE, Stage, block_until


def sockets():
    found = set()
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            found.add(os.readlink(f"/proc/self/fd/{name}"))
    return {each for each in found if each.startswith("socket:")}


@pytest.fixture(autouse=True, scope="session")
def no_files_stay(tmp_path_factory):
    """pytest would keep the temporary directories of its last three runs."""
    yield
    shutil.rmtree(tmp_path_factory.getbasetemp(), ignore_errors=True)


@pytest.fixture(autouse=True)
def stage(tmp_path):
    def hangs(*_):
        pytest.fail("the test hangs")
    threads, open_before = set(threading.enumerate()), sockets()
    signal.signal(signal.SIGALRM, hangs)
    signal.alarm(3 * PATIENCE)
    stage = Stage(tmp_path)
    yield stage
    signal.alarm(0)
    stage.end()
    shutil.rmtree(tmp_path)
    block_until("no thread is left", lambda: set(threading.enumerate()) <= threads)
    assert sockets() <= open_before


@pytest.fixture
def broker(stage):
    return stage.broker()


@pytest.fixture
def advance_clock(monkeypatch):
    """Moves the clock of the library and of the event loop."""
    def advance(seconds):
        before = time.monotonic
        monkeypatch.setattr(time, "monotonic", lambda: before() + seconds)
    return advance


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    test = pyfuncitem.obj
    if not inspect.iscoroutinefunction(test):
        return None

    async def run():
        loop, unhandled = asyncio.get_running_loop(), []
        loop.set_exception_handler(lambda _, context: unhandled.append(context))
        before = sockets()
        try:
            await test(**{name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters})
        finally:
            await pyfuncitem.funcargs["stage"].close_clients()
        assert asyncio.all_tasks() == {asyncio.current_task()}
        assert sockets() <= before
        await asyncio.sleep(0)
        assert [timer for timer in loop._scheduled if not timer.cancelled()] == []
        gc.collect(1)
        assert unhandled == []
    asyncio.run(run())
    return True
