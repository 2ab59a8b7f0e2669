# SPDX-License-Identifier: Apache-2.0
"""The stores, scenarios and metrics that `./dev bench replay` compares, and its tables."""
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

import bench_report
from bench_report import Results, Table
from bench_scenarios import Metric, Result, told


class Store(NamedTuple):
    """`protocol`: of belfry_peer_bench; None: it is no server. `server`: which one. `durable`: what an acknowledged
    message survives: "sync" a power cut, "async" the end of the process."""
    name: str
    label: str
    protocol: str | None
    server: str | None
    durable: str


class Scenario(NamedTuple):
    """`window`: publishes in flight. `fraction`: of --messages."""
    name: str
    about: str
    window: int
    fraction: float
    metrics: tuple[str, ...]


class Figure(NamedTuple):
    """A result outside the table of stores. `measured`: None if a round had a flaw."""
    about: str
    measured: float | None


STORES = {store.name: store for store in (
    Store("belfry-sync", "Belfry sync", "belfry", "belfry", "sync"),
    Store("rocksdb", "RocksDB sync", None, None, "sync"),
    Store("redis-always", "Redis always", "redis", "redis-always", "sync"),
    Store("belfry-async", "Belfry async", "belfry", "belfry", "async"),
    Store("redis-everysec", "Redis everysec", "redis", "redis-everysec", "async"),
    Store("jetstream", "JetStream", "nats", "jetstream", "async"),
)}
PEERS = ("redis-always", "redis-everysec", "jetstream")


def rate(count: str, seconds: str) -> Callable[[Result], float | None]:
    def value(result: Result) -> float | None:
        taken = result.get(seconds)
        return float(result[count] / taken) if taken and result.get(count) else None
    return value


def micros(cpu: str, count: str) -> Callable[[Result], float | None]:
    def value(result: Result) -> float | None:
        return float(result[cpu] * 1e6 / result[count]) if result.get(cpu) is not None and result.get(count) else None
    return value


METRICS = {metric.name: metric for metric in (
    Metric("publishes_per_s", "stored messages/s", told("publishes_per_s"), True),
    Metric("p50_us", "publish latency p50, µs", told("p50_us"), False),
    Metric("p99_us", "publish latency p99, µs", told("p99_us"), False),
    Metric("publish_cpu_us", "server CPU, µs per message", micros("publish_broker_cpu_s", "published"), False),
    Metric("publish_client_us", "client CPU, µs per message", micros("publish_client_cpu_s", "published"), False),
    Metric("read_per_s", "read messages/s", told("read_per_s"), True),
    Metric("read_per_core", "messages read per second of server CPU", rate("delivered", "read_broker_cpu_s"), True),
    Metric("read_client_us", "client CPU, µs per message read", micros("read_client_cpu_s", "delivered"), False),
)}

SCENARIOS = {scenario.name: scenario for scenario in (
    Scenario("store", "at full speed, then read from the start", 8192, 1, tuple(METRICS)),
    Scenario("single", "one message at a time", 1, 0.002, ("publishes_per_s", "p50_us", "p99_us")),
)}

# What is measured on Belfry alone.
ALONE = {
    "behind": "a reader far behind catches up while other subscribers receive live messages",
    "restart": "from kill -9 with a long log to the first publish result",
    "idle": "memory of idle topics",
}


def ratios(results: Results) -> Iterator[Figure]:
    """Of the scenario "store": Belfry over the best of the stores that give the same guarantee."""
    for about, name, ours, peers in (
            ("stored, sync: Belfry / RocksDB with the same batches and syncs", "publishes_per_s", "belfry-sync",
             ("rocksdb",)),
            ("stored, sync: Belfry / Redis always", "publishes_per_s", "belfry-sync", ("redis-always",)),
            ("stored, async: Belfry / best of Redis everysec and JetStream", "publishes_per_s", "belfry-async",
             ("redis-everysec", "jetstream")),
            ("read: Belfry / best peer", "read_per_s", "belfry-sync", PEERS)):
        metric = METRICS[name]
        theirs = bench_report.best(metric, [bench_report.spread(metric, results[peer]) for peer in peers])
        yield Figure(about, bench_report.ratio(bench_report.spread(metric, results[ours]), theirs))


def figure_table(figures: Iterable[Figure]) -> Table:
    return ["figure", "measured"], [
        [each.about, "–" if each.measured is None else bench_report.short(each.measured)] for each in figures]


def table(measured: dict[str, Results]) -> Table:
    """`measured`: scenario name -> store -> results."""
    header = ["scenario", "median (min–max)", *(store.label for store in STORES.values())]
    lines = []
    for name, results in measured.items():
        title = f"{name}: {SCENARIOS[name].about}"
        for metric in SCENARIOS[name].metrics:
            lines.append([title, METRICS[metric].about,
                          *(bench_report.cell(bench_report.spread(METRICS[metric], results[store]))
                            if results.get(store) else "–" for store in STORES)])
            title = ""
        for flaw in bench_report.FLAWS:
            if any(flaw.value(result) for each in results.values() for result in each):
                lines.append(["", flaw.about, *(bench_report.flaw_cell(flaw, results.get(store, []))
                                                for store in STORES)])
    return header, lines
