#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`belfryd --check-config` finds what a start refuses: in the configuration, and in the files, folders and addresses
that it names."""
import os
import resource
import shutil
import subprocess
import tempfile
import unittest
import unittest.mock
from pathlib import Path

from processes import BIN, HAS_UBSAN, PATIENCE, Stage

HASH = "31e06f7d89feb99a0e6c0affe198748c3bb5bef5e3cc92d95cb9e996197d3fc3"
ISSUER = '[[issuers]]\nissuer = "https://login.example"\naudience = "belfry"\nkeys = "{}"\n'
TLS = '[security.tls]\ncert = "{}"\nkey = "{}"\n'
UPSTREAM = '[listen]\nredis = "127.0.0.1:0"\n[redis]\nupstream = "127.0.0.1:6379"\n'
KEPT = '[[topics]]\nmatch = "a"\nreplay = "disk"\n'
# A user without other processes, because a limit on threads counts them all.
USER = 2_000_000 + os.getpid()

# What is wrong, and what the message has to name. Files: a private key, its certificate, another key, and nonsense.
REFUSED = {
    "a key file that is missing": (ISSUER.format("none.json"), "none.json"),
    "a key file that is none": (ISSUER.format("nonsense"), "JSON Web Key Set"),
    "a private key for a public one": (ISSUER.format("one.key"), "openssl pkey -pubout"),
    "keys over http": (ISSUER.format("http://login.example/keys"), "issuers.keys"),
    "a password file that is missing": ('[security]\npassword_file = "none"\n', "security.password_file"),
    "a password in plain text": ('[security]\npassword_file = "plain"\n', "openssl passwd -6"),
    "a certificate that is missing": (TLS.format("none.pem", "one.key"), "security.tls.cert"),
    "a certificate that is none": (TLS.format("nonsense", "one.key"), "security.tls.cert"),
    "the key of another certificate": (TLS.format("one.pem", "other.key"), "is not the key of the certificate"),
    "an authority that is none": (TLS.format("one.pem", "one.key") + 'client_ca = "nonsense"\n', "client_ca"),
    "a certificate between nodes": (
        '[security.peer_tls]\ncert = "one.pem"\nkey = "other.key"\nca = "one.pem"\n', "security.peer_tls.key"),
    "an authority of the upstream": (UPSTREAM + 'upstream_ca = "nonsense"\n', "redis.upstream_ca"),
    "a password for the upstream": (UPSTREAM + 'upstream_password_file = "empty"\n', "redis.upstream_password_file"),
    "a password of Redis clients": (
        '[listen]\nredis = "127.0.0.1:0"\n[security]\nredis_password_file = "plain"\n', "security.redis_password_file"),
    "a token for Prometheus": (
        '[listen]\nmetrics = "127.0.0.1:0"\n[security]\nmetrics_token_file = "none"\n', "security.metrics_token_file"),
    "a file for a folder": ('[node]\ndata_dir = "nonsense"\n' + KEPT, "nonsense"),
    "a file for the folder of live topics": ('[node]\ndata_dir = "nonsense"\n', "nonsense"),
    "a folder that cannot be made": ('[node]\ndata_dir = "nonsense/data"\n' + KEPT, "nonsense"),
    "an address of another machine": (
        '[listen]\nredis = "192.0.2.1:6379"\n[security]\ninsecure = true\n', "cannot listen on 192.0.2.1"),
    "one port for two listeners": (
        '[listen]\nredis = "127.0.0.1:7453"\nmetrics = "127.0.0.1:7453"\n', "cannot have the same port"),
}


def may_become(user):
    """In a rootless container, even root has only a few users."""
    try:
        return subprocess.run(["/bin/true"], user=user, check=False).returncode == 0
    except OSError:
        return False


class CheckConfig(unittest.TestCase):
    def setUp(self):
        self.stage = self.enterContext(Stage())
        self.folder = self.stage.folder
        for name in ("one", "other"):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                            "-subj", "/CN=a", "-keyout", f"{name}.key", "-out", f"{name}.pem"], cwd=self.folder,
                           capture_output=True, check=True)
        for name, text in (("nonsense", "nonsense\n"), ("plain", "chat:secret\n"), ("empty", "\n"),
                           ("passwords", f"chat:{HASH}\n")):
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o600)

    def belfryd(self, text, *words):
        """The exit status, and what it says on stderr."""
        (self.folder / "belfry.toml").write_text(text)
        done = subprocess.run([BIN / "belfryd", "--config", "belfry.toml", "--set", "listen.grpc=127.0.0.1:0",
                               "--set", "listen.http=", *words], cwd=self.folder, capture_output=True, text=True,
                              timeout=PATIENCE, check=False)
        return done.returncode, done.stderr

    def test_what_a_start_refuses_is_refused(self):
        for number, (what, (text, named)) in enumerate(REFUSED.items()):
            with self.subTest(what):
                status, said = self.belfryd(text, "--check-config")
                self.assertEqual(status, 1, said)
                self.assertIn(named, said)
                # The third start that fails with one runtime directory goes on without its store.
                status, said = self.belfryd(text, "--set", f"node.runtime_dir={self.folder}/run{number}")
                self.assertEqual(status, 1, said)
                self.assertIn(named, said)

    def test_damaged_topic_settings_are_found(self):
        (self.folder / "topic-settings").write_text("nonsense\n")
        status, said = self.belfryd('[node]\ndata_dir = "."\n', "--check-config")
        self.assertNotEqual(status, 0)
        self.assertIn("topic-settings is damaged", said)

    def test_directories_that_no_setting_names_are_checked(self):
        with unittest.mock.patch.dict(os.environ, RUNTIME_DIRECTORY=str(self.folder / "nonsense")):
            self.assertIn("nonsense is not a directory", self.belfryd(KEPT, "--check-config")[1])
        (self.folder / "store").write_text("")
        self.assertIn("store is not a directory", self.belfryd('[node]\ndata_dir = "."\n', "--check-config")[1])

    @unittest.skipUnless(may_become(USER), "it changes the user")
    def test_directories_that_the_user_cannot_use_are_found(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)
        belfryd = shutil.copy(BIN / "belfryd", self.folder)
        for name, mode in (("shared", 0o1777), ("closed", 0o755), ("unreadable", 0o733), ("locked", 0o777),
                           ("locked/store", 0o777), ("own", 0o700)):
            (self.folder / name).mkdir()
            (self.folder / name).chmod(mode)
        os.chown(self.folder / "own", USER, -1)
        (self.folder / "locked/store/lock").touch(0o600)
        (self.folder / "own/dangling").symlink_to("missing")
        (self.folder / "link").symlink_to("own")

        def check(text, *sets):
            (self.folder / "belfry.toml").write_text(text)
            words = [word for each in ("node.data_dir=own/data", "node.runtime_dir=own/run", *sets)
                     for word in ("--set", each)]
            return subprocess.run([belfryd, "--config", "belfry.toml", "--check-config", *words], cwd=self.folder,
                                  user=USER, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(check(KEPT).returncode, 0)
        in_memory = '[cluster]\nseeds = ["127.0.0.1:7451"]\n' + KEPT.replace("disk", "memory")
        for text, setting, why in ((KEPT, "node.runtime_dir=shared", "not a directory owned by this user"),
                                   (KEPT, "node.runtime_dir=link", "not a directory owned by this user"),
                                   (KEPT, "node.data_dir=own/dangling", "is not a directory"),
                                   (KEPT, "node.data_dir=locked", "lock cannot be written to"),
                                   (KEPT, "node.data_dir=unreadable/data", "cannot be read"),
                                   (KEPT, f"listen.grpc=unix:{self.folder}/closed/grpc", "Permission denied"),
                                   (in_memory, "node.data_dir=closed", "cannot be written to")):
            with self.subTest(setting):
                done = check(text, setting)
                self.assertEqual(done.returncode, 1, done)
                self.assertIn(why, done.stderr)

    def test_an_intermediate_certificate_that_rules_out_clients_is_found(self):
        for name, signer, extensions in (("middle", "one", ("basicConstraints=CA:TRUE", "extendedKeyUsage=serverAuth")),
                                         ("leaf", "middle", ("basicConstraints=CA:FALSE",))):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                            "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", "-CA",
                            f"{signer}.pem", "-CAkey", f"{signer}.key",
                            *(word for each in extensions for word in ("-addext", each))],
                           cwd=self.folder, capture_output=True, check=True)
        (self.folder / "chain.pem").write_text("".join((self.folder / f"{name}.pem").read_text()
                                                       for name in ("leaf", "middle")))
        self.assertNotIn("refuse", self.belfryd(TLS.format("chain.pem", "leaf.key"), "--check-config")[1])
        peer_tls = '[security.peer_tls]\ncert = "chain.pem"\nkey = "leaf.key"\nca = "one.pem"\n'
        self.assertIn("intermediate certificates", self.belfryd(peer_tls, "--check-config")[1])

    @unittest.skipUnless(may_become(USER), "it changes the user")
    def test_a_limit_on_threads_is_named(self):
        with tempfile.TemporaryDirectory() as folder:
            os.chmod(folder, 0o777)
            done = subprocess.run(
                [shutil.copy(BIN / "belfryd", folder), "--set", "listen.grpc=127.0.0.1:0", "--set", "listen.http=",
                 "--set", "listen.peer=", "--set", "io.threads=8"], cwd=folder, user=USER, capture_output=True,
                text=True, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NPROC, (6, 6)), timeout=PATIENCE,
                check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("cannot start a thread", done.stderr)

    @unittest.skipIf(HAS_UBSAN, "UBSan needs free descriptors")
    def test_a_limit_on_open_files_never_aborts_the_start(self):
        for limit in range(8, 28):
            done = subprocess.run(
                [BIN / "belfryd", "--set", "listen.grpc=127.0.0.1:0", "--set", "listen.http=127.0.0.1:0",
                 "--set", "listen.peer=127.0.0.1:0", "--set", "io.threads=4", "--ports-file", "missing/ports"],
                cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE, check=False,
                preexec_fn=lambda limit=limit: resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit)))
            self.assertEqual(done.returncode, 1, (limit, done.stderr))

    def test_what_is_good_passes_and_nothing_is_made(self):
        before = {path.name for path in self.folder.iterdir()} | {"belfry.toml"}
        text = "".join([KEPT, TLS.format("one.pem", "one.key"), 'client_ca = "one.pem"\n',
                        '[security]\npassword_file = "passwords"\n[[users]]\nname = "chat"\n',
                        ISSUER.format("https://login.example/keys")])
        self.assertEqual(self.belfryd(text, "--check-config"), (0, ""))
        self.assertEqual({path.name for path in self.folder.iterdir()}, before)

    def test_an_option_with_an_empty_value_does_not_take_the_next_one(self):
        done = subprocess.run([BIN / "belfryd", "--ports-file=", "--print-config", "--check-config"],
                              capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual((done.returncode, done.stdout), (2, b""))

    def test_a_running_broker_is_no_obstacle(self):
        address = f"listen.grpc=127.0.0.1:{self.stage.hold_port()}"
        self.stage.start("a", "belfryd", "--set", address, "--set", "listen.http=")
        self.assertEqual(self.belfryd("# as it is\n", "--check-config", "--set", address), (0, ""))


if __name__ == "__main__":
    unittest.main(verbosity=2)
