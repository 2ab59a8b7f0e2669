#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench web after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_report  # noqa: E402
import bench_web  # noqa: E402
from bench_scenarios import METRICS  # noqa: E402


class Web(BenchCase):
    def test_each_scenario(self) -> None:
        _, *runs = self.measure("web", "--clients", "50")
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(scenario, system) for scenario in bench_web.SCENARIOS
                          for system in ("http", "nginx" if scenario == "post" else "grpc")])
        for run in runs:
            self.assertFalse(bench_report.flaws(run), run)
            self.assertIsNotNone(METRICS[bench_web.SCENARIOS[run["scenario"]].metrics[0]].value(run), run)


if __name__ == "__main__":
    unittest.main(verbosity=2)
