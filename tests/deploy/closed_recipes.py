# SPDX-License-Identifier: Apache-2.0
"""What the tests of the Kubernetes manifest and of fly.toml share: deploy/create-secrets.sh with stand-ins for kubectl
and fly, and the checks that a cluster is closed."""
import base64
import os
import pathlib
import re
import shutil
import subprocess
import sys

import yaml

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
import processes  # noqa: E402

# Each program records its arguments. The stand-ins keep what they are given in a file per namespace or app.
PROGRAMS = {
    "openssl": f'exec {shutil.which("openssl")} "$@"',
    "kubectl": r'''case "$*" in
  "get secret belfry-peer-tls --namespace $5 --ignore-not-found --output jsonpath="*)
    [ ! -e "$PLATFORM/$5" ] ||
      sed -n '/name: belfry-peer-tls/,/^---/ s/^  ca.crt: "\(.*\)"/belfry-peer-tls:\1/p' "$PLATFORM/$5" ;;
  "apply --namespace $3 --server-side --force-conflicts --filename -") cat >"$PLATFORM/$3" ;;
  *) exit 64 ;;
esac''',
    "fly": r'''case "$*" in
  "secrets list --app $4") [ ! -e "$PLATFORM/$4" ] || grep -o '^[A-Z]*_[A-Z0-9_]*' "$PLATFORM/$4" ;;
  "secrets import --app $4 --stage") cat >"$PLATFORM/$4" ;;
  "secrets unset $3 --app $5 --stage") sed -i "/^$3=/d" "$PLATFORM/$5" ;;
  *) exit 64 ;;
esac''',
}


