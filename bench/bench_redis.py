# SPDX-License-Identifier: Apache-2.0
"""Compares Belfry's Redis listener with each Redis and Valkey on the PATH: the same commands to all, on this machine,
on loopback, in alternating rounds. Subscribers only read bytes, so that mostly the servers' work is measured. Then
measures the memory of a connection and of a subscription. bench/README.md explains the method."""
import contextlib
import csv
import socket

import bench_report
from bench_common import add_seconds, bench_parser, raise_open_files, read_options
from bench_comparison import ComparisonAndMore, Counts, compare
from bench_idle import resident_bytes
from bench_peers import peer_versions, redis_peers
from bench_scenarios import FAST, PAYLOAD_BYTES, Scenario
from bench_servers import find
from programs import Trouble, answer_of, output_of

PROGRAMS = ("belfryd", "belfry_peer_bench")
RUN_PATIENCE_SECONDS = 120
LABELS = {"belfry": "Belfry", "redis": "Redis"}

SCENARIOS = {each.name: each for each in (
    Scenario("fanout-100", "1 → 100, at full speed", 100, None, FAST),
    Scenario("fanout-1", "1 → 1, pipelined", 1, None, FAST),
    Scenario("round-trip", "1 → 1, one message at a time", 1, None, ("p50_us", "p99_us")),
    Scenario("redis-benchmark", "redis-benchmark's load: 50 connections → no subscribers, pipelines of 16 publishes", 0,
             None, ("publishes_per_s", "p50_us", "p99_us"), publishers=50),
    # Last, because redis-server stays slow after the patterns have gone.
    Scenario("patterns", "1 → 1, pipelined, with 5,000 patterns of other clients", 1, None, FAST),
)}
# For each second of --seconds, at least.
BENCHMARK_PUBLISHES = 500_000
MEMORY = "memory"
PATTERNS = 5000
CONNECTIONS = 2000
CHANNELS = 100_000


def parse_options(arguments):
    names = {**{name: each.about for name, each in SCENARIOS.items()},
             MEMORY: f"memory of {CONNECTIONS} idle connections and of {CHANNELS} subscriptions"}
    parser = bench_parser("redis", __doc__, names, "\nExample:\n  ./dev bench redis fanout-100 --rounds 3", PROGRAMS)
    add_seconds(parser, 2)
    return read_options(parser, names, arguments)


def connect(server):
    host, port = server.address.split(":")
    return socket.create_connection((host, int(port)), RUN_PATIENCE_SECONDS)


def ask(connection, *lines):
    """Sends them together, and waits until as many answers begin as there are lines."""
    connection.sendall("".join(f"{line}\r\n" for line in lines).encode())
    answers = b""
    while answers.count(b"+PONG\r\n") + answers.count(b"subscribe\r\n") < len(lines):
        got = connection.recv(1 << 20)
        if not got:
            raise Trouble("a server closed the connection before it replied")
        answers += got


class RedisBench(ComparisonAndMore):
    kind = "redis"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    alone = (MEMORY,)
    each_redis = True

    def __init__(self, options, servers, folder):
        super().__init__(options, servers, folder)
        self.counts = Counts(options.seconds)

    def versions(self):
        return peer_versions()

    def start(self):
        return {"belfry": self.servers.belfry_as_redis(self.options.bin),
                **{peer: self.servers.redis(peer) for peer in redis_peers()}}

    def run_redis_benchmark(self, server, scenario, publishes):
        """It ends after so many publishes, not after a time."""
        host, port = server.address.split(":")
        words = [find("redis-benchmark"), "-h", host, "-p", port, "-c", scenario.publishers, "-P", 16, "-n",
                 publishes, "--csv", "publish", "bench", "x" * scenario.size]
        output = output_of("redis-benchmark", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS)
        found, = csv.DictReader(output.splitlines())
        return {"publishes_per_s": float(found["rps"]), "p50_us": float(found["p50_latency_ms"]) * 1e3,
                "p99_us": float(found["p99_latency_ms"]) * 1e3, "seconds": publishes / float(found["rps"])}

    def run(self, system, scenario):
        server = self.found[system]
        if scenario.name == "redis-benchmark":
            return self.counts.run(system, int(self.options.seconds * BENCHMARK_PUBLISHES),
                                   lambda publishes: self.run_redis_benchmark(server, scenario, publishes),
                                   lambda result: result["seconds"])
        words = [self.options.bin / "belfry_peer_bench", "redis", "--raw", "--server", server.address, "--server-pid",
                 server.pid, "--size", PAYLOAD_BYTES, "--subscribers", scenario.subscribers, "--seconds",
                 self.options.seconds, "--warmup", min(1.0, self.options.seconds / 5)]
        words += ["--one-at-a-time"] if scenario.name == "round-trip" else []
        found = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                          f"the load on {self.labels[system]}")
        self.servers.check()
        return found

    def measure(self, scenario):
        with contextlib.ExitStack() as others:
            if scenario.name == "patterns":
                for server in self.found.values():
                    connection = others.enter_context(connect(server))
                    ask(connection, *(f"PSUBSCRIBE other.{each}.*" for each in range(PATTERNS)))
            return super().measure(scenario)

    def memory(self):
        """Bytes for each, in servers that have done nothing else."""
        raise_open_files()
        costs = {}
        for system, server in self.start().items():
            with contextlib.ExitStack() as connections:
                ask(connections.enter_context(connect(server)), "PING")
                before = resident_bytes([server.pid])
                for _ in range(CONNECTIONS):
                    ask(connections.enter_context(connect(server)), "PING")
                idle = (resident_bytes([server.pid]) - before) / CONNECTIONS
                listener = connections.enter_context(connect(server))
                before = resident_bytes([server.pid])
                for first in range(0, CHANNELS, 1000):
                    ask(listener, *(f"SUBSCRIBE users.{each}" for each in range(first, first + 1000)))
                costs[system] = (round(idle), round((resident_bytes([server.pid]) - before) / CHANNELS))
        self.out({"type": "memory", **{system: {"connection": cost[0], "subscription": cost[1]}
                                       for system, cost in costs.items()}})
        return [self.memory_line(about, {system: cost[at] for system, cost in costs.items()})
                for at, about in enumerate(("an idle connection", "a subscribed channel"))]

    def memory_line(self, about, costs):
        best = min(redis_peers(), key=costs.get)
        theirs = ", ".join(f"{self.labels[peer]} {costs[peer]} B" for peer in redis_peers())
        ratio = bench_report.ratio_cell(costs["belfry"] / costs[best] if costs[best] > 0 else None)
        return f"memory: {about} {costs['belfry']} B, {theirs}; Belfry / {self.labels[best]}: {ratio}"


def main(arguments):
    return compare(RedisBench, parse_options(arguments))
