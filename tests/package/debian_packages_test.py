#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The Debian packages, in a root folder of their own: installed over an older version, run as the unit runs them, and
removed. Maintainer scripts run as in an image: nothing of this machine is started, stopped or changed.

usage: debian_packages_test.py BUILD     BUILD: as build/release; the packages are in its folder `packages`
"""
import os
import pathlib
import re
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ROOT / "build/release").resolve()
sys.path.insert(0, str(ROOT / "tests/integration"))
import processes  # noqa: E402


def run(*words):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=processes.PATIENCE,
                          check=False)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


class OtherPrefix(unittest.TestCase):
    def test_the_unit_names_what_is_installed(self):
        with processes.Stage() as stage:
            prefix = stage.folder / "opt"
            run("cmake", "--install", BUILD, "--component", "broker", "--prefix", prefix)
            for unit, name in (("belfry.service", "belfry"), ("belfry@.service", "%i")):
                text = (prefix / "lib/systemd/system" / unit).read_text()
                self.assertIn(f"ExecStart={prefix}/bin/belfryd --config {prefix}/etc/belfry/{name}.toml\n", text)
            self.assertTrue((prefix / "bin/belfryd").exists() and (prefix / "etc/belfry/belfry.toml").exists())


@unittest.skipUnless(os.geteuid() == 0, "only root may install packages")
class DebianPackages(unittest.TestCase):
    def setUp(self):
        self.stage = processes.Stage()
        self.addCleanup(self.stage.__exit__)
        self.broker, self.library, self.headers = (next((BUILD / "packages").glob(f"{name}_*.deb"))
                                                   for name in ("belfry", "libbelfry-client*", "libbelfry-dev"))
        self.root = self.stage.folder / "root"
        (self.root / "var/lib/dpkg/info").mkdir(parents=True)
        (self.root / "var/lib/dpkg/status").touch()
        (self.root / "etc").mkdir()
        self.settings = self.root / "etc/belfry/belfry.toml"

    def dpkg(self, *words):
        """What they depend on is this machine's."""
        return run("dpkg", f"--root={self.root}", "--force-script-chrootless", "--force-depends", "--force-confold",
                   *words)

    def test_the_broker_has_the_notices_of_the_code_that_is_compiled_in(self):
        run("dpkg-deb", "-x", self.broker, self.root)
        notices = " ".join(file.name for file in (self.root / "usr/share/doc/belfry/third-party").iterdir())
        for package in r"golang-1\S+-src", "golang-etcd-server-dev", "libcli11-dev", "nlohmann-json3-dev":
            self.assertRegex(notices, rf"{package}\.txt")

    def older(self):
        """The same broker as another version, with another line in its configuration."""
        folder = self.stage.folder / "older"
        run("dpkg-deb", "-R", self.broker, folder)
        control = folder / "DEBIAN/control"
        control.write_text(re.sub("^Version: .*", "Version: 0.0.9", control.read_text(), flags=re.MULTILINE))
        (folder / "DEBIAN/md5sums").unlink()
        with open(folder / "etc/belfry/belfry.toml", "a", encoding="utf-8") as settings:
            settings.write("# as it was\n")
        run("dpkg-deb", "-Znone", "-b", folder, self.stage.folder / "older.deb")
        return self.stage.folder / "older.deb"

    def run_as_the_unit(self):
        """A message through the broker that is installed."""
        unit = (self.root / "usr/lib/systemd/system/belfry.service").read_text()
        program, flag, file = re.search("^ExecStart=(.*)$", unit, re.MULTILINE).group(1).split()
        self.assertEqual((program, flag), ("/usr/bin/belfryd", "--config"))
        processes.BIN = self.root / "usr/bin"
        _, ports = self.stage.start("belfryd", "belfryd", flag, f"{self.root}{file}",
                                    "--set", "listen.grpc=127.0.0.1:0", "--set", "listen.http=127.0.0.1:0")
        server = ("--server", f"127.0.0.1:{ports['grpc']}")
        heard = self.stage.run("belfry", *server, "sub", "town", "--count", "1", stdout=subprocess.PIPE, text=True)
        run(processes.BIN / "belfry", *server, "wait", "--subscribers", "town=1")
        run(processes.BIN / "belfry", *server, "pub", "town", "hi")
        self.assertIn("hi", heard.communicate(timeout=processes.PATIENCE)[0])

    @staticmethod
    def name_of(package):
        return run("dpkg-deb", "-f", package, "Package").strip()

    def files_of(self, package):
        listed = run("dpkg", f"--root={self.root}", "-L", self.name_of(package)).splitlines()
        return {pathlib.PurePath(file).name for file in listed if "/usr/lib/" in file}

    def test_the_library_is_apart_from_what_programs_are_built_with(self):
        self.dpkg("-i", self.library, self.headers)
        library = self.root / "usr/lib/libbelfry_client.so"
        soname = re.search(r"soname: \[(.*)\]", run("readelf", "-d", library)).group(1)
        self.assertEqual(self.name_of(self.library), soname.replace("_", "-").replace(".so.", ""))
        self.assertIn(soname, self.files_of(self.library))
        self.assertNotIn(soname, self.files_of(self.headers))
        self.assertIn(f"{self.name_of(self.library)} (= ", run("dpkg-deb", "-f", self.headers, "Depends"))
        # A machine that only runs programs.
        self.dpkg("-r", "libbelfry-dev")
        self.assertFalse(library.exists())
        self.assertTrue((library.parent / soname).exists())

    def test_they_install_run_upgrade_and_go(self):
        self.dpkg("-i", self.older())
        self.assertIn("belfry:", (self.root / "etc/passwd").read_text())
        with open(self.settings, "a", encoding="utf-8") as settings:
            settings.write("# changed here\n")
        self.dpkg("-i", self.broker, self.library, self.headers)
        self.assertTrue(self.settings.read_text().endswith("# as it was\n# changed here\n"))
        self.run_as_the_unit()
        for file in ("usr/include/belfry/belfry.h", "usr/share/man/man1/belfry.1", "usr/lib/libbelfry_client.so"):
            self.assertTrue((self.root / file).exists(), file)
        self.assertEqual(run("dpkg", f"--root={self.root}", "--verify"), "??5?????? c /etc/belfry/belfry.toml\n")

        self.dpkg("-r", "belfry", "libbelfry-dev", self.name_of(self.library))
        self.assertFalse((self.root / "usr/bin/belfryd").exists())
        self.assertTrue(self.settings.exists())
        self.dpkg("-P", "belfry")
        self.assertFalse(self.settings.exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
