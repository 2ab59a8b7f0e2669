# SPDX-License-Identifier: Apache-2.0
"""Compares writing and reading persistent replay topics with the streams of each Redis and Valkey on the PATH, NATS
JetStream, and the same batches written directly to RocksDB, all on this machine and disk, in alternating rounds. Then
measures Belfry alone: live latency while a reader catches up, a restart with a long log, and the memory of idle topics.
bench/README.md explains the method."""
import json
import os
import pathlib
import platform
import re
import shlex
import shutil
import sys
import urllib.request

import bench_replay_alone
import bench_replay_stores as stores
import bench_report
import bench_revision
from bench_common import (bench_parser, check_programs, cpu_model, first_line, number, read_options, run_with_servers,
                          server_version)
from bench_comparison import Comparison, Counts
from bench_peers import labels_of, peer_versions, redis_peers
from bench_scenarios import ROUND_SECONDS
from programs import answer_of

PROGRAMS = ("belfryd", "belfry_peer_bench", "rocks_bench")
PAYLOAD_BYTES = 128
MESSAGES = 500_000
RUN_PATIENCE_SECONDS = 1800
IN_MEMORY = ("tmpfs", "ramfs")
COUNTERS = ("commits_total", "messages_total", "syncs_total")
# A run that was stored without a fault, whatever is not measured there.
FLAWLESS = {"expected": 0, "delivered": 0, "failed": 0, "unknown": 0, "gaps": 0}


def parse_options(arguments):
    names = {**{name: each.about for name, each in stores.SCENARIOS.items()}, **stores.ALONE}
    parser = bench_parser("replay", __doc__, names, """
Examples:
  ./dev bench replay
  ./dev bench replay store --rounds 3 --messages 100000
  ./dev bench replay --full""", PROGRAMS)
    parser.add_argument("--messages", type=number(int, 1, 10**9), metavar="N",
                        help=f"messages in each run of store; single has 0.2 %% of that ({MESSAGES}, or more if "
                             "--seconds needs them)")
    parser.add_argument("--seconds", type=number(float, 0.1, 3600), metavar="S",
                        help="store and single get more messages until writing and reading each last this long "
                             f"({ROUND_SECONDS}; with --messages: any time)")
    parser.add_argument("--publishers", type=number(int, 1, 1000), default=4, metavar="N",
                        help="publishing connections in store (4)")
    parser.add_argument("--readers", type=number(int, 1, 1000), default=1, metavar="N",
                        help="reading connections in store (1)")
    parser.add_argument("--full", action="store_true",
                        help="a reader 10,000,000 messages behind, and a log of 1 GiB; otherwise a tenth of both")
    parser.add_argument("--behind", type=number(int, 1, 10**9), metavar="N",
                        help="messages the reader is behind")
    parser.add_argument("--log-bytes", type=number(int, 1024, 2**40), metavar="BYTES",
                        help="size of the log in restart")
    parser.add_argument("--topics", type=number(int, 1, 10**6), metavar="N", default=100_000,
                        help="idle topics (100000)")
    parser.add_argument("--dir", type=pathlib.Path, metavar="DIR", default="/var/tmp",
                        help="a directory on the disk to measure (/var/tmp); its new files are removed afterwards")
    options = read_options(parser, names, arguments)
    options.seconds = options.seconds or (0 if options.messages else ROUND_SECONDS)
    options.messages = options.messages or MESSAGES
    tenth = 1 if options.full else 10
    options.behind = options.behind or 10_000_000 // tenth
    options.log_bytes = options.log_bytes or 2**30 // tenth
    if not options.dir.is_dir():
        parser.error(f"--dir: there is no directory {options.dir}; choose a directory on the disk to measure")
    kind = first_line("stat", "-f", "-c", "%T", options.dir)
    if kind in IN_MEMORY:
        parser.error(f"--dir: {options.dir} is in memory ({kind}); choose a directory on the disk to measure")
    options.words = command(arguments)
    return options


def command(arguments):
    """As one would type it: where things lie on this machine is nobody's business."""
    words = ["./dev", "bench", "replay"]
    waiting = iter(arguments)
    for word in waiting:
        if word in ("--bin", "--dir"):
            next(waiting, None)
        elif not word.startswith(("--bin=", "--dir=")):
            words.append(word)
    return shlex.join(words)


def lasted(result):
    """The seconds of a run's writing, or of its reading if that was shorter."""
    writing = result.get("publish_seconds", result["seconds"])
    return min(writing, result["read_seconds"]) if result["expected"] else writing


