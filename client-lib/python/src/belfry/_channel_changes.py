# SPDX-License-Identifier: Apache-2.0
"""Changes to the groups of another process's channel. That process keeps the memberships, so a change is a request.

If nobody answers, the process is gone or reconnecting, and the sender cannot tell which. So the sender stores the
change and asks once more. A process reads its stored changes after each gap, before it delivers anything to a group."""
import asyncio
import time
from collections.abc import Awaitable, Callable

from ._client import Client
from ._errors import BelfryError
from ._filter import Topic
from ._message import Message
from ._notices import log
from ._outage import wait_for_session
from ._request_error import RequestError
from ._start import After, Start
from ._stored_topics import StoredTopics
from ._tasks import Backoff, is_done_within

# The group, the channel, and whether it is a member.
Change = tuple[str, str, bool]

_STORED = "stored"
# In seconds: for an answer; and for a reconnect, which is longer than a client waits between two attempts.
_ANSWER_PATIENCE, _RECONNECT_PATIENCE = 2, 6
# In seconds: how long deliveries wait for stored changes that cannot be read.
_READ_PATIENCE = 5


class ChangeSender:
    def __init__(self, prefix: str, group_expiry: float) -> None:
        self._prefix = prefix
        self._stored = StoredTopics(f"{prefix}.changes.>", group_expiry)

    async def send(self, client: Client, owner: str, change: Change) -> None:
        await wait_for_session(client)
        if await self._ask(client, owner, change):
            return
        if await self._stored.publish(client, f"{self._prefix}.changes.{owner}", list(change)):
            await self._ask(client, owner, change, stored=True)
            return
        deadline, backoff = time.monotonic() + _RECONNECT_PATIENCE, Backoff(0.05, 0.5)
        while not await self._ask(client, owner, change):
            if time.monotonic() > deadline:
                raise RequestError("NOBODY_THERE", f"the process of {change[1]} is gone or disconnected, and the "
                                   f"change cannot be stored for it: {self._stored.obstacle}", retryable=True)
            await asyncio.sleep(backoff.next())

    async def _ask(self, client: Client, owner: str, change: Change, stored: bool = False) -> bool:
        try:
            await client.request(f"{self._prefix}.process.{owner}.groups", list(change),
                                 headers={_STORED: "yes"} if stored else None, timeout=_ANSWER_PATIENCE)
            return True
        except RequestError as error:
            if error.code not in ("NOBODY_THERE", "TIMEOUT"):
                raise
            return False


class ChangeReceiver:
    def __init__(self, client: Client, topic: str, apply: Callable[[str, str, bool], Awaitable[None]]) -> None:
        self._client, self._topic, self._apply = client, Topic(topic), apply
        self._start: Start = "earliest"
        self._reading: asyncio.Task[None] | None = None
        self._is_due = False
        self._waits_until = 0.0

    @property
    def caught_up(self) -> bool:
        """No stored change is being awaited."""
        return self._reading is None

    def catch_up(self) -> None:
        """The process may have missed a request."""
        self._is_due = True
        if self._reading is None:
            self._waits_until = time.monotonic() + _READ_PATIENCE
            self._reading = self._client._connection.tasks.spawn(self._read_all())

    async def wait(self) -> None:
        if self._reading is not None:
            await is_done_within(self._waits_until - time.monotonic(), self._reading)

    def on_arrival(self, request: Message) -> None:
        """Before the next message. `on_request` begins a turn of the event loop later."""
        if _STORED in request.headers:
            self.catch_up()

    async def on_request(self, request: Message) -> None:
        await self.wait()
        if _STORED not in request.headers:
            await self._apply(*request.json())

    async def _read_all(self) -> None:
        backoff = Backoff(0.05, 5)
        try:
            while self._is_due:
                self._is_due = False
                try:
                    async for message in self._client.fetch(self._topic, start=self._start):
                        await self._apply_stored(message)
                        self._start = After(message.id)
                except BelfryError as error:
                    if error.retryable:
                        self._is_due = True
                        await asyncio.sleep(backoff.next())
                    elif error.code not in ("NO_REPLAY", "CLIENT_CLOSED"):
                        log.warning("the channel layer cannot read changes to its groups: %s", error)
        finally:
            self._reading = None

    async def _apply_stored(self, message: Message) -> None:
        try:
            await self._apply(*message.json())
        except (BelfryError, ValueError, TypeError) as error:
            log.warning("the channel layer cannot apply a change from %s: %s", message.topic, error)
