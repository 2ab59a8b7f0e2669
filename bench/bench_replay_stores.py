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
    """A result outside the table of stores. `measured`: None if a round had a flaw. `peer`: of a ratio, the store that
    Belfry is compared with."""
    about: str
    measured: float | None
    peer: Store | None = None


def stores_with(peers: dict[str, str]) -> dict[str, Store]:
    """By name. `peers`: the labels of the servers that speak Redis's protocol, by their names."""
    def streams(fsync: str, durable: str) -> Iterator[Store]:
        return (Store(f"{peer}-{fsync}", f"{label} {fsync}", "redis", f"{peer}-{fsync}", durable)
                for peer, label in peers.items())
    return {store.name: store for store in (
        Store("belfry-sync", "Belfry sync", "belfry", "belfry", "sync"),
        Store("rocksdb", "RocksDB sync", None, None, "sync"),
        *streams("always", "sync"),
        Store("belfry-async", "Belfry async", "belfry", "belfry", "async"),
        *streams("everysec", "async"),
        Store("jetstream", "JetStream", "nats", "jetstream", "async"))}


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
    "keys": "at full speed, with an idempotency key for each message",
    "behind": "a reader far behind catches up while other subscribers receive live messages",
    "restart": "from kill -9 with a long log to the first publish result",
    "idle": "memory of idle topics",
}


# By scenario: what is compared, the metric, Belfry's store, and the guarantees of the peers that count.
RATIOS = {
    "store": (("stored, sync", "publishes_per_s", "belfry-sync", ("sync",)),
              ("stored, async", "publishes_per_s", "belfry-async", ("async",)),
              ("read", "read_per_s", "belfry-sync", ("sync", "async"))),
    "single": (("latency p50 of a single publish, sync", "p50_us", "belfry-sync", ("sync",)),
               ("latency p50 of a single publish, async", "p50_us", "belfry-async", ("async",))),
}


def ratios(scenario: str, results: Results, stores: dict[str, Store]) -> Iterator[Figure]:
    """Belfry over the best of the peers that give the same guarantee."""
    def figure(about: str, metric: Metric, ours: str, peers: Iterable[str]) -> Figure:
        spreads = {store: bench_report.spread(metric, results[store]) for store in stores}
        peer = bench_report.best(metric, spreads, peers)
        if peer is None:
            return Figure(about, None)
        return Figure(about, bench_report.ratio(spreads[ours], spreads[peer]), stores[peer])
    if scenario == "store":
        yield figure("stored, sync: Belfry / RocksDB with the same batches and syncs", METRICS["publishes_per_s"],
                     "belfry-sync", ["rocksdb"])
    for about, metric, ours, guarantees in RATIOS[scenario]:
        yield figure(f"{about}: Belfry / best peer", METRICS[metric], ours,
                     [name for name, store in stores.items()
                      if store.protocol in ("redis", "nats") and store.durable in guarantees])


def figure_table(figures: Iterable[Figure]) -> Table:
    return ["figure", "measured", "compared with"], [
        [each.about, "–" if each.measured is None else bench_report.short(each.measured),
         each.peer.label if each.peer else ""] for each in figures]


def table(measured: dict[str, Results], stores: dict[str, Store]) -> Table:
    """`measured`: scenario name -> store -> results."""
    header = ["scenario", "median (min–max)", *(store.label for store in stores.values())]
    lines = []
    for name, results in measured.items():
        title = f"{name}: {SCENARIOS[name].about}"
        for metric in SCENARIOS[name].metrics:
            lines.append([title, METRICS[metric].about,
                          *(bench_report.cell(bench_report.spread(METRICS[metric], results[store]))
                            if results.get(store) else "–" for store in stores)])
            title = ""
        for flaw in bench_report.FLAWS:
            if any(flaw.value(result) for each in results.values() for result in each):
                lines.append(["", flaw.about, *(bench_report.flaw_cell(flaw, results.get(store, []))
                                                for store in stores)])
    return header, lines
