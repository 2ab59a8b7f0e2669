#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench presence after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
from bench_peers import redis_peers  # noqa: E402


class Presence(BenchCase):
    def test_each_scenario(self) -> None:
        machine, *found = self.measure("presence")
        for name, peer in redis_peers().items():
            self.assertIn(f"{peer.product} {peer.version}", machine["command"])
            self.assertEqual(machine["peers"][name]["version"], peer.version)
        runs = {(run["scenario"], run["system"]): run for run in found if run["type"] == "run"}
        for system in ("belfry", *redis_peers()):
            for scenario in ("memory", "disk", "memory-100"):
                self.assertLessEqual({"ms", "idle_percent"}, set(runs[scenario, system]))
        for system in ("belfry", "nats"):
            self.assertGreater(runs["requests", system]["requests"], 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
