# SPDX-License-Identifier: Apache-2.0
"""The nodes that a client knows: those that the application has named, and those that the cluster has told of."""
import os
import random
import re
from collections.abc import Iterable

from ._errors import InvalidOption

_DEFAULT_PORT = 7450
# More than a cluster has nodes. Their addresses may change with each restart.
_FORMER_MAX = 16
_PATH_BYTES_MAX = 107


def unix_path(address: str) -> str | None:
    """Of unix:PATH, unix://PATH or an absolute path. "unix:7450" is a port of a host named unix."""
    found = re.fullmatch(r"unix:(?://)?(?![0-9]+$)(.*)|(/.*)", address, re.DOTALL)
    return None if found is None else found[2] or found[1]


def check_address(address: object) -> str:
    """HOST:PORT or unix:PATH of what people write: the port can be left out, and an IPv6 address has brackets or no
    port."""
    text = address.strip() if isinstance(address, str) else ""
    if (path := unix_path(text)) is not None:
        if not 0 < len(os.fsencode(path)) <= _PATH_BYTES_MAX or "\0" in path:
            raise InvalidOption(f"servers: {address!r}: the path of a Unix socket has 1 to {_PATH_BYTES_MAX} bytes")
        return f"unix:{path}"
    found = re.fullmatch(r"(\[[0-9a-fA-F:.%]+\]|[^\s:/@]+)(?::([0-9]{1,5}))?", text)
    if found and 0 < (port := int(found[2] or _DEFAULT_PORT)) < 65536:
        return f"{found[1]}:{port}"
    if re.fullmatch(r"[0-9a-fA-F:]+", text) and text.count(":") > 1:
        return f"[{text}]:{_DEFAULT_PORT}"
    raise InvalidOption(f"servers: {address!r} is not an address; use HOST:PORT, such as 127.0.0.1:{_DEFAULT_PORT}")


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def unique(addresses: Iterable[str]) -> list[str]:
    return [address for address in dict.fromkeys(addresses) if address]


def _shuffled(addresses: list[str]) -> list[str]:
    return random.sample(addresses, len(addresses))


class Endpoints:
    def __init__(self, named: list[str]) -> None:
        self._all = self._named = _shuffled(named)
        self._told: list[str] = []
        # A node tells only of the nodes that it reaches. If it is cut off, these are the ones to move to.
        self._former: list[str] = []
        self._preferred: list[str] = []
        self._turn = -1
        # Nodes of other regions, and the attempts in turn since the last session.
        self._fallbacks: list[str] = []
        self._misses = 0

    def __len__(self) -> int:
        return len(self._all) + len(self._former)

    def next(self) -> str:
        if self._preferred:
            return self._preferred.pop(0)
        place = self._misses % (len(self._all) + len(self._fallbacks))
        self._misses += 1
        if place >= len(self._all):
            return self._fallbacks[place - len(self._all)]
        self._turn += 1
        return self._all[self._turn % len(self._all)]

    def other_than(self, *addresses: str) -> list[str]:
        """The named addresses come last, because they may be other names of the same node."""
        return [each for each in unique(_shuffled(self._told) + self._former + self._named) if each not in addresses]

    def prefer(self, addresses: list[str]) -> None:
        """These are tried next, once."""
        self._preferred = self._allowed(unique(addresses))

    def prefer_same(self, address: str, node_address: str) -> None:
        """The node that was reached at `address`. A name may stand for all nodes, but a Unix socket is one."""
        self.prefer([node_address, address] if unix_path(address) is None else [address])

    def _allowed(self, addresses: list[str]) -> list[str]:
        """Only the application names Unix sockets."""
        return [each for each in addresses if each in self._named or unix_path(each) is None]

    def learn(self, told: list[str], fallbacks: Iterable[str] = ()) -> None:
        """What a node says of its cluster. A node that says nothing takes nothing back."""
        self._misses = 0
        if told := self._allowed(told):
            self._all = unique(self._named + told)
            self._former = [each for each in self._told + self._former if each not in self._all][:_FORMER_MAX]
            self._told = told
            self._fallbacks = _shuffled(self._allowed(list(fallbacks)))
