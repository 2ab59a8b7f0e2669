#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes a data directory with the idempotency keys of publishes, of an increment and of a series.

usage: make_idempotency.py BIN FOLDER     BIN: the programs of the release; FOLDER: a new one, as stores/idempotency-2

The broker sees a made-up boot ID. Time between two boots does not count, so the keys never expire.
"""
import json
import os
import subprocess
import sys
import tempfile

import make
import make_settings

PUBLISHES = (("pub", "shop.orders", "two loaves", "--key", "ann", "--idempotency-key", "order-7"),
             ("put", "shop.flags", "visits", "--add", "-3", "--idempotency-key", "visit-1"),
             ("pub", "shop.orders", "tea", "--idempotency-key", "chosen:1"))


def fill(broker: make.Broker) -> make.Json:
    broker.belfry("pub", "shop.orders", "without a key", "--ack", "stored")
    broker.belfry("pub", "shop.orders", "salt", "--count", "2", "--idempotency-key", "import")
    return {"publishes": [(words, json.loads(broker.belfry(*words, "--json"))) for words in PUBLISHES]}


if __name__ == "__main__":
    if "BOOT_ID_FILE" in os.environ:
        make_settings.main(fill, __doc__)
    else:
        with tempfile.NamedTemporaryFile("w", buffering=1) as boot_id:
            boot_id.write("12345678-1234-4234-8234-123456789abc\n")
            script = 'mount --bind "$BOOT_ID_FILE" /proc/sys/kernel/random/boot_id && exec "$@"'
            subprocess.run(["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", sys.executable,
                            *sys.argv], env={**os.environ, "BOOT_ID_FILE": boot_id.name}, check=True)
