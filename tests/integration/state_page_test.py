#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The commands in the tables of docs/use/key-value.md, with the broker of conf/examples/state.toml."""
import os
import re
import subprocess
import unittest

from processes import BIN, PATIENCE, ROOT, Stage

PAGE = "docs/use/key-value.md"


class StatePage(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())
        _, port = self.stage.start_broker("listen.peer=", "listen.web=", config=ROOT / "conf/examples/state.toml")
        self.server = f"127.0.0.1:{port}"

    def follow(self, command):
        done = subprocess.run(["bash", "-c", command], text=True, timeout=PATIENCE, capture_output=True, check=False,
                              env={**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "BELFRY_SERVER": self.server})
        self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")
        return done.stdout

    def test_the_commands_of_its_tables(self):
        commands = re.findall(r"`(belfry (?:topic|put|get|sub) [^`]+)`", (ROOT / PAGE).read_text())
        self.assertGreater(len(commands), 6)
        for command in commands:
            self.follow(command + (" --count 1" if " sub " in command else ""))


if __name__ == "__main__":
    unittest.main(verbosity=2)
