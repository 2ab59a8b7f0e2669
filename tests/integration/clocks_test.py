#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes whose system clocks differ: each says so, and names the one that is wrong."""
import json
import subprocess
import unittest
import urllib.request

from pages import bad_days
from processes import BIN, Stage, eventually


class Clocks(unittest.TestCase):
    def setUp(self) -> None:
        self.stage = self.enterContext(Stage())
        self.clock = self.stage.folder / "clock"
        self.set_clock("+2h")
        self.first = self.start("a", "belfryd")
        wrong = ["/usr/bin/env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
                 f"FAKETIME_TIMESTAMP_FILE={self.clock}", "FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                 "ASAN_OPTIONS=verify_asan_link_order=0", BIN / "belfryd"]
        for name, launcher in ("b", ["belfryd"]), ("c", wrong):
            self.last = self.start(name, *launcher, "--set", f"cluster.seeds=127.0.0.1:{self.first['peer']}")

    def start(self, name: str, *words: object) -> dict[str, int]:
        _, ports = self.stage.start(name, *words, "--set", f"node.id={name}", *(
            word for key in ("grpc", "peer", "http") for word in ("--set", f"listen.{key}=127.0.0.1:0")))
        return ports

    def set_clock(self, text: str) -> None:
        fresh = self.stage.folder / "clock.new"
        fresh.write_text(text + "\n")
        fresh.rename(self.clock)

    @staticmethod
    def problems(ports: dict[str, int]) -> dict[str, str | None]:
        """Of each node, as one of them sees it."""
        lines = subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{ports['grpc']}", "cluster", "--json"],
                               check=True, capture_output=True, text=True).stdout
        return {node["node"]: node["problem"] for node in map(json.loads, lines.splitlines())}

    @staticmethod
    def page(ports: dict[str, int], name: str) -> str:
        """Fails unless its status is 200."""
        with urllib.request.urlopen(f"http://127.0.0.1:{ports['http']}/{name}") as answer:
            return answer.read().decode()

    def test_the_wrong_one_is_named_until_it_is_right(self) -> None:
        eventually("the others name it",
                   lambda: "its clock is 2h ahead of this node's" in (self.problems(self.first).get("c") or ""))
        self.assertIsNone(self.problems(self.first)["b"])
        self.assertIn("node c: " + bad_days()["a clock is wrong"].sign, self.page(self.first, "readyz"))
        self.assertRegex(self.page(self.first, "metrics"), r'belfry_cluster_clock_ahead_seconds\{peer="c"\} 7199')
        eventually("it names itself",
                   lambda: "this node's clock is 2h ahead of the clocks" in (self.problems(self.last)["c"] or ""))
        self.set_clock("+0")
        eventually("all agree", lambda: not any(self.problems(self.first).values()) and
                   not any(self.problems(self.last).values()))
        self.assertEqual(self.page(self.last, "readyz"), "ready\n")


if __name__ == "__main__":
    unittest.main()
