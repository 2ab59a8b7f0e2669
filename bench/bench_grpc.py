# SPDX-License-Identifier: Apache-2.0
"""Compares the broker's gRPC listener with a minimal fan-out server on grpc++. Both have one I/O thread, and the same
grpc++ client drives them. Runs on this machine, on loopback, in alternating rounds."""
from collections.abc import Sequence
from typing import Any

from bench_common import add_seconds, bench_parser, first_line, read_options
from bench_comparison import Comparison, compare
from bench_scenarios import Result, Scenario
from bench_servers import Server
from programs import answer_of

PROGRAMS = ("belfryd", "belfry_grpcpp_server", "belfry_grpc_bench")
RUN_PATIENCE_SECONDS = 60
LABELS = {"belfry": "Belfry", "grpcpp": "grpc++"}
COST = ("server_cpu_us", "deliveries_per_s")

SCENARIOS = {each.name: each for each in (
    Scenario("single", "1 → 100, one message in each write", 100, None, COST, words=("--batch", "1")),
    Scenario("batches", "1 → 10, 100 messages in each write", 10, None, COST, words=("--batch", "100")),
)}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("grpc", __doc__, names, "\nExample:\n  ./dev bench grpc single", PROGRAMS)
    add_seconds(parser, 3)
    return read_options(parser, names, arguments)


class GrpcBench(Comparison):
    kind = "grpc"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS

    def start(self, system: str) -> Any:
        if system == "belfry":
            return self.servers.belfry(system, self.options.bin, ["--set", "io.threads=1", "--set", "listen.peer="])
        # An HTTP/2 server begins with a SETTINGS frame, whose length starts with two zero bytes.
        program, port = self.servers.start_on_free_port(
            system, lambda port: [self.options.bin / "belfry_grpcpp_server", port], b"", b"\0\0")
        return Server(system, program, port, "")

    def run(self, system: str, scenario: Scenario) -> Result:
        server = self.start(system)
        words = [self.options.bin / "belfry_grpc_bench", "--server", server.address, "--server-pid", server.pid,
                 "--seconds", self.options.seconds, "--subscribers", scenario.subscribers, *scenario.words]
        found: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                  f"the load on {LABELS[system]}")
        self.servers.check()
        self.servers.kill(server)
        return found

    def versions(self) -> str:
        return f"messages of 128 bytes; grpc++ {first_line('pkg-config', '--modversion', 'grpc++')}"


def main(arguments: Sequence[str]) -> int:
    return compare(GrpcBench, parse_options(arguments))
