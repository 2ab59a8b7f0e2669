#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compares Belfry with nats-server and each version of Redis and Valkey on the PATH, or with an older revision of
Belfry. All servers run on this machine, on loopback, and get the same load from the same program in alternating rounds.
Prints medians, their range, and the ratio to the best peer. bench/README.md explains the method."""
import json
import os
import pathlib
import platform
import shlex
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tools"))
import bench_cluster
import bench_counts
import bench_docs
import bench_idle
import bench_groups
import bench_growth
import bench_grpc
import bench_node
import bench_presence
import bench_python
import bench_redis
import bench_regions
import bench_report
import bench_replay
import bench_revision
import bench_soak
import bench_socketio
import bench_state
import bench_web
import bench_websocket
from bench_common import (add_seconds, bench_parser, check_programs, commit_to_compare, cpu_model, first_line, number,
                          raise_open_files, read_options, run_with_servers, server_version)
from bench_peers import protocol_of, with_redis_peers
from bench_scenarios import (BEHIND_STEPS, CROWDS, GROUPS, LABELS, METRICS, RATES, SCENARIOS, SHAPES, TUNED,
                             TUNED_LABEL, USUAL)
from programs import answer_of

ABOUT_COMPARE = """
--compare uses the load generator and the client library of this tree for both brokers, so only belfryd differs. With
--both-ends, the older broker gets the load generator and the client library of its own revision.
"""

PROGRAMS = ("belfryd", "belfry_peer_bench")
# Beside the time of a run: messages that are waited for in vain, and connecting, on a machine that is busy.
RUN_PATIENCE_SECONDS = 120
CONNECT_PATIENCE_SECONDS = 0.05  # for each subscriber
# Of idle clients there are many, and their heartbeats few.
IDLE_FACTOR = 5
OTHERS = {"replay": bench_replay, "cluster": bench_cluster, "redis": bench_redis, "node": bench_node,
          "socketio": bench_socketio, "state": bench_state, "presence": bench_presence, "web": bench_web,
          "groups": bench_groups, "python": bench_python, "growth": bench_growth, "soak": bench_soak,
          "websocket": bench_websocket, "regions": bench_regions, "counts": bench_counts, "grpc": bench_grpc,
          "docs": bench_docs}


def parse_options(arguments):
    names = {each.name: each.about for each in (*USUAL, *SHAPES, *CROWDS)}
    names.update((name, about) for name, (about, _) in GROUPS.items())
    parser = bench_parser("", __doc__, names, """
other benchmarks, each with its own --help:
  replay       persistent replay topics, compared with Redis Streams, JetStream and RocksDB
  cluster      three nodes of each system; replication
  redis        the Redis listener, compared with redis-server
  node         the Node.js client, compared with ioredis and nats.js
  python       the Python client and its layer for Django Channels, compared with redis.asyncio and channels_redis
  socketio     the Socket.IO adapter, compared with the Redis adapter and the Redis Streams adapter
  state        the key-value store, compared with Redis
  presence     presence, compared with Redis; request-reply, compared with NATS
  groups       consumer groups, compared with Redis Streams, JetStream and RabbitMQ
  grpc         the gRPC listener, compared with a server on grpc++
  web          the HTTP listener, compared with nginx and gRPC
  websocket    WebSockets, compared with ws, Socket.IO on Redis and nats-server
  regions      one cluster in three simulated regions, compared with NATS gateways
  counts       instructions, system calls, wake-ups and allocations for one message, compared with redis-server
  docs         writes the output of --json into docs/reference/benchmarks.md and README.md
