#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""docs/operate/proxies.md: a session survives behind each proxy that the page configures, and the broker warns about a
proxy that cuts sessions repeatedly."""
import json
import pathlib
import re
import socket
import subprocess
import sys
import unittest

from pages import blocks
from processes import BIN, PATIENCE, ROOT, Stage, eventually
from shared_connection import SharedConnectionChecks

sys.path.insert(0, str(ROOT / "tests/systems"))
import conda_forge  # noqa: E402

PAGE = "docs/operate/proxies.md"
LINE = "x" * 60_000


class ProxyCase(unittest.TestCase):
    SETTING = "session.heartbeat=100ms"

    def setUp(self):
        self.stage = self.enterContext(Stage())
        self.folder = self.stage.folder
        self.port = self.stage.hold_port()
        _, ports = self.stage.start("a", "belfryd", "--set", "listen.grpc=127.0.0.1:0", "--set", "listen.http=",
                                    "--set", "listen.peer=", "--set", "listen.redis=127.0.0.1:0",
                                    "--set", self.SETTING)
        self.server, self.redis = f"127.0.0.1:{ports['grpc']}", f"127.0.0.1:{ports['redis']}"

    def here(self, text):
        """On this machine, and with shorter timeouts, which a heartbeat has to beat."""
        for theirs, ours in ((r"127\.0\.0\.1:7450", self.server), (r"127\.0\.0\.1:6379", self.redis),
                             (r"(?<!\d):(7460|6380)", f"127.0.0.1:{self.port}"),
                             (r"listen 7460", f"listen 127.0.0.1:{self.port}"), (r"\b60s", "1s")):
            text = re.sub(theirs, ours, text)
        return text

    def start(self, *words):
        with open(self.folder / "proxy.log", "wb") as log:
            proxy = subprocess.Popen([str(word) for word in words], cwd=self.folder, stdin=subprocess.DEVNULL,
                                     stdout=log, stderr=log)
        self.stage.programs.append(proxy)

        def listens():
            self.assertIsNone(proxy.poll(), (self.folder / "proxy.log").read_text())
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", self.port)) == 0
        eventually("the proxy listens", listens)

    def start_nginx(self, server):
        self.folder.chmod(0o755)  # its worker is another user
        (self.folder / "nginx.conf").write_text(
            "daemon off; pid nginx.pid; error_log stderr; events {}\n"
            "http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;\n"
            f"uwsgi_temp_path uwsgi; scgi_temp_path scgi;\n{server} }}\n")
        self.start("nginx", "-p", self.folder, "-e", "stderr", "-c", self.folder / "nginx.conf")

    def start_haproxy(self, text):
        config = self.folder / "haproxy.cfg"
        config.write_text(text)
        self.start("haproxy", "-f", config)

    def start_traefik(self):
        traefik = conda_forge.program("traefik")
        if not traefik:
            self.skipTest("neither traefik nor micromamba is on the PATH")
        static, dynamic = map(self.here, blocks(PAGE, "yaml"))
        (self.folder / "dynamic.yml").write_text(dynamic)
        (self.folder / "traefik.yml").write_text(
            f"{static}providers: {{file: {{filename: dynamic.yml}}}}\n"
            "global: {checkNewVersion: false, sendAnonymousUsage: false}\n")
        self.start(traefik, "--configFile=traefik.yml")
        eventually("it has its routes", lambda: subprocess.run(
            [BIN / "belfry", "--server", f"127.0.0.1:{self.port}", "status"], capture_output=True,
            check=False).returncode == 0)


class Proxies(ProxyCase):
    def belfry(self, *words, **options):
        return subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{self.port}", *words], text=True, check=True,
                              capture_output=True, timeout=PATIENCE, **options).stdout

    def sessions(self):
        said = subprocess.run([BIN / "belfry", "--server", self.server, "sessions", "--json"], text=True, check=True,
                              capture_output=True, timeout=PATIENCE).stdout
        return [json.loads(line) for line in said.splitlines()]

    def resumed(self):
        said = subprocess.run([BIN / "belfry", "--server", self.server, "status"], text=True, check=True,
                              capture_output=True, timeout=PATIENCE).stdout
        return int(re.search(r"(\d+) resumed after a disconnect", said).group(1))

    def check_sessions(self):
        """One that is idle for longer than each timeout, and one that sends several MiB."""
        subscriber = self.stage.run("belfry", "--server", f"127.0.0.1:{self.port}", "sub", "town", "--count", "50",
                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        eventually("it is idle for long", lambda: any(each["age_ms"] > 3_000 for each in self.sessions()))
        self.belfry("pub", "town", "--lines", input=f"{LINE}\n" * 50)
        self.assertEqual(subscriber.communicate(timeout=PATIENCE)[0].count(LINE), 50)
        self.assertEqual(self.resumed(), 0, "no connection broke")

    def test_nginx(self):
        (server,) = blocks(PAGE, "nginx")
        self.start_nginx(self.here(server))
        self.check_sessions()

    def test_haproxy(self):
        self.start_haproxy(self.here(blocks(PAGE, "haproxy")[0]))
        self.check_sessions()

    def test_traefik(self):
        self.start_traefik()
        self.check_sessions()

    def test_silent_redis_subscribers(self):
        defaults, redis = map(self.here, blocks(PAGE, "haproxy"))
        self.start_haproxy(defaults.partition("frontend")[0] + redis)
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE) as client:
            client.sendall(b"SUBSCRIBE town\r\n")
            self.assertIn(b"town", client.recv(100))
            eventually("it is silent for long", lambda: any(each["age_ms"] > 3_000 for each in self.sessions()))
            self.belfry_direct("pub", "town", "hi")
            self.assertIn(b"hi", client.recv(100))

    def belfry_direct(self, *words):
        subprocess.run([BIN / "belfry", "--server", self.server, *words], check=True, timeout=PATIENCE,
                       capture_output=True)

    def test_the_log_names_a_proxy_that_ends_sessions(self):
        (server,) = blocks(PAGE, "nginx")
        self.start_nginx(self.here(re.sub("client_max_body_size.*", "", server)))
        self.belfry("pub", "town", "--lines", input=f"{LINE}\n" * 100)
        log = pathlib.Path(self.folder) / "a.log"
        eventually("the log names it",
                   lambda: re.search(r'docs/operate/proxies\.md.* after="1 MiB" times=\d', log.read_text()))


class SharedConnection(SharedConnectionChecks, ProxyCase):
    SETTING = "io.threads=4"

    def test_sessions_resume_on_the_connection_of_traefik(self):
        self.start_traefik()
        self.check_sessions_resume()

    def test_a_stream_outlives_what_other_clients_of_traefik_cancel(self):
        self.start_traefik()
        self.check_cancelled_calls()


if __name__ == "__main__":
    unittest.main(verbosity=2)
