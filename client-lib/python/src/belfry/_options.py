# SPDX-License-Identifier: Apache-2.0
"""What `connect` accepts, and how it is checked."""
import base64
import functools
import inspect
import os
import re
import secrets
import socket
import ssl
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import Literal, ParamSpec, TypeVar

from ._arguments import NOT_PLAIN, Duration, check_callbacks, check_integer, limit_of, size_of, why_no_topic
from ._errors import BelfryError, InvalidOption
from ._position_store import PositionStore
from ._servers import check_servers
from ._tls import Tls, context_of

State = Literal["connecting", "connected", "reconnecting", "closed"]
NAME_BYTES_MAX = 128

P = ParamSpec("P")
T = TypeVar("T")


class Options:
    def __init__(self, servers: str | Sequence[str] | None = None, *,
                 name: str | None = None,
                 tls: bool | Tls | ssl.SSLContext = False,
                 user: str | None = None,
                 password: str | None = None,
                 token: str | Callable[[], str | Awaitable[str]] | None = None,
                 timeout: Duration | None = 10,
                 publish_bytes: int | str = 64 << 20,
                 compression: Literal["gzip"] | None = None,
                 positions: str | PositionStore | None = None,
                 threads: int = 64,
                 on_state: Callable[[State, BelfryError | None], object] | None = None,
                 on_notice: Callable[[BelfryError], object] | None = None) -> None:
        named = check_servers(servers)
        self.servers = named.addresses
        if token is None:
            user = named.user if user is None else user
            password = named.password if password is None else password
        if name is not None and (not isinstance(name, str) or NOT_PLAIN.search(name)
                                 or not 0 < len(name.encode()) <= NAME_BYTES_MAX):
            raise InvalidOption(f"name: must be 1 to {NAME_BYTES_MAX} bytes without control characters, not {name!r}")
        self._name = name
        self._pid = os.getpid()
        self.tls = True if named.tls and tls is False else tls
        context_of(self.tls)
        self.login = _login_of(user, password, token)
        """The metadata "authorization", or a function that returns a token."""
        self.timeout = limit_of("timeout", timeout)
        self.publish_bytes = size_of("publish_bytes", publish_bytes, 1)
        if compression not in (None, "gzip"):
            raise InvalidOption(f"compression: must be 'gzip' or None, not {compression!r}")
        self.gzip = compression is not None
        if isinstance(positions, str) and (wrong := why_no_topic(positions)):
            raise InvalidOption(f"positions: the topic {wrong}")
        if positions is not None and not isinstance(positions, (str, PositionStore)):
            raise InvalidOption("positions: must be a topic, a FilePositions, or an object with load and save")
        self.positions = positions
        self.threads = check_integer("threads", threads, 1)
        check_callbacks(on_state=on_state, on_notice=on_notice)
        self.on_state = on_state
        self.on_notice = on_notice

    def client_name(self) -> str:
        """A worker process must not take over the session of its parent, or of its siblings."""
        if self._name is None:
            return f"{socket.gethostname()[:100]}-{os.getpid()}-{secrets.token_hex(3)}"
        suffix = f"-{os.getpid()}" if os.getpid() != self._pid or _is_one_of_equal_workers() else ""
        return self._name.encode()[:NAME_BYTES_MAX - len(suffix)].decode(errors="ignore") + suffix


def _is_one_of_equal_workers() -> bool:
    """The workers of these servers may each import the application, which then cannot see that it was forked."""
    def is_child_in(package: str) -> bool:
        module = sys.modules.get(f"{package}.process")
        return module is not None and module.current_process().name != "MainProcess"
    return ("gunicorn.arbiter" in sys.modules or "uwsgi" in sys.modules or is_child_in("billiard")
            or is_child_in("multiprocessing") and any(server in sys.modules for server in ("uvicorn", "hypercorn")))


def _login_of(user: object, password: object, token: object) -> str | Callable[[], object] | None:
    if user is None and password is None:
        return token if token is None or callable(token) else f"Bearer {check_token(token)}"
    if token is not None:
        raise InvalidOption("user: provide a token, or a user and password, not both")
    if not isinstance(user, str) or not isinstance(password, str) or ":" in user:
        raise InvalidOption('user: user and password must both be strings, and the user cannot contain ":"')
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def check_token(token: object) -> str:
    if not isinstance(token, str) or not re.fullmatch(r"[!-~]+", token.strip()):
        raise InvalidOption("token: must be a non-empty string of ASCII characters without spaces or line breaks")
    return token.strip()


def taking(make: Callable[P, Options]) -> Callable[[Callable[[Options], T]], Callable[P, T]]:
    """Gives a function of Options the parameters of Options."""
    def decorate(function: Callable[[Options], T]) -> Callable[P, T]:
        @functools.wraps(function)
        def call(*arguments: P.args, **options: P.kwargs) -> T:
            return function(make(*arguments, **options))
        setattr(call, "__signature__", inspect.signature(make).replace(return_annotation=inspect.Signature.empty))
        return call
    return decorate
