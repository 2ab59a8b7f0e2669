# SPDX-License-Identifier: Apache-2.0
"""The blocking client: threads, fork, and the end of a process."""
import concurrent.futures
import signal
import sys
import threading

import pytest

import belfry
import belfry.blocking
from stage import PATIENCE, block_until, command, fails_with, freeze, in_development_mode, thaw


@pytest.fixture
def client(stage, broker):
    with belfry.blocking.connect(broker.address, on_notice=stage.notices.append) as client:
        yield client


def test_it_has_all_methods_of_the_asyncio_client():
    def public(kind):
        return {name for name in dir(kind) if name[0] != "_"}
    for name in ("Client", "Subscription", "Mirror", "Member", "Lease", "Worker"):
        assert public(getattr(belfry, name)) <= public(getattr(belfry.blocking, name))


def test_subscriptions_and_history(client):
    with client.subscribe("log.a", start="earliest", keys=[""]) as messages:
        with fails_with("TIMEOUT"):
            messages.next(timeout=0.01)
        messages.add_keys(["k"])
        results = [client.publish_nowait("log.a", number, key="k", ack="stored") for number in range(3)]
        assert [result.result().position.offset for result in results] == [0, 1, 2]
        assert [message.json() for message, _ in zip(messages, range(2))] == [0, 1]
        assert messages.positions.topics["log.a"].offset == 2
    assert list(messages) == list(messages.items()) == []
    assert [message.json() for message in client.fetch("log.a", start=belfry.Last(2))] == [1, 2]
    assert next(client.fetch("log.a")).json() == 0


def test_handlers_can_block_and_use_the_client(stage, client):
    events = []
    with client.presence("state.room", lambda event: events.append((event.type, client.count("state.other")))) as room:
        with client.join("state.room", "ann", on_request=lambda _: client.add("state.a", "n", 5)):
            assert client.request("state.room", key="ann").json() == 5
            block_until("she has joined", lambda: events)
            assert len(room) == 1 and ("state.room", "ann") in room
        block_until("she has left", lambda: len(events) == 2)
    assert events == [("joined", 0), ("left", 0)]
    with client.subscribe("t", lambda _: exit(1)):
        client.publish("t", "")
        block_until("it is told", lambda: stage.codes() == ["HANDLER_THREW"])

    async def coroutine(_):
        pass
    with fails_with("INVALID_OPTION"):
        client.subscribe("t", coroutine)


def test_many_threads_share_a_client(client):
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        assert sorted(pool.map(lambda _: client.add("state.a", "n", 1), range(400))) == list(range(1, 401))


def test_a_call_that_would_wait_for_its_own_thread_raises(broker, client, caplog):
    freeze(broker)
    client.publish_nowait("t", "x").add_done_callback(lambda _: client.flush())
    thaw(broker)
    block_until("the future logs it", lambda: "would never return" in caplog.text)


def test_closing_ends_the_calls_of_other_threads(client):
    messages = client.subscribe("t")
    client.acquire("state.jobs", "j")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loop, waiting = pool.submit(list, messages), pool.submit(client.acquire, "state.jobs", "j")
        client.close()
        assert (loop.result(), waiting.exception().code, client.state) == ([], "CLIENT_CLOSED", "closed")
    with fails_with("CLIENT_CLOSED"):
        client.publish("t", "")


def test_a_lease_that_is_lost_raises_at_the_end_of_its_block(client):
    with fails_with("LEASE_LOST"), client.acquire("state.jobs", "j") as lease:
        assert lease.held and client.try_acquire("state.jobs", "j") is None
        client.remove("state.jobs", "j")
        assert lease.wait_ended(PATIENCE).code == "LEASE_LOST" and not lease.held


def test_closing_in_another_thread_releases_a_lease_after_its_block(broker, client):
    owner = belfry.blocking.connect(broker.address)
    closing = threading.Thread(target=lambda: owner.close(timeout=PATIENCE))
    with owner.acquire("state.jobs", "j") as lease:
        closing.start()
        assert lease.wait_ended(PATIENCE).code == "CLIENT_CLOSED"
        assert not any(client.try_acquire("state.jobs", "j") for _ in range(50))
    closing.join()
    assert client.try_acquire("state.jobs", "j")


def test_closing_inside_its_block_releases_a_lease(broker, client):
    owner = belfry.blocking.connect(broker.address)
    with owner.acquire("state.jobs", "j"):
        owner.close()
        assert client.try_acquire("state.jobs", "j")


def test_a_handler_past_its_deadline_keeps_its_slot(stage, client):
    attempts, go_on = [], threading.Event()

    def handler(job):
        attempts.append(job)
        go_on.wait()
        job.extend_deadline()
        assert not job.expired
        worker.stop()
    worker = client.work("g", "log.jobs", handler, deadline=1, backoff=0.01, max_attempts=0)
    client.publish("log.jobs", "x", ack="stored")
    block_until("the deadline has passed", lambda: "TIMEOUT" in stage.codes())
    assert [job.expired for job in attempts] == [True]
    go_on.set()
    block_until("it has stopped itself", lambda: worker.closed)
    assert len(attempts) == 2 and attempts[0].expired


