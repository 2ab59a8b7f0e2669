#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What a program on the node's own machine, or a visitor behind a proxy there, gets without a login."""
import hashlib
import http.client
import re
import signal
import socket
import subprocess
import sys
import unittest

import grpc

from processes import BIN, PATIENCE, ROOT, Stage, eventually

sys.path.insert(0, str(ROOT / "tools"))
from event_stream import EventStream  # noqa: E402

APP = '[[pusher]]\nid = "1"\nkey = "key"\nsecret_file = "secret"\n'
USERS = '[[users]]\nname = "default"\npublish = ["open.>"]\noperate = [">"]\n'
ISSUER = '[[issuers]]\nissuer = "shop"\naudience = "hub"\nsecret_file = "secret"\nsubscribe = [">"]\n'
REDIS_PASSWORD = '[security]\nredis_password_file = "redis-password"\n'
ROUTES = [("GET", "/subscribe?topic=1.%3E"), ("POST", "/publish?topic=1.events.private-a"), ("GET", "/fetch?topic=a"),
          ("POST", "/pull?group=g&topic=a"), ("GET", "/.well-known/mercure?match=*")]


class Case(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())
        for name, text in ("secret", "s" * 40), ("redis-password", hashlib.sha256(b"word").hexdigest()):
            (self.stage.folder / name).touch(0o600)
            (self.stage.folder / name).write_text(text)

    def words(self, name, config, sets):
        (self.stage.folder / f"{name}.toml").write_text(f"# Node {name}\n{config}")
        sets = (f"node.id={name}", *(f"listen.{each}=127.0.0.1:0" for each in ("grpc", "http", "web")), *sets)
        return ["--config", f"{name}.toml", *(word for each in sets for word in ("--set", each))]

    def start(self, name, config, *sets, flags=()):
        return self.stage.start(name, "belfryd", *flags, *self.words(name, config, sets))

    def run_program(self, *words):
        return subprocess.run([BIN / words[0], *words[1:]], cwd=self.stage.folder, capture_output=True, text=True,
                              timeout=PATIENCE, check=False)

    def belfryd(self, option, config, *sets):
        return self.run_program("belfryd", option, *self.words("checked", config, sets))

    def belfry(self, ports, *words):
        return self.run_program("belfry", *words, "--server", f"127.0.0.1:{ports['grpc']}")

    def log(self, name):
        return (self.stage.folder / f"{name}.log").read_text()

    def reload(self, name, node, config):
        """The line that says how it went."""
        def results():
            return re.findall(r"(?:reloaded|reload failed).*", self.log(name))
        before = len(results())
        (self.stage.folder / f"{name}.toml").write_text(config)
        node.send_signal(signal.SIGHUP)
        return eventually("the node reloads", lambda: results()[before:])[0]

    def status(self, port, method, target, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request(method, target, headers=headers)
        return connection.getresponse().status


class Routes(Case):
    def test_an_app_without_users_closes_the_other_routes_to_loopback_too(self):
        for name, config, sets, refusal in (("a", APP, (), 403), ("b", APP, ("security.insecure=true",), 403),
                                            ("c", ISSUER, (), 401)):
            web = self.start(name, config, *sets)[1]["web"]
            # The hub asks for a token with each refusal.
            self.assertEqual([self.status(web, *route) for route in ROUTES], [refusal] * 4 + [401], name)
            if config == APP:
                self.assertEqual(self.status(web, "GET", "/up"), 200)

    def test_dev_serves_them_to_its_own_machine(self):
        web = self.start("a", "", "listen.redis=", flags=["--dev"])[1]["web"]
        self.assertEqual(self.status(web, *ROUTES[1]), 200)
        self.assertEqual(self.status(web, *ROUTES[1], Forwarded="for=192.0.2.1"), 403)

    def test_the_first_app_ends_the_streams_that_are_open(self):
        node, ports = self.start("a", "")
        events = EventStream(ports["web"], ROUTES[0][1], {})
        self.addCleanup(events.close)
        self.assertEqual(events.next()["event"], "subscribed")
        self.assertRegex(self.reload("a", node, APP), "^reloaded")
        self.assertIn(b"SHUTTING_DOWN", events.answer.read())
        self.assertEqual(self.status(ports["web"], *ROUTES[0]), 403)

    def test_metrics_on_loopback_are_not_for_a_host_name_of_another_site(self):
        ports = self.start("a", "", "listen.metrics=127.0.0.1:0", "console.origins=https://ops.example")[1]
        for port in ports["http"], ports["metrics"]:
            hosts = ("other.example", "localhost:1", "ops.example")
            self.assertEqual([self.status(port, "GET", "/metrics", Host=host) for host in hosts], [403, 200, 200])
            self.assertEqual(self.status(port, "GET", "/healthz", Host="other.example"), 200)


class Peers(Case):
    def listens(self, port):
        with socket.socket() as connection:
            return connection.connect_ex(("127.0.0.1", port)) == 0

    def join(self, port):
        """A node without logins, once it has a link."""
        node, ports = self.start("other", "", "listen.peer=127.0.0.1:0", f"cluster.seeds=127.0.0.1:{port}")
        eventually("the nodes are linked", lambda: '"state":"up"' in self.belfry(ports, "cluster", "--json").stdout)
        return node

    def test_a_node_with_any_login_and_no_seeds_accepts_no_peer(self):
        for number, config in enumerate((USERS, ISSUER, APP, REDIS_PASSWORD)):
            name, port = f"n{number}", self.stage.hold_port()
            self.start(name, config, f"listen.peer=127.0.0.1:{port}")
            self.assertFalse(self.listens(port), config)
            self.assertRegex(self.log(name), "listen.peer has no effect.*security.peer_tls.*security.insecure")

    def test_with_seeds_it_does_not_start(self):
        for cluster in "cluster.seeds=127.0.0.1:7451", "cluster.nodes=checked":
            done = self.belfryd("--check-config", USERS, cluster)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"\[\[users]].*security.peer_tls.*security.insecure")

    def test_insecure_accepts_peers_and_warns(self):
        ports = self.start("a", USERS, "listen.peer=127.0.0.1:0", "security.insecure=true")[1]
        self.join(ports["peer"])
        self.assertIn("any program on this machine can join", self.log("a"))

    def test_the_first_login_of_a_reload_closes_the_port(self):
        port = self.stage.hold_port()
        node, ports = self.start("a", "", f"listen.peer=127.0.0.1:{port}")
        self.assertTrue(self.listens(port))
        for config in USERS, USERS + APP:
            self.assertRegex(self.reload("a", node, config), "^reloaded")
            self.assertFalse(self.listens(port))
        self.assertEqual(self.belfry(ports, "pub", "open.a", "hi").returncode, 0)
        self.assertEqual(self.belfry(ports, "status").returncode, 0)
        self.assertEqual(self.stage.end(node), 0)

    def test_a_node_that_has_peers_refuses_that_reload(self):
        node, ports = self.start("a", "", "listen.peer=127.0.0.1:0")
        self.join(ports["peer"])
        eventually("it knows its peer", lambda: '"state":"up"' in self.belfry(ports, "cluster", "--json").stdout)
        self.assertRegex(self.reload("a", node, USERS), "^reload failed.*security.peer_tls")


