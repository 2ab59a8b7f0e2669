# SPDX-License-Identifier: Apache-2.0
"""Writes the output of `./dev bench --json` into benchmarks.md as tables and SVG plots, replacing those of the previous
run. Then copies the headline figures from the tables of that page into README.md, each beside the best peer. Without
FILE, only the README is updated: do that after you paste a new table of `./dev bench replay` into the page. Results of
rounds shorter than 2 s are refused."""
import argparse
import itertools
import json
import pathlib
import re
import sys
from typing import Any, NamedTuple

import bench_replay_stores
import bench_report
from bench_plots import COLOURS, MORE_COLOURS, Line, Panel, svg
from bench_report import BEST_PEER, Results, peer_cell, ratio_cell
from bench_scenarios import (LABELS, METRICS, RATES, ROUND_SECONDS, SCENARIOS, SIZES, TUNED, TUNED_LABEL, Metric,
                             Scenario)

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = "benchmarks.md"
# Only the text between these lines is written.
TABLES = ("<!-- begin: ./dev bench docs -->\n", "<!-- end: ./dev bench docs -->\n")
HEADLINE = ("<!-- bench headline -->\n", "<!-- /bench headline -->\n")
FANOUTS = tuple(each for each in SCENARIOS.values() if each.name.startswith("fanout-"))


class Plot(NamedTuple):
    name: str
    about: str
    panels: list[Panel]


class Headline(NamedTuple):
    """A line of the README's table, and where the page has its figures. `ours`: Belfry's column. `peers`: a regular
    expression for the other columns, whose group is the name of the peer. `pasted`: outside the generated tables."""
    about: str
    scenario: str
    metric: Metric
    unit: str = ""
    ours: str = LABELS["belfry"]
    peers: str = r"((?:Redis|Valkey|NATS).*)"
    pasted: bool = False


HEADLINES = (
    Headline("Fan-out to 100 subscribers, deliveries/s", "fanout-100", METRICS["deliveries_per_s"]),
    Headline("Median latency, 10,000 messages/s to 10 subscribers", "latency", METRICS["p50_us"], " µs"),
    Headline("Publishes synced to disk, messages/s", "store", bench_replay_stores.METRICS["publishes_per_s"],
             ours="Belfry sync", peers=r"(.+) always", pasted=True),
)
# A ratio within this factor of 1 is noise.
BEHIND = 1.05
UNITS = {"": 1, "k": 1e3, "M": 1e6}


class Wrong(Exception):
    """As a text for the terminal."""


def check_rounds(command: str, path: pathlib.Path) -> None:
    """`command`: what measured the results in `path`."""
    seconds = re.search(r"--seconds ([\d.]+)", command)
    if seconds and float(seconds[1]) < ROUND_SECONDS:
        raise Wrong(f"{path} has rounds of {seconds[1]} s, and the docs need at least {ROUND_SECONDS} s; run: "
                    f"./dev bench all --seconds {ROUND_SECONDS} --json >bench.json && ./dev bench docs bench.json")


def read(path: pathlib.Path) -> tuple[dict[str, Any], dict[str, Results]]:
    """The machine, and what was measured by the names of scenarios."""
    try:
        lines = [json.loads(line) for line in path.read_text().splitlines()]
    except OSError as error:
        raise Wrong(f"{path}: {error.strerror}") from None
    except ValueError:
        raise Wrong(f"{path} is not the output of ./dev bench --json") from None
    found = [line for line in lines if isinstance(line, dict)]
    machine = next((line for line in found if set(LABELS) <= set(line.get("servers", []))), None)
    systems = machine["servers"] if machine else []
    measured: dict[str, Results] = {}
    for line in found if machine else []:
        if line["type"] == "run" and line["scenario"] in SCENARIOS:
            measured.setdefault(line["scenario"], {system: [] for system in systems})[line["system"]].append(line)
    if machine is None or not measured:
        raise Wrong(f"{path} has no comparison of Belfry, Redis and NATS; run: ./dev bench all --json >{path}")
    check_rounds(machine["command"], path)
    return machine, measured


def labels_of(machine: dict[str, Any]) -> dict[str, str]:
    """Of the systems that were measured, with the versions of Redis and Valkey."""
    usual = {**LABELS, TUNED: TUNED_LABEL}
    return {system: server.get("label") or usual.get(system) or f"Redis {server['version']}"
            for system, server in machine["servers"].items()}


def count(value: float) -> str:
    for least, unit in ((1e6, " M"), (1e3, " k")):
        if value >= least:
            return f"{value / least:g}{unit}"
    return f"{value:g}"


def size(value: float) -> str:
    return f"{value / 1024:g} KiB" if value >= 1024 else f"{value:g} B"


