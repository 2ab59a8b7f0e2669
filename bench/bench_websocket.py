# SPDX-License-Identifier: Apache-2.0
"""Compares Belfry's WebSockets (the Pusher protocol) with a minimal ws server, Socket.IO on Redis, and the WebSocket
listener of nats-server: one server of each, on this machine, on loopback, in alternating rounds.
bench/README.md explains the method."""
import functools
import hashlib
import hmac
import json
import pathlib
import resource
import time
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import bench_idle
from bench_common import (ROOT, add_seconds, bench_parser, first_line, number, raise_open_files, read_options,
                          server_version)
from bench_comparison import Comparison, compare
from bench_scenarios import FAST, PAYLOAD_BYTES, Result, Scenario
from bench_servers import NATS_CONFIGURATION, Server, Servers, find, free_port
from bench_web import POSTING_CONNECTIONS, RUN_PATIENCE_SECONDS
from programs import answer_of, output_of

PROGRAMS = ("belfryd",)
LOAD = ROOT / "bench/websocket"
SOCKETS_MAX = 20_000
LABELS = {"belfry": "Belfry", "ws": "ws", "socketio": "Socket.IO", "nats": "NATS"}

SCENARIOS = {each.name: each for each in (
    Scenario("fanout-1000", "1 → 1,000, at full speed", 1000, None, FAST),
    Scenario("rooms", "1 → 200 channels with 5 sockets each, at full speed", 1000, None, FAST, topics=200),
    Scenario("latency", "1 → 10 at 500 events/s", 10, 500, ("p99_us", "p50_us", "server_cpu_us")),
    Scenario("publish", f"signed POSTs over {POSTING_CONNECTIONS} connections", 0, None, ("publishes_per_s", "p99_us")),
    Scenario("idle", "idle sockets, each in its own channel; one round", SOCKETS_MAX, None,
             ("idle_server_kib", "clients"), idle=True),
)}
USUAL = [name for name in SCENARIOS if name != "rooms"]

BELFRY_CONFIGURATION = f"""[listen]
web = "127.0.0.1:0"
[limits]
connections = {2 * SOCKETS_MAX}
connections_per_address = {2 * SOCKETS_MAX}
accept_rate = 100000
"""
# The load answers no PING among its events.
NATS_WEBSOCKET = 'ping_interval: "24h"\nwebsocket {{ listen: "127.0.0.1:{port}", no_tls: true }}\n'


def app_configuration(folder: pathlib.Path) -> str:
    """Writes the app's secret into the folder, and returns its table of belfry.toml."""
    secret = folder / "app.secret"
    secret.touch(0o600)
    secret.write_text(app()["secret"])
    return '[[pusher]]\nid = "{id}"\nkey = "{key}"\nsecret_file = "{file}"\n'.format(file=secret, **app())


class Gateway(NamedTuple):
    """A system that holds sockets. `servers`: its processes, of which the first has the sockets."""
    socket_port: int
    publish_port: int
    servers: list[Server]


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("websocket", __doc__, names, "\nExample:\n  ./dev bench websocket idle --clients 20000",
                          PROGRAMS, f"only these scenarios ({', '.join(USUAL)})")
    parser.set_defaults(rounds=3)
    add_seconds(parser, 2, ", after a warm-up")
    parser.add_argument("--clients", type=number(int, 5, SOCKETS_MAX), default=10_000, metavar="N",
                        help="maximum number of sockets (%(default)s); fewer if the limit on open files requires it")
    return read_options(parser, names, arguments, USUAL)


@functools.cache
def app() -> dict[str, str]:
    found: dict[str, str] = json.loads((LOAD / "app.json").read_text())
    return found


def signed(path: str, body: str) -> str:
    """The path with the query that authorizes a POST of this body for ten minutes."""
    query = (f"auth_key={app()['key']}&auth_timestamp={int(time.time())}&auth_version=1.0"
             f"&body_md5={hashlib.md5(body.encode()).hexdigest()}")
    signature = hmac.new(app()["secret"].encode(), f"POST\n{path}\n{query}".encode(), "sha256").hexdigest()
    return f"{path}?{query}&auth_signature={signature}"


