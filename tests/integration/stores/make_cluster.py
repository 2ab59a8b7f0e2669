#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the data directories of a cluster with zones, and the directory into which that cluster's backup was restored.

usage: make_cluster.py BIN ZONES RESTORED     BIN: the programs of the release; the others: new folders, as
                                              stores/zones-1 and stores/restored-1
       make_cluster.py BIN ZONES              the cluster begins from stores/restored-1 instead
"""
import pathlib
import shutil
import sys
import tempfile

import make

ZONES = {"a": "east", "b": "west", "c": "north"}
CONFIGURATION = """\
[node]
id = "{node}"
region = "town"
zone = "{zone}"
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
MESSAGES = {"orders.eu": ["bread", "salt"], "audit.eu": ["login"], "notes.eu": ["draft"]}
REPLICAS = {"orders.eu": 3, "audit.eu": 3, "notes.eu": 1}


def configure(folder: pathlib.Path, node: str, seed: str = "") -> None:
    folder.mkdir(parents=True, exist_ok=True)
    zone = ZONES.get(node, "south")
    (folder / "belfry.toml").write_text(CONFIGURATION.format(node=node, zone=zone, seeds=seed and f'"{seed}"'))


def fill(broker: make.Broker) -> None:
    broker.belfry("topic", "set", "audit.>", "--replay", "disk", "--replicas", "3")
    broker.belfry("topic", "set", "notes.>", "--replay", "disk", "--replicas", "1")
    broker.belfry("topic", "set", "usual.>", "--replay", "disk")
    broker.belfry("group", "set", "billing", "--filter", "orders.>")
    for topic, payloads in MESSAGES.items():
        for payload in payloads:
            broker.belfry("pub", topic, payload, "--ack", "stored")
    broker.belfry("sub", "orders.>", "--group", "billing", "--count", "1")
    broker.belfry("group", "set", "billing", "--deadline", "1h")
    broker.belfry("wait", "--replicas", "--timeout", "50s")


def main() -> None:
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    programs, zones, *restored = (pathlib.Path(word).resolve() for word in sys.argv[1:])
    with tempfile.TemporaryDirectory(prefix="belfry-store-") as name:
        folder = pathlib.Path(name)
        if not restored:
            shutil.copytree(pathlib.Path(__file__).with_name("restored-1") / "data", folder / "zones/a/data")
        brokers: list[make.Broker] = []
        try:
            for node in ZONES:
                configure(folder / "zones" / node, node, brokers[0].peer if brokers else "")
                brokers.append(make.Broker(programs, folder / "zones" / node))
            brokers[0].belfry("wait", "--replicas", "--timeout", "50s")
            if restored:
                fill(brokers[0])
                configure(folder / "edge", "d", brokers[0].peer)
                brokers.append(make.Broker(programs, folder / "edge"))
                brokers[-1].belfry("wait", "--timeout", "50s")
                brokers[0].belfry("cluster", "remove", "d")
                brokers[0].belfry("backup", str(folder / "backup"))
                (folder / "restored").mkdir()
                brokers[0].belfry("restore", str(folder / "backup"), str(folder / "restored/data"))
        finally:
            for broker in brokers:
                broker.end()
        for node in ZONES:
            configure(folder / "zones" / node, node)
            shutil.rmtree(folder / "zones" / node / "data/backup", ignore_errors=True)
        expected = {"messages": MESSAGES, "replicas": REPLICAS}
        make.keep(folder / "zones", folder / "kept", expected)
        # The shards have hundreds of small files.
        zones.mkdir()
        shutil.make_archive(str(zones / "nodes"), "xztar", folder / "kept")
        if restored:
            shutil.make_archive(str(zones / "backup"), "xztar", folder / "backup")
            make.keep(folder / "restored", restored[0], expected)


if __name__ == "__main__":
    main()
