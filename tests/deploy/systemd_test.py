#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The Debian package under a real systemd, which is PID 1 of a container with a network of its own: install, start,
reload, crash, watchdog, stop, upgrade and removal.

usage: systemd_test.py PACKAGES     PACKAGES: the folder with the .deb files
"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

import debian_image
import own_namespaces
from own_namespaces import run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
from processes import PATIENCE, Stage, eventually  # noqa: E402

CONFIG = """
[listen]
grpc = "127.0.0.1:7450,unix:/run/belfry/grpc.sock"
[store]
ballast = 0
[[topics]]
match = "fast"
replay = "disk"
durability = "async"
"""
NODE = """
[listen]
grpc = "127.0.0.1:75{0}0"
peer = "127.0.0.1:75{0}1"
http = ""
[cluster]
seeds = ["localhost:7511", "localhost:7521", "localhost:7531"]
[store]
ballast = 0
[[topics]]
match = "log"
replay = "disk"
"""
INSTANCES = ("belfry@1", "belfry@2", "belfry@3")


@contextlib.contextmanager
def own_control_groups(name):
    """For systemd to manage, in each hierarchy that it uses. They are removed afterwards."""
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    folders = [pathlib.Path(place, name) for _, place, kind, options, *_ in mounts
               if kind == "cgroup2" or (kind == "cgroup" and "name=systemd" in options)]
    try:
        for folder in folders:
            folder.mkdir()
        yield folders
    finally:
        for folder in folders:
            for inner, _, _ in os.walk(folder, topdown=False):
                os.rmdir(inner)


