# SPDX-License-Identifier: Apache-2.0
"""Runs three nodes with rooms that come and go, clients on every listener, and a fault every few minutes. Plots each
node's memory, disk space and file descriptors, and fails if a gap or a loss has no explanation. bench/README.md
explains the method."""
import contextlib
import json
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

import bench_plots
import bench_report
import bench_soak_faults
from bench_common import ROOT, Parser, add_common_options, check_programs, headline, number, run_with_servers
from bench_growth import LOAD, check_client
from bench_servers import Server, Servers, find
from bench_soak_faults import Outage
from bench_websocket import app_configuration
from programs import Program, Trouble, output_of

PROGRAMS = ("belfryd", "belfry")
SAMPLES = 120
END_PATIENCE_SECONDS = 300
# The load has closed a room's account by then, even after a fault.
NAME_REUSE_SECONDS_MIN = 180
MIB = 1 << 20
MEASURES = {"memory_mib": "memory, MiB", "disk_mib": "disk, MiB", "descriptors": "file descriptors"}

# With a Pusher app, the other HTTP routes need users, and the nodes must trust each other.
CONFIGURATION = """[listen]
web = "127.0.0.1:0"
redis = "127.0.0.1:0"
[security]
insecure = true
[[users]]
name = "default"
publish = [">"]
subscribe = [">"]
read = [">"]
operate = [">"]
administer = [">"]
[store]
ballast = "0B"
empty_topics = {empty_topics}
[[topics]]
match = "chat.>"
replay = "disk"
retain_age = "10s"
[[topics]]
match = "state.>"
replay = "disk"
retain_age = "10s"
keys = 10
[[topics]]
match = "members.>"
replay = "memory"
retain_age = "10s"
keys = 10
[[topics]]
match = "*.members.>"
replay = "memory"
retain_age = "10s"
keys = 10
"""

# `seconds`, and for each of MEASURES a value for each node.
Sample = dict[str, Any]


def parse_options(arguments: Sequence[str]) -> Any:
    parser = Parser(prog="./dev bench soak", allow_abbrev=False, description=__doc__,
                    epilog="Example: ./dev bench soak 20")
    parser.add_argument("minutes", type=number(float, 0.01, 100_000), metavar="MINUTES", help="how long it runs")
    add_common_options(parser, PROGRAMS)
    parser.add_argument("--rate", type=number(float, 0.1, 10_000), default=20, metavar="N",
                        help="new rooms per second, each with seven topics (%(default)s)")
    parser.add_argument("--names", type=number(int, 1, 100_000_000), metavar="N",
                        help="repeat the names of rooms after N rooms (never)")
    parser.add_argument("--empty-topics", type=number(int, 0, 100_000_000), default=1000, metavar="N",
                        help="store.empty_topics of the nodes (%(default)s)")
    parser.add_argument("--fault-every", type=number(float, 0, 100_000), default=180, metavar="SECONDS",
                        help="the time between faults, or 0 for none (%(default)s)")
    parser.add_argument("--plot", type=pathlib.Path, default=ROOT / "build/soak.svg", metavar="FILE",
                        help="where to write the plot (build/soak.svg)")
    options = parser.parse_args(arguments)
    if options.names and options.names < (least := math.ceil(NAME_REUSE_SECONDS_MIN * options.rate)):
        parser.error(f"--names must be at least {least} at this rate, so that no name repeats while its room is in use")
    options.bin = pathlib.Path(options.bin).resolve()
    return options


def memory_mib(node: Server) -> float:
    """Resident, without mapped files."""
    found = re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def disk_mib(folder: pathlib.Path) -> float:
    """Without the space that is reserved behind the end of a file, which would hide the growth of the first minutes."""
    size = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            # The store removes files meanwhile.
            with contextlib.suppress(FileNotFoundError):
                size += os.lstat(os.path.join(parent, name)).st_size
    return size / MIB


def sample_of(nodes: Sequence[Server], folder: pathlib.Path, seconds: float) -> Sample:
    return {"type": "sample", "seconds": round(seconds, 1), "memory_mib": [memory_mib(node) for node in nodes],
            "disk_mib": [disk_mib(folder / node.system) for node in nodes],
            "descriptors": [len(os.listdir(f"/proc/{node.pid}/fd")) for node in nodes]}


