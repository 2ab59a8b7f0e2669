#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""docs/operate/tls.md as a reader follows it: its commands make the certificates, its configuration uses them."""
import os
import re
import subprocess
import unittest

from processes import BIN, PATIENCE, ROOT, Stage, eventually

PAGE = (ROOT / "docs/operate/tls.md").read_text()


def blocks(language, folder):
    """What stands between ``` and ```, on this machine."""
    found = re.findall(r"^```(\w*)\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)
    return [text.replace("10.0.0.1", "127.0.0.1").replace("/etc/belfry", str(folder)) for name, text in found if
            name == language]


class TlsPage(unittest.TestCase):
    def setUp(self):
        self.stage = Stage()
        self.addCleanup(self.stage.__exit__)
        self.folder = self.stage.folder
        clients, peers, _, self.use, *rest = blocks("", self.folder)
        self.assertEqual(rest, [])
        done = subprocess.run(["bash", "-e"], input=clients + peers, text=True, cwd=self.folder, capture_output=True,
                              timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        (self.folder / "metrics-token").write_text("secret\n")

    def belfry(self, port):
        """The page's own last command."""
        done = subprocess.run(["bash", "-e"], input=self.use.replace("node-a:7450", f"127.0.0.1:{port}"), text=True,
                              cwd=self.folder, capture_output=True, timeout=PATIENCE, check=False,
                              env={**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}"})
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_its_configuration_is_good_for_other_machines(self):
        config = self.folder / "belfry.toml"
        config.write_text(blocks("toml", self.folder)[0])
        checked = subprocess.run([BIN / "belfryd", "--config", config, "--check-config"], capture_output=True,
                                 text=True, timeout=PATIENCE, check=False)
        self.assertEqual((checked.returncode, checked.stderr), (0, ""))
        _, ports = self.stage.start("a", "belfryd", "--config", config, "--set", "listen.grpc=127.0.0.1:0", "--set",
                                    "listen.metrics=127.0.0.1:0", "--set", "listen.http=", "--set", "listen.peer=")
        self.assertIn("ready", self.belfry(ports["grpc"]))

    def test_nodes_find_each_other_with_the_other_authority(self):
        def start(name, *seeds):
            words = ["listen.grpc=127.0.0.1:0", "listen.peer=127.0.0.1:0", "listen.http=", f"node.id={name}",
                     f"security.tls.cert={self.folder}/node-a.pem", f"security.tls.key={self.folder}/node-a.key",
                     f"security.tls.client_ca={self.folder}/clients.pem",
                     f"security.peer_tls.cert={self.folder}/peer-a.pem",
                     f"security.peer_tls.key={self.folder}/peer-a.key",
                     f"security.peer_tls.ca={self.folder}/peers.pem", *seeds]
            return self.stage.start(name, "belfryd", *[part for word in words for part in ("--set", word)])[1]
        first = start("a")
        start("b", f'cluster.seeds=["127.0.0.1:{first["peer"]}"]')
        eventually("both are up", lambda: "2 of 2 nodes up" in self.belfry(first["grpc"]))


if __name__ == "__main__":
    unittest.main()
