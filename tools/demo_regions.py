#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""One cluster in three simulated regions, with examples/regions in each: a button notifies all regions.

  tools/demo_regions.py [--once] [--cut SECONDS] [--bin DIR]

The button is pressed in each region. Then one region is cut off, and the button is pressed everywhere again: each side
has to receive its own notifications. After the cut, every region has to have every notification, or a gap. Then it
goes on until Ctrl-C, with pages to open in a browser.

--once ends after that: exit 0 only if all of it held. Only what was started here is ended. It needs root.
Programs come from --bin, or $BELFRY_BIN, or build/release/bin. The application's packages have to be installed, which
./dev run --regions does.
"""
import argparse
import contextlib
import http.client
import json
import pathlib
import select
import shutil
import sys
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

import regions_net
from event_stream import EventStream
from programs import Program, Trouble
from tour import ROOT, Tour, add_options, conduct

APPLICATION = ROOT / "examples/regions"
NODES = {"ams": 3, "iad": 1, "syd": 2}
HOME = "ams"  # would store the replay topics
CUT = "syd"
ROUND_TRIP_MS = 150
GRPC, PEER, HTTP, PAGE = 7450, 7451, 7452, 8080
PATIENCE_SECONDS = 60

Notification = tuple[str, int]  # the region of the button, and how often it has been pressed


class Browser:
    """Does what the application's page does."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.presses = 0
        self.received: list[Notification] = []
        self.received_at: dict[Notification, float] = {}
        self.gaps = 0
        self._events = EventStream(port, "/events", {})
        self._events.next()  # from here on it misses nothing
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        with contextlib.suppress(EOFError, OSError, http.client.HTTPException):
            while True:
                event = self._events.next()
                if event["event"] == "gap":
                    self.gaps += 1
                elif event["event"] == "notification":
                    data = json.loads(event["data"])
                    self.received_at[data["region"], data["number"]] = time.monotonic()
                    self.received.append((data["region"], data["number"]))

    def press(self) -> int:
        """The number of the notification."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_SECONDS)) as server:
            server.request("POST", "/notify")
            if (answer := server.getresponse()).status != 204:
                raise Trouble(f"the button failed: {answer.read().decode()}")
        self.presses += 1
        return self.presses


class RegionsTour(Tour):
    def __init__(self, bin_folder: pathlib.Path, logs: pathlib.Path) -> None:
        super().__init__(bin_folder, logs)
        self.cleanup = contextlib.ExitStack()
        self.hosts: dict[str, regions_net.Host] = {}
        self.browsers: dict[str, Browser] = {}
        self.pressed_at: dict[Notification, float] = {}

    def end_all(self) -> list[str]:
        if self.hosts:
            with contextlib.suppress(Trouble):
                self.network.mend(CUT)  # a stopping node waits for its peers
        problems = super().end_all()
        self.cleanup.close()
        return problems

    def wait(self, what: str, done: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not done():
            self.check_all()
            if time.monotonic() > deadline:
                raise Trouble(f"not within {PATIENCE_SECONDS} s: {what}")
            time.sleep(0.05)

    def peers_of(self, name: str) -> list[Any]:
        """The rows of `belfry cluster`; none before the node answers."""
        with self.network.entered(), contextlib.suppress(Trouble):
            rows = self.belfry("cluster", "--json", "--server", self.hosts[name].endpoint(GRPC))
            return [row for row in map(json.loads, rows.splitlines()) if row["state"] != "self"]
        return []

    def await_links(self) -> None:
        for name in self.hosts:
            self.wait(f"node {name} is linked to all others",
                      lambda: [peer["state"] for peer in self.peers_of(name)] == ["up"] * (len(self.hosts) - 1))

    def start_nodes(self) -> None:
        for region, count in NODES.items():
            self.hosts |= {f"{region}-{number + 1}": self.network.add_host(region) for number in range(count)}
        self.network.set_name("belfry.internal", self.hosts.values())
        storage = ",".join(name for name, host in self.hosts.items() if host.region == HOME)
        for name, host in self.hosts.items():
            settings = (f"node.id={name}", f"node.region={host.region}", f"node.data_dir={self.logs}/data-{name}",
                        f"listen.grpc=[::]:{GRPC}", f"listen.peer=[::]:{PEER}", f"listen.http=[::]:{HTTP}",
                        f"cluster.seeds=belfry.internal:{PEER}", f"cluster.nodes={storage}",
                        "security.insecure=true", "io.threads=1")
            self.brokers[name] = self.start_on(host, name, self.bin / "belfryd",
                                               *(word for setting in settings for word in ("--set", setting)))
        self.await_links()

    def start_on(self, host: regions_net.Host, name: str, *words: object) -> Program:
        return self.start(name, ["/usr/bin/env", *host.command(*words)])

    def start_applications(self) -> None:
        hosts = {region: self.network.add_host(region) for region in NODES}
        servers = {}
        for region, host in hosts.items():
            url = f"belfry://{self.hosts[f'{region}-1'].endpoint(GRPC)}"
            servers[region] = self.start_on(host, f"application-{region}", "env", f"REGION={region}", "HOST=::",
                                            f"PORT={PAGE}", f"BELFRY_URL={url}", "node", APPLICATION / "server.mjs")
        for region, server in servers.items():
            self.wait(f"{server.name} listens", lambda: "listens on port" in server.log.read_text())
            self.browsers[region] = Browser(self.network.forward(hosts[region], PAGE))

    def press_everywhere(self, reaches: Callable[[str, str], bool] = lambda source, destination: True) -> None:
        """Each notification has to arrive where `reaches` says."""
        for source, presser in self.browsers.items():
            began = time.monotonic()
            notification = source, presser.press()
            self.pressed_at[notification] = began
            for region, browser in self.browsers.items():
                if reaches(source, region):
                    self.wait(f"{region} is notified from {source}", lambda: notification in browser.received)
            self.print_arrivals([notification], "cut off")

    def print_arrivals(self, notifications: Sequence[Notification], otherwise: str) -> None:
        for notification in notifications:
            cells = []
            for region, browser in self.browsers.items():
                at = browser.received_at.get(notification)
                latency = otherwise if at is None else f"{(at - self.pressed_at[notification]) * 1000:.0f} ms"
                cells.append(f"{region} {latency:>8}")
            print(f"  button in {notification[0]} -> {'   '.join(cells)}", flush=True)

    def cut_and_mend(self, seconds: float) -> None:
        print(f"\n{CUT} is cut off for {seconds:g} s. Each side keeps its own notifications:", flush=True)
        before = set(self.pressed_at)
        self.network.cut(CUT)
        until = time.monotonic() + seconds
        self.press_everywhere(lambda source, destination: (source == CUT) == (destination == CUT))
        during = [notification for notification in self.pressed_at if notification not in before]
        while time.monotonic() < until:
            self.check_all()
            time.sleep(0.05)

        print(f"\n{CUT} is back. The notifications from the cut arrive late, or a gap reports their loss:", flush=True)
        self.network.mend(CUT)
        self.await_links()
        for region, browser in self.browsers.items():
            self.wait(f"{region} has all notifications or a gap",
                      lambda: browser.gaps or set(during) <= set(browser.received))
        self.print_arrivals(during, "gap")

    def conclude(self) -> None:
        print()
        for region, browser in self.browsers.items():
            for source in NODES:
                numbers = [number for origin, number in browser.received if origin == source]
                if numbers != sorted(set(numbers)):
                    raise Trouble(f"{region} has the notifications from {source} in the order {numbers}")
            print(f"{region} has {len(browser.received)} of {len(self.pressed_at)} notifications, "
                  f"{'and a gap' if browser.gaps else 'and no gap'}", flush=True)

    def go_on(self) -> None:
        print(f"\nOpen these pages and press the button. Enter cuts {CUT} off or brings it back; Ctrl-C ends.")
        for region, browser in self.browsers.items():
            status = self.network.forward(self.hosts[f"{region}-1"], HTTP)
            print(f"{region}    http://127.0.0.1:{browser.port}/, console http://127.0.0.1:{status}/", flush=True)
        keyboard = [sys.stdin] if sys.stdin.isatty() else []
        is_cut = False
        while True:
            self.check_all()
            if select.select(keyboard, [], [], 1)[0]:
                if not sys.stdin.readline():
                    return
                is_cut = not is_cut
                (self.network.cut if is_cut else self.network.mend)(CUT)
                print(f"{CUT} is {'cut off' if is_cut else 'back'}", flush=True)

    def run(self, options: argparse.Namespace) -> None:
        if shutil.which("node") is None:
            raise Trouble("node is not there; install it: ./dev deps")
        if not (self.bin / "belfryd").exists():
            raise Trouble(f"{self.bin / 'belfryd'} not found; build it first: ./dev build release")
        if not (APPLICATION / "node_modules").exists():
            raise Trouble(f"the packages of the application are not there; install them: npm ci in {APPLICATION}")
        self.network = self.cleanup.enter_context(regions_net.Network(self.logs, list(NODES), ROUND_TRIP_MS))
        print(f"One cluster in three simulated regions, with a round trip of {ROUND_TRIP_MS} ms:", flush=True)
        self.start_nodes()
        for region in NODES:
            print(f"  {region}: nodes {', '.join(name for name, host in self.hosts.items() if host.region == region)}")
        self.start_applications()
        print("\nA button in any region notifies all regions:", flush=True)
        self.press_everywhere()
        self.cut_and_mend(options.cut)
        print("\nNew notifications reach all regions again:", flush=True)
        self.press_everywhere()
        self.conclude()
        self.check_all()
        if not options.once:
            self.go_on()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev run --regions", allow_abbrev=False,
                                     description="Notifications in three simulated regions, of which one is cut off.",
                                     epilog="Example: ./dev run --regions --once")
    add_options(parser)
    parser.add_argument("--cut", type=float, default=8, metavar="SECONDS",
                        help="how long the cut lasts (default: 8); from about 40 on, it costs a gap")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(conduct(RegionsTour, parse_options()))
