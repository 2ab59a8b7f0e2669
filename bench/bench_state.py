# SPDX-License-Identifier: Apache-2.0
"""Measures the key-value store: writes, compared with each Redis and Valkey on the PATH (SET with PX and PUBLISH in one
transaction) and with plain messages on the same broker; reads; the size of an entry; and the CPU time of a broker whose
entries have a TTL. Runs on this machine, on loopback, in alternating rounds."""
import pathlib
import shutil
import subprocess
import time
from collections.abc import Iterable, Sequence
from operator import itemgetter
from typing import Any

from bench_common import add_seconds, bench_parser, read_options
from bench_comparison import Comparison, Counts, compare
from bench_idle import resident_bytes
from bench_peers import peer_versions, redis_peers
from bench_report import Results
from bench_scenarios import PAYLOAD_BYTES, Result, Scenario
from bench_servers import Servers, find
from programs import answer_of

PROGRAMS = ("belfryd", "belfry_peer_bench")
RUN_PATIENCE_SECONDS = 300
LABELS = {"belfry": "Belfry", "plain": "Belfry, plain messages", "redis": "Redis"}
KEYS = 100_000
GET_BATCH = 1000
# Of --seconds, at least.
CHANGES_PER_SECOND = 100_000
# Of --seconds: how many keys many, get-cold and the sizes have.
MANY_PER_SECOND = 400_000
COLD_KEYS = 300_000
# The journal then holds about 170,000 recent values.
COLD_MEMORY = ("--set", "limits.memory=1GiB")
# No value expires during a run.
TTL = ("--ttl", "1h")
METRICS = ("publishes_per_s", "change_cpu_us", "p50_us", "p99_us")
READS = ("read_per_s", "read_per_core")
REWRITES = ("memory", "disk", "expiring")
PLACES = {"memory": "in memory", "disk": "on disk"}

SCENARIOS = {each.name: each for each in (
    Scenario("memory", f"writes to {KEYS:,} keys in memory", 0, None, METRICS),
    Scenario("disk", f"writes to {KEYS:,} keys, synced to disk", 0, None, METRICS),
    Scenario("expiring", "the same with a TTL", 0, None, METRICS),
    Scenario("many", f"writes to {MANY_PER_SECOND:,} keys on disk for each of --seconds", 0, None, METRICS),
    Scenario("cold", "writes to more keys on disk than the journal of a node with 1 GiB holds", 0, None, METRICS),
    Scenario("snapshot", f"a subscription that starts with a snapshot of {KEYS:,} entries", 1, None, ("ms",)),
    *(Scenario(f"get-{replay}", f"reads of entries {place}, {GET_BATCH:,} per request", 16, None, READS)
      for replay, place in PLACES.items()),
    Scenario("get-cold", "the same on disk, with few entries in the journal", 1, None, READS),
    *(Scenario(f"size-{replay}", f"the size of an entry {place}", 0, None, ("key_bytes",))
      for replay, place in PLACES.items()),
    Scenario("idle", f"{2 * KEYS:,} entries that expire in an hour", 0, None, ("idle_cpu_us",)),
)}

TOPICS = "".join(f'[[topics]]\nmatch = "{name}.{replay}.>"\nreplay = "{replay}"\n{keys}'
                 for name, keys in (("belfry", "keys = 100000000\n"), ("plain", "")) for replay in PLACES)


