#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The clusters of deploy/, with their settings as they stand there: each node is a process in a network namespace,
which has the name and the ports of its container. And create-secrets.sh, which they need."""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tomllib
import unittest

import yaml

import own_namespaces
from closed_recipes import Neighbour, Platform
from own_namespaces import run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
import processes  # noqa: E402

DEPLOY = ROOT / "deploy"
NETWORK = "10.77.0"
OBJECTS = {(each["kind"], each["metadata"]["name"]): each
           for each in yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text())}
STATEFUL_SET = OBJECTS["StatefulSet", "belfry"]["spec"]
POD = STATEFUL_SET["template"]["spec"]
(CONTAINER,) = POD["containers"]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
CONFIG = OBJECTS["ConfigMap", "belfry"]["data"]["belfry.toml"]
ZONE_LABEL = "topology.kubernetes.io/zone"


def on_host(name, *words):
    return ["nsenter", f"--net=/run/netns/{name}", *words]


class Node:
    def __init__(self, name, address, process, environment, folder):
        self.name = name
        self.address = address
        self.process = process
        self.environment = environment
        self.folder = folder

    def ask(self, *words):
        """`exec belfry ...` in its container."""
        return run(*on_host(self.name, processes.BIN / "belfry", *words), env=self.environment)

    def members(self):
        """How it sees the nodes; none before it can be asked."""
        done = subprocess.run(on_host(self.name, processes.BIN / "belfry", "cluster", "--json"), env=self.environment,
                              capture_output=True, check=False)
        return {row["node"]: row for row in map(json.loads, done.stdout.splitlines())} if done.returncode == 0 else {}

    def passes(self, probe):
        """Like the kubelet, it does not verify the certificate."""
        url = f"{probe.get('scheme', 'HTTP').lower()}://{self.address}:{PORTS[probe['port']]}{probe['path']}"
        return subprocess.run(["curl", "--fail", "--insecure", "--noproxy", "*", url], capture_output=True,
                              timeout=processes.PATIENCE, check=False).returncode == 0


class Manifest(unittest.TestCase):
    def test_selectors_match_the_pods(self):
        labels = STATEFUL_SET["template"]["metadata"]["labels"]
        for (kind, name), each in OBJECTS.items():
            selector = each.get("spec", {}).get("selector") or each.get("spec", {}).get("podSelector")
            if selector:
                self.assertEqual(selector.get("matchLabels", selector), labels, (kind, name))
        (spread,) = POD["topologySpreadConstraints"]
        self.assertEqual((spread["topologyKey"], spread["labelSelector"]["matchLabels"]), (ZONE_LABEL, labels))

    def test_each_listener_has_a_port_a_service_and_a_rule(self):
        listeners = tomllib.loads(CONFIG)["listen"]
        self.assertEqual(listeners, {name: f"0.0.0.0:{port}" for name, port in PORTS.items()})
        self.assertEqual({port["targetPort"]: port["port"] for (kind, _), each in OBJECTS.items() if kind == "Service"
                          for port in each["spec"]["ports"]}, PORTS)
        rules = OBJECTS["NetworkPolicy", "belfry"]["spec"]["ingress"]
        self.assertCountEqual([port["port"] for rule in rules for port in rule["ports"]], PORTS)

    def test_it_cannot_run_open(self):
        self.assertNotRegex((DEPLOY / "kubernetes.yaml").read_text(), "(?i)insecure|optional")


class Script(unittest.TestCase):
    """create-secrets.sh"""

    TARGETS = (("kubernetes", "shop"), ("fly", "my-belfry"))

    def setUp(self):
        self.stage = self.enterContext(processes.Stage())
        self.platform = Platform(self.stage.folder)

    def files(self):
        return {file.name: file.read_text() for file in self.platform.directory.iterdir()}

    def check_fails(self, words, status, reason):
        result = self.platform.script(*words)
        self.assertEqual(result[0], status, result[1])
        self.assertIn(reason, result[1])

    def test_secrets_stay_private(self):
        for target in self.TARGETS:
            self.platform.directory = self.stage.folder / f"with space/{target[0]}"
            shown = self.platform.create_secrets(*target) + (self.platform.folder / "arguments").read_text()
            self.assertEqual(self.platform.directory.stat().st_mode & 0o777, 0o700)
            for file in self.platform.directory.iterdir():
                self.assertEqual(file.stat().st_mode & 0o777, 0o600, file)
                for secret in re.findall(r"[\w+/]{40,}", file.read_text()):
                    self.assertNotIn(secret, shown, file)
            self.assertNotIn(self.platform.secret("peers-ca.pem"), self.platform.secret("clients-ca.pem"))

    def test_the_keys_of_the_cas_are_not_installed(self):
        self.platform.create_secrets("kubernetes", "shop")
        secrets = self.platform.kubernetes_secrets("shop")
        for name in ("clients-ca.key", "peers-ca.key"):
            self.assertNotIn(self.files()[name].encode(), [each for data in secrets.values() for each in data.values()])
        self.assertEqual(set(secrets["belfry-app"]), {"url", "password", "ca.crt"})

    def test_a_second_run_renews_only_the_certificates(self):
        for target in self.TARGETS:
            self.platform.directory = self.stage.folder / target[0]
            self.platform.create_secrets(*target, "--name", "belfry.shop.example")
            before, installed = self.files(), (self.platform.folder / target[1]).read_text()
            self.assertIn("Kept the CAs", self.platform.create_secrets(*target))
            self.assertEqual({name for name, text in self.files().items() if text != before[name]},
                             {"node.pem", "node.key", "peer.pem", "peer.key"})
            self.assertNotEqual((self.platform.folder / target[1]).read_text(), installed)
            run("openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", "belfry.shop.example",
                "-CAfile", "clients-ca.pem", "node.pem", cwd=self.platform.directory)

    def test_another_directory_does_not_replace_installed_secrets(self):
        for target in self.TARGETS:
            first, second = (self.stage.folder / f"{target[0]}-{number}" for number in (1, 2))
            self.platform.create_secrets(*target, "--dir", first)
            installed = (self.platform.folder / target[1]).read_text()
            self.check_fails((*target, "--dir", second), 1, "already has secrets")
            self.assertEqual((self.platform.folder / target[1]).read_text(), installed)
            self.assertFalse(second.exists())
            self.platform.create_secrets(*target, "--dir", second, "--replace")
            self.assertNotEqual((self.platform.folder / target[1]).read_text(), installed)
            self.check_fails((*target, "--dir", first), 1, "already has secrets")

    def test_it_refuses_a_directory_that_is_not_intact(self):
        self.platform.create_secrets("kubernetes", "shop")
        directory = ("--dir", self.platform.directory)
        self.check_fails(("kubernetes", "other", *directory), 1, 'belongs to "kubernetes shop"')
        (self.platform.directory / "chat.password").write_text("short\n")
        self.check_fails(("kubernetes", "shop", *directory), 1, "chat.password must have at least 32")
        (self.platform.directory / "peers-ca.key").unlink()
        self.check_fails(("kubernetes", "shop", *directory), 1, "peers-ca.key is missing")

    def test_a_password_file_adds_a_user(self):
        self.platform.create_secrets("kubernetes", "shop")
        (self.platform.directory / "chat.password").write_text(run("openssl", "rand", "-hex", "32"))
        self.platform.create_secrets("kubernetes", "shop")
        self.assertRegex(self.platform.kubernetes_secrets("shop")["belfry-logins"]["passwords"].decode(),
                         r"^admin:\w{64}\napp:\w{64}\nchat:\w{64}\n$")

    def test_it_creates_nothing_if_the_platform_does_not_answer(self):
        for program, target in zip(("kubectl", "fly"), self.TARGETS):
            self.platform.set_program(program, "exit 1")
            self.check_fails((*target, "--dir", self.platform.directory), 1, f"{program} cannot")
            self.assertFalse(self.platform.directory.exists())

    def test_mistyped_arguments(self):
        for words, reason in (("", "the platform is missing"), ("k8s shop", 'unknown platform "k8s"'),
                              ("kubernetes", "the namespace is missing"), ("fly", "the app is missing"),
                              ("fly My/App", "lowercase letters"), ("fly a b", 'unexpected argument "b"'),
                              ("fly a --replce", 'unknown option "--replce"'), ("fly a --name", "needs a value"),
                              ("fly a --dir --replace", "needs a value"), ("fly a --name a,b", "not a host name"),
                              ("fly a --client a", "another app"), ("kubernetes a --client b", "only to fly")):
            self.check_fails(("--dir", self.platform.directory, *words.split()), 2, reason)
        self.assertFalse(self.platform.directory.exists())
        self.assertFalse((self.platform.folder / "arguments").exists())

    def test_git_and_docker_ignore_the_default_directory(self):
        tree = self.stage.folder / "tree"
        (tree / "deploy").mkdir(parents=True)
        script = shutil.copy(DEPLOY / "create-secrets.sh", tree / "deploy")
        status, said = self.platform.script("fly", "a", script=script)
        self.assertEqual(status, 0, said)
        self.assertTrue((tree / "deploy/secrets/fly-a/peers-ca.key").exists())
        self.assertIn("/deploy/secrets/", (ROOT / ".gitignore").read_text().splitlines())
        self.assertIn("deploy/secrets", (ROOT / ".dockerignore").read_text().splitlines())


@unittest.skipUnless(own_namespaces.inside(), "only root may make namespaces")
class Clusters(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        run("mount", "-t", "tmpfs", "tmpfs", "/run")  # for `ip netns`
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "hosts", "type", "bridge")
        run("ip", "address", "add", f"{NETWORK}.254/24", "dev", "hosts")
        run("ip", "link", "set", "hosts", "up")

    def setUp(self):
        self.stage = self.enterContext(processes.Stage())

    def network(self, names):
        """A host for each key, with the further DNS names in its value."""
        hosts = self.stage.folder / "hosts"
        addresses = {}
        lines = ["127.0.0.1 localhost", "::1 localhost"]
        for number, name in enumerate(names, 1):
            addresses[name] = f"{NETWORK}.{number}"
            lines.append(f"{addresses[name]} {name} {names[name]}")
            run("ip", "netns", "add", name)
            self.addCleanup(run, "ip", "netns", "delete", name)
            run("ip", "link", "add", f"to{number}", "type", "veth", "peer", "name", "eth0", "netns", name)
            # A deleted namespace would keep the name of its link for a while.
            self.addCleanup(run, "ip", "link", "delete", f"to{number}")
            run("ip", "link", "set", f"to{number}", "master", "hosts", "up")
            run("ip", "-n", name, "address", "add", f"{addresses[name]}/24", "dev", "eth0")
            run("ip", "-n", name, "link", "set", "eth0", "up")
            run("ip", "-n", name, "link", "set", "lo", "up")
        hosts.write_text("\n".join([*lines, ""]))
        run("mount", "--bind", hosts, "/etc/hosts")
        self.addCleanup(run, "umount", "/etc/hosts")
        return addresses

    def start(self, name, address, config, arguments, variables=()):
        """As the image does, with these arguments."""
        folder = self.stage.folder / name
        folder.mkdir(exist_ok=True)
        environment = {**os.environ, **dict(variables), "RUNTIME_DIRECTORY": str(folder / "run/belfry")}
        with open(folder / "log", "wb") as log:
            process = subprocess.Popen(
                on_host(name, processes.BIN / "belfryd", "--config", config, *arguments),
                cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stage.programs.append(process)
        return Node(name, address, process, environment, folder)

    def await_cluster(self, nodes):
        for node in nodes:
            want = {each.name: "self" if each is node else "up" for each in nodes}

            def joined(node=node, want=want):
                self.assertIsNone(node.process.poll(), (node.folder / "log").read_text())
                return {name: row["state"] for name, row in node.members().items()} == want
            processes.eventually(f"{node.name} sees {want}", joined)
            node.ask("wait")

    def check_it_keeps_messages(self, nodes):
        """Published through each node, read through another; each is kept by one of them."""
        for number, node in enumerate(nodes):
            topic = f"log.{number}"
            node.ask("pub", topic, "hi", "--ack", "stored")
            self.assertIn("hi", nodes[number - 1].ask("fetch", topic, "--from", "earliest"))

    def check_it_stops(self, nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGTERM)
        self.assertEqual([node.process.wait(processes.PATIENCE) for node in nodes], [0] * len(nodes))

    def test_compose(self):
        compose = yaml.safe_load((DEPLOY / "compose.yaml").read_text())
        services = compose["services"]
        addresses = self.network(dict.fromkeys(services, ""))
        nodes = []
        published = set()
        for name, service in services.items():
            (port,) = service["ports"]
            published.add(port)
            self.assertRegex(port, r"^127\.0\.0\.1:\d+:7450$")
            config, data = (volume.split(":") for volume in service["volumes"])
            self.assertEqual(config[1], "/etc/belfry/belfry.toml")
            self.assertIn(data[0], compose["volumes"])
            nodes.append(self.start(name, addresses[name], DEPLOY / config[0], service["command"]))
        self.assertEqual(len(published), 3)
        self.await_cluster(nodes)
        self.check_it_keeps_messages(nodes)
        self.check_it_stops(nodes)

    def mount_volumes(self, platform):
        """Writes the files of the pod's volumes. Returns a function that redirects the paths in a text to them."""
        root = self.stage.folder / "pod"
        secrets = platform.kubernetes_secrets("shop")
        volumes = {volume["name"]: volume["secret"] for volume in POD["volumes"] if "secret" in volume}
        mounts = {mount["mountPath"]: volumes[mount["name"]] for mount in CONTAINER["volumeMounts"]
                  if mount["name"] in volumes}
        for path, volume in mounts.items():
            (root / path[1:]).mkdir(parents=True, exist_ok=True)
            for key, content in secrets[volume["secretName"]].items():
                (root / path[1:] / key).write_bytes(content)
                (root / path[1:] / key).chmod(volume["defaultMode"])
        return lambda text: re.sub(f"({'|'.join(mounts)})/", rf"{root}\1/", text)

    def kubernetes(self, zones):
        """The platform, the pods' addresses, and a function that starts a pod. A pod without a zone has no label."""
        platform = Platform(self.stage.folder)
        platform.create_secrets("kubernetes", "shop")
        redirect = self.mount_volumes(platform)
        config = self.stage.folder / "belfry.toml"
        config.write_text(redirect(CONFIG))
        names = {f"belfry-{number}": STATEFUL_SET["serviceName"] for number in range(STATEFUL_SET["replicas"])}
        names["belfry-1"] += " belfry belfry.shop.svc"
        addresses = self.network({**names, "neighbour": ""})
        del addresses["neighbour"]

        def start(name):
            fields = {"metadata.name": name, f"metadata.labels['{ZONE_LABEL}']": zones.get(name, "")}
            variables = {each["name"]: redirect(each["value"]) if "value" in each
                         else fields[each["valueFrom"]["fieldRef"]["fieldPath"]] for each in CONTAINER["env"]}
            arguments = [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word) for word in CONTAINER["args"]]
            return self.start(name, addresses[name], config, arguments, variables)
        return platform, addresses, start

    def await_probes(self, nodes):
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            for node in nodes:
                # A node is ready once it has its replicas, moments after it first answers.
                processes.eventually(f"the {probe} of {node.name}", lambda: node.passes(CONTAINER[probe]["httpGet"]))

    def test_kubernetes(self):
        zones = {"belfry-0": "europe-west1-b", "belfry-1": "1", "belfry-2": ""}
        platform, addresses, start = self.kubernetes(zones)
        nodes = [start(name) for name in addresses]
        self.await_cluster(nodes)
        self.await_probes(nodes)
        nodes[0].ask("wait", "--replicas", "--timeout", "1m")
        self.assertEqual({name: row.get("zone") or "" for name, row in nodes[0].members().items()}, zones)
        self.check_it_keeps_messages(nodes)
        nodes[0].ask("backup", self.stage.folder / "backup")
        nodes[0].ask("topic", "delete", "log.0", "--yes")
        nodes[0].ask("restore", self.stage.folder / "backup", "--topic", "log.0")

        neighbour = Neighbour(self, platform, lambda *words: on_host("neighbour", *words), "belfry")
        neighbour.check_clients(platform.kubernetes_secrets("shop")["belfry-app"]["url"].decode())
        neighbour.check_it_cannot_join(self.stage, f"{STATEFUL_SET['serviceName']}:7451", "0.0.0.0", nodes[0].members)

        # From here on, nodes with renewed certificates work with nodes that have the old ones.
        platform.create_secrets("kubernetes", "shop")
        self.mount_volumes(platform)
        run(processes.BIN / "belfryd", "--reload", env=nodes[0].environment)

        # Its pod is lost, and comes back with another address.
        lost = nodes.pop(0)
        lost.process.kill()
        lost.process.wait()
        run("ip", "-n", lost.name, "address", "flush", "dev", "eth0")
        addresses[lost.name] = f"{NETWORK}.100"
        run("ip", "-n", lost.name, "address", "add", f"{NETWORK}.100/24", "dev", "eth0")
        hosts = self.stage.folder / "hosts"
        hosts.write_text(hosts.read_text().replace(f"{lost.address} ", f"{NETWORK}.100 "))
        nodes.append(start(lost.name))
        self.await_cluster(nodes)
        for number in range(3):
            self.assertIn("hi", nodes[0].ask("fetch", f"log.{number}", "--from", "earliest"))
        self.check_it_stops(nodes)

    def test_an_open_kubernetes_cluster_keeps_its_messages_when_it_is_closed(self):
        """The steps of docs/operate/containers.md."""
        _, addresses, start = self.kubernetes({f"belfry-{number}": f"zone-{number}" for number in range(3)})
        config = self.stage.folder / "open.toml"
        config.write_text(re.sub(r"(?s)\[security].*(?=\[\[topics]])", "[security]\ninsecure = true\n", CONFIG))
        nodes = [self.start(name, address, config, ["--set", f"node.id={name}"]) for name, address in addresses.items()]
        self.await_cluster(nodes)
        nodes[0].ask("wait", "--replicas", "--timeout", "1m")
        self.check_it_keeps_messages(nodes)
        self.check_it_stops(nodes)
        nodes = [start(name) for name in addresses]
        self.await_cluster(nodes)
        self.await_probes(nodes)
        for number, node in enumerate(nodes):
            self.assertIn("hi", node.ask("fetch", f"log.{number}", "--from", "earliest"))
        self.check_it_stops(nodes)


if __name__ == "__main__":
    own_namespaces.enter()
    unittest.main(verbosity=2)
