#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench cluster after the build: that it measures all it says and ends all it starts. Never how fast anything
is."""
import sys
import unittest

from bench_case import BenchCase
from processes import ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_ceiling  # noqa: E402
import bench_cluster  # noqa: E402


class Cluster(BenchCase):
    def test_everything_in_small(self):
        found = self.measure("cluster")
        runs = {(each["scenario"], each["system"]): each for each in found if each["type"] == "run"}
        self.assertEqual(set(runs), {(scenario, system) for scenario in bench_cluster.SCENARIOS
                                     for system in bench_cluster.LABELS
                                     if scenario != "hop" or system not in bench_cluster.WITHOUT_HOP})
        for run in runs.values():
            self.assertGreater(run["delivered"], 0, run)
            self.assertIsNotNone(run["broker_cpu_s"], run)
        rooms, = (each for each in found if each["type"] == "rooms")
        self.assertEqual((rooms["published"], rooms["delivered"]), (1000, 1000))
        # Each user's node gets its message, and no other; a tenth of them are where it was published.
        self.assertEqual((rooms["forwarded"], rooms["forwarded_without_interest"]), (900, 0))
        self.assertEqual(rooms["redis_delivered"], 10 * rooms["redis_published"])
        settings, = (each for each in found if each["type"] == "settings")
        self.assertEqual(len(settings["seconds"]), bench_cluster.SETTINGS)
        ceilings = [each for each in found if each["type"] == "ceiling"]
        self.assertEqual([each["bytes"] for each in ceilings], list(bench_ceiling.SIZES))
        for each in ceilings:
            self.assertGreater(min(each["messages_per_s"], each["sending_us"], each["receiving_us"]), 0, each)
        rejoin, = (each for each in found if each["type"] == "rejoin")
        self.assertEqual(len(rejoin["seconds"]), 1)

    def test_copies_is_another_name_of_replicas(self):
        for names in (["replicas"], ["copies"], ["copies", "replicas"]):
            self.assertEqual(bench_cluster.parse_options(names).names, ["replicas"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
