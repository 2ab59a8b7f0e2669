# SPDX-License-Identifier: Apache-2.0
"""The packets of python-socketio's managers as MessagePack, in place of pickle.

The server that has a client encodes the data with its own `json` module. So the standard library's value types travel
as they are, and any other object as the JSON text that the emitting server makes of it."""
import datetime
import decimal
import json
import uuid
from collections.abc import Callable
from typing import Any

import msgpack

# JSON can express half of a surrogate pair, as in a text that a browser has cut.
_SURROGATES = "surrogatepass"
_JSON = 1
# By the code of their extension type. A datetime is a date, too, so it comes first.
_VALUES: dict[int, tuple[type[Any], Callable[[Any], str], Callable[[str], object]]] = {
    2: (datetime.datetime, datetime.datetime.isoformat, datetime.datetime.fromisoformat),
    3: (datetime.date, datetime.date.isoformat, datetime.date.fromisoformat),
    4: (datetime.time, datetime.time.isoformat, datetime.time.fromisoformat),
    5: (datetime.timedelta, lambda span: str(span // span.resolution),
        lambda text: datetime.timedelta(microseconds=int(text))),
    6: (uuid.UUID, str, uuid.UUID),
    7: (decimal.Decimal, str, decimal.Decimal),
}


def pack(packet: dict[str, Any], json_module: Any) -> bytes:
    def extension(value: object) -> Any:
        for code, (kind, to_text, _) in _VALUES.items():
            if isinstance(value, kind):
                return msgpack.ExtType(code, to_text(value).encode())
        return msgpack.ExtType(_JSON, json_module.dumps(value).encode())
    # Data that is a tuple becomes several arguments of the event, and a list becomes one.
    packed: bytes = msgpack.packb([packet, isinstance(packet.get("data"), tuple)], default=extension,
                                  unicode_errors=_SURROGATES)
    return packed


def _value_of(code: int, data: bytes) -> object:
    return json.loads(data) if code == _JSON else _VALUES[code][2](data.decode())


def unpack(payload: bytes) -> dict[str, Any] | None:
    """None if it is no packet."""
    try:
        packet, is_tuple = msgpack.unpackb(payload, strict_map_key=False, ext_hook=_value_of,
                                           unicode_errors=_SURROGATES)
        return {**packet, "data": tuple(packet["data"])} if is_tuple else {**packet}
    except (ValueError, TypeError, KeyError, ArithmeticError):
        return None
