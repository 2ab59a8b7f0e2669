# SPDX-License-Identifier: Apache-2.0
"""Counts what one message of 128 bytes costs when it travels alone: instructions in user space, system calls, wake-ups
and allocations, in the broker and in the clients. Other load on the machine hardly changes these figures."""
import json
import pathlib
import re
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import bench_report
import bench_revision
from bench_common import (bench_parser, check_programs, commit_to_compare, headline, number, read_options,
                          run_with_servers)
from bench_servers import Servers, find
from programs import END_SECONDS, Trouble, answer_of

PROGRAMS = ("belfryd", "belfry_counts_bench")
ENDS = ("broker", "client")
COUNTS = ("instructions", "system_calls", "wakeups", "allocations")
HEADINGS = ("instructions", "system calls", "wake-ups", "allocations")
ALLOCATORS = re.compile(r"(malloc|calloc|realloc|aligned_alloc|memalign|posix_memalign)('\d+)?$")
# One tick of Redis 8's timer costs as much as 50 messages, and two runs differ by a few ticks.
WITHOUT_REDIS_TIMER = ("--toggle-collect=serverCron", "--collect-atstart=yes")
RUN_PATIENCE_SECONDS = 600
# What each scenario is about, and its subscribers.
SCENARIOS = {
    "1-to-1": ("one message to one subscriber, and its result", 1),
    "1-to-10": ("one message to ten subscribers, and its result", 10),
    "result": ("a publish without subscribers that waits for its result", 0),
}

Counts = Counter[str]


class System(NamedTuple):
    name: str
    label: str
    client: str  # of belfry_counts_bench
    binaries: pathlib.Path | None  # None: redis-server
    load: pathlib.Path | None = None  # the belfry_counts_bench of another revision


class Tool(NamedTuple):
    """Runs a program, and writes what it has counted to a file."""
    words: Callable[[pathlib.Path], list[str]]
    read: Callable[[str], Counts | None]  # None: the file is not complete yet
    period_us: int  # between messages: long enough for all threads to fall asleep


def read_callgrind(text: str) -> Counts | None:
    total = re.search(r"^totals: (\d+)", text, re.MULTILINE)
    if total is None:
        return None
    counts = Counter(instructions=int(total[1]), allocations=0)
    names = {"fn": "", "cfn": ""}
    for key, value in re.findall(r"^(fn|cfn|calls)=(.*)$", text, re.MULTILINE):
        if key != "calls":
            names[key] = value
        elif ALLOCATORS.match(names["cfn"]) and not ALLOCATORS.match(names["fn"]):
            counts["allocations"] += int(value.split()[0])
    return counts


def read_strace(text: str) -> Counts | None:
    calls = Counter({name: int(count) for count, name in re.findall(r"^ *(\d+) (\w+)$", text, re.MULTILINE)})
    if "total" not in calls:
        return None
    return Counter(system_calls=calls.pop("total"), **{f"call {name}": count for name, count in calls.items()})


# Valgrind turns each reading of the clock into a system call, so strace counts those.
CALLGRIND = Tool(lambda file: [find("valgrind"), "--quiet", "--tool=callgrind", "--vgdb=no", "--compress-strings=no",
                               *WITHOUT_REDIS_TIMER, f"--callgrind-out-file={file}"], read_callgrind, 20_000)
STRACE = Tool(lambda file: [find("strace"), "--daemonize", "--follow-forks", "--summary-only",
                            "--summary-columns=calls,name", f"--output={file}"], read_strace, 5_000)


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: about for name, (about, _) in SCENARIOS.items()}
    parser = bench_parser("counts", __doc__, names, """
Examples:
  ./dev bench counts
  ./dev bench counts 1-to-10 --compare HEAD~1""", PROGRAMS, rounds=False)
    parser.add_argument("--messages", type=number(int, 1, 10_000), default=150, metavar="N",
                        help="average over so many messages (%(default)s)")
    parser.add_argument("--threads", type=number(int, 1, 64), metavar="N", help="io.threads of Belfry (one per core)")
    parser.add_argument("--compare", metavar="REV",
                        help="compare with the broker and the client library of this revision, instead of Redis")
    options = read_options(parser, names, arguments)
    options.commit = commit_to_compare(parser, options.compare)
    return options


def systems_of(options: Any) -> list[tuple[System, System | None]]:
    """Each with the system that it is compared with."""
    ours = [System("belfry", "Belfry", "default", options.bin),
            System("belfry-inline", "Belfry, inline executor", "inline", options.bin),
            System("belfry-redis", "Belfry, Redis listener", "hiredis", options.bin)]
    if options.commit is None:
        redis = System("redis", "Redis", "hiredis", None)
        return [(redis, None), *((each, redis) for each in ours)]
    binaries = bench_revision.binaries_of(options.commit)
    load = bench_revision.load_of(options.commit, "belfry_counts_bench")
    older = [System(f"{each.name}-{options.commit[:12]}", each.label.replace("Belfry", options.compare), each.client,
                    binaries, load) for each in ours]
    return [pair for old, new in zip(older, ours) for pair in ((old, None), (new, old))]


