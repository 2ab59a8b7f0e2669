# SPDX-License-Identifier: Apache-2.0
"""The faults of `./dev bench soak`, and which incidents of its load they explain."""
import collections
import os
import shutil
import signal
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import bench_report
from bench_servers import Server, Servers

# Gaps and failures can follow a fault by the dead time of a link and the timeouts of the load.
AFTERMATH_SECONDS = 45

# Of the load: `second`, `kind`, `where`, `cause` and `count`.
Incident = dict[str, Any]


def start_again(servers: Servers, node: Server) -> Server:
    started: Server = servers.belfry_again(node)
    return started


def kill(servers: Servers, node: Server, seconds: float) -> Server:
    servers.kill(node)
    time.sleep(seconds)
    return start_again(servers, node)


def lose_disk(servers: Servers, node: Server, seconds: float) -> Server:
    servers.kill(node)
    shutil.rmtree(servers.folder / node.system)
    time.sleep(seconds)
    return start_again(servers, node)


def restart(servers: Servers, node: Server, _: float) -> Server:
    servers.stop(node)
    return start_again(servers, node)


def freeze(_: Servers, node: Server, seconds: float) -> Server:
    os.kill(node.pid, signal.SIGSTOP)
    try:
        time.sleep(seconds)
    finally:
        os.kill(node.pid, signal.SIGCONT)
    return node


class Fault(NamedTuple):
    about: str
    inject: Callable[[Servers, Server, float], Server]
    node: int
    seconds: float


# Node 0 is never restarted, so that a restart cannot hide its growth.
FAULTS = (
    Fault("killed", kill, 1, 5),
    Fault("frozen briefly", freeze, 0, 3),
    Fault("restarted", restart, 2, 0),
    Fault("frozen", freeze, 1, 30),
    Fault("killed", kill, 2, 5),
    Fault("frozen", freeze, 0, 30),
    Fault("restarted", restart, 1, 0),
    Fault("disk lost", lose_disk, 2, 5),
)

# The gaps that a fault explains, by reader and cause. Readers of replicated topics lose messages only to retention.
GAP_REASONS = {
    ("live reader", "reconnect"): "its node went away",
    ("live reader", "peer-link"): "a publisher's node went away",
    **{(reader, "retention"): "the outage was longer than retain_age"
       for reader in ("reader", "group", "room", "room group")},
}


class Outage(NamedTuple):
    """A fault that was injected, in seconds of the wall clock."""
    about: str
    begin: float
    end: float


def inject(turn: int, servers: Servers, nodes: list[Server], seconds_max: float) -> Outage:
    """Returns when the node runs again."""
    fault = FAULTS[turn % len(FAULTS)]
    begin = time.time()
    nodes[fault.node] = fault.inject(servers, nodes[fault.node], min(fault.seconds, seconds_max))
    return Outage(f"n{fault.node} {fault.about}", begin, time.time())


def reason_for(incident: Incident, outages: Sequence[Outage]) -> str | None:
    """None if no fault explains the incident."""
    if not any(int(each.begin) <= incident["second"] <= each.end + AFTERMATH_SECONDS for each in outages):
        return None
    if incident["kind"] == "failure":
        return "during a fault"
    return GAP_REASONS.get((incident["where"], incident["cause"])) if incident["kind"] == "gap" else None


def table(incidents: Sequence[Incident]) -> bench_report.Table:
    """Of incidents with their `reason`."""
    counts: collections.Counter[tuple[str, ...]] = collections.Counter()
    for each in incidents:
        counts[each["kind"], each["where"], str(each["cause"]), each["reason"] or "UNEXPLAINED"] += each["count"]
    return (["incident", "where", "cause", "explanation", "count"],
            [[*key, f"{count:,}"] for key, count in sorted(counts.items())])
