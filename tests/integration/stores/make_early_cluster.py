#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the data directories of a stopped cluster of three nodes, with all that 0.1, 0.2 or 0.3 can store.

usage: make_early_cluster.py MINOR BIN FOLDER     MINOR: 1, 2 or 3; BIN: the programs of that release; FOLDER: a new
                                                  one, as stores/cluster-0.1
"""
import pathlib
import shutil
import subprocess
import sys
import tempfile

import make

NODES = ("a", "b", "c")
CONFIGURATION = """\
[node]
id = "{node}"
data_dir = "data"
runtime_dir = "run"

[cluster]
nodes = ["a", "b", "c"]
seeds = [{seeds}]

[store]
free_min = "16MiB"
ballast = "0B"

[[topics]]
match = "orders.>"
replay = "disk"
"""
# So many that each node of 0.1 has some, and most shards of the later releases.
ORDERS = tuple(f"orders.{number}" for number in range(24))
KEPT = ("replay", "replicas", "retain_messages", "keys", "epoch", "floor", "head")


def configure(folder: pathlib.Path, node: str, seed: str = "") -> None:
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "belfry.toml").write_text(CONFIGURATION.format(node=node, seeds=seed and f'"{seed}"'))


def insist(broker: make.Broker, *words: str) -> None:
    """These releases have no command that waits for the cluster to form."""
    def succeeds() -> bool:
        try:
            broker.belfry(*words)
        except subprocess.CalledProcessError:
            return False
        return True
    make.wait_for(" ".join(words), succeeds)


def fill(broker: make.Broker, minor: int) -> list[str]:
    """Returns the topics."""
    topics = list(ORDERS)
    if minor >= 2:
        insist(broker, "topic", "set", "audit.>", "--replay", "disk", "--replicas", "3", "--retain-messages", "100")
        insist(broker, "topic", "set", "notes.>", "--replay", "disk", "--replicas", "1")
        topics += ["audit.eu", "notes.eu"]
    for topic in topics:
        for payload in "bread", "salt":
            insist(broker, "pub", topic, f"{payload} for {topic}", "--ack", "stored")
    if minor >= 3:
        insist(broker, "topic", "set", "rooms.>", "--replay", "disk", "--keys", "10")
        for value in "first", "latest":
            insist(broker, "put", "rooms.1", "owner", value)
        insist(broker, "group", "set", "billing", "--filter", "audit.>")
        broker.belfry("sub", "audit.>", "--group", "billing", "--count", "1")
        # The group answers once it has stored its position.
        broker.belfry("group", "set", "billing", "--deadline", "1h")
        topics.append("rooms.1")
    return topics


def contents(broker: make.Broker, topic: str) -> make.Json:
    (shown,) = make.json_lines(broker.belfry("topic", "show", topic, "--json"))
    messages = make.json_lines(broker.belfry("fetch", topic, "--json"))
    return {"shown": {key: shown[key] for key in KEPT if key in shown},
            "messages": [{key: each[key] for key in ("payload", "epoch", "offset")} for each in messages]}


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    minor = int(sys.argv[1])
    programs, target = (pathlib.Path(word).resolve() for word in sys.argv[2:])
    with tempfile.TemporaryDirectory(prefix="belfry-store-") as name:
        folder = pathlib.Path(name) / "nodes"
        brokers: list[make.Broker] = []
        try:
            for node in NODES:
                configure(folder / node, node, brokers[0].peer if brokers else "")
                brokers.append(make.Broker(programs, folder / node))
            expected = {topic: contents(brokers[0], topic) for topic in fill(brokers[0], minor)}
        finally:
            for broker in brokers:
                broker.end()
        for node in NODES:
            configure(folder / node, node)
        make.keep(folder, folder.with_name("kept"), expected)
        target.mkdir()
        shutil.make_archive(str(target / "nodes"), "xztar", folder.with_name("kept"))


if __name__ == "__main__":
    main()
