# SPDX-License-Identifier: Apache-2.0
"""Opens HTTP/2 connections: resolves a name, tries its addresses side by side (RFC 8305), and sets up TLS."""
import asyncio
import functools
import itertools
import socket
import ssl
from typing import Any

from . import _tls
from ._endpoints import split_address, unix_path
from ._http2 import Http2Connection, failure_of
from ._options import Options
from ._threads import Threads

# In seconds: how long an address has before the next is tried, too.
_HEAD_START = 0.25
# An address family, and a socket address.
_Target = tuple[int, Any]


class Dialer:
    def __init__(self, options: Options, threads: Threads) -> None:
        self.turn = 0
        """Which address of a name is first. It advances when a node accepts connections but does not answer."""
        self._options, self._threads = options, threads

    async def dial(self, address: str) -> Http2Connection:
        path = unix_path(address)
        tls = None if path is not None else _tls.context_of(self._options.tls)
        protocol = functools.partial(Http2Connection, address, tls is not None, self._options.gzip)
        loop = asyncio.get_running_loop()
        failures: list[Exception] = []
        try:
            if path is not None:
                return (await loop.create_unix_connection(protocol, path))[1]
            host, port = split_address(address)
            targets = await self._resolve(host, port)
            # The certificate may be for any host that the application has named, because nodes advertise plain
            # addresses.
            others = [split_address(server)[0] for server in self._options.servers if unix_path(server) is None]
            for name in dict.fromkeys([host, *others]):
                try:
                    return (await loop.create_connection(protocol, sock=await _connect_first(targets), ssl=tls,
                                                         server_hostname=name if tls else None))[1]
                except ssl.SSLError as error:
                    if not _tls.is_wrong_name(error):
                        raise
                    failures.append(error)
        except (OSError, ValueError) as error:
            failures.insert(0, error)
        raise failure_of(address, failures[0], tls is not None)

    async def _resolve(self, host: str, port: int) -> list[_Target]:
        """The address families alternate. The loop's own executor takes no work once the main thread has returned."""
        found = (_numeric(host, port) or
                 await self._threads.start(socket.getaddrinfo, host, port, 0, socket.SOCK_STREAM, counts=False))
        families: dict[int, list[_Target]] = {}
        for family, *_, target in found:
            families.setdefault(family, []).append((family, target))
        targets = [each for row in itertools.zip_longest(*families.values()) for each in row if each is not None]
        first = self.turn % max(len(targets), 1)
        return targets[first:] + targets[:first]


def _numeric(host: str, port: int) -> list[_Target]:
    for family in (socket.AF_INET, socket.AF_INET6):
        try:
            socket.inet_pton(family, host)
            return [(family, (host, port))]
        except OSError:
            pass
    return []


async def _connect(family: int, target: Any) -> socket.socket:
    connection = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)  # asyncio then sets TCP_NODELAY.
    try:
        connection.setblocking(False)
        await asyncio.get_running_loop().sock_connect(connection, target)
        return connection
    except BaseException:
        connection.close()
        raise


def _discard(attempt: "asyncio.Task[socket.socket]") -> None:
    if not attempt.cancelled() and attempt.exception() is None:
        attempt.result().close()


async def _connect_first(targets: list[_Target]) -> socket.socket:
    untried, running = targets[::-1], set[asyncio.Task[socket.socket]]()
    failure: BaseException = OSError("the name has no address")
    try:
        while untried or running:
            if untried:
                running.add(asyncio.Task(_connect(*untried.pop())))
            done, _ = await asyncio.wait(running, timeout=_HEAD_START if untried else None,
                                         return_when=asyncio.FIRST_COMPLETED)
            for attempt in done:
                running.remove(attempt)
                if (error := attempt.exception()) is None:
                    return attempt.result()
                failure = error
        raise failure
    finally:
        for attempt in running:
            attempt.cancel()
            attempt.add_done_callback(_discard)
