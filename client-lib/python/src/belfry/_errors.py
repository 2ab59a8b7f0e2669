# SPDX-License-Identifier: Apache-2.0
"""The exceptions of this package, except RequestError."""
import re
from typing import Any, Literal, TypeVar

from . import _wire as wire
from ._codes import CODES
from ._protobuf import Fields

_FIXES = dict(CODES.values())
# gRPC statuses that come without a code of Belfry.
_STATUSES = {3: "PROTOCOL_ERROR", 5: "NOT_FOUND", 7: "PERMISSION_DENIED", 9: "NO_REPLAY", 11: "BAD_POSITION",
             12: "UNSUPPORTED", 16: "UNAUTHENTICATED"}
# DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE
_RETRYABLE_STATUSES = (4, 8, 14)

E = TypeVar("E", bound="BelfryError")


class BelfryError(Exception):
    """`code` says what happened, `fix` what to do, and `retryable` whether the call may succeed later."""

    def __init__(self, code: str, message: str, *, retryable: bool = False, advise: bool = False,
                 cause: BaseException | None = None) -> None:
        """`advise`: append the fix to the message."""
        self.code = code
        self.fix = _FIXES.get(code, "")
        self.retryable = retryable
        super().__init__(f"{message}; {self.fix}" if advise else message)
        if cause is not None:
            self.__cause__ = cause

    def __reduce__(self) -> tuple[Any, ...]:
        # Celery and multiprocessing pickle exceptions.
        return type(self).__new__, (type(self), *self.args), self.__dict__


class ConnectError(BelfryError):
    """No node can be reached, or the broker does not let this client in."""


class PublishError(BelfryError):
    """A message was not published, or, if `published` is "unknown", nobody can say whether it was."""
    published: Literal[False, "unknown"] = False
    current_id: str | None = None
    """With CONDITION_FAILED: the `id` of the key's current value, if it has one."""


class SubscribeError(BelfryError):
    """The broker has refused or ended a subscription or a worker."""


class InvalidOption(BelfryError, ValueError):
    """An argument is wrong."""

    def __init__(self, message: str) -> None:
        super().__init__("INVALID_OPTION", message)


def recast(kind: type[E], error: BelfryError) -> E:
    return kind(error.code, str(error), retryable=error.retryable, cause=error.__cause__)


def closed_error(what: str = "the client") -> BelfryError:
    return BelfryError("CLIENT_CLOSED", f"{what} was closed")


def with_keys_advice(error: E, topic: str) -> E:
    """For a call that needs a key-value store. The broker says NO_REPLAY first, but replay alone would not do."""
    if error.code == "NO_REPLAY":
        error.fix = _FIXES["NO_KEYS"]
        error.args = (f"{topic} has no key-value store; {error.fix}",)
    return error


def is_shortage(error: BelfryError) -> bool:
    """The broker lacks memory or disk space."""
    return error.code in ("NODE_MEMORY", "STORE_FULL")


def timed_out(what: str, obstacle: BelfryError | None) -> BelfryError:
    """A call that has waited in vain for memory or disk space has that code instead of TIMEOUT."""
    if obstacle is None:
        return BelfryError("TIMEOUT", what, retryable=True)
    return BelfryError(obstacle.code if is_shortage(obstacle) else "TIMEOUT", f"{what}: {obstacle}", retryable=True)


def describe(error: BaseException) -> str:
    """Many exceptions have no text, and an application's `__str__` may itself raise."""
    try:
        return str(error) or type(error).__name__
    except Exception:
        return type(error).__name__


def code_name(number: int) -> str:
    return CODES[number][0] if number in CODES else f"CODE_{number}"


def error_from(error: Fields) -> BelfryError:
    """Of a belfry.v1.Error."""
    return _told(code_name(error.number(wire.Error.code)), error.text(wire.Error.text),
                 error.flag(wire.Error.retryable))


def error_of_status(status: int, message: str) -> BelfryError:
    """Of the status of a gRPC call, whose message begins with the name of a code if there is one."""
    named = re.fullmatch(r"([A-Z_]+): (.*)", message, re.DOTALL)
    if named and named[1] in _FIXES:
        return _told(named[1], named[2], status in _RETRYABLE_STATUSES)
    return _told(_STATUSES.get(status, "CONNECTION_LOST"), message or f"the call ended with status {status}",
                 status in _RETRYABLE_STATUSES)


def _told(code: str, text: str, retryable: bool) -> BelfryError:
    if code == "NO_REPLAY":  # The broker's advice is for all kinds of clients.
        return BelfryError(code, text.split(";")[0], retryable=retryable, advise=True)
    return BelfryError(code, text or code, retryable=retryable)
