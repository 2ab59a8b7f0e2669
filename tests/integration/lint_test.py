#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""tools/lint.py: which files it checks, in a small repository of its own; and that it finds what is wrong in them."""
import contextlib
import io
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from processes import ROOT

sys.path.insert(0, str(ROOT / "tools"))
import lint  # noqa: E402

GOOD = "// A file without a fault.\n"
BAD = """struct Base {
  virtual ~Base() = default;
  virtual void Ring() {}
};
struct Bell : Base {
  virtual void Ring() {}
};
"""


class Lint(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="belfry-test-")
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name) / "project"
        self.root.mkdir()
        self.git("init", "-q")
        for name in lint.SETTINGS:
            self.write(name, (ROOT / name).read_text())
        self.write(".gitignore", "/build/\n")
        self.write("build/compile_commands.json", json.dumps(
            [{"file": str(self.root / "any.cc"), "command": f"g++ -std=c++20 -I{self.root} -o any.o -c any.cc"}]))
        self.write("old.cc", BAD)
        self.write("moved.cc", f"{BAD}int moved;\n")
        first = self.commit()
        self.write("checked.cc", f"{GOOD}int checked;\n")
        self.write("renamed.cc", f"{GOOD}int renamed;\n")
        self.write("edited.cc", f"{GOOD}int edited;\n")
        for name, value in {"ROOT": self.root, "FIRST_RELEASE": first, "CHECKED": self.commit(),
                            "PASSED": self.root.parent / "passed"}.items():
            patch = mock.patch.object(lint, name, value)
            patch.start()
            self.addCleanup(patch.stop)

    def git(self, *words: str) -> str:
        who = ("-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false")
        return subprocess.run(["git", *who, *words], cwd=self.root, check=True, capture_output=True, text=True).stdout

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)

    def commit(self) -> str:
        self.git("add", "-A")
        self.git("commit", "-qm", "a step")
        return self.git("rev-parse", "HEAD").strip()

    def run_lint(self, *words: str) -> tuple[int, str]:
        """Its exit status and output."""
        output = io.StringIO()
        with (mock.patch.object(sys, "argv", ["lint.py", *words, str(self.root / "build")]),
              contextlib.redirect_stdout(output)):
            return lint.main(), output.getvalue()

    def checked(self, *words: str) -> set[str]:
        """The C++ files that a run checks; all of them pass."""
        names = set()

        def note(*command: str) -> str:
            if command[0] == "clang-format":
                names.update(pathlib.Path(word).name for word in command if word.endswith((".cc", ".h")))
            return ""
        with mock.patch.object(lint, "complaints", note):
            self.assertEqual(self.run_lint(*words)[0], 0)
        return names

    def test_format_rewrites_only_the_files_that_are_checked(self) -> None:
        for name in ("old.cc", "edited.cc", "not_in_git.h"):
            self.write(name, f"{BAD}int   spaced;\n")
        self.assertEqual(self.run_lint("--format")[0], 0)
        self.assertEqual((self.root / "old.cc").read_text(), f"{BAD}int   spaced;\n")
        for name in ("edited.cc", "not_in_git.h"):
            self.assertEqual((self.root / name).read_text(), f"{BAD}int spaced;\n")

    def test_it_checks_what_changed_since_all_files_passed(self) -> None:
        self.assertEqual(self.checked(), set())
        self.write("old.cc", f"{BAD}int more;\n")
        self.git("mv", "moved.cc", "elsewhere.cc")
        self.git("mv", "renamed.cc", "new_name.cc")
        self.write("edited.cc", f"{GOOD}int edited_twice;\n")
        self.write("committed.h", GOOD)
        self.commit()
        self.write("not_in_git.cc", f"{GOOD}int loose;\n")
        self.assertEqual(self.checked(), {"edited.cc", "committed.h", "not_in_git.cc"})

    def test_an_old_file_stays_exempt_when_it_is_rewritten_and_then_moved(self) -> None:
        self.write("old.cc", "int rewritten;\n")
        self.commit()
        self.git("mv", "old.cc", "far_away.cc")
        self.assertEqual(self.checked(), set())
        self.commit()
        self.assertEqual(self.checked(), set())

    def test_a_file_that_passed_is_checked_again_only_when_it_changes(self) -> None:
        self.write("a.cc", GOOD)
        self.write("b.cc", f"{GOOD}int b;\n")
        self.assertEqual(self.checked(), {"a.cc", "b.cc"})
        self.write("b.cc", f"{GOOD}int c;\n")
        self.assertEqual(self.checked(), {"b.cc"})
        self.assertEqual(self.checked(), set())

    def test_new_settings_and_all_concern_every_new_file(self) -> None:
        every = {"checked.cc", "renamed.cc", "edited.cc"}
        self.assertEqual(self.checked("--all"), every)
        self.assertEqual(self.checked("--all"), every)
        self.write(".clang-tidy", (self.root / ".clang-tidy").read_text() + "# Another check.\n")
        self.assertEqual(self.checked(), every)

    def test_a_fault_is_found_until_it_is_corrected(self) -> None:
        self.write("bad.cc", BAD)
        for _ in range(2):
            status, text = self.run_lint()
            self.assertEqual(status, 1)
            self.assertIn("modernize-use-override", text)
        self.write("bad.cc", "void Ring() override".join(BAD.rsplit("virtual void Ring()", 1)))
        self.assertEqual(self.run_lint()[0], 0)
        self.write("bad.cc", "int  spaces;\n")
        self.assertIn("clang-format", self.run_lint()[1])

    def test_only_new_code_needs_clang_tidy(self) -> None:
        source = 'Say("one", 1\'000, \'"\');  // "why\nSay(R"(a ") b)");\n'
        for same in (source.replace('"one"', '"on"\n    "e // \\""'), source.replace("why", "because"),
                     source.replace("a ", "c ")):
            self.assertEqual(lint.code_of(same), lint.code_of(source))
        for other in (source.replace("000", "001"), source.replace("why", "NOLINT"), source + "Say();",
                      source.replace('"one"', "one"), '#include "a.h"\n' + source):
            self.assertNotEqual(lint.code_of(other), lint.code_of(source))
        self.assertEqual(lint.code_of('#include "x/b.h"\n#include "y/a.h"\n'),
                         lint.code_of('#include "a.h"\n#include "b.h"\n'))
        self.write("edited.cc", "// Another comment.\nint  edited;\n")
        with mock.patch.object(lint, "CLANG_TIDY", "no-such-program"):
            self.assertIn("clang-format", self.run_lint()[1])
        self.write("edited.cc", BAD)
        self.assertIn("modernize-use-override", self.run_lint()[1])

    def test_a_clone_without_the_commits_says_what_to_do(self) -> None:
        with mock.patch.object(lint, "CHECKED", "0" * 40), self.assertRaisesRegex(SystemExit, "git fetch --unshallow"):
            self.run_lint()


if __name__ == "__main__":
    unittest.main(verbosity=2)
