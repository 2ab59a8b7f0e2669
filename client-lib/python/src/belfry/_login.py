# SPDX-License-Identifier: Apache-2.0
"""A client's credentials. A token function is called for each connection, and again before the token expires."""
import math
import time
from collections.abc import Callable

from ._errors import BelfryError, describe
from ._notices import Notices
from ._options import check_token
from ._tasks import Tasks, Timers, is_done_within
from ._threads import Threads

# In seconds: how long a token function may take.
_PATIENCE = 30


class Login:
    def __init__(self, source: str | Callable[[], object] | None, threads: Threads, tasks: Tasks, notices: Notices,
                 send: Callable[[str], None]) -> None:
        """`send` gives the session a new token."""
        self.authorization = None if callable(source) else source
        """The latest metadata "authorization"."""
        self._function = source if callable(source) else None
        self._threads = threads
        self._tasks = tasks
        self._notices = notices
        self._send = send
        self._timers = Timers()
        self._ends = math.inf

    async def refresh(self) -> None:
        if self._function is None:
            return
        call = self._tasks.spawn(self._threads.call(self._function))
        try:
            if not await is_done_within(_PATIENCE, call) or call.cancelled():
                raise TimeoutError(f"the function was cancelled, or did not return within {_PATIENCE} s")
            self.authorization = f"Bearer {check_token(call.result())}"
        except Exception as error:
            raise BelfryError("UNAUTHENTICATED", f"cannot get a token: {describe(error)}", cause=error)
        finally:
            call.cancel()

    def ends_in(self, milliseconds: int) -> None:
        """0: there is nothing to renew."""
        self._ends = time.monotonic() + milliseconds / 1000 if milliseconds else math.inf
        self._plan()

    def _plan(self) -> None:
        self._timers.clear_all()
        left = self._ends - time.monotonic()
        if left > 0 and self._function is not None:
            self._timers.set("renew", max(left * 0.75, 1), lambda: self._tasks.spawn(self._renew()))

    async def _renew(self) -> None:
        try:
            await self.refresh()
            self._send((self.authorization or "").removeprefix("Bearer "))
        except BelfryError as error:
            self._notices.report(BelfryError(error.code, f"cannot renew the login, retrying: {error}", cause=error))
        # The answer says when the new token ends. If it is the same token again, it is asked for more and more often.
        self._plan()
