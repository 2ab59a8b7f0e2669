#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""tools/demo_regions.py: a region that is cut off keeps its own notifications, afterwards every region has everything
or a gap, and no process outlives the demo."""
import ctypes
import os
import signal
import subprocess
import sys
import unittest

from processes import BIN, PATIENCE, ROOT, eventually
from socketio_tour_test import PR_SET_CHILD_SUBREAPER, left

sys.path.insert(0, str(ROOT / "tools"))
import regions_net  # noqa: E402


@unittest.skipIf(regions_net.missing(), regions_net.missing())
class DemoRegions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)

    def tearDown(self):
        for pid in left():
            os.kill(pid, signal.SIGKILL)

    def start(self, *options):
        return subprocess.Popen([ROOT / "tools/demo_regions.py", "--once", "--bin", BIN, *options],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def finish(self, demo, status=0):
        output, errors = demo.communicate(timeout=4 * PATIENCE)
        self.assertEqual((demo.returncode, errors), (status, ""), output)
        eventually("nothing is left running", lambda: not left())
        return output

    def test_a_short_cut_loses_nothing(self):
        output = self.finish(self.start())
        self.assertRegex(output, r"button in ams -> ams +\d+ ms +iad +\d+ ms +syd +cut off\n")
        self.assertRegex(output, r"button in syd -> ams +cut off +iad +cut off +syd +\d+ ms\n")
        self.assertEqual(output.count("has 9 of 9 notifications, and no gap"), 3, output)

    def test_a_long_cut_costs_a_gap(self):
        output = self.finish(self.start("--cut", "45"))
        self.assertRegex(output, r"button in syd -> ams +gap +iad +gap +syd +\d+ ms\n")
        self.assertIn("ams has 8 of 9 notifications, and a gap", output)
        self.assertIn("syd has 7 of 9 notifications, and a gap", output)

    def test_it_can_be_ended_during_the_cut(self):
        demo = self.start("--cut", "600")
        while "cut off\n" not in demo.stdout.readline():
            self.assertIsNone(demo.poll())
        demo.terminate()
        self.finish(demo, status=130)


if __name__ == "__main__":
    unittest.main(verbosity=2)
