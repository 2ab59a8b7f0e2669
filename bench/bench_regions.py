# SPDX-License-Identifier: Apache-2.0
"""Compares one Belfry cluster in three regions with three NATS clusters joined by gateways. Each has 3 + 3 + 1 nodes in
network namespaces on this machine, with a round trip of 150 ms between regions, and gets the same load in alternating
rounds. Needs root. bench/README.md explains the method."""
import concurrent.futures
import contextlib
import functools
import http.client
import json
import pathlib
import random
import re
import socket
import statistics
import subprocess
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import bench_copies
import bench_report
import regions_net
from bench_common import add_seconds, bench_parser, number, read_options, server_version
from bench_comparison import ComparisonAndMore, compare
from bench_scenarios import Result, Scenario
from bench_servers import Server, Servers, find, nats_neighbours
from programs import START_SECONDS, Trouble, answer_of, end_with_parent

PROGRAMS = ("belfryd", "belfry", "belfry_peer_bench")
LABELS = {"belfry": "Belfry", "nats": "NATS"}
NODES = {"ams": 3, "syd": 3, "iad": 1}
HOME, FAR = "ams", "syd"  # publishers and logs; subscribers and readers
ROUND_TRIP_MS = 150
CLIENTS, PEERS, HTTP, GATEWAYS = 7450, 7451, 7452, 7453
RUN_PATIENCE_SECONDS = 120
LOSS_PERCENT = 1
EVENT_RATES = (10_000, 100)
EVENT_TOPIC = "chat.events"
HISTORY_PAYLOAD_BYTES = 1024
HISTORY_MESSAGES_PER_SECOND = 8000  # of --seconds

SCENARIOS = {each.name: each for each in (
    Scenario("latency", "1 → 3 on three distant nodes at 10,000 messages/s", 3, 10_000,
             ("p50_us", "p99_us", "server_cpu_us")),
)}
ALONE = {"traffic": "bytes between two regions for JSON events and three subscribing nodes",
         "history": "one reader of a topic that is stored in another region",
         "loss": f"1 → 3 on three distant nodes at 200 messages/s, with {LOSS_PERCENT} % packet loss; one round"}

NATS_NODE = """server_name: {name}
listen: "[::]:{clients}"
http: "[::]:{http}"
max_pending: 1GB
write_deadline: "60s"
gateway {{ name: {region}, listen: "[::]:{gateway}", advertise: "{advertise}", gateways: [{gateways}] }}
"""
NATS_CLUSTER = 'cluster {{ name: {region}, listen: "[::]:{peers}", no_advertise: true, routes: {routes} }}\n'
WORDS = ("the a to and of you it is that we for on this with can will not have meeting today tomorrow thanks please "
         "build release customer invoice ticket review looks good done sorry later lunch call link order shipped "
         "update question answer idea plan week morning team new old fix test deploy").split()


class World(NamedTuple):
    """One system on a network of its own, so that the bytes on the wires are its own."""
    network: regions_net.Network
    nodes: dict[str, list[Server]]  # by region


def parse_options(arguments: Sequence[str]) -> Any:
    names = {**{name: each.about for name, each in SCENARIOS.items()}, **ALONE}
    parser = bench_parser("regions", __doc__, names, "\nExample:\n  ./dev bench regions loss --loss-seconds 600",
                          PROGRAMS)
    parser.set_defaults(rounds=3)
    add_seconds(parser, 4)
    parser.add_argument("--loss-seconds", type=number(float, 0.1, 3600), default=20, metavar="S",
                        help="loss: how long packets are lost (%(default)s)")
    return read_options(parser, names, arguments)


def chat_events(count: int) -> list[bytes]:
    """About 200 bytes each, with a random id; the same in every run."""
    source = random.Random(count)
    return [json.dumps({"type": "message.created", "id": str(uuid.UUID(int=source.getrandbits(128))),
                        "room": f"room-{source.randrange(500)}", "user": f"user-{source.randrange(10_000)}",
                        "time": 1_700_000_000_000 + 7 * index,
                        "text": " ".join(source.choices(WORDS, k=source.randint(4, 16)))},
                       separators=(",", ":")).encode() for index in range(count)]


def paced(frames: Sequence[bytes], rate: int) -> Iterator[bytes]:
    """Yields what is due, at most once a millisecond."""
    began, sent = time.monotonic(), 0
    while sent < len(frames):
        time.sleep(max(0.001, began + sent / rate - time.monotonic()))
        due = int((time.monotonic() - began) * rate) + 1
        yield b"".join(frames[sent:due])
        sent = due


