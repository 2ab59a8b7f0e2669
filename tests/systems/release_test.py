#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The parts of ./dev release that need no build. debian_test.py runs the whole command."""
import pathlib
import platform
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))
import debian_sources  # noqa: E402
import release  # noqa: E402


@unittest.skipUnless(platform.freedesktop_os_release()["ID"] == "debian", "releases are made on Debian")
class Tag(unittest.TestCase):
    def check(self, tag):
        return subprocess.run([ROOT / "tools/release.py", "--only-check", "--no-image", "--tag", tag],
                              capture_output=True, text=True, check=False)

    def test_it_must_name_the_version_of_the_sources(self):
        version = release.version_of_tree(None)
        self.assertEqual(self.check(f"v{version}").returncode, 0)
        refused = self.check("v0.0.9")
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, f"the tag v0.0.9 .*{version}")


class Sources(unittest.TestCase):
    def test_an_archive_needs_those_of_its_copyleft_libraries(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        licenses = folder / "belfry/licenses"
        licenses.mkdir(parents=True)
        notices = {"a": "License: LGPL-2.1+", "b": "License: MIT", "c": "the GNU Lesser General\n Public License",
                   "gcc-runtime": "License: GPL-3"}
        for name, text in notices.items():
            (licenses / f"{name}.txt").write_text(text)
        rows = [f"| [{name}]({name}.txt) | `{name}=1:2-3` | bin |\n" for name in notices]
        (licenses / "README.md").write_text("".join(rows))
        subprocess.run(["tar", "-czf", "archive.tar.gz", "belfry"], cwd=folder, check=True)
        self.assertEqual(debian_sources.of_archive(folder / "archive.tar.gz"), {"a=1:2-3", "c=1:2-3"})


if __name__ == "__main__":
    unittest.main()