""" + ABOUT_COMPARE + """
Examples:
  ./dev bench
  ./dev bench fanout-10 --rounds 3 --seconds 2
  ./dev bench --compare HEAD~10
  ./dev bench all --json >bench.json && ./dev bench docs bench.json
  ./dev bench replay""", PROGRAMS, f"only these scenarios ({', '.join(each.name for each in USUAL)})")
    add_seconds(parser, 5, f", after a warm-up of a fifth of that, at most 1; idle: {IDLE_FACTOR} times as long")
    parser.add_argument("--clients", type=number(int, 1, 10_000), default=SCENARIOS["idle"].subscribers, metavar="N",
                        help="maximum number of subscribers (%(default)s); idle uses fewer if the machine requires it")
    parser.add_argument("--compare", metavar="REV", help="compare with belfryd of this revision, which is built once")
    parser.add_argument("--both-ends", action="store_true", help="with --compare: also use its client library")
    parser.add_argument("--unix", action="store_true", help="over Unix sockets, and so without NATS")
    options = read_options(parser, names, arguments, [each.name for each in USUAL], SCENARIOS)
    wanted = [GROUPS[name][1] if name in GROUPS else [SCENARIOS[name]] for name in options.names]
    options.scenarios = list({each.name: each for several in wanted for each in several}.values())
    options.commit = commit_to_compare(parser, options.compare)
    if options.both_ends and options.commit is None:
        parser.error("--both-ends needs --compare")
    if options.unix and options.commit is not None:
        parser.error("--unix compares with Redis; leave out --compare")
    return options


class Bench:
    """One call of ./dev bench. Confined to the main thread."""

    def __init__(self, options, folder):
        self.options = options
        self.folder = folder
        self.with_peers = options.commit is None
        self.theirs = None if self.with_peers else options.commit[:12]
        self.labels = ({**with_redis_peers(LABELS), TUNED: TUNED_LABEL} if self.with_peers
                       else {"belfry": LABELS["belfry"], self.theirs: options.compare})
        self.systems = [each for each in self.labels if each != "nats" or not options.unix]
        self.binaries = {"belfry": options.bin}
        # The load generators of other revisions, by system.
        self.loads = {}
        self.servers = {}
        # How many of RATES in a row each system did not keep up with.
        self.behind = dict.fromkeys(self.systems, 0)
        # How many the machine allows, by system.
        self.idle_clients = {}

    def say(self, text):
        print(text, file=sys.stderr, flush=True)

    def out(self, text):
        print(text, flush=True)

    def start_one(self, servers, system):
        socket = self.folder / f"{system}.sock" if self.options.unix else None
        if system in self.binaries:
            # Today's default; of older revisions it is less than some scenarios need.
            words = ["--set", "limits.connections_per_address=10000"]
            words += ["--set", f"listen.grpc=127.0.0.1:0,unix:{socket}"] if socket else []
            server = servers.belfry(system, self.binaries[system], words)
        elif system == "nats":
            server = servers.nats()
        else:
            server = servers.redis(system, ["--unixsocket", socket] if socket else [])
        server.address = f"unix:{socket}" if socket else server.address
        return server

    def start(self, servers):
        raise_open_files()
        for system in self.systems:
            self.servers[system] = self.servers["belfry"] if system == TUNED else self.start_one(servers, system)

    def machine(self):
        found = {"type": "machine", "command": self.command(), "cores": os.cpu_count(), "cpu": cpu_model(),
                 "kernel": platform.release(), "system": platform.freedesktop_os_release().get("PRETTY_NAME", ""),
                 "load_average": round(os.getloadavg()[0], 2), "revision": bench_revision.described()}
        versions = json.loads(first_line(self.options.bin / "belfry_peer_bench", "--versions"))
        found["clients"] = versions if self.with_peers else {"belfry": versions["belfry"]}
        found["servers"] = {
            system: {"version": server_version(self.server_of(system), self.binaries.get(self.server_of(system))),
                     "label": self.labels[system], "pid": server.pid, "address": server.address,
                     "settings": server.settings}
            for system, server in self.servers.items()}
        return found

    def command(self):
        options = self.options
        words = ["./dev", "bench"]
        if options.names != [each.name for each in USUAL]:
            words += options.names
        words += ["--rounds", str(options.rounds), "--seconds", f"{options.seconds:g}"]
        words += ["--clients", str(options.clients)] if options.clients != SCENARIOS["idle"].subscribers else []
        words += ["--compare", options.compare] if options.compare else []
        words += ["--both-ends"] if options.both_ends else []
        words += ["--unix"] if options.unix else []
        words += ["--markdown"] if options.markdown else ["--json"] if options.json else []
        return shlex.join(words)

    @staticmethod
    def server_of(system):
        return "belfry" if system == TUNED else system

    def protocol(self, system):
        return protocol_of(self.server_of(system)) if self.with_peers else "belfry"

    def generator(self, system):
        return [self.loads.get(system, self.options.bin / "belfry_peer_bench"),
                self.protocol(system), *(["--inline"] if system == TUNED else [])]

    def words(self, system, scenario):
        server = self.servers[system]
        words = [*self.generator(system), "--server", server.address, "--server-pid", server.pid]
        words += ["--rate", scenario.rate] if scenario.rate else []
        words += scenario.words or ["--publishers", scenario.publishers, "--subscribers", scenario.subscribers,
                                    "--topics", scenario.topics]
        return [*words, "--size", scenario.size, "--seconds", self.options.seconds, "--warmup",
                min(1.0, self.options.seconds / 5)]

    def run(self, system, scenario, servers):
        """One run's result. Loss is a result; a generator that fails is not."""
        if scenario.idle:
            return self.run_idle(system, servers)
        if scenario.subscribers > self.options.clients:
            topics = scenario.topics * self.options.clients // scenario.subscribers
            scenario = scenario._replace(subscribers=self.options.clients, topics=max(1, topics))
        patience = self.options.seconds + RUN_PATIENCE_SECONDS + scenario.subscribers * CONNECT_PATIENCE_SECONDS
        return answer_of(f"load-{system}", self.words(system, scenario), self.folder, patience,
                         f"the load on {self.labels[system]}")

    def run_idle(self, system, servers):
        def run(clients, seconds):
            # What a server keeps of earlier clients would hide what these cost.
            server = self.start_one(servers, system)
            words = [*self.generator(system), "--idle", "--server"]
            found = bench_idle.measure(server.pid, [*words, server.address], clients, seconds, self.folder)
            servers.check()
            servers.kill(server)
            return found
        if system not in self.idle_clients:
            few = run(min(bench_idle.FEW, self.options.clients), 0.1)
            self.idle_clients[system] = bench_idle.clients_that_fit(self.options.clients, few)
        return run(self.idle_clients[system], self.options.seconds * IDLE_FACTOR)

    def measure(self, scenario, systems, servers):
        """system -> results, in turns: A B C A B C."""
        results = {system: [] for system in self.systems}
        for turn in range(1, self.options.rounds + 1):
            for system in systems:
                result = self.run(system, scenario, servers)
                servers.check()
                results[system].append(result)
                self.tell(scenario, turn, system, result)
        return results

    def tell(self, scenario, turn, system, result):
        if self.options.json:
            self.out(json.dumps({"type": "run", "scenario": scenario.name, "round": turn, "system": system,
                                 "lost": bench_report.flaws(result).get("lost", 0), **result}))
        first = METRICS["p50_us" if scenario.rate else scenario.metrics[0]]
        value = first.value(result)
        flaws = bench_report.flaws_text(result)
        self.say(f"{scenario.name} {turn}/{self.options.rounds} {self.labels[system]:<10} "
                 f"{'nothing' if value is None else bench_report.short(value)} {first.about}"
                 f"{f'; FLAWED: {flaws}' if flaws else ''}")

    def measure_all(self, servers):
        """(scenario, results) as each is done."""
        for scenario in self.options.scenarios:
            systems = [each for each in self.systems if scenario not in RATES or self.behind[each] < BEHIND_STEPS]
            systems = [each for each in systems if each != TUNED or (scenario in USUAL and not scenario.words)]
            if not systems:
                continue
            results = self.measure(scenario, systems, servers)
            for each in systems if scenario in RATES else []:
                self.behind[each] = 0 if bench_report.keeps_up(results[each]) else self.behind[each] + 1
            yield scenario, results

    def go(self, servers):
        check_programs(self.options.bin, PROGRAMS)
        if not self.with_peers:
            self.binaries[self.theirs] = bench_revision.binaries_of(self.options.commit)
        if self.options.both_ends:
            self.loads[self.theirs] = bench_revision.load_of(self.options.commit, "belfry_peer_bench")
        self.start(servers)
        machine = self.machine()
        if self.options.json:
            self.out(json.dumps(machine))
        measured = []
        for scenario, results in self.measure_all(servers):
            measured.append((scenario, results))
            if self.options.json:
                for line in bench_report.summaries(scenario, results, self.systems):
                    self.out(line)
        if self.options.json:
            return
        table = bench_report.table(measured, self.systems, self.labels)
        lines = bench_report.headline(machine, self.labels)
        if self.options.markdown:
            self.out(bench_report.paragraph(lines) + "\n\n" + bench_report.markdown(*table))
        else:
            self.out("\n".join(lines) + "\n\n" + bench_report.aligned(*table))


def main():
    if sys.argv[1:2] and sys.argv[1] in OTHERS:
        return OTHERS[sys.argv[1]].main(sys.argv[2:])
    options = parse_options(sys.argv[1:])
    if options.only_check:
        return 0
    return run_with_servers(None, lambda servers, folder: Bench(options, folder).go(servers))


if __name__ == "__main__":
    sys.exit(main())
