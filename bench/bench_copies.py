# SPDX-License-Identifier: Apache-2.0
"""Persistent topics on three nodes: replication factor 3, compared with JetStream with three replicas and with
replication factor 1 on the same cluster. JetStream acknowledges before it has synced."""
import re
import statistics
import urllib.request
from typing import Any, NamedTuple

TOPICS = """[[topics]]
match = "bench.three.>"
replay = "disk"
replicas = 3
[[topics]]
match = "bench.one.>"
replay = "disk"
replicas = 1
"""
MESSAGES_PER_SECOND = 100_000  # of --seconds
SINGLE_PER_SECOND = 300


class System(NamedTuple):
    label: str
    cluster: str
    protocol: str
    topic: str
    words: tuple[str | int, ...] = ()


SYSTEMS = {
    "three": System("Belfry, three replicas", "keepers", "belfry", "bench.three.x"),
    "one": System("Belfry, one replica", "keepers", "belfry", "bench.one.x"),
    "jetstream": System("JetStream, three replicas", "jetstream", "nats", "bench-three", ("--replicas", 3)),
}
# Three replicas over another system, by the medians: text, metric, system.
RATIOS = (
    ("stored messages/s, three replicas / JetStream", "publishes_per_s", "jetstream"),
    ("stored messages/s, three replicas / one replica", "publishes_per_s", "one"),
    ("one at a time, p50, three replicas / JetStream", "single_us", "jetstream"),
)


def whole(broker: Any) -> bool:
    """Whether all 16 shards are fully replicated."""
    with urllib.request.urlopen(f"http://{broker.http}/metrics") as page:
        found = re.findall(r'^belfry_copies_(groups|missing)\{[^}]*\} (\d+)$', page.read().decode(), re.MULTILINE)
    return {count for name, count in found if name == "groups"} == {"16"} and not any(
        int(count) for name, count in found if name == "missing")


def measure(bench: Any) -> list[str]:
    """`bench`: the ClusterBench. Lines for people."""
    clusters = {"keepers": bench.servers.belfry_cluster(bench.options.bin, topics=TOPICS),
                "jetstream": bench.servers.nats_cluster(jetstream=True)}
    bench.servers.await_all("the replicas", lambda: whole(clusters["keepers"][0]))
    found: dict[str, dict[str, list[float]]] = {name: {"publishes_per_s": [], "single_us": []} for name in SYSTEMS}
    seconds = bench.options.seconds
    for turn in range(1, bench.options.rounds + 1):
        for name, system in SYSTEMS.items():
            common = (system.protocol, clusters[system.cluster], "--readers", 0, *system.words, "--topic")
            together = bench.replay(*common, f"{system.topic}{turn}", "--publishers", 4, "--window", 8192,
                                    "--messages", max(1, int(seconds * MESSAGES_PER_SECOND)))
            single = bench.replay(*common, f"{system.topic}{turn}s", "--publishers", 1, "--window", 1,
                                  "--messages", max(1, int(seconds * SINGLE_PER_SECOND)))
            found[name]["publishes_per_s"].append(together["publishes_per_s"])
            found[name]["single_us"].append(single["p50_us"])
            bench.out({"type": "copies", "round": turn, "system": name, "together": together, "single": single})
    median = {name: {metric: statistics.median(values) for metric, values in each.items()}
              for name, each in found.items()}
    lines = ["replicas: persistent topics on three nodes"]
    for name, system in SYSTEMS.items():
        lines.append(f"  {system.label + ':':<27}{median[name]['publishes_per_s']:>9,.0f}/s with 8,192 in flight; "
                     f"one at a time {median[name]['single_us']:,.0f} µs")
    for about, metric, other in RATIOS:
        lines.append(f"  {about}: {median['three'][metric] / median[other][metric]:.2f}")
    for nodes in clusters.values():
        for node in nodes:
            bench.servers.kill(node)
    return lines
