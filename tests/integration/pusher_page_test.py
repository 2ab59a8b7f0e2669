#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""docs/connect/pusher.md and from-pusher.md as a reader follows them: the first example runs against `belfryd --dev`,
and the broker accepts each configuration."""
import os
import subprocess
import textwrap
import unittest

from pages import blocks
from processes import BIN, PATIENCE, ROOT, Stage, eventually

PAGE = "docs/connect/pusher.md"


class PusherPage(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())

    def succeed(self, *words, **options):
        done = subprocess.run(words, cwd=self.stage.folder, capture_output=True, text=True, timeout=PATIENCE,
                              check=False, **options)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_first_example_and_the_command_reach_the_subscriber(self):
        folder = self.stage.folder
        _, ports = self.stage.start("belfryd", "belfryd", "--dev", *(
            f"--set=listen.{listener}=127.0.0.1:0" for listener in ("grpc", "http", "web", "redis")))
        environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}",
                       "BELFRY_SERVER": f"127.0.0.1:{ports['grpc']}"}
        (folder / "node_modules").symlink_to(ROOT / "tests/integration/pusher/node_modules")
        for name, text in zip(("subscribe.mjs", "publish.mjs"), blocks(PAGE, "js")):
            (folder / name).write_text(text.replace("7454", str(ports["web"])))
        with open(folder / "output", "ab") as output:
            self.stage.run("/usr/bin/env", "node", "subscribe.mjs", stdout=output, stderr=output)
        self.succeed(BIN / "belfry", "wait", "--subscribers", "app-id.events.orders=1", env=environment)
        self.succeed("node", "publish.mjs")
        self.succeed("bash", "-ec", "".join(blocks(PAGE, "sh")), env=environment)
        eventually("both events arrive", lambda: (folder / "output").read_text().count("\n") >= 2)
        self.assertCountEqual((folder / "output").read_text().splitlines(), ["shipped 7", "shipped 8"])

    def test_the_configurations_are_valid(self):
        secret, configuration = self.stage.folder / "shop.secret", self.stage.folder / "belfry.toml"
        secret.touch(0o600)
        secret.write_text("5" * 64 + "\n")
        in_a_list = (ROOT / "docs/connect/from-pusher.md").read_text().split("```toml\n")[1].split("```")[0]
        for text in (*blocks(PAGE, "toml"), textwrap.dedent(in_a_list)):
            configuration.write_text(text)
            self.succeed(BIN / "belfryd", "--config", configuration, "--check-config")


if __name__ == "__main__":
    unittest.main(verbosity=2)
