# SPDX-License-Identifier: Apache-2.0
"""Publishes and increments with idempotency keys."""
import asyncio

import belfry
from stage import fails_with


async def test_a_repeat_from_another_client_returns_the_first_result(stage, broker):
    one, other = await stage.connect(broker), await stage.connect(broker)
    first, plain = await asyncio.gather(one.publish("log.a", "tea", ack="none", idempotency_key="k"),
                                        one.publish("log.a", "tea", ack="stored"))
    again = await other.publish("log.a", "tea", idempotency_key="k")
    assert [(each.ack, each.position.offset, each.idempotent, each.duplicate) for each in (first, plain, again)] == [
        ("stored", 0, True, False), ("stored", 1, False, False), ("stored", 0, True, True)]
    assert len(again) == 5
    with fails_with("IDEMPOTENCY_KEY_REUSED", belfry.PublishError) as caught:
        await other.publish("log.a", "coffee", idempotency_key="k")
    assert caught.value.published is False


async def test_a_repeated_increment_returns_its_first_sum(stage, broker):
    client = await stage.connect(broker)
    assert [await client.add("state.a", "n", 2, idempotency_key=key) for key in "klk"] == [2, 4, 2]
    again = await client.increment("state.a", "n", 2, idempotency_key="l")
    assert (again.sum, again.duplicate) == (4, True)


async def test_a_key_that_cannot_be_honoured_is_refused(stage, broker):
    client = await stage.connect(broker)
    for topic, key, code in [("live", "k", "NO_IDEMPOTENCY"), ("log.a", "ü" * 129, "BAD_IDEMPOTENCY_KEY"),
                             ("log.a", "", "INVALID_OPTION"), ("log.a", 7, "INVALID_OPTION")]:
        with fails_with(code):
            await client.publish(topic, "x", idempotency_key=key)
    assert (await client.publish("log.a", "x", ack="stored")).position.offset == 0