class Platform:
    """A Kubernetes cluster or Fly.io, as far as the script sees it."""

    def __init__(self, folder):
        self.folder = folder / "platform"
        self.directory = self.folder / "secrets"
        (self.folder / "bin").mkdir(parents=True)
        for name, text in PROGRAMS.items():
            self.set_program(name, text)

    def set_program(self, name, text):
        program = self.folder / "bin" / name
        program.write_text(f'#!/bin/sh\necho "$*" >>"$PLATFORM/arguments"\n{text}\n')
        program.chmod(0o755)

    def script(self, *words, script=ROOT / "deploy/create-secrets.sh"):
        """Its exit status and output."""
        environment = {"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "PLATFORM": str(self.folder)}
        done = subprocess.run([script, *words], env=environment, cwd=self.folder, umask=0, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=processes.PATIENCE,
                              check=False)
        return done.returncode, done.stdout

    def create_secrets(self, *words):
        status, said = self.script("--dir", self.directory, *words)
        assert status == 0, said
        return said

    def secret(self, name):
        return (self.directory / name).read_text().strip()

    def kubernetes_secrets(self, namespace):
        """The content of each key of each Secret."""
        return {each["metadata"]["name"]: {key: base64.b64decode(value) for key, value in each["data"].items()}
                for each in yaml.safe_load_all((self.folder / namespace).read_text())}

    def fly_secrets(self, app):
        """As `fly secrets import` reads them."""
        text = (self.folder / app).read_text()
        entry = re.compile(r'^(\w+)=(?:"""(.*?)"""|([^\s"#]+))\n', re.MULTILINE | re.DOTALL)
        assert not entry.sub("", text), text
        return {name: quoted or plain for name, quoted, plain in entry.findall(text)}


class Neighbour:
    """A client on the cluster's network. `enter` turns words into a command line that runs there."""

    def __init__(self, test, platform, enter, host):
        self.test = test
        self.platform = platform
        self.enter = enter
        self.host = host
        self.ca = platform.directory / "clients-ca.pem"

    def run(self, *words, **variables):
        done = subprocess.run(self.enter(*words), env={"PATH": os.environ["PATH"], **variables},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=processes.PATIENCE, check=False)
        return done.returncode, done.stdout

    def belfry(self, url, *words):
        return self.run(processes.BIN / "belfry", *words, BELFRY_URL=url, BELFRY_TLS_CA=str(self.ca))

    def https(self, port, path, *words):
        """The response's status."""
        return self.run("curl", "--silent", "--show-error", "--output", "/dev/null", "--write-out", "%{http_code}",
                        "--cacert", self.ca, *words, f"https://{self.host}:{port}{path}")[1]

    def check_refused(self, result, reason):
        self.test.assertNotEqual(result[0], 0, result[1])
        self.test.assertRegex(result[1], reason)

    def check_grpc(self, app_url):
        self.check_refused(self.belfry(f"belfrys://{self.host}", "pub", "log.app", "no"), "UNAUTHENTICATED")
        self.check_refused(self.belfry(f"belfrys://admin:wrong@{self.host}", "status"), "UNAUTHENTICATED")
        self.check_refused(self.run(processes.BIN / "belfry", "status", "--server", f"{self.host}:7450"), "TLS")
        for words in (("pub", "live:a", "hi"), ("pub", "log.app", "hi", "--ack", "stored"), ("fetch", "log.app")):
            status, said = self.belfry(app_url, *words)
            self.test.assertEqual(status, 0, said)
        for words in (("topic", "delete", "log.app", "--yes"), ("topic", "set", "a", "--replay", "disk")):
            self.check_refused(self.belfry(app_url, *words), "administer")

    def check_web(self):
        publish = (7454, "/publish?topic=live", "--data", "hi")
        self.test.assertEqual(self.https(*publish), "401")
        self.test.assertEqual(self.https(7454, "/fetch?topic=log.app"), "401")
        self.test.assertEqual(self.https(*publish, "--user", f"app:{self.platform.secret('app.password')}"), "200")

    def check_metrics(self):
        self.test.assertEqual(self.https(7453, "/metrics"), "401")
        token = self.platform.secret("metrics-token")
        self.test.assertEqual(self.https(7453, "/metrics", "--oauth2-bearer", token), "200")

    def check_other_nodes(self):
        """A backup connects to every node that it learns from the first, and verifies each."""
        url = f"belfrys://admin:{self.platform.secret('admin.password')}@{self.host}"
        status, said = self.belfry(url, "backup", self.platform.folder / "backup")
        self.test.assertEqual(status, 0, said)

    def check_clients(self, app_url):
        self.check_grpc(app_url)
        self.check_web()
        self.check_metrics()
        self.check_other_nodes()

    def check_it_cannot_join(self, stage, seed, any_address, members):
        """Neither without TLS, nor with a certificate of the clients' CA. `members` returns the cluster's nodes."""
        files = self.platform.directory
        cert, key = stage.folder / "own.pem", stage.folder / "own.key"
        status, said = self.run("openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=belfry-peer",
                                "-CA", self.ca, "-CAkey", files / "clients-ca.key", "-keyout", key, "-out", cert)
        self.test.assertEqual(status, 0, said)
        wrong_ca = (f"security.peer_tls.cert={cert}", f"security.peer_tls.key={key}",
                    f"security.peer_tls.ca={files}/peers-ca.pem")
        for name, settings in (("plain", ("security.insecure=true",)), ("wrong-ca", wrong_ca)):
            log = stage.folder / f"{name}.log"
            settings += (f"node.id={name}", f"node.data_dir={name}", f"node.runtime_dir={name}-run", "listen.http=",
                         "listen.grpc=[::1]:0", f"listen.peer={any_address}:7451", f"cluster.seeds={seed}")
            with open(log, "wb") as output:
                node = subprocess.Popen(
                    self.enter(processes.BIN / "belfryd", *(word for each in settings for word in ("--set", each))),
                    cwd=stage.folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            stage.programs.append(node)

            def refused(node=node, log=log):
                self.test.assertIsNone(node.poll(), log.read_text())
                return re.search("serving standalone.*(TLS|certificate)", log.read_text())
            try:
                processes.eventually(f"the cluster refuses the node {name}", refused)
            except AssertionError as error:
                error.add_note(log.read_text())
                raise
            self.test.assertNotIn(name, members())
            stage.end(node)
