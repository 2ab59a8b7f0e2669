#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""TLS as people run it: certificates for host names, certificates that expire, belfrys://, and no files at all."""
import hashlib
import os
import signal
import ssl
import subprocess
import unittest
import urllib.request
from unittest import mock

from command_case import CommandCase
from processes import BIN, PATIENCE, eventually

KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"


class Certificates(CommandCase):
    def setUp(self):
        super().setUp()
        self.openssl(f"req -x509 {KEY} -days 3650 -subj /CN=ca -keyout ca.key -out ca.pem")
        self.environment["BELFRY_TLS_CA"] = str(self.stage.folder / "ca.pem")

    def openssl(self, words):
        subprocess.run(["openssl", *words.split()], cwd=self.stage.folder, check=True, capture_output=True)

    def issue(self, name, names="IP:127.0.0.1", days=365):
        """The settings that serve it."""
        (self.stage.folder / "names").write_text(f"subjectAltName={names}\n")
        self.openssl(f"req {KEY} -subj /CN={name} -keyout {name}.key -out {name}.csr")
        self.openssl(f"x509 -req -in {name}.csr -CA ca.pem -CAkey ca.key -days {days} -extfile names -out {name}.pem")
        return f"security.tls.cert={name}.pem", f"security.tls.key={name}.key"

    @staticmethod
    def words(*sets):
        every = (*(f"listen.{key}=127.0.0.1:0" for key in ("grpc", "peer", "http")), "session.drain_window=0s", *sets)
        return [word for each in every for word in ("--set", each)]

    def start(self, name, *sets):
        return self.stage.start(name, "belfryd", *self.words(f"node.id={name}", *sets))

    def warnings_of_check(self, *sets):
        return subprocess.run([BIN / "belfryd", "--check-config", *self.words(*sets)], cwd=self.stage.folder, text=True,
                              capture_output=True, timeout=PATIENCE, check=True).stderr

    def await_link(self):
        eventually("they are linked", lambda: b'"up"' in self.belfry("cluster", "--json").stdout)

    def two_nodes(self, first, second, host):
        _, ports = self.start("a", *first)
        _, other = self.start("b", f"cluster.seeds=127.0.0.1:{ports['peer']}", *second)
        self.environment["BELFRY_SERVER"] = f"{host}:{ports['grpc']}"
        self.await_link()
        other_server = f"localhost:{other['grpc']}"
        self.await_ready(other_server)
        return other_server

    def test_renewed_files_take_effect_by_themselves_and_other_settings_do_not(self):
        folder = self.stage.folder

        def project(version, days):
            """As Kubernetes updates a Secret."""
            self.issue("tls", days=days)
            (folder / version).mkdir()
            for name in ("tls.pem", "tls.key"):
                (folder / name).rename(folder / version / name)
            (folder / "next").symlink_to(version)
            (folder / "next").rename(folder / "current")
        project("first", days=3)
        (folder / "belfry.toml").write_text('[log]\nlevel = "info"\n')
        sets = [f"security.{table}.{key}=current/tls.{ending}" for table in ("tls", "peer_tls")
                for key, ending in (("cert", "pem"), ("key", "key"))]
        _, ports = self.stage.start("a", "belfryd", "--config", "belfry.toml", *self.words(
            *sets, "security.peer_tls.ca=ca.pem", *(f"listen.{key}=127.0.0.1:0" for key in ("redis", "web"))))
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{ports['grpc']}"
        self.assertEqual(len(self.json_of("status")["warnings"]), 2)
        (folder / "belfry.toml").write_text("half an edit")
        project("second", days=365)
        eventually("nothing expires soon", lambda: not self.json_of("status")["warnings"])
        for listener in ("redis", "web"):
            served = ssl.get_server_certificate(("127.0.0.1", ports[listener]))
            self.assertEqual(served, (folder / "second/tls.pem").read_text(), listener)

    def test_a_node_with_only_its_own_name_advertises_it(self):
        second = self.two_nodes(self.issue("a"), self.issue("b", "DNS:localhost"), "127.0.0.1")
        self.ok("node", "drain", "b")
        self.ok("node", "undrain", "b")
        subscriber = self.start_sub("news", "--count", "2")
        self.ok("wait", "--subscribers", "news=1", "--server", second)
        self.ok("pub", "news", "before", "--server", second)
        self.assertIn(b"before", subscriber.stdout.readline())
        eventually("a has a node to send it to", lambda: self.belfry("node", "drain", "a").returncode == 0)
        eventually("the subscriber has moved", lambda: self.belfry(
            "pub", "news", "after", "--server", second) and subscriber.poll() is not None)
        self.assertIn(b"after", subscriber.stdout.read())

    def test_the_command_accepts_a_shared_name_at_every_node(self):
        shared = self.issue("shared", "DNS:localhost,DNS:*.belfry.invalid")
        self.two_nodes(shared, shared, "localhost")
        self.assertIn('"client_address":"127.0.0.1:', self.ok("node", "show", "b", "--json"))
        self.ok("node", "drain", "b")

    def test_the_end_of_a_certificate_shows_everywhere_until_it_is_replaced(self):
        self.assertEqual(self.warnings_of_check(*self.issue("a", days=22)), "")
        self.assertEqual(self.warnings_of_check(*self.issue("a", days=1)), "", "a program renews it")
        self.assertIn("security.tls.cert expired at", self.warnings_of_check(*self.issue("a", days=0)))
        sets = self.issue("a", days=20)
        self.assertIn("security.tls.cert expires at", self.warnings_of_check(*sets))
        node, ports = self.start("a", *sets)
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{ports['grpc']}"

        def page(path):
            with urllib.request.urlopen(f"http://127.0.0.1:{ports['http']}/{path}", timeout=PATIENCE) as answer:
                return answer.read().decode()
        for text in self.ok("status"), page("readyz"), (self.stage.folder / "a.log").read_text():
            self.assertIn("security.tls.cert expires at", text)
        self.assertIn('belfry_tls_certificate_expiring{setting="security.tls.cert"} 1', page("metrics"))
        self.issue("a")
        self.assertIn("expires at", self.ok("status"), "the node still has the old one")
        node.send_signal(signal.SIGHUP)
        eventually("the new one counts", lambda: "expires at" not in self.ok("status"))
        self.issue("a", days=0)
        self.assertIn("expired at", self.warnings_of_check(*sets))
        node.send_signal(signal.SIGHUP)
        log = self.stage.folder / "a.log"
        eventually("it is refused", lambda: "a new certificate has expired" in log.read_text())
        self.ok("status")

    def test_a_peer_certificate_of_another_authority_is_named(self):
        self.issue("a")
        self.openssl(f"req -x509 {KEY} -days 3650 -subj /CN=other -keyout other.key -out other.pem")
        sets = ("security.peer_tls.cert=a.pem", "security.peer_tls.key=a.key")
        self.assertNotIn("not signed", self.warnings_of_check(*sets, "security.peer_tls.ca=ca.pem"))
        self.assertIn("not signed", self.warnings_of_check(*sets, "security.peer_tls.ca=other.pem"))

    def test_a_newer_authority_does_not_hide_that_the_signer_expires(self):
        folder = self.stage.folder
        newer = (folder / "ca.pem").read_text()
        self.openssl(f"req -x509 {KEY} -days 5 -subj /CN=older -keyout ca.key -out ca.pem")
        self.issue("a")
        (folder / "both.pem").write_text(newer + (folder / "ca.pem").read_text())
        self.assertIn("security.peer_tls.ca expires at", self.warnings_of_check(
            "security.peer_tls.cert=a.pem", "security.peer_tls.key=a.key", "security.peer_tls.ca=both.pem"))

    def test_a_proxied_listener_without_users_is_named(self):
        self.assertIn("without [[users]]", self.warnings_of_check("listen.web=127.0.0.1:0", "web.behind_proxy=true"))

    def test_a_secret_in_place_of_its_file_is_not_printed(self):
        cert, _ = self.issue("a")
        pem = (self.stage.folder / "a.key").read_text()
        body = "".join(pem.splitlines()[1:-1])
        for secret, words in (
                (body, ["belfryd", "--check-config", "--set", cert, "--set", f"security.tls.key={body}"]),
                ("s3cret", ["belfryd", "--check-config", "--set", "security.metrics_token_file=s3cret"]),
                ("s3cret", ["belfryd", "--set", "redis.upstream", "redis://:s3cret@127.0.0.1:1"]),
                (body[:40], ["belfry", "status", "--tls-ca", "ca.pem", "--tls-cert", "a.pem", f"--tls-key={pem}"]),
                ("s3cret", ["belfry", "status", "--token-file", "eyJhbGc.eyJzdWI.s3cretsignature"]),
                ("s3cret", ["belfry", "status", "--user", "ann", "--password-file", "s3cret"]),
                ("s3cret", ["belfry", "status", "--password=s3cret"]),
                ("s3cret", ["belfry", "status", "--user", "ann:s3cret"])):
            server = ["--server", f"127.0.0.1:{self.stage.hold_port()}"] if words[0] == "belfry" else []
            done = subprocess.run([BIN / words[0], *words[1:], *server], cwd=self.stage.folder, text=True,
                                  capture_output=True, timeout=PATIENCE, check=False)
            self.assertNotEqual(done.returncode, 0, words)
            self.assertNotIn(secret, done.stdout + done.stderr)

    def test_variables_alone_secure_a_cluster_and_a_url_asks_for_tls(self):
        self.issue("node")
        pem = {name: (self.stage.folder / name).read_text() for name in ("ca.pem", "node.pem", "node.key")}
        variables = {
            "BELFRYD_SECURITY__TLS__CERT": pem["node.pem"], "BELFRYD_SECURITY__TLS__KEY": "env:KEY",
            "KEY": pem["node.key"].replace("\n", "\\n"), "BELFRYD_SECURITY__PEER_TLS__CA": pem["ca.pem"],
            "BELFRYD_SECURITY__PEER_TLS__CERT": pem["node.pem"], "BELFRYD_SECURITY__PEER_TLS__KEY": pem["node.key"],
            "BELFRYD_SECURITY__PASSWORD_FILE": "env:PASSWORDS",
            "PASSWORDS": f"ops:{hashlib.sha256(b'secret').hexdigest()}",
            "BELFRYD_USERS__0__NAME": "ops", "BELFRYD_USERS__0__OPERATE": ">"}
        with mock.patch.dict(os.environ, variables):
            _, ports = self.start("a")
            self.start("b", f"cluster.seeds=127.0.0.1:{ports['peer']}")
        self.environment["SSL_CERT_FILE"] = self.environment.pop("BELFRY_TLS_CA")
        self.environment["BELFRY_URL"] = f"belfrys://ops:secret@127.0.0.1:{ports['grpc']}"
        self.await_link()
        self.assertNotIn("BEGIN", (self.stage.folder / "a.log").read_text())
        self.assertEqual(self.json_of("status")["warnings"], [])
        self.assertNotEqual(self.belfry("status", "--server", f"belfrys://127.0.0.1:{ports['grpc']}").returncode, 0)


if __name__ == "__main__":
    unittest.main()
