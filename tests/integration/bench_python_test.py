#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench python after the build: that it measures all it says, and loses nothing. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_python  # noqa: E402


class Python(BenchCase):
    def test_each_scenario_with_each_library(self) -> None:
        machine, *found = self.measure("python")
        self.assertRegex(machine["command"], r"Python 3.* hiredis \d.* channels_redis \d")
        runs = [each for each in found if each["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(scenario, system) for scenario in bench_python.SCENARIOS for system in bench_python.LABELS])
        for run in runs:
            if "expected" in run:
                self.assertGreater(run["delivered"], 0, run)
                self.assertEqual((run["delivered"], run["gaps"]), (run["expected"], 0), run)
            else:
                self.assertGreater(run["publishes_per_s"], 0, run)


if __name__ == "__main__":
    unittest.main(verbosity=2)