class WebsocketBench(Comparison):
    kind = "websocket"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    packages = (LOAD / "node_modules",)
    each_peer = True

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        raise_open_files()
        # They serve all rounds, so that V8 has compiled the code of the Node.js servers.
        self.gateways: dict[str, Gateway] = {}

    def start_belfry(self) -> Gateway:
        configuration = self.folder / "belfry.toml"
        configuration.write_text(BELFRY_CONFIGURATION + app_configuration(self.folder))
        server = self.servers.belfry("belfry", self.options.bin, ["--config", configuration, "--set", "listen.peer="])
        port = int(server.web.rpartition(":")[2])
        return Gateway(port, port, [server])

    def start_node(self, system: str, *redis: Server) -> Gateway:
        program, port = self.servers.start_on_free_port(
            system, lambda port: [find("node"), LOAD / "server.js", system, port, *(each.address for each in redis)],
            b"GET / HTTP/1.0\r\n\r\n", b"HTTP/1.1 401")
        return Gateway(port, port, [Server(system, program, port, "defaults"), *redis])

    def start_ws(self) -> Gateway:
        return self.start_node("ws")

    def start_socketio(self) -> Gateway:
        return self.start_node("socketio", self.servers.redis())

    def start_nats(self) -> Gateway:
        configuration = self.folder / "nats.conf"
        socket_ports = {}

        def words(port: int) -> list[object]:
            socket_ports[port] = free_port()
            configuration.write_text(NATS_CONFIGURATION.format(port=port)
                                     + NATS_WEBSOCKET.format(port=socket_ports[port]))
            return [find("nats-server"), "--config", configuration]
        program, port = self.servers.start_on_free_port("nats", words, b"", b"INFO")
        return Gateway(socket_ports[port], port, [Server("nats", program, port, "defaults")])

    def stop(self, system: str) -> None:
        for server in self.gateways.pop(system).servers if system in self.gateways else ():
            self.servers.kill(server)

    def publish(self, gateway: Gateway) -> Result:
        body = json.dumps({"name": "news", "channel": "bench", "data": "x" * PAYLOAD_BYTES})
        url = f"http://127.0.0.1:{gateway.publish_port}" + signed(f"/apps/{app()['id']}/events", body)
        for seconds in 1, max(1, round(self.options.seconds)):  # the first warms up
            words = [find("wrk"), "--threads", 1, "--connections", POSTING_CONNECTIONS, "--duration", f"{seconds}s",
                     "--script", LOAD / "publish.lua", url, body]
            output = output_of("wrk", words, self.folder, seconds + RUN_PATIENCE_SECONDS)
        found: Result = json.loads(output.splitlines()[-1])
        return found

    def listen(self, system: str, gateway: Gateway, scenario: Scenario) -> Result:
        words = [find("node"), LOAD / "run.js", system, "--port", gateway.socket_port]
        sockets = min(scenario.subscribers, self.options.clients,
                      resource.getrlimit(resource.RLIMIT_NOFILE)[0] - bench_idle.SPARE_FILES)
        if scenario.idle:
            return bench_idle.measure(gateway.servers[0].pid, [*words, "--idle"], sockets, self.options.seconds,
                                      self.folder)
        channels = max(1, scenario.topics * sockets // scenario.subscribers)
        words += ["--publish-port", gateway.publish_port, "--subscribers", sockets // channels * channels, "--topics",
                  channels, "--rate", scenario.rate or 0, "--size", PAYLOAD_BYTES, "--seconds", self.options.seconds,
                  *(f"--server-pid={server.pid}" for server in gateway.servers)]
        found: Result = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                                  f"{scenario.name} with {LABELS[system]}")
        return found

    def systems_of(self, scenario: Scenario) -> Iterable[str]:
        """NATS has no signed API."""
        return [system for system in LABELS if scenario.subscribers or system != "nats"]

    def rounds_of(self, scenario: Scenario) -> int:
        return 1 if scenario.idle else super().rounds_of(scenario)

    def run(self, system: str, scenario: Scenario) -> Result:
        if scenario.idle:  # what a server keeps of earlier sockets would hide what these cost
            self.stop(system)
        if system not in self.gateways:
            self.gateways[system] = getattr(self, f"start_{system}")()
        gateway = self.gateways[system]
        result = self.listen(system, gateway, scenario) if scenario.subscribers else self.publish(gateway)
        self.servers.check()
        if scenario.idle:
            self.stop(system)
        return result

    def versions(self) -> str:
        libraries = json.loads((LOAD / "package.json").read_text())["dependencies"]
        version = {system: server_version(system, self.options.bin) for system in ("belfry", "redis", "nats")}
        return (f"belfryd {version['belfry']}; ws {libraries['ws']} and Socket.IO {libraries['socket.io']} on Node.js "
                f"{first_line(find('node'), '--version').lstrip('v')}, with redis-server {version['redis']}; "
                f"nats-server {version['nats']}")


def main(arguments: Sequence[str]) -> int:
    return compare(WebsocketBench, parse_options(arguments))
