#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The README's two commands on minimal Debian systems, and their builds together.

usage: debian_test.py Debian12 | Debian13 | Together     Together uses the systems that the other two have left
"""
import platform
import shutil
import tarfile
import unittest

from minimal_debian import SHARED, MinimalDebian

ALL_PASSED = r"^[1-9]\d* passed, 0 failed$"


def run_the_two_commands(test, version):
    system = MinimalDebian(version)
    system.make()
    system.run("./dev run --once")
    # As in an ordinary container, and before the packages of the extended tests are installed.
    test.assertRegex(system.run("setpriv --bounding-set=-sys_admin,-net_admin ./dev test"), ALL_PASSED)
    test.assertRegex(system.run("./dev test --tier extended"), ALL_PASSED)
    test.assertRegex(system.run("./dev test --tier raft"), ALL_PASSED)


class Debian12(unittest.TestCase):
    def test_the_two_commands(self):
        run_the_two_commands(self, 12)


class Debian13(unittest.TestCase):
    def test_the_two_commands(self):
        run_the_two_commands(self, 13)


class Together(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.old, cls.new = MinimalDebian(12), MinimalDebian(13)
        shutil.rmtree(SHARED)
        SHARED.mkdir()
        # The image needs its base from a registry. tests/deploy builds it on a base that is made here.
        cls.old.run("./dev release --no-image && cp -r build/downloads /shared")

    def test_a_release_has_its_files_and_their_sources(self):
        downloads = SHARED / "downloads"
        cpu = platform.machine()
        for pattern in ("belfry_*.deb", "libbelfry-dev_*.deb", "libbelfry-client*.deb", f"belfry-*-linux-{cpu}.tar.gz",
                        f"belfry-server-*-linux-{cpu}.tgz", "belfry-[0-9]*.tgz", "belfry-socketio-*.tgz",
                        "belfry-*-py3-none-any.whl"):
            (file,) = downloads.glob(pattern)
            self.assertIn(f"  {file.name}\n", (downloads / f"SHA256SUMS-{cpu}").read_text())
        self.new.run("cd /shared/downloads && python3 -m zipfile -l *.whl | grep LICENSE && "
                     "for file in *.tgz; do tar -tf $file package/LICENSE; done")
        self.new.run("cd /shared/downloads && sha256sum --check SHA256SUMS-*")
        with tarfile.open(*downloads.glob("belfry-*-sources-*.tar")) as sources:
            for name in "systemd", "libxcrypt":
                self.assertRegex(" ".join(sources.getnames()), rf"/{name}_\S+\.orig\.tar")

    def test_each_opens_the_data_of_the_other(self):
        for writer, reader in (self.old, self.new), (self.new, self.old):
            stores = f"/shared/stores-{writer.version}"
            writer.run(f"mkdir {stores} && tests/integration/stores/make.py build/release/bin {stores}/format-now")
            reader.run(f"BELFRY_STORES={stores} tests/integration/store_formats_test.py StoreFormats")

    def test_nodes_of_both_form_a_cluster_and_replace_each_other(self):
        """The archive brings Debian 12's libraries along."""
        self.new.run("mkdir /shared/12 && tar -xzf /shared/downloads/belfry-*-linux-*.tar.gz -C /shared/12 "
                     "--strip-components 1")
        builds = "/shared/12/bin", "/belfry/build/release/bin"
        for before, after in builds, reversed(builds):
            self.new.run(f"BELFRY_RELEASED_BIN={before} BELFRY_BIN={after} "
                         "/usr/bin/python3 tests/integration/rolling_upgrade_test.py")


if __name__ == "__main__":
    unittest.main(verbosity=2)
