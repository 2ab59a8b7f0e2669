# SPDX-License-Identifier: Apache-2.0
"""A received message, and the hot path that reads messages from a frame."""
import json
import re
from datetime import datetime, timedelta, timezone
from typing import Any

from . import _wire as wire
from ._positions import Position
from ._protobuf import Fields, Malformed, read_field, read_varint, to_text

_UNIX_EPOCH = datetime.fromtimestamp(0, timezone.utc)
_TOPIC_TAG = wire.Message.topic << 3 | 2
_PAYLOAD_TAG = wire.Message.payload << 3 | 2


class Message:
    """A received message. Only the topic and the payload are decoded before they are asked for."""
    __slots__ = ("topic", "payload", "position", "_rest", "_decoded")
    _decoded: Fields

    def __init__(self, topic: str, payload: bytes, rest: bytes = b"") -> None:
        self.topic = topic
        self.payload = payload
        self.position: Position | None = None
        """The message's place in the log of a replay topic."""
        self._rest = rest

    def text(self) -> str:
        return self.payload.decode(errors="replace")

    def json(self) -> Any:
        return json.loads(self.payload)

    @property
    def key(self) -> str:
        return self._fields().text(wire.Message.key)

    @property
    def headers(self) -> dict[str, str]:
        return dict(self.header_items())

    def header_items(self) -> list[tuple[str, str]]:
        """All headers in order, including those whose name is repeated."""
        return [(header.text(wire.Header.key), header.text(wire.Header.value))
                for header in self._fields().messages(wire.Message.headers)]

    @property
    def time(self) -> datetime:
        """When the broker received the message."""
        return _UNIX_EPOCH + timedelta(microseconds=self._fields().number(wire.Message.time_unix_us))

    @property
    def publisher(self) -> str:
        """The authenticated user who published the message; empty without authentication."""
        return self._fields().text(wire.Message.publisher)

    @property
    def id(self) -> str:
        """The position as a short text, for `After` and `if_id`; empty for a live message."""
        return self.position.id if self.position else ""

    @property
    def uid(self) -> str | None:
        """An idempotency key that, unlike `id`, survives a restore; None for a live message."""
        if self.position is None:
            return None
        origin = next((value for name, value in self.header_items() if name == "belfry-origin"), "")
        if not re.fullmatch("[0-9]+-[0-9]+", origin):
            origin = f"{self._fields().number(wire.Message.time_unix_us)}-{self.position.offset}"
        return f"{self.topic}/{origin}"

    def _fields(self) -> Fields:
        try:
            return self._decoded
        except AttributeError:
            self._decoded = Fields(self._rest)
            return self._decoded

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.topic}: {self.payload[:200]!r}{'…' if len(self.payload) > 200 else ''}>"


def with_topic(message: Message, topic: str) -> Message:
    return Message(topic, message.payload, message._rest)


def read_messages(data: bytes, at: int, field: int) -> tuple[list[Message], dict[int, int | bytes]]:
    """Of a Deliver or a MessageBatch, whose messages are in `field` and whose runs are in the next. Also returns the
    other fields. Each message gets its own bytes, so keeping it does not keep the frame."""
    messages: list[Message] = []
    others: dict[int, int | bytes] = {}
    runs = []
    tag = field << 3 | 2
    end = len(data)
    # The encoded topic field of the previous message.
    head, head_size, topic = b"\xff", 1, ""
    while at < end:
        if data[at] != tag:
            number, value, at = read_field(data, at)
            if number == field + 1 and isinstance(value, bytes):
                runs.append(Fields(value))
            else:
                others[number] = value
            continue
        size = data[at + 1]
        if size < 128:
            at += 2
        elif data[at + 2] < 128:
            size += (data[at + 2] << 7) - 128
            at += 3
        else:
            size, at = read_varint(data, at + 1)
        stop = at + size
        if data[at:at + head_size] != head:
            # The broker writes the topic first, and then the payload unless it is empty.
            if data[at] != _TOPIC_TAG:
                raise Malformed("a message does not begin with its topic")
            size, begin = read_varint(data, at + 1)
            head, topic = data[at:begin + size], to_text(data[begin:begin + size])
            head_size = len(head)
        at += head_size
        size = 0
        if at < stop and data[at] == _PAYLOAD_TAG:
            size = data[at + 1]
            if size < 128:
                at += 2
            elif data[at + 2] < 128:
                size += (data[at + 2] << 7) - 128
                at += 3
            else:
                size, at = read_varint(data, at + 1)
        rest = at + size
        if not rest <= stop <= end:
            raise Malformed("a message is truncated")
        messages.append(Message(topic, data[at:rest], data[rest:stop]))
        at = stop
    for run in runs:
        epoch, first = run.id(wire.Run.epoch), run.number(wire.Run.first_index)
        for offset, message in enumerate(messages[first:first + run.number(wire.Run.count)],
                                         run.number(wire.Run.base_offset)):
            message.position = Position(epoch, offset)
    return messages, others
