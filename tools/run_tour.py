#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The demo of ./dev run: a chat on a three-node cluster on loopback, during which one node is killed.

  tools/run_tour.py [--once] [--input FILE] [--bin DIR]

A simulated browser on each node subscribes to the chat over HTTP. Each line of the built-in chat, or each non-empty
line of --input, is published on one node and timed until it reaches the browser of the next. Halfway through, the
topic's leader is killed and its browser reconnects to another node. Every browser must receive every line exactly once.
The addresses, the built-in chat and the result fit a terminal of 80 by 24. The demo then shows what you type into the
chat page, until Ctrl-C.

--once exits after the chat, with status 0 only if every line arrived. The demo stops only processes that it started.
Programs come from --bin, or $BELFRY_BIN, or build/release/bin. The page is examples/web-chat.
"""
import argparse
import collections
import http.client
import http.server
import json
import pathlib
import queue
import statistics
import sys
import threading
import time

from event_stream import EventStream
from programs import START_SECONDS, Trouble
from tour import ROOT, Tour, add_options, conduct

CHAT = ROOT / "examples/web-chat"
ROOM = "tour"
TOPIC = f"rooms.{ROOM}"
NODES = "ABC"
PEOPLE = {"A": "Ann", "B": "Bob", "C": "Cat"}  # by the node on which their browser starts
LINE_CHARACTERS_MAX = 400  # a line of prose; the rest of a longer one adds nothing to see
ARRIVAL_SECONDS = 30  # a line that takes longer counts as lost
LINES = (
    "Morning! Is the release still on for today?",
    "Yes, the last test just went green.",
    "Great. Who is writing the announcement?",
    "I have a draft, give me five minutes.",
    "Heads up: I'm about to unplug one of the servers.",
    "Now? In the middle of our chat?",
    "Done. Is everyone still here?",
    "Still here, and I didn't miss a thing.",
    "Same here. Was that the leader?",
    "It was. Another node has taken over.",
    "Then let's ship it. Lunch afterwards?",
    "See you at noon!",
)


class Browser:
    """Reads the chat as a page does: when its node is gone, it continues at the next one."""

    def __init__(self, name, ports):
        self.name = name
        self.ports = collections.deque(ports)  # of the nodes; it uses the first
        self.seen = queue.Queue()  # (time, text)
        self.refusal = ""
        self.connected = threading.Event()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        last_id = ""
        while True:
            try:
                stream = EventStream(self.ports[0], f"/subscribe?topic={TOPIC}&from=now", {"Last-Event-ID": last_id})
                if stream.answer.status != 200:
                    self.refusal = stream.answer.read().decode("utf-8", "replace").strip()
                while stream.answer.status == 200:
                    event = stream.next()
                    last_id = stream.last_id
                    if event.get("event") == "subscribed":
                        self.connected.set()
                    else:
                        self.seen.put((time.monotonic(), event["data"]))
            except (OSError, EOFError, http.client.HTTPException):
                pass
            self.ports.rotate(-1)
            time.sleep(0.05)

    def await_line(self, text):
        """When it saw the line, which has to be the next that it sees."""
        try:
            at, seen = self.seen.get(timeout=ARRIVAL_SECONDS)
        except queue.Empty:
            raise Trouble(f"browser {self.name} did not receive \"{text}\" {self.refusal}".strip()) from None
        if seen != text:
            raise Trouble(f"browser {self.name} received \"{seen}\" instead of \"{text}\"")
        return at


class Page(http.server.SimpleHTTPRequestHandler):
    """The chat page, for your own browser. Its full address is long, so short paths redirect to it."""

    def __init__(self, *arguments):
        super().__init__(*arguments, directory=CHAT)

    def do_GET(self):
        if self.path not in self.server.redirects:
            return super().do_GET()
        self.send_response(http.HTTPStatus.FOUND)
        self.send_header("Location", self.server.redirects[self.path])
        self.end_headers()

    def log_message(self, *_):
        pass


def ask(port, method, target, body=None):
    """The node's status and answer. It asks again after a 503, with which a node has done nothing."""
    deadline = time.monotonic() + ARRIVAL_SECONDS
    while True:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=ARRIVAL_SECONDS)
        try:
            connection.request(method, target, body)
            response = connection.getresponse()
            answer = response.read().decode("utf-8", "replace").strip()
        except (OSError, http.client.HTTPException) as error:
            raise Trouble(f"cannot reach the node on port {port}: {error}") from None
        finally:
            connection.close()
        if response.status != 503 or time.monotonic() > deadline:
            return response.status, answer
        time.sleep(0.05)


