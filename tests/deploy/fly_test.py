#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""deploy/fly/fly.toml, with its entry point, commands and environment as they stand there.

  fly_test.py Settings      the broker accepts them
  fly_test.py Cluster       the steps of deploy/fly/README.md, in simulated regions
"""
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tomllib
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(ROOT / "tests/integration"), str(ROOT / "tools")]
import processes  # noqa: E402
import regions_net  # noqa: E402

FLY = tomllib.loads((ROOT / "deploy/fly/fly.toml").read_text())
CHECK = FLY["checks"]["ready"]


class FlyCase(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(processes.Stage())

    def boot(self, group, machine, region, volume):
        """The command of a Machine, and the options to run it with."""
        folder = self.stage.folder / volume
        folder.mkdir(exist_ok=True)
        command = FLY["processes"][group].replace("/etc/belfry/belfry.toml", str(ROOT / "conf/belfry.toml"))
        environment = {**FLY["env"], "FLY_APP_NAME": FLY["app"], "FLY_PROCESS_GROUP": group, "FLY_MACHINE_ID": machine,
                       "FLY_REGION": region, "RUNTIME_DIRECTORY": str(folder / "run"),
                       "PATH": f"{processes.BIN}:{os.environ['PATH']}"}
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
            for user in CHECK, *FLY["metrics"]:
                self.assertEqual(config["listen"]["metrics"], f"0.0.0.0:{user['port']}")

    def test_the_volume_is_the_working_directory_of_the_image(self):
        (mount,) = FLY["mounts"]
        self.assertIn(f"\nWORKDIR {mount['destination']}\n", (ROOT / "deploy/Dockerfile").read_text())

    def test_a_broker_without_tls_has_no_public_service(self):
        self.assertFalse({"services", "http_service"} & set(FLY))

    def test_the_example_connects_to_this_app(self):
        example = tomllib.loads((ROOT / "examples/regions/fly.toml").read_text())
        self.assertTrue(example["env"]["BELFRY_URL"].endswith(f".{FLY['app']}.internal"))
        self.assertEqual(example["env"]["PORT"], str(example["http_service"]["internal_port"]))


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
                                                     stderr=log, **options)
        self.stage.programs.append(self.brokers[machine])

    def stop(self, machine):
        self.brokers[machine].terminate()
        self.assertEqual(self.brokers[machine].wait(FLY["kill_timeout"]), 0)
        self.network.remove_host(self.hosts.pop(machine))

    def console(self, machine, *words):
        """What the command prints; None if it fails. Its errors go to the test's output."""
        done = subprocess.run(self.hosts[machine].command(*words), env={**os.environ, **FLY["env"]},
                              stdout=subprocess.PIPE, text=True, check=False)
        return done.stdout if done.returncode == 0 else None

    def belfry(self, machine, *words):
        return self.console(machine, processes.BIN / "belfry", *words)

    def await_nodes(self, machine, expected):
        def regions():
            rows = map(json.loads, (self.belfry(machine, "cluster", "--json") or "").splitlines())
            return {row["node"]: row["region"] for row in rows if row["state"] in ("self", "up")}
        processes.eventually(f"{machine} sees {expected}", lambda: regions() == expected)

    def await_checks(self):
        url = f"http://127.0.0.1:{CHECK['port']}{CHECK['path']}"
        for machine in self.hosts:
            processes.eventually(f"the health check of {machine} passes",
                                 lambda: self.console(machine, "curl", "--fail", "--noproxy", "*", url) is not None)

    def test_the_steps_of_the_recipe(self):
        stores = {f"store-{machine}": "ams" for machine in "abc"}
        for machine in "abc":
            self.start("store", machine, "ams")
        self.start("edge", "e", "syd")
        for machine in "ae":
            self.await_nodes(machine, {**stores, "edge-e": "syd"})
        processes.eventually("the bootstrap", lambda: self.belfry("a", "cluster", "add", *stores) is not None)
        self.assertIsNotNone(self.belfry("a", "wait", "--replicas", "--timeout", "1m"))
        self.await_checks()
        self.assertIsNotNone(self.belfry("e", "pub", "log.a", "hello", "--ack", "stored"))
        self.assertIn("3 replicas", self.belfry("e", "topic", "show", "log.a"))

        # New Machines have new addresses, and a volume brings its node ID.
        self.stop("e")
        self.stop("a")
        self.start("store", "d", "ams", volume="a")
        self.start("edge", "f", "syd")
        self.await_nodes("f", {**stores, "edge-f": "syd"})
        self.await_checks()
        processes.eventually("the new node reads the log",
                             lambda: "hello" in (self.belfry("f", "fetch", "log.a", "--from", "earliest") or ""))


if __name__ == "__main__":
    unittest.main(verbosity=2)
