# SPDX-License-Identifier: Apache-2.0
"""All members and leases of a client.

    HeldKeys -> a HeldTopic for each topic -> a HeldKey for each key -> a Claim for each call
"""
import asyncio
import time
from collections.abc import Callable

from ._claim import Claim
from ._client_topics import HOLDER, OwnTopic
from ._errors import BelfryError
from ._events import Attached, Complete, Started
from ._filter import LITERAL, CheckedFilter
from ._held_key import HeldKey
from ._message import Message
from ._serving import Serving
from ._subscriber import Subscriber, ignore
from ._tasks import Timers

# In seconds. By then the client's own write has come back in its subscription, unless the log was lost.
_CHECK_EPOCH_AFTER = 1
_CHECK_CONTACT_EVERY = 0.1


class HeldTopic:
    """Follows the client's own keys in the log of a topic, and so learns of each that is removed, by whatever cause."""

    def __init__(self, name: str, serving: Serving, holder: OwnTopic, on_empty: Callable[[str], None]) -> None:
        self.name, self.serving, self.connection, self.holder = name, serving, serving.connection, holder
        self.keys: dict[str, HeldKey] = {}
        self.timers = Timers()
        self._on_empty = on_empty
        self._log: Subscriber | None = None
        # Of the log in which the subscription has a position.
        self._epoch: str | None = None
        # The keys that the broker may not select by the time of their first write.
        self._unselected: set[HeldKey] = set()

    def is_ready(self, key: HeldKey) -> bool:
        """The broker has confirmed the subscriptions to the holder and to this key in the log."""
        return self._log is not None and self._log.confirmed and self.holder.is_open and key not in self._unselected

    @property
    def refusal(self) -> BelfryError | None:
        """Why the broker does not take one of them for now."""
        return self.holder.refusal or (None if self._log is None else self._log.refusal)

    def add(self, claim: Claim) -> None:
        key = self.keys.get(claim.key) or HeldKey(self, claim)
        if key.kind != claim.kind:
            raise BelfryError("CONDITION_FAILED", f"{claim.name} is a {key.kind} of this client, and cannot be both")
        if self._log is None:
            self._follow([claim.key])
        else:
            self._select(self._log, key)
        self.keys[claim.key] = key
        key.add(claim)

    def on_result(self, epoch: str) -> None:
        """The topic's leader has answered a write, which has found the key in this log."""
        self.connection.contact.confirm(self.name, time.monotonic())
        if epoch != self._epoch:
            self._check_epoch_later()

    def forget(self, key: HeldKey) -> None:
        if self.keys.get(key.key) is not key:
            return
        del self.keys[key.key]
        if not self.keys:
            self.timers.clear_all()
            if self._log is not None:
                self._log.end()
            self._on_empty(self.name)
        elif self._log is not None and self._log.keys is not None:
            self._log.keys.remove([key.key])
            self.connection.routes.change_keys(self._log)

    def _follow(self, keys: list[str] | None) -> None:
        """Without `keys`: all of them."""
        self._log = Subscriber(self.connection, CheckedFilter(LITERAL, self.name), self._on_message, start="now",
                               keys=keys, on_gap=lambda _: self._each(HeldKey.doubt), on_event=self._on_event)
        self._log.watch(lambda: self._each(HeldKey.reconcile), self._on_failed)

    def _select(self, log: Subscriber, key: HeldKey) -> None:
        def on_answer(answer: "asyncio.Future[None]") -> None:
            # The end of the subscription is handled where it is watched.
            answer.exception()
            if key in self._unselected:
                self._unselected.remove(key)
                key.reconcile()
        if log.keys is None or key.key in log.keys.wanted:
            return
        # A change of keys is sent ahead of the next publish, unless it has to wait for the answer to the subscription.
        if log.route is not None and log.route.state == "sent":
            self._unselected.add(key)
        log.keys.add([key.key]).add_done_callback(on_answer)
        self.connection.routes.change_keys(log)

    def _each(self, step: Callable[[HeldKey], None]) -> None:
        for key in list(self.keys.values()):
            step(key)

    def _on_failed(self, why: BelfryError) -> None:
        selected = self._log is not None and self._log.keys is not None
        self._log = None
        if selected and why.code in ("RESUME_TOO_LARGE", "TOO_MANY_SUBSCRIPTIONS"):
            self._follow(None)
            return self._each(HeldKey.doubt)
        if why.code == "NO_REPLAY":
            why = BelfryError("NO_KEYS", f"{self.name} has no key-value store", advise=True)
        self._each(lambda key: key.refuse(why))

    def _on_event(self, event: Started | Attached | Complete) -> None:
        if isinstance(event, Attached):
            self._set_epoch(event.next.epoch)
        # If the log is gone and no other has begun, a new session gets this verdict without a gap.
        elif isinstance(event, Started) and event.verdict == "reset":
            self._each(HeldKey.doubt)

    def _on_message(self, message: Message) -> None:
        if message.position is not None:
            self._set_epoch(message.position.epoch)
            if key := self.keys.get(message.key):
                key.on_message(message)

    def _set_epoch(self, epoch: str) -> None:
        if epoch != self._epoch:
            self._check_epoch_later()
        self._epoch = epoch

    def _check_epoch_later(self) -> None:
        """A log that ends before the subscription has a position in it causes no gap."""
        def check(key: HeldKey) -> None:
            if not key.writing and (key.as_of and key.as_of.epoch) != self._epoch:
                key.doubt()
        if "epoch" not in self.timers:
            self.timers.set("epoch", _CHECK_EPOCH_AFTER, lambda: self._each(check))


