#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the data directories of a cluster whose forgotten topics have moved, because its user chose one replica.

usage: make_moved.py BIN FOLDER     BIN: the programs; FOLDER: a new one, as stores/forgotten-3
"""
import pathlib
import shutil
import sys
import tempfile

import make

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
empty_topics = 0

[[topics]]
match = "disk.>"
replay = "disk"
retain_age = "1s"
"""


def fill(broker: make.Broker) -> make.Json:
    """Returns the epoch and the next offset of each topic."""
    broker.belfry("wait", "--replicas", "--timeout", "50s")
    expected = {}
    for number in range(6):
        (stored,) = make.json_lines(broker.belfry("pub", f"disk.{number}", "expires", "--ack", "stored", "--json"))
        expected[f"disk.{number}"] = {"epoch": stored["epoch"], "head": 1}
    make.wait_for("all are forgotten", lambda: all(
        each["epoch"] is None for each in make.json_lines(broker.belfry("topics", "--json"))))
    broker.belfry("cluster", "replicas", "1")
    return expected


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    programs, target = (pathlib.Path(each).resolve() for each in sys.argv[1:])
    with tempfile.TemporaryDirectory(prefix="belfry-store-") as name:
        nodes, kept = pathlib.Path(name, "nodes"), pathlib.Path(name, "kept")
        brokers: list[make.Broker] = []
        try:
            for node in "abc":
                (nodes / node).mkdir(parents=True)
                seeds = f'"{brokers[0].peer}"' if brokers else ""
                (nodes / node / "belfry.toml").write_text(CONFIGURATION.format(node=node, seeds=seeds))
                brokers.append(make.Broker(programs, nodes / node))
            expected = fill(brokers[0])
        finally:
            for broker in brokers:
                broker.end()
        for node in "abc":
            (nodes / node / "belfry.toml").write_text(CONFIGURATION.format(node=node, seeds=""))
        make.keep(nodes, kept, expected)
        target.mkdir()
        shutil.make_archive(str(target / "nodes"), "xztar", kept)


if __name__ == "__main__":
    main()
