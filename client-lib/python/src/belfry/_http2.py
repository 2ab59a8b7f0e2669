# SPDX-License-Identifier: Apache-2.0
"""As much of an HTTP/2 client (RFC 9113) as gRPC calls to a broker need."""
import asyncio
import contextlib
import os
import struct
import weakref
from collections import deque
from typing import Any, Protocol
from urllib.parse import unquote

import hpack

from . import _tls
from ._endpoints import unix_path
from ._errors import BelfryError, describe, error_of_status
from ._gzip import compress

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PING, _GOAWAY, _WINDOW_UPDATE, _CONTINUATION = 0, 1, 3, 4, 6, 7, 8, 9
_END_STREAM = _ACK = 1
_END_HEADERS, _PADDED, _PRIORITY = 4, 8, 32
_HEADER_TABLE_SIZE, _ENABLE_PUSH, _MAX_CONCURRENT_STREAMS, _INITIAL_WINDOW_SIZE, _MAX_FRAME_SIZE = 1, 2, 3, 4, 5
_CANCEL = 8
_DEFAULT_WINDOW = 65_535
# A frame's length and type, its flags and its stream.
_FRAME = struct.Struct(">IBI")
_NUMBER = struct.Struct(">I")
_SETTING = struct.Struct(">HI")
# Of a gRPC message: whether it is compressed, and its length.
_PREFIX = struct.Struct(">BI")
# A status of gRPC.
# For a response that is not gRPC, as "HTTP to gRPC Status Code Mapping" specifies. All others are UNKNOWN.
_STATUS_OF_HTTP = {"400": 13, "401": 16, "403": 7, "404": 12, "429": 14, "502": 14, "503": 14, "504": 14}
_UNKNOWN = 2

_WINDOW = 4 << 20
_FRAME_MAX = 64 << 10
_HEADERS_MAX = 1 << 20
_READ_BYTES = 256 << 10

# By the id of the process that has opened them.
_connections: "dict[int, weakref.WeakSet[Http2Connection]]" = {}


def leave_inherited_sockets() -> None:
    """A forked child must neither write to its parent's connections nor keep them open. Their file descriptors stay
    in use, because their socket objects still own them."""
    for connection in [each for pid in list(_connections) if pid != os.getpid() for each in _connections.pop(pid, ())]:
        with contextlib.suppress(OSError):  # The child may have closed the descriptor, or used it again.
            if os.path.samestat(os.fstat(connection.descriptor), connection.socket):
                nothing = os.open(os.devnull, os.O_RDONLY)
                os.dup2(nothing, connection.descriptor, inheritable=False)
                os.close(nothing)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=leave_inherited_sockets)


def _frame(kind: int, flags: int, stream: int, body: bytes | memoryview = b"") -> bytes:
    return _FRAME.pack(len(body) << 8 | kind, flags, stream) + body


class CallEvents(Protocol):
    def on_message(self, data: bytes) -> None:
        ...

    def on_compressed(self, packed: bytes) -> None:
        """In place of `on_message`. The receiver decides when to inflate it."""

    def on_writable(self) -> None:
        """The call is no longer `busy`."""

    def on_end(self, error: BelfryError | None) -> None:
        """Once, and last."""

    def error_of(self, status: int, message: str) -> BelfryError:
        """What a status of gRPC means for this call."""


