#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listen.grpc and listen.redis on Unix sockets, with the command, redis-py and a stock gRPC client."""
import hashlib
import json
import subprocess
import unittest

import grpc
import redis

from command_case import CommandCase
from processes import BIN, PATIENCE, eventually


class UnixSockets(CommandCase):
    def setUp(self):
        super().setUp()
        self.grpc, self.redis = self.stage.folder / "grpc.sock", self.stage.folder / "redis.sock"
        self.environment["BELFRY_SERVER"] = f"unix:{self.grpc}"

    def settings(self, *sets):
        every = (f"listen.grpc=unix:{self.grpc}", f"listen.redis=unix:{self.redis}", "listen.http=",
                 "listen.peer=127.0.0.1:0", "session.drain_window=0s", *sets)
        return [word for each in every for word in ("--set", each)]

    def start(self, *sets, name="belfryd"):
        return self.stage.start(name, "belfryd", *self.settings(*sets))

    def refusal(self, *sets, more=()):
        done = subprocess.run([BIN / "belfryd", *self.settings(*sets), *more], cwd=self.stage.folder,
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def redis_client(self, **options):
        client = redis.Redis(unix_socket_path=str(self.redis), **options)
        self.addCleanup(client.close)
        return client

    def test_a_broker_with_only_sockets_serves_all_clients_and_removes_its_files(self):
        broker, ports = self.start()
        self.assertEqual((ports["grpc"], ports["redis"]), (None, None))
        self.assertEqual([path.stat().st_mode & 0o777 for path in (self.grpc, self.redis)], [0o660, 0o660])
        subscriber = self.start_sub("town", "--count", "1")
        self.ok("wait", "--subscribers", "town=1")
        self.assertEqual(self.redis_client().publish("town", "hello"), 1)
        self.assertIn(b"hello", subscriber.communicate(timeout=PATIENCE)[0])
        for address in self.grpc, f"unix://{self.grpc}":
            self.ok("status", "--server", address)
        with grpc.insecure_channel(f"unix:{self.grpc}") as channel:
            self.assertEqual(channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=PATIENCE), b"\x08\x01")
        self.assertEqual(self.stage.end(broker), 0)
        self.assertFalse(self.grpc.exists() or self.redis.exists())
        self.assertIn(f"unix:{self.grpc}: No such file or directory", self.fails(1, "status", "--timeout", "1s"))

    def test_the_port_has_tls_and_the_socket_has_the_password(self):
        cert, key, password = (self.stage.folder / name for name in ("cert.pem", "key.pem", "password"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-days", "2", "-keyout", key, "-out", cert],
                       check=True, capture_output=True)
        password.write_text(hashlib.sha256(b"secret").hexdigest())
        _, ports = self.start(f"listen.grpc=127.0.0.1:0, unix:{self.grpc}", "listen.socket_mode=0600",
                              f"security.tls.cert={cert}", f"security.tls.key={key}",
                              f"security.redis_password_file={password}")
        self.assertEqual(self.grpc.stat().st_mode & 0o777, 0o600)
        self.ok("pub", "town", "plain")
        self.ok("pub", "town", "with TLS options", "--tls-ca", cert)
        self.ok("pub", "town", "secure", "--server", f"127.0.0.1:{ports['grpc']}", "--tls-ca", cert)
        self.assertRaises(redis.AuthenticationError, self.redis_client().ping)
        self.assertTrue(self.redis_client(password="secret").ping())

    def test_a_subscriber_returns_after_a_kill_has_left_the_files(self):
        broker, _ = self.start()
        subscriber = self.start_sub("town", "--count", "1")
        self.ok("wait", "--subscribers", "town=1")
        broker.kill()
        broker.wait()
        self.start()
        self.ok("wait", "--subscribers", "town=1", "--timeout", f"{PATIENCE - 5}s")
        self.ok("pub", "town", "again")
        self.assertIn(b"again", subscriber.communicate(timeout=PATIENCE)[0])

    def test_a_path_that_is_taken_stays_as_it_is(self):
        self.start()
        self.assertIn("Address already in use", self.refusal("node.id=second"))
        self.ok("status")
        file = self.stage.folder / "notes"
        file.write_text("mine")
        for more in (), ("--check-config",):
            self.assertIn("is not a socket", self.refusal(f"listen.grpc=unix:{file}", more=more))
        self.assertEqual(file.read_text(), "mine")
        link = self.stage.folder / "link"
        link.symlink_to("nowhere")
        self.assertIn("is not a socket", self.refusal(f"listen.grpc=unix:{link}", more=["--check-config"]))

    def test_sentinel_needs_a_port(self):
        self.start()
        with self.assertRaisesRegex(redis.ResponseError, "TCP address"):
            self.redis_client().execute_command("SENTINEL", "get-master-addr-by-name", "mymaster")

    def test_bad_settings_are_refused(self):
        for setting, said in (("listen.grpc=unix:", "unix:PATH"), (f"listen.grpc=unix:/{'x' * 107}", "107 bytes"),
                              ("listen.grpc=unix:a,unix:b", "one of each"), ("listen.web=unix:/a", "listen.web"),
                              (f"listen.redis={self.grpc}", "same Unix socket"), ("listen.socket_mode=rw", "octal"),
                              (f"listen.grpc=0.0.0.0:0,unix:{self.grpc}", "other machines"),
                              (f"listen.grpc=unix:{self.stage.folder}/none/a", "No such file or directory")):
            with self.subTest(setting):
                self.assertIn(said, self.refusal(setting, more=["--check-config"]))
        self.assertIn("107 bytes", self.belfry("status", "--server", f"/{'x' * 107}").stderr.decode())

    def test_a_node_with_only_sockets_is_a_member_of_a_cluster(self):
        _, first = self.start("node.id=a", "listen.grpc=127.0.0.1:0", "listen.redis=", name="a")
        self.start("node.id=b", f"cluster.seeds=127.0.0.1:{first['peer']}", name="b")
        other = ("--server", f"127.0.0.1:{first['grpc']}")
        eventually("the nodes are linked", lambda: len(self.belfry("cluster", "--json").stdout.splitlines()) == 2)
        subscriber = self.start_sub("town", "--count", "1", "--json")
        self.ok("wait", "--subscribers", "town=1", *other)
        self.ok("pub", "town", "far", *other)
        events = map(json.loads, subscriber.communicate(timeout=PATIENCE)[0].splitlines())
        self.assertEqual([each["payload"] for each in events if each["type"] == "message"], ["far"])
        self.assertIn(b"give that socket to --server", self.belfry("node", "drain", "b", *other).stderr)
        self.assertNotIn(b"not responding", self.belfry("node", "show", "b", *other).stdout)

    def test_a_backup_names_the_node_that_it_cannot_address(self):
        config = self.stage.folder / "topics.toml"
        config.write_text('[[topics]]\nmatch = "log.>"\nreplay = "disk"\nreplicas = 1\n')

        def start(name, *sets):
            sets = (f"node.id={name}", f"node.data_dir={self.stage.folder}/{name}", "cluster.nodes=a,b",
                    "store.ballast=0B", "listen.redis=", *sets)
            return self.stage.start(name, "belfryd", "--config", config, *self.settings(*sets))[1]
        first = start("a", "listen.grpc=127.0.0.1:0")
        start("b", f"cluster.seeds=127.0.0.1:{first['peer']}")
        for number in range(8):
            eventually("it takes messages", lambda number=number: self.belfry(
                "pub", f"log.{number}", "x", "--ack", "stored").returncode == 0)
        tcp = f"127.0.0.1:{first['grpc']}"
        self.assertIn(b"node b does not advertise a client address",
                      self.belfry("backup", str(self.stage.folder / "none"), "--server", tcp).stderr)
        self.ok("backup", str(self.stage.folder / "whole"), "--server", f"{tcp},unix:{self.grpc}")


if __name__ == "__main__":
    unittest.main()
