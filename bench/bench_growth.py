# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU time of each operation with n topics, keys, members or subscriptions, and again with 10 n. A ratio
near 1 means that the operation costs by what it touches. bench/README.md explains the method."""
import json
import pathlib
import shutil
import statistics
import sys
from collections.abc import Sequence
from typing import Any, NamedTuple

import bench_report
from bench_common import (ROOT, add_seconds, bench_parser, check_programs, headline, number, raise_open_files,
                          read_options, run_with_servers)
from bench_servers import Server, Servers, find
from programs import Trouble, answer_of, output_of

PROGRAMS = ("belfryd", "belfry")
LOAD = ROOT / "bench/growth"
CLIENT = ROOT / "client-lib/node/dist/index.js"
FACTOR = 10
RATIO_MARKED = 2
GROWING_PATIENCE_SECONDS = 900
SIDES = ("broker", "client")

TOPICS = "".join(f'[[topics]]\nmatch = "{replay}.>"\nreplay = "{replay}"\nkeys = 100_000_000\n'
                 for replay in ("disk", "memory"))


class Operation(NamedTuple):
    """`things`: what there are n of. n is --size divided by `divisor`, for things that are dear."""
    about: str
    things: str
    divisor: int = 1


ROOMS = "topics with a subscriber each"

OPERATIONS = {
    "connect": Operation("connect and close", "sessions", 100),
    "subscribe": Operation("subscribe to a live topic and unsubscribe", "subscriptions"),
    "subscribe-replay": Operation("the same with a start", "subscriptions with a start"),
    "subscribe-wildcard": Operation("the same with a wildcard that matches one topic, a.b.>", "topics"),
    "subscribe-inner": Operation("the same with an early wildcard, a.*.c", "topics"),
    "subscribe-key": Operation("subscribe to one key and unsubscribe", "subscriptions to other keys", 10),
    "add-key": Operation("add a key to a subscription and remove it", "keys in the subscription"),
    "publish": Operation("publish a live message and receive it", "wildcard subscriptions"),
    "publish-stored": Operation("publish a stored message and receive it", ROOMS),
    "publish-key": Operation("publish a message with a key and receive it", "subscriptions to other keys", 10),
    "fetch": Operation("fetch the last message", "messages"),
    "fetch-deleted": Operation("create and delete a topic, then fetch another", "deleted topics", 10),
    "put": Operation("put a value", "keys"),
    "get": Operation("get a value", "keys"),
    "count": Operation("count the keys of a topic", "keys"),
    "mirror": Operation("load a mirror of one topic by a wildcard", "topics"),
    "expiry": Operation("put a value and wait until it expires", "expired values, and as many that wait"),
    "expiry-rooms": Operation("the same beside other topics", "topics with a value that waits"),
    "join": Operation("join a room and leave", "members of the room"),
    "join-servers": Operation("join a room and leave", "other servers with 100 members each in the room", 1000),
    "join-rooms": Operation("join a room and leave", "rooms with a member each"),
    "members": Operation("list the members of a small room", "rooms with a member each"),
    "lease": Operation("hand a lease over", "waiters", 1000),
    "request": Operation("send a request and receive the reply", "responders for other topics"),
    "work": Operation("publish a message that a group handles", "topics of the group"),
    "work-blocked": Operation("the same, in order by key", "messages behind a blocked key", 10),
    "work-groups": Operation("the same beside other groups", "groups without workers", 100),
    "topic-show": Operation("show a topic", ROOMS),
    "topic-set": Operation("change a topic's settings", "topics with settings of their own", 50),
    "topic-set-logs": Operation("change a topic's settings", ROOMS),
    "topic-set-filter": Operation("change the settings of a filter that matches one topic", ROOMS),
    "topic-delete": Operation("create and delete a topic", "topics"),
    "topics": Operation("list the one topic that matches a wildcard", ROOMS),
    "status": Operation("load the status page, once a second", ROOMS),
    "metrics": Operation("load the metrics, once a second", ROOMS),
    "idle": Operation("do nothing for a second", ROOMS),
}


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: f"{each.about}; n {each.things}" for name, each in OPERATIONS.items()}
    parser = bench_parser("growth", __doc__, names, "\nExample:\n  ./dev bench growth join lease --size 1000", PROGRAMS)
    parser.set_defaults(rounds=3)
    add_seconds(parser, 0.5)
    parser.add_argument("--size", type=number(int, 1, 1_000_000), default=10_000, metavar="N",
                        help="n; a part of it for connections, groups and other dear things (%(default)s)")
    parser.add_argument("--cluster", action="store_true",
                        help="on three nodes with replicated topics; the broker's time is that of all three")
    return read_options(parser, names, arguments)


def check_client(kind: str) -> None:
    if not CLIENT.exists():
        raise Trouble(f"{CLIENT} is missing; ./dev bench {kind} makes it")


def start_brokers(options: Any, servers: Servers, folder: pathlib.Path) -> list[Server]:
    for data in ("data", *(f"keeper-{node}" for node in range(3))):
        shutil.rmtree(folder / data, ignore_errors=True)
    if options.cluster:
        nodes: list[Server] = servers.belfry_cluster(options.bin, topics=TOPICS)
        output_of("wait", [options.bin / "belfry", "wait", "--replicas", "--timeout", "60s", "--server",
                           nodes[0].address], folder, 90)
        return nodes
    configuration = folder / "growth.toml"
    configuration.write_text(TOPICS)
    return [servers.belfry("belfry", options.bin, [
        "--config", configuration, "--set", f"node.data_dir={folder}/data", "--set", "listen.peer="])]


def measure(name: str, options: Any, servers: Servers, folder: pathlib.Path) -> dict[str, Any]:
    """On new brokers. For each side, the medians at both sizes and their ratio."""
    brokers = start_brokers(options, servers, folder)
    server = brokers[0]
    size = max(1, options.size // OPERATIONS[name].divisor)
    words = [find("node"), LOAD / "growth.js", name, size, FACTOR * size, "--server", server.address, "--http",
             server.http, "--pids", ",".join(str(broker.pid) for broker in brokers), "--seconds", options.seconds,
             "--rounds", options.rounds]
    patience = GROWING_PATIENCE_SECONDS + 2 * (options.rounds + 1) * (options.seconds + 2)
    runs = answer_of(f"load-{name}", words, folder, patience, f"the load of {name}")
    servers.check()
    for broker in brokers:
        servers.kill(broker)
    found: dict[str, Any] = {"type": "growth", "scenario": name, "sizes": [run["size"] for run in runs]}
    for side in SIDES:
        small, large = (statistics.median(each[f"{side}_cpu_us"] for each in run["rounds"]) for run in runs)
        found[side] = {"cpu_us": [small, large], "ratio": large / small if small else None}
    return found


def ratio_text(ratio: float | None) -> str:
    return "-" if ratio is None else f"{ratio:.1f}{' !' if ratio > RATIO_MARKED else ''}"


def table(measured: Sequence[dict[str, Any]]) -> bench_report.Table:
    header = ["operation", "n", *(title for side in SIDES for title in (f"{side} µs at n", "at 10 n", "ratio"))]
    lines = []
    for found in measured:
        line = [found["scenario"], f"{found['sizes'][0]:,} {OPERATIONS[found['scenario']].things}"]
        for side in SIDES:
            line += [*map(bench_report.short, found[side]["cpu_us"]), ratio_text(found[side]["ratio"])]
        lines.append(line)
    return header, lines


def run(options: Any, servers: Servers, folder: pathlib.Path) -> None:
    check_programs(options.bin, PROGRAMS)
    check_client("growth")
    raise_open_files()
    title = headline(["growth", *(options.names if len(options.names) < len(OPERATIONS) else []), "--size",
                      str(options.size), "--rounds", str(options.rounds), "--seconds", f"{options.seconds:g}",
                      *(["--cluster"] if options.cluster else [])])
    if options.json:
        print(json.dumps({"type": "machine", "command": title}), flush=True)
    measured = []
    for name in options.names:
        measured.append(found := measure(name, options, servers, folder))
        print(f"{name}: " + ", ".join(f"{side} {ratio_text(found[side]['ratio'])}" for side in SIDES), file=sys.stderr,
              flush=True)
        if options.json:
            print(json.dumps(found), flush=True)
    if not options.json:
        form = bench_report.markdown if options.markdown else bench_report.aligned
        print(f"{title}. CPU time of one operation; ! marks a ratio above {RATIO_MARKED}.\n\n{form(*table(measured))}")


def main(arguments: Sequence[str]) -> int:
    options = parse_options(arguments)
    if options.only_check:
        return 0
    code: int = run_with_servers(None, lambda servers, folder: run(options, servers, folder))
    return code
