#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench replay after the build: that it measures all it says and ends all it starts. Never how fast anything
is."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from bench_test import gone
from processes import BIN, PATIENCE, ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_replay  # noqa: E402
import bench_replay_stores as stores  # noqa: E402
from bench_peers import labels_of, redis_peers  # noqa: E402

BENCH = ["/usr/bin/python3", str(ROOT / "bench/bench.py"), "replay"]


class Replay(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def bench(self, *words):
        return subprocess.run([*BENCH, "--bin", str(BIN), "--dir", str(self.folder), *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=8 * PATIENCE,
                              check=False)

    def test_everything_in_small_and_nothing_left(self):
        done = self.bench("--rounds", "1", "--messages", "2000", "--readers", "2", "--behind", "3000", "--log-bytes",
                          "100000", "--topics", "50", "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("FLAWED", done.stderr)
        self.assertEqual(list(self.folder.iterdir()), [])
        machine, *rest = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertNotIn("--dir", machine["command"])
        streams = [f"{peer}-{fsync}" for fsync in ("always", "everysec") for peer in redis_peers()]
        self.assertEqual(list(machine["servers"]), ["belfry", *streams, "jetstream"])
        for server in machine["servers"].values():
            self.assertTrue(gone(server["pid"]), server)
        runs = [line for line in rest if line["type"] == "run"]
        self.assertEqual([(run["scenario"], run.get("store")) for run in runs],
                         [(scenario, store) for scenario in stores.SCENARIOS
                          for store in stores.stores_with(labels_of(redis_peers()))]
                         + [(scenario, None) for scenario in stores.ALONE])
        for run in runs:
            if run["scenario"] not in stores.SCENARIOS:
                continue
            stored = 2000 if run["scenario"] == "store" else 4
            reads = run["scenario"] == "store" and run["store"] != "rocksdb"
            self.assertEqual((run["published"], run["failed"], run["unknown"]), (stored, 0, 0), run)
            self.assertEqual((run["expected"], run["delivered"], run["gaps"]), (2 * stored * reads,) * 2 + (0,), run)
        by_store = {run["store"]: run for run in runs if run["scenario"] == "store"}
        # It got Belfry's batches, which hold more than one message.
        self.assertGreater(by_store["rocksdb"]["per_batch"], 1)
        self.assertGreaterEqual(by_store["rocksdb"]["per_write"], by_store["rocksdb"]["per_batch"])
        figures = [line for line in rest if line["type"] == "figure"]
        # Six ratios; keys, behind and restart; idle before and after a restart.
        self.assertEqual(len(figures), 6 + 3 + 2)
        self.assertEqual([run["keys"] for run in runs if run["scenario"] == "keys"], [2000])

    def test_the_tables(self):
        for form in ([], ["--markdown"]):
            done = self.bench("single", "restart", "--rounds", "2", "--messages", "1000", "--log-bytes", "2048", *form)
            self.assertEqual(done.returncode, 0, done.stderr)
            for word in ("./dev bench replay", "file system", "appendfsync always", "RocksDB sync", "JetStream",
                         "publish latency p99", "restart after a kill"):
                self.assertIn(word, done.stdout)
            self.assertEqual("| --- |" in done.stdout, bool(form))

    def test_rounds_last_two_seconds_unless_the_messages_are_given(self):
        for words, wanted in (([], (500_000, 2)), (["--messages", "10"], (10, 0)),
                              (["--messages", "10", "--seconds", "3"], (10, 3))):
            options = bench_replay.parse_options(words)
            self.assertEqual((options.messages, options.seconds), wanted)

    def test_wrong_use_is_told(self):
        for words, text in ((["rate"], "unknown scenario 'rate'; use one of store, single"),
                            (["--messages", "0"], "'0' is not a number from 1"),
                            (["--dir", "/nonexistent"], "there is no directory /nonexistent"),
                            (["--compare", "HEAD"], "unrecognized arguments: --compare")):
            done = subprocess.run([str(ROOT / "dev"), "bench", "replay", *words], stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=PATIENCE,
                                  check=False)
            self.assertEqual((done.returncode, done.stdout), (2, ""), done)
            self.assertIn(text, done.stderr)
            self.assertIn("see ./dev bench replay --help", done.stderr)

    def test_help_has_an_example(self):
        done = subprocess.run([str(ROOT / "dev"), "bench", "replay", "--help"], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=True)
        self.assertIn("./dev bench replay --full", done.stdout)


class Ratios(unittest.TestCase):
    STORES = stores.stores_with({"redis": "Redis 7.0", "valkey": "Valkey 9.1"})

    def results(self, **rates):
        def result(rate):
            return {"publishes_per_s": rate, "read_per_s": rate, "delivered": 1000, "expected": 1000, "failed": 0,
                    "unknown": 0, "gaps": 0, "read_broker_cpu_s": 0.5, "p50_us": 1e6 / rate}
        return {name: [result(rates.get(name.replace("-", "_"), 100))] for name in self.STORES}

    def test_the_better_of_the_peers_counts(self):
        results = self.results(belfry_sync=150, rocksdb=200, valkey_always=125, redis_everysec=300)
        found = list(stores.ratios("store", results, self.STORES))
        self.assertEqual([(figure.measured, figure.peer.name) for figure in found],
                         [(0.75, "rocksdb"), (1.2, "valkey-always"), (1 / 3, "redis-everysec"),
                          (0.5, "redis-everysec")])
        _, lines = stores.figure_table(stores.ratios("single", results, self.STORES))
        self.assertEqual([line[1:] for line in lines], [["0.833", "Valkey 9.1 always"], ["3.00", "Redis 7.0 everysec"]])
        self.assertEqual(stores.METRICS["read_per_core"].value(self.results()["belfry-sync"][0]), 2000)

    def test_who_loses_messages_has_no_ratio(self):
        results = self.results()
        results["belfry-sync"][0]["delivered"] -= 1
        found = list(stores.ratios("store", results, self.STORES))
        self.assertEqual([figure.measured for figure in found], [None, None, 1, None])
        self.assertEqual(stores.figure_table(found)[1][0][1], "–")


if __name__ == "__main__":
    unittest.main(verbosity=2)
