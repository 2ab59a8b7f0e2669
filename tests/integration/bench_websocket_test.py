#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench websocket after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_report  # noqa: E402
from bench_scenarios import METRICS  # noqa: E402
from bench_websocket import LABELS, SCENARIOS  # noqa: E402


class Websocket(BenchCase):
    def test_each_scenario_with_each_system(self) -> None:
        machine, *found = self.measure("websocket", *SCENARIOS, "--clients", "50")
        self.assertRegex(machine["command"], r"belfryd \d.*ws \d.*Socket.IO \d.*nats-server \d")
        runs = [each for each in found if each["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(name, system) for name in SCENARIOS for system in LABELS
                          if (name, system) != ("publish", "nats")])
        for run in runs:
            self.assertFalse(bench_report.flaws(run), run)
            self.assertIsNotNone(METRICS[SCENARIOS[run["scenario"]].metrics[0]].value(run), run)
            if "expected" in run:
                self.assertGreater(run["delivered"], 0, run)
                self.assertEqual(run["delivered"], run["expected"], run)


if __name__ == "__main__":
    unittest.main(verbosity=2)
