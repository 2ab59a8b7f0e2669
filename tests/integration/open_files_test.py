#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The broker and the command under a limit on open files."""
import subprocess
import unittest

from processes import BIN, HAS_UBSAN, PATIENCE, Stage

LISTENERS = ("--set", "listen.grpc=127.0.0.1:0", "--set", "listen.http=127.0.0.1:0")


class OpenFiles(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())

    def fails(self, limit, program, *words):
        if HAS_UBSAN:
            self.skipTest("UBSan needs free descriptors")
        done = subprocess.run(["prlimit", f"--nofile={limit}", BIN / program, *words], cwd=self.stage.folder,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def test_the_broker_raises_its_limit_for_many_threads(self):
        _, ports = self.stage.start("belfryd", "/usr/bin/prlimit", "--nofile=64:4096", BIN / "belfryd", *LISTENERS,
                                    "--set", "io.threads=64", "--set", "limits.connections=100")
        subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{ports['grpc']}", "status"], check=True,
                       capture_output=True, timeout=PATIENCE)
        self.assertNotIn("too few file descriptors", (self.stage.folder / "belfryd.log").read_text())

    def test_the_broker_says_that_the_limit_is_too_low(self):
        self.assertIn("Too many open files; raise LimitNOFILE or lower io.threads",
                      self.fails(40, "belfryd", *LISTENERS, "--set", "io.threads=16"))

    def test_the_command_says_that_the_limit_is_too_low(self):
        self.assertIn("cannot start an event loop: Too many open files",
                      self.fails(7, "belfry", "--server", f"127.0.0.1:{self.stage.hold_port()}", "status"))


if __name__ == "__main__":
    unittest.main()
