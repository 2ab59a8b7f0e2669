# SPDX-License-Identifier: Apache-2.0
"""The option `compression`: gzip for single messages of gRPC."""
import zlib

from ._errors import BelfryError

# gzip gains little on a smaller message.
_ABOVE_BYTES = 1024
# Twice the largest payload that a broker can be set to accept.
_INFLATED_MAX = 32 << 20
# zlib's name for the gzip format.
_WINDOW_BITS = 16 + zlib.MAX_WBITS


def compress(message: bytes) -> bytes | None:
    """None if the message is better sent as it is."""
    if len(message) <= _ABOVE_BYTES:
        return None
    packer = zlib.compressobj(zlib.Z_BEST_SPEED, wbits=_WINDOW_BITS)
    packed = packer.compress(message) + packer.flush()
    return packed if len(packed) < len(message) else None


def inflate(packed: bytes) -> bytes:
    """Stops as soon as the result exceeds the limit."""
    unpacker = zlib.decompressobj(_WINDOW_BITS)
    try:
        message = unpacker.decompress(packed, _INFLATED_MAX + 1)
    except zlib.error as error:
        raise _unreadable(f"is not valid gzip ({error})") from error
    if len(message) > _INFLATED_MAX:
        del message  # The error's traceback would keep it.
        raise _unreadable(f"inflates to more than {_INFLATED_MAX >> 20} MiB")
    if not unpacker.eof or unpacker.unused_data:
        raise _unreadable(f"is not valid gzip ({'bytes follow its end' if unpacker.eof else 'it is truncated'})")
    return message


def _unreadable(what: str) -> BelfryError:
    return BelfryError("PROTOCOL_ERROR", f"the broker sent a message that {what}", advise=True)
