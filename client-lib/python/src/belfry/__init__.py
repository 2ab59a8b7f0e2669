# SPDX-License-Identifier: Apache-2.0
"""The client library of Belfry, for asyncio. `belfry.blocking` has the same client for threads."""
from ._arguments import Duration, Headers, Key, Payload
from ._client import Client, connect
from ._errors import BelfryError, ConnectError, InvalidOption, PublishError, SubscribeError
from ._events import Attached, CaughtUp, Complete, Gap, GapCause, Item, Started, TopicGap, Verdict
from ._filter import Filter, Glob, Topic
from ._holds import Lease, Member
from ._job import Job
from ._message import Message
from ._mirror import Change, MemberEvent, Mirror
from ._options import State
from ._position_store import FilePositions, PositionStore
from ._positions import Position, Positions
from ._publishes import Ack, Published
from ._queue import Overflow
from ._request_error import RequestError
from ._start import After, Last, LastMatching, Offset, Start
from ._subscription import Subscription
from ._tls import Tls
from ._version import VERSION
from ._worker import Worker

__version__ = VERSION
__all__ = [
    "Ack", "After", "Attached", "BelfryError", "CaughtUp", "Change", "Client", "Complete", "ConnectError", "Duration",
    "FilePositions", "Filter", "Gap", "GapCause", "Glob", "Headers", "InvalidOption", "Item", "Job", "Key", "Last",
    "LastMatching", "Lease", "Member", "MemberEvent", "Message", "Mirror", "Offset", "Overflow", "Payload", "Position",
    "PositionStore", "Positions", "PublishError", "Published", "RequestError", "Start", "Started", "State",
    "SubscribeError", "Subscription", "Tls", "Topic", "TopicGap", "Verdict", "Worker", "connect",
]
