#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes a data directory with partial topic settings, and a group with pages of positions and with backoffs.

usage: make_settings.py BIN FOLDER     BIN: the programs of the release; FOLDER: a new one, as stores/settings-4
"""
import json
import pathlib
import sys
import tempfile
import urllib.request
from collections.abc import Callable
from typing import Any

import make

CONFIGURATION = """\
[node]
id = "keeper"
data_dir = "data"
runtime_dir = "run"

[listen]
web = "127.0.0.1:0"

[store]
free_min = "16MiB"
ballast = "0B"

[[topics]]
match = "shop.flags"
replay = "disk"
keys = 100

[[topics]]
match = "shop.>"
replay = "disk"
"""

# shop.> gets two parts, one on each side of *.flags.
SETTINGS = (
    ("shop.>", "--retain-bytes", "1MiB"),
    ("*.flags", "--retain-bytes", "2MiB", "--retain-messages", "5000"),
    ("shop.>", "--retain-messages", "9000"),
    ("shop.orders", "--retain-messages", "2000"),
)
MESSAGES = 600


def post(broker: make.Broker, target: str) -> Any:
    web = json.loads((broker.folder / "ports").read_text())["web"]
    with urllib.request.urlopen(f"http://127.0.0.1:{web}{target}", b"", make.PATIENCE) as answer:
        return json.load(answer)


def fill(broker: make.Broker) -> make.Json:
    for words in SETTINGS:
        broker.belfry("topic", "set", *words)
    broker.belfry("put", "shop.flags", "search", "on")
    broker.belfry("group", "set", "billing", "--filter", "shop.orders", "--backoff", "10s")
    broker.publisher.publish(1, [{"topic": "shop.orders", "payload": b"%d" % n} for n in range(MESSAGES)])
    messages: list[make.Json] = []
    while len(messages) < MESSAGES:
        messages += post(broker, "/pull?group=billing&topic=shop.orders&limit=1000&wait=1s")["messages"]
    # Of three messages, one fails, one is acknowledged and one stays in flight.
    for first, more in enumerate(("&error=later", "")):
        receipts = ",".join(each["receipt"] for each in messages[first::3])
        post(broker, f"/ack?group=billing{more}&receipt={receipts}")
    make.wait_for("pages", lambda: "page:1:" in broker.belfry("fetch", "belfry.group.billing", "--from", "state"))
    shown = {topic: make.json_lines(broker.belfry("topic", "show", topic, "--json"))[0]
             for topic in ("shop.flags", "shop.orders", "shop.other", "town.flags")}
    return {"messages": MESSAGES, "first_uid": messages[0]["uid"],
            "topics": {topic: {key: each[key] for key in make.KEPT} for topic, each in shown.items()}}


def main(write: Callable[[make.Broker], make.Json], usage: str | None) -> None:
    if len(sys.argv) != 3:
        sys.exit(usage)
    with tempfile.TemporaryDirectory(prefix="belfry-store-") as name:
        folder = pathlib.Path(name)
        (folder / "belfry.toml").write_text(CONFIGURATION)
        broker = make.Broker(pathlib.Path(sys.argv[1]).resolve(), folder)
        try:
            expected = write(broker)
        finally:
            broker.end()
        make.keep(folder, pathlib.Path(sys.argv[2]).resolve(), expected)


if __name__ == "__main__":
    main(fill, __doc__)
