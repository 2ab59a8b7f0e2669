# SPDX-License-Identifier: Apache-2.0
"""What tests of the kinds of ./dev bench share: a short call after the build, with its output as JSON."""
import json
import subprocess
import unittest
from typing import Any

from processes import BIN, PATIENCE, ROOT

BENCH = ["/usr/bin/python3", str(ROOT / "bench/bench.py")]


class BenchCase(unittest.TestCase):
    def measure(self, kind: str, *words: str) -> tuple[dict[str, Any], ...]:
        """The machine, then all that was found."""
        done = subprocess.run([*BENCH, kind, "--bin", str(BIN), "--rounds", "1", "--seconds", "0.2", *words, "--json"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=8 * PATIENCE,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return tuple(map(json.loads, done.stdout.splitlines()))
