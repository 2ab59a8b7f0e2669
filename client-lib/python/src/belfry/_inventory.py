# SPDX-License-Identifier: Apache-2.0
"""GroupRequest.Inventory (groups.proto): the stored messages that a worker holds, and its recent results, which a
crash of the group's node may have lost."""
import time
from collections import deque
from collections.abc import Iterable

from . import _wire as wire
from ._job import Job
from ._protobuf import Record

# In seconds. The group does not store attempts that end sooner than _SLOW.
_SLOW, _REPEAT_FOR = 0.05, 10
# These keep a request below its limit of 1 MiB.
_RESULTS_MAX, _REASON_LENGTH_MAX = 2048, 100


class Inventory:
    def __init__(self) -> None:
        self._results: deque[tuple[float, int, bytes | None]] = deque(maxlen=_RESULTS_MAX)

    def add_result(self, job: Job, failure: str | None = None) -> None:
        now = time.monotonic()
        if now - job._sent >= _SLOW and job.position is not None:
            reason = None if failure is None else failure[:_REASON_LENGTH_MAX].encode(errors="replace")
            self._results.append((now, job._receipt, reason))

    def record(self, held: Iterable[Job]) -> Record:
        while self._results and time.monotonic() - self._results[0][0] >= _REPEAT_FOR:
            self._results.popleft()
        field = wire.Inventory
        return {field.held: [job._receipt for job in held if job.position is not None],
                field.done: [receipt for _, receipt, reason in self._results if reason is None],
                field.failed: [{wire.Failure.id: receipt, wire.Failure.reason: reason}
                               for _, receipt, reason in self._results if reason is not None]}
