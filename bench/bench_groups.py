# SPDX-License-Identifier: Apache-2.0
"""Compares consumer groups with the streams of each Redis and Valkey on the PATH, JetStream work queues and RabbitMQ
quorum queues. All of them store messages on disk, and none waits for a sync after an acknowledgement. Runs on this
machine, on loopback, in alternating rounds."""
import pathlib
import shutil
from collections.abc import Iterable, Sequence
from operator import itemgetter
from typing import Any

from bench_common import add_seconds, bench_parser, read_options, server_version
from bench_comparison import Comparison, Counts, compare
from bench_peers import peer_versions, protocol_of, redis_peers
from bench_scenarios import Result, Scenario
from bench_servers import RABBITMQ, Servers
from programs import answer_of

PROGRAMS = ("belfryd", "belfry_groups_bench")
RUN_PATIENCE_SECONDS = 240
LABELS = {"belfry": "Belfry", "redis": "Redis", "nats": "JetStream", "rabbitmq": "RabbitMQ"}
# Stored first, for each second of the measurement; more if the system consumes them sooner.
BACKLOG = {"belfry": 800_000, "redis": 500_000, "nats": 150_000, "rabbitmq": 150_000}
COST = ("deliveries_per_s", "server_cpu_us")

SCENARIOS = {each.name: each for each in (
    Scenario("work", "10 workers consume a backlog", 10, None, COST),
    Scenario("topics-100", "10,000 messages/s to the 100 topics of a consumer group", 10, 10_000, COST, topics=100),
    Scenario("topics-10000", "the same, plus 9,900 idle topics", 10, 10_000, COST, topics=10_000),
    Scenario("killed", "from kill -9 of a worker to redelivery; deadline 30 s", 1, None, ("ms",)),
)}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("groups", __doc__, names, "\nExample:\n  ./dev bench groups work", PROGRAMS)
    add_seconds(parser, 3)
    return read_options(parser, names, arguments)


class GroupsBench(Comparison):
    kind = "groups"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    each_redis = True

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        self.counts = Counts(options.seconds)

    def systems_of(self, scenario: Scenario) -> Iterable[str]:
        if scenario.name != "work":
            return ["belfry"]
        return [system for system in self.labels if system != "rabbitmq" or RABBITMQ.exists()]

    def start(self, system: str) -> Any:
        shutil.rmtree(self.folder / system, ignore_errors=True)
        if system in redis_peers():
            return self.servers.redis_streams(system, "everysec", system)
        if system == "nats":
            return self.servers.jetstream(system)
        if system == "rabbitmq":
            return self.servers.rabbitmq(system)
        configuration = self.folder / "groups.toml"
        configuration.write_text('[[topics]]\nmatch = "jobs.>"\nreplay = "disk"\n')
        return self.servers.belfry(system, self.options.bin, ["--config", configuration, "--set", "listen.peer="])

    def run(self, system: str, scenario: Scenario) -> Result:
        backlog = round(BACKLOG[protocol_of(system)] * self.options.seconds)
        if scenario.name != "work":
            return self.load(system, scenario, backlog)
        return self.counts.run(system, backlog, lambda messages: self.load(system, scenario, messages),
                               itemgetter("seconds"))

    def load(self, system: str, scenario: Scenario, messages: int) -> Result:
        server = self.start(system)
        words = [self.options.bin / "belfry_groups_bench", scenario.name.partition("-")[0], protocol_of(system),
                 "--server", server.address, "--server-pid", server.pid, "--seconds", self.options.seconds,
                 "--messages", messages, "--topics", scenario.topics]
        found: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                  f"the load on {self.labels[system]}")
        self.servers.check()
        self.servers.kill(server)
        return found

    def versions(self) -> str:
        nats = f", NATS {server_version('nats', None)}" if "work" in self.options.names else ""
        return (f"{peer_versions()}{nats}; messages of 128 bytes"
                + ("" if RABBITMQ.exists() else "; rabbitmq-server is not installed"))


def main(arguments: Sequence[str]) -> int:
    return compare(GroupsBench, parse_options(arguments))
