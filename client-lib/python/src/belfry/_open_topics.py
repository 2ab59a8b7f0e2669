# SPDX-License-Identifier: Apache-2.0
"""The subscriptions and workers that an integration keeps open."""
import asyncio
import math
from collections.abc import Awaitable, Callable

from ._client import Client
from ._errors import BelfryError
from ._outage import wait_for_session
from ._publishes import TIMEOUT
from ._subscription import Subscription
from ._tasks import is_done_within, may_go_unawaited
from ._worker import Worker

Begin = Callable[[], Awaitable[Subscription | Worker]]


class _Open:
    def __init__(self, client: Client, begin: Begin) -> None:
        self._client, self._begin = client, begin
        self.start()

    def start(self) -> None:
        self.task = may_go_unawaited(asyncio.create_task(self._begin_when_welcomed()))

    async def _begin_when_welcomed(self) -> Subscription | Worker:
        """A worker needs the name of its user, which the first session tells."""
        while self._client.state == "connecting":
            await is_done_within(math.inf, self._client._connection.state_change)
        return await self._begin()

    @property
    def result(self) -> Subscription | Worker | None:
        """None until it is confirmed, and after it has ended."""
        task = self.task
        if not task.done() or task.cancelled() or task.exception() is not None or task.result().closed:
            return None
        return task.result()


class OpenTopics:
    """Subscriptions and workers by name. Those that the broker ends, as for a lost permission, are opened again."""

    def __init__(self, on_reopened: Callable[[], object]) -> None:
        self._on_reopened = on_reopened
        self._open: dict[str, _Open] = {}

    def get(self, name: str) -> Subscription | Worker | None:
        """Any thread may call it."""
        opened = self._open.get(name)
        return None if opened is None else opened.result

    async def open(self, client: Client, name: str, begin: Begin) -> None:
        """Once for all callers."""
        if self.get(name) is not None:
            return
        if name not in self._open:
            self._open[name] = _Open(client, begin)
        self._reopen(opened := self._open[name])
        task = opened.task
        await wait_for_session(client)
        if not await is_done_within(TIMEOUT, task):
            raise BelfryError("TIMEOUT", f"the broker has not confirmed {name}", retryable=True, advise=True)
        if not task.cancelled():
            task.result()

    def close(self, name: str) -> None:
        opened = self._open.pop(name, None)
        if opened is not None and not opened.task.cancel():
            if isinstance(result := opened.result, Subscription):
                result._subscriber.end()
            elif result is not None:
                result._begin_stop()

    def reopen_ended(self) -> None:
        for opened in self._open.values():
            self._reopen(opened)

    def _reopen(self, opened: _Open) -> None:
        if opened.task.done() and opened.result is None:
            opened.start()
            opened.task.add_done_callback(lambda _: opened.result is None or self._on_reopened())
