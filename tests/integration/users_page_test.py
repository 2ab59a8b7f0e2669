#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""docs/operate/authentication.md as a reader follows it: its user logs in with its password file, and its key file and
[[issuers]] table accept its token."""
import os
import subprocess
import unittest

from pages import blocks
from processes import BIN, PATIENCE, Stage

PAGE = "docs/operate/authentication.md"


class UsersPage(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())
        self.folder = self.stage.folder
        _, make_keys, self.use_token = blocks(PAGE, "")
        self.follow(make_keys)
        self.users, self.config = blocks(PAGE, "toml")

    def follow(self, commands, **environment):
        done = subprocess.run(["bash", "-e", "-o", "pipefail"], input=commands, text=True, cwd=self.folder,
                              timeout=PATIENCE, capture_output=True, check=False,
                              env={**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", **environment})
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def whoami(self, config, commands=None):
        (self.folder / "belfry.toml").write_text(config)
        checked = subprocess.run([BIN / "belfryd", "--config", "belfry.toml", "--check-config"], cwd=self.folder,
                                 capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual((checked.returncode, checked.stderr), (0, ""))
        _, port = self.stage.start_broker("listen.peer=", config="belfry.toml")
        return self.follow(commands or self.use_token, BELFRY_SERVER=f"127.0.0.1:{port}")

    def test_its_user_has_the_permissions_of_its_role(self):
        (make_passwords,) = blocks(PAGE, "sh")
        self.follow(make_passwords)
        said = self.whoami(self.users, "belfry --user chat --password-file password whoami")
        self.assertRegex(said, r"subscribe +rooms\.> .*\n +inbox\.chat ")

    def test_its_token_is_good(self):
        said = self.whoami(self.config)
        self.assertIn("ann, by token", said)
        self.assertRegex(said, r"subscribe +rooms\.> .*\n +inbox\.ann\.> ")

    def test_its_key_in_pem_is_good(self):
        self.follow("openssl pkey -in login.key -pubout >keys.pem")
        self.assertIn("ann, by token", self.whoami(self.config.replace("keys.json", "keys.pem")))

    def test_a_token_that_asks_for_less_shows_less(self):
        self.use_token = self.use_token.replace('"sub": "ann"', '"sub": "ann", "belfry": {"publish": ["rooms.1"]}')
        said = self.whoami(self.config)
        self.assertRegex(said, r"publish +rooms\.1 \(token\)\n")
        self.assertNotIn("rooms.>", said)
        self.assertNotIn("subscribe", said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
