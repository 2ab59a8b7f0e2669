# SPDX-License-Identifier: Apache-2.0
"""What the application has of an ephemeral key: a member, or a lease."""
import asyncio
import math
import sys
import time
from types import TracebackType

from ._arguments import Payload
from ._claim import Claim
from ._errors import BelfryError
from ._opening import Resource
from ._tasks import is_done_within, settle


class _Hold(Resource):
    def __init__(self, claim: Claim) -> None:
        self.topic = claim.topic
        self.key = claim.key
        self._claim = claim

    async def update(self, data: Payload) -> None:
        """Replaces the data. Returns when it is stored, or later data is."""
        await self._claim.update(data)

    async def _end(self) -> None:
        self._claim.release()
        await is_done_within(math.inf, self._claim.removed)


class Member(_Hold):
    """One join. The member stays in the topic until all its joins, of all clients, have left."""

    @property
    def closed(self) -> bool:
        return self._claim.state == "ended"

    async def leave(self) -> None:
        """Returns when the leave is stored, or the first attempt has failed. The client then keeps trying."""
        await self._end()


class Lease(_Hold):
    """A key that no other client has. If the lease ends during its `async with` block, the block is cancelled and
    raises a BelfryError with the code LEASE_LOST, or CLIENT_CLOSED if the client was closed."""

    def __init__(self, claim: Claim) -> None:
        super().__init__(claim)
        self.fencing_token = claim.number
        """Greater than that of each earlier lease of the topic."""
        self._interrupted: asyncio.Task[object] | None = None

    @property
    def held(self) -> bool:
        """Reads the clock, so it is also right while the event loop is blocked."""
        return self._claim.state == "held" and self._claim.is_in_touch(time.monotonic())

    async def wait_ended(self) -> BelfryError:
        """Returns why the lease has ended."""
        return await asyncio.shield(self._claim.ended)

    async def release(self) -> None:
        """Returns when the release is stored, or the first attempt has failed. The client then keeps trying."""
        await self._end()

    async def __aenter__(self) -> "Lease":
        if self._claim.ended.done():
            raise self._claim.ended.result()
        task = asyncio.current_task()

        def interrupt() -> None:
            # A task that closes the client itself knows what it does.
            if task is not None and task is not asyncio.current_task():
                self._interrupted = task
                self._claim.block_left = task.get_loop().create_future()
                task.cancel()
        self._claim.on_lost = interrupt
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        traceback: TracebackType | None) -> None:
        task, self._interrupted = self._interrupted, None
        claim = self._claim
        if claim.block_left is not None:
            settle(claim.block_left, None)
        if task is None:
            claim.owner.check_contact(time.monotonic())  # The block may have kept the event loop from noticing.
            await self._end()
            if kind is None and claim.ended.result().code == "LEASE_LOST":
                raise claim.ended.result()
            return
        cancelled_by_others = False
        if sys.version_info >= (3, 11):
            cancelled_by_others = task.uncancel() > 0
        if kind is None or kind is asyncio.CancelledError and not cancelled_by_others:
            raise claim.ended.result()
