#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench presence after the build: that it measures all it says. Never how fast anything is."""
import unittest

from bench_case import BenchCase


class Presence(BenchCase):
    def test_each_scenario(self) -> None:
        runs = {(run["scenario"], run["system"]): run for run in self.measure("presence") if run["type"] == "run"}
        for system in ("belfry", "redis"):
            for scenario in ("memory", "disk"):
                self.assertLessEqual({"ms", "idle_percent"}, set(runs[scenario, system]))
        for system in ("belfry", "nats"):
            self.assertGreater(runs["requests", system]["requests"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
