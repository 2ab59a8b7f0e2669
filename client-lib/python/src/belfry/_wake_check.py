# SPDX-License-Identifier: Apache-2.0
"""Holds publishes back until the connection is known to have survived a pause of the event loop.

A publish that is written to a dead connection has an unknown result. One that is held back goes out with the next
session. So after a quiet moment the loop first reads what has arrived, which may be the end of the connection. After a
pause in which the session may have expired, the broker must also answer a ping."""
import time
from collections.abc import Callable
from typing import Literal

from ._tasks import Timers

# In seconds.
_QUIET = 0.05
# Of the event loop. A connection on which frames keep arriving is not checked for longer.
_TURNS_MAX = 20


class WakeCheck:
    def __init__(self, timers: Timers, ping: Callable[[], None], on_passed: Callable[[], None]) -> None:
        self._timers, self._ping, self._on_passed = timers, ping, on_passed
        self.reset()

    def reset(self) -> None:
        """For a new connection."""
        self._step: Literal["reading", "pinging"] | None = None
        self._known_at = time.monotonic()
        self._stalled = self._has_read = False

    def on_stall(self) -> None:
        """The broker has not been heard for several heartbeat intervals."""
        self._stalled = True

    def on_frame(self, now: float) -> None:
        self._known_at, self._has_read = now, True
        if self._step == "pinging":
            self._step, self._stalled = None, False
            self._on_passed()

    def passes(self) -> bool:
        """If not, `on_passed` follows, unless the connection ends."""
        if self._step is None and (self._stalled or time.monotonic() - self._known_at > _QUIET):
            self._step = "reading"
            self._read(_TURNS_MAX)
        return self._step is None

    def _read(self, turns: int) -> None:
        self._has_read = False
        # A timer runs after the turn's input, and `call_soon` before it.
        self._timers.set("wake", 0, lambda: self._after_turn(turns - 1))

    def _after_turn(self, turns: int) -> None:
        if self._has_read and turns:
            self._read(turns)
        elif self._stalled:
            self._step = "pinging"
            self._ping()
        else:
            self._step, self._known_at = None, time.monotonic()
            self._on_passed()
