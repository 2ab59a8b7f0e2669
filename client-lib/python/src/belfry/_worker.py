# SPDX-License-Identifier: Apache-2.0
"""A worker of a consumer group (groups.proto).

    mailbox -> queue -> handlers -> results -> next request
                 '-- past the deadline, asked for by the group, or the worker stops --> returned

One request is under way at a time, so results gather while the network is busy. A request goes out at least once a
second, which is how a node that takes over the group learns of the worker."""
import asyncio
import functools
import math
import time
from collections import deque
from inspect import isawaitable
from typing import Any, Literal

from . import _wire as wire
from ._arguments import check_not_generator
from ._client_topics import MAILBOX, OwnTopic
from ._connection import Connection
from ._errors import BelfryError, PublishError, SubscribeError, closed_error, code_name, describe, is_shortage, recast
from ._events import gap_from
from ._inventory import Inventory
from ._job import Job
from ._membership import PREFETCH_MAX, Membership
from ._message import Message
from ._opening import Resource
from ._protobuf import Fields, encode
from ._publishes import TIMEOUT, Published
from ._serving import NOT_FINISHED, NOT_STARTED, Envelope
from ._tasks import EXITS, Timers, Turns, call_from_thread, fail, is_done_within, settle
from ._wait_limit import WaitLimit

# belfry.v1.GroupRequest.Kind
_WORK, _JOIN, _LEAVE = range(3)
# In seconds.
_HEARTBEAT_EVERY, _JOIN_EVERY, _LEAVE_PATIENCE = 1, 0.2, 2
# A result waits at most this long for others to share its request.
_RESULTS_WAIT = 0.005
_PREFETCH_TIME = 0.05
_FAILURE_LENGTH_MAX = 400
# Added to the clock, because GroupRequest.clock_ms must not be 0.
_CLOCK_ORIGIN_MS = 1


class Pause(Exception):
    """For the library's own handlers: returns the job to the group, and takes no other until `Worker._resume`."""


