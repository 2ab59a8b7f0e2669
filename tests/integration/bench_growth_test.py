#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench growth and ./dev bench soak after the build: that they measure all they say. Never how fast anything
is."""
import json
import subprocess
import sys
import unittest
from xml.etree import ElementTree

from bench_case import BENCH, BenchCase
from processes import BIN, PATIENCE, ROOT, Stage

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_growth  # noqa: E402
import bench_soak  # noqa: E402
import bench_soak_faults  # noqa: E402


def bench(*words: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*BENCH, *map(str, words), "--bin", str(BIN)], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=4 * PATIENCE, check=False)


class Growth(BenchCase):
    def test_each_operation_at_both_sizes(self) -> None:
        machine, *found = self.measure("growth", "--size", "10")
        self.assertIn("./dev bench growth --size 10", machine["command"])
        self.assertEqual([each["scenario"] for each in found], list(bench_growth.OPERATIONS))
        for each in found:
            self.assertEqual(each["sizes"][1], 10 * each["sizes"][0], each)
            self.assertTrue(all(micros > 0 for micros in each["broker"]["cpu_us"]), each)
        self.assertEqual({len(line) for line in bench_growth.table(found)[1]}, {8})

    def test_the_table(self) -> None:
        done = bench("growth", "get", "--size", 10, "--rounds", 1, "--seconds", 0.1)
        self.assertRegex(done.stdout, r"\nget +10 keys( +[\d.]+( [k!])?){6}\n", done.stderr)


class Soak(unittest.TestCase):
    def test_three_nodes_are_plotted(self) -> None:
        with Stage() as stage:
            plot = stage.folder / "plots/soak.svg"
            done = bench("soak", 0.05, "--rate", 4, "--plot", plot, "--json")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(len(ElementTree.parse(plot).findall("{*}polyline")), 3 * len(bench_soak.MEASURES))
        _, *samples, totals = map(json.loads, done.stdout.splitlines())
        self.assertEqual((totals["rooms"], totals["incidents"]), (12, []))
        self.assertTrue(all(each["received"] >= 60 for each in totals["readers"].values()), totals)
        for name in bench_soak.MEASURES:
            self.assertEqual([value > 0 for value in samples[-1][name]], [True] * 3, name)
        self.assertEqual(len(bench_soak.table(samples)[1]), 3 * len(bench_soak.MEASURES))

    def test_the_load_outlasts_a_killed_node(self) -> None:
        with Stage() as stage:
            done = bench("soak", 0.1, "--rate", 2, "--fault-every", 4, "--plot", stage.folder / "soak.svg")
        self.assertEqual(done.returncode, 0, done)
        self.assertRegex(done.stdout, "; [1-9] faults")

    def test_only_a_fault_explains_an_incident(self) -> None:
        def reason(second: int, kind: str, where: str, cause: str) -> str | None:
            incident = {"second": second, "kind": kind, "where": where, "cause": cause}
            return bench_soak_faults.reason_for(incident, [bench_soak_faults.Outage("n1 killed", 1000.5, 1005)])
        self.assertIsNotNone(reason(1000, "gap", "live reader", "peer-link"))
        self.assertIsNotNone(reason(1010, "failure", "redis", "ECONNREFUSED"))
        self.assertIsNone(reason(999, "gap", "live reader", "peer-link"))
        self.assertIsNone(reason(1100, "failure", "redis", "ECONNREFUSED"))
        self.assertIsNone(reason(1001, "gap", "reader", "topic-reset"))
        self.assertIsNone(reason(1001, "silent-loss", "reader", "1 of chat.7"))

    def test_minutes_are_checked(self) -> None:
        for words in ((), ("0",), ("long",)):
            done = bench("soak", *words)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn("MINUTES", done.stderr)

    def test_names_may_not_repeat_while_their_rooms_are_in_use(self) -> None:
        done = bench("soak", 1, "--rate", 10, "--names", 1799)
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("--names must be at least 1800", done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
