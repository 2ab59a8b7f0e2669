# SPDX-License-Identifier: Apache-2.0
"""The hidden topics by which clients find each other (belfry.v1.Message.topic): a client's mailbox, its holder, and
the address of a key."""
import re
import secrets
from collections.abc import Callable

from ._arguments import TOPIC_BYTES_MAX
from ._connection import Connection
from ._errors import BelfryError, InvalidOption
from ._filter import LITERAL, CheckedFilter
from ._protobuf import to_bytes
from ._subscriber import Handler, Subscriber, ignore

MAILBOX, HOLDER = "$m", "$h"


def address_of(topic: str, key: str) -> str:
    """Where requests to the holders of a key go."""
    address = f"$k{to_bytes(key).hex()}.{topic}"
    if len(address.encode()) > TOPIC_BYTES_MAX:
        raise InvalidOption("key: too long for requests; the topic length plus twice the key length must be at most "
                            f"{TOPIC_BYTES_MAX - 3} bytes")
    return address


def is_mailbox(topic: str) -> bool:
    return re.match(r"\$m[0-9a-f]*\.", topic) is not None


class OwnTopic:
    """A client's mailbox or holder. The client subscribes to it when it is first needed."""

    def __init__(self, connection: Connection, prefix: str, on_open: Callable[[], None], on_message: Handler,
                 on_failed: Callable[[BelfryError], None]) -> None:
        """After `on_failed`, the next call of `open` tries again."""
        self.name = ""
        self.is_open = False
        self._connection, self._prefix = connection, prefix
        self._on_open, self._on_message, self._on_failed = on_open, on_message, on_failed
        self._subscriber: Subscriber | None = None

    @property
    def refusal(self) -> BelfryError | None:
        return None if self._subscriber is None else self._subscriber.refusal

    def open(self) -> None:
        if self._subscriber is not None:
            return
        self.name = f"{self._prefix}{secrets.token_hex(12)}.{self._connection.user}"
        self._subscriber = Subscriber(self._connection, CheckedFilter(LITERAL, self.name), self._on_message,
                                      on_gap=ignore)
        self._subscriber.watch(self._opened, self._failed)

    def close(self) -> None:
        if self._subscriber is not None:
            self._subscriber.end()

    def _opened(self) -> None:
        self.is_open = True
        self._on_open()

    def _failed(self, error: BelfryError) -> None:
        self._subscriber, self.is_open = None, False
        self._on_failed(error)