def time(micros: float) -> str:
    for least, unit in ((1e6, " s"), (1e3, " ms")):
        if micros >= least:
            return f"{micros / least:g}{unit}"
    return f"{micros:g} µs"


def lines_of(measured: dict[str, Results], labels: dict[str, str], scenarios: tuple[Scenario, ...], x: str,
             metric: str) -> list[Line]:
    """For each system the medians over the scenarios' field `x`; a round with a flaw leaves a system without."""
    found = []
    more_colours = itertools.cycle(MORE_COLOURS)
    for system, label in ((system, label) for system, label in labels.items() if system != TUNED):
        colour = COLOURS.get(system) or next(more_colours)
        spreads = [(getattr(each, x), bench_report.spread(METRICS[metric], measured[each.name][system]))
                   for each in scenarios if system in measured.get(each.name, {})]
        points = [(value, spread.median) for value, spread in spreads if spread is not None and spread.median > 0]
        found += [Line(label, colour, points)] if points else []
    return found


def plots(measured: dict[str, Results], labels: dict[str, str]) -> list[Plot]:
    """Those that the run has figures for."""
    rate = ("messages/s published, to 10 subscribers each", "latency from the scheduled time", count, time)
    speed = "deliveries/s"
    found = [
        Plot("latency", "Latency by message rate, p50 and p99: Belfry and its peers",
             [Panel(title, *rate, lines_of(measured, labels, RATES, "rate", metric), names_first=True)
              for title, metric in (("median latency (p50)", "p50_us"),
                                    ("99th percentile latency (p99)", "p99_us"))]),
        Plot("speed", "Deliveries per second by number of subscribers and by payload size: Belfry and its peers",
             [Panel("1 publisher, payloads of 128 bytes", "subscribers", speed, count, count,
                    lines_of(measured, labels, FANOUTS, "subscribers", "deliveries_per_s")),
              Panel("1 publisher, 10 subscribers", "payload size", speed, size, count,
                    lines_of(measured, labels, SIZES, "size", "deliveries_per_s"), [each.size for each in SIZES])]),
    ]
    return [plot for plot in found if all(panel.lines for panel in plot.panels)]


def is_shown(row: bench_report.Row) -> bool:
    """The results that users feel, and each other figure in which Belfry is behind."""
    main = ("p50_us", "p99_us") if row.scenario.rate else ("deliveries_per_s", "p50_us", "p99_us", "idle_server_kib")
    if row.metric.name in main or row.ratio is None:
        return row.metric.name in main
    return (1 / row.ratio if row.metric.more and row.ratio else row.ratio) > BEHIND


def rows_of(measured: dict[str, Results], scenario: Scenario) -> list[bench_report.Row]:
    return list(bench_report.rows(scenario, measured[scenario.name], list(measured[scenario.name])))


def table(measured: dict[str, Results], labels: dict[str, str], scenarios: list[Scenario]) -> str:
    lines = []
    for scenario in scenarios:
        for number, row in enumerate(filter(is_shown, rows_of(measured, scenario))):
            lines.append(["" if number else f"{scenario.name}: {scenario.about}", row.metric.about,
                          *(bench_report.short(each.median) if each else "–" for each in row.spreads.values()),
                          peer_cell(row, labels), ratio_cell(row.ratio)])
    return bench_report.markdown(["scenario", "median", *labels.values(), BEST_PEER, "ratio"], lines)


def steps_table(measured: dict[str, Results], labels: dict[str, str], scenarios: list[Scenario], title: str,
                steps: list[str]) -> str:
    """Only the ratios and their peers, with a column for each step. The plots have the medians."""
    lines = []
    for rows in zip(*(rows_of(measured, each) for each in scenarios)):
        lines += [[rows[0].metric.about, *(ratio_cell(row.ratio) for row in rows)],
                  [f"its {BEST_PEER}", *(peer_cell(row, labels) for row in rows)]]
    return bench_report.markdown([title, *steps], lines)


def tables_text(machine: dict[str, Any], measured: dict[str, Results], drawn: list[Plot]) -> str:
    labels = labels_of(machine)
    sizes, rates = ([each for each in steps if each.name in measured] for steps in (SIZES, RATES))
    others = [SCENARIOS[name] for name in measured if SCENARIOS[name] not in (*sizes, *rates)]
    peers = ", ".join(f"{bench_report.product(labels[system])} {server['version']}"
                      for system, server in machine["servers"].items() if system not in ("belfry", TUNED))
    parts = [f"`{machine['command']}`, with {peers}"]
    parts += [table(measured, labels, others)] if others else []
    parts += [f"![{plot.about}](plots/{plot.name}.svg)" for plot in drawn]
    if sizes:
        parts.append(steps_table(measured, labels, sizes, "1 → 10, ratio by payload",
                                 [size(each.size) for each in sizes]))
    if rates:
        parts.append(steps_table(measured, labels, rates, "1 → 10, ratio by messages/s",
                                 [count(each.rate or 0) for each in rates]))
    return "\n\n".join(parts) + "\n"


