# SPDX-License-Identifier: Apache-2.0
"""`./dev bench node restart`: what live subscribers see while the three nodes of a cluster are restarted one by one,
each in its system's graceful way."""
import json
import pathlib
import signal
import time
from typing import Any

from bench_common import ROOT
from bench_servers import Server, Servers, answers, ask_redis, find, free_port
from programs import Program, Trouble

LOAD = ROOT / "bench/node/restart.js"
DELIVERIES_PER_SECOND = 10_000
RATE_MAX = 1000
# Longer than the 2 s for which nats.js waits before it dials a node again.
REST_SECONDS = 3
STOP_SECONDS = 90
# Lame duck mode is how a NATS server leaves on purpose.
STOP_SIGNALS = {"belfry": signal.SIGTERM, "ioredis": signal.SIGTERM, "nats.js": signal.SIGUSR2}


def start_cluster(system: str, servers: Servers, binaries: pathlib.Path) -> Any:
    if system != "belfry":
        return servers.redis_cluster() if system == "ioredis" else servers.nats_cluster()
    peers = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    nodes = []
    for number, peer in enumerate(peers):
        settings = (f"node.id=n{number}", f"listen.grpc=127.0.0.1:{free_port()}", f"listen.peer={peer}",
                    f"listen.http=127.0.0.1:{free_port()}", f"cluster.seeds={','.join(peers)}",
                    "limits.connections_per_address=100000")
        words = [word for setting in settings for word in ("--set", setting)]
        nodes.append(servers.belfry(f"restarted-{number}", binaries, words))
    servers.await_all("the Belfry cluster", lambda: all(is_back(system, servers, node) for node in nodes))
    return nodes


def is_back(system: str, servers: Servers, node: Server) -> bool:
    port = int(node.address.rpartition(":")[2])
    if system == "nats.js":
        return bool(answers(port, b"", b"INFO"))
    try:
        if system == "ioredis":
            return "cluster_state:ok" in ask_redis(node, "CLUSTER", "INFO")
        return bool(sum(servers.links(node, "link_up").values()) == 2)
    except OSError:
        return False


def restart(system: str, servers: Servers, node: Server) -> float:
    """Returns how long the node took to stop."""
    began = time.monotonic()
    node.program.process.send_signal(STOP_SIGNALS[system])
    node.program.process.wait(STOP_SECONDS)
    seconds = time.monotonic() - began
    servers.programs.remove(node.program)
    node.program = servers.start(node.program.name, node.program.process.args)
    servers.await_all("the restarted node", lambda: is_back(system, servers, node))
    time.sleep(REST_SECONDS)
    return seconds


def run(system: str, servers: Servers, binaries: pathlib.Path, subscribers: int) -> dict[str, Any]:
    nodes = start_cluster(system, servers, binaries)
    rate = min(RATE_MAX, DELIVERIES_PER_SECOND / subscribers)
    load = Program(f"load-{system}", [find("node"), LOAD, system, subscribers, rate, *(node.address for node in nodes)],
                   servers.folder, read=True)
    try:
        output = load.process.stdout
        if output is None or output.readline() != b"ready\n":
            raise Trouble(f"the load on {system} did not start{load.last_words()}")
        time.sleep(REST_SECONDS)
        stops = [restart(system, servers, node) for node in nodes]
        load.process.terminate()
        said = output.readline()
    finally:
        load.end()
    if not said:
        raise Trouble(f"the load on {system} ended early{load.last_words()}")
    for node in nodes:
        servers.kill(node)
    return {"type": "restart", "system": system, **json.loads(said), "stop_s": max(stops)}


def describe(label: str, result: dict[str, Any]) -> str:
    return (f"  {label}: {result['lost']} of {result['expected']} deliveries lost, {result['gaps']} gaps, "
            f"{result['repeats']} repeats, {result['failed']} publishes failed; longest delay {result['pause_ms']} ms, "
            f"longest stop {result['stop_s']:.1f} s")
