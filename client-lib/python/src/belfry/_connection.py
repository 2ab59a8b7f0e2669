# SPDX-License-Identifier: Apache-2.0
"""The session with the cluster, which it keeps up by itself:

    waiting -> opening -> live -> ending -> waiting ...

A new attempt begins only when the last call has ended, so frames of two sessions never mix. After a break it returns to
the same node first, because only that node can resume the session. A silent or partitioned node is tried last."""
import asyncio
import logging
import random
import time
from typing import Literal

from . import _wire as wire
from ._contact import CONFIRMED_INTERVALS, Contact
from ._context import isolated
from ._dialer import Dialer
from ._endpoints import Endpoints, unique
from ._errors import BelfryError, ConnectError, closed_error, error_from, error_of_status
from ._gzip import inflate
from ._http2 import Call, Http2Connection
from ._login import Login
from ._notices import Notices, log
from ._options import Options, State
from ._protobuf import Fields, Id, Record, encode, read_varint
from ._publishes import Publishes
from ._queue import Backlog
from ._routes import Routes
from ._tasks import Backoff, Tasks, Timers, fail, is_done_within, settle
from ._threads import Threads
from ._version import VERSION
from ._wake_check import WakeCheck

_UNNUMBERED = (wire.ServerFrame.welcome, wire.ServerFrame.heartbeat, wire.ServerFrame.go_away, wire.ServerFrame.notice)
_ACK_BYTES = 256 << 10
# After this many silent heartbeat intervals, the other side is dead.
_SILENT_INTERVALS = 3
# The rest is in seconds.
CONNECT_TIMEOUT = 5
# While other nodes are known, a node that does not answer in this time is passed over. It doubles with each round.
_ANSWER_PATIENCE = 1
# How long publish results may hold up a move to another node, and the broker the end of the call after Goodbye.
_MOVE_GRACE, _GOODBYE_GRACE = 1, 0.5
# Sessions that end sooner have longer waits between them.
_SETTLED_SESSION = 2
# A worker that is away for a second loses its jobs.
_MOVE_WAIT_MAX = 0.25
_BACKOFF = 0.05, 5
# With these codes another attempt would end in the same way.
_FINAL = ("UNAUTHENTICATED", "PERMISSION_DENIED", "VERSION_MISMATCH", "INVALID_OPTION")
_FINAL_AT_THAT_NODE = ("PROTOCOL_ERROR", "CONNECTION_LOST")


