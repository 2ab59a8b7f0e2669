#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The generated pages in docs/reference match this build and its sources."""
import difflib
import re
import sys
import unittest

from processes import BIN, ROOT

sys.path.insert(0, str(ROOT / "tools"))
import reference_docs  # noqa: E402
import reference_markdown  # noqa: E402
import reference_metrics  # noqa: E402
from programs import Trouble  # noqa: E402

PAGES = ROOT / "docs/reference"


class Pages(unittest.TestCase):
    def test_each_is_current(self):
        for name in reference_docs.GENERATORS:
            with self.subTest(name):
                diff = "".join(difflib.unified_diff(
                    (PAGES / name).read_text().splitlines(keepends=True),
                    reference_docs.current(name, BIN).splitlines(keepends=True), name, "generated", n=1))
                if diff:
                    self.fail(f"\n{diff}\ndocs/reference/{name} is stale; run ./dev docs")

    def test_metrics_are_those_of_the_sources(self):
        listed = re.findall(r"^\| `(belfry_\w+)` \|", (PAGES / "metrics.md").read_text(), re.MULTILINE)
        self.assertCountEqual(listed, reference_metrics.names_in_sources())

    def test_settings_are_those_of_the_configuration_file(self):
        listed = re.findall(r"^\| `[\w.]+\.(\w+)` \| `(.*?)` \|", (PAGES / "settings.md").read_text(), re.MULTILINE)
        self.assertEqual(listed, re.findall(r"^#(\w+) = (.*)$", (ROOT / "conf/belfry.toml").read_text(), re.MULTILINE))


class Tool(unittest.TestCase):
    PAGE = "before\n<!-- generated: a -->\nold\n<!-- end -->\nafter\n"

    def test_only_text_between_markers_changes(self):
        self.assertEqual(reference_docs.fill(self.PAGE, {"a": r"new \1"}), self.PAGE.replace("old", "\nnew \\1\n"))

    def test_a_part_without_markers_is_not_dropped_silently(self):
        with self.assertRaisesRegex(Trouble, "needs markers"):
            reference_docs.fill(self.PAGE, {"a": "", "b": ""})

    def test_plain_text_becomes_markdown(self):
        self.assertEqual(reference_markdown.inline("Set security.tls.* or `a*`, not '*' (docs/operate/tls.md)."),
                         r"Set `security.tls.*` or `a*`, not '\*' ([tls.md](../operate/tls.md)).")


if __name__ == "__main__":
    unittest.main()