def generated(page: str) -> str:
    return page.partition(TABLES[0])[2].partition(TABLES[1])[0]


def cells_of(page: str, wanted: Headline) -> dict[str, str]:
    """By column, as the page prints them but without ranges; none if it has no such line."""
    header: list[str] = []
    scenario = ""
    for line in (page if wanted.pasted else generated(page)).splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if not line.startswith("|"):
            header = []
        elif not header:
            header = cells
        elif wanted.ours in header and len(cells) == len(header):
            scenario = cells[0].partition(":")[0] or scenario
            if (scenario, cells[1]) == (wanted.scenario, wanted.metric.about):
                return {column: cell.partition(" (")[0] for column, cell in zip(header, cells)}
    return {}


def value_of(cell: str) -> float | None:
    """Of a figure as bench_report.short prints it."""
    found = re.fullmatch(r"(\d+(?:\.\d+)?) ?([kM]?)", cell)
    return float(found[1]) * UNITS[found[2]] if found else None


def headline_line(page: str, wanted: Headline) -> list[str]:
    """The best peer and the ratio are those of the page. For a table without them, they follow from its figures."""
    cells = cells_of(page, wanted)
    ours = value_of(cells.get(wanted.ours, ""))
    theirs = {column: value for column, cell in cells.items()
              if re.fullmatch(wanted.peers, column) and (value := value_of(cell))}
    if ours is None or not theirs:
        return [wanted.about, "–", "–", "–"]
    best = cells.get(BEST_PEER, "")
    if best not in theirs:
        best = (max if wanted.metric.more else min)(theirs, key=theirs.__getitem__)
    name = re.sub(wanted.peers, r"\1", best)
    return [wanted.about, cells[wanted.ours] + wanted.unit, f"{cells[best]}{wanted.unit} ({name})",
            cells.get("ratio") or ratio_cell(ours / theirs[best])]


def headline_text(page: str) -> str:
    """The README's table. It is read from the text of the page, so that the two cannot disagree."""
    return bench_report.markdown(["", "Belfry", "Best peer", "Belfry / peer"],
                                 [headline_line(page, each) for each in HEADLINES]) + "\n"


def text_of(path: pathlib.Path) -> str:
    try:
        return path.read_text()
    except OSError as error:
        raise Wrong(f"{path}: {error.strerror}") from None


def filled(path: pathlib.Path, markers: tuple[str, str], text: str) -> str:
    """The contents of the file, with `text` between the markers."""
    begin, end = markers
    before, _, rest = text_of(path).partition(begin)
    _, found, after = rest.partition(end)
    if not found:
        raise Wrong(f"{path} has no place for the tables: it needs a line {begin.strip()} and below it a line "
                    f"{end.strip()}")
    return before + begin + text + end + after


def write(source: pathlib.Path | None, folder: pathlib.Path, readme: pathlib.Path | None) -> list[pathlib.Path]:
    """The files that were written. Nothing is written unless all inputs are usable."""
    page, images = folder / PAGE, folder / "plots"
    texts = {}
    if source:
        machine, measured = read(source)
        drawn = plots(measured, labels_of(machine))
        texts[page] = filled(page, TABLES, tables_text(machine, measured, drawn))
        texts.update((images / f"{plot.name}.svg", svg(plot.about, plot.panels)) for plot in drawn)
    if readme:
        text = texts.get(page) or text_of(page)
        check_rounds(generated(text), page)
        texts[readme] = filled(readme, HEADLINE, headline_text(text))
    if source:
        for old in images.glob("*.svg"):
            old.unlink()
    for path, text in texts.items():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    return list(texts)


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="./dev bench docs", description=__doc__, allow_abbrev=False)
    parser.add_argument("file", type=pathlib.Path, metavar="FILE", nargs="?",
                        help="the output of ./dev bench all --json")
    parser.add_argument("--to", type=pathlib.Path, metavar="DIR", help=f"the directory of {PAGE} (docs/reference)")
    parser.add_argument("--readme", type=pathlib.Path, metavar="PATH",
                        help="the file with the headline figures (README.md; with --to: none)")
    options = parser.parse_args(arguments)
    # The project's README follows only the project's page.
    readme = options.readme or (None if options.to else ROOT / "README.md")
    if not options.file and not readme:
        parser.error("--to needs FILE or --readme")
    try:
        for path in write(options.file, options.to or ROOT / "docs/reference", readme):
            print(path)
    except Wrong as error:
        print(f"dev bench: {error}", file=sys.stderr)
        return 1
    return 0
