# SPDX-License-Identifier: Apache-2.0
"""What these tests share: brokers with the replay topics log.> and the key-value topics state.>, and waiting."""
import asyncio
import contextlib
import ipaddress
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import time

import pytest

import belfry
from belfry.testing import Broker

PACKAGE = pathlib.Path(__file__).resolve().parent.parent
ROOT = PACKAGE.parent.parent
BIN = pathlib.Path(os.environ.get("BELFRY_BIN") or ROOT / "build/release/bin").resolve()
os.environ["BELFRYD"] = str(BIN / "belfryd")
PATIENCE = 60  # seconds; nothing takes this long unless it is broken
# Each process has its own address, so no other test can get the port of a broker that is away for a moment. A process
# ID has at most 22 bits.
HOST = str(ipaddress.IPv4Address("127.64.0.0") + os.getpid())
TOPICS = """
[[topics]]
match = "log.>"
replay = "disk"

[[topics]]
match = "state.>"
replay = "disk"
keys = 100000
"""


def in_development_mode(program):
    """The arguments with which Python runs a program and warns of misuse, but not of callbacks that a busy machine has
    slowed down."""
    ignore_slow = "import logging; logging.getLogger('asyncio').addFilter(lambda line: ' took %' not in line.msg)"
    return "-X", "dev", "-c", f"{ignore_slow}\n{program}"


def looks(what, look):
    """Yields until look() returns something true, and then yields that."""
    deadline = time.perf_counter() + PATIENCE
    while not (found := look()):
        assert time.perf_counter() < deadline, f"not within {PATIENCE} s: {what}"
        yield None
    yield found


async def eventually(what, look):
    for found in looks(what, look):
        if found:
            return found
        await asyncio.sleep(0.005)


def block_until(what, look):
    for found in looks(what, look):
        if found:
            return found
        time.sleep(0.005)


@contextlib.contextmanager
def fails_with(code, kind=belfry.BelfryError):
    with pytest.raises(kind) as caught:
        yield caught
    assert caught.value.code == code, caught.value


async def texts(subscription, count):
    return [(await anext(subscription)).text() for _ in range(count)]


def free_port():
    with socket.create_server((HOST, 0)) as held:
        return held.getsockname()[1]


def command(broker, *words):
    done = subprocess.run([BIN / "belfry", *words, "--server", broker.address], capture_output=True, text=True,
                          timeout=PATIENCE)
    assert done.returncode == 0, done.stderr
    return done.stdout


def freeze(broker):
    broker.process.send_signal(signal.SIGSTOP)
    threads = pathlib.Path(f"/proc/{broker.process.pid}/task")
    block_until("it stands still", lambda: all(
        (thread / "stat").read_text().rpartition(") ")[2][0] == "T" for thread in threads.iterdir()))


def thaw(broker):
    broker.process.send_signal(signal.SIGCONT)


class Proxy:
    """Stands between clients and a broker, and can cut the way."""

    def __init__(self, broker):
        self._port = broker.ports["grpc"]
        self._writers = []
        self._tasks = []
        self.swallows = False
        self.bytes = {"sent": 0, "received": 0}
        """By clients."""

    async def start(self):
        self._server = await asyncio.start_server(self._serve, HOST, 0)
        self.address = f"{HOST}:{self._server.sockets[0].getsockname()[1]}"
        return self

    async def _serve(self, reader, writer):
        async def copy(source, sink, direction):
            with contextlib.suppress(OSError):
                while data := await source.read(1 << 16):
                    self.bytes[direction] += len(data)
                    if not self.swallows:
                        sink.write(data)
            if not self.swallows:
                sink.close()
        self._tasks.append(asyncio.current_task())
        self._writers.append(writer)
        far_reader, far_writer = await asyncio.open_connection(HOST, self._port)
        self._writers.append(far_writer)
        await asyncio.gather(copy(reader, far_writer, "sent"), copy(far_reader, writer, "received"))

    def cut(self):
        """Ends all connections. New ones work."""
        self.swallows = False
        while self._writers:
            self._writers.pop().transport.abort()

    async def close(self):
        self._server.close()
        await eventually("the proxy has ended", lambda: self.cut() or all(task.done() for task in self._tasks))


class Stage:
    def __init__(self, directory):
        self.directory = directory
        self.brokers, self.clients, self.proxies, self.programs = [], [], [], []
        self.notices = []

    def broker(self, name="a", config="", **settings):
        """Two underscores in the name of a setting are a dot."""
        broker = Broker(self.directory / name, config + TOPICS, {
            "listen.grpc": f"{HOST}:0", "node.id": name, "session.drain_window": "0s",
            **{name.replace("__", "."): value for name, value in settings.items()}})
        self.brokers.append(broker)
        broker.start()
        return broker

    def cluster(self, **settings):
        with contextlib.ExitStack() as held:
            peers = [f"{HOST}:{held.enter_context(socket.create_server((HOST, 0))).getsockname()[1]}" for _ in "abc"]
        nodes = [self.broker(name, listen__peer=peer, cluster__seeds=",".join(peers), **settings)
                 for name, peer in zip("abc", peers)]
        for node in nodes:
            command(node, "wait", "--timeout", f"{PATIENCE}s")
            block_until("it is linked to the others", lambda: sorted(
                json.loads(line)["state"] for line in command(node, "cluster", "--json").splitlines()
            ) == ["self", "up", "up"])
            command(node, "wait", "--replicas", "--timeout", f"{PATIENCE - 5}s")
        return nodes

    async def connect(self, to, **options):
        self.clients.append(await belfry.connect(to.address, **{"on_notice": self.notices.append, **options}))
        return self.clients[-1]

    async def proxy(self, broker):
        self.proxies.append(await Proxy(broker).start())
        return self.proxies[-1]

    def run(self, *words, paths=(), **options):
        """Starts Python with this package."""
        environment = {**os.environ, "PYTHONPATH": os.pathsep.join(map(str, [PACKAGE / "src", *paths])),
                       "PYTHONUNBUFFERED": "1", "PYTHONDONTWRITEBYTECODE": "1", **options.pop("env", {})}
        self.programs.append(subprocess.Popen([sys.executable, *map(str, words)], env=environment, text=True,
                                              start_new_session=True,
                                              **{"cwd": self.directory, "stdout": subprocess.PIPE, **options}))
        return self.programs[-1]

    def output_of(self, *words, **options):
        program = self.run(*words, stderr=subprocess.STDOUT, **options)
        output = program.communicate(timeout=PATIENCE)[0]
        assert program.returncode == 0, output
        return output

    def serve(self, *words, **options):
        """Starts a web server that takes its listening socket from the word FD. Returns it, and its port."""
        with socket.create_server((HOST, 0)) as listener:
            words = [str(word).replace("FD", str(listener.fileno())) if str(word).endswith("FD") else word
                     for word in words]
            return self.run(*words, pass_fds=[listener.fileno()], stdout=None, **options), listener.getsockname()[1]

    def codes(self):
        return [notice.code for notice in self.notices]

    async def close_clients(self):
        for each in self.clients:
            await each.close(timeout=0)
        for each in self.proxies:
            await each.close()

    def end(self):
        for program in self.programs:
            with program, contextlib.suppress(ProcessLookupError):
                os.killpg(program.pid, signal.SIGKILL)  # With the workers that it has forked.
        for broker in self.brokers:
            broker.kill()
