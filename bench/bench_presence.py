# SPDX-License-Identifier: Apache-2.0
"""Compares presence with expiring keys in each Redis and Valkey on the PATH, and request-reply with NATS. Runs on this
machine, on loopback, in alternating rounds."""
import shutil
from collections.abc import Iterable, Sequence
from typing import Any

from bench_common import add_seconds, bench_parser, read_options, server_version
from bench_comparison import Comparison, compare
from bench_peers import peer_versions, protocol_of, redis_peers
from bench_scenarios import LABELS, Result, Scenario
from programs import answer_of

PROGRAMS = ("belfryd", "belfry_presence_bench")
RUN_PATIENCE_SECONDS = 120
MEMBERS = ("join_ms", "idle_percent")

SCENARIOS = {each.name: each for each in (
    Scenario("memory", "10,000 members on 20 servers, in memory", 1, None, MEMBERS),
    Scenario("disk", "the same, synced to disk", 1, None, MEMBERS),
    Scenario("memory-100", "members on 100 servers, in memory", 1, None, MEMBERS, words=("--servers", "100")),
    Scenario("requests", "request-reply, one at a time", 1, None, ("p50_us", "p99_us")),
)}

TOPICS = "".join(f'[[topics]]\nmatch = "{replay}"\nreplay = "{replay}"\nkeys = 100000\n'
                 for replay in ("memory", "disk"))


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("presence", __doc__, names, "\nExample:\n  ./dev bench presence requests", PROGRAMS)
    add_seconds(parser, 5)
    return read_options(parser, names, arguments)


class PresenceBench(Comparison):
    kind = "presence"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    each_redis = True

    def systems_of(self, scenario: Scenario) -> Iterable[str]:
        return ("belfry", "nats") if scenario.name == "requests" else ("belfry", *redis_peers())

    def start(self, system: str, scenario: Scenario) -> Any:
        if system == "nats":
            return self.servers.nats()
        if system in redis_peers():
            shutil.rmtree(self.folder / system, ignore_errors=True)
            return (self.servers.redis_streams(system, "always", system) if scenario.name == "disk"
                    else self.servers.redis(system))
        configuration = self.folder / "presence.toml"
        configuration.write_text(TOPICS)
        shutil.rmtree(self.folder / "data", ignore_errors=True)
        return self.servers.belfry("belfry", self.options.bin, [
            "--config", configuration, "--set", f"node.data_dir={self.folder}/data", "--set", "listen.peer="])

    def run(self, system: str, scenario: Scenario) -> Result:
        server = self.start(system, scenario)
        words = [self.options.bin / "belfry_presence_bench", "requests" if scenario.name == "requests" else "members",
                 protocol_of(system), "--server", server.address, "--server-pid", server.pid,
                 "--topic", scenario.name.partition("-")[0], "--seconds", self.options.seconds, *scenario.words]
        found: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                  f"the load on {self.labels[system]}")
        self.servers.check()
        self.servers.kill(server)
        return found

    def versions(self) -> str:
        nats = f", NATS {server_version('nats', None)}" if "requests" in self.options.names else ""
        return f"{peer_versions()}{nats}; data and requests of 64 bytes"


def main(arguments: Sequence[str]) -> int:
    return compare(PresenceBench, parse_options(arguments))