def watch(options: Any, servers: Servers, nodes: list[Server], load: Program) -> tuple[list[Sample], list[Outage]]:
    """Takes samples while rooms are opened, and injects the faults between them."""
    seconds = 60 * options.minutes
    begun = time.monotonic()
    samples = []
    outages: list[Outage] = []
    for turn in range(SAMPLES + 1):
        time.sleep(max(0, begun + seconds * turn / SAMPLES - time.monotonic()))
        servers.check()
        if load.process.poll():
            load.check()
        samples.append(sample := sample_of(nodes, servers.folder, time.monotonic() - begun))
        if options.json:
            print(json.dumps(sample), flush=True)
        if turn % (SAMPLES // 10) == 0:
            print(f"soak {sample['seconds']:.0f}/{seconds:.0f} s, largest node: "
                  + "; ".join(f"{about} {max(sample[name]):.0f}" for name, about in MEASURES.items()),
                  file=sys.stderr, flush=True)
        if options.fault_every and (len(outages) + 1) * options.fault_every <= sample["seconds"] < seconds:
            outages.append(bench_soak_faults.inject(len(outages), servers, nodes, options.fault_every / 3))
            if options.json:
                print(json.dumps({"type": "fault", **outages[-1]._asdict()}), flush=True)
    return samples, outages


def totals_of(load: Program, outages: Sequence[Outage]) -> dict[str, Any]:
    try:
        output, _ = load.process.communicate(timeout=END_PATIENCE_SECONDS)
    except subprocess.TimeoutExpired:
        raise Trouble(f"the load did not end within {END_PATIENCE_SECONDS} s") from None
    if load.process.returncode != 0:
        load.check()
    totals: dict[str, Any] = {**json.loads(output), "faults": len(outages)}
    for incident in totals["incidents"]:
        incident["reason"] = bench_soak_faults.reason_for(incident, outages)
    return totals


def table(samples: Sequence[Sample]) -> bench_report.Table:
    """Means, because flushes and merges make single samples jump."""
    lines = []
    for name, about in MEASURES.items():
        for node in range(len(samples[0][name])):
            values = [sample[name][node] for sample in samples]
            means = [statistics.mean(values[len(values) * part // 4:len(values) * (part + 1) // 4])
                     for part in range(4)]
            lines.append([about, f"n{node}", *map(bench_report.short, means),
                          f"{means[3] / means[2]:.2f}" if means[2] else "-"])
    return ["mean of", "node", "1st quarter", "2nd", "3rd", "4th", "4th / 3rd"], lines


def plot(title: str, samples: Sequence[Sample]) -> str:
    def panel(name: str, about: str) -> bench_plots.Panel:
        lines = [bench_plots.Line(f"n{node}", colour, [(each["seconds"] / 60, each[name][node]) for each in samples])
                 for node, colour in enumerate(bench_plots.COLOURS.values())]
        return bench_plots.Panel(about.partition(",")[0], "minutes", about, "{:g}".format, "{:g}".format, lines,
                                 linear=True)
    return bench_plots.svg(title, [panel(name, about) for name, about in MEASURES.items()])


def report(form: Callable[..., str], samples: Sequence[Sample], totals: dict[str, Any]) -> str:
    losses = ", ".join(f"{name} {each['reported_lost']:,}" for name, each in totals["readers"].items())
    return "\n\n".join([
        form(*table(samples)),
        *([form(*bench_soak_faults.table(totals["incidents"]))] if totals["incidents"] else []),
        f"{totals['rooms']:,} rooms, {totals['skipped']:,} skipped under overload; {totals['faults']} faults. Of "
        f"{totals['published']:,} acknowledged messages, lost with a gap: {losses}. The position of a reader of all "
        f"rooms has {totals['position_bytes']:,} bytes."])


def run(options: Any, servers: Servers, folder: pathlib.Path) -> None:
    check_programs(options.bin, PROGRAMS)
    check_client("soak")
    # Before the run, so that a wrong path does not cost its result.
    options.plot.parent.mkdir(parents=True, exist_ok=True)
    options.plot.touch()
    names = ["--names", str(options.names)] if options.names else []
    title = headline(["soak", f"{options.minutes:g}", "--rate", f"{options.rate:g}", *names, "--empty-topics",
                      str(options.empty_topics), "--fault-every", f"{options.fault_every:g}"])
    if options.json:
        print(json.dumps({"type": "machine", "command": title}), flush=True)
    configuration = CONFIGURATION.format(empty_topics=options.empty_topics) + app_configuration(folder)
    nodes = servers.belfry_cluster(options.bin, topics=configuration)
    for node in nodes:
        output_of("wait", [options.bin / "belfry", "wait", "--replicas", "--timeout", "60s", "--server", node.grpc],
                  folder, 90)
    addresses = [{name: getattr(node, name) for name in ("grpc", "redis", "web", "http")} for node in nodes]
    plan = json.dumps({"nodes": addresses, "seconds": 60 * options.minutes, "rate": options.rate,
                       "names": options.names})
    load = Program("load", [find("node"), LOAD / "soak.js", plan], folder, read=True)
    try:
        samples, outages = watch(options, servers, nodes, load)
        options.plot.write_text(plot(title, samples))
        totals = totals_of(load, outages)
    finally:
        load.end()
    if options.json:
        print(json.dumps({"type": "totals", **totals}))
    else:
        form = bench_report.markdown if options.markdown else bench_report.aligned
        print(f"{title}.\n\n{report(form, samples, totals)} Plot: {options.plot}")
    if unexplained := [each for each in totals["incidents"] if each["reason"] is None]:
        raise Trouble(f"no fault explains {sum(each['count'] for each in unexplained)} of the incidents; the first: "
                      f"{json.dumps(unexplained[0])}")


def main(arguments: Sequence[str]) -> int:
    options = parse_options(arguments)
    if options.only_check:
        return 0
    code: int = run_with_servers(None, lambda servers, folder: run(options, servers, folder))
    return code
