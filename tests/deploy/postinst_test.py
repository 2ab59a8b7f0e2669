#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Which brokers deploy/debian/postinst restarts in an upgrade. systemd and the clock are mocks: a unit is a directory
with a file for each property, and a restart is only recorded."""
import json
import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
import logins  # noqa: E402
from processes import BIN, PATIENCE, Stage, eventually  # noqa: E402

MOCKS = {
    "systemctl": 'case $2 in show) cat "$6/$5" ;; list-units) ls -d belfry@* 2>/dev/null ;; esac',
    "deb-systemd-invoke": '[ "$(cat "$2/MainPID")" = 0 ] || echo "$2" >>restarted; . "./$2/on_restart"',
    "deb-systemd-helper": "",
    "systemd-sysusers": "",
    "date": "cat clock",
    "sleep": "echo $(($(cat clock) + 10)) >clock; . ./on_sleep",
}
UP = "ready at 127.0.0.1:1; all cluster members are up"
DOWN = "ready at 127.0.0.1:1, but the disk is full, but cluster members are down: c, d"


def unit_of(name):
    return "belfry.service" if name == "belfry" else f"belfry@{name}.service"


def reports(name, status):
    """A command that changes a unit's status."""
    return f"echo '{status}' >{unit_of(name)}/StatusText\n"


class UpgradeCase(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())
        self.folder = self.stage.folder
        for name, script in MOCKS.items():
            (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.folder / name).chmod(0o755)
        self.unit("belfry", "", pid=0)

    def unit(self, name, status, pid=os.getpid(), on_restart=""):
        directory = self.folder / unit_of(name)
        directory.mkdir(exist_ok=True)
        for file, text in ("StatusText", status), ("MainPID", pid), ("on_restart", on_restart):
            (directory / file).write_text(f"{text}\n")

    def upgrade(self, on_sleep=""):
        """The names of the running units that it restarts, in order."""
        script = (ROOT / "deploy/debian/postinst").read_text().replace("/run/systemd/system", str(self.folder))
        for file, text in ("postinst", script), ("clock", "0"), ("restarted", ""), ("on_sleep", on_sleep):
            (self.folder / file).write_text(text)
        done = subprocess.run(["sh", "postinst", "configure", "0.6.0"], cwd=self.folder, capture_output=True, text=True,
                              env={"PATH": f"{self.folder}:{BIN}:/usr/bin:/bin"}, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done)
        self.said = done.stderr
        return [unit.removeprefix("belfry@").removesuffix(".service")
                for unit in (self.folder / "restarted").read_text().split()]


class ByStatus(UpgradeCase):
    def setUp(self):
        super().setUp()
        (self.folder / "belfryd").write_text("#!/bin/sh\n")
        (self.folder / "belfryd").chmod(0o755)

    def test_only_complete_clusters_are_restarted(self):
        for name, status in ("belfry", DOWN), ("a", DOWN), ("x", UP), ("y", UP):
            self.unit(name, status)
        self.assertEqual(self.upgrade(), ["x", "y"])
        for unit in "belfry.service", "belfry@a.service":
            self.assertIn(f"{unit} still runs the old version: cluster members are down: c, d\n", self.said)
            self.assertIn(f"systemctl restart {unit}\n", self.said)

    def test_each_restart_waits_for_the_previous_node(self):
        for comes_back in True, False:
            self.unit("belfry", UP, on_restart=reports("a", DOWN))
            self.unit("a", UP)
            self.unit("x", UP)
            self.assertEqual(self.upgrade(on_sleep=reports("a", UP if comes_back else DOWN)),
                             ["belfry", "a", "x"] if comes_back else ["belfry", "x"])

    def test_an_outdated_status_does_not_hide_a_refused_node(self):
        self.unit("a", UP, on_restart=reports("a", "joining the cluster: refused"))
        self.unit("b", UP)
        self.assertEqual(self.upgrade(on_sleep=reports("b", DOWN)), ["a"])
        self.assertIn("belfry@a.service was restarted, but it is not ready", self.said)

    def test_a_failed_restart_spares_the_rest(self):
        for failure in "false", "echo 0 >belfry.service/MainPID":
            self.unit("belfry", UP, on_restart=failure)
            self.unit("a", UP)
            self.assertEqual(self.upgrade(), ["belfry"])
            self.assertIn("restart it when belfry.service is back", self.said)

    def test_failing_and_starting_units_do_not_hold_up_others(self):
        self.unit("belfry", "", pid=0, on_restart="false")
        self.unit("a", "", pid=0, on_restart="false")
        self.unit("b", "opening the store")
        self.unit("x", UP)
        self.assertEqual(self.upgrade(), ["x"])
        self.assertIn("belfry@a.service is not running", self.said)
        self.assertIn("belfry@b.service still runs the old version", self.said)


