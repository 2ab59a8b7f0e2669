#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The code tour's table of libraries agrees with the build, and the README and the architecture name the main ones."""
import re
import sys
import unittest

from processes import ROOT

sys.path.insert(0, str(ROOT / "tools"))
import check_layers  # noqa: E402

LOOKUP = r"^ *(?:find_(?:package|path|program)\(|belfry_find_library\(|pkg_check_modules\(.* )([\w-]+)"
NO_LIBRARIES = {"Threads", "PkgConfig"}


def table():
    """For each library, its names in CMake and its directories."""
    section = (ROOT / "docs/internals/code-tour.md").read_text().split("\n## Libraries\n")[1].split("\n## ")[0]
    rows = [line.split("|")[1:-1] for line in section.splitlines() if line.startswith("| ")][1:]
    return {name.strip(): (re.findall("`(.*?)`", cmake), re.findall("`(.*?)`", folders))
            for name, _, folders, cmake in rows}


class Libraries(unittest.TestCase):
    def test_the_table_has_what_the_build_looks_for(self):
        found = re.findall(LOOKUP, (ROOT / "cmake/BelfryDependencies.cmake").read_text(), re.MULTILINE)
        self.assertEqual({name for names, _ in table().values() for name in names}, set(found) - NO_LIBRARIES)

    def test_each_is_used_where_the_table_says(self):
        rows = table()
        self.assertLessEqual(set(check_layers.LIBRARIES), set(rows))
        product = [path for path in check_layers.sources(ROOT) if not path.startswith("tests/")]
        uses = {(check_layers.library_of(include.name)[0], path)
                for path in product for include in check_layers.includes(ROOT, path)}
        self.assertEqual([(library, path) for library, path in uses
                          if library and not check_layers.folder_of(path, rows[library][1])], [])

    def test_the_main_ones_are_named(self):
        for page in "README.md", "docs/internals/architecture.md":
            section = (ROOT / page).read_text().split("\n## Built on\n")[1].split("\n## ")[0]
            for name in "Asio", "etcd", "Go", "nghttp2", "Abseil", "OpenSSL", "RocksDB", "Protocol Buffers", "spdlog":
                self.assertRegex(section, rf"\b{name}\b", page)


if __name__ == "__main__":
    unittest.main()
