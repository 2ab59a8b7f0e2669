#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench node after the build: that it measures all it says and ends all it starts. Never how fast anything is."""
import pathlib
import subprocess
import sys
import unittest

from bench_case import BENCH, BenchCase
from processes import BIN, PATIENCE, ROOT, Stage, eventually

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench_node  # noqa: E402


def started_by(pid: int) -> list[int]:
    """All that run, and what they have started."""
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    try:
        found = [int(child) for child in children.read_text().split()]
    except (FileNotFoundError, ProcessLookupError):
        return []
    return found + [each for child in found for each in started_by(child)]


class Node(BenchCase):
    def test_each_scenario_with_each_library(self) -> None:
        machine, *found = self.measure("node", "--messages", "50000")
        self.assertRegex(machine["command"], r"belfry \d.* ioredis \d.* nats.js \d")
        runs = [each for each in found if each["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(scenario, system) for scenario in bench_node.SCENARIOS for system in bench_node.SYSTEMS])
        restarts = {each["system"]: each for each in found if each["type"] == "restart"}
        self.assertEqual(list(restarts), bench_node.SYSTEMS)
        self.assertTrue(all(each["expected"] > each["lost"] for each in restarts.values()), restarts)
        for run in runs:
            if "expected" in run:
                self.assertGreater(run["delivered"], 0, run)
                self.assertEqual((run["delivered"], run["gaps"]), (run["expected"], 0), run)
        for each in found:
            if each["type"] == "summary" and each["metric"] in ("publishes_per_s", "ms", "memory_mib"):
                self.assertTrue(all(each[system]["median"] > 0 for system in bench_node.SYSTEMS), each)
        publish = [each for each in found if each["type"] == "summary" and each["scenario"] == "publish"]
        self.assertEqual([(each["metric"], list(each["ratios"])) for each in publish],
                         [(metric, ["ioredis", "nats.js"]) for metric in ("publishes_per_s", "publish_cpu_us")])

    def test_a_run_that_is_killed_leaves_nothing(self) -> None:
        with subprocess.Popen([*BENCH, "node", "--bin", str(BIN), "callback", "--seconds", "3000"],
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as running:
            try:
                # Three servers, and the run with its subscriber and its feeder.
                all_of_them = eventually("all have started", lambda: (
                    found if len(found := started_by(running.pid)) >= 6 else None))
            finally:
                running.kill()
        eventually("they have ended", lambda: not any(pathlib.Path(f"/proc/{pid}").exists() for pid in all_of_them))

    def test_a_library_that_fails_is_told(self) -> None:
        with Stage() as stage:
            nobody = f"127.0.0.1:{stage.hold_port()}"
            done = subprocess.run(["node", str(bench_node.LOAD / "run.js"), "callback", "belfry", "--server", nobody],
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE,
                                  check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("ConnectError", done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