class Worker(Resource):
    """See `Client.work`."""

    def __init__(self, connection: Connection, membership: Membership, serves: bool) -> None:
        """`serves`: the messages are requests, and the handler returns replies."""
        self._connection, self._membership, self._serves = connection, membership, serves
        self._concurrency = membership.concurrency or (100 if serves else 1)
        self._loop = asyncio.get_running_loop()
        self._joined: asyncio.Future[None] = self._loop.create_future()
        self._ended: asyncio.Future[None] = self._loop.create_future()
        self._state: Literal["opening", "joining", "working", "stopping", "leaving", "ended"] = "opening"
        self._timers = Timers()
        self._turns = Turns()
        self._queue: deque[Job] = deque()
        self._running: dict[Job, asyncio.Task[None]] = {}
        # Those of them that were cancelled at their deadline.
        self._late: set[Job] = set()
        self._envelopes: dict[Job, Envelope] = {}
        # Encoded fields of the next request.
        self._results: list[bytes] = []
        self._sending = self._send_due = self._paused = False
        self._inventory, self._inventory_due = Inventory(), False
        self._handled, self._handler_time = 0, 0.0
        self._last_notice = ""
        # Of the last gaps that the application got, and the calls of on_gap that have not finished.
        self._gaps_receipt = 0
        self._gap_tasks: set[asyncio.Task[None]] = set()
        self._mailbox = OwnTopic(connection, MAILBOX, self._on_open, self._on_reply, self._refuse)
        self._mailbox.open()

    @property
    def closed(self) -> bool:
        return self._state == "ended"

    async def stop(self) -> None:
        """Returns the waiting messages to the group, and waits for each running handler until it returns or its
        deadline passes. Within one of these handlers, it does not wait."""
        self._begin_stop()
        if asyncio.current_task() not in self._running.values():
            await is_done_within(math.inf, self._ended)

    _end = stop

    # ---- beginning and end

    async def _join(self, limit: WaitLimit) -> None:
        try:
            await limit.wait(self._joined)
        except BaseException:
            self._begin_stop()
            raise

    def _on_open(self) -> None:
        self._state = "joining"
        self._beat()

    def _begin_stop(self) -> None:
        if self._state == "opening":
            self._finish()
        elif self._state in ("joining", "working"):
            self._state = "stopping"
            if self._gap_tasks:  # on_gap may be waiting for this stop.
                self._acknowledge_gaps()
            self._give_back()
            self._send()

    def _resume(self) -> None:
        if self._paused:
            self._paused = False
            self._send()

    def _abandon(self) -> None:
        """The client closes, and waits no longer for the handlers."""
        for job, task in self._running.items():
            if task is not asyncio.current_task():
                self._declines(job, NOT_FINISHED)
                task.cancel()
        if self._state != "ended" and self._results:  # The group must not deliver them again.
            self._publish(_WORK)
        self._finish()

    def _finish(self, why: BelfryError | None = None) -> None:
        """At once, without telling the broker."""
        self._state = "ended"
        self._give_back()
        self._timers.clear("beat")
        self._timers.clear("results")
        self._mailbox.close()
        fail(self._joined, why or closed_error("the worker"))
        settle(self._ended, None)

    def _refuse(self, why: BelfryError) -> None:
        error, had_joined = recast(SubscribeError, why), self._state == "working"
        self._finish(error)
        if had_joined:
            self._connection.notices.call("on_end", self._membership.on_end or self._connection.notices.report, error)

    def _notice(self, error: BelfryError) -> None:
        """A refusal that may pass, unless it is the same as the last."""
        if self._last_notice != str(error):
            self._last_notice = str(error)
            self._connection.notices.report(error)

    # ---- replies

    def _on_reply(self, carrier: Message) -> None:
        reply = Fields(carrier.payload)
        if reply.has(wire.GroupReply.error_code):
            code = code_name(reply.number(wire.GroupReply.error_code))
            error = BelfryError(code, reply.text(wire.GroupReply.error_text), retryable=code == "GROUP_UNAVAILABLE")
            if self._state in ("joining", "working"):
                (self._notice if error.retryable else self._refuse)(error)
            return
        if self._state not in ("joining", "working", "stopping"):
            return
        self._last_notice = ""
        if self._state == "joining":
            self._state = "working"
            settle(self._joined, None)  # The application has its worker before the first handler runs.
        if reply.has(wire.GroupReply.voided):
            self._void(set(reply.numbers(wire.GroupReply.voided)))
        self._enqueue(reply)
        if reply.has(wire.GroupReply.gaps):
            self._report_gaps(reply)
        self._start()
        if self._queue and (self._state == "stopping" or self._paused or reply.flag(wire.GroupReply.give_back)):
            self._give_back()
            self._send()

    def _void(self, receipts: set[int]) -> None:
        for job in [job for job in self._queue if job._receipt in receipts]:
            self._queue.remove(job)
            self._envelopes.pop(job, None)
        for job in self._running:
            if job._receipt in receipts and not job.expired:
                job._voided = True
                if job in self._timers:
                    self._watch(job)

    def _report_gaps(self, reply: Fields) -> None:
        receipt, notices = reply.number(wire.GroupReply.gaps_receipt), self._connection.notices
        if receipt == 0 or receipt != self._gaps_receipt:
            self._gaps_receipt, self._gap_tasks = receipt, set()
            for gap in map(gap_from, reply.messages(wire.GroupReply.gaps)):
                if task := notices.call("on_gap", self._membership.on_gap, gap):
                    self._gap_tasks.add(task)
                    task.add_done_callback(self._on_gap_handled)
                if self._membership.on_gap is None and not self._serves:  # A lost request ends with a timeout.
                    notices.report(BelfryError(
                        "GAP", f"group {self._membership.group} has lost {gap.count or 'some'} messages "
                        f"({gap.cause}); pass on_gap to work()"))
        if not self._gap_tasks:
            self._acknowledge_gaps()

    def _on_gap_handled(self, task: "asyncio.Task[None]") -> None:
        if self._gap_tasks == {task}:
            self._acknowledge_gaps()
        self._gap_tasks.discard(task)

    def _acknowledge_gaps(self) -> None:
        self._gap_tasks.clear()
        if self._gaps_receipt != 0:
            self._results.append(encode({wire.GroupRequest.done: self._gaps_receipt}))
            if self._state == "working":
                self._send()

    def _enqueue(self, reply: Fields) -> None:
        now, clock = time.monotonic(), reply.number(wire.GroupReply.clock_ms)
        allowed = reply.number(wire.GroupReply.deadline_ms) / 1000
        # The reply may have been held up on its way.
        deadline = (min(now, (clock - _CLOCK_ORIGIN_MS) / 1000) if clock else now) + allowed
        for delivery in reply.messages(wire.GroupReply.deliveries):
            job = Job(delivery, deadline, allowed, self._on_extended)
            self._queue.append(job)
            if self._serves:
                self._envelopes[job] = Envelope(self._connection, job,
                                                delivery.number(wire.GroupDelivery.waited_ms) / 1000)

    def _give_back(self) -> None:
        while self._queue:
            job = self._queue.popleft()
            if self._state == "working" or not self._declines(job, NOT_STARTED):
                self._report(job, {wire.GroupRequest.returned: job._receipt})

    def _declines(self, job: Job, why: str) -> bool:
        """A live request that is returned is lost if the group has no other worker. Its requester must not wait."""
        if job not in self._envelopes or job.position is not None or job.expired:
            return False
        self._envelopes[job].decline(why)
        self._report(job, {wire.GroupRequest.done: job._receipt})
        return True

    def _report(self, job: Job, result: dict[int, Any]) -> None:
        self._envelopes.pop(job, None)
        self._results.append(encode(result))

    # ---- handlers

    def _start(self) -> None:
        # A server that stops still answers the requests that were on their way, if it has room for them.
        while (self._queue and len(self._running) < self._concurrency and not self._paused
               and (self._state == "working" or self._state == "stopping" and self._serves)):
            job = self._queue.popleft()
            task = self._running[job] = self._connection.handlers.spawn(self._run(job))
            task.add_done_callback(functools.partial(self._on_task_done, job))

    def _on_task_done(self, job: Job, _: object) -> None:
        if job in self._running:  # It was cancelled before its handler began, as when asyncio.run ends.
            self._on_result(job, {wire.GroupRequest.returned: job._receipt}, self._handler_time)

    async def _run(self, job: Job) -> None:
        await self._turns.wait()
        began = time.monotonic()
        result: dict[int, Any] = {wire.GroupRequest.done: job._receipt}
        try:
            if job.expired:
                result = {wire.GroupRequest.returned: job._receipt}
                return
            started = (self._envelopes[job].answer(self._membership.handler) if self._serves
                       else self._membership.handler(job))
            if isawaitable(started):
                self._watch(job)
                started = await started
            if started is not None:
                check_not_generator(started)
            if job.expired:
                self._on_late(job)
            self._inventory.add_result(job)
        except Pause:
            result = {wire.GroupRequest.returned: job._receipt}
            self._paused = True
        except BaseException as error:
            reason = "the handler missed its deadline" if job in self._late else describe(error)
            result = {wire.GroupRequest.failed: {
                wire.Failure.id: job._receipt,
                wire.Failure.reason: reason[:_FAILURE_LENGTH_MAX].encode(errors="replace")}}
            self._inventory.add_result(job, reason)
            if isinstance(error, EXITS):
                raise
            if not isinstance(error, asyncio.CancelledError) or job not in self._late and self._state != "ended":
                self._connection.notices.threw(f"the handler of group {self._membership.group}", error)
        finally:
            self._on_result(job, result, time.monotonic() - began)

    def _on_result(self, job: Job, result: dict[int, Any], took: float) -> None:
        del self._running[job]
        self._late.discard(job)
        self._timers.clear(job)
        self._report(job, result)
        self._handled += 1
        # The estimate rises faster than it falls.
        self._handler_time += (took - self._handler_time) / (2 if took > self._handler_time else 8)
        self._start()
        # The next messages are to be here before the queue is empty.
        if len(self._results) >= len(self._queue):
            self._send()
        elif "results" not in self._timers:
            self._timers.set("results", _RESULTS_WAIT, self._send)

    def _watch(self, job: Job) -> None:
        if not job.expired:
            self._timers.set(job, job._deadline - time.monotonic(), lambda: self._watch(job))
        elif job not in self._late:
            self._on_late(job)
            self._running[job].cancel()
            if self._state == "stopping":
                self._send()

    def _on_late(self, job: Job) -> None:
        if job not in self._late:
            self._late.add(job)
            group = self._membership.group
            if job._voided:
                text = (f"group {group} has voided an attempt for a message of {job.topic}, which another worker may "
                        "have by now")
            else:
                text = (f"the handler of group {group} is past its deadline for a message of {job.topic}; raise the "
                        "deadline, or call extend_deadline()")
            self._connection.notices.report(BelfryError("TIMEOUT", text))

    def _on_extended(self, job: Job) -> None:
        def apply() -> None:
            if job in self._running:
                self._watch(job)
                self._send()
        call_from_thread(self._loop, apply)

    # ---- requests

    def _beat(self) -> None:
        self._timers.set("beat", _JOIN_EVERY if self._state == "joining" else _HEARTBEAT_EVERY, self._beat)
        for _ in range(len(self._queue)):  # No handler may come for them.
            if (job := self._queue.popleft()).expired:
                self._report(job, {wire.GroupRequest.returned: job._receipt})
            else:
                self._queue.append(job)
        self._inventory_due = True
        self._send()

    def _send(self) -> None:
        self._timers.clear("results")
        self._send_due = self._sending
        if self._sending or self._state in ("leaving", "ended"):
            return
        if self._state == "stopping" and len(self._running) == len(self._late):
            self._state = "leaving"
        self._publish(_JOIN if self._state == "joining" else _LEAVE if self._state == "leaving" else _WORK)

    def _publish(self, kind: int) -> None:
        field, now = wire.GroupRequest, time.monotonic()
        results, self._results = self._results, []
        request = encode({
            field.kind: kind, field.mailbox: self._mailbox.name, field.worker: self._connection.name,
            field.parallel: self._concurrency, field.window: self._window(),
            field.held: len(self._queue) + len(self._running), field.clock_ms: int(now * 1000) + _CLOCK_ORIGIN_MS,
            field.acknowledges_gaps: True, **self._membership.record(),
            # Each request has the extensions, because any request can be lost.
            field.extend: [{wire.Extension.id: job._receipt, wire.Extension.ms: math.ceil((job._deadline - now) * 1000)}
                           for job in self._running if job._extended and now < job._deadline]}) + b"".join(results)
        if self._inventory_due or kind != _WORK:
            self._inventory_due = False
            request += encode({field.inventory: self._inventory.record((*self._queue, *self._running))})
        self._sending = True
        try:
            sent = self._connection.publishes.add("$g", request, hidden=True,
                                                  timeout=_LEAVE_PATIENCE if kind == _LEAVE else TIMEOUT)
        except PublishError as error:
            sent = self._loop.create_future()
            fail(sent, error)
        sent.add_done_callback(lambda _: self._on_published(sent, results))

    def _on_published(self, sent: "asyncio.Future[Published]", results: list[bytes]) -> None:
        self._sending = False
        error = sent.exception()
        if self._state in ("leaving", "ended"):
            return self._finish()
        if isinstance(error, PublishError):
            self._results += results  # They go with the next heartbeat.
            if error.code == "RATE_LIMITED" or is_shortage(error):
                self._notice(error)
        if self._send_due and (error is None or self._state == "stopping"):
            self._send()

    def _window(self) -> int:
        if self._state not in ("joining", "working") or self._paused:
            return 0
        if self._membership.prefetch is not None:
            return self._concurrency + self._membership.prefetch
        in_time = _PREFETCH_TIME * self._concurrency / max(self._handler_time, 1e-9)
        return self._concurrency + int(min(in_time, self._handled, PREFETCH_MAX))