class ReplayBench(Comparison):
    """Its load may be called from other threads."""
    kind = "replay"
    scenarios = stores.SCENARIOS
    programs = PROGRAMS
    compared = "store"

    def __init__(self, options, servers, folder):
        super().__init__(options, servers, folder)
        # RocksDB follows Belfry, whose batches it gets.
        self.stores = stores.stores_with(labels_of(redis_peers()))
        self.labels = {name: store.label for name, store in self.stores.items()}
        self.running = {}
        self.batches = (1, 1)  # messages in a row, and in a write, of Belfry's last run
        self.runs = 0
        self.counts = Counts(options.seconds)

    def say(self, text):
        print(text, file=sys.stderr, flush=True)

    def out(self, found):
        if self.options.json:
            print(json.dumps(found, ensure_ascii=False), flush=True)

    def program(self, name, words):
        return answer_of(name, words, self.folder, RUN_PATIENCE_SECONDS)

    def load(self, name, server, *words, protocol="belfry"):
        return self.program(name, [self.options.bin / "belfry_peer_bench", protocol, "--server", server.address,
                                   "--server-pid", server.pid, *words])

    def store_metrics(self, server, *names):
        with urllib.request.urlopen(f"http://{server.http}/metrics", timeout=30) as page:
            text = page.read().decode()
        found = []
        for name in names:
            value = re.search(rf'^belfry_store_{name}(?:\{{store="disk"\}})? (\d+)$', text, re.MULTILINE)
            found.append(int(value.group(1)))
        return found

    def topic(self, kind):
        self.runs += 1
        return f"bench.{kind}.{self.runs}"

    def straight(self, scenario, messages):
        per_batch, per_write = self.batches
        result = self.program("load-rocksdb", [self.options.bin / "rocks_bench", self.folder, "--messages", messages,
                                               "--size", PAYLOAD_BYTES, "--per-batch", per_batch, "--per-write",
                                               per_write])
        return {**FLAWLESS, **result, "published": messages, "per_batch": per_batch, "per_write": per_write}

    def run(self, name, scenario):
        return self.counts.run((name, scenario.name), max(1, int(self.options.messages * scenario.fraction)),
                               lambda messages: self.run_with(self.stores[name], scenario, messages), lasted)

    def run_with(self, store, scenario, messages):
        if store.protocol is None:
            return self.straight(scenario, messages)
        server = self.running[store.server]
        before = self.store_metrics(server, *COUNTERS) if store.protocol == "belfry" else None
        several = scenario.window > 1
        result = self.load(f"load-{store.name}", server, "--replay", "--topic", self.topic(store.durable),
                           "--messages", messages, "--size", PAYLOAD_BYTES, "--window", scenario.window,
                           "--publishers", self.options.publishers if several else 1,
                           "--readers", self.options.readers if several else 0, protocol=store.protocol)
        if before and store.durable == "sync":
            rows, stored, writes = (new - old for new, old in zip(self.store_metrics(server, *COUNTERS), before))
            self.batches = (max(1, round(stored / max(1, rows))), max(1, round(stored / max(1, writes))))
        self.servers.check()
        if several:
            # Its messages would fill the memory, and its compactions would slow down the other stores.
            self.servers.kill(server)
            shutil.rmtree(self.folder / store.server)
            self.running[store.server] = self.start_server(store)
        return result

    def progress(self, _, result):
        read = result.get("read_per_s")
        return (f"{bench_report.short(result['publishes_per_s'])} stored/s"
                f"{f', {bench_report.short(read)} read/s' if read else ''}")

    def machine(self):
        versions = json.loads(first_line(self.options.bin / "belfry_peer_bench", "--versions"))
        return {"type": "machine", "command": self.options.words, "cores": os.cpu_count(), "cpu": cpu_model(),
                "kernel": platform.release(), "system": platform.freedesktop_os_release().get("PRETTY_NAME", ""),
                "filesystem": first_line("stat", "-f", "-c", "%T", self.folder),
                "load_average": round(os.getloadavg()[0], 2), "revision": bench_revision.described(),
                "clients": versions, "redis": server_version("redis", None), "nats": server_version("nats", None),
                "peers": {name: peer.described() for name, peer in redis_peers().items()},
                "servers": {name: {"pid": server.pid, "address": server.address, "settings": server.settings}
                            for name, server in self.running.items()}}

    def start_server(self, store):
        if store.protocol == "belfry":
            return self.servers.belfry_with_replay(store.server, self.options.bin)
        if store.protocol == "nats":
            return self.servers.jetstream(store.server)
        peer, _, fsync = store.server.rpartition("-")
        return self.servers.redis_streams(store.server, fsync, peer)

    def start(self):
        check_programs(self.options.bin, PROGRAMS)
        for store in self.stores.values() if set(self.options.names) & set(stores.SCENARIOS) else ():
            if store.server and store.server not in self.running:
                self.running[store.server] = self.start_server(store)

    def go(self):
        self.start()
        machine = self.machine()
        self.out(machine)
        measured = {name: self.measure(stores.SCENARIOS[name]) for name in self.options.names
                    if name in stores.SCENARIOS}
        found = [figure for name, results in measured.items() for figure in stores.ratios(name, results, self.stores)]
        for name in self.options.names:
            if name in stores.ALONE:
                found += getattr(bench_replay_alone, name)(self)
        for figure in found:
            self.out({"type": "figure", "about": figure.about, "measured": figure.measured,
                      "peer": figure.peer and figure.peer.name})
        if not self.options.json:
            self.show(machine, measured, found)

    def show(self, machine, measured, found):
        settings = "; ".join(f"{name}: {each['settings']}" for name, each in machine["servers"].items())
        lines = [machine["command"],
                 f"{machine['cores']} cores ({machine['cpu']}), kernel {machine['kernel']}, {machine['system']}, "
                 f"file system {machine['filesystem']}, load average {machine['load_average']} before, revision "
                 f"{machine['revision'] or 'unknown'}",
                 f"Belfry {machine['clients']['belfry']}, {peer_versions()}, NATS {machine['nats']}"
                 + (f" ({settings})" if settings else "")]
        form = bench_report.markdown if self.options.markdown else bench_report.aligned
        head = f"`{lines[0]}`: {'; '.join(lines[1:])}." if self.options.markdown else "\n".join(lines)
        parts = [head] + ([form(*stores.table(measured, self.stores))] if measured else [])
        print("\n\n".join(parts + ([form(*stores.figure_table(found))] if found else [])), flush=True)


def main(arguments):
    options = parse_options(arguments)
    if options.only_check:
        return 0
    return run_with_servers(options.dir, lambda servers, folder: ReplayBench(options, servers, folder).go())
