#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the messages of some topics for ever. After a break it goes on, and says where messages may be missing.

usage: follow.py HOST:PORT WILDCARD [now|earliest|state]     the third word is for topics with replay: where to begin
"""
# mypy: disable-error-code="import"
import random
import sys
import time
from typing import Any, Iterator

import grpc
from belfry.v1 import broker_pb2 as v1
from belfry.v1.broker_pb2_grpc import BrokerStub

OPTIONS = [
    # A broker that does not answer for 5 s is given up, also while nobody publishes.
    ("grpc.keepalive_time_ms", 5000), ("grpc.keepalive_timeout_ms", 5000), ("grpc.http2.max_pings_without_data", 0),
    # So is one that lets connect and says nothing. One that is away is tried again as often.
    ("grpc.min_reconnect_backoff_ms", 5000), ("grpc.max_reconnect_backoff_ms", 5000),
    # gRPC's own retry of a call that meets a restart can hang for ever (seen in 1.51). This program tries again itself.
    ("grpc.enable_retries", 0),
]
PASSING = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED)


def follow(address: str, wildcard: str, start: str = "") -> Iterator[Any]:
    """Each Message, and between them what else there is to say: each SubscribeResult, Gap and Notice, and each RpcError
    after which it tries again."""
    broker = BrokerStub(grpc.insecure_channel(address, OPTIONS))
    request = v1.SubscribeRequest(filters=[v1.Filter(kind=v1.FILTER_KIND_WILDCARD, text=wildcard)], notices=True)
    if start:
        request.start.CopyFrom(v1.Start(**{start: True}))
    as_of, positions = [], {}
    while True:
        try:
            for event in broker.Subscribe(request):
                if event.HasField("batch"):
                    yield from event.batch.messages
                    for run in event.batch.runs:
                        positions[run.topic] = v1.Position(epoch=run.epoch, offset=run.base_offset + run.count)
                elif event.HasField("attached"):
                    positions[event.attached.topic] = event.attached.next
                else:
                    # A refusal has no position.
                    if event.HasField("subscribed") and not event.subscribed.HasField("error"):
                        as_of = event.subscribed.as_of
                        if event.subscribed.live_too or not start:
                            request.reconnected = True  # the next time
                    yield getattr(event, event.WhichOneof("event"))
        except grpc.RpcError as error:
            if error.code() not in PASSING:
                raise
            yield error
        if as_of:  # topics with replay go on where they were
            topics = [v1.TopicPosition(topic=topic, next=position) for topic, position in positions.items()]
            request.start.resume.CopyFrom(v1.Resume(
                topics=topics, others_after=as_of, others_from_earliest=start != "now", state=start == "state"))
        time.sleep(random.uniform(0.5, 1.5))  # all the others come back, too


def main() -> None:
    for event in follow(*sys.argv[1:]):
        if isinstance(event, v1.Message):
            line = f"{event.topic}: {event.payload.decode(errors='replace')}"
        elif isinstance(event, v1.Gap):
            missing = f"{event.count} messages are" if event.count_known else "messages may be"
            line = f"({missing} missing: {v1.GapCause.Name(event.cause)})"
        elif isinstance(event, v1.SubscribeResult):
            line = f"({v1.Verdict.Name(event.verdict)})"
        elif isinstance(event, v1.Notice):
            line = f"({event.error.text})"
        else:
            line = f"({event.details()}; trying again)"
        print(line, flush=True)


if __name__ == "__main__":
    main()
