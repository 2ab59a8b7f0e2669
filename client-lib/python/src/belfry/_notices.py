# SPDX-License-Identifier: Apache-2.0
"""Problems that belong to no single call, on their way to the application; and calls of its callbacks."""
import asyncio
import inspect
import logging
from collections.abc import Awaitable, Callable
from typing import Any

from ._errors import BelfryError, describe
from ._events import Gap
from ._tasks import Tasks, Timers

log = logging.getLogger("belfry")

# In seconds: how often a problem that may occur at every message is reported.
_QUIET = 10


class Notices:
    def __init__(self, on_notice: Callable[[BelfryError], object] | None, tasks: Tasks) -> None:
        self._on_notice = on_notice
        self._tasks = tasks
        self._timers = Timers()
        # By kind: how many were held back since the last report, and how to report them.
        self._held: dict[str, tuple[int, Callable[[int], None]]] = {}

    def report(self, notice: BelfryError) -> None:
        if self._on_notice is None:
            self._log(notice)
        else:
            self._call("on_notice", self._on_notice, (notice,), self._log)

    def threw(self, who: str, error: BaseException) -> None:
        self.report(_threw(who, error))

    def call(self, who: str, callback: Callable[..., object] | None, *arguments: Any) -> "asyncio.Task[None] | None":
        """If the callback returns an awaitable, that runs as the task that this method returns."""
        return None if callback is None else self._call(who, callback, arguments, self.report)

    def publish_failed(self, error: BelfryError) -> None:
        """For publishes that the application may not be looking at."""
        def report(count: int) -> None:
            what = "a publish" if count == 1 else f"{count} publishes"
            self.report(BelfryError(error.code, f"{what} failed: {error}", retryable=error.retryable, cause=error))
        self._throttle("publish", report)

    def warn_of_loss(self, what: str, gap: Gap) -> None:
        """For the integrations, whose applications have no place for a gap."""
        self._throttle(what, lambda count: log.warning(
            "%s (%s, %s)%s", what, gap.cause, gap.count or "number unknown",
            f" (and {count - 1} more like it)" if count > 1 else ""))

    def close(self) -> None:
        while self._held:
            self._release(next(iter(self._held)))
        self._timers.clear_all()

    def _call(self, who: str, callback: Callable[..., object], arguments: tuple[Any, ...],
              report: Callable[[BelfryError], None]) -> "asyncio.Task[None] | None":
        async def finish(started: Awaitable[object]) -> None:
            try:
                await started
            except Exception as error:
                report(_threw(who, error))
        try:
            result = callback(*arguments)
        except (Exception, asyncio.CancelledError) as error:
            report(_threw(who, error))
            return None
        return self._tasks.spawn_after(result, finish(result)) if inspect.isawaitable(result) else None

    def _log(self, notice: BelfryError) -> None:
        def write(count: int) -> None:
            # With the traceback of the application's code, if the problem is there.
            log.log(logging.ERROR if threw else logging.WARNING, "%s%s", notice,
                    f" (and {count - 1} more like it)" if count > 1 else "", extra={"code": notice.code},
                    exc_info=notice.__cause__ if threw else None)
        threw = notice.code == "HANDLER_THREW"
        self._throttle(notice.code, write)

    def _throttle(self, kind: str, report: Callable[[int], None]) -> None:
        """Reports the first at once, and later how many have followed."""
        if kind in self._held:
            self._held[kind] = self._held[kind][0] + 1, report
            return
        self._held[kind] = 0, report
        self._timers.set(kind, _QUIET, lambda: self._release(kind))
        report(1)

    def _release(self, kind: str) -> None:
        count, report = self._held.pop(kind)
        if count:
            report(count)


def _threw(who: str, error: BaseException) -> BelfryError:
    return BelfryError("HANDLER_THREW", f"{who} raised {type(error).__name__}: {describe(error)}", cause=error)
