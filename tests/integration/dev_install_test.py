#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev installs the packages that a system has, or lists them, and leaves no server running. Everything that would
touch the machine is a stand-in that notes how it was called."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from processes import PATIENCE, ROOT

NOTE = '#!/bin/sh\necho "${0##*/} $* RUNLEVEL=${RUNLEVEL-none}" >>"$NOTES"\n'


class Installing(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "tools").mkdir()
        shutil.copy(ROOT / "dev", self.folder)
        for file in (ROOT / "tools").iterdir():
            if file.is_file():
                shutil.copy(file, self.folder / "tools")
        (self.folder / "bench").mkdir()
        for file in (ROOT / "bench").glob("*.py"):
            shutil.copy(file, self.folder / "bench")
        self.stubs = self.folder / "stubs"
        self.stubs.mkdir()
        for name in ("apt-get", "systemctl", "update-rc.d"):
            self.stub(name, NOTE)
        self.stub("ldb", NOTE)  # ./dev looks for the command, not for its package
        self.stub("sudo", '#!/bin/sh\nexec "$@"\n')
        self.stub("cmake", "#!/bin/sh\nexit 1\n")  # what comes after installing

    def stub(self, name, text):
        (self.stubs / name).write_text(text)
        (self.stubs / name).chmod(0o755)

    def calls(self, missing, unknown=()):
        """What `./dev bench` does where the packages `missing` are not installed, and apt does not have `unknown`."""
        self.stub("apt-cache", f'#!/bin/sh\nshift\nfor name; do case " {" ".join(unknown)} " in\n'
                  '*" $name "*) version="(none)" ;;\n*) version=1.0 ;;\nesac\n'
                  'printf "%s:\\n  Installed: (none)\\n  Candidate: %s\\n" "$name" "$version"; done\n')
        self.stub("dpkg-query", f'#!/bin/sh\nfor name; do :; done\ncase " {" ".join(missing)} " in\n'
                  '*" $name "*) exit 1 ;;\nesac\nprintf installed\n')
        notes = self.folder / "notes"
        notes.write_text("")
        environment = {**os.environ, "PATH": f"{self.stubs}:{os.environ['PATH']}", "NOTES": str(notes)}
        environment.pop("RUNLEVEL", None)
        done = subprocess.run([str(self.folder / "dev"), "bench", "fanout-1"], env=environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              timeout=PATIENCE, check=False)
        self.assertIn("cmake could not configure", done.stderr)
        self.errors = done.stderr
        return notes.read_text().splitlines()

    def test_what_is_installed_is_not_started(self):
        calls = self.calls(["redis-server", "nats-server"])
        (install,) = [call for call in calls if call.startswith("apt-get install")]
        self.assertRegex(install, "redis-server nats-server RUNLEVEL=1$")
        for call in calls:
            if not call.startswith("apt-get"):
                self.assertRegex(call, r"^(systemctl disable --now|update-rc\.d \S+ disable)")

    def test_what_was_there_is_left_alone(self):
        calls = self.calls(["libnats-dev"])
        self.assertEqual([call.split()[:2] for call in calls], [["apt-get", "update"], ["apt-get", "install"]])
        calls = self.calls(["nats-server"])
        self.assertFalse([call for call in calls if "redis-server" in call], calls)

    def test_nothing_to_install_touches_nothing(self):
        self.assertEqual(self.calls([]), [])

    def test_other_packages_may_start_what_they_like(self):
        (install,) = [call for call in self.calls(["ccache"]) if call.startswith("apt-get install")]
        self.assertRegex(install, "ccache RUNLEVEL=none$")

    def test_the_first_alternative_that_the_system_has_is_installed(self):
        both = ["grpc-proto", "golang-google-grpc-dev"]
        self.assertRegex(self.calls(both)[-1], "recommends grpc-proto RUNLEVEL")
        self.assertRegex(self.calls(both, unknown=both[:1])[-1], "recommends golang-google-grpc-dev RUNLEVEL")
        self.assertEqual(self.calls(both[:1]), [])

    def test_a_clang_tidy_that_is_too_old_does_not_count(self):
        self.calls(["clang-tidy-22"])
        for name in "clang-tidy", "clang-tidy-14":
            self.stub(name, NOTE)
        for name in "bash", "awk", "sed", "dirname", "id", "env":
            (self.stubs / name).symlink_to(shutil.which(name))
        notes = self.folder / "notes"
        subprocess.run([self.folder / "dev", "format"], env={"PATH": str(self.stubs), "NOTES": str(notes)},
                       capture_output=True, timeout=PATIENCE, check=False)
        self.assertRegex(notes.read_text(), "apt-get install .* clang-tidy-22 ")

    def test_a_package_that_apt_lacks_is_named_and_left_to_cmake(self):
        calls = self.calls(["ccache", "libwslay-dev"], unknown=["libwslay-dev"])
        self.assertRegex(calls[-1], "recommends ccache RUNLEVEL")
        self.assertIn("apt has no package libwslay-dev", self.errors)

    def test_a_user_with_apt_may_install_the_packages_by_hand(self):
        def deps(choice):
            environment = {"PATH": f"{self.stubs}:{os.environ['PATH']}", "BELFRY_INSTALL_PACKAGES": choice}
            return subprocess.run([self.folder / "dev", "deps", "build"], env=environment, capture_output=True,
                                  text=True, timeout=PATIENCE, check=False)
        self.stub("apt-get", "exit 1")
        listed = deps("OFF")
        self.assertEqual(listed.returncode, 0, listed.stderr)
        self.assertIn("\n  librocksdb-dev ", listed.stdout)
        self.assertNotIn("libgtest-dev", listed.stdout)
        self.assertIn("expected ON or OFF", deps("never").stderr)

    def dev(self, *words):
        """On a machine that has all Debian packages."""
        self.stub("dpkg-query", "#!/bin/sh\nprintf installed\n")
        return subprocess.run([self.folder / "dev", *words], env={"PATH": f"{self.stubs}:{os.environ['PATH']}"},
                              capture_output=True, text=True, timeout=PATIENCE, check=False)

    def test_a_failed_npm_says_why(self):
        (self.folder / "client-lib/node").mkdir(parents=True)
        self.stub("npm", '#!/bin/sh\ncase "$*" in *silent*) ;; *) echo SELF_SIGNED_CERT_IN_CHAIN ;; esac\nexit 1\n')
        self.assertEqual(self.dev("test").stderr, "SELF_SIGNED_CERT_IN_CHAIN\ndev: npm ci failed in client-lib/node\n")

    def test_missing_privileges_are_named_before_anything_is_installed(self):
        self.stub("awk", "#!/bin/sh\necho 00000000a80425fb\n")  # the capabilities of a Docker container
        done = self.dev("test", "--all")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, r"CAP_NET_ADMIN.*\n +CAP_SYS_ADMIN")

    def test_without_apt_the_libraries_are_listed_and_cmake_is_tried(self):
        for name in "apt-get", "systemctl":
            (self.stubs / name).unlink()
        self.stub("ninja", NOTE)
        for name in "bash", "awk", "sed", "dirname", "mkdir", "touch":
            (self.stubs / name).symlink_to(shutil.which(name))

        def run():
            done = subprocess.run([self.folder / "dev", "run"], env={"PATH": str(self.stubs)}, capture_output=True,
                                  text=True, timeout=PATIENCE, check=False)
            return done.stdout, done.stderr
        listed, errors = run()
        self.assertRegex(listed, r"\n  librocksdb-dev +RocksDB 7.8 or later")
        self.assertRegex(listed, r"\n  grpc-proto +gRPC's")
        self.assertIn("cmake could not configure", errors)
        (self.stubs / "ninja").unlink()
        self.assertEqual(run(), ("", "dev: ninja is missing; ./dev deps build lists what Belfry needs\n"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
