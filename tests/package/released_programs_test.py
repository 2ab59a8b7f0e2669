#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Programs that were compiled with the headers of a release run with this library, and the examples of each release
compile with today's headers. It needs the git history.

usage: released_programs_test.py BUILD     BUILD: a build folder, as build/release
"""
import re
import subprocess
import unittest

from installed_package_test import ROOT, ProgramCase

RELEASES = ("66f4e1b", "63b2c2d", "99f1b71", "99d2c57", "5a70f08d")
SYSTEM_COMPILER = "/usr/bin/g++"


class ReleasedPrograms(ProgramCase):
    def checkout(self, release):
        folder = self.stage.folder / release
        folder.mkdir()
        archive = subprocess.run(["git", "-C", ROOT, "archive", release, "client-lib/include", "client-lib/examples"],
                                 stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        headers = folder / "client-lib/include/belfry"
        (headers / "version.h").write_text(re.sub(r"@\w+@", "0", (headers / "version.h.in").read_text()))
        return folder / "client-lib"

    def test_binaries(self):
        """With the system's compiler and libstdc++, as the releases required."""
        address, runtime = self.broker(), self.system_libstdcxx()
        for release in RELEASES:
            with self.subTest(release):
                built = self.build("older_options", f"-I{self.checkout(release)}/include", compiler=SYSTEM_COMPILER)
                program = self.link(built, f"-L{runtime}", f"-Wl,-rpath,{runtime}", compiler=SYSTEM_COMPILER)
                self.assertEqual(self.ok(program, address), "1 key value\n")

    def test_sources(self):
        sources = {path.read_text(): path for release in RELEASES
                   for path in (self.checkout(release) / "examples").glob("*.cc")}
        self.assertGreater(len(sources), 7)
        for source in sources.values():
            self.ok("g++", "-std=c++20", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", source,
                    *self.pkg_config("--cflags"))


if __name__ == "__main__":
    unittest.main()
