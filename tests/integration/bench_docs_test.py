#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench docs: the results of a run become the tables and plots of docs/reference/benchmarks.md, and the headline
figures of README.md."""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from processes import PATIENCE, ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_docs  # noqa: E402
import bench_plots  # noqa: E402
import bench_replay_stores  # noqa: E402
import bench_report  # noqa: E402
from bench_scenarios import SCENARIOS  # noqa: E402

LABELS = {"belfry": "Belfry", "redis": "Redis 7.0", "newer-redis": "Redis 8.8", "valkey": "Valkey 9.1", "nats": "NATS"}
VERSIONS = dict(zip(LABELS, ("0.1.0", "7.0.15", "8.8.0", "9.1.0", "2.9.10")))
COMMAND = "./dev bench all --rounds 5 --seconds 2 --json"
MACHINE = {"type": "machine", "command": COMMAND, "cores": 2, "cpu": "a CPU", "kernel": "6.1",
           "system": "Debian", "load_average": 0.01, "revision": None, "clients": {"belfry": "0.1.0"},
           "servers": {system: {"version": VERSIONS[system], "label": label, "settings": "defaults"}
                       for system, label in LABELS.items()}}


def run(scenario, system, value, lost=0):
    result = {"deliveries_per_s": value, "p50_us": value, "p99_us": value, "p999_us": value, "seconds": 1.0,
              "expected": 100, "delivered": 100 - lost, "failed": 0, "unknown": 0, "gaps": 0, "broker_cpu_s": 1.0,
              "client_cpu_s": 1.0, "broker_bytes": 1e6, "client_bytes": 1e6, "clients": 100}
    return {"type": "run", "scenario": scenario, "system": system, "round": 1, **result}


def parts(text, markers):
    """Before, between and after them."""
    before, rest = text.split(markers[0])
    return before, *rest.split(markers[1])


class Docs(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="belfry-test-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.page = self.folder / "benchmarks.md"
        self.page.write_text((ROOT / "docs/reference/benchmarks.md").read_text())
        self.readme = self.folder / "README.md"
        self.readme.write_text("above\n<!-- bench headline -->\nold\n<!-- /bench headline -->\nbelow\n")
        self.results = self.folder / "bench.json"

    def dev(self, *words):
        return subprocess.run([str(ROOT / "dev"), "bench", "docs", *map(str, words), "--to", str(self.folder)],
                              capture_output=True, text=True, timeout=PATIENCE, check=False)

    def docs(self, *lines):
        self.results.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return self.dev(self.results, "--readme", self.readme)

    def headline(self):
        above, table, below = parts(self.readme.read_text(), bench_docs.HEADLINE)
        self.assertEqual((above, below), ("above\n", "below\n"))
        header, _, *lines = (line.strip("| ").split(" | ") for line in table.splitlines())
        self.assertEqual(header, ["Belfry", "Best peer", "Belfry / peer"])
        return [line[1:] for line in lines]

    def images(self):
        return sorted(path.name for path in self.folder.glob("plots/*"))

    def test_a_whole_run_and_then_a_small_one(self):
        before = self.page.read_text()
        done = self.docs(MACHINE, *(run(name, system, 1234.5) for name in SCENARIOS for system in LABELS))
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        page = self.page.read_text()
        self.assertEqual(self.images(), ["latency.svg", "speed.svg"])
        for name in self.images():
            self.assertIn(f"](plots/{name})", page)
            words = [each.text for each in ElementTree.parse(self.folder / "plots" / name).iter() if each.text]
            for label in LABELS.values():
                self.assertEqual(words.count(label), 2, words)
        for name in SCENARIOS:
            if not name.startswith(("size-", "rate-")):
                self.assertIn(f"| {name}: ", parts(page, bench_docs.TABLES)[1])
        for steps in ("| 16 B | 64 B |", "| 1 k | 1.6 k |", "| latency p99, µs | 1.00 | 1.00 |",
                      "| its best peer | Redis 7.0 |", "with Redis 7.0.15, Redis 8.8.0, Valkey 9.1.0, NATS 2.9.10"):
            self.assertIn(steps, page)
        self.assertEqual(parts(page, bench_docs.TABLES)[::2], parts(before, bench_docs.TABLES)[::2])

        done = self.docs(MACHINE, *(run("fanout-1", system, 77) for system in LABELS))
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        self.assertEqual(self.images(), [])
        self.assertNotIn("plots/", self.page.read_text())
        self.assertIn("| 77.00 " * 3, self.page.read_text())
        # Neither the previous run nor the Redis listener's scenario of the same name.
        self.assertEqual(self.headline()[:2], [["–"] * 3] * 2)

    def test_the_readme_gets_the_figures_of_the_run(self):
        values = {"fanout-10": (1, 2, 3, 4, 5), "fanout-100": (7e6, 2.5e6, 850e3, 1e6, 900e3),
                  "latency": (310, 220.4, 250, 220.1, 530)}
        done = self.docs(MACHINE, *(run(name, system, value) for name in values
                                    for system, value in zip(LABELS, values[name])))
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        self.assertEqual(self.headline()[:2], [["7.00 M", "2.50 M (Redis 7.0)", "2.80"],
                                               ["310 µs", "220 µs (Valkey 9.1)", "1.41"]])
        self.assertIn("| 7.00 M | 2.50 M | 850 k | 1.00 M | 900 k | Redis 7.0 | 2.80 |", self.page.read_text())

    def test_short_rounds_are_refused(self):
        runs = [run("fanout-100", system, 77) for system in LABELS]
        self.assertEqual(self.docs(MACHINE, *runs).returncode, 0)
        before = self.page.read_text(), self.readme.read_text()
        short = COMMAND.replace("--seconds 2", "--seconds 1.9")
        done = self.docs({**MACHINE, "command": short}, *runs)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done)
        self.assertIn("bench.json has rounds of 1.9 s, and the docs need at least 2 s; run: ", done.stderr)
        self.assertEqual((self.page.read_text(), self.readme.read_text()), before)

        self.page.write_text(before[0].replace(COMMAND, short))
        done = self.dev("--readme", self.readme)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done)
        self.assertIn("benchmarks.md has rounds of 1.9 s", done.stderr)

    def test_a_lesser_figure_is_shown_only_where_belfry_is_behind(self):
        self.docs(MACHINE, *({**run("fanout-1", system, 77), "client_cpu_s": 2.0 if system == "belfry" else 1.0}
                             for system in LABELS))
        tables = parts(self.page.read_text(), bench_docs.TABLES)[1]
        self.assertRegex(tables, r"client CPU.*\| 2.00 \|")
        self.assertNotIn("server CPU", tables)

    def test_without_a_run_the_readme_follows_the_page(self):
        stores = bench_replay_stores.stores_with({peer: LABELS[peer] for peer in ("redis", "valkey")})
        results = {store: [{"publishes_per_s": 2e5 * number}] for number, store in enumerate(stores, 1)}
        page = bench_report.markdown(*bench_replay_stores.table({"single": {}, "store": results}, stores))
        self.page.write_text(page)
        done = self.dev("--readme", self.readme)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, f"{self.readme}\n", ""), done)
        # The stores that do not sync are faster, and do not count.
        self.assertEqual(self.headline()[2], ["200 k", "800 k (Valkey 9.1)", "0.25"])
        self.assertEqual(self.page.read_text(), page)

    def test_another_directory_leaves_the_readme_of_the_project_alone(self):
        self.docs(MACHINE, *(run("fanout-1", system, 77) for system in LABELS))
        self.assertEqual(self.dev(self.results).stdout, f"{self.page}\n")

    def test_the_readme_of_the_project_agrees_with_the_page(self):
        _, table, _ = parts((ROOT / "README.md").read_text(), bench_docs.HEADLINE)
        self.assertEqual(table, bench_docs.headline_text(self.page.read_text()), "run ./dev bench docs")
        self.assertNotIn("–", table)

    def test_what_cannot_be_written_is_told_and_changes_nothing(self):
        before = self.page.read_text()
        compared = {**MACHINE, "servers": {"belfry": {}, "0123456789ab": {}}}
        for lines in ([], [MACHINE], [run("fanout-1", "belfry", 1)], [compared, run("fanout-1", "belfry", 1)], [1]):
            done = self.docs(*lines)
            self.assertEqual((done.returncode, done.stdout), (1, ""), done)
            self.assertIn("has no comparison of Belfry, Redis and NATS; run: ./dev bench all --json", done.stderr)
        self.readme.write_text("nothing here\n")
        done = self.docs(MACHINE, *(run("fanout-1", system, 77) for system in LABELS))
        self.assertEqual(done.returncode, 1)
        self.assertIn("README.md has no place for the tables", done.stderr)
        self.assertEqual(self.page.read_text(), before)
        self.page.write_text("nothing here\n")
        done = self.docs(MACHINE, *(run("fanout-1", system, 77) for system in LABELS))
        self.assertEqual(done.returncode, 1)
        self.assertIn("benchmarks.md has no place for the tables", done.stderr)


class Plots(unittest.TestCase):
    def test_a_system_that_lost_something_has_no_point(self):
        runs = {"rate-1000": {"belfry": [run("", "", 5)], "redis": [run("", "", 5, lost=1)], "nats": []}}
        lines = bench_docs.lines_of(runs, LABELS, (SCENARIOS["rate-1000"],), "rate", "p50_us")
        self.assertEqual([(line.name, line.points) for line in lines], [("Belfry", [(1000, 5)])])

    def test_ticks_enclose_the_values(self):
        for least, greatest in ((1, 1), (3, 4), (10, 100), (0.7, 2300), (999, 1001)):
            ticks = bench_plots.powers(least, greatest)
            self.assertTrue(ticks[0] <= least and greatest <= ticks[-1], ticks)
            self.assertLess(len(ticks), 12)

    def test_colours_can_be_read_on_white_and_on_dark(self):
        def light(colour):
            parts = [int(colour[at:at + 2], 16) / 255 for at in (1, 3, 5)]
            red, green, blue = (((part + 0.055) / 1.055) ** 2.4 for part in parts)
            return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05
        for colour in (bench_plots.TEXT, *bench_plots.COLOURS.values(), *bench_plots.MORE_COLOURS):
            self.assertGreater(light("#ffffff") / light(colour), 4, colour)
            self.assertGreater(light(colour) / light("#0d1117"), 4, colour)


if __name__ == "__main__":
    unittest.main(verbosity=2)