class CountsBench:
    """One call of ./dev bench counts. Confined to the main thread."""

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        self.options = options
        self.servers = servers
        self.folder = folder

    def run(self, system: System, subscribers: int, tool: Tool | None, idle: bool) -> dict[str, Counts]:
        """What each end has counted from its start to its exit."""
        files = {end: self.folder / f"{end}.counts" for end in ENDS}
        for file in files.values():
            file.unlink(missing_ok=True)
        self.servers.wrapper = tool.words(files["broker"]) if tool else []
        threads = ["--set", f"io.threads={self.options.threads}"] if self.options.threads else []
        if system.binaries is None:
            server = self.servers.redis()
        elif system.client == "hiredis":
            server = self.servers.belfry_as_redis(system.binaries, threads)
        else:
            server = self.servers.belfry("belfry", system.binaries, ["--set", "listen.peer=", *threads])
        words = [*(tool.words(files["client"]) if tool else []),
                 system.load or self.options.bin / "belfry_counts_bench", system.client, "--server", server.address,
                 "--server-pid", server.pid, "--subscribers", subscribers, "--messages", self.options.messages,
                 *(["--period-us", tool.period_us] if tool else []), *(["--idle"] if idle else [])]
        said = answer_of("load", words, self.folder, RUN_PATIENCE_SECONDS, f"the load on {system.label}")
        self.servers.stop(server)
        if tool is None:
            return {end: Counter(wakeups=said[f"{end}_wakeups"]) for end in ENDS}
        counts = {end: read_when_complete(files[end], tool) for end in ENDS}
        if tool is STRACE:
            counts["client"].subtract(dict.fromkeys(("system_calls", "call clock_nanosleep"), said["pauses"]))
        return counts

    def measure(self, system: System, subscribers: int) -> dict[str, dict[str, float]]:
        """For one message. An idle run of the same length has the cost of starting, stopping and timers."""
        messages = self.options.messages
        counts: dict[str, Counts] = {end: Counter() for end in ENDS}
        for tool in CALLGRIND, STRACE, None:
            busy, idle = (self.run(system, subscribers, tool, each) for each in (False, True))
            for end in ENDS:
                counts[end].update(busy[end])
                counts[end].subtract(idle[end])
        return {end: {name: round(count / messages, 1) for name, count in sorted(counts[end].items())
                      if name in COUNTS or count >= messages / 10} for end in ENDS}

    def go(self) -> None:
        options = self.options
        check_programs(options.bin, PROGRAMS)
        systems = systems_of(options)
        title = headline(["counts", *(options.names if len(options.names) < len(SCENARIOS) else []), "--messages",
                          str(options.messages), *(["--threads", str(options.threads)] if options.threads else []),
                          *(["--compare", options.compare] if options.compare else [])])
        print(json.dumps({"type": "machine", "command": title}) if options.json else f"{title}.\n", flush=True)
        rows = []
        for name in options.names:
            found: dict[System | None, dict[str, dict[str, float]]] = {}
            for system, peer in systems:
                print(f"{name}: {system.label}", file=sys.stderr, flush=True)
                found[system] = self.measure(system, SCENARIOS[name][1])
                if options.json:
                    print(json.dumps({"type": "run", "scenario": name, "system": system.name, **found[system]}),
                          flush=True)
                rows.append([name, system.label, *(text for end in ENDS for text in cells(
                    found[system][end], found[peer][end] if peer else None))])
        if not options.json:
            header = ["scenario", "system", *(f"{end}: {heading}" if heading == HEADINGS[0] else heading
                                              for end in ENDS for heading in HEADINGS)]
            print((bench_report.markdown if options.markdown else bench_report.aligned)(header, rows))


def read_when_complete(file: pathlib.Path, tool: Tool) -> Counts:
    """strace writes after its program has ended."""
    deadline = time.monotonic() + END_SECONDS
    while (counts := tool.read(file.read_text(errors="replace"))) is None:
        if time.monotonic() > deadline:
            raise Trouble(f"{file} has no counts")
        time.sleep(0.01)
    return counts


def cells(counts: dict[str, float], peer: dict[str, float] | None) -> list[str]:
    ratio = f" ({counts['instructions'] / peer['instructions']:.2f}×)" if peer else ""
    return [f"{counts['instructions'] / 1000:.1f} k{ratio}", *(f"{max(counts[name], 0.0):.1f}" for name in COUNTS[1:])]


def main(arguments: Sequence[str]) -> int:
    options = parse_options(arguments)
    if options.only_check:
        return 0
    code: int = run_with_servers(None, lambda servers, folder: CountsBench(options, servers, folder).go())
    return code
