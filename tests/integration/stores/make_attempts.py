#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes a data directory with a group that has an attempt in flight.

usage: make_attempts.py BIN FOLDER     BIN: the programs of the release; FOLDER: a new one, as stores/groups-2
"""
import atexit
import json
import pathlib
import subprocess

import make
import make_settings

LIBRARY = pathlib.Path(__file__).resolve().parents[3] / "client-lib/node"
WORKER = """
import { connect } from 'belfry';
const client = await connect({ servers: [process.argv[1]], name: 'worker' });
await client.work('billing', 'shop.orders', job => new Promise(() => console.log(job.uid)));
"""


def fill(broker: make.Broker) -> make.Json:
    broker.belfry("group", "set", "billing", "--filter", "shop.orders", "--deadline", "10s")
    broker.belfry("pub", "shop.orders", "open", "--ack", "stored")
    port = json.loads((broker.folder / "ports").read_text())["grpc"]
    worker = subprocess.Popen(["node", "--input-type=module", "-e", WORKER, f"127.0.0.1:{port}"], cwd=LIBRARY,
                              stdout=subprocess.PIPE, text=True)
    atexit.register(worker.kill)
    assert worker.stdout is not None
    uid = worker.stdout.readline().strip()
    make.wait_for("the attempt", lambda: "$m" in broker.belfry("fetch", "belfry.group.billing", "--from", "state"))
    return {"uid": uid}


if __name__ == "__main__":
    make_settings.main(fill, __doc__)
