# SPDX-License-Identifier: Apache-2.0
"""Measures the HTTP listener: POSTs compared with nginx, which returns an empty response, and event streams compared
with gRPC sessions on the same node. Runs on this machine, on loopback, in alternating rounds."""
import json
from collections.abc import Iterable, Sequence
from typing import Any

import bench_idle
from bench_common import ROOT, add_seconds, bench_parser, number, raise_open_files, read_options
from bench_comparison import Comparison, compare
from bench_report import Results
from bench_scenarios import PAYLOAD_BYTES, Result, Scenario
from bench_servers import find
from programs import answer_of, output_of

PROGRAMS = ("belfryd", "belfry_peer_bench")
RUN_PATIENCE_SECONDS = 300
# Few: a backend has a connection for each of its workers.
POSTING_CONNECTIONS = 16
LABELS = {"http": "HTTP", "grpc": "gRPC", "nginx": "nginx"}
LATENCY = ("deliveries_per_s", "p50_us", "p99_us", "server_cpu_us")

SCENARIOS = {each.name: each for each in (
    Scenario("post", f"POST /publish over {POSTING_CONNECTIONS} connections", 0, None,
             ("publishes_per_s", "p50_us", "p99_us")),
    # Each connection waits for its response before it posts again.
    Scenario("streams-100", "8 → 100 at 1,000 messages/s", 100, 1000, LATENCY, publishers=8),
    Scenario("crowd", "1 → 10,000 (--clients) at 10 messages/s", 10_000, 10, LATENCY),
    Scenario("idle", "idle clients, each subscribed to one topic", 10_000, None,
             ("clients", "idle_server_kib", "idle_server_cpu_us"), idle=True),
)}

NGINX = """daemon off;
worker_processes auto;
pid {folder}/nginx.pid;
error_log {folder}/nginx.log;
events {{ worker_connections 1024; }}
http {{
  access_log off;
  keepalive_requests 1000000000;
  client_body_temp_path {folder};
  server {{
    listen 127.0.0.1:{port};
    location / {{ return 204; }}
  }}
}}
"""


def parse_options(arguments: Sequence[str]) -> Any:
    names = {name: each.about for name, each in SCENARIOS.items()}
    parser = bench_parser("web", __doc__, names, "\nExample:\n  ./dev bench web post --rounds 3", PROGRAMS)
    add_seconds(parser, 5)
    parser.add_argument("--clients", type=number(int, 1, 10_000), default=10_000, metavar="N",
                        help="maximum number of subscribers (%(default)s)")
    return read_options(parser, names, arguments)


class WebBench(Comparison):
    kind = "web"
    scenarios = SCENARIOS
    labels = LABELS
    programs = PROGRAMS
    posts_to: dict[str, str] = {}  # during the scenario "post"

    def start_belfry(self) -> Any:
        return self.servers.belfry("belfry", self.options.bin, [
            "--set", "listen.web=127.0.0.1:0", "--set", "limits.connections=20000", "--set",
            "limits.connections_per_address=20000"])

    def start_nginx(self) -> str:
        configuration = self.folder / "nginx.conf"

        def words(port: int) -> list[object]:
            configuration.write_text(NGINX.format(folder=self.folder, port=port))
            return [find("nginx"), "-c", configuration]
        _, port = self.servers.start_on_free_port("nginx", words, b"GET / HTTP/1.0\r\n\r\n", b"HTTP/1.1 204")
        return f"127.0.0.1:{port}"

    def post(self, address: str) -> Result:
        words = [find("wrk"), "--threads", 1, "--connections", POSTING_CONNECTIONS, "--duration",
                 f"{max(1, round(self.options.seconds))}s", "--script", ROOT / "bench/web/post.lua",
                 f"http://{address}/publish?topic=bench"]
        output = output_of("wrk", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS)
        found: Result = json.loads(output.splitlines()[-1])
        return found

    def listen(self, system: str, scenario: Scenario) -> Result:
        """A broker of its own: what it keeps of earlier clients would hide what these cost."""
        server = self.start_belfry()
        words = [self.options.bin / "belfry_peer_bench", *(["web", "--server", server.web] if system == "http" else
                                                           ["belfry", "--server", server.address])]
        clients = min(scenario.subscribers, self.options.clients)
        if scenario.idle:
            found: Result = bench_idle.measure(server.pid, [*words, "--idle"], clients, self.options.seconds,
                                               self.folder)
        else:
            words += ["--server-pid", server.pid, "--publishers", scenario.publishers, "--subscribers", clients,
                      "--rate", scenario.rate, "--size", PAYLOAD_BYTES, "--seconds", self.options.seconds]
            found = answer_of(f"load-{system}", words, self.folder, self.options.seconds + RUN_PATIENCE_SECONDS,
                              f"{scenario.name} by {LABELS[system]}")
        self.servers.check()
        self.servers.kill(server)
        return found

    def systems_of(self, _: Scenario) -> Iterable[str]:
        return self.posts_to or ("http", "grpc")

    def run(self, system: str, scenario: Scenario) -> Result:
        return self.post(self.posts_to[system]) if self.posts_to else self.listen(system, scenario)

    def measure(self, scenario: Scenario) -> Results:
        posts = scenario.name == "post"
        self.posts_to = {"http": self.start_belfry().web, "nginx": self.start_nginx()} if posts else {}
        return super().measure(scenario)

    def go(self) -> None:
        raise_open_files()
        title = self.title(SCENARIOS)
        self.out({"type": "machine", "command": title})
        measured = [(SCENARIOS[name], self.measure(SCENARIOS[name])) for name in self.options.names]
        if not self.options.json:
            print(f"{title}.\n\n{self.table(measured)}")


def main(arguments: Sequence[str]) -> int:
    return compare(WebBench, parse_options(arguments))
