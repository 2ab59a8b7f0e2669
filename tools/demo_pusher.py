#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A chat made with Laravel Echo, on Belfry: a cluster of three nodes, and two browsers with WebSockets to two of them.

  tools/demo_pusher.py [--once] [--bin DIR]

What is said in one browser has to appear in both, once and in order. Halfway, the node of the first browser is killed,
and that browser resumes on another node. The demo prints the lines, how long each took from being sent to being seen,
and the addresses to open in a browser; then it continues until Ctrl-C.

--once exits after the lines, with status 0 only if none is missing or repeated. The demo stops only processes that it
started. Programs come from --bin, or $BELFRY_BIN, or build/release/bin. The chat is examples/pusher, and the script of
examples/socketio-chat drives the browsers; ./dev run --pusher installs the packages of both.
"""
import argparse
import pathlib
import re
import secrets
import shutil
import signal
import sys
import time

import socketio_tour
from programs import START_SECONDS, Trouble, answer_of
from socketio_tour import CHROMIUM, TALK_SECONDS
from tour import ROOT, Tour, add_options, conduct

CHAT = ROOT / "examples/pusher"
TWO_PEOPLE = socketio_tour.CHAT / "two_people.mjs"
# The nodes that the load balancer of each person tries, in order.
NODES_OF = {"Ann": "ACB", "Bob": "BCA"}
LINES = (
    "Hello! My socket is on node A. Is anybody else here?",
    "Yes, on node B. I can read you.",
    "And no server of ours holds these sockets?",
    "None. It only signs our subscriptions and posts our lines.",
    "Other letters, too: äöü, привет, 你好, 🔔",
    "Your node has just been killed. Did you miss this?",
    "No. I resumed on node C, and <b>text</b> stays text.",
    "Good. See you in the next room!",
)
KILLED = len(LINES) // 2 | 1  # the line before which two_people.mjs kills node A


class PusherDemo(Tour):
    listeners = (*Tour.listeners, "web")  # type: ignore[assignment]

    def __init__(self, bin_folder: pathlib.Path, logs: pathlib.Path) -> None:
        super().__init__(bin_folder, logs)
        self.urls: dict[str, str] = {}
        self.secret = secrets.token_hex()
        secret_file, configuration = logs / "chat.secret", logs / "belfry.toml"
        secret_file.touch(0o600)
        secret_file.write_text(self.secret)
        configuration.write_text((CHAT / "belfry.toml").read_text().replace(secret_file.name, str(secret_file)))
        # The nodes have an app, and no certificates for each other.
        self.broker_options = ("--config", configuration, "--set", "security.insecure=true")

    def serve(self, name: str, *words: object) -> str:
        """Starts a program of the example on a free port. Its address."""
        program = self.start(name, ["/usr/bin/env", "PORT=0", *words])
        deadline = time.monotonic() + START_SECONDS
        while time.monotonic() < deadline:
            program.check()
            if address := re.search(r"http://(\S+)/\n", program.log.read_text()):
                return address[1]
            time.sleep(0.01)
        raise Trouble(f"{name} did not serve within {START_SECONDS} s{program.last_words()}")

    def start_all(self) -> None:
        self.start_brokers("ABC")
        for person, nodes in NODES_OF.items():
            balancer = self.serve(f"balancer-{person}", "node", CHAT / "balancer.mjs",
                                  *(f"127.0.0.1:{self.ports[node]['web']}" for node in nodes))
            chat = self.serve(f"chat-{person}", f"BELFRY_WEB={balancer}", "PUSHER_APP_ID=chat",
                              "PUSHER_APP_KEY=chat-key", f"PUSHER_APP_SECRET={self.secret}", "node",
                              CHAT / "server.mjs")
            self.urls[person] = f"http://{chat}/?room=demo"
            print(f"{person:10}{self.urls[person]}, with a socket on node {nodes[0]}")
        print(flush=True)

    def run_browsers(self) -> list[float | None]:
        """The latency of each line in ms. The script fails unless both pages show each line once, and no gap."""
        victim = self.brokers["A"]
        words = ["/usr/bin/env", f"CHROMIUM={CHROMIUM}", "node", TWO_PEOPLE, victim.process.pid, *self.urls.values(),
                 *LINES]
        try:
            latencies: list[float | None] = answer_of("browsers", words, self.logs, TALK_SECONDS,
                                                      called="the script of the two browsers")
            return latencies
        finally:
            if victim.process.poll() == -signal.SIGKILL:
                self.programs.remove(victim)
            self.check_all()  # a program that has ended is the better explanation

    def talk(self) -> None:
        for number, (line, latency) in enumerate(zip(LINES, self.run_browsers())):
            if latency is None:
                raise Trouble(f'"{line}" did not arrive in time')
            if number == KILLED:
                print("*** Killed node A. Ann's browser reconnects after a second.")
            print(f"{('Ann -> Bob', 'Bob -> Ann')[number % 2]} {latency:7.1f} ms  {line}")
        print(f"\n{len(LINES)} lines sent; in both browsers 0 missing, 0 repeated", flush=True)

    def run(self, options: argparse.Namespace) -> None:
        for program in ("node", CHROMIUM):
            if shutil.which(program) is None:
                raise Trouble(f"{program} is not installed; run ./dev deps")
        for folder in (CHAT, TWO_PEOPLE.parent):
            if not (folder / "node_modules").exists():
                raise Trouble(f"npm packages are missing; run npm ci in {folder}")
        self.start_all()
        self.talk()
        if options.once:
            return
        print("\nOpen the two chat addresses in different browsers and type. Ctrl-C stops the demo.", flush=True)
        while True:
            self.check_all()
            time.sleep(1)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev run --pusher", allow_abbrev=False,
                                     description="Laravel Echo in two browsers on two nodes, of which one is killed.",
                                     epilog="Example: ./dev run --pusher --once")
    add_options(parser)
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(conduct(PusherDemo, parse_options()))
