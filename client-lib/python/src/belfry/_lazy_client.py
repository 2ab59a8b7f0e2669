# SPDX-License-Identifier: Apache-2.0
"""A client that connects when it is first needed. Callers share an attempt; after a failure, the next tries again."""
import asyncio

from ._client import Client, open_client
from ._errors import closed_error
from ._options import Options
from ._tasks import may_go_unawaited


class LazyClient:
    def __init__(self, options: Options, keeps_trying: bool) -> None:
        """`keeps_trying`: `get` does not wait for the first session, and the client never gives up on it."""
        self.client: Client | None = None
        self._options, self._keeps_trying = options, keeps_trying
        self._opening: asyncio.Task[None] | None = None
        self._closed = False

    async def get(self) -> Client:
        if self.client is None and not self._closed and self._keeps_trying:
            self.client = Client(self._options)
            self.client._connection.attempt_now()
        if self.client is None and not self._closed:
            opening = self._opening = self._opening or may_go_unawaited(asyncio.create_task(self._open()))
            await asyncio.wait([opening])
            if not opening.cancelled():
                opening.result()
        if self.client is None:
            raise closed_error()
        return self.client

    async def close(self, timeout: float = 5, hand_over: bool = False) -> None:
        self._closed = True
        if self._opening is not None:
            self._opening.cancel()
            await asyncio.wait([self._opening])
        if self.client is not None:
            await self.client.close(timeout=timeout, hand_over=hand_over)

    async def _open(self) -> None:
        try:
            self.client = await open_client(self._options)
        finally:
            self._opening = None
