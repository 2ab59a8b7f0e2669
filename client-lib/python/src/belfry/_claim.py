# SPDX-License-Identifier: Apache-2.0
"""One call of join, acquire or try_acquire. Its HeldKey decides, and reports here.

    waiting -> held -> ended          waiting -> ended
"""
import asyncio
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Literal

from ._arguments import Duration, Key, Payload, check_callbacks, check_key, check_topic, encode_payload, milliseconds_of
from ._client_topics import address_of
from ._context import isolated
from ._errors import BelfryError, InvalidOption, timed_out
from ._serving import RequestHandler
from ._tasks import fail, settle

if TYPE_CHECKING:
    from ._held_key import HeldKey

_DATA_BYTES_MAX = 16 << 10
# The share of leave_after for which a lease survives without contact to its topic's leader.
_LEASE_MARGIN = 0.75


class Claim:
    def __init__(self, kind: Literal["member", "lease"], topic: str, key: Key, data: Payload, leave_after: Duration,
                 on_request: RequestHandler | None, on_end: Callable[[BelfryError], object] | None = None,
                 waits: bool = True) -> None:
        """`waits`: for a lease that is taken."""
        check_topic(topic)
        check_callbacks(on_request=on_request, on_end=on_end)
        self.kind, self.topic, self.key, self.data = kind, topic, check_key(key), _check_data(data)
        self.name = f"the {kind} {self.key} of {topic}"
        self.leave_after_ms = milliseconds_of("leave_after", leave_after)
        if not 1000 <= self.leave_after_ms <= 3_600_000:
            raise InvalidOption(f"leave_after: must be 1 s to 1 h, not {self.leave_after_ms / 1000:g} s")
        self.on_request = isolated(on_request)
        if on_request is not None:
            address_of(topic, self.key)
        self.state: Literal["waiting", "held", "ended"] = "waiting"
        self.number = 0
        self.since = 0
        """The first version of the key that includes this claim."""
        self.owner: HeldKey
        loop = asyncio.get_running_loop()
        self.result: asyncio.Future[bool] = loop.create_future()
        """False: the lease is taken."""
        self.ended: asyncio.Future[BelfryError] = loop.create_future()
        self.removed: asyncio.Future[None] = loop.create_future()
        """The release is stored, or its first attempt has failed."""
        self.on_lost: Callable[[], None] | None = None
        """Called when it ends by anything but `release`."""
        self.block_left: asyncio.Future[None] | None = None
        """Of an `async with` block that the end of the lease has interrupted."""
        self._on_end, self._waits = isolated(on_end), waits
        self._updates: list[tuple[int, asyncio.Future[None]]] = []

    def is_in_touch(self, now: float) -> bool:
        """Otherwise the broker may soon grant the lease to another client."""
        away = now - self.owner.connection.contact.danger_from(self.topic)
        return away < self.leave_after_ms / 1000 * _LEASE_MARGIN

    # ---- for the application

    async def wait(self, timeout: float) -> bool:
        verb = "acquired" if self.kind == "lease" else "stored"
        timer = asyncio.get_running_loop().call_later(min(timeout, 1e9), lambda: fail(self.result, timed_out(
            f"{self.name} was not {verb} within {timeout:g} s", self.owner.obstacle(self))))
        try:
            is_granted = await self.result
            if is_granted and self.kind == "lease":
                # Other tasks have run since the grant.
                self.owner.check_contact(time.monotonic())
                if self.ended.done():
                    raise self.ended.result()
            return is_granted
        except BaseException:
            self.release()
            raise
        finally:
            timer.cancel()

    async def update(self, data: Payload) -> None:
        if self.ended.done():
            raise self.ended.result()
        self.data = _check_data(data)
        stored = asyncio.get_running_loop().create_future()
        self._updates.append((self.owner.update(self), stored))
        await stored

    def release(self) -> None:
        self.on_lost = None
        self.end(BelfryError("CLIENT_CLOSED", f"{self.name} {'was released' if self.kind == 'lease' else 'has left'}"))

    # ---- for the key

    def on_held(self, number: int) -> None:
        if self.state == "waiting":
            self.state, self.number = "held", number
            settle(self.result, True)

    def on_stored(self, version: int) -> None:
        while self._updates and self._updates[0][0] <= version:
            settle(self._updates.pop(0)[1], None)

    def on_taken(self) -> None:
        """Somebody else has the lease."""
        if not self._waits and self.state == "waiting":
            settle(self.result, False)
            self.release()

    def refuse(self, why: BelfryError) -> None:
        """Ends the claim against the application's will."""
        was_held = self.state == "held"
        if was_held and self.kind == "lease":
            return self.lose(str(why), why)
        self.end(why)
        notices = self.owner.connection.notices
        if was_held and self._on_end is not None:
            notices.call("on_end", self._on_end, why)
        elif was_held:
            notices.report(BelfryError(why.code, f"{self.name} has ended: {why}", cause=why))

    def lose(self, why: str, cause: BelfryError | None = None) -> None:
        self.end(BelfryError("LEASE_LOST", f"{self.name} was lost: {why}", retryable=True, advise=True, cause=cause))

    def end(self, why: BelfryError) -> None:
        if self.state == "ended":
            return
        self.state = "ended"
        self.ended.set_result(why)
        fail(self.result, why)
        while self._updates:
            fail(self._updates.pop()[1], why)
        if self.on_lost is not None:
            self.on_lost()
        self.owner.remove(self)


def _check_data(data: Payload) -> bytes:
    encoded = encode_payload(data)
    if len(encoded) > _DATA_BYTES_MAX:
        raise BelfryError("PAYLOAD_TOO_LARGE",
                          f"the data of a member or lease must be at most 16 KiB, not {len(encoded)} bytes")
    return encoded or b"{}"  # An empty message would be a release.
