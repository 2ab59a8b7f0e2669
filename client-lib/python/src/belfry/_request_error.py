# SPDX-License-Identifier: Apache-2.0
"""The one exception that holds messages."""
from . import _errors
from ._errors import BelfryError
from ._message import Message


class RequestError(BelfryError):
    """A request did not get the replies that it wanted."""
    replies: tuple[Message, ...] = ()
    """The successful replies that did arrive."""


# A pickle names its class's module, and Celery passes exceptions between processes with different releases.
RequestError.__module__ = _errors.__name__
vars(_errors)["RequestError"] = RequestError
