# SPDX-License-Identifier: Apache-2.0
"""One run of ./dev bench python. This process is the one that is measured; a forked process sends it messages."""
import argparse
import asyncio
import ctypes
import json
import multiprocessing
import os
import pathlib
import signal
import socket
import statistics
import struct
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent.parent / "client-lib/python/src"))
from systems import SYSTEMS, TOPIC, System  # noqa: E402

# The feeder keeps at most this many messages in flight, so that none is dropped.
WINDOW, CHUNK = 16_384, 512
TASKS, BATCH = 100, 1000
MEMBERS, GROUP_WINDOW = 100, 20
END = b"end"
STAMP = struct.Struct("d")
PR_SET_PDEATHSIG = 1

Result = dict[str, float]


class Run:
    def __init__(self, options: Any) -> None:
        self.options = options
        self.system: System = SYSTEMS[options.system](options.server)
        self.payload = bytes(options.size)
        self.forking = multiprocessing.get_context("fork")
        self.ready = self.forking.Event()
        self.sent: Any = self.forking.RawValue(ctypes.c_int64)
        self.received: Any = self.forking.RawValue(ctypes.c_int64)
        self.warm_up = min(1, options.seconds)
        self.marks: list[tuple[float, float, int]] = []

    def fork(self, send: Callable[[float], Coroutine[Any, Any, None]]) -> None:
        """`send` runs until the time that it gets."""
        def main() -> None:
            ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            self.ready.wait()
            asyncio.run(send(time.monotonic() + self.warm_up + self.options.seconds))
        self.sender = self.forking.Process(target=main, daemon=True)
        self.sender.start()

    async def measure(self, work: Callable[[], Awaitable[object]], count: Callable[[], int], rate: str) -> Result:
        def mark() -> None:
            self.marks.append((time.monotonic(), time.process_time(), count()))
        await self.system.connect()
        asyncio.get_running_loop().call_later(self.warm_up, mark)
        mark()
        await work()
        mark()
        seconds, cpu, done = (after - before for before, after in zip(*self.marks[-2:]))
        return {"seconds": seconds, "client_cpu_s": cpu, rate: done / seconds}

    def accounted(self, result: Result, delivered: int, each: int = 1) -> Result:
        self.sender.join()
        return {**result, "delivered": delivered, "expected": self.sent.value * each, "gaps": self.system.gaps}

    # ---- deliveries

    async def feed(self, until: float) -> None:
        """Without a client library, and to both servers in Redis' protocol."""
        def command(payload: bytes) -> bytes:
            words = b"PUBLISH", TOPIC.encode(), payload
            return b"*3\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
        host, port = self.options.feed.split(":")
        chunk = command(self.payload) * CHUNK
        with socket.create_connection((host, port)) as server, server.makefile("rb") as replies:
            while time.monotonic() < until:
                if self.sent.value - self.received.value >= WINDOW:
                    time.sleep(0.001)
                    continue
                server.sendall(chunk)
                replies.read(len(b":1\r\n") * CHUNK)
                self.sent.value += CHUNK
            server.sendall(command(END))
            replies.readline()

    def deliveries(self) -> Result:
        count = 0

        def take(payload: bytes) -> bool:
            nonlocal count
            count += 1
            if not count % CHUNK:
                self.received.value = count
            return payload == END
        self.fork(self.feed)
        consume = self.system.iterate if self.options.scenario == "iterator" else self.system.call_back
        result = asyncio.run(self.measure(lambda: consume(self.ready.set, take), lambda: count, "deliveries_per_s"))
        return self.accounted(result, count - 1)

    # ---- latency

    async def pace(self, until: float) -> None:
        await self.system.connect()
        due = time.monotonic()
        while (due := due + 0.001) < until:
            time.sleep(max(0, due - time.monotonic()))  # The event loop's timers are too coarse.
            await self.system.publish(TOPIC, STAMP.pack(time.monotonic()) + self.payload[STAMP.size:])
            self.sent.value += 1
        await self.system.publish(TOPIC, END)

    def latency(self) -> Result:
        delays: list[float] = []

        def take(payload: bytes) -> bool:
            if payload != END:
                delays.append((time.monotonic() - STAMP.unpack_from(payload)[0]) * 1e6)
            return payload == END
        self.fork(self.pace)
        result = asyncio.run(self.measure(lambda: self.system.iterate(self.ready.set, take), lambda: len(delays),
                                          "deliveries_per_s"))
        quantiles = statistics.quantiles(delays[min(self.marks[-2][2], len(delays) // 2):], n=100)
        return self.accounted({**result, "p50_us": quantiles[49], "p99_us": quantiles[98]}, len(delays))

    # ---- publishes

    def publishes(self) -> Result:
        count = 0
        scenario = self.options.scenario

        async def publish(until: float) -> None:
            nonlocal count
            while time.monotonic() < until:
                if scenario == "publish-batch":
                    await self.system.publish_batch(self.payload, BATCH)
                else:
                    await self.system.publish(TOPIC, self.payload)
                count += BATCH if scenario == "publish-batch" else 1

        def work() -> Awaitable[object]:
            until = time.monotonic() + self.warm_up + self.options.seconds
            return asyncio.gather(*(publish(until) for _ in range(TASKS if scenario == "publish" else 1)))
        return asyncio.run(self.measure(work, lambda: count, "publishes_per_s"))

    # ---- Django Channels

    async def send_to_group(self, until: float) -> None:
        layer, group = self.system.layer(self.options.scenario), f"room{os.getppid()}"
        while time.monotonic() < until:
            if self.sent.value - self.received.value >= GROUP_WINDOW:
                await asyncio.sleep(0.001)
                continue
            await layer.group_send(group, {"type": "said", "text": "x" * self.options.size})
            self.sent.value += 1
        await layer.group_send(group, {"type": "end"})

    def channels(self) -> Result:
        count = 0

        async def member(layer: Any, channel: str) -> None:
            nonlocal count
            while (await layer.receive(channel))["type"] != "end":
                count += 1
                if not count % MEMBERS:
                    self.received.value = count // MEMBERS

        async def work() -> None:
            layer = self.system.layer(self.options.scenario)
            names = [await layer.new_channel() for _ in range(MEMBERS)]
            for name in names:
                await layer.group_add(f"room{os.getpid()}", name)
            self.ready.set()
            await asyncio.gather(*(member(layer, name) for name in names))
        self.fork(self.send_to_group)
        result = asyncio.run(self.measure(work, lambda: count, "deliveries_per_s"))
        return self.accounted(result, count, MEMBERS)


SCENARIOS = {"callback": Run.deliveries, "iterator": Run.deliveries, "publish": Run.publishes,
             "publish-batch": Run.publishes, "publish-one": Run.publishes, "rate-1000": Run.latency,
             "channels": Run.channels, "channels-pubsub": Run.channels}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", choices=SCENARIOS)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--server", required=True, help="HOST:PORT for the library")
    parser.add_argument("--feed", required=True, help="HOST:PORT at which the server speaks Redis' protocol")
    parser.add_argument("--size", type=int, required=True)
    parser.add_argument("--seconds", type=float, required=True)
    options = parser.parse_args()
    print(json.dumps(SCENARIOS[options.scenario](Run(options))))


if __name__ == "__main__":
    main()
