#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench groups after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
from bench_peers import redis_peers  # noqa: E402


class Groups(BenchCase):
    def test_each_scenario(self) -> None:
        runs = {(run["scenario"], run["system"]): run for run in self.measure("groups") if run["type"] == "run"}
        for run in (*(("work", system) for system in ("belfry", *redis_peers(), "nats")), ("topics-10000", "belfry")):
            self.assertLessEqual({"deliveries_per_s", "broker_cpu_s"}, set(runs[run]))
        self.assertGreater(runs["killed", "belfry"]["ms"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