class ByAsking(UpgradeCase):
    """Real brokers, with a status that does not mention the cluster."""

    def start(self, name, config, *sets, is_local=True):
        """Its settings are in a file, in arguments and in a variable, as a drop-in may have them."""
        (self.folder / f"{name}.toml").write_text(f"{config}[store]\nballast = 0\n")
        sets = (f"node.id={name}", f"node.data_dir={name}", f"node.runtime_dir={name}.run", "security.insecure=true",
                "listen.grpc=127.0.0.1:0", "listen.peer=127.0.0.1:0", "session.drain_window=0s", *sets)
        with mock.patch.dict(os.environ, BELFRYD_LISTEN__HTTP=f"127.0.0.1:{self.stage.hold_port()}"):
            broker, ports = self.stage.start(name, "belfryd", "--config", f"{name}.toml",
                                             *(word for each in sets for word in ("--set", each)))
        if is_local:
            self.unit(name, f"ready at 127.0.0.1:{ports['grpc']}", broker.pid)
        return broker

    def spares_a_cluster_without_c(self, config, reason, kill=False):
        """Of the cluster, only a is on this machine."""
        self.start("single", config)
        seeds = {name: f"127.0.0.1:{self.stage.hold_port()}" for name in "abc"}
        config += f"[cluster]\nseeds = {json.dumps(list(seeds.values()))}\n"
        *_, c = [self.start(name, config, f"listen.peer={seed}", is_local=name == "a") for name, seed in seeds.items()]
        eventually("a has joined", lambda: (self.folder / "a.log").read_text().count("peer up") >= 2)
        eventually("a complete cluster is restarted", lambda: self.upgrade() == ["a", "single"] and not self.said)
        if kill:
            c.kill()
        self.stage.end(c)
        eventually(f"a is spared: {reason}", lambda: self.upgrade() == ["single"] and reason in self.said)

    def users(self):
        return logins.users(self.folder, app={"publish": [">"]})

    def test_a_stopped_member(self):
        self.spares_a_cluster_without_c("", "cluster members are down: c\n")

    def test_a_stopped_member_without_replicas_behind_a_login(self):
        self.spares_a_cluster_without_c(self.users(), "its seed node")

    def test_a_stopped_member_with_replicas_behind_a_login(self):
        self.spares_a_cluster_without_c(self.users() + logins.table("topics", match="log", replay="disk"), "node c")

    def test_a_crashed_member_behind_tls_with_an_expiring_certificate(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "key", "-out", "cert",
                        "-subj", "/CN=test", "-days", "20"], cwd=self.folder, check=True, capture_output=True)
        self.spares_a_cluster_without_c('[security.tls]\ncert = "cert"\nkey = "key"\nclient_ca = "cert"\n',
                                        "no link to node c", kill=True)

    def test_a_healthy_broker_whose_configuration_is_refused_keeps_running(self):
        for name in "good", "old":
            self.unit(name, UP, self.start(name, "", is_local=False).pid)
        (self.folder / "old.toml").write_text('[[groups]]\nname = "gateways"\n')
        self.assertEqual(self.upgrade(), ["good"])
        self.assertRegex(self.said, r"belfry@old.service still runs the old version: the new version refuses .*"
                                    r"\[\[groups]] is now called \[\[roles]]")

    def test_unknown_is_not_healthy(self):
        seed = f"127.0.0.1:{self.stage.hold_port()}"
        self.start("a", f'{self.users()}[cluster]\nseeds = ["{seed}"]\n', f"listen.peer={seed}", "listen.http=")
        self.start("single", self.users(), "listen.http=")
        self.start("edited", "")
        (self.folder / "edited.toml").write_text("nonsense\n")
        self.assertEqual(self.upgrade(), ["single"])
        self.assertIn("belfry@a.service still runs the old version: the state of its cluster is unknown", self.said)
        self.assertIn("belfry@edited.service still runs the old version: the new version refuses", self.said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
