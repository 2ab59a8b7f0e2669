#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The package.json at the root, for installs from a git URL, agrees with that of client-lib/node."""
import json
import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))
import release  # noqa: E402
from commands import Failure  # noqa: E402


class Manifests(unittest.TestCase):
    def setUp(self):
        self.root = (ROOT / "package.json").read_text()
        self.library = (ROOT / "client-lib/node/package.json").read_text()

    def test_they_agree(self):
        release.check_root_manifest(self.root, self.library)

    def test_a_change_to_only_one_of_them_is_refused(self):
        changes = {"version": "0.0.9", "exports": {}, "files": ["lib"], "dependencies": {"ws": "8"},
                   "devDependencies": {"@types/node": "4.0.2"}}
        for field, value in changes.items():
            root, library = (json.dumps({**json.loads(text), field: value}) for text in (self.root, self.library))
            for pair in (root, self.library), (self.root, library):
                with self.subTest(field), self.assertRaisesRegex(Failure, f'"{field}"'):
                    release.check_root_manifest(*pair)


if __name__ == "__main__":
    unittest.main()
