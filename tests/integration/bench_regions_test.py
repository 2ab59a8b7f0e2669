#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench regions after the build: that it measures all it says. Never how fast anything is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import regions_net  # noqa: E402
from bench_regions import EVENT_RATES, LABELS  # noqa: E402


@unittest.skipIf(regions_net.missing(), regions_net.missing())
class Regions(BenchCase):
    def test_each_scenario_with_each_system(self) -> None:
        machine, *lines = self.measure("regions", "--loss-seconds", "1")
        found = [each for each in lines if each["type"] != "summary"]
        self.assertLess(len(found), len(lines), "no summary")
        self.assertRegex(machine["command"], r"3 \+ 3 \+ 1 nodes.*belfryd \d.*nats-server \d")
        self.assertEqual([(each["type"], each["system"]) for each in found],
                         [(kind, system) for kind in ("run", *["traffic"] * len(EVENT_RATES), "history", "loss")
                          for system in LABELS])
        for each in found:
            if each["type"] == "traffic":
                self.assertGreater(each["wire_bytes"], 0, each)
            else:
                self.assertGreater(each["delivered"], 0, each)
                self.assertEqual(each["delivered"], each["expected"], each)


if __name__ == "__main__":
    unittest.main(verbosity=2)
