# SPDX-License-Identifier: Apache-2.0
"""Compares the Node.js client with ioredis on redis-server and nats.js on nats-server. The same programs run on this
machine, on loopback, in alternating rounds. Publisher and subscriber are separate processes, and client CPU counts only
the process that a scenario measures. bench/README.md explains the method."""
import json
from collections.abc import Sequence
from typing import Any

import bench_restart
from bench_common import ROOT, add_seconds, bench_parser, first_line, number, read_options, server_version
from bench_comparison import ComparisonAndMore, compare
from bench_scenarios import PAYLOAD_BYTES, Result, Scenario
from bench_servers import find
from programs import answer_of

PROGRAMS = ("belfryd",)
LOAD = ROOT / "bench/node"
CLIENT = ROOT / "client-lib/node"
RUN_PATIENCE_SECONDS = 300
LABELS = {"belfry": "Belfry", "ioredis": "ioredis", "nats.js": "nats.js"}
SYSTEMS = list(LABELS)

SPEED = ("deliveries_per_s", "client_cpu_us", "server_cpu_us")
LATENCY = ("p50_us", "p99_us", "client_cpu_us")

SCENARIOS = {each.name: each for each in (
    Scenario("callback", "deliveries to one callback", 1, None, SPEED),
    Scenario("iterator", "deliveries through an async iterator", 1, None, SPEED),
    Scenario("publish", "a promise for each publish; nats.js flushes instead", 0, None,
             ("publishes_per_s", "publish_cpu_us")),
    Scenario("rate-1000", "1 → 1 at 1,000 messages/s", 1, 1000, LATENCY),
    Scenario("rate-10000", "1 → 1 at 10,000 messages/s", 1, 10_000, LATENCY),
    Scenario("start", "from the start of a process to its first message", 1, None, ("ms",)),
    Scenario("subscriptions", "until 10,000 subscriptions are confirmed", 10_000, None, ("ms",)),
    Scenario("memory", "a subscriber after 10 million messages (--messages); one round", 1, None,
             ("memory_mib", "memory_growth")),
)}
ALONE = {"restart": "live subscribers while the three nodes of a cluster are restarted in turn"}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {**{name: each.about for name, each in SCENARIOS.items()}, **ALONE}
    parser = bench_parser("node", __doc__, names, "\nExample:\n  ./dev bench node callback --rounds 3", PROGRAMS)
    add_seconds(parser, 3, ", after a warm-up of at most 1")
    parser.add_argument("--messages", type=number(int, 1000, 10**10), default=10_000_000, metavar="N",
                        help="memory: number of messages (%(default)s)")
    parser.add_argument("--subscribers", type=number(int, 1, 50_000), default=12, metavar="N",
                        help="restart: number of subscribers, each with a connection (%(default)s)")
    return read_options(parser, names, arguments)


class NodeBench(ComparisonAndMore):
    kind = "node"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    packages = (LOAD / "node_modules", CLIENT / "dist/index.js")
    alone = ALONE

    def start(self) -> dict[str, Any]:
        return {"belfry": self.servers.belfry("belfry", self.options.bin), "ioredis": self.servers.redis(),
                "nats.js": self.servers.nats()}

    def restart(self) -> list[str]:
        lines = [f"restart: {ALONE['restart']}"]
        for system in SYSTEMS:
            result = bench_restart.run(system, self.servers, self.options.bin, self.options.subscribers)
            self.out(result)
            lines.append(bench_restart.describe(LABELS[system], result))
        return lines

    def run(self, system: str, scenario: Scenario) -> Result:
        server = self.found[system]
        words = [find("node"), LOAD / "run.js", scenario.name, system, "--server", server.address, "--server-pid",
                 server.pid, "--size", PAYLOAD_BYTES, "--seconds", self.options.seconds, "--messages",
                 self.options.messages]
        result: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                   f"{scenario.name} with {LABELS[system]}")
        self.servers.check()
        return result

    def rounds_of(self, scenario: Scenario) -> int:
        return 1 if scenario.name == "memory" else super().rounds_of(scenario)

    def versions(self) -> str:
        libraries = json.loads((LOAD / "package.json").read_text())["dependencies"]
        own = json.loads((CLIENT / "package.json").read_text())["version"]
        servers = {system: server_version(system, self.options.bin) for system in ("belfry", "redis", "nats")}
        return (f"Node.js {first_line(find('node'), '--version').lstrip('v')}; belfry {own} on belfryd "
                f"{servers['belfry']}, ioredis {libraries['ioredis']} on redis-server {servers['redis']}, nats.js "
                f"{libraries['@nats-io/transport-node']} on nats-server {servers['nats']}")


def main(arguments: Sequence[str]) -> int:
    return compare(NodeBench, parse_options(arguments))
