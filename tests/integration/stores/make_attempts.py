#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes a data directory with a group that has two attempts in flight: of a message, and of a dead letter that was
retried by ID.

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
let declines = true;
await client.work('billing', 'shop.orders', job => new Promise((_, reject) => {
  declines ? reject(new Error('declined')) : console.log(job.uid);
  declines = false;
}), { concurrency: 2 });
"""


def fill(broker: make.Broker) -> make.Json:
    broker.belfry("group", "set", "billing", "--filter", "shop.orders", "--deadline", "10s", "--max-attempts", "1")
    for payload in ("letter", "open"):
        broker.belfry("pub", "shop.orders", payload, "--ack", "stored")
    port = json.loads((broker.folder / "ports").read_text())["grpc"]
    worker = subprocess.Popen(["node", "--input-type=module", "-e", WORKER, f"127.0.0.1:{port}"], cwd=LIBRARY,
                              stdout=subprocess.PIPE, text=True)
    atexit.register(worker.kill)
    assert worker.stdout is not None
    make.wait_for("the dead letter", lambda: "declined" in broker.belfry("group", "dead", "billing"))
    broker.belfry("group", "retry", "billing", "0")
    uids = [worker.stdout.readline().strip() for _ in range(2)]
    state = ("fetch", "belfry.group.billing", "--from", "state")
    make.wait_for("the attempts", lambda: broker.belfry(*state).count("$m") == len(uids))
    return {"uids": sorted(uids)}


if __name__ == "__main__":
    make_settings.main(fill, __doc__)
