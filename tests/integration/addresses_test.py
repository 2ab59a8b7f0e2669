#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""How a node is found: at the addresses that it advertises, and by a belfry:// URL."""
import contextlib
import select
import socket
import socketserver
import subprocess
import threading
import unittest
import urllib.parse
import uuid

from admin_service_test import broker_pb2, broker_pb2_grpc, connect
from cluster_test import ClusterCase
from command_case import CommandCase
from logins import table
from processes import BIN, PATIENCE, eventually

PASSWORD = "s3cret @:/,%41#?é"


class PortMapping(socketserver.ThreadingTCPServer):
    """Forwards a free port to `target`, and notes what it has carried there."""
    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), None)
        self.target = target
        self.port = self.server_address[1]
        self.carried = bytearray()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, _):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as inner:
            while True:
                for source in select.select([request, inner], [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    if source is request:
                        self.carried += data
                    (inner if source is request else request).sendall(data)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Advertise(ClusterCase):
    def endpoints(self, node):
        """As a client learns them."""
        hello = broker_pb2.ClientFrame(
            hello=broker_pb2.Hello(min_version=1, max_version=1, client_id=uuid.uuid4().hex, incarnation=7))
        with connect(node.ports["grpc"]) as connection:
            frames = broker_pb2_grpc.BrokerStub(connection).Session(iter([hello]), timeout=PATIENCE)
            return set(next(frames).welcome.endpoints)

    def test_nodes_and_clients_use_the_mapped_ports(self):
        ports = {"grpc": self.stage.hold_port(), "peer": self.stage.hold_port(), "http": 0}
        for_clients, for_peers = (self.enterContext(PortMapping(ports[name])) for name in ("grpc", "peer"))
        a = self.start("a")
        b = self.start("b", a.peer, ports=ports, sets=(f"advertise.grpc=localhost:{for_clients.port}",
                                                       f"advertise.peer=127.0.0.1:{for_peers.port}"))
        # It hears of b only from a.
        c = self.start("c", a.peer)
        for node, name in ((a, "a"), (b, "b"), (c, "c")):
            self.await_states(node, **{each: "self" if each == name else "up" for each in "abc"})
            self.await_ready(node.server)
            (row,) = [each for each in self.of(node, "cluster") if each["node"] == "b"]
            self.assertEqual((row["client_address"], row["peer_address"]),
                             (f"localhost:{for_clients.port}", f"127.0.0.1:{for_peers.port}"), name)
            eventually("clients learn the address", lambda node=node: self.endpoints(node) == {
                a.server, f"localhost:{for_clients.port}", c.server})
        sub = self.subscribe(b, "town")
        for node in (a, c):
            self.of(node, "pub", "town", f"from {node.server}")
            self.assertEqual(self.next_event(sub)["payload"], f"from {node.server}")
            self.assertIn(f"from {node.server}".encode(), for_peers.carried)

        # A client that was given only a fails over to b.
        self.stage.end(c.process)
        sub = self.subscribe(a, "village")
        self.stage.end(a.process)
        eventually("it subscribes at b", lambda: b"village" in for_clients.carried)

    def test_a_single_node_shows_its_address_and_sends_no_client_there(self):
        for peer in ("", "127.0.0.1:0"):
            node = self.start("a", sets=(f"listen.peer={peer}", "advertise.grpc=127.0.0.1:17450"))
            self.assertEqual([each["client_address"] for each in self.of(node, "cluster")], ["localhost:17450"])
            self.assertEqual(self.endpoints(node), set())
            self.stage.end(node.process)

    def test_addresses_that_nobody_can_dial_are_refused(self):
        for setting in ("advertise.grpc=belfry.example", "advertise.grpc=0.0.0.0:7450", "advertise.grpc=localhost:0",
                        "advertise.peer=belfry.example:7451", "advertise.peer=127.0.0.1:0"):
            done = subprocess.run([BIN / "belfryd", "--check-config", "--set", setting], capture_output=True, text=True,
                                  timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(setting.split("=")[0], done.stderr)


class Url(CommandCase):
    def setUp(self):
        super().setUp()
        passwords, config = self.stage.folder / "passwords", self.stage.folder / "belfry.toml"
        hashed = subprocess.run(["openssl", "passwd", "-6", "-stdin"], input=PASSWORD.encode(), capture_output=True,
                                check=True).stdout.decode()
        passwords.write_text(f"ann:{hashed}bob:{hashed}")
        passwords.chmod(0o600)
        config.write_text(f'[security]\npassword_file = "{passwords}"\n'
                          + "".join(table("users", name=name, publish=[">"]) for name in ("ann", "bob")))
        self.start_broker("log.level=debug", config=config)
        self.server = self.environment.pop("BELFRY_SERVER")
        self.login = f"belfry://ann:{urllib.parse.quote(PASSWORD, safe='')}@"

    def tearDown(self):
        self.assertNotIn("s3cret", (self.stage.folder / "belfryd.log").read_text())

    def user(self, *words):
        return self.json_of("whoami", *words)["user"]

    def test_the_option_and_the_variables_take_it(self):
        url = self.login + self.server
        for given in (url, url + "/", f"{self.login}127.0.0.1:{self.stage.hold_port()},{self.server}",
                      f"belfry://ann:{PASSWORD.replace('%', '%25')}@{self.server}"):
            self.assertEqual(self.user("--server", given), "ann")
            self.ok("pub", "a", "hello", "--server", given)
        for variable in ("BELFRY_URL", "BELFRY_SERVER"):
            self.environment[variable] = url
            self.assertEqual(self.user(), "ann")
            del self.environment[variable]

    def test_options_override_it(self):
        password = self.stage.folder / "password"
        password.write_text(PASSWORD)
        self.environment["BELFRY_URL"] = f"belfry://ann:wrong@{self.server}"
        self.assertEqual(self.user("--password-file", password), "ann")
        self.assertEqual(self.user("--user", "bob", "--password-file", password), "bob")
        # Its password goes neither to another user nor to another server.
        self.environment["BELFRY_URL"] = self.login + self.server
        for words in (("--user", "bob"), ("--server", self.server)):
            self.assertNotEqual(self.belfry("whoami", *words).returncode, 0, words)

    def test_no_error_shows_the_password(self):
        closed = f"127.0.0.1:{self.stage.hold_port()}"
        for code, url in ((1, f"belfry://ann:s3cret@{self.server}"), (1, f"belfry://ann:s3cret@{closed}"),
                          (2, "belfry://ann:s3cret"), (2, "belfry://ann:s3cret@"),
                          (2, f"belfry://:s3cret@{self.server}"), (2, f"redis://ann:s3cret@{self.server}"),
                          (2, f"ann:s3cret@{self.server}"), (2, "belfry://ann:s3cret@127.0.0.1:port"),
                          (2, f"belfry://ann:s3cret@{self.server}/0"), (2, f"belfry://ann:s3cret@{self.server},")):
            self.assertNotIn("s3cret", self.fails(code, "whoami", "--timeout", "300ms", "--server", url))
            self.environment["BELFRY_URL"] = url
            self.assertNotIn("s3cret", self.fails(code, "pub", "a", "hello", "--timeout", "300ms"))
            del self.environment["BELFRY_URL"]
        for stray in (f"--sever={self.login}{self.server}", self.login + self.server):
            self.assertNotIn("s3cret", self.fails(2, "status", stray))


if __name__ == "__main__":
    unittest.main(verbosity=2)