class Call:
    """One gRPC call: a stream whose body is messages with a prefix, both ways."""

    def __init__(self, connection: "Http2Connection", stream: int, events: CallEvents) -> None:
        self.paused = False
        """While it is set, the broker gets no credit for more data. Call `grant` after resetting it."""
        self.window = connection.initial_window
        self._connection = connection
        self._stream = stream
        self._events = events
        self._unsent: deque[memoryview] = deque()
        self._finishing = False
        self._over = False
        self._used = 0
        # Of a message that is not complete yet: its parts, and how many bytes are missing.
        self._parts: list[bytes] = []
        self._missing = 0

    @property
    def busy(self) -> bool:
        """What is sent now would have to wait."""
        return bool(self._unsent) or self._connection.congested or self._connection.is_closing

    def send(self, message: bytes, last: bool = False) -> None:
        if self._over or self._finishing:
            return
        self._finishing = last
        if self._connection.gzip and (packed := compress(message)):
            self._unsent.append(memoryview(_PREFIX.pack(1, len(packed)) + packed))
        else:
            self._unsent.append(memoryview(_PREFIX.pack(0, len(message)) + message))
        self._write()

    def end(self, error: BelfryError | None = None, *, reset: bool = True) -> None:
        if not self._over:
            self._over = True
            self._unsent.clear()
            self._connection.forget(self._stream, reset)
            self._events.on_end(error)

    def grant(self) -> None:
        if self._used >= _WINDOW // 4 and not self.paused and not self._over:
            self._connection.write(_frame(_WINDOW_UPDATE, 0, self._stream, _NUMBER.pack(self._used)))
            self._used = 0

    def resume_writing(self) -> None:
        self._write()
        if not self.busy and not self._over:
            self._events.on_writable()

    def _write(self) -> None:
        connection, unsent = self._connection, self._unsent
        frames = []
        while unsent and (room := min(self.window, connection.window, connection.frame_max)) > 0:
            part = unsent.popleft()
            if len(part) > room:
                unsent.appendleft(part[room:])
                part = part[:room]
            self.window -= len(part)
            connection.window -= len(part)
            frames.append(_frame(_DATA, _END_STREAM if self._finishing and not unsent else 0, self._stream, part))
        if frames:
            connection.write(b"".join(frames))

    def on_data(self, data: bytes, used: int) -> None:
        self._used += used
        if self._parts:
            self._parts.append(data)
            self._missing -= len(data)
            if self._missing > 0:
                return self.grant()
            data = b"".join(self._parts)
            self._parts = []
        at, end = 0, len(data)
        while at < end and not self._over:
            compressed, size = _PREFIX.unpack_from(data, at) if end - at >= 5 else (0, 0)
            if compressed and not (compressed == 1 and self._connection.gzip):
                return self.end(BelfryError("PROTOCOL_ERROR", "the broker sent a compressed message"))
            stop = at + 5 + size
            if stop > end:
                self._parts, self._missing = [data[at:]], stop - end
                break
            if compressed:
                self._events.on_compressed(data[at + 5:stop])
            else:
                self._events.on_message(data[at + 5:stop])
            at = stop
        self.grant()

    def on_headers(self, headers: dict[str, str]) -> None:
        if "grpc-status" in headers:
            status = int(headers["grpc-status"])
            error = self._events.error_of(status, unquote(headers.get("grpc-message", ""))) if status else None
            self.end(error, reset=not self._finishing)
        elif (http := headers.get(":status", "200")) != "200" and not http.startswith("1"):
            self.end(error_of_status(_STATUS_OF_HTTP.get(http, _UNKNOWN),
                                     f"HTTP status {http} from {self._connection.address}"))


