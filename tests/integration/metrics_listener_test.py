#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listen.metrics: what Prometheus and probes on other machines get of a node."""
import contextlib
import gzip
import http.client
import signal
import socket
import ssl
import subprocess
import unittest

from processes import PATIENCE, Stage, eventually


class MetricsListener(unittest.TestCase):
    def setUp(self):
        self.stage = Stage()
        self.addCleanup(self.stage.__exit__)
        self.cert, key = self.stage.folder / "cert.pem", self.stage.folder / "key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2",
                        "-keyout", key, "-out", self.cert], check=True, capture_output=True)
        self.token = self.stage.folder / "token"
        self.token.write_text("first\n")
        self.broker, self.ports = self.stage.start(
            "a", "belfryd", *self.settings(grpc="127.0.0.1:0", http="", peer="", metrics="127.0.0.1:0"),
            "--set", f"security.tls.cert={self.cert}", "--set", f"security.tls.key={key}",
            "--set", f"security.metrics_token_file={self.token}")

    @staticmethod
    def settings(**listeners):
        return [word for name, address in listeners.items() for word in ("--set", f"listen.{name}={address}")]

    def get(self, page, token=None):
        context = ssl.create_default_context(cafile=str(self.cert))
        connection = http.client.HTTPSConnection("127.0.0.1", self.ports["metrics"], timeout=PATIENCE, context=context)
        try:
            connection.request("GET", page, headers={"Authorization": f"Bearer {token}"} if token else {})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def log(self):
        return (self.stage.folder / "a.log").read_text()

    def test_prometheus_needs_the_token_and_probes_do_not(self):
        self.assertEqual(self.get("/metrics")[0], 401)
        self.assertEqual(self.get("/metrics", "other")[0], 401)
        self.assertEqual(self.get("/healthz"), (200, "ok\n"))
        self.assertEqual(self.get("/readyz"), (200, "ready\n"))
        self.assertEqual(self.get("/status.json", "first")[0], 404)
        status, page = self.get("/metrics", "first")
        self.assertEqual(status, 200)
        self.assertIn("\nbelfry_daemon_ready 1\n", page)

    def test_metrics_are_compressed_for_a_client_that_accepts_gzip(self):
        ports = self.stage.start("b", "belfryd", *self.settings(grpc="127.0.0.1:0", http="127.0.0.1:0", peer=""))[1]
        context = ssl.create_default_context(cafile=str(self.cert))
        for connection in (http.client.HTTPSConnection("127.0.0.1", self.ports["metrics"], timeout=PATIENCE,
                                                       context=context),
                           http.client.HTTPConnection("127.0.0.1", ports["http"], timeout=PATIENCE)):
            for accepted, encoding in (("gzip", "gzip"), ("deflate, gzip;q=0.5", "gzip"), ("identity", None),
                                       ("gzip;q=0", None)):
                with self.subTest(port=connection.port, accepted=accepted), contextlib.closing(connection):
                    connection.request("GET", "/metrics",
                                       headers={"Authorization": "Bearer first", "Accept-Encoding": accepted})
                    answer = connection.getresponse()
                    body = answer.read()
                    self.assertEqual((answer.status, answer.headers["content-encoding"]), (200, encoding))
                    self.assertIn(b"\nbelfry_daemon_ready ", gzip.decompress(body) if encoding else body)

    def test_a_reload_takes_a_new_token(self):
        self.token.write_text("second\r\n")
        self.broker.send_signal(signal.SIGHUP)
        eventually("the new token holds", lambda: self.get("/metrics", "second")[0] == 200)
        self.assertEqual(self.get("/metrics", "first")[0], 401)

    def test_a_failed_handshake_is_logged(self):
        with socket.create_connection(("127.0.0.1", self.ports["metrics"]), timeout=PATIENCE) as plain:
            plain.sendall(b"GET /metrics HTTP/1.1\r\n\r\n")
            with contextlib.suppress(ConnectionResetError):
                plain.recv(1000)
        eventually("the log says why", lambda: "TLS handshake with a client of listen.metrics failed" in self.log())
        self.assertRegex(self.log(), r'address=127\.0\.0\.1 why="it does not speak TLS"')


if __name__ == "__main__":
    unittest.main()
