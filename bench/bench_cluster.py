# SPDX-License-Identifier: Apache-2.0
"""Compares three-node clusters of Belfry, NATS and Redis. All run on this machine, on loopback, and get the same load
from the same program in alternating rounds. Further scenarios measure replication, a change of topic settings, the
traffic between ten nodes, the limit of that traffic, and how fast a restarted node learns the subscriptions of its
peers.
bench/README.md explains the method."""
import time

import bench_ceiling
import bench_copies
import bench_refill
import bench_report
from bench_common import add_seconds, bench_parser, number, read_options, server_version
from bench_comparison import ComparisonAndMore, compare
from bench_scenarios import FAST, PAYLOAD_BYTES, Scenario
from programs import Program, answer_of

PROGRAMS = ("belfryd", "belfry", "belfry_peer_bench")
RUN_PATIENCE_SECONDS = 120
LABELS = {"belfry": "Belfry", "redis": "Redis", "redis-sharded": "Redis, sharded", "nats": "NATS"}
LATENCY_RATE = 10_000

SCENARIOS = {each.name: each for each in (
    Scenario("spread", "1 on one node → 100 on the others, at full speed", 100, None, FAST),
    Scenario("hop", "1 → 10 on another node at 10,000 messages/s", 10, LATENCY_RATE,
             ("p50_us", "p99_us", "hop_us", "server_cpu_us")),
)}
ALONE = {"replicas": "persistent topics with three replicas, compared with JetStream",
         "refill": "re-replication to a node that restarts with an empty disk",
         "settings": "time until a new retention setting takes effect on three nodes",
         "rooms": "one message for each of 1,000 users on ten nodes",
         "ceiling": "the CPU time of the reactor that carries the traffic between two nodes",
         "rejoin": "a restarted node that has to learn 100,000 subscriptions"}
ALIASES = {"copies": "replicas"}
ROOM_NODES, USERS = 10, 1000
SUBSCRIPTIONS = 100_000
SETTINGS = 10
# Redis sends nothing from node to node for a sharded channel: all who use it connect to the node that has it.
WITHOUT_HOP = ("redis-sharded",)


def parse_options(arguments):
    names = {**{name: each.about for name, each in SCENARIOS.items()}, **ALONE}
    parser = bench_parser("cluster", __doc__, names, "\nExample:\n  ./dev bench cluster spread --rounds 3", PROGRAMS)
    add_seconds(parser, 3)
    parser.add_argument("--gib", metavar="G", type=number(float, 0.01, 10_000), default=1,
                        help="refill: GiB to replicate to the node (1)")
    parser.add_argument("--copy-rate", metavar="SIZE", default="0B",
                        help="refill: cluster.copy_rate, bytes per second (0B: no limit)")
    options = read_options(parser, names, arguments, more=ALIASES)
    options.names = list(dict.fromkeys(ALIASES.get(name, name) for name in options.names))
    return options


