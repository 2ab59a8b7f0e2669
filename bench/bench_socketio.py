# SPDX-License-Identifier: Apache-2.0
"""Compares Belfry's Socket.IO adapter with the Redis adapter and the Redis Streams adapter on redis-server: four
Socket.IO servers and a thousand browsers in rooms of five, on this machine, on loopback, in alternating rounds.
bench/README.md explains the method."""
import json
import pathlib
from collections.abc import Iterable, Sequence
from typing import Any

from bench_common import ROOT, add_seconds, bench_parser, first_line, number, read_options, server_version
from bench_comparison import Comparison, compare
from bench_scenarios import PAYLOAD_BYTES, Result, Scenario
from bench_servers import Servers, find
from programs import answer_of

PROGRAMS = ("belfryd",)
LOAD = ROOT / "bench/socketio"
ADAPTER = ROOT / "client-lib/socketio"
RUN_PATIENCE_SECONDS = 300
SOCKETS = 1000
SOCKETS_PER_ROOM = 5
LABELS = {"belfry": "Belfry", "redis": "Redis adapter", "redis-streams": "Redis Streams adapter"}

SPEED = ("packets_per_s", "socketio_cpu_us")
LATENCY = ("p50_us", "p99_us", "socketio_cpu_us")
RECOVERY = ("ms", "recovered")

SCENARIOS = {each.name: each for each in (
    Scenario("rooms", "packets to each room in turn, at full speed", SOCKETS, None, SPEED),
    Scenario("rate-1000", "the same at 1,000 packets/s", SOCKETS, 1000, LATENCY),
    *(Scenario(name, about, SOCKETS, None, RECOVERY) for name, about in (
        ("recovery", "from killing a server until its browsers have reconnected, at 1,000 packets/s"),
        ("recovery-200", "the same at 200 packets/s"),
        ("first-recovery", "at 1,000 packets/s, with servers that have never recovered a session"))),
    Scenario("drop-200", "all connections drop for half a second while the servers keep running, at 200 packets/s",
             SOCKETS, None, (*RECOVERY, "missed", "repeated")),
)}
# The Redis adapter has no recovery. The streams adapter is too slow for the reconnects of a warm-up, and first-recovery
# shows that it recovers no session of a killed server.
LEFT_OUT = {"drop-200": "redis", "recovery": "redis-streams", "recovery-200": "redis-streams"}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("socketio", __doc__, names, "\nExample:\n  ./dev bench socketio rooms --rounds 3", PROGRAMS)
    add_seconds(parser, 3, ", after a warm-up")
    parser.add_argument("--clients", type=number(int, 10, 10_000), default=SOCKETS, metavar="N",
                        help="number of browsers (%(default)s)")
    return read_options(parser, names, arguments)


class SocketioBench(Comparison):
    kind = "socketio"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    packages = (LOAD / "node_modules", ADAPTER / "dist/index.js")

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        config = folder / "belfry.toml"
        config.write_text('[[topics]]\nmatch = "socketio.log.>"\nreplay = "disk"\nretain_age = "10m"\n')
        self.found = {"belfry": servers.belfry("belfry", options.bin, ["--config", config]), "redis": servers.redis()}

    def systems_of(self, scenario: Scenario) -> Iterable[str]:
        return [system for system in LABELS if system != LEFT_OUT.get(scenario.name)]

    def run(self, system: str, scenario: Scenario) -> Result:
        server = self.found["belfry" if system == "belfry" else "redis"]
        sockets = self.options.clients // SOCKETS_PER_ROOM * SOCKETS_PER_ROOM
        words = [find("node"), LOAD / "run.js", scenario.name, system, "--server", server.address, "--server-pid",
                 server.pid, "--size", PAYLOAD_BYTES, "--seconds", self.options.seconds, "--sockets", sockets]
        result: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                   f"{scenario.name} with {LABELS[system]}")
        self.servers.check()
        return result

    def versions(self) -> str:
        libraries = json.loads((LOAD / "package.json").read_text())["dependencies"]
        own = json.loads((ADAPTER / "package.json").read_text())["version"]
        return (f"Node.js {first_line(find('node'), '--version').lstrip('v')}; Socket.IO {libraries['socket.io']}; "
                f"belfry-socketio {own} on belfryd {server_version('belfry', self.options.bin)}, "
                f"@socket.io/redis-adapter {libraries['@socket.io/redis-adapter']} and "
                f"@socket.io/redis-streams-adapter {libraries['@socket.io/redis-streams-adapter']} on redis-server "
                f"{server_version('redis', self.options.bin)}")


def main(arguments: Sequence[str]) -> int:
    return compare(SocketioBench, parse_options(arguments))