def test_a_lazy_client_connects_when_it_can(broker):
    broker.kill()
    states = []
    with belfry.blocking.connect_lazily(broker.address, timeout=2,
                                        on_state=lambda state, _: states.append(state)) as client:
        with pytest.raises(belfry.ConnectError):
            client.publish("t", "x")
        broker.start()
        assert client.publish("t", "x").ack == "accepted"
    assert states[-2:] == ["connected", "closed"]


def test_forked_children_get_their_own_connections(stage, broker):
    assert stage.output_of("-W", "ignore::DeprecationWarning", *in_development_mode(f"""
import os, sys, threading, belfry.blocking
client = belfry.blocking.connect({broker.address!r}, name="web", on_state=lambda state, why: why and print(why))
messages, lease = client.subscribe("t"), client.acquire("state.jobs", "j")
client.get("state.jobs", "j")
def busy():
    while forking:
        client.publish("noise", "")
forking = True
noise = threading.Thread(target=busy)
noise.start()
for number in range(10):
    if os.fork() == 0:
        with lease:
            assert not lease.held and client.name == f"web-{{os.getpid()}}"
        try:
            messages.next()
        except RuntimeError:
            client.publish("t", number)
        sys.exit()
    assert os.wait()[1] == 0
forking = False
noise.join()
print(*[messages.next().text() for _ in range(10)], lease.held, client.try_acquire("state.jobs", "j"))
""")) == "0 1 2 3 4 5 6 7 8 9 True None\n"


def test_a_child_does_not_keep_the_connection_of_its_dead_parent_open(stage):
    broker = stage.broker(session__heartbeat="60s")
    program = stage.run("-c", f"""
import os, sys, belfry.blocking
belfry.blocking.connect({broker.address!r}).join("state.room", "ann", leave_after=1)
if os.fork() == 0:
    print("forked")
sys.stdin.read()
""", stdin=-1)
    assert program.stdout.readline() == "forked\n"
    program.kill()
    block_until("the member is gone", lambda: "ann" not in command(broker, "members", "state.room"))


def test_ctrl_c_ends_a_script_which_sends_and_releases_what_it_has(stage, broker, client):
    program = stage.run("-c", f"""
import signal, threading, belfry.blocking
signal.signal(signal.SIGINT, signal.default_int_handler)
client = belfry.blocking.connect({broker.address!r})
client.acquire("state.jobs", "j", leave_after=3600)
messages = client.subscribe("t")
try:
    print("waiting")
    messages.next()
except KeyboardInterrupt:
    client.publish_nowait("log.a", "last words", ack="stored")
""")
    assert program.stdout.readline() == "waiting\n"
    program.send_signal(signal.SIGINT)
    assert program.wait(PATIENCE) == 0
    assert client.try_acquire("state.jobs", "j") and next(client.fetch("log.a")).text() == "last words"


def test_a_handler_that_never_returns_does_not_keep_the_process(stage, broker):
    assert stage.output_of("-c", f"""
import threading, belfry.blocking
client, began = belfry.blocking.connect({broker.address!r}), threading.Event()
client.subscribe("t", lambda _: began.set() or threading.Event().wait())
client.publish("t", "")
began.wait()
client.close(timeout=0.01)
print([thread.name for thread in threading.enumerate()])
""") == "['MainThread', 'belfry-handler']\n"


def test_a_signal_handler_can_close_the_client_between_any_two_lines(stage, broker):
    assert stage.output_of("-c", f"""
import itertools, sys, belfry.blocking
def interrupt_at(client, line):
    def trace(frame, event, _):
        if event == "line" and next(lines) == line:
            client.close(timeout=60)
            assert not thread._thread.is_alive()
        return trace if "belfry" in frame.f_code.co_filename else None
    lines, thread = itertools.count(), client._background.thread()
    sys.settrace(trace)
    try:
        client.publish("t", "")
    except belfry.BelfryError as error:
        assert error.code == "CLIENT_CLOSED"
    sys.settrace(None)
    return client.state == "closed"
clients = (belfry.blocking.connect({broker.address!r}) for _ in itertools.count())
print(next(line for line, client in enumerate(clients) if not interrupt_at(client, line)) > 9)
""") == "True\n"


def test_a_thread_connects_by_name_after_the_main_thread_has_returned(stage, belfry_broker):
    assert stage.output_of("-c", f"""
import threading, belfry.blocking
def work():
    threading.main_thread().join()
    print(belfry.blocking.connect("localhost:{belfry_broker.ports['grpc']}").publish("t", "").ack)
threading.Thread(target=work).start()
""") == "accepted\n"