def cpu_microseconds(pid: int) -> float:
    """Of all threads, from the scheduler: /proc/PID/stat counts in hundredths of a second."""
    return sum(int(each.read_text().split()[0]) for each in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e3


def merged_bytes(data: pathlib.Path) -> int:
    """Of the store's tables without deleted rows, which a running broker drops as more is written."""
    (store,) = (current.parent for current in data.rglob("CURRENT"))
    for family in ("batches", "state"):
        subprocess.run([find("ldb"), f"--db={store}", f"--column_family={family}", "compact"], check=True,
                       stdout=subprocess.DEVNULL, timeout=RUN_PATIENCE_SECONDS)
    return sum(table.stat().st_size for table in store.glob("*.sst"))


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("state", __doc__, names, "\nExample:\n  ./dev bench state disk --rounds 3", PROGRAMS)
    add_seconds(parser, 3)
    return read_options(parser, names, arguments)


class StateBench(Comparison):
    kind = "state"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    each_redis = True
    servers_of: dict[str, Any] = {}  # by system, for one scenario
    turn = 0

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        self.counts = Counts(options.seconds)

    def systems_of(self, scenario: Scenario) -> Iterable[str]:
        if scenario.metrics == METRICS:
            return self.labels
        return ("belfry", "plain") if scenario.name == "idle" else ("belfry",)

    def start_belfry(self, *more: str) -> Any:
        configuration = self.folder / "state.toml"
        configuration.write_text(TOPICS)
        return self.servers.belfry("belfry", self.options.bin, [
            "--config", configuration, "--set", f"node.data_dir={self.folder}/data", "--set", "listen.peer=", *more])

    def end_belfry(self, server: Any) -> None:
        self.servers.check()
        self.servers.kill(server)
        shutil.rmtree(self.folder / "data", ignore_errors=True)

    def load(self, server: Any, system: str, replay: str, messages: int, *more: Any, readers: int = 0) -> Result:
        protocol = "redis" if system in redis_peers() else "belfry"
        words = [self.options.bin / "belfry_peer_bench", protocol, "--replay",
                 "--server", server.address, "--server-pid", server.pid, "--publishers", 4, "--readers", readers,
                 "--messages", messages, "--size", PAYLOAD_BYTES, "--topic", f"{system}.{replay}.{self.turn}", *more]
        found: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                  f"the load on {self.labels[system]}")
        return found

    def size(self, replay: str, keys: int) -> Result:
        """Two new brokers get the same messages, each with a key of its own. Only one keeps values."""
        taken = {}
        for system in ("plain", "belfry"):
            server = self.start_belfry()
            found = self.load(server, system, replay, keys, "--keys", keys)
            if replay == "memory":
                taken[system] = resident_bytes([server.pid])
            self.servers.check()
            self.servers.kill(server)
            if replay == "disk":
                taken[system] = merged_bytes(self.folder / "data")
            shutil.rmtree(self.folder / "data", ignore_errors=True)
        return {**found, "key_bytes": (taken["belfry"] - taken["plain"]) / keys - PAYLOAD_BYTES}

    def idle(self, system: str) -> Result:
        server = self.start_belfry()
        for replay in PLACES:
            found = self.load(server, system, replay, KEYS, "--keys", KEYS, *(TTL if system == "belfry" else ()))
        # The store finishes its work on what was written.
        time.sleep(self.options.seconds)
        before = cpu_microseconds(server.pid)
        time.sleep(self.options.seconds)
        used = cpu_microseconds(server.pid) - before
        self.end_belfry(server)
        return {**found, "idle_cpu_us": used / self.options.seconds}

    def run(self, system: str, scenario: Scenario) -> Result:
        replay = "memory" if scenario.name.endswith("memory") else "disk"
        changes = max(1, int(self.options.seconds * CHANGES_PER_SECOND))
        many = max(1, int(self.options.seconds * MANY_PER_SECOND))
        if scenario.name.startswith("size"):
            return self.size(replay, many)
        if scenario.name == "idle":
            return self.idle(system)
        keys = KEYS
        # All rounds change the same values. Other scenarios need a new topic.
        self.turn += scenario.name not in REWRITES
        if scenario.name in ("many", "cold"):
            # Each key is set, and then changed.
            keys = many if scenario.name == "many" else min(COLD_KEYS, many)
            changes = 2 * keys
        if scenario.name == "get-cold":
            keys = many
        more = [] if system == "plain" else ["--keys", keys]
        if scenario.name.startswith("get"):
            more += ["--get", GET_BATCH]
        if scenario.name == "expiring" and system == "belfry":
            more += TTL
        readers = scenario.subscribers

        def load(messages: int) -> Result:
            return self.load(self.servers_of[system], system, replay, messages, *more, readers=readers)
        if scenario.name in REWRITES:
            found = self.counts.run((scenario.name, system), changes, load, itemgetter("publish_seconds"))
        else:
            found = load(keys if readers else changes)
        read_cpu = found["read_broker_cpu_s"]
        return {**found, "ms": found["read_seconds"] * 1000,
                "change_cpu_us": found["publish_broker_cpu_s"] * 1e6 / max(1, found["published"]),
                "read_per_core": found["delivered"] / read_cpu if read_cpu else None}

    def measure(self, scenario: Scenario) -> Results:
        if scenario.name.startswith(("size", "idle")):
            return super().measure(scenario)
        belfry = self.start_belfry(*(COLD_MEMORY if scenario.name.endswith("cold") else ()))
        self.servers_of = {"belfry": belfry, "plain": belfry}
        peers = [system for system in self.systems_of(scenario) if system in redis_peers()]
        for peer in peers:
            self.servers_of[peer] = (self.servers.redis(peer) if scenario.name == "memory"
                                     else self.servers.redis_streams(peer, "always", peer))
        results = super().measure(scenario)
        self.end_belfry(belfry)
        for peer in peers:
            self.servers.kill(self.servers_of[peer])
            shutil.rmtree(self.folder / peer, ignore_errors=True)
        return results

    def versions(self) -> str:
        return f"{peer_versions()}; values of 128 bytes, 4 publishers with 8,192 writes in flight"


def main(arguments: Sequence[str]) -> int:
    return compare(StateBench, parse_options(arguments))