class HeldKeys:
    def __init__(self, serving: Serving) -> None:
        self._serving, self._connection = serving, serving.connection
        self._holder = OwnTopic(self._connection, HOLDER, self._on_open, ignore, self._on_failed)
        self._topics: dict[str, HeldTopic] = {}
        self._timers = Timers()
        self._empty = asyncio.Event()

    def add(self, claim: Claim) -> None:
        self._holder.open()
        if claim.topic not in self._topics:
            self._topics[claim.topic] = HeldTopic(claim.topic, self._serving, self._holder, self._forget)
            self._connection.watch_topic(claim.topic)
            if "contact" not in self._timers:
                self._timers.set("contact", _CHECK_CONTACT_EVERY, self._check_contact)
        self._topics[claim.topic].add(claim)

    def end_claims(self, why: BelfryError, hand_over: bool) -> None:
        """Members leave at once. Leases stay until `release`, so that their next holders find all work stored."""
        for key in self._keys():
            key.end_claims(why, hand_over)

    async def release(self) -> None:
        for key in self._keys():
            key.resume()
        if self._topics:
            self._empty.clear()
            await self._empty.wait()

    def close(self) -> None:
        """The broker removes what is left after its `leave_after`."""
        for key in self._keys():
            key.abandon()
        self._holder.close()

    def _keys(self) -> list[HeldKey]:
        return [key for topic in self._topics.values() for key in topic.keys.values()]

    def _on_open(self) -> None:
        for key in self._keys():
            key.reconcile()

    def _on_failed(self, why: BelfryError) -> None:
        # Without the holder's subscription, the broker removes the keys by itself.
        for key in self._keys():
            key.abandon()
            key.refuse(why)

    def _forget(self, name: str) -> None:
        del self._topics[name]
        self._connection.contact.remove(name)
        if not self._topics:
            self._timers.clear_all()
            self._empty.set()

    def _check_contact(self) -> None:
        self._timers.set("contact", _CHECK_CONTACT_EVERY, self._check_contact)
        now = time.monotonic()
        for name in self._connection.contact.in_danger(now):
            for key in list(self._topics[name].keys.values()):
                key.check_contact(now)
        self._connection.check_contact()
