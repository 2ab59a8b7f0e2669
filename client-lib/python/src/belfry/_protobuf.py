# SPDX-License-Identifier: Apache-2.0
"""Reads and writes protobuf messages whose shape the caller knows."""
from collections.abc import Mapping
from typing import Any


class Malformed(ValueError):
    pass


class Id(str):
    """A fixed64, as hexadecimal digits."""


# By field number. A value is None (left out), an int, a str, an Id, bytes, a nested Record, or a list of these.
Record = Mapping[int, Any]


def _varint(value: int) -> bytes:
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    out.append(value)
    return bytes(out)


_SMALL = [_varint(value) for value in range(1024)]


def varint(value: int) -> bytes:
    return _SMALL[value] if value < 1024 else _varint(value)


def to_bytes(text: str) -> bytes:
    """The inverse of `to_text`: keys and headers that are not UTF-8 survive a round trip."""
    return text.encode("utf-8", "surrogateescape")


def to_text(data: bytes) -> str:
    return data.decode("utf-8", "surrogateescape")


def encode(record: Record) -> bytes:
    out = []
    for number, values in record.items():
        for value in values if isinstance(values, list) else () if values is None else (values,):
            if isinstance(value, int):
                out += [varint(number << 3), varint(value)]
            elif isinstance(value, Id):
                out += [varint(number << 3 | 1), int(value, 16).to_bytes(8, "little")]
            else:
                if not isinstance(value, bytes):
                    value = to_bytes(value) if isinstance(value, str) else encode(value)
                out += [varint(number << 3 | 2), varint(len(value)), value]
    return b"".join(out)


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """The number, and where it ends."""
    value = shift = 0
    while at < len(data) and shift < 70:
        byte = data[at]
        at += 1
        value |= (byte & 127) << shift
        if byte < 128:
            return value, at
        shift += 7
    raise Malformed("a number is truncated")


def read_field(data: bytes, at: int) -> tuple[int, int | bytes, int]:
    """The field's number, its value, and where it ends."""
    tag = data[at]
    at += 1
    if tag > 127:
        tag, at = read_varint(data, at - 1)
    kind = tag & 7
    if kind == 0:
        value, at = read_varint(data, at)
        return tag >> 3, value, at
    if kind == 2:
        size, at = read_varint(data, at)
    elif kind in (1, 5):
        size = 8 if kind == 1 else 4
    else:
        raise Malformed(f"field {tag >> 3} has an unknown wire type")
    if at + size > len(data):
        raise Malformed(f"field {tag >> 3} is truncated")
    return tag >> 3, data[at:at + size], at + size


class Fields:
    """The fields of one message. A missing field reads as protobuf's default."""
    __slots__ = ("_values",)

    def __init__(self, data: bytes, at: int = 0) -> None:
        self._values: dict[int, list[int | bytes]] = {}
        while at < len(data):
            field, value, at = read_field(data, at)
            self._values.setdefault(field, []).append(value)

    def has(self, field: int) -> bool:
        return field in self._values

    def number(self, field: int) -> int:
        values = self._values.get(field)
        return values[-1] if values and isinstance(values[-1], int) else 0

    def flag(self, field: int) -> bool:
        return self.number(field) != 0

    def signed(self, field: int) -> int:
        value = self.number(field)
        return value >> 1 ^ -(value & 1)

    def numbers(self, field: int) -> list[int]:
        """Packed or not."""
        found = []
        for value in self._values.get(field, ()):
            if isinstance(value, int):
                found.append(value)
                continue
            at = 0
            while at < len(value):
                number, at = read_varint(value, at)
                found.append(number)
        return found

    def data(self, field: int) -> bytes:
        values = self._values.get(field)
        return values[-1] if values and isinstance(values[-1], bytes) else b""

    def text(self, field: int) -> str:
        return to_text(self.data(field))

    def texts(self, field: int) -> list[str]:
        return [to_text(value) for value in self.all(field)]

    def id(self, field: int) -> str:
        """A fixed64, as hexadecimal digits."""
        return f"{int.from_bytes(self.data(field), 'little'):x}"

    def message(self, field: int) -> "Fields":
        return Fields(self.data(field))

    def messages(self, field: int) -> list["Fields"]:
        return [Fields(value) for value in self.all(field)]

    def all(self, field: int) -> list[bytes]:
        """A repeated field of bytes."""
        return [value for value in self._values.get(field, ()) if isinstance(value, bytes)]