class Connection:
    def __init__(self, options: Options) -> None:
        self.options = options
        self.name = options.client_name()
        self.tasks = Tasks()
        """Of the library."""
        self.handlers = Tasks()
        """Run the application's code."""
        self.threads = Threads(options.threads, asyncio.get_running_loop())
        self.dialer = Dialer(options, self.threads)
        self.notices = Notices(isolated(options.on_notice), self.handlers)
        self.publishes = Publishes(options.publish_bytes, self._wake, self.notices.publish_failed, lambda: self.problem)
        self.routes = Routes(self._wake)
        self.contact = Contact()
        self.backlog = Backlog()
        self.login = Login(options.login, self.threads, self.tasks, self.notices, self._send_token)
        self.problem: BelfryError | None = None
        """Why there is no connection."""
        self.down_since = time.monotonic()
        """When the last session ended, or the client began."""
        self.user = ""
        self.loop = asyncio.get_running_loop()
        self._timers = Timers()
        self._on_state = isolated(options.on_state)
        self._state_change: asyncio.Future[None] | None = None
        self._wake_check = WakeCheck(self._timers, self._ping, self.flush)
        self._endpoints = Endpoints(options.servers)
        self._attempts, self._refusals = Backoff(*_BACKOFF), Backoff(*_BACKOFF)
        self._sessions = Backoff(_BACKOFF[0], _SETTLED_SESSION)
        self._welcomed: asyncio.Future[None] = self.loop.create_future()
        self._phase: Literal["waiting", "opening", "live", "ending"] = "waiting"
        self._closed = self._ever_live = self._flush_due = self._moving = False
        self._failures = self._silent_attempts = 0
        self._incarnation, self._raise = time.time_ns() // 1000, 60_000_000
        # Of the current attempt.
        self._endpoint = ""
        self._opening: asyncio.Task[None] | None = None
        self._http: Http2Connection | None = None
        self._call: Call | None = None
        self._end_reason: BelfryError | None = None
        self._live_since: float | None = None
        self._heard = self._pinged = 0.0
        # Of the session, across breaks.
        self._resume_token, self._node_address = b"", ""
        self._received = self._unacknowledged = 0
        self._frame_max = 1 << 20
        self._heartbeat = 5.0

    @property
    def state(self) -> State:
        if self._closed:
            return "closed"
        return "connected" if self._phase == "live" else "reconnecting" if self._ever_live else "connecting"

    @property
    def addresses(self) -> list[str]:
        """Where a plain call finds a node: first the node that the session is on."""
        own = [self._endpoint] if self._phase == "live" else []
        return unique(own + self.options.servers + self._endpoints.other_than())

    @property
    def state_change(self) -> "asyncio.Future[None]":
        """Done when an attempt has failed, or a session has begun or ended."""
        if self._state_change is None or self._state_change.done():
            self._state_change = self.loop.create_future()
        return self._state_change

    @property
    def is_refused(self) -> bool:
        """The last attempt has failed for a reason that does not pass by itself."""
        return self.problem is not None and self.problem.code in _FINAL

    @property
    def is_attempting(self) -> bool:
        return self._phase == "opening"

    def attempt_now(self) -> bool:
        """Returns false if an attempt or a session is under way."""
        if self._phase != "waiting" or self._closed:
            return False
        self._timers.clear("retry")
        self._attempt()
        return True

    async def open(self) -> None:
        self.attempt_now()
        if not await is_done_within(self.options.timeout, self._welcomed):
            self._give_up(f" within {self.options.timeout:g} s")
        self._welcomed.result()

    async def close(self) -> None:
        """Ends the session politely. Call `abort` afterwards."""
        self._stop()
        if self._phase == "live" and self._http is not None:
            self._goodbye("closed")
            await is_done_within(_GOODBYE_GRACE, self._http.gone)

    def abort(self) -> None:
        """Publishes without a result fail."""
        self._stop()
        self._end_now(closed_error())
        self._timers.clear_all()

    def _stop(self) -> None:
        if not self._closed:
            self._closed = True
            self._timers.clear_all()
            self.publishes.close(closed_error())
            self.routes.close()
            self._tell_state(None)

    def watch_topic(self, topic: str) -> None:
        """The client begins to hold or await keys in this topic."""
        self.contact.add(topic)
        if self.contact.partitioned:
            self._ping([topic])

    def check_contact(self) -> None:
        """Moves to another node if this node does not keep the client in touch with the leaders of those topics."""
        topic = self.contact.check_move(time.monotonic())
        if topic is None or self._phase != "live" or not self._other_nodes():
            return
        self.contact.on_move()
        silent = time.monotonic() - self._heard >= CONFIRMED_INTERVALS * self._heartbeat
        self._abandon_node(self._unresponsive() if silent else BelfryError(
            "OWNER_AWAY", f"{self._endpoint} cannot reach the leader of {topic}", retryable=True))

    # ---- an attempt

    def _attempt(self) -> None:
        self._phase, self._endpoint, self._end_reason = "opening", self._endpoints.next(), None
        self._opening = self.tasks.spawn(self._open_call())

    async def _open_call(self) -> None:
        try:
            await self.login.refresh()
            patience = _ANSWER_PATIENCE << min(self._silent_attempts // 2, 3)
            self._timers.set("welcome", CONNECT_TIMEOUT, self._on_no_welcome)
            if len(self._endpoints) > 1:
                self._timers.set("answer", patience, lambda: None if self._is_reached() else self._on_no_welcome())
            self._http = await self.dialer.dial(self._endpoint)
            self._opening = None
            self._call = self._http.call("Broker/Session", self.login.authorization, self)
        except BelfryError as error:
            self._opening = None
            return self.on_end(error)
        self._write(wire.ClientFrame.hello, {
            wire.Hello.min_version: 1, wire.Hello.max_version: 1, wire.Hello.client_id: self.name,
            wire.Hello.incarnation: Id(f"{self._incarnation:x}"), wire.Hello.resume_token: self._resume_token,
            wire.Hello.received_through: self._received, wire.Hello.library: "belfry-python",
            wire.Hello.library_version: VERSION})

    def _is_reached(self) -> bool:
        return self._call is not None and self._http is not None and self._http.reached

    def _on_no_welcome(self) -> None:
        self._silent_attempts += not self._is_reached()
        self.dialer.turn += 1
        what = "did not complete the handshake" if self._is_reached() else "is not responding"
        self._end_now(BelfryError("CONNECTION_LOST", f"{self._endpoint} {what}", retryable=True, advise=True))

    error_of = staticmethod(error_of_status)

    def on_end(self, error: BelfryError | None) -> None:
        now = time.monotonic()
        why = self._end_reason or error or BelfryError("CONNECTION_LOST", "the broker ended the session",
                                                       retryable=True)
        self._call, self._phase = None, "waiting"
        if self._http is not None:
            self._http.abort(why)
        self._timers.clear_all()
        self.login.ends_in(0)
        self.contact.on_end(now)
        lived, self._live_since = None if self._live_since is None else now - self._live_since, None
        if self._closed:
            return
        self.problem = why
        self._failures += 1
        if lived is not None:
            self.down_since = now
        if lived is not None and not self._moving:
            self._endpoints.prefer_same(self._endpoint, self._node_address)
        self._timers.set("retry", self._wait_after(why, lived), self._attempt)
        self._moving = False
        if why.code == "STALE_INCARNATION" and not self._ever_live:
            # This process has just started, so the other one is gone, and the clock was set back since.
            self._incarnation += self._raise
            self._raise = min(self._raise * 60, 1 << 52)
        if why.code == "SLOW_SUBSCRIBER":
            self.routes.end_slow(why)
        if why.code == "TAKEN_OVER" or why.code == "VERSION_MISMATCH" and self._ever_live:
            self.notices.report(why)
        if self.is_refused or (why.code in _FINAL_AT_THAT_NODE and not why.retryable
                               and self._failures >= len(self.options.servers)):
            self._give_up("")
        self._tell_state(why)

    def _wait_after(self, why: BelfryError, lived: float | None) -> float:
        # The broker does not change its mind by being asked.
        if why.code in ("UNAUTHENTICATED", "PERMISSION_DENIED", "VERSION_MISMATCH"):
            return _BACKOFF[1] * random.uniform(0.5, 1)
        if lived is None:
            return self._attempts.next()
        self._attempts.reset()
        wait = 0 if self._moving else self._attempts.next()
        if lived < _SETTLED_SESSION:
            wait = max(wait, self._sessions.next() - lived)
            return min(wait, _MOVE_WAIT_MAX) if self._moving else wait
        self._sessions.reset()
        return wait

    def _give_up(self, when: str) -> None:
        """Only `open` gives up. Later the client keeps trying."""
        why = self.problem or BelfryError("CONNECTION_LOST", f"no response from {', '.join(self.options.servers)}",
                                          retryable=True, advise=True)
        fail(self._welcomed, ConnectError(why.code, f"cannot connect{when}: {why}", retryable=why.retryable,
                                          cause=why.__cause__))

    def _end_now(self, reason: BelfryError) -> None:
        self._end_reason = reason
        if self._call is not None:
            self._call.end(reason, reset=False)
        elif self._opening is not None:
            self._opening.cancel()
            self._opening = None
            self.on_end(reason)

    def _abandon_node(self, reason: BelfryError) -> None:
        """Without waiting for publish results or for an answer to Goodbye, which may never come."""
        others = self._other_nodes()
        self._moving = bool(others)
        self._endpoints.prefer(others)
        self._end_now(reason)

    def _other_nodes(self) -> list[str]:
        return self._endpoints.other_than(self._endpoint, self._node_address)

    def _unresponsive(self) -> BelfryError:
        return BelfryError("HEARTBEAT_TIMEOUT", f"{self._endpoint} has been unresponsive for "
                           f"{time.monotonic() - self._heard:.1f} s", retryable=True, advise=True)

    def _goodbye(self, reason: str) -> None:
        call = self._call
        if self._phase == "live" and call is not None:
            self._phase = "ending"
            call.send(encode({wire.ClientFrame.goodbye: {wire.Goodbye.reason: reason}}), last=True)
            self._timers.set("goodbye", _GOODBYE_GRACE, call.end)

    def _tell_state(self, why: BelfryError | None) -> None:
        troubled = why is not None and self._ever_live and self._failures == 1
        log.log(logging.WARNING if troubled else logging.DEBUG if why else logging.INFO, "%s: %s", self.state,
                why or self._endpoint)
        if self._state_change is not None:
            settle(self._state_change, None)
        self.notices.call("on_state", self._on_state, self.state, why)

    # ---- frames

    def on_message(self, data: bytes) -> None:
        now = time.monotonic()
        if self._is_stalled(now) and self._phase == "live":
            self._on_stall()
            self._ping()
        self._heard = now
        try:
            # A ServerFrame is one field: a tag, a length and a body.
            tag, at = read_varint(data, 0)
            kind, at = tag >> 3, read_varint(data, at)[1]
            if self._phase == "opening" and kind != wire.ServerFrame.welcome:
                if kind == wire.ServerFrame.go_away:
                    self._endpoints.prefer(Fields(data, at).texts(wire.GoAway.targets))
                return
            if kind not in _UNNUMBERED:
                self.contact.on_frame(now)
            if kind == wire.ServerFrame.deliver:
                self.routes.deliver(data, at)
            elif kind <= wire.ServerFrame.notice:
                self._on_frame(kind, Fields(data, at))
        except (ValueError, IndexError) as error:
            return self._end_now(BelfryError(
                "PROTOCOL_ERROR", f"the broker sent a frame that this client cannot read: {error}", cause=error))
        self._wake_check.on_frame(now)
        if kind not in _UNNUMBERED:
            self._received += 1
            self._unacknowledged += len(data)
            if self._unacknowledged >= _ACK_BYTES:
                self._unacknowledged = 0
                self._write(wire.ClientFrame.ack, {wire.Ack.frames_through: self._received})

    def on_compressed(self, packed: bytes) -> None:
        try:
            data = inflate(packed)
        except BelfryError as error:
            return self._end_now(error)
        self.on_message(data)

    def _on_frame(self, kind: int, body: Fields) -> None:
        if kind == wire.ServerFrame.published:
            self.publishes.on_results(body)
            if self._moving:
                self._wake()
        elif kind == wire.ServerFrame.subscribed:
            if refusal := self.routes.on_results(body):
                self.notices.report(BelfryError(
                    refusal.code, f"the broker is temporarily refusing subscriptions; retrying: {refusal}"))
                if "subscribe" not in self._timers:
                    self._timers.set("subscribe", self._refusals.next(), self.routes.try_again)
            else:
                self._refusals.reset()
        elif kind == wire.ServerFrame.attached:
            self.routes.on_attached(body)
        elif kind == wire.ServerFrame.gap:
            self.routes.on_gap(body)
        elif kind == wire.ServerFrame.heartbeat:
            self._on_heartbeat(body)
        elif kind == wire.ServerFrame.welcome:
            self._on_welcome(body)
        elif kind == wire.ServerFrame.go_away and self._phase == "live" and not self._moving:
            self._timers.set("move", body.number(wire.GoAway.after_ms) / 1000, lambda: self._move(body))
        elif kind == wire.ServerFrame.notice:
            self.notices.report(error_from(body.message(wire.Notice.error)))

    def _on_welcome(self, welcome: Fields) -> None:
        if self._phase != "opening":
            raise ValueError("a second welcome")
        if not welcome.flag(wire.Welcome.idempotency_keys):  # The first release with this flag is 0.6.
            return self._end_now(BelfryError("VERSION_MISMATCH", "the broker is older than 0.6; upgrade its cluster "
                                             "through 0.6, or with all nodes stopped"))
        self._timers.clear_all()
        self._phase, self._ever_live, self.problem = "live", True, None
        self._failures = self._silent_attempts = self._unacknowledged = 0
        self._live_since = self._pinged = self._heard
        self._wake_check.reset()
        limits = welcome.message(wire.Welcome.limits)
        self.publishes.payload_max = limits.number(wire.Limits.payload_bytes) or 64 << 20
        self._frame_max = limits.number(wire.Limits.frame_bytes) or 1 << 20
        resumed = welcome.flag(wire.Welcome.resumed) and bool(self._resume_token)
        self._resume_token = welcome.data(wire.Welcome.resume_token)
        self.user = welcome.text(wire.Welcome.user)
        self._node_address = welcome.text(wire.Welcome.endpoint)
        self._endpoints.learn(welcome.texts(wire.Welcome.endpoints), welcome.texts(wire.Welcome.fallbacks))
        self.login.ends_in(welcome.number(wire.Welcome.login_ends_ms))
        self._heartbeat = max(10, welcome.number(wire.Welcome.heartbeat_ms) or 5000) / 1000
        self._timers.set("heartbeat", self._heartbeat, self._beat)
        self.contact.on_welcome(self._heard, self._heartbeat, welcome.flag(wire.Welcome.partitioned))
        if self.contact.partitioned:
            self._ping()
        if resumed:
            self.publishes.on_resumed(welcome.number(wire.Welcome.publishes_through))
        else:
            self._received = 0
            self.publishes.on_new_session()
        self.routes.on_session(resumed)
        settle(self._welcomed, None)
        self._tell_state(None)
        self.flush()

    def _on_heartbeat(self, heartbeat: Fields) -> None:
        self._endpoints.learn(heartbeat.texts(wire.Heartbeat.endpoints), heartbeat.texts(wire.Heartbeat.fallbacks))
        if heartbeat.flag(wire.Heartbeat.login_ends_ms):
            self.login.ends_in(heartbeat.number(wire.Heartbeat.login_ends_ms))
        was_partitioned = self.contact.partitioned
        self.contact.on_heartbeat(self._heard, heartbeat)
        if self.contact.partitioned and not was_partitioned:
            self._ping()

    def _beat(self) -> None:
        now = time.monotonic()
        if now - self._pinged > 2 * self._heartbeat:
            # The event loop was blocked: what the broker has sent meanwhile may not have been read yet.
            self._on_stall()
            self._heard = max(self._heard, now - (_SILENT_INTERVALS - 1) * self._heartbeat)
        if now - self._heard >= _SILENT_INTERVALS * self._heartbeat:
            return self._abandon_node(self._unresponsive())
        self._pinged = now
        self._ping()
        self._timers.set("heartbeat", self._heartbeat, self._beat)

    def _is_stalled(self, now: float) -> bool:
        return now - self._heard > CONFIRMED_INTERVALS * self._heartbeat

    def _on_stall(self) -> None:
        self.contact.on_stall()
        self._wake_check.on_stall()

    def _move(self, go_away: Fields) -> None:
        self._moving = True
        self._end_reason = (error_from(go_away.message(wire.GoAway.reason)) if go_away.has(wire.GoAway.reason)
                            else BelfryError("SHUTTING_DOWN", "the node is shutting down"))
        self._endpoints.prefer(go_away.texts(wire.GoAway.targets))
        # Nothing new is published here any more. What is in flight may still get its results.
        self._timers.set("leave", _MOVE_GRACE, lambda: self._goodbye("asked to leave"))
        self.flush()

    # ---- writing

    def flush(self, at_once: bool = False) -> None:
        """Writes what waits, as far as the connection takes it. `at_once`: without a WakeCheck."""
        call = self._call
        if self._phase != "live" or call is None or self._closed:
            return
        while (frame := self.routes.next_frame(self._frame_max)) is not None:
            call.send(frame)
        if self._is_stalled(time.monotonic()):
            self._wake_check.on_stall()
        if self.publishes.has_unsent and not self._moving and (at_once or self._wake_check.passes()):
            while not call.busy and (frame := self.publishes.next_frame()) is not None:
                call.send(frame)
        if self._moving and not self.publishes.in_flight:
            self._goodbye("asked to leave")

    on_writable = flush

    def _wake(self) -> None:
        """Flushes once for all that happens in this turn of the event loop."""
        if not self._flush_due:
            self._flush_due = True
            self.loop.call_soon(self._flush_turn)

    def _flush_turn(self) -> None:
        self._flush_due = False
        self.flush()

    def _ping(self, topics: list[str] | None = None) -> None:
        self._unacknowledged = 0
        for nonce, asked in self.contact.pings(topics):
            queued, dropped = self.backlog.report()
            self._write(wire.ClientFrame.ping,
                        {wire.Ping.nonce: nonce, wire.Ping.frames_through: self._received, wire.Ping.topics: asked,
                         wire.Ping.queued: queued, wire.Ping.dropped: dropped})

    def _send_token(self, token: str) -> None:
        if self._phase == "live":
            self._write(wire.ClientFrame.auth, {wire.Auth.token: token})

    def _write(self, kind: int, body: Record) -> None:
        if self._call is not None:
            self._call.send(encode({kind: body}))
