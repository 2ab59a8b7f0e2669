# SPDX-License-Identifier: Apache-2.0
"""Finds the servers that `./dev bench` compares with as Redis: each version of Redis and Valkey on the PATH."""
import functools
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from programs import START_SECONDS, Trouble

PROGRAMS = ("redis-server", "valkey-server")
# Where some systems install servers, and only root's PATH leads.
SYSTEM_FOLDERS = ("/usr/sbin", "/usr/local/sbin")


class Peer(NamedTuple):
    """`product`: "Redis" or "Valkey"."""
    product: str
    version: str
    program: str

    def numbers(self) -> list[int]:
        return [int(number) for number in self.version.split(".")]

    def described(self) -> dict[str, str]:
        """For the JSON output."""
        return {"product": self.product, "version": self.version}

    def series(self) -> str:
        return f"{self.product} {'.'.join(self.version.split('.')[:2])}"


def identify(program: str) -> Peer:
    """Valkey installs a link named redis-server, so the name of a program does not tell its product."""
    try:
        printed = subprocess.run([program, "--version"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                 timeout=START_SECONDS, check=False).stdout
    except (OSError, subprocess.TimeoutExpired):
        printed = ""
    version = re.search(r"\bv=(\d+(?:\.\d+)+)", printed)
    if version is None:
        raise Trouble(f"{program} --version prints no version; repair it, or remove it from the PATH")
    is_redis = printed.startswith("Redis") and not pathlib.Path(program).resolve().name.startswith("valkey")
    return Peer("Redis" if is_redis else "Valkey", version[1], program)


def installed(folders: Sequence[str]) -> Iterator[Peer]:
    """The first program of each product and version."""
    seen = set()
    for folder in folders:
        for program in filter(None, (shutil.which(name, path=os.path.abspath(folder)) for name in PROGRAMS)):
            peer = identify(program)
            if (peer.product, peer.version) not in seen:
                seen.add((peer.product, peer.version))
                yield peer


def peers_in(folders: Sequence[str]) -> dict[str, Peer]:
    """By their names in the JSON output. The first Redis is "redis", and the first Valkey "valkey". The newest Redis is
    "newer-redis" unless it is the first. Any other has its version in its name, as in "redis-7.0.15"."""
    found = sorted(installed(folders), key=lambda peer: peer.product)
    newest = max((peer for peer in found if peer.product == "Redis"), key=Peer.numbers, default=None)
    peers: dict[str, Peer] = {}
    for peer in found:
        name = peer.product.lower()
        if name in peers:
            name = "newer-redis" if peer == newest else f"{name}-{peer.version}"
        peers[name] = peer
    return peers


@functools.cache
def redis_peers() -> dict[str, Peer]:
    """Benchmarks that run a single Redis take "redis"."""
    for more in ((), SYSTEM_FOLDERS):
        peers = peers_in([*os.get_exec_path(), *more])
        if "redis" in peers:
            return peers
    raise Trouble("redis-server is not installed; run ./dev deps")


def labels_of(peers: dict[str, Peer]) -> dict[str, str]:
    """As in "Redis 7.0", or with the whole version where two have the same series."""
    series = [peer.series() for peer in peers.values()]
    return {name: peer.series() if series.count(peer.series()) == 1 else f"{peer.product} {peer.version}"
            for name, peer in peers.items()}


def with_redis_peers(labels: dict[str, str]) -> dict[str, str]:
    """The labels of systems, with all peers in the place of "redis"."""
    found: dict[str, str] = {}
    for system, label in labels.items():
        found.update(labels_of(redis_peers()) if system == "redis" else {system: label})
    return found


def protocol_of(system: str) -> str:
    """What the load generators call it."""
    return "redis" if system in redis_peers() else system


def peer_versions() -> str:
    return ", ".join(f"{peer.product} {peer.version}" for peer in redis_peers().values())
