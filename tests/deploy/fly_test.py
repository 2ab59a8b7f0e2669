#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""deploy/fly/fly.toml, with its entry point, commands and environment as they stand there.

  fly_test.py Settings      the broker accepts them
  fly_test.py Cluster       the steps of deploy/fly/README.md, in simulated regions
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tomllib
import unittest

from closed_recipes import Neighbour, Platform

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(ROOT / "tests/integration"), str(ROOT / "tools")]
import processes  # noqa: E402
import regions_net  # noqa: E402

FLY = tomllib.loads((ROOT / "deploy/fly/fly.toml").read_text())
EXAMPLE = tomllib.loads((ROOT / "examples/regions/fly.toml").read_text())
CHECK = FLY["checks"]["ready"]
NEAREST = f"top1.nearest.of.{FLY['app']}.internal"


class FlyCase(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(processes.Stage())
        self.platform = Platform(self.stage.folder)
        self.platform.create_secrets("fly", FLY["app"], "--client", EXAMPLE["app"])
        self.variables = {**FLY["env"], **self.platform.fly_secrets(FLY["app"])}

    def variables_of(self, machine):
        """Each Machine has its own /tmp."""
        own = self.stage.folder / f"tmp-{machine}"
        own.mkdir(exist_ok=True)
        return {name: re.sub("^/tmp/", f"{own}/", value) for name, value in self.variables.items()}

    def boot(self, group, machine, region, volume):
        """The command of a Machine, and the options to run it with."""
        folder = self.stage.folder / volume
        folder.mkdir(exist_ok=True)
        command = FLY["processes"][group].replace("/etc/belfry/belfry.toml", str(ROOT / "conf/belfry.toml"))
        environment = {**self.variables_of(machine), "FLY_APP_NAME": FLY["app"], "FLY_PROCESS_GROUP": group,
                       "FLY_MACHINE_ID": machine, "FLY_REGION": region,
                       "PATH": f"{processes.BIN}:{self.platform.folder}/bin:{os.environ['PATH']}"}
        return [*FLY["experimental"]["entrypoint"], *shlex.split(command)], {"cwd": folder, "env": environment}


class Settings(FlyCase):
    def belfryd(self, group, option):
        words, options = self.boot(group, "148e", "syd", "volume")
        done = subprocess.run([*words, option], capture_output=True, text=True, timeout=processes.PATIENCE,
                              check=False, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("names no setting", done.stderr)
        return done.stdout

    def test_the_broker_accepts_them(self):
        for group in FLY["processes"]:
            self.belfryd(group, "--check-config")
            config = tomllib.loads(self.belfryd(group, "--print-config"))
            self.assertEqual((config["node"]["id"], config["node"]["region"]), (f"{group}-148e", "syd"))
            self.assertEqual(config["cluster"]["seeds"], [f"{FLY['app']}.internal:7451"])
            self.assertEqual(config["listen"]["metrics"], f"[::]:{CHECK['port']}")
            self.assertFalse(config["security"]["insecure"])

    def test_the_volume_is_the_working_directory_of_the_image(self):
        (mount,) = FLY["mounts"]
        self.assertIn(f"\nWORKDIR {mount['destination']}\n", (ROOT / "deploy/Dockerfile").read_text())

    def test_the_cluster_has_no_public_service(self):
        self.assertFalse({"services", "http_service"} & set(FLY))

    def test_the_example_gets_only_the_login_of_applications(self):
        self.assertEqual(self.platform.fly_secrets(EXAMPLE["app"]), {
            "BELFRY_URL": f"belfrys://app:{self.platform.secret('app.password')}@{NEAREST}:7450",
            "BELFRY_CA": self.platform.secret("clients-ca.pem") + "\n"})
        self.assertNotIn("BELFRY_URL", EXAMPLE["env"])
        self.assertEqual(EXAMPLE["env"]["PORT"], str(EXAMPLE["http_service"]["internal_port"]))


@unittest.skipIf(regions_net.missing(), regions_net.missing())
class Cluster(FlyCase):
    def setUp(self):
        super().setUp()
        self.network = self.enterContext(regions_net.Network(self.stage.folder, ["ams", "syd"]))
        self.hosts = {}
        self.brokers = {}

    def start(self, group, machine, region, volume=None):
        host = self.hosts[machine] = self.network.add_host(region)
        self.network.set_name(f"{FLY['app']}.internal", self.hosts.values())
        words, options = self.boot(group, machine, region, volume or machine)
        with open(self.stage.folder / f"{machine}.log", "wb") as log:
            self.brokers[machine] = subprocess.Popen(host.command(*words), stdin=subprocess.DEVNULL, stdout=log,
                                                     stderr=log, process_group=0, **options)
        self.stage.programs.append(self.brokers[machine])
        self.addCleanup(self.power_off, self.brokers[machine])

    @staticmethod
    def power_off(broker):
        """Also ends what the entry point has started."""
        if broker.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(broker.pid, signal.SIGKILL)

    def stop(self, machine):
        os.killpg(self.brokers[machine].pid, signal.SIGTERM)
        self.assertEqual(self.brokers[machine].wait(FLY["kill_timeout"]), 0)
        self.network.remove_host(self.hosts.pop(machine))

    def console(self, machine, *words):
        """What the command prints; None if it fails. Its errors go to the test's output."""
        done = subprocess.run(self.hosts[machine].command(*words), stdout=subprocess.PIPE, text=True, check=False,
                              env={**os.environ, **self.variables_of(machine)})
        return done.stdout if done.returncode == 0 else None

    def belfry(self, machine, *words):
        return self.console(machine, processes.BIN / "belfry", *words)

    def await_nodes(self, machine, expected):
        def regions():
            rows = map(json.loads, (self.belfry(machine, "cluster", "--json") or "").splitlines())
            return {row["node"]: row["region"] for row in rows if row["state"] in ("self", "up")}
        processes.eventually(f"{machine} sees {expected}", lambda: regions() == expected)

    def await_checks(self):
        url = f"{CHECK['protocol']}://127.0.0.1:{CHECK['port']}{CHECK['path']}"
        curl = ("curl", "--silent", "--fail", "--noproxy", "*", *["--insecure"] * CHECK["tls_skip_verify"], url)
        for machine in self.hosts:
            processes.eventually(f"the health check of {machine} passes",
                                 lambda: self.console(machine, *curl) is not None)

    def bootstrap(self):
        """Returns the regions of the storage nodes."""
        stores = {f"store-{machine}": "ams" for machine in "abc"}
        for machine in "abc":
            self.start("store", machine, "ams")
        self.start("edge", "e", "syd")
        for machine in "ae":
            self.await_nodes(machine, {**stores, "edge-e": "syd"})
        processes.eventually("the bootstrap", lambda: self.belfry("a", "cluster", "add", *stores) is not None)
        self.assertIsNotNone(self.belfry("a", "wait", "--replicas", "--timeout", "1m"))
        self.assertIsNotNone(self.belfry("e", "pub", "log.a", "hello", "--ack", "stored"))
        return stores

    def await_message(self, machine):
        processes.eventually(f"{machine} reads the log",
                             lambda: "hello" in (self.belfry(machine, "fetch", "log.a", "--from", "earliest") or ""))

    def check_the_example(self, neighbour):
        """It listens only after it has subscribed."""
        log = self.stage.folder / "example.log"
        variables = {"PATH": os.environ["PATH"], **EXAMPLE["env"], **self.platform.fly_secrets(EXAMPLE["app"])}
        with open(log, "wb") as output:
            server = subprocess.Popen(neighbour.enter("node", ROOT / "examples/regions/server.mjs"), env=variables,
                                      stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self.stage.programs.append(server)
        processes.eventually("the example starts", lambda: "listens" in log.read_text() or server.poll() is not None)
        url = f"http://127.0.0.1:{variables['PORT']}/notify"
        self.assertEqual(neighbour.run("curl", "--silent", "--fail", "--data", "", url)[0], 0, log.read_text())
        self.stage.end(server)

    def test_the_steps_of_the_recipe(self):
        stores = self.bootstrap()
        self.await_checks()
        self.assertIn("3 replicas", self.belfry("e", "topic", "show", "log.a"))
        self.assertIsNotNone(self.belfry("a", "backup", self.stage.folder / "backup"))

        self.network.set_name(NEAREST, [self.hosts["b"]])
        neighbour = Neighbour(self, self.platform, self.network.add_host("ams").command, NEAREST)
        neighbour.check_clients(self.platform.fly_secrets(EXAMPLE["app"])["BELFRY_URL"])
        neighbour.check_it_cannot_join(self.stage, f"{FLY['app']}.internal:7451", "[::]",
                                       lambda: self.belfry("a", "cluster", "--json"))
        self.check_the_example(neighbour)

        # New Machines have new addresses, and a volume brings its node ID.
        self.stop("e")
        self.stop("a")
        self.start("store", "d", "ams", volume="a")
        self.start("edge", "f", "syd")
        self.await_nodes("f", {**stores, "edge-f": "syd"})
        self.await_checks()
        self.await_message("f")

    def test_an_open_cluster_keeps_its_messages_when_it_is_closed(self):
        """The Machines do not restart at the same instant, so nodes with TLS meet nodes without it."""
        closed = self.variables
        self.variables = {name: value for name, value in FLY["env"].items()
                          if not name.startswith(("BELFRYD_SECURITY", "BELFRYD_USERS", "BELFRY_"))}
        self.variables.update(BELFRYD_SECURITY__INSECURE="true", BELFRY_SERVER="[::1]:7450")
        stores = self.bootstrap()
        self.variables = closed
        for group, machine, region in ("edge", "e", "syd"), *(("store", machine, "ams") for machine in "abc"):
            self.stop(machine)
            self.start(group, machine, region)
        for machine in "ae":
            self.await_nodes(machine, {**stores, "edge-e": "syd"})
        self.await_checks()
        self.await_message("e")


if __name__ == "__main__":
    unittest.main(verbosity=2)