class Secrets(Case):
    def test_the_url_of_a_webhook_is_shown_without_its_path_and_query(self):
        url = f"http://127.0.0.1:{self.stage.hold_port()}"
        config = f'{APP}webhook_url = "{url}/hook?token=HIDDEN"\n[[webhooks]]\napp = "1"\nurl = "{url}/T0/HIDDEN"\n'
        grpc_port = self.start("a", config)[1]["grpc"]
        with grpc.insecure_channel(f"127.0.0.1:{grpc_port}") as channel:
            settings = channel.unary_unary("/belfry.v1.Admin/GetSettings")(b"", timeout=PATIENCE).decode("latin-1")
        printed = self.belfryd("--print-config", config).stdout
        for shown in printed, settings:
            self.assertEqual(shown.count(f"{url}/***"), 2, shown)
            self.assertNotIn("HIDDEN", shown)
        self.assertNotIn("HIDDEN", self.log("a"))
        self.assertRegex(self.belfryd("--check-config", printed).stderr, "webhook_url.*give the whole URL")

    def test_nor_does_an_error_show_them(self):
        for url in "https://me:HID/DEN@hooks.example", "ftp://hooks.example/HIDDEN", "https://hooks.example/HIDDEN\\n":
            done = self.belfryd("--check-config", f'{APP}webhook_url = "{url}"\n')
            self.assertIn("webhook_url", done.stderr)
            self.assertNotIn("HID", done.stderr)


class Programs(Case):
    def test_they_load_no_library_from_the_current_directory(self):
        for name in "belfryd", "belfry":
            needed = subprocess.run(["ldd", BIN / name], capture_output=True, text=True, check=True).stdout
            for library in re.findall(r"^\s*(lib\S+) =>", needed, re.MULTILINE):
                (self.stage.folder / library).write_text("not a library\n" * 100)
            done = self.run_program(name, "--version")
            self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
