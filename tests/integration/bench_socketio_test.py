#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench socketio after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path.insert(0, str(ROOT / "tools"))
import bench_socketio  # noqa: E402


class Socketio(BenchCase):
    def test_each_scenario_with_each_adapter(self) -> None:
        machine, *found = self.measure("socketio", "--clients", "50")
        self.assertRegex(machine["command"], r"belfry-socketio \d.*/redis-adapter \d")
        runs = [each for each in found if each["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(name, system) for name in bench_socketio.SCENARIOS for system in ("belfry", "redis")])
        for run in runs:
            if "recovery" in run["scenario"] and run["system"] == "redis":
                self.assertGreater(run["ms"], 0, run)
                continue
            self.assertGreater(run["delivered"], 0, run)
            self.assertEqual((run["delivered"], run["gaps"], run.get("failed", 0)), (run["expected"], 0, 0), run)


if __name__ == "__main__":
    unittest.main(verbosity=2)
