#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""tools/demo_pusher.py: both browsers show each line once, although the node of one is killed, and no process outlives
the demo."""
import ctypes
import os
import signal
import subprocess
import unittest

from processes import BIN, PATIENCE, ROOT, eventually
from socketio_tour_test import PR_SET_CHILD_SUBREAPER, left


class DemoPusher(unittest.TestCase):
    def setUp(self):
        # Whoever loses its parent becomes our child.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)

    def tearDown(self):
        for pid in left():
            os.kill(pid, signal.SIGKILL)

    def test_no_line_is_missing_or_repeated(self):
        demo = subprocess.run([ROOT / "tools/demo_pusher.py", "--once", "--bin", BIN], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=4 * PATIENCE, check=False)
        self.assertEqual((demo.returncode, demo.stderr), (0, ""), demo.stdout)
        self.assertRegex(demo.stdout, r"\nAnn -> Bob +[\d.]+ ms  Hello")
        self.assertRegex(demo.stdout, r"Killed node A.*\nBob -> Ann +[\d.]+ ms  Your node")
        self.assertRegex(demo.stdout, r"\n8 lines sent; in both browsers 0 missing, 0 repeated\n$")
        eventually("nothing is left running", lambda: not left())


if __name__ == "__main__":
    unittest.main(verbosity=2)