def publish(port, text, offset):
    """When it was sent. If the leader changes just then, only the log can tell whether it has the line at `offset`."""
    began = time.monotonic()
    while True:
        status, answer = ask(port, "POST", f"/publish?topic={TOPIC}&ack=stored", text.encode())
        if answer.startswith("OWNER_LOST") and time.monotonic() < began + ARRIVAL_SECONDS:
            status, answer = ask(port, "GET", f"/fetch?topic={TOPIC}&from=earliest")
            if status == 200 and (not answer or answer.count("\n") < offset):
                continue
        if status != 200:
            raise Trouble(f"the node on port {port} answered {status}: {answer}")
        return began


def input_lines(path):
    try:
        text = path.read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        raise Trouble(f"cannot read {path}: {error.strerror}; choose another --input") from None
    lines = (line.replace("\0", "").strip()[:LINE_CHARACTERS_MAX] for line in text.splitlines())
    return [line for line in lines if line]


class ChatTour(Tour):
    listeners = (*Tour.listeners, "web")

    def __init__(self, bin_folder, logs):
        super().__init__(bin_folder, logs)
        self.page = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
        self.page.redirects = {}
        threading.Thread(target=self.page.serve_forever, daemon=True).start()
        self.site = f"http://127.0.0.1:{self.page.server_port}"
        self.broker_options = ("--config", CHAT / "belfry.toml", "--set", f"web.origins={self.site}")
        self.browsers = {}

    def print_nodes(self):
        print(f"NODE  {'ADDRESS':17}{'CONSOLE':25}CHAT")
        for name in NODES:
            console = f"http://127.0.0.1:{self.ports[name]['http']}/"
            print(f"{name:6}{self.server(name):17}{console:25}{self.site}/{name}")
        print(flush=True)

    def start_all(self):
        self.start_brokers(NODES)
        for first, name in enumerate(NODES):
            ports = [self.ports[each]["web"] for each in NODES[first:] + NODES[:first]]
            self.browsers[name] = Browser(name, ports)
            self.page.redirects[f"/{name}"] = f"/?room={ROOM}" + "".join(f"&node=127.0.0.1:{port}" for port in ports)
        for browser in self.browsers.values():
            if not browser.connected.wait(START_SECONDS):
                self.check_all()
                raise Trouble(f"node {browser.name} sent no events within {START_SECONDS} s {browser.refusal}".strip())

    def kill_leader(self):
        """Of the chat's topic."""
        name = json.loads(self.belfry("topic", "show", TOPIC, "--json", "--server", self.server("A")))["leader"]
        broker = self.brokers[name]
        broker.process.kill()
        broker.process.wait()
        self.programs.remove(broker)
        print(f"*** Killed node {name}, the topic's leader. {PEOPLE[name]} reconnects to another node.", flush=True)
        return name

    def send_lines(self, lines):
        """Their latencies in ms."""
        latencies = []
        for number, line in enumerate(lines):
            speaker, listener = (NODES[(number + each) % len(NODES)] for each in range(2))
            if number == len(lines) // 2:
                listener = self.kill_leader()  # it misses the line at first
                speaker = NODES[NODES.index(listener) - 1]
            began = publish(self.browsers[speaker].ports[0], line, number)
            arrived = {name: browser.await_line(line) for name, browser in self.browsers.items()}
            latencies.append((arrived[listener] - began) * 1000)
            print(f"{PEOPLE[speaker]} -> {PEOPLE[listener]} {latencies[-1]:7.2f} ms  {line}", flush=True)
        return latencies

    def show_until_interrupted(self):
        node = next(name for name in NODES if self.brokers[name] in self.programs)
        print(f"\nWatch the chat: http://127.0.0.1:{self.ports[node]['http']}/#/topic/{TOPIC}?tab=live\n"
              "Open two of the chat addresses in your browser and type. Ctrl-C stops the demo.", flush=True)
        first, *others = self.browsers.values()
        while True:
            self.check_all()
            try:
                at, text = first.seen.get(timeout=1)
            except queue.Empty:
                continue
            times = [at, *(browser.await_line(text) for browser in others)]
            print(f"on all nodes within {(max(times) - min(times)) * 1000:.2f} ms  {text}", flush=True)

    def run(self, options):
        lines = input_lines(options.input) if options.input else LINES
        if not lines:
            raise Trouble("the input is empty; choose another --input")
        self.start_all()
        latencies = self.send_lines(lines)
        print(f"\n{len(lines)} published, {len(latencies)} delivered, 0 lost: "
              "each browser got every message exactly once\n"
              f"Latency: median {statistics.median(latencies):.2f} ms, maximum {max(latencies):.2f} ms", flush=True)
        if not options.once:
            self.show_until_interrupted()


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev run", allow_abbrev=False,
                                     description="Run a chat on a three-node cluster and kill the leader halfway.",
                                     epilog="Example: ./dev run --once --input /etc/services")
    add_options(parser)
    parser.add_argument("--cluster", action="store_true", help="no effect: the demo always runs a cluster")
    parser.add_argument("--input", type=pathlib.Path, metavar="FILE", help="send the lines of FILE instead of the chat")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(conduct(ChatTour, parse_options()))
