# SPDX-License-Identifier: Apache-2.0
"""The scenario ceiling of ./dev bench cluster. Reactor 0 carries all of a node's traffic to and from other nodes, so
its CPU time for one message limits that traffic on a machine with any number of cores."""
import pathlib
import statistics
from typing import Any

import bench_report
from programs import Program, Trouble

SIZES = (128, 4096)
# As many as a node keeps on reactor 0 (net/reactor/placement.h). The clients of the load then get another reactor.
IDLE_CLIENTS = 4
MEASURES = ("messages_per_s", "sending_us", "receiving_us")


def reactor_us(pid: int) -> float:
    """The CPU time of reactor 0 so far."""
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        if (task / "comm").read_text().strip() == "reactor-0":
            return int((task / "schedstat").read_text().split()[0]) / 1e3
    raise Trouble(f"process {pid} has no thread reactor-0")


def occupy_first_reactors(bench: Any, nodes: list[Any]) -> list[Program]:
    clients = []
    for number, node in enumerate(nodes * IDLE_CLIENTS):
        words = [bench.options.bin / "belfry", "sub", "--server", node.address, f"idle.{number}"]
        clients.append(Program(f"idle-{number}", words, bench.folder))
        bench.servers.programs.append(clients[-1])
    bench.servers.await_all("the idle clients", lambda: all(
        sum(bench.servers.links(node, "interest_filters").values()) >= IDLE_CLIENTS for node in nodes))
    return clients


def run(bench: Any, nodes: list[Any], size: int) -> tuple[float, ...]:
    """The MEASURES of one round."""
    before = [reactor_us(node.pid) for node in nodes]
    result = bench.load("belfry", nodes, nodes[1:], "--subscribers", 1, "--seconds", bench.options.seconds,
                        "--warmup", 0, size=size)
    if bench_report.flaws(result):
        raise Trouble(f"ceiling: {bench_report.flaws_text(result)}")
    return (result["deliveries_per_s"],
            *((reactor_us(node.pid) - began) / result["delivered"] for node, began in zip(nodes, before)))


def measure(bench: Any) -> list[str]:
    nodes = bench.servers.belfry_cluster(bench.options.bin, 2)
    idle = occupy_first_reactors(bench, nodes)
    lines = ["ceiling: 1 on one node → 1 on another, at full speed"]
    for size in SIZES:
        rounds = [run(bench, nodes, size) for _ in range(bench.options.rounds)]
        rate, sending, receiving = medians = [statistics.median(each) for each in zip(*rounds)]
        bench.out({"type": "ceiling", "bytes": size, **dict(zip(MEASURES, medians))})
        lines.append(f"  {size} bytes: {bench_report.short(rate)} messages/s; reactor 0 takes {sending:.2f} µs to send "
                     f"one and {receiving:.2f} µs to receive it, so a core of its own carries "
                     f"{bench_report.short(1e6 / max(sending, receiving))} messages/s")
    for client in idle:
        bench.servers.programs.remove(client)
        client.end()
    for node in reversed(nodes):
        bench.servers.kill(node)
    return lines
