#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench state after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_state  # noqa: E402
from bench_peers import redis_peers  # noqa: E402


class State(BenchCase):
    def test_each_scenario(self) -> None:
        _, *found = self.measure("state")
        runs = [run for run in found if run["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs], [
            *((scenario, system) for scenario in ("memory", "disk", "expiring", "many", "cold")
              for system in ("belfry", "plain", *redis_peers())),
            *((scenario, "belfry")
              for scenario in ("snapshot", "get-memory", "get-disk", "get-cold", "size-memory", "size-disk")),
            ("idle", "belfry"), ("idle", "plain")])
        for run in runs:
            self.assertEqual((run["failed"], run["unknown"]), (0, 0), run)
            self.assertGreater(run["published"], 0, run)
            scenario = bench_state.SCENARIOS[run["scenario"]]
            self.assertEqual((run["delivered"], run["gaps"]), (scenario.subscribers * run["published"], 0), run)
            self.assertLessEqual(set(scenario.metrics), set(run))


if __name__ == "__main__":
    unittest.main(verbosity=2)
