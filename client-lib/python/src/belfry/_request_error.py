# SPDX-License-Identifier: Apache-2.0
"""The one exception that holds messages."""
from ._errors import BelfryError
from ._message import Message


class RequestError(BelfryError):
    """A request did not get the replies that it wanted."""
    replies: tuple[Message, ...] = ()
    """The successful replies that did arrive."""
