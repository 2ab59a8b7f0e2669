# SPDX-License-Identifier: Apache-2.0
"""Shared by the benchmarks that compare a few systems: each scenario in alternating rounds, then a table."""
import json
import math
import pathlib
import sys
from collections.abc import Callable, Collection, Hashable, Iterable
from typing import Any

import bench_report
from bench_common import check_programs, headline, run_with_servers
from bench_peers import redis_peers, with_redis_peers
from bench_scenarios import METRICS, Result, Scenario
from bench_servers import Servers
from programs import Trouble


# A run that was too short is repeated with messages for this many times the wanted seconds, since rates vary.
MARGIN = 1.25
GROWTH_MAX = 10  # in one step
TRIES = 5


class Counts:
    """For loads that end after a number of messages: finds a number with which a run lasts long enough, and remembers
    it for the next round. Confined to the main thread."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.known: dict[Hashable, int] = {}

    def run(self, key: Hashable, least: int, load: Callable[[int], Result],
            lasted: Callable[[Result], float]) -> Result:
        """The first result of load(messages) that lasted for the seconds, or that has a flaw."""
        for _ in range(TRIES):
            messages = self.known.get(key, least)
            result = load(messages)
            seconds = lasted(result)
            if seconds >= self.seconds or bench_report.flaws(result):
                return result
            wanted = MARGIN * self.seconds
            self.known[key] = math.ceil(messages * wanted / max(seconds, wanted / GROWTH_MAX))
        raise Trouble(f"a run with {messages:,} messages still lasted less than {self.seconds:g} s")


class Comparison:
    """One call of ./dev bench KIND. Confined to the main thread."""
    kind: str
    scenarios: dict[str, Scenario]
    labels: dict[str, str]  # of the systems, ours first
    programs: tuple[str, ...]
    packages: tuple[pathlib.Path, ...] = ()  # what `./dev bench` has installed or built with npm
    compared = "system"  # what the labels name
    each_peer = False  # the table has a ratio to each peer, instead of one to the best
    each_redis = False  # all of redis_peers() take the place of "redis" in `labels`

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        self.options = options
        self.servers = servers
        self.folder = folder
        if self.each_redis:
            self.labels = with_redis_peers(self.labels)

    def run(self, system: str, scenario: Scenario) -> Result:
        raise NotImplementedError

    def systems_of(self, _: Scenario) -> Iterable[str]:
        return self.labels

    def rounds_of(self, _: Scenario) -> int:
        rounds: int = self.options.rounds
        return rounds

    def out(self, found: dict[str, Any]) -> None:
        if self.options.json:
            print(json.dumps(found), flush=True)

    def out_machine(self, title: str) -> None:
        peers = {name: peer.described() for name, peer in redis_peers().items()} if self.each_redis else {}
        self.out({"type": "machine", "command": title, **({"peers": peers} if peers else {})})

    def title(self, names: Collection[str]) -> str:
        """What was run, and where. `names`: all that could be measured."""
        options = self.options
        return str(headline([self.kind, *(options.names if len(options.names) < len(names) else []), "--rounds",
                             str(options.rounds), "--seconds", f"{options.seconds:g}"]))

    def progress(self, scenario: Scenario, result: Result) -> str:
        """What is shown after each run."""
        first = METRICS[scenario.metrics[0]]
        return f"{bench_report.short(first.value(result) or 0)} {first.about}"

    def measure(self, scenario: Scenario) -> bench_report.Results:
        results: bench_report.Results = {system: [] for system in self.labels}
        width = max(map(len, self.labels.values())) + 1
        rounds = self.rounds_of(scenario)
        for turn in range(1, rounds + 1):
            for system in self.systems_of(scenario):
                result = self.run(system, scenario)
                results[system].append(result)
                self.out({"type": "run", "scenario": scenario.name, "round": turn, self.compared: system, **result})
                flaws = bench_report.flaws_text(result)
                print(f"{scenario.name} {turn}/{rounds} {self.labels[system]:<{width}}"
                      f"{self.progress(scenario, result)}"
                      f"{f'; FLAWED: {flaws}' if flaws else ''}", file=sys.stderr, flush=True)
        return results

    def table(self, measured: Iterable[tuple[Scenario, bench_report.Results]]) -> str:
        form = bench_report.markdown if self.options.markdown else bench_report.aligned
        return form(*bench_report.table(measured, list(self.labels), self.labels, self.each_peer))

    def measure_each(self, scenarios: Iterable[Scenario]) -> list[tuple[Scenario, bench_report.Results]]:
        """With --json, prints the summaries of each scenario after its rounds."""
        measured = []
        for scenario in scenarios:
            results = self.measure(scenario)
            measured.append((scenario, results))
            for line in bench_report.summaries(scenario, results, list(self.labels)) if self.options.json else ():
                print(line, flush=True)
        return measured

    def versions(self) -> str:
        """Of what was compared."""
        raise NotImplementedError

    def go(self) -> None:
        title = f"{self.title(self.scenarios)}; {self.versions()}"
        self.out_machine(title)
        measured = self.measure_each(self.scenarios[name] for name in self.options.names)
        if not self.options.json:
            print(f"{title}.\n\n{self.table(measured)}")


class ComparisonAndMore(Comparison):
    """Also measures what has no table: `alone` names methods, which return lines of text."""
    alone: Collection[str]

    def __init__(self, options: Any, servers: Servers, folder: pathlib.Path) -> None:
        super().__init__(options, servers, folder)
        self.found: dict[str, Any] = {}  # the servers to compare, by system

    def start(self) -> dict[str, Any]:
        raise NotImplementedError

    def go(self) -> None:
        title = f"{self.title([*self.scenarios, *self.alone])}; {self.versions()}"
        self.out_machine(title)
        wanted = [self.scenarios[name] for name in self.options.names if name in self.scenarios]
        if wanted:
            self.found = self.start()
        measured = self.measure_each(wanted)
        lines = [line for name in self.options.names if name in self.alone for line in getattr(self, name)()]
        if self.options.json:
            return
        print(f"{title}.\n")
        if measured:
            print(self.table(measured) + "\n")
        print("\n".join(lines), flush=True)


def compare(comparison: type[Comparison], options: Any) -> int:
    """The exit code."""
    if options.only_check:
        return 0

    def work(servers: Servers, folder: pathlib.Path) -> None:
        check_programs(options.bin, comparison.programs)
        for needed in comparison.packages:
            if not needed.exists():
                raise Trouble(f"{needed} is missing; ./dev bench {comparison.kind} makes it")
        comparison(options, servers, folder).go()
    code: int = run_with_servers(None, work)
    return code
