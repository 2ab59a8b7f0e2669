#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The first pages of the manual as a reader follows them: all `sh` blocks of a page run in one shell, every command
succeeds, and the output has what each comment `# prints: TEXT` promises."""
import os
import re
import shlex
import signal
import subprocess
import unittest

from pages import blocks
from processes import BIN, PATIENCE, ROOT, Stage


class StartPages(unittest.TestCase):
    def setUp(self):
        """A directory that looks like the source tree after a build, and whose belfryd takes free ports."""
        stage = self.enterContext(Stage())
        self.folder = stage.folder
        server = f"127.0.0.1:{stage.hold_port()}"
        self.web = f"127.0.0.1:{stage.hold_port()}"
        programs = self.folder / "build/release/bin"
        programs.mkdir(parents=True)
        (self.folder / "conf").symlink_to(ROOT / "conf")
        (programs / "belfry").symlink_to(BIN / "belfry")
        (programs / "belfryd").write_text(
            f'#!/bin/sh\nexec {shlex.quote(str(BIN / "belfryd"))} "$@" --set listen.grpc={server} '
            "--set listen.peer=127.0.0.1:0 --set listen.http=127.0.0.1:0 "
            f"--set listen.web={self.web} --set listen.redis=127.0.0.1:0\n")
        (programs / "belfryd").chmod(0o755)
        self.environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "BELFRY_SERVER": server,
                            "TMPDIR": str(self.folder)}

    def follow(self, page):
        script = "".join(blocks(page, "sh")).replace("127.0.0.1:7454", self.web)
        promised = re.findall(r"# prints: (.*)", script)
        self.assertTrue(promised, f"{page} promises no output")
        log = self.folder / "output"
        with log.open("ab") as output:
            shell = subprocess.Popen(["bash", "-e", "-c", script], cwd=self.folder, env=self.environment,
                                     stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        try:
            status = shell.wait(2 * PATIENCE)
        except subprocess.TimeoutExpired:
            status = "timeout"
        try:
            os.killpg(shell.pid, signal.SIGKILL)
            left_running = True
        except ProcessLookupError:
            left_running = False
        shell.wait()
        printed = log.read_text()
        self.assertEqual(status, 0, printed)
        self.assertFalse(left_running, f"{page} does not stop everything that it starts")
        for text in promised:
            self.assertIn(text, printed)

    def test_quick_start(self):
        self.follow("docs/start/quick-start.md")

    def test_publish_and_subscribe(self):
        self.follow("docs/use/publish-subscribe.md")

    def test_chat_history(self):
        self.follow("docs/use/chat-history.md")

    def test_delivery_guarantees(self):
        self.follow("docs/use/delivery-guarantees.md")


if __name__ == "__main__":
    unittest.main(verbosity=2)
