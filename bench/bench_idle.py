# SPDX-License-Identifier: Apache-2.0
"""What clients cost that are connected and say nothing: processes full of them, and the kernel's figures of these and
of the server. And how many the machine allows: each needs files, threads, memory and a port, as is seen from a few."""
import contextlib
import json
import os
import pathlib
import resource
import time
from collections.abc import Iterable, Sequence

from bench_scenarios import Result
from programs import Program, Trouble

FEW = 50
# What a process takes for its first client is shared by so many.
PROCESS_CLIENTS = 1000
FILES_OF_CLIENT = 4  # at most
# Left for everything else that runs.
SPARE_FILES, SPARE_THREADS, SPARE_PORTS = 200, 1000, 1000
# Of the memory that is free.
MEMORY_SHARE = 0.7


def numbers(path: str) -> list[int]:
    """Those of a file of the kernel; none if it is not there, or says "max"."""
    file = pathlib.Path(path)
    return [int(word) for word in file.read_text().split() if word.isdigit()] if file.exists() else []


def limit(kind: int) -> list[int]:
    """None if there is none."""
    soft, _ = resource.getrlimit(kind)
    return [soft] if soft != resource.RLIM_INFINITY else []


def threads_allowed() -> int:
    """More than there are."""
    running = int(pathlib.Path("/proc/loadavg").read_text().split()[3].partition("/")[2])
    most = [*numbers("/proc/sys/kernel/pid_max"), *numbers("/proc/sys/kernel/threads-max"),
            *numbers("/sys/fs/cgroup/pids.max"), *limit(resource.RLIMIT_NPROC)]
    return min(most) - running - SPARE_THREADS


def memory_free() -> int:
    for line in pathlib.Path("/proc/meminfo").read_text().splitlines():
        if line.startswith("MemAvailable:"):
            return int(line.split()[1]) * 1024
    return 0


def clients_that_fit(wanted: int, few: Result) -> int:
    """`few`: the result of a run with a few of them."""
    def each(*fields: str) -> float:
        return max(1.0, float(sum(few[field] for field in fields) / few["clients"]))
    first, last = numbers("/proc/sys/net/ipv4/ip_local_port_range")
    return max(1, int(min(wanted, threads_allowed() / each("client_threads"), last - first - SPARE_PORTS,
                          memory_free() * MEMORY_SHARE / each("client_bytes", "broker_bytes"),
                          *(files - SPARE_FILES for files in limit(resource.RLIMIT_NOFILE)))))


def resident_bytes(pids: Iterable[int]) -> int:
    return sum(numbers(f"/proc/{pid}/statm")[1] for pid in pids) * resource.getpagesize()


def cpu_seconds(pids: Iterable[int]) -> float:
    """User and system."""
    ticks = 0
    for pid in pids:
        # Its name in parentheses may hold anything; the third field follows.
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def entries(pids: Iterable[int], kind: str) -> int:
    return sum(len(os.listdir(f"/proc/{pid}/{kind}")) for pid in pids)


def connect(name: str, words: Sequence[object], logs: pathlib.Path, ending: contextlib.ExitStack) -> tuple[int, int]:
    """A process of connected clients: its id, and its memory before them."""
    program = Program(name, words, logs, read=True)
    ending.callback(program.end)
    assert program.process.stdout is not None
    said = program.process.stdout.readline()
    if not said:
        program.process.wait()
        program.check()
        raise Trouble(f"{name} printed nothing")
    return program.process.pid, int(json.loads(said)["bytes_before"])


def measure(server: int, words: Sequence[object], clients: int, seconds: float, logs: pathlib.Path) -> Result:
    """Of so many clients for so long. `server`: its process, which had none before. `words`: what connects them, but
    for their number."""
    together = min([PROCESS_CLIENTS, *(files // FILES_OF_CLIENT for files in limit(resource.RLIMIT_NOFILE))])
    server_before = resident_bytes([server])
    with contextlib.ExitStack() as ending:
        ours = {}
        for first in range(0, clients, together):
            count = min(together, clients - first)
            pid, before = connect(f"idle-{first}", [*words, "--subscribers", count, "--topics", count], logs, ending)
            ours[pid] = before
        time.sleep(min(1.0, seconds / 5))
        start, server_cpu, client_cpu = time.monotonic(), cpu_seconds([server]), cpu_seconds(ours)
        time.sleep(seconds)
        found = {"clients": clients, "seconds": round(time.monotonic() - start, 3),
                 "broker_cpu_s": round(cpu_seconds([server]) - server_cpu, 3),
                 "client_cpu_s": round(cpu_seconds(ours) - client_cpu, 3),
                 "broker_bytes": resident_bytes([server]) - server_before,
                 "client_bytes": resident_bytes(ours) - sum(ours.values()),
                 "client_files": entries(ours, "fd"), "client_threads": entries(ours, "task")}
    return found