def page(node: Server, path: str) -> str:
    """Empty before the node answers."""
    with contextlib.closing(http.client.HTTPConnection(str(node.http), timeout=START_SECONDS)) as connection:
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        except OSError:
            return ""


def samples(node: Server, metric: str) -> list[float]:
    return [float(value) for value in re.findall(rf"^belfry_{metric}{{.*}} (\S+)$", page(node, "/metrics"), re.M)]


def spread(values: Sequence[float]) -> str:
    return bench_report.cell(bench_report.Spread(statistics.median(values), min(values), max(values)))


class RegionsBench(ComparisonAndMore):
    kind = "regions"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    alone = ALONE

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        self.cleanup = contextlib.ExitStack()
        self.worlds: dict[str, World] = {}

    def versions(self) -> str:
        return (f"{' + '.join(map(str, NODES.values()))} nodes, {ROUND_TRIP_MS} ms round trip; "
                f"belfryd {server_version('belfry', self.options.bin)}, "
                f"nats-server {server_version('nats', self.options.bin)}")

    def go(self) -> None:
        with self.cleanup:
            for system, words, is_ready in (("belfry", self.belfry_words, self.belfry_is_ready),
                                            ("nats", self.nats_words, self.nats_is_ready)):
                world = self.worlds[system] = self.start_world(system, words)
                with world.network.entered():
                    self.servers.await_all(LABELS[system], functools.partial(is_ready, world))
            super().go()

    def start(self) -> dict[str, Any]:
        return self.worlds

    def start_world(self, system: str, words: Callable[[str, dict[str, regions_net.Host]], list[object]]) -> World:
        network = self.cleanup.enter_context(regions_net.Network(self.folder / system, list(NODES), ROUND_TRIP_MS))
        hosts = {f"{region}-{index + 1}": network.add_host(region)
                 for region, count in NODES.items() for index in range(count)}
        world = World(network, {region: [] for region in NODES})
        for name, host in hosts.items():
            node: Any = Server(system, self.servers.start(f"{system}-{name}", host.command(*words(name, hosts))), 0, "")
            self.cleanup.callback(self.servers.kill, node)
            node.address, node.http = host.endpoint(CLIENTS), host.endpoint(HTTP)
            world.nodes[host.region].append(node)
        return world

    def belfry_words(self, name: str, hosts: dict[str, regions_net.Host]) -> list[object]:
        configuration = self.folder / f"belfry-{name}.toml"
        configuration.write_text(bench_copies.TOPICS)
        storage = {each: host for each, host in hosts.items() if host.region == HOME}
        settings = (f"node.id={name}", f"node.region={hosts[name].region}", f"listen.grpc=[::]:{CLIENTS}",
                    f"listen.peer=[::]:{PEERS}", f"listen.http=[::]:{HTTP}", f"cluster.nodes={','.join(storage)}",
                    f"cluster.seeds={','.join(host.endpoint(PEERS) for host in storage.values())}",
                    "security.insecure=true")
        return [self.options.bin / "belfryd", "--config", configuration, *(f"--set={each}" for each in settings)]

    @staticmethod
    def belfry_is_ready(world: World) -> bool:
        return all(sum(samples(node, "cluster_link_up")) == sum(NODES.values()) - 1
                   and sum(samples(node, "copies_leads")) == 16 and not any(samples(node, "copies_missing"))
                   for nodes in world.nodes.values() for node in nodes)

    def nats_words(self, name: str, hosts: dict[str, regions_net.Host]) -> list[object]:
        def urls(region: str, port: int) -> str:
            return json.dumps([f"nats://{host.endpoint(port)}" for host in hosts.values() if host.region == region])

        region = hosts[name].region
        text = NATS_NODE.format(
            name=name, region=region, clients=CLIENTS, http=HTTP, gateway=GATEWAYS,
            advertise=hosts[name].endpoint(GATEWAYS),
            gateways=", ".join(f"{{ name: {each}, urls: {urls(each, GATEWAYS)} }}" for each in NODES))
        if NODES[region] > 1:
            text += NATS_CLUSTER.format(region=region, peers=PEERS, routes=urls(region, PEERS))
        # Gateways need a system account.
        text += 'accounts { SYS {} }\nsystem_account: SYS\n'
        if region == HOME:
            text += 'jetstream { store_dir: "." }\n'
        configuration = self.folder / f"nats-{name}.conf"
        configuration.write_text(text)
        return [find("nats-server"), "--config", configuration]

    @staticmethod
    def nats_is_ready(world: World) -> bool:
        def ask(node: Server, path: str) -> Any:
            return json.loads(page(node, path) or "{}")
        return all(len(ask(node, "/gatewayz").get("outbound_gateways", ())) == len(NODES) - 1
                   and nats_neighbours(ask(node, "/routez")) == len(nodes) - 1
                   and (region != HOME or ask(node, "/jsz").get("meta_cluster", {}).get("leader"))
                   for region, nodes in world.nodes.items() for node in nodes)

    def load(self, system: str, region: str, seconds: float, *words: object) -> Result:
        """The load reaches the nodes of every region without delay."""
        world = self.worlds[system]
        pids = [f"--server-pid={node.pid}" for nodes in world.nodes.values() for node in nodes]
        with world.network.entered():
            found: Result = answer_of(
                f"load-{system}", [self.options.bin / "belfry_peer_bench", system, "--server",
                                   world.nodes[region][0].address, *pids, *words],
                self.folder, seconds + RUN_PATIENCE_SECONDS, f"the load on {LABELS[system]}")
        self.servers.check()
        return found

    def deliver(self, system: str, rate: int | None, seconds: float) -> Result:
        far = self.worlds[system].nodes[FAR]
        # The warm-up is for TCP's slow start.
        return self.load(system, HOME, seconds, *(f"--listen={node.address}" for node in far), "--subscribers",
                         len(far), "--rate", rate, "--seconds", seconds, "--warmup", 2)

    def run(self, system: str, scenario: Scenario) -> Result:
        return self.deliver(system, scenario.rate, self.options.seconds)

    def rounds(self, name: str, measure: Callable[[str], Result]) -> dict[str, list[Result]]:
        results: dict[str, list[Result]] = {system: [] for system in LABELS}
        for turn in range(1, self.options.rounds + 1):
            for system in LABELS:
                result = measure(system)
                results[system].append(result)
                self.out({"type": name, "round": turn, "system": system, **result})
                if flaws := bench_report.flaws_text(result):
                    raise Trouble(f"{name} with {LABELS[system]}: {flaws}")
        return results

    def belfry_pipes(self, stack: contextlib.ExitStack, world: World) -> tuple[Callable[[Any], object], list[Any]]:
        """How to publish, and a file for each distant node with a line for each event."""
        def start(*words: object, **pipes: Any) -> Any:
            process = stack.enter_context(subprocess.Popen(
                list(map(str, [self.options.bin / "belfry", *words])), stderr=subprocess.DEVNULL, bufsize=-1,
                preexec_fn=end_with_parent, **pipes))
            stack.callback(process.kill)
            return process

        def publish(lines: Any) -> None:
            publisher.stdin.write(lines)
            publisher.stdin.flush()

        readers = [start("sub", EVENT_TOPIC, "--server", node.address, stdout=subprocess.PIPE).stdout
                   for node in world.nodes[FAR]]
        publisher = start("pub", EVENT_TOPIC, "--lines", "--server", world.nodes[HOME][0].address,
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        return publish, readers

    @staticmethod
    def nats_pipes(stack: contextlib.ExitStack, world: World) -> tuple[Callable[[Any], object], list[Any]]:
        def connect(node: Server, greeting: str) -> socket.socket:
            address = node.address.rpartition(":")[0].strip("[]")
            connection = stack.enter_context(socket.create_connection((address, CLIENTS)))
            stack.callback(connection.shutdown, socket.SHUT_RDWR)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sendall(f'CONNECT {{"verbose":false}}\r\n{greeting}'.encode())
            return connection
        return (connect(world.nodes[HOME][0], "").sendall,
                [connect(node, f"SUB {EVENT_TOPIC} 1\r\n").makefile("rb") for node in world.nodes[FAR]])

    def send_events(self, system: str, rate: int) -> Result:
        """Counts whole Ethernet frames in both directions, with all that the nodes say to each other anyway."""
        world = self.worlds[system]
        events = chat_events(max(1, int(rate * self.options.seconds)))

        def frame(payload: bytes) -> bytes:
            if system == "nats":
                return b"PUB %s %d\r\n%s\r\n" % (EVENT_TOPIC.encode(), len(payload), payload)
            return payload + b"\n"

        def wire_bytes() -> int:
            return world.network.bytes_sent(HOME, FAR) + world.network.bytes_sent(FAR, HOME)

        def read(index: int, lines: Iterable[bytes]) -> None:
            for line in lines:
                if b"probe" in line:
                    probed.add(index)
                delivered[index] += b"message.created" in line

        def all_are_subscribed() -> bool:
            """NATS does not confirm that a subscription is known in other regions."""
            publish(frame(b"probe"))
            return len(probed) == len(readers)

        with world.network.entered(), concurrent.futures.ThreadPoolExecutor(NODES[FAR]) as pool, \
                contextlib.ExitStack() as stack:
            publish, readers = (self.nats_pipes if system == "nats" else self.belfry_pipes)(stack, world)
            probed: set[int] = set()
            delivered = [0] * len(readers)
            for index, lines in enumerate(readers):
                pool.submit(read, index, lines)
            self.servers.await_all("the subscribers", all_are_subscribed)
            before = wire_bytes()
            for frames in paced(list(map(frame, events)), rate):
                publish(frames)
            self.servers.await_all("the last event", lambda: min(delivered) >= len(events))
            sent = wire_bytes() - before
        return {"rate": rate, "events": len(events), "wire_bytes": sent,
                "plain_bytes": sum(len(EVENT_TOPIC) + len(event) for event in events)}

    def read_history(self, system: str) -> Result:
        """Random payloads, which do not compress."""
        messages = max(1, int(self.options.seconds * HISTORY_MESSAGES_PER_SECOND))
        topic = f"bench{'-' if system == 'nats' else '.three.'}{uuid.uuid4().hex}"
        words = ["--replay", "--topic", topic, "--messages", messages, "--size", HISTORY_PAYLOAD_BYTES, "--replicas", 3]
        stored = self.load(system, HOME, 0, *words, "--readers", 0)
        return stored if bench_report.flaws(stored) else self.load(system, FAR, 0, *words, "--only-read")

    def history(self) -> list[str]:
        lines = [f"history: {ALONE['history']}, MB/s"]
        for system, results in self.rounds("history", self.read_history).items():
            rates = [result["read_per_s"] * HISTORY_PAYLOAD_BYTES / 1e6 for result in results]
            lines.append(f"  {LABELS[system]}: {spread(rates)}")
        return lines

    def loss(self) -> list[str]:
        lines = [f"loss: {ALONE['loss']} of {self.options.loss_seconds:g} s"]
        for system, world in self.worlds.items():
            world.network.shape(ROUND_TRIP_MS, loss_percent=LOSS_PERCENT)
            with self.leader_changes(world) if system == "belfry" else contextlib.nullcontext() as changes:
                result = self.deliver(system, 200, self.options.loss_seconds)
            world.network.shape(ROUND_TRIP_MS)
            if changes is not None:
                result["leader_changes"] = changes.result()
            self.out({"type": "loss", "system": system, **result})
            lines.append(f"  {LABELS[system]}: {result['delivered']} of {result['expected']} delivered, "
                         f"p50 {result['p50_us'] / 1000:.0f} ms, p99 {result['p99_us'] / 1000:.0f} ms"
                         + (f", {result['gaps']} gaps, {changes.result()} changes of leaders" if changes else ""))
        return lines

    @contextlib.contextmanager
    def leader_changes(self, world: World) -> Iterator["concurrent.futures.Future[int]"]:
        """Counts how often the numbers of shards that the storage nodes lead have changed meanwhile."""
        ended = threading.Event()

        def watch() -> int:
            with world.network.entered():
                seen = [samples(world.nodes[HOME][0], "copies_leads")]
                while not ended.wait(0.2):
                    if (leads := samples(world.nodes[HOME][0], "copies_leads")) != seen[-1]:
                        seen.append(leads)
            return len(seen) - 1

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            try:
                yield pool.submit(watch)
            finally:
                ended.set()

    def traffic(self) -> list[str]:
        lines = [f"traffic: {ALONE['traffic']}, as a multiple of one plain copy"]
        for rate in EVENT_RATES:
            found = self.rounds("traffic", functools.partial(self.send_events, rate=rate))
            lines.append(f"  {rate:,} events/s: " + ", ".join(
                f"{LABELS[system]} {spread([each['wire_bytes'] / each['plain_bytes'] for each in results])}"
                for system, results in found.items()))
        return lines


def main(arguments: Sequence[str]) -> int:
    return compare(RegionsBench, parse_options(arguments))
