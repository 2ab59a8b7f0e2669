#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench grpc after the build: both servers deliver, with the same writes. Never how fast anything is."""
import unittest

from bench_case import BenchCase


class Grpc(BenchCase):
    def test_both_servers_write_the_same_batches(self):
        runs = {(run["scenario"], run["system"]): run["messages_per_write"]
                for run in self.measure("grpc") if run["type"] == "run"}
        self.assertEqual(runs, {("single", "belfry"): 1, ("single", "grpcpp"): 1,
                                ("batches", "belfry"): 100, ("batches", "grpcpp"): 100})


if __name__ == "__main__":
    unittest.main(verbosity=2)
