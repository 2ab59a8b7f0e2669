# SPDX-License-Identifier: Apache-2.0
"""A call with a single request, whose answers are read no faster than they are asked for."""
import asyncio
from collections import deque

from ._errors import BelfryError, error_of_status
from ._gzip import inflate
from ._http2 import Http2Connection
from ._tasks import settle

# In seconds: how long a node may take for the next answer.
_PATIENCE = 10
# After these another node may continue.
NODE_FAILED = ("CONNECTION_LOST", "TIMEOUT", "SHUTTING_DOWN", "NODE_DRAINED", "NODE_JOINING")


class Reader:
    def __init__(self, http: Http2Connection, method: str, authorization: str | None, request: bytes) -> None:
        # Each with whether it is compressed. Flow control counts bytes as they were sent, so they wait in that form.
        self._frames: deque[tuple[bytes, bool]] = deque()
        self._ended = False
        self._error: BelfryError | None = None
        self._waiter: asyncio.Future[None] | None = None
        self.call = http.call(method, authorization, self)
        self.call.send(request, last=True)

    def on_message(self, data: bytes) -> None:
        self._keep(data, False)

    def on_compressed(self, packed: bytes) -> None:
        self._keep(packed, True)

    def on_writable(self) -> None:
        """The request is all there is to write."""

    def on_end(self, error: BelfryError | None) -> None:
        self._ended, self._error = True, error
        self._wake()

    def error_of(self, status: int, message: str) -> BelfryError:
        return error_of_status(status, message)

    async def next(self) -> bytes | None:
        """None after the last answer."""
        while not self._frames:
            if self._error is not None:
                raise self._error
            if self._ended:
                return None
            self.call.paused = False
            self.call.grant()
            loop = asyncio.get_running_loop()
            self._waiter = loop.create_future()
            timer = loop.call_later(_PATIENCE, self._on_timeout)
            try:
                await self._waiter
            finally:
                timer.cancel()
        data, compressed = self._frames.popleft()
        return inflate(data) if compressed else data

    def _keep(self, data: bytes, compressed: bool) -> None:
        self._frames.append((data, compressed))
        self.call.paused = True
        self._wake()

    def _on_timeout(self) -> None:
        # After a blocked event loop, the answer is read in the same turn as this timer.
        if not self._frames:
            self.call.end(BelfryError("TIMEOUT", "the broker did not respond in time", retryable=True, advise=True))

    def _wake(self) -> None:
        if self._waiter is not None:
            settle(self._waiter, None)