def test_a_call_that_is_interrupted_at_its_end_loses_nothing_and_holds_nothing(client):
    def interrupted(call, *arguments):
        def interrupt(frame, event, function):
            if event == "c_return" and function.__name__ == "acquire" and "call" in frame.f_locals:
                raise KeyboardInterrupt
        with pytest.raises(KeyboardInterrupt):
            sys.setprofile(interrupt)
            call(*arguments)
    messages = client.subscribe("t")
    client.publish("t", "tea")
    interrupted(messages.next)
    assert messages.next().text() == "tea"
    interrupted(client.acquire, "state.jobs", "j")
    assert client.acquire("state.jobs", "j").held


def test_a_handler_that_returns_a_coroutine_fails_its_job(stage, client):
    async def ship(job, carrier):
        pass
    attempts = []
    client.publish("log.jobs", "x", ack="stored")
    client.work("g", "log.jobs", lambda job: attempts.append(job.attempt) or ship(job, "post"), backoff=0.01)
    block_until("it is redelivered and reported", lambda: 2 in attempts and "HANDLER_THREW" in stage.codes())


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
@pytest.mark.parametrize("target", ["work", "work_in_a_thread"])
def test_a_child_of_multiprocessing_sends_and_releases_what_it_has(stage, broker, client, method, target):
    (stage.directory / "program.py").write_text(f"""
import multiprocessing, threading, belfry.blocking
client = belfry.blocking.connect({broker.address!r})
def work():
    client.acquire("state.jobs", "j", leave_after=3600)
    for number in range(100):
        client.publish_nowait("log.a", bytes(50_000), ack="stored")
def work_in_a_thread():
    threading.Thread(target=lambda: threading.main_thread().join() or work()).start()
if __name__ == "__main__":
    multiprocessing.get_context({method!r}).Process(target={target}).start()
""")
    assert stage.output_of("program.py") == ""
    assert client.try_acquire("state.jobs", "j") and len(list(client.fetch("log.a"))) == 100


def test_a_handler_that_close_waits_for_can_publish(broker, client):
    running = threading.Event()
    closing = belfry.blocking.connect(broker.address)

    def handler(message):
        running.set()
        block_until("the subscription has ended", lambda: subscription.closed)
        closing.publish("log.b", message.payload, ack="stored")

    subscription = closing.subscribe("a", handler)
    client.publish("a", "last")
    assert running.wait(PATIENCE)
    closing.close(timeout=PATIENCE)
    assert [message.text() for message in client.fetch("log.b")] == ["last"]


@pytest.mark.parametrize("why", ["timeout", "lease"])
def test_a_request_that_waits_for_a_thread_is_not_started_too_late(client, broker, advance_clock, why):
    free, started = threading.Event(), []

    def handler(request):
        started.append(request.text())
        free.wait(PATIENCE)

    with belfry.blocking.connect(broker.address, threads=1) as server, concurrent.futures.ThreadPoolExecutor() as pool:
        server.subscribe("busy", handler)
        server.serve("ask", handler)
        lease = server.acquire("state.a", "k", on_request=handler)
        client.publish("busy", "first")
        block_until("the thread is busy", lambda: started)
        late = pool.submit(client.request, "state.a", "late", key="k", timeout=4 if why == "timeout" else PATIENCE)
        block_until("it waits for the thread", lambda: server._background.thread()._threads._waiting)
        if why == "timeout":
            advance_clock(4.1)
        else:
            lease.release()
        free.set()
        assert isinstance(late.exception(), belfry.RequestError)
        client.request("ask", "last")
        assert started == ["first", "last"]


def refuse_threads(monkeypatch):
    def start(thread):
        refused.append(thread)
        raise RuntimeError("can't start new thread")
    refused = []
    monkeypatch.setattr(threading.Thread, "start", start)
    return refused


def test_a_message_waits_while_the_system_refuses_threads(client, monkeypatch):
    seen = []
    client.subscribe("log.a", lambda message: seen.append(message.json()), start="now")
    refused = refuse_threads(monkeypatch)
    client.publish("log.a", 0, ack="stored")
    block_until("a thread is refused", lambda: refused)
    monkeypatch.undo()
    client.publish("log.a", 1, ack="stored")
    block_until("the second is handled", lambda: 1 in seen)
    assert seen == [0, 1]


def test_the_last_save_needs_no_new_thread(stage, broker, monkeypatch):
    monkeypatch.setattr("belfry._threads._IDLE", 0)
    monkeypatch.setattr("belfry._position_saver._INTERVAL", 3600)
    positions = belfry.FilePositions(stage.directory / "positions")
    with belfry.blocking.connect(broker.address, positions=positions) as client:
        client.subscribe("log.a", name="reader", start="now")
        refuse_threads(monkeypatch)  # As Python 3.12 does in `atexit`.
    assert positions.load("reader") is not None
