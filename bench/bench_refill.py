# SPDX-License-Identifier: Apache-2.0
"""A node restarts with an empty disk: the time to restore its replicas, compared with a plain copy of the same files
over loopback, and the latency of live messages between the other two nodes meanwhile."""
import os
import shutil
import socket
import statistics
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from bench_copies import TOPICS, whole
from programs import answer_of

PAYLOAD_BYTES = 4096
# Enough for every shard to have some.
TOPIC_COUNT = 64
LIVE_RATE = 2_000
LIVE_SECONDS = 2
CHUNK_BYTES = 1 << 20


def start(bench: Any, name: str, seed: str) -> Any:
    words = ["--config", bench.folder / "topics.toml", "--set", "cluster.nodes=n0,n1,n2", "--set", f"node.id={name}",
             "--set", "listen.peer=127.0.0.1:0", "--set", f"node.data_dir={bench.folder / name}",
             "--set", f"cluster.copy_rate={bench.options.copy_rate}"]
    return bench.servers.belfry(name, bench.options.bin, words + (["--set", f"cluster.seeds={seed}"] if seed else []))


def fill(bench: Any, node: Any) -> None:
    messages = int(bench.options.gib * (1 << 30) / PAYLOAD_BYTES / TOPIC_COUNT)
    for number in range(TOPIC_COUNT):
        answer_of("fill", [bench.options.bin / "belfry_peer_bench", "belfry", "--server", node.address, "--replay",
                           "--size", PAYLOAD_BYTES, "--publishers", 4, "--window", 1024, "--readers", 0, "--topic",
                           f"bench.three.{number}", "--messages", messages], bench.folder, 600, "the initial load")


def live_p99(bench: Any, nodes: list[Any]) -> float:
    """Of live messages from one node to the other, in µs."""
    found = bench.load("belfry", nodes, nodes[1:2], "--subscribers", 1, "--rate", LIVE_RATE, "--seconds", LIVE_SECONDS,
                       "--warmup", 0.5)
    return float(found["p99_us"])


def plain_copy(files: list[Path], folder: Path) -> float:
    """Seconds until they are on the disk once more, by way of one connection."""
    listener = socket.create_server(("127.0.0.1", 0))
    sizes = [file.stat().st_size for file in files]

    def send() -> None:
        with socket.create_connection(listener.getsockname()) as out:
            for file in files:
                with file.open("rb") as source:
                    out.sendfile(source)

    folder.mkdir()
    began = time.monotonic()
    sender = threading.Thread(target=send)
    sender.start()
    incoming, _ = listener.accept()
    buffer = memoryview(bytearray(CHUNK_BYTES))
    with incoming, listener:
        for number, size in enumerate(sizes):
            with (folder / str(number)).open("wb") as target:
                left = size
                while left:
                    got = incoming.recv_into(buffer[:min(left, CHUNK_BYTES)])
                    target.write(buffer[:got])
                    left -= got
                target.flush()
                os.fsync(target.fileno())
    sender.join()
    return time.monotonic() - began


def beside(work: Callable[[], float], look: Callable[[], float]) -> tuple[float, float]:
    """What `work` returns, and the median of what was seen while it went on."""
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(work)
        seen = [look()]
        while not result.done():
            seen.append(look())
    # The last one may have gone on afterwards.
    return result.result(), statistics.median(seen[:-1] or seen)


def measure(bench: Any) -> list[str]:
    """`bench`: the ClusterBench. Lines for people."""
    (bench.folder / "topics.toml").write_text(TOPICS)
    first = start(bench, "n0", "")
    nodes = [first, start(bench, "n1", first.peer), start(bench, "n2", first.peer)]
    bench.servers.await_all("the replicas", lambda: whole(first))
    fill(bench, first)
    before = statistics.median(live_p99(bench, nodes[:2]) for _ in range(3))

    bench.servers.kill(nodes[2])
    shutil.rmtree(bench.folder / "n2")
    back = start(bench, "n2", first.peer)
    began = time.monotonic()

    def wait() -> float:
        # At first the others still show the old disk.
        while not whole(first) or time.monotonic() - began < 1:
            time.sleep(0.05)
        return time.monotonic() - began
    seconds, during = beside(wait, lambda: live_p99(bench, nodes[:2]))
    bench.servers.kill(back)
    files = [file for file in (bench.folder / "n2" / "replicas").rglob("*") if file.is_file()]
    size = sum(file.stat().st_size for file in files)
    plain, beside_plain = beside(lambda: plain_copy(files, bench.folder / "plain"), lambda: live_p99(bench, nodes[:2]))
    for node in nodes[:2]:
        bench.servers.kill(node)

    bench.out({"type": "refill", "bytes": size, "seconds": seconds, "plain_seconds": plain, "live_p99_us": before,
               "live_p99_us_meanwhile": during, "live_p99_us_beside_plain_copy": beside_plain})
    limit = "" if bench.options.copy_rate == "0B" else f", with cluster.copy_rate = {bench.options.copy_rate}"
    return [f"refill: a node with an empty disk receives {size / (1 << 30):.1f} GiB of replicas in {seconds:.1f} s "
            f"({size / seconds / 1e6:.0f} MB/s)",
            f"  a plain copy of the files over loopback takes {plain:.1f} s; "
            f"Belfry is {plain / seconds:.2f} × as fast{limit}",
            f"  live messages between the other nodes, p99: {before:.0f} µs before, {during:.0f} µs meanwhile "
            f"({during / before:.2f} ×), {beside_plain:.0f} µs during the plain copy"]
