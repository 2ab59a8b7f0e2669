#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The manual as a reader follows it, page by page in one directory: every command succeeds, the output has what each
comment `# prints: TEXT` promises, and no page leaves anything behind that changes a later one."""
import os
import re
import shlex
import shutil
import signal
import subprocess
import unittest

from pages import blocks, in_reading_order
from processes import BIN, PATIENCE, ROOT, Stage

QUICK_START = "docs/start/quick-start.md"
SHELL = "", "sh", "console"
PORTS = r"\b(?:74[567]\d|6379|6400)\b"
# These need a build, a package manager, a password prompt, or a port that the broker picks.
NOT_RUN = ("docs/start/testing.md", "docs/connect/cpp.md", "docs/connect/recipes/", "docs/operate/authentication.md")


def commands(page):
    """All `sh` blocks of a tutorial; of any other page, the blocks that start or stop a background broker."""
    tutorial = blocks(page, "sh") if page == QUICK_START or page.startswith("docs/use/") else []
    script = "".join(block for block in blocks(page, *SHELL)
                     if block in tutorial or re.search("belfryd.* &|^kill ", block))
    # Pauses of whole seconds only give the reader time to look.
    return re.sub(r"sleep \d+\b(?!\.)", "true", script)


class StartPages(unittest.TestCase):
    def setUp(self):
        """A directory that looks like the source tree after a build, and whose programs take free ports."""
        self.stage = self.enterContext(Stage())
        self.folder = self.stage.folder
        self.ports = {}
        programs = self.folder / "build/release/bin"
        programs.mkdir(parents=True)
        shutil.copytree(ROOT / "conf", self.folder / "conf")
        for example in self.folder.glob("conf/examples/*.toml"):
            example.write_text(self.with_free_ports(example.read_text()))
        (programs / "belfry").symlink_to(BIN / "belfry")
        belfryd = shlex.quote(str(BIN / "belfryd"))
        grpc, web, redis = self.with_free_ports("7450 7454 6379").split()
        for name, text in {
                "belfryd": f'case "$*" in *cluster-*) exec {belfryd} "$@";; esac\n'
                           f'exec {belfryd} "$@" --set listen.grpc=127.0.0.1:{grpc} --set listen.peer=127.0.0.1:0 '
                           f"--set listen.http=127.0.0.1:0 --set listen.web=127.0.0.1:{web} "
                           f"--set listen.redis=127.0.0.1:{redis}",
                "redis-cli": f'exec {shutil.which("redis-cli")} -p {redis} "$@"',
                "redis-server": f'exec {shutil.which("redis-server")} "$@" --bind 127.0.0.1'}.items():
            (programs / name).write_text(f"#!/bin/sh\n{text}\n")
            (programs / name).chmod(0o755)
        self.environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}",
                            "BELFRY_SERVER": f"127.0.0.1:{grpc}", "TMPDIR": str(self.folder)}

    def with_free_ports(self, text):
        for port in set(re.findall(PORTS, text)) - set(self.ports):
            self.ports[port] = str(self.stage.hold_port())
        return re.sub(PORTS, lambda port: self.ports[port[0]], text)

    def stored(self):
        return {path: path.stat().st_mtime_ns for path in self.folder.glob("belfry-data*/**/*")}

    def follow(self, page):
        script = self.with_free_ports(commands(page))
        log = self.folder / "output"
        log.unlink(missing_ok=True)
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
        self.assertEqual(status, 0, f"{page}\n{printed}")
        self.assertFalse(left_running, f"{page} does not stop everything that it starts")
        for text in re.findall(r"# prints: (.*)", script):
            self.assertIn(text, printed, page)

    def test_the_examples_run_in_page_order(self):
        pages = [page for page in in_reading_order() if commands(page) and not page.startswith(NOT_RUN)]
        self.assertEqual(pages[0], QUICK_START)
        self.assertLessEqual({str(page.relative_to(ROOT)) for page in ROOT.glob("docs/use/*.md")}, set(pages))
        self.follow(QUICK_START)
        stored = self.stored()
        self.assertTrue(stored)
        for page in pages[1:]:
            self.follow(page)
            self.assertEqual(self.stored(), stored, f"{page} uses the data of the quick start, or leaves its own")


class Leftovers(unittest.TestCase):
    """What the text of a page shows, also where its commands cannot run here."""

    def test_every_page_undoes_what_it_starts(self):
        undone_by = {r" &(?:\s|$)": r"kill [$%].*wait",
                     "docker run -d": "docker rm",
                     "compose .* up -d": "yaml down",
                     "^cd ": r"cd (-|\.\./\.\.)",
                     "belfry context use": "belfry context delete"}
        for page in in_reading_order():
            text = (ROOT / page).read_text()
            for block in blocks(page, *SHELL):
                for start, end in undone_by.items():
                    if found := list(re.finditer(start, block.removesuffix("cd -\n"), re.MULTILINE)):
                        with self.subTest(page=page, command=found[-1][0]):
                            self.assertTrue(re.search(end, text[text.index(block) + found[-1].end():]))

    def test_no_page_exports_a_setting(self):
        self.assertEqual([page for page in in_reading_order() if "export BELFRY" in "".join(blocks(page, *SHELL))], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