@unittest.skipUnless(own_namespaces.inside(), "only root may start a container")
class UnderSystemd(unittest.TestCase):
    def setUp(self):
        groups = self.enterContext(own_control_groups(f"belfry-test-{os.getpid()}"))
        self.stage = self.enterContext(Stage())
        self.root = self.stage.folder / "root"
        self.root.mkdir()
        package = next(PACKAGES.glob("belfry_*.deb"))
        needs = [choices[0] for choices in debian_image.names_in(run("dpkg-deb", "-f", package, "Depends"))]
        debian_image.make(self.stage.folder / "root.tar", ["systemd", "init-system-helpers", *needs], self.stage.folder)
        run("tar", "-C", self.root, "-xf", self.stage.folder / "root.tar")
        shutil.copy(package, self.root / "belfry.deb")
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        run("mount", "-t", "tmpfs", "tmpfs", "/run")

        def join():
            for group in groups:
                (group / "cgroup.procs").write_text("0")
        with open(self.stage.folder / "console", "wb") as console:
            container = subprocess.Popen(
                ["systemd-nspawn", "--directory", self.root, "--boot", "--register=no", "--keep-unit",
                 "--private-network", "--resolv-conf=off", "--link-journal=no", "--console=read-only",
                 "systemd.firstboot=off", "systemd.mask=systemd-networkd-wait-online.service"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console, preexec_fn=join)
        self.stage.programs.append(container)

        def has_booted():
            self.assertIsNone(container.poll(), (self.stage.folder / "console").read_text())
            children = pathlib.Path(f"/proc/{container.pid}/task/{container.pid}/children").read_text().split()
            self.init = children[-1] if children else None
            return self.init and self.tries("systemctl", "is-system-running").stdout.strip() in ("running", "degraded")
        eventually("systemd has booted", has_booted)

    def tries(self, *words):
        return subprocess.run(["nsenter", "--target", self.init, "--all", *words], text=True, capture_output=True,
                              env={"PATH": "/usr/sbin:/usr/bin"}, timeout=2 * PATIENCE, check=False)

    def inside(self, *words):
        done = self.tries(*words)
        self.assertEqual(done.returncode, 0, f"{done}\n{self.journal()}")
        return done.stdout.strip()

    def journal(self, *options):
        return self.tries("journalctl", "--unit", "belfry*", "--no-pager", *options).stdout

    def write(self, path, text):
        (self.root / path).parent.mkdir(exist_ok=True)
        (self.root / path).write_text(text)

    def install(self, config=CONFIG):
        self.write("etc/belfry/belfry.toml", config)
        self.inside("dpkg", "--force-confold", "--install", "/belfry.deb")

    def shows(self, name, unit="belfry"):
        return self.inside("systemctl", "show", unit, "--value", "--property", name)

    def stored(self):
        return self.inside("belfry", "--server", "unix:/run/belfry/grpc.sock", "fetch", "fast", "--json")

    def returns_after(self, signal):
        before = self.shows("MainPID")
        self.inside("systemctl", "kill", "--signal", signal, "belfry")
        eventually(f"it runs again after {signal}", lambda: self.shows("MainPID") not in (before, "0") and
                   self.shows("ActiveState") == "active")

    def test_the_life_of_the_service(self):
        self.inside("dpkg", "--install", "/belfry.deb")
        self.assertEqual((self.shows("ActiveState"), self.shows("UnitFileState")), ("active", "enabled"),
                         self.journal())
        self.inside("belfry", "pub", "town", "hi")

        config = self.root / "etc/belfry/belfry.toml"
        config.write_text(CONFIG)
        self.inside("systemctl", "restart", "belfry")
        self.inside("belfry", "pub", "fast", "kept", "--ack", "stored")
        self.assertEqual(json.loads(self.inside("belfry", "status", "--json"))["warnings"], [])
        messages = self.stored()
        self.assertIn("kept", messages)

        config.write_text(f"{CONFIG}retain_age = 'soon'\n")
        self.assertNotEqual(self.tries("systemctl", "reload", "belfry").returncode, 0)
        config.write_text(f"{CONFIG}[[topics]]\nmatch = 'added'\nreplay = 'disk'\n")
        self.inside("systemctl", "reload", "belfry")
        eventually("the new table holds", lambda: self.tries(
            "belfry", "pub", "added", "x", "--ack", "stored").returncode == 0)
        self.inside("belfry", "backup", "/backup")

        self.returns_after("SIGKILL")
        self.assertEqual(self.stored(), messages, "the epoch is the same")
        self.returns_after("SIGSTOP")
        self.assertIn("Watchdog timeout", self.journal())
        self.assertEqual(self.stored(), messages)

        self.inside("systemctl", "stop", "belfry")
        self.assertEqual((self.shows("Result"), self.shows("ExecMainStatus")), ("success", "0"))
        self.assertNotIn("WARN", self.journal())
        self.inside("systemctl", "start", "belfry")
        self.assertEqual(self.stored(), messages)

        self.replicates_in_the_sandbox()
        for denied in "Operation not permitted", "Permission denied", "Read-only file system":
            self.assertNotIn(denied, self.journal())
        self.inside("dpkg", "--remove", "belfry")
        self.assertEqual(self.shows("ActiveState"), "inactive")

    def test_the_documented_drop_in_waits_for_the_volume(self):
        self.install()
        drop_in = re.search(r"```ini\n(.*?)```", (ROOT / "systemd/README.md").read_text(), re.DOTALL).group(1)
        self.write("etc/systemd/system/belfry.service.d/data.conf", drop_in.replace("DIRECTORY", "/data"))
        self.write("etc/systemd/system/data.mount", "[Mount]\nWhat=/volume\nWhere=/data\nOptions=bind\n")
        self.write("etc/belfry/belfry.toml", f"{CONFIG}[node]\ndata_dir = '/data'\n")
        self.inside("install", "-d", "-o", "belfry", "/volume", "/data")
        self.inside("systemctl", "daemon-reload")
        self.inside("systemctl", "restart", "belfry")
        self.inside("belfry", "pub", "fast", "kept", "--ack", "stored")
        self.assertIn("data.mount", self.shows("After").split())
        self.assertTrue((self.root / "volume/store").exists())

    def test_the_runtime_directory_lasts_until_a_purge(self):
        self.install()
        self.inside("mount", "--mkdir", "--bind", "/run/belfry", "/container")
        self.inside("systemctl", "stop", "belfry")
        self.inside("systemctl", "start", "belfry")
        self.inside("belfry", "--server", "unix:/container/grpc.sock", "pub", "town", "hi")
        self.inside("mkdir", "/run/belfry-of-root")
        self.inside("dpkg", "--purge", "belfry")
        self.assertEqual(self.inside("sh", "-c", "echo /run/belfry*"), "/run/belfry-of-root")

    def test_only_a_damaged_store_ends_the_attempts_to_start(self):
        self.write("etc/systemd/system/belfry.service.d/hurry.conf", "[Service]\nRestartSec=50ms\n")
        self.install("nonsense\n")
        eventually("it has failed many times", lambda: int(self.shows("NRestarts")) > 15)
        self.write("etc/belfry/repaired", CONFIG)
        self.inside("mv", "/etc/belfry/repaired", "/etc/belfry/belfry.toml")
        eventually("it starts by itself", lambda: self.shows("ActiveState") == "active")

        self.inside("belfry", "pub", "fast", "kept", "--ack", "stored")
        self.inside("systemctl", "stop", "belfry")
        next((self.root / "var/lib/belfry").rglob("CURRENT")).write_text("nonsense")
        self.tries("systemctl", "start", "belfry")
        self.assertEqual((self.shows("ActiveState"), self.shows("ExecMainStatus")), ("failed", "3"))

    def test_the_journal_knows_errors_from_information(self):
        self.install()
        self.write("etc/belfry/belfry.toml", "no_such_key = 1\n")
        self.inside("systemctl", "kill", "--signal", "SIGHUP", "belfry")
        eventually("the refused reload is logged", lambda: "no_such_key" in self.journal())
        urgent = self.journal("--priority", "warning")
        self.assertIn("no_such_key", urgent)
        self.assertNotIn(" ready ", urgent)

    def test_a_data_directory_that_systemd_erases_is_refused(self):
        self.install()
        for directory in "/tmp/belfry", "/var/tmp/belfry":
            self.write("etc/belfry/belfry.toml", f"{CONFIG}[node]\ndata_dir = '{directory}'\n")
            self.assertNotEqual(self.tries("systemctl", "restart", "belfry").returncode, 0)
            eventually("it says why", lambda named=f'"{directory}" is in a temporary': named in self.journal())

    def test_the_user_of_the_service_checks_its_configuration_from_any_directory(self):
        self.install()
        for directory in "/var/lib/belfry", "/etc/belfry", "/":
            self.inside("env", "-C", directory, "setpriv", "--reuid=belfry", "--regid=belfry", "--clear-groups",
                        "belfryd", "--config", "/etc/belfry/belfry.toml", "--check-config")

    def replicates_in_the_sandbox(self):
        """With names to resolve, and the library that replication loads."""
        self.start_instances()
        eventually("a message has replicas", lambda: self.tries(
            "belfry", "--server", "127.0.0.1:7510", "pub", "log", "x", "--ack", "replicated").returncode == 0)
        self.inside("systemctl", "stop", *INSTANCES)

    def start_instances(self):
        for number in "123":
            (self.root / f"etc/belfry/{number}.toml").write_text(NODE.format(number))
        self.inside("systemctl", "start", *INSTANCES)

    def test_instances_follow_the_package(self):
        def of_each(name):
            return [self.shows(name, unit) for unit in INSTANCES]

        def steps():
            return re.findall(r"(Stopping|Started) (belfry@\d)", self.journal())

        self.inside("dpkg", "--install", "/belfry.deb")
        self.start_instances()
        self.inside("systemctl", "enable", "belfry@stopped")
        before = of_each("InvocationID")
        self.inside("dpkg", "--install", "/belfry.deb")
        self.assertFalse(set(before) & set(of_each("InvocationID")), "each has been restarted")
        self.assertEqual(of_each("ActiveState"), ["active"] * 3)
        self.assertEqual(self.shows("ActiveState", "belfry@stopped"), "inactive")
        eventually("the journal has the restarts", lambda: len(steps()) == 9)
        self.assertEqual(steps()[3:], [(step, unit) for unit in INSTANCES for step in ("Stopping", "Started")])

        self.inside("systemctl", "stop", "belfry@3")
        before, single = of_each("MainPID"), self.shows("MainPID")
        upgrade = self.tries("dpkg", "--install", "/belfry.deb")
        self.assertEqual(upgrade.returncode, 0, upgrade)
        self.assertEqual(of_each("MainPID"), before, "no second member is stopped")
        self.assertNotEqual(self.shows("MainPID"), single)
        self.assertIn("belfry@1.service still runs the old version: cluster members are down", upgrade.stderr)
        self.inside("systemctl", "start", "belfry@3")

        self.write("etc/systemd/system/belfry@1.service.d/broken.conf", "[Service]\nExecStartPre=false\n")
        before = of_each("InvocationID")
        upgrade = self.tries("dpkg", "--install", "/belfry.deb")
        self.assertEqual(upgrade.returncode, 0, upgrade)
        self.assertEqual(of_each("InvocationID")[1:], before[1:], "a failed start spares the others")
        self.assertIn("belfry@3.service still runs the old version", upgrade.stderr)

        self.inside("dpkg", "--remove", "belfry")
        self.assertEqual(of_each("MainPID"), ["0"] * 3)


if __name__ == "__main__":
    own_namespaces.enter()
    PACKAGES = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
