#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Which failures get a second try, judged by the real output of each test framework."""
import contextlib
import io
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))
import test_run  # noqa: E402
from test_failures import may_run_again  # noqa: E402

PYTHON = f"""
import sys, unittest
sys.path.append("{ROOT}/tests/integration")
from processes import eventually
class Cases(unittest.TestCase):
    def test_late(self): eventually("it is ready", lambda: False, 0)
    def test_lost(self): eventually("all jobs are handled", lambda: False, 0)
    def test_wrong(self): self.assertEqual([1, 1], [1, 2])
if __name__ == "__main__": unittest.main()
"""
NODE = f"""
import assert from 'node:assert/strict';
import {{ test }} from 'node:test';
import {{ eventually }} from '{ROOT}/tests/integration/node/support.mjs';
test('late', () => eventually('it is ready', () => false, 0));
test('lost', () => eventually('ann has heard all', () => false, 0));
test('wrong', () => assert.deepEqual([1, 1], [1, 2]));
"""
LATE = "a_test.cc:7: Failure\nValue of: town.WaitUntilJoined()\n  Actual: false\nExpected: true\n"
LOST = "a_test.cc:8: Failure\nValue of: WaitFor([&] { return done == kJobs; })\n  Actual: false\nExpected: true\n"
WRONG = "a_test.cc:9: Failure\nExpected equality of these values:\n  group.Repeats()\n    Which is: 4297\n  0U\n"


class Output(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "test_a.py").write_text(PYTHON)
        (self.folder / "a.test.mjs").write_text(NODE)

    def assert_only_the_late_one_runs_again(self, command_for):
        for cases in ["late"], ["lost"], ["wrong"], ["late", "wrong"]:
            done = subprocess.run(command_for(cases), cwd=self.folder, text=True, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, check=False)
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertEqual(may_run_again(done.stdout, False), cases == ["late"], done.stdout)

    def test_unittest(self):
        self.assert_only_the_late_one_runs_again(
            lambda cases: [sys.executable, "test_a.py", *(f"Cases.test_{case}" for case in cases)])

    def test_pytest(self):
        self.assert_only_the_late_one_runs_again(
            lambda cases: [sys.executable, "-m", "pytest", "test_a.py", "-k", " or ".join(cases)])

    def test_node(self):
        self.assert_only_the_late_one_runs_again(
            lambda cases: ["node", "--test", f"--test-name-pattern={'|'.join(cases)}", "a.test.mjs"])

    def test_googletest(self):
        self.assertTrue(may_run_again(LATE + LATE, False))
        for output in (WRONG, LOST, LATE + WRONG, LATE + "message 7 is lost\n", LATE + "terminate called after",
                       LATE + "==1==ERROR: AddressSanitizer"):
            self.assertFalse(may_run_again(output, False), output)

    def test_without_a_report(self):
        self.assertTrue(may_run_again("[ RUN      ] A.B\n", True))
        self.assertFalse(may_run_again("[ RUN      ] A.B\n", False), "a crash")
        for output in (WRONG, "test_a (A.test_a) ... FAIL\n", "✖ wrong (1ms)\n", "tests/test_a.py ..F.",
                       "tests/test_a.py .sF.", "[ 75%]\n..F"):
            self.assertFalse(may_run_again(output, True), output)

    def test_a_run_repeats_only_the_timeout(self):
        """Each of its two tests fails only the first time."""
        lines = []
        for name, output in ("late", LATE), ("wrong", WRONG):
            (self.folder / f"{name}.once").write_text(output)
            lines.append(f'add_test({name} sh -c "! {{ cat {name}.once && rm {name}.once; }}")\n')
        (self.folder / "CTestTestfile.cmake").write_text("".join(lines))
        (self.folder / "build").mkdir()
        run = test_run.Run()
        with (mock.patch.object(test_run.build, "ROOT", self.folder), mock.patch.object(test_run, "at_once", lambda: 1),
              contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO())):
            run.test(test_run.Suite("two", self.folder))
            run.test_again()
        self.assertEqual((run.passed, run.failed, list(run.unsteady)), (1, 1, ["two: late"]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
