# SPDX-License-Identifier: Apache-2.0
"""Connections for plain calls. A session can be resumed only if it is alone on its connection."""
import asyncio

from ._connection import CONNECT_TIMEOUT, Connection
from ._errors import BelfryError
from ._http2 import Http2Connection
from ._tasks import Timers, is_done_within

# In seconds: how long a connection without calls is kept.
_IDLE = 10


class Pool:
    def __init__(self, connection: Connection) -> None:
        self.closed: BelfryError | None = None
        self._connection = connection
        self._open: list[Http2Connection] = []
        self._dialing: dict[str, asyncio.Task[BelfryError | None]] = {}
        self._timers = Timers()

    async def acquire(self, address: str) -> Http2Connection:
        """A connection with room for a call, which the caller makes at once."""
        while self.closed is None:
            for http in self._open:
                if http.address == address and http.usable and len(http.calls) < http.calls_max:
                    return http
            if address not in self._dialing:
                self._dialing[address] = self._connection.tasks.spawn(self._dial(address))
            dialing = self._dialing[address]
            if not await is_done_within(CONNECT_TIMEOUT, dialing):
                dialing.cancel()
            if self.closed is None and (not dialing.done() or dialing.cancelled()):
                raise BelfryError("CONNECTION_LOST", f"{address} is not responding", retryable=True, advise=True)
            if self.closed is None and (error := dialing.result()):
                raise error
        raise self.closed

    def release(self, http: Http2Connection) -> None:
        """After a call. A connection that is not `usable` ends with its last call."""
        if not http.calls and http in self._open:
            self._timers.set(http, _IDLE if http.usable else 0, lambda: None if http.calls else self._drop(http))

    def close(self, error: BelfryError) -> None:
        self.closed = error
        for dialing in self._dialing.values():
            dialing.cancel()
        for http in list(self._open):
            self._drop(http)
        self._timers.clear_all()

    async def _dial(self, address: str) -> BelfryError | None:
        try:
            http = await self._connection.dialer.dial(address)
        except BelfryError as error:
            return error
        finally:
            del self._dialing[address]
        self._open.append(http)
        self.release(http)
        return http.error

    def _drop(self, http: Http2Connection) -> None:
        self._open.remove(http)
        http.abort(self.closed or BelfryError("CONNECTION_LOST", "the connection was idle", retryable=True))
