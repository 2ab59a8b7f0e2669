# SPDX-License-Identifier: Apache-2.0
"""Keeps one ephemeral key in the broker as a client's claims want it. At most one write is under way.

    to write -- stored --> held -- a later message without this holder, or a doubt --> to write
        '-- CONDITION_FAILED --> taken -- its turn after a later removal, or a doubt --> to write           (leases)
    the last claim ends, or the claim that has the lease --> to release -- stored --> to write, or forgotten
"""
import asyncio
import random
from inspect import isawaitable
from typing import TYPE_CHECKING, Any, Literal

from ._claim import Claim
from ._client_topics import address_of
from ._connection import Connection
from ._errors import BelfryError, PublishError, is_shortage
from ._filter import LITERAL, CheckedFilter
from ._message import Message, with_topic
from ._positions import NO_EPOCH, Position, position_of_id
from ._publishes import STORED, Published, tail_of
from ._serving import Server
from ._tasks import fail, settle

if TYPE_CHECKING:
    from ._held_keys import HeldTopic

# In seconds, after a write that has failed for now.
_WRITE_AGAIN = 0.25
# In seconds: how long each waiter for a lease leaves to the one before it, and over how long those spread out that the
# broker has not named.
_TURN, _SPREAD = 0.1, 0.4


class HeldKey:
    def __init__(self, topic: "HeldTopic", claim: Claim) -> None:
        self.connection: Connection = topic.connection
        self.key, self.kind = claim.key, claim.kind
        self.claims: list[Claim] = []
        """A lease is for the first. Of members, the last has the latest data."""
        self.writing = False
        self.as_of: Position | None = None
        """Of the last publish result. Older messages are no news."""
        self._topic = topic
        self._servers: dict[Claim, Server] = {}
        self._stage: Literal["to write", "held", "taken", "to release"] = "to write"
        self._abandoned = False
        # The client is closing, and finishes its work before the lease is released.
        self._paused = False
        # Rises when the write under way is not enough any more.
        self._version = 0
        # The versions at which a member's data last changed, and which the broker has stored.
        self._changed_at, self._stored_at = 0, -1
        # The broker may count this client among the holders.
        self._written = False
        self._seen: Message | None = None
        self._fencing_token = 0
        self._block_left: asyncio.Future[None] | None = None
        self._releasing: list[Claim] = []
        # Names the timer that runs while the lease is free and other waiters go first.
        self._turn = object()
        # Of the last write, if it may pass.
        self._failure: BelfryError | None = None

    # ---- claims

    def add(self, claim: Claim) -> None:
        claim.owner = self
        self.claims.append(claim)
        if self.kind == "member":
            self._stage = "to write"  # Also instead of a release that has not been sent yet.
            self._tell_released()
            claim.since = self._changed_at = self._version = self._version + 1
        elif len(self.claims) > 1:
            claim.on_taken()
        self.reconcile()

    def update(self, claim: Claim) -> int:
        """Returns the version that has the claim's new data."""
        if self.kind == "member":
            self.claims.remove(claim)
            self.claims.append(claim)
            self._changed_at = self._version + 1
        self.doubt()
        return self._version

    def remove(self, claim: Claim) -> None:
        # The next claim of this client gets a lease with a new fencing token.
        releases = self.claims[0] is claim if self.kind == "lease" else len(self.claims) == 1
        self.claims.remove(claim)
        self._stop_serving(claim)
        if releases:
            self._stage = "to release"
        # The work that a closing client waits for may itself wait for the release.
        if releases and not self._abandoned and not self._paused:
            self._releasing.append(claim)
        else:
            settle(claim.removed, None)
        # In the next turn, so that the holder of a lease stops before the release is sent.
        asyncio.get_running_loop().call_soon(self.reconcile)

    def obstacle(self, claim: Claim) -> BelfryError | None:
        """What keeps the broker from taking the claim for now."""
        server = self._servers.get(claim)
        return (self.connection.problem or self._topic.refusal
                or (None if server is None else server.subscriber.refusal) or self._failure)

    def refuse(self, why: BelfryError) -> None:
        for claim in self.claims[:]:
            claim.refuse(why)

    def end_claims(self, why: BelfryError, hand_over: bool) -> None:
        """The client is closing. The release of a lease waits for `resume`."""
        if self.claims and self.kind == "lease":
            self._paused = True
        elif self.claims and hand_over:
            self.abandon()
        for claim in self.claims[:]:
            claim.end(why)
            self._block_left = self._block_left or claim.block_left

    def resume(self) -> None:
        """A lease stays until the block that it protects has been left."""
        if self._block_left is not None and not self._block_left.done():
            return self._block_left.add_done_callback(lambda _: self.resume())
        self._paused = False
        self.reconcile()

    def abandon(self) -> None:
        """Nothing is written any more. The broker removes the key when the holder has been away for `leave_after`."""
        self._abandoned = True
        self._topic.timers.clear(self._turn)
        self._topic.forget(self)
        self._tell_released()

    # ---- news

    def on_message(self, message: Message) -> None:
        self._seen = message
        self.reconcile()

    def doubt(self) -> None:
        """What is known of the key may be outdated. A write finds out."""
        self._version += 1
        if self._stage != "to release":
            self._stage = "to write"
        self.reconcile()

    def check_contact(self, now: float) -> None:
        """Gives up a lease before the broker grants it to another client."""
        first = self.claims[0] if self.claims and self.kind == "lease" else None
        if first is not None and first.state == "held" and not first.is_in_touch(now):
            first.lose("the client has not reached the topic's leader for almost leave_after")

    # ---- writing

    def reconcile(self) -> None:
        """Takes the next step, if one is due."""
        if self.writing or self._abandoned or self._paused:
            return
        if self._take_seen():
            return
        if self._stage == "to release" and not self._written:
            self._tell_released()
            if not self.claims:
                return self.abandon()
            self._stage = "to write"
        if self._stage == "to release":
            self._write(None)
        elif self._stage == "to write" and self._topic.is_ready(self):
            if self.kind == "lease":
                self._write(self.claims[0])
            elif all([self._serve(claim) for claim in self.claims]):  # Clients that see a member can ask it at once.
                self._write(self.claims[-1])
        elif self._stage == "held" and self.kind == "lease" and self._serve(self.claims[0]):
            self.claims[0].on_held(self._fencing_token)

    def _take_seen(self) -> bool:
        """Returns whether a lease was lost."""
        seen, self._seen = self._seen, None
        # The topic deals with messages of other logs.
        if (seen is None or seen.position is None or self.as_of is None or seen.position.epoch != self.as_of.epoch
                or seen.position.offset <= self.as_of.offset):
            return False
        self._topic.timers.clear(self._turn)
        is_mine = any(name == "belfry-hold" and value.endswith(f" {self._topic.holder.name}")
                      for name, value in seen.header_items())
        if self._stage == "held" and not is_mine:
            self._stage = "to write"
            return self._lose_lease()
        if self._stage == "taken" and (is_mine or not seen.payload):
            if wait := 0 if is_mine else wait_behind(seen.headers.get("belfry-next", ""), self._topic.holder.name):
                self._topic.timers.set(self._turn, wait, self._take_turn)
            else:
                self._stage = "to write"
        return False

    def _take_turn(self) -> None:
        if self._stage == "taken":
            self.doubt()

    def _lose_lease(self) -> bool:
        if self.kind != "lease" or not self.claims:
            return False
        if self.claims[0].state != "held":
            self._stop_serving(self.claims[0])
            return False
        self.claims[0].lose("the broker removed it or granted it to another client")
        return True

    def _write(self, claim: Claim | None) -> None:
        """Without a claim: the release, which goes by the holder alone."""
        version = self._version
        self.writing = self._written = True
        self._topic.timers.clear(self._turn)
        headers = {"belfry-hold": f"{claim.leave_after_ms if claim else 10_000}ms {self._topic.holder.name}",
                   "belfry-lease": "new" if claim and self.kind == "lease" else None}
        # A write that only checks must not replace the data of another client's later join.
        if claim and self.kind == "member" and self.as_of is not None and self._stored_at >= self._changed_at:
            headers["belfry-renew"] = self.as_of.id
        try:
            result = self.connection.publishes.add(self._topic.name, claim.data if claim else b"", STORED,
                                                   tail_of(STORED, self.key, headers))
        except PublishError as error:
            result = asyncio.get_running_loop().create_future()
            fail(result, error)
        result.add_done_callback(lambda _: self._on_result(result, claim is None, version))

    def _on_result(self, result: "asyncio.Future[Published]", releases: bool, version: int) -> None:
        error = result.exception()
        if self._abandoned:
            return
        self._failure = None
        if isinstance(error, PublishError) and (error.retryable or error.published == "unknown"):
            self._failure = error
            if is_shortage(error):
                self.connection.notices.report(BelfryError(
                    error.code, f"cannot write the {self.kind} {self.key} of {self._topic.name}, retrying: {error}"))
            self._tell_released()
            return self._topic.timers.set(self, _WRITE_AGAIN, self._continue)
        if releases:
            self._written = False  # After a refusal, another release would be refused, too.
            self._tell_released()
        elif not isinstance(error, PublishError):
            self._on_written(result.result().position, result.result().sum or 0, False, version)
        elif self.kind == "lease" and error.code == "CONDITION_FAILED":
            self._on_written(position_of_id("id", error.current_id) if error.current_id else None, 0, True, version)
        else:
            self.refuse(error)
        self._continue()

    def _continue(self) -> None:
        self.writing = False
        self.reconcile()

    def _on_written(self, position: Position | None, number: int, taken: bool, version: int) -> None:
        self.as_of = position or Position(NO_EPOCH, 0)
        self._topic.on_result(self.as_of.epoch)
        self._written = not taken
        self._stored_at = version
        if self._stage == "to release":  # The claim that this write was for has ended.
            return
        if self._version == version:
            self._stage = "taken" if taken else "held"
        claims = self.claims[:1] if self.kind == "lease" else self.claims[:]
        if number != self._fencing_token:
            self._lose_lease()
        self._fencing_token = number
        for claim in claims:
            if taken:
                claim.on_taken()
            else:
                claim.on_stored(version)
            if self.kind == "member" and claim.since <= version:
                claim.on_held(0)

    def _tell_released(self) -> None:
        while self._releasing:
            settle(self._releasing.pop().removed, None)

    # ---- requests for the key

    def _serve(self, claim: Claim) -> bool:
        """Returns whether the broker has confirmed that requests reach the claim."""
        on_request = claim.on_request
        if on_request is None:
            return True
        if claim in self._servers:
            return self._servers[claim].subscriber.confirmed

        def check_held() -> None:
            if claim.state != "held":
                raise claim.ended.result()

        async def handle(request: Message) -> Any:
            if not claim.result.done():  # The application gets its member or lease before the first request.
                await asyncio.wait([claim.result])
            check_held()
            assert on_request is not None
            reply = on_request(with_topic(request, claim.topic))
            return await reply if isawaitable(reply) else reply
        wanted = CheckedFilter(LITERAL, address_of(claim.topic, self.key))
        server = self._servers[claim] = Server(self._topic.serving, wanted, handle, check=check_held)
        server.subscriber.watch(self.reconcile, claim.refuse)
        return False

    def _stop_serving(self, claim: Claim) -> None:
        if server := self._servers.pop(claim, None):
            server.subscriber.end()


def wait_behind(waiters: str, holder: str) -> float:
    """In seconds. `waiters`: the header belfry-next, which names the first waiters. The others ask later, in case those
    have left."""
    if not waiters:
        return 0
    before, named, _ = f"{waiters} ".partition(f"{holder} ")
    return before.count(" ") * _TURN + (0 if named else random.uniform(0, _SPREAD))
