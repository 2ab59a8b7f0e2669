# SPDX-License-Identifier: Apache-2.0
"""What proto/transcripts/abandoned.txt leaves out: publishes that are cancelled, never sent, or not acknowledged."""
import asyncio
import contextlib

import pytest

from belfry import BelfryError, PublishError, _wire as wire
from belfry._protobuf import Fields, encode
from belfry._publishes import NONE, STORED, Publishes


@contextlib.contextmanager
def queue():
    publishes = Publishes(1 << 20, lambda: None, lambda _: None, lambda: None)
    yield publishes
    publishes.close(BelfryError("CLIENT_CLOSED", "the test is over"))


def send(publishes, ack=STORED):
    result = publishes.add("log.a", b"", ack)
    publishes.next_frame()
    return result


def next_abandoned_through(publishes):
    publishes.add("log.a", b"", STORED)
    return Fields(publishes.next_frame()).message(wire.ClientFrame.publish).number(wire.PublishBatch.abandoned_through)


@pytest.mark.parametrize("reconnect", [Publishes.on_new_session, lambda publishes: publishes.on_resumed(1)])
async def test_a_cancelled_publish_is_abandoned_at_a_reconnect(reconnect):
    with queue() as publishes:
        send(publishes).cancel()
        reconnect(publishes)
        assert next_abandoned_through(publishes) == 1


async def test_a_resent_publish_is_abandoned_when_it_is_cancelled():
    with queue() as publishes:
        result = send(publishes)
        publishes.on_new_session()
        publishes.next_frame()
        result.cancel()
        await asyncio.sleep(0)
        assert next_abandoned_through(publishes) == 1


@pytest.mark.parametrize("outcome, abandoned", [(0, 0), (1, 0), (2, 1)], ids=["ok", "failed", "unknown"])
async def test_the_result_of_a_cancelled_publish_decides(outcome, abandoned):
    with queue() as publishes:
        send(publishes).cancel()
        publishes.on_results(Fields(encode({wire.PublishResults.outcomes: {
            wire.PublishOutcome.sequence: 1, wire.PublishOutcome.outcome: outcome}})))
        publishes.on_new_session()
        assert next_abandoned_through(publishes) == abandoned


async def test_publishes_that_are_unsent_or_need_no_ack_are_not_abandoned():
    with queue() as publishes:
        send(publishes, NONE)
        with pytest.raises(PublishError):
            await publishes.add("log.a", b"", STORED, timeout=0.01)
        publishes.on_new_session()
        assert next_abandoned_through(publishes) == 0
