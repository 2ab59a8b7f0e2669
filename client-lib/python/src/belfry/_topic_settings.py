# SPDX-License-Identifier: Apache-2.0
"""Declares topics: a call of Admin.EnsureTopics, repeated while the cluster cannot take it."""
import asyncio
import itertools
from typing import Literal

from . import _wire as wire
from ._arguments import Duration, check_choice, check_integer, milliseconds_of, size_of
from ._connection import Connection
from ._errors import BelfryError, InvalidOption, closed_error
from ._filter import GLOB, CheckedFilter
from ._pool import Pool
from ._protobuf import Record, encode
from ._reader import NODE_FAILED, Reader
from ._tasks import Backoff, is_done_within

Replay = Literal["memory", "disk"]
Durability = Literal["sync", "async"]

_METHOD = "Admin/EnsureTopics"
# Statuses of gRPC.
_INVALID_ARGUMENT, _FAILED_PRECONDITION, _ABORTED = 3, 9, 10


def check_settings(replay: Replay | None, durability: Durability | None, retain_age: Duration | None,
                   retain_bytes: int | str | None, retain_messages: int | None, replicas: int | None,
                   keys: int | None) -> Record:
    """A belfry.v1.TopicSettings."""
    def number(name: str, value: int | None, bits: int) -> int | None:
        return None if value is None else check_integer(name, value, 0, 2**bits - 1)

    if replay is not None:
        check_choice("replay", replay, ("memory", "disk"))
    if durability is not None:
        check_choice("durability", durability, ("sync", "async"))
    age = 0 if retain_age == "none" else retain_age
    size = 0 if retain_bytes == "none" else retain_bytes
    field = wire.TopicSettings
    settings = {
        field.replay: replay, field.durability: durability,
        field.retain_age_ms: None if age is None else milliseconds_of("retain_age", age, zero=True),
        field.retain_bytes: None if size is None else size_of("retain_bytes", size),
        field.retain_messages: number("retain_messages", retain_messages, 63),
        field.replicas: number("replicas", replicas, 32), field.keys: number("keys", keys, 32)}
    if all(value is None for value in settings.values()):
        raise InvalidOption("ensure_topics: needs at least one setting, such as replay='disk'")
    return settings


class _AdminReader(Reader):
    def error_of(self, status: int, message: str) -> BelfryError:
        """The Admin service fails with plain statuses."""
        if status == _INVALID_ARGUMENT:
            return InvalidOption(message)
        if status == _FAILED_PRECONDITION:
            error = BelfryError("UNSUPPORTED", message)
            error.fix = "correct the broker's configuration"
        elif status == _ABORTED:  # The broker's advice names options of the command line.
            fix = "ensure_topics() never deletes data, so make this change with belfry topic set"
            error = BelfryError("CONDITION_FAILED", f"{message.split(';')[0]}; {fix}")
            error.fix = fix
        else:
            error = super().error_of(status, message)
        return error


class Declaration:
    def __init__(self, connection: Connection, pool: Pool, topics: CheckedFilter, settings: Record) -> None:
        self._connection, self._pool = connection, pool
        field = wire.SetTopicRequest
        which: Record = ({field.glob: topics.text} if topics.kind == GLOB
                         else {field.topic: topics.text, field.wildcard: not topics.literal})
        self._request = encode({**which, field.settings: settings})
        self._problem = BelfryError("TIMEOUT", "the broker did not respond in time", retryable=True, advise=True)

    async def make(self, timeout: float) -> None:
        attempts = self._connection.tasks.spawn(self._try_all())
        try:
            if not await is_done_within(timeout, attempts):
                raise self._problem
            if attempts.cancelled():
                raise closed_error()
            if not attempts.result():
                raise self._problem
        finally:
            attempts.cancel()

    async def _try_all(self) -> bool:
        backoff = Backoff(0.05, 1)
        for attempt in itertools.count():
            addresses = self._connection.addresses
            try:
                await self._ask(addresses[attempt % len(addresses)])
                return True
            except BelfryError as error:
                self._problem = error
            if not self._problem.retryable:
                break
            await asyncio.sleep(backoff.next())
        return False

    async def _ask(self, address: str) -> None:
        http, reader = await self._pool.acquire(address), None
        try:
            reader = _AdminReader(http, _METHOD, self._connection.login.authorization, self._request)
            while await reader.next() is not None:
                pass
        except BelfryError as error:
            if error.code in NODE_FAILED:
                http.usable = False
            raise
        finally:
            if reader is not None:
                reader.call.end()
            self._pool.release(http)
