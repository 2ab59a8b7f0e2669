#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes a data directory with globs in its topic settings, and a group with discarded and singly retried dead letters.

usage: make_globs.py BIN FOLDER     BIN: the programs of the release; FOLDER: a new one, as stores/settings-5
"""
import make
import make_settings


def fill(broker: make.Broker) -> make.Json:
    broker.belfry("topic", "set", "--glob", "chat:*", "--replay", "disk", "--retain-messages", "100")
    broker.belfry("topic", "set", "*.eu", "--retain-messages", "7")
    for topic in ("chat:1", "chat:2.eu"):
        broker.belfry("pub", topic, "hello", "--ack", "stored")
    broker.belfry("group", "set", "billing", "--filter", "shop.orders", "--max-attempts", "1")
    for payload in "abcd":
        broker.belfry("pub", "shop.orders", payload, "--ack", "stored")
        (message,) = make_settings.post(broker, "/pull?group=billing&topic=shop.orders&wait=30s")["messages"]
        make_settings.post(broker, f"/ack?group=billing&error=declined&receipt={message['receipt']}")
    make.wait_for("dead letters", lambda: broker.belfry("group", "dead", "billing", "--json").count("\n") == 4)
    broker.belfry("group", "discard", "billing", "1")
    broker.belfry("group", "retry", "billing", "2")
    return {"retain_messages": {"chat:1": 100, "chat:2.eu": 7}, "waiting": ["a", "d"], "retried": ["c"]}


if __name__ == "__main__":
    make_settings.main(fill, __doc__)
