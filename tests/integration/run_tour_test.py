#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""tools/run_tour.py: its output fits one screen, it reports failures, and it shows what people type."""
import http.server
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest
import urllib.request
from unittest.mock import ANY

from processes import BIN, PATIENCE, ROOT, Stage

sys.path.insert(0, str(ROOT / "tools"))
import run_tour  # noqa: E402

NODE_ROW = r"^([ABC]) +127\.0\.0\.1:\d+ +http://\S+ +(http://\S+)$"


class Node(http.server.BaseHTTPRequestHandler):
    """Answers each publish, and each stream, with the next of the server's (status, text)."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()

    def do_GET(self):
        status, text = self.server.answers.pop(0)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


class Trouble(unittest.TestCase):
    def serve(self, *answers):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node)
        server.answers = list(answers)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        self.addCleanup(server.server_close)
        self.addCleanup(thread.join)
        self.addCleanup(server.shutdown)
        return server.server_port

    def test_what_a_node_cannot_publish_now_is_sent_again(self):
        port = self.serve((503, b"OWNER_AWAY: wait"), (200, b"{}"))
        began = time.monotonic()
        self.assertTrue(began <= run_tour.publish(port, "x", 0) <= time.monotonic())

    def test_after_a_change_of_leader_a_line_is_sent_again_only_if_the_log_lacks_it(self):
        lost, refused = (500, b"OWNER_LOST: unknown"), (400, b"sent again")
        for offset in 0, 1, 2:
            before = b"{}\n" * offset
            run_tour.publish(self.serve(lost, (503, b"OWNER_AWAY"), (200, before + b"{}\n"), refused), "x", offset)
            with self.assertRaisesRegex(run_tour.Trouble, "sent again"):
                run_tour.publish(self.serve(lost, (200, before), refused), "x", offset)

    def test_a_refusal_is_reported(self):
        with self.assertRaisesRegex(run_tour.Trouble, "answered 400: NO_REPLAY: none$"):
            run_tour.publish(self.serve((400, b"NO_REPLAY: none\n")), "x", 0)

    def test_a_browser_that_gets_something_else_is_reported(self):
        browser = run_tour.Browser("A", [self.serve((200, b"event: subscribed\ndata: {}\n\ndata: x\n\ndata: x\n\n"))])
        browser.await_line("x")
        with self.assertRaisesRegex(run_tour.Trouble, 'browser A received "x" instead of "y"'):
            browser.await_line("y")


class Output(unittest.TestCase):
    def run_once(self, *words):
        return subprocess.run([ROOT / "tools/run_tour.py", "--bin", BIN, "--once", *words], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False, timeout=4 * PATIENCE)

    def test_the_addresses_the_chat_the_kill_and_the_result_fit_one_screen(self):
        done = self.run_once()
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        lines = done.stdout.splitlines()
        # Without --once, two more lines and the cursor follow.
        self.assertLessEqual(len(lines) + 3, 24)
        self.assertLessEqual(max(map(len, lines)), 80)
        self.assertEqual(re.findall(NODE_ROW, done.stdout, re.MULTILINE), [(name, ANY) for name in "ABC"])
        self.assertEqual(re.findall(r"^\w+ -> \w+ +[\d.]+ ms  (.*)", done.stdout, re.MULTILINE), list(run_tour.LINES))
        self.assertRegex(done.stdout, r"\n\*\*\* Killed node [ABC].*\n.* Is everyone still here\?\n")
        self.assertIn("\n12 published, 12 delivered, 0 lost", done.stdout)

    def test_an_input_without_lines_is_refused(self):
        for path, reason in ("/dev/null", "the input is empty"), (ROOT / "no-such-file", "cannot read"):
            done = self.run_once("--input", path)
            shutil.rmtree(done.stderr.split("logs: ")[1].strip())
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stderr)


class Interactive(unittest.TestCase):
    def test_what_people_write_is_shown(self):
        stage = Stage()
        self.addCleanup(stage.__exit__)
        (stage.folder / "lines").write_text("one\n\ntwo\n")
        tour = subprocess.Popen([ROOT / "tools/run_tour.py", "--bin", BIN, "--input", stage.folder / "lines"],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        self.addCleanup(tour.stdout.close)
        self.addCleanup(tour.wait)
        self.addCleanup(tour.terminate)
        lines, page = iter(tour.stdout.readline, ""), ""
        for line in lines:
            if row := re.match(NODE_ROW, line):
                page = row[2]
            if line.startswith("Open"):
                break
        with urllib.request.urlopen(page, timeout=PATIENCE) as answer:
            self.assertIn(b"/subscribe?", answer.read())
            _, *nodes = answer.url.split("&node=")
        self.assertEqual(len(nodes), 3)
        for node in nodes:
            try:
                urllib.request.urlopen(f"http://{node}/publish?topic=rooms.tour", b"three", PATIENCE).close()
                break
            except OSError:  # the one that was killed
                pass
        self.assertRegex(next(lines), r"^on all nodes within [\d.]+ ms  three$")
        tour.send_signal(signal.SIGINT)
        self.assertEqual(tour.wait(PATIENCE), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
