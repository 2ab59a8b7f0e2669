#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`npm install` of this repository's git URL gives the client library for Node.js, as of the last commit.

usage: npm_from_git_test.py
"""
import os
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOOLS = ROOT / "client-lib/node/node_modules"

IMPORT = "import { connect } from 'belfry'; import { startBroker } from 'belfry/testing';"
REQUIRE = "const { connect } = require('belfry'), { startBroker } = require('belfry/testing');"
PRINT = "console.log(typeof connect, typeof startBroker);"
TYPED = """
export async function main(): Promise<void> {
  const client = await connect((await startBroker()).address);
  // @ts-expect-error
  await client.publish('log.a', 'x', { ack: 'sorted' });
}
"""


class FromGit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="belfry-npm-")))
        (cls.folder / "package.json").write_text("{}")
        cls.output_of("npm", "install", "--prefer-offline", "--no-audit", "--no-fund", f"git+{ROOT.as_uri()}")

    @classmethod
    def output_of(cls, *words):
        """With warnings. In production, npm omits development dependencies by default, and the build needs them."""
        done = subprocess.run(words, cwd=cls.folder, env={**os.environ, "NODE_ENV": "production"}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=400, check=False)
        assert done.returncode == 0, f"{words}: {done.stdout}"
        return done.stdout

    def test_import_and_require(self):
        for name, loading in ("main.mjs", IMPORT), ("main.cjs", REQUIRE):
            with self.subTest(name):
                (self.folder / name).write_text(loading + PRINT)
                self.assertEqual(self.output_of("node", name), "function function\n")

    def test_types(self):
        # With "commonjs", TypeScript ignores `exports`.
        for module, names in ("nodenext", ["types.mts", "types.cts"]), ("commonjs", ["types.ts"]):
            with self.subTest(module):
                for name in names:
                    (self.folder / name).write_text(IMPORT + TYPED)
                self.output_of("node", TOOLS / "@typescript/native/bin/tsc", "--noEmit", "--strict", "--skipLibCheck",
                               "--module", module, "--target", "es2022", "--lib", "es2022,esnext.disposable",
                               "--typeRoots", TOOLS / "@types", "--types", "node", *names)

    def test_nothing_else_is_installed(self):
        package = self.folder / "node_modules/belfry"
        self.assertEqual(list(package.parent.glob("[!.]*")), [package])
        files = {str(path.relative_to(package)) for path in package.rglob("*") if path.is_file()}
        # Some versions of npm add the README of each directory on the way to dist/.
        others = {name for name in files if "/dist/" not in name and not name.endswith("README.md")}
        self.assertEqual(others, {"LICENSE", "package.json", "client-lib/node/package.json"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
