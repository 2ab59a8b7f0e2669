# SPDX-License-Identifier: Apache-2.0
"""For calls from web requests, which must not pile up while the broker is down."""
import time
from collections.abc import Sequence
from typing import Any

from ._arguments import Key
from ._client import Client
from ._errors import ConnectError, PublishError, closed_error
from ._options import Options
from ._tasks import is_done_within

# In seconds: between attempts while a call waits, and how long a call waits for an attempt in a long outage.
_ATTEMPT_EVERY, _ATTEMPT_PATIENCE = 0.1, 0.5
_DEFAULT_TIMEOUT = 2


def options_of(servers: str | Sequence[str] | None, options: dict[str, Any]) -> Options:
    return Options(servers, timeout=options.get("timeout", _DEFAULT_TIMEOUT),
                   **{name: value for name, value in options.items() if name != "timeout"})


async def wait_for_session(client: Client) -> None:
    """Waits out the first `timeout` of an outage, which covers a restart. Later it makes one attempt, and raises if
    that fails: a ConnectError before the first session, and a PublishError after it."""
    connection = client._connection
    began, attempted = time.monotonic(), None
    while connection.state != "connected":
        if connection.state == "closed":
            raise closed_error()
        now, problem = time.monotonic(), connection.problem
        is_long = now >= connection.down_since + connection.options.timeout
        if not connection.is_refused and (attempted is None or not is_long and now >= attempted + _ATTEMPT_EVERY):
            attempted = now if connection.attempt_now() else attempted
        has_failed = attempted is not None and not connection.is_attempting or now >= began + _ATTEMPT_PATIENCE
        if problem is not None and (connection.is_refused or is_long and has_failed):
            kind = ConnectError if connection.state == "connecting" else PublishError
            raise kind(problem.code, f"cannot connect: {problem}", retryable=problem.retryable, cause=problem.__cause__)
        await is_done_within(_ATTEMPT_EVERY, connection.state_change)


async def publish_promptly(client: Client, topic: str, payload: bytes, key: Key | None = None) -> None:
    if client.state != "connected":
        await wait_for_session(client)
    await client.publish(topic, payload, key=key)
