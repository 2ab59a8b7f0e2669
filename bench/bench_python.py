# SPDX-License-Identifier: Apache-2.0
"""Compares the Python client with redis.asyncio and hiredis on redis-server, and its layer for Django Channels with
those of channels_redis. The same programs run on this machine, on loopback, in alternating rounds. Client CPU counts
only the process that a scenario measures. bench/README.md explains the method."""
import importlib.metadata
import pathlib
import platform
import sys
from collections.abc import Sequence
from typing import Any

from bench_common import ROOT, add_seconds, bench_parser, read_options, server_version
from bench_comparison import Comparison, compare
from bench_scenarios import PAYLOAD_BYTES, Result, Scenario
from bench_servers import Servers
from programs import answer_of

PROGRAMS = ("belfryd",)
RUN_PATIENCE_SECONDS = 120
PEERS = ("redis", "hiredis", "channels_redis")
LABELS = {"belfry": "Belfry", "redis.asyncio": "Redis"}

SPEED = ("deliveries_per_s", "client_cpu_us")
PUBLISHES = ("publishes_per_s", "publish_cpu_us")

SCENARIOS = {each.name: each for each in (
    Scenario("callback", "deliveries to one handler", 1, None, SPEED),
    Scenario("iterator", "deliveries through async for", 1, None, SPEED),
    Scenario("publish", "100 tasks that await each publish", 0, None, PUBLISHES),
    Scenario("publish-batch", "1,000 results at a time; Redis with a pipeline", 0, None, PUBLISHES),
    Scenario("publish-one", "one task that awaits each publish", 0, None, PUBLISHES),
    Scenario("rate-1000", "1 → 1 at 1,000 messages/s", 1, 1000, ("p50_us", "p99_us", "client_cpu_us")),
    Scenario("channels", "group_send to 100 members; RedisChannelLayer", 100, None, SPEED),
    Scenario("channels-pubsub", "group_send to 100 members; RedisPubSubChannelLayer", 100, None, SPEED),
)}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("python", __doc__, names, "\nExample:\n  ./dev bench python iterator --rounds 3", PROGRAMS)
    add_seconds(parser, 3, ", after a warm-up of at most 1")
    return read_options(parser, names, arguments)


class PythonBench(Comparison):
    kind = "python"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        self.found = {"belfry": servers.belfry_as_redis(options.bin), "redis.asyncio": servers.redis()}

    def run(self, system: str, scenario: Scenario) -> Result:
        server = self.found[system]
        words = [sys.executable, ROOT / "bench/python/run.py", scenario.name, system, "--server",
                 server.grpc if system == "belfry" else server.address, "--feed", server.address, "--size",
                 PAYLOAD_BYTES, "--seconds", self.options.seconds]
        result: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                   f"{scenario.name} with {system}")
        self.servers.check()
        return result

    def versions(self) -> str:
        peers = ", ".join(f"{name} {importlib.metadata.version(name)}" for name in PEERS)
        return (f"Python {platform.python_version()}; belfryd {server_version('belfry', self.options.bin)}; {peers} on "
                f"redis-server {server_version('redis', self.options.bin)}")


def main(arguments: Sequence[str]) -> int:
    return compare(PythonBench, parse_options(arguments))