class Http2Connection(asyncio.BufferedProtocol):
    def __init__(self, address: str, secure: bool, gzip: bool) -> None:
        self.address = address
        self._authority = address if unix_path(address) is None else "localhost"
        self.gzip = gzip
        """Its calls compress large messages, in both directions."""
        self.calls: dict[int, Call] = {}
        self.calls_max = 100
        self.usable = True
        """It takes new calls."""
        self.reached = False
        """The other side has answered in HTTP/2."""
        self.gone: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.descriptor = -1
        self.socket: os.stat_result
        # What the other side allows.
        self.window = self.initial_window = _DEFAULT_WINDOW
        self.frame_max = 16_384
        self.congested = False
        self._secure = secure
        self.error: BelfryError | None = None
        self._transport: asyncio.Transport | None = None
        self._encoder = hpack.Encoder()
        self._decoder = hpack.Decoder(_HEADERS_MAX)
        self._next_stream = 1
        self._buffer = memoryview(bytearray(_READ_BYTES))
        self._filled = 0
        self._used = 0
        self._header_block = b""
        self._header_flags = 0

    @property
    def is_closing(self) -> bool:
        return self._transport is None or self._transport.is_closing()

    def call(self, method: str, authorization: str | None, events: CallEvents) -> Call:
        """`method`: SERVICE/METHOD."""
        if self.error is not None:
            raise self.error
        stream = self._next_stream
        self._next_stream += 2
        self.usable = self.usable and stream < 1 << 30
        headers = [(":method", "POST"), (":scheme", "https" if self._secure else "http"),
                   (":path", f"/belfry.v1.{method}"), (":authority", self._authority),
                   ("content-type", "application/grpc"), ("te", "trailers")]
        if self.gzip:
            headers += [("grpc-encoding", "gzip"), ("grpc-accept-encoding", "gzip")]
        block = self._encoder.encode(headers + ([("authorization", authorization)] if authorization else []),
                                     huffman=False)
        for at in range(0, len(block), self.frame_max):
            flags = _END_HEADERS if at + self.frame_max >= len(block) else 0
            self.write(_frame(_CONTINUATION if at else _HEADERS, flags, stream, block[at:at + self.frame_max]))
        call = self.calls[stream] = Call(self, stream, events)
        return call

    def forget(self, stream: int, reset: bool) -> None:
        del self.calls[stream]
        if reset:
            self.write(_frame(_RST_STREAM, 0, stream, _NUMBER.pack(_CANCEL)))

    def write(self, data: bytes) -> None:
        if self._transport is not None and not self._transport.is_closing():
            self._transport.write(data)

    def abort(self, error: BelfryError) -> None:
        """Ends the connection now, and its calls with `error`."""
        self.usable = False
        self.descriptor = -1
        self.error = self.error or error
        transport, self._transport = self._transport, None
        if transport is not None:
            transport.abort()
        for call in list(self.calls.values()):
            call.end(error)

    # ---- asyncio.BufferedProtocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport  # type: ignore[assignment]
        self.descriptor = transport.get_extra_info("socket").fileno()
        self.socket = os.fstat(self.descriptor)
        _connections.setdefault(os.getpid(), weakref.WeakSet()).add(self)
        settings = (_ENABLE_PUSH, 0), (_INITIAL_WINDOW_SIZE, _WINDOW), (_MAX_FRAME_SIZE, _FRAME_MAX)
        self.write(_PREFACE + _frame(_SETTINGS, 0, 0, b"".join(_SETTING.pack(*each) for each in settings))
                   + _frame(_WINDOW_UPDATE, 0, 0, _NUMBER.pack(2 * _WINDOW - _DEFAULT_WINDOW)))

    def connection_lost(self, error: Exception | None) -> None:
        if self.reached:
            lost = f"{self.address}: {describe(error)}" if error else f"{self.address} closed the connection"
            self.abort(BelfryError("CONNECTION_LOST", lost, retryable=True, cause=error))
        else:
            self.abort(failure_of(self.address, error, self._secure))
        if not self.gone.done():
            self.gone.set_result(None)

    def pause_writing(self) -> None:
        self.congested = True

    def resume_writing(self) -> None:
        self.congested = False
        self._resume_calls()

    def get_buffer(self, _: int) -> memoryview:
        return self._buffer[self._filled:]

    def buffer_updated(self, count: int) -> None:
        buffer, at, end = self._buffer, 0, self._filled + count
        try:
            while end - at >= 9 and self._transport is not None:
                head, flags, stream = _FRAME.unpack_from(buffer, at)
                kind, stop = head & 255, at + 9 + (head >> 8)
                if head >> 8 > _FRAME_MAX or not self.reached and kind != _SETTINGS:
                    raise ValueError("no HTTP/2 frame")
                if stop > end:
                    break
                self._on_frame(kind, flags, stream, bytes(buffer[at + 9:stop]))
                at = stop
        except (ValueError, IndexError, struct.error, hpack.HPACKError) as error:
            self.abort(BelfryError("PROTOCOL_ERROR", f"{self.address} does not speak Belfry's protocol ({error})",
                                   advise=True, cause=error))
        self._filled = end - at if self._transport is not None else 0
        if self._filled:
            buffer[:end - at] = buffer[at:end]

    # ---- frames

    def _on_frame(self, kind: int, flags: int, stream: int, body: bytes) -> None:
        call = self.calls.get(stream)
        size = len(body)
        if flags & _PADDED and kind in (_DATA, _HEADERS):
            body = body[1:size - body[0]]
        if kind == _DATA:
            self._used += size
            if self._used >= _WINDOW // 2:
                self.write(_frame(_WINDOW_UPDATE, 0, 0, _NUMBER.pack(self._used)))
                self._used = 0
            if call is not None:
                call.on_data(body, size)
                if flags & _END_STREAM:
                    self._end_early(call)
        elif kind in (_HEADERS, _CONTINUATION):
            self._on_headers(kind, flags, call, body)
        elif kind == _WINDOW_UPDATE:
            if window_of := call if stream else self:
                window_of.window += _NUMBER.unpack(body)[0]
                self._resume_calls()
        elif kind == _SETTINGS and not flags & _ACK:
            self._on_settings({name: value for name, value in _SETTING.iter_unpack(body)})
        elif kind == _PING and not flags & _ACK:
            self.write(_frame(_PING, _ACK, 0, body))
        elif kind == _RST_STREAM and call is not None:
            self._end_early(call)
        elif kind == _GOAWAY:
            self.usable = False
            for unseen in [each for number, each in self.calls.items() if number > _NUMBER.unpack_from(body)[0]]:
                self._end_early(unseen)

    def _on_headers(self, kind: int, flags: int, call: Call | None, body: bytes) -> None:
        if kind == _HEADERS:
            self._header_block, self._header_flags = body[5 if flags & _PRIORITY else 0:], flags
        elif len(self._header_block) < _HEADERS_MAX:
            self._header_block += body
        if not flags & _END_HEADERS:
            return
        # Also for a call that has ended, because each block changes the decoder's table.
        headers: dict[Any, Any] = dict(self._decoder.decode(self._header_block))
        if call is not None:
            call.on_headers(headers)
            if self._header_flags & _END_STREAM:
                self._end_early(call)

    def _on_settings(self, settings: dict[int, int]) -> None:
        self.reached = True
        if _HEADER_TABLE_SIZE in settings:
            self._encoder.header_table_size = min(settings[_HEADER_TABLE_SIZE], 4096)
        self.calls_max = settings.get(_MAX_CONCURRENT_STREAMS, self.calls_max)
        self.frame_max = max(settings.get(_MAX_FRAME_SIZE, self.frame_max), 16_384)
        growth = settings.get(_INITIAL_WINDOW_SIZE, self.initial_window) - self.initial_window
        self.initial_window += growth
        for call in self.calls.values():
            call.window += growth
        self.write(_frame(_SETTINGS, _ACK, 0))
        self._resume_calls()

    def _resume_calls(self) -> None:
        for call in list(self.calls.values()):
            call.resume_writing()

    def _end_early(self, call: Call) -> None:
        call.end(BelfryError("CONNECTION_LOST", f"{self.address} ended the call without a status", retryable=True),
                 reset=False)


def failure_of(address: str, error: BaseException | None, secure: bool) -> BelfryError:
    """Of a connection on which the other side has not answered."""
    if explained := _tls.explain(error):
        return BelfryError("CONNECTION_LOST", f"{address}: {explained}", cause=error)
    if error is None or isinstance(error, (ConnectionResetError, BrokenPipeError)):
        # A node that is starting or stopping closes connections, too.
        hint = ("it may need a client certificate, or not use TLS on this port" if secure
                else "if it uses TLS on this port, set `tls`")
        return BelfryError("CONNECTION_LOST", f"{address} closed the connection; {hint}", retryable=True, cause=error)
    is_plain = isinstance(error, (ConnectionError, FileNotFoundError, PermissionError))
    why = os.strerror(error.errno) if is_plain and isinstance(error, OSError) and error.errno else describe(error)
    return BelfryError("CONNECTION_LOST", f"{address}: {why}", retryable=True, advise=True, cause=error)