class ClusterBench(ComparisonAndMore):
    kind = "cluster"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    alone = ALONE

    def versions(self):
        versions = {system: server_version(system, self.options.bin) for system in ("belfry", "redis", "nats")}
        return "three nodes each; " + ", ".join(f"{LABELS[system]} {each}" for system, each in versions.items())

    def load(self, system, nodes, listen, *words, size=PAYLOAD_BYTES):
        """One run's result. Publishers are on the first node, subscribers on those of `listen`, in turns."""
        protocol = "redis" if system.startswith("redis") else system
        given = [self.options.bin / "belfry_peer_bench", protocol, "--server", nodes[0].address,
                 "--size", size]
        given += ["--sharded"] if system == "redis-sharded" else []
        for node in nodes:
            given += ["--server-pid", node.pid]
        for node in listen:
            given += ["--listen", node.address]
        found = answer_of(f"load-{system}", [*given, *words], self.folder,
                          self.options.seconds + RUN_PATIENCE_SECONDS, f"the load on {LABELS[system]}")
        self.servers.check()
        return found

    def run(self, system, scenario):
        nodes = self.found[system]
        words = ["--subscribers", scenario.subscribers, "--seconds", self.options.seconds, "--warmup",
                 min(1.0, self.options.seconds / 5)]
        words += ["--rate", scenario.rate] if scenario.rate else []
        result = self.load(system, nodes, nodes[1:2] if scenario.name == "hop" else nodes[1:], *words)
        if scenario.name == "hop":
            near = self.load(system, nodes, nodes[:1], *words)
            result["hop_us"] = None if bench_report.flaws(near) else result["p50_us"] - near["p50_us"]
        return result

    def start(self):
        return {"belfry": self.servers.belfry_cluster(self.options.bin),
                **dict.fromkeys(("redis", "redis-sharded"), self.servers.redis_cluster()),
                "nats": self.servers.nats_cluster()}

    def progress(self, _, result):
        return f"{bench_report.short(result['deliveries_per_s'])} deliveries/s"

    def systems_of(self, scenario):
        return [each for each in LABELS if scenario.name != "hop" or each not in WITHOUT_HOP]

    def replay(self, protocol, nodes, *words):
        """The same for topics with replay."""
        pids = [word for node in nodes for word in ("--server-pid", node.pid)]
        found = answer_of(f"load-{protocol}", [self.options.bin / "belfry_peer_bench", protocol, "--server",
                                               nodes[0].address, *pids, "--replay", "--size", PAYLOAD_BYTES, *words],
                          self.folder, self.options.seconds + RUN_PATIENCE_SECONDS, f"the load on {protocol}")
        self.servers.check()
        return found

    def replicas(self):
        return bench_copies.measure(self)

    def ceiling(self):
        return bench_ceiling.measure(self)

    def refill(self):
        return bench_refill.measure(self)

    def settings(self):
        """The command returns when all have it."""
        nodes = self.servers.belfry_cluster(self.options.bin, topics=bench_copies.TOPICS)
        self.servers.await_all("the replicas", lambda: bench_copies.whole(nodes[0]))
        seconds = []
        for turn in range(SETTINGS * self.options.rounds):
            began = time.monotonic()
            answer_of("set", [self.options.bin / "belfry", "--json", "topic", "set", "bench.three.>",
                              "--retain-messages", turn + 1, "--server", nodes[turn % len(nodes)].address],
                      self.folder, RUN_PATIENCE_SECONDS)
            seconds.append(time.monotonic() - began)
        for node in reversed(nodes):
            self.servers.kill(node)
        seconds.sort()
        self.out({"type": "settings", "seconds": seconds})
        return [f"settings: a new retention takes effect on three nodes after {seconds[len(seconds) // 2]:.2f} s "
                f"({seconds[0]:.2f}–{seconds[-1]:.2f})"]

    def rooms(self):
        """Who is sent what: the users' nodes get their messages, and nobody else anything."""
        nodes = self.servers.belfry_cluster(self.options.bin, ROOM_NODES)

        def forwards():
            return sum(self.servers.links(nodes[0], "sent_total").values())

        once = ["--rate", USERS, "--seconds", 1, "--warmup", 0]
        before = forwards()
        ours = self.load("belfry", nodes, nodes, "--topics", USERS, "--subscribers", USERS, *once)
        users = forwards() - before
        self.load("belfry", nodes, nodes[:1], "--subscribers", 1, *once)
        nobody = forwards() - before - users
        # With Redis the usual way is one channel that every node of the application hears.
        redis = self.found.get("redis") or self.servers.redis_cluster()
        theirs = self.load("redis", redis, redis, "--subscribers", ROOM_NODES, *once)
        for node in reversed(nodes):
            self.servers.kill(node)
        self.out({"type": "rooms", "published": ours["published"], "delivered": ours["delivered"], "forwarded": users,
                  "forwarded_without_interest": nobody, "redis_published": theirs["published"],
                  "redis_delivered": theirs["delivered"]})
        return [f"rooms: {ALONE['rooms']}",
                f"  Belfry, a topic for each user: {ours['published']} published, {ours['delivered']} delivered, "
                f"{users:.0f} forwarded between nodes; {nobody:.0f} forwarded for {USERS} messages "
                "with only local subscribers",
                f"  Redis, one shared channel: {theirs['published']} published, {theirs['delivered']} delivered to "
                f"{ROOM_NODES} application nodes"]

    def rejoin(self):
        """From its first answer to knowing all that the other one's subscribers want."""
        home, other = self.servers.belfry_cluster(self.options.bin, 2)
        sub = Program("sub", [self.options.bin / "belfry", "sub", "--server", other.address,
                              *(f"s{each}" for each in range(SUBSCRIPTIONS))], self.folder)
        self.servers.programs.append(sub)

        def known(node):
            return sum(self.servers.links(node, "interest_filters").values())
        self.servers.await_all("the subscriptions", lambda: known(home) >= SUBSCRIPTIONS)
        seconds = []
        for _ in range(self.options.rounds):
            self.servers.kill(home)
            home = self.servers.belfry("belfry-back", self.options.bin, [
                "--set", "node.id=n0", "--set", "listen.peer=127.0.0.1:0", "--set", f"cluster.seeds={other.peer}"])
            began = time.monotonic()
            self.servers.await_all("the restarted node", lambda node=home: known(node) >= SUBSCRIPTIONS)
            seconds.append(time.monotonic() - began)
        seconds.sort()
        self.out({"type": "rejoin", "subscriptions": SUBSCRIPTIONS, "seconds": seconds})
        return [f"rejoin: {SUBSCRIPTIONS} subscriptions are known {seconds[len(seconds) // 2]:.2f} s "
                f"after the node is up ({seconds[0]:.2f}–{seconds[-1]:.2f})"]


def main(arguments):
    return compare(ClusterBench, parse_options(arguments))
