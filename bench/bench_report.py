# SPDX-License-Identifier: Apache-2.0
"""Summarizes the rounds of `./dev bench` as medians, ranges and ratios, in a table or as JSON."""
import json
import re
import statistics
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from bench_scenarios import BEHIND_US, METRICS, PLAIN, TUNED, Metric, Result, Scenario

# system -> what it got in each round. Nothing: it was not measured.
Results = dict[str, list[Result]]
# A header, and lines of cells.
Table = tuple[list[str], list[list[str]]]
# The header of the column that names it.
BEST_PEER = "best peer"


class Spread(NamedTuple):
    """Of the rounds."""
    median: float
    least: float
    greatest: float


class Row(NamedTuple):
    """`spreads`: by system; None where a round had a flaw or nothing was measured. `ratio`: ours / the best peer's.
    `ratios`: ours / theirs, by peer. `best_peer`: None if no peer has a figure."""
    scenario: Scenario
    metric: Metric
    spreads: dict[str, Spread | None]
    ratio: float | None
    ratios: dict[str, float | None]
    best_peer: str | None


class Flaw(NamedTuple):
    """What a run must not have, each counted in its own unit. `value`: from one run's result."""
    name: str
    about: str
    value: Callable[[Result], int]


FLAWS = (
    # Of messages that were published. Idle clients have none.
    Flaw("lost", "deliveries lost", lambda result: max(0, int(result.get("expected", 0) - result.get("delivered", 0)))),
    Flaw("failed", "publishes failed", lambda result: int(result.get("failed", 0))),
    Flaw("unknown", "publishes with an unknown result", lambda result: int(result.get("unknown", 0))),
    # One may stand for many messages, which are among the lost.
    Flaw("gaps", "gaps reported", lambda result: int(result.get("gaps", 0))),
)


def flaws(result: Result) -> dict[str, int]:
    """What one run has of each flaw that it has: name -> number."""
    return {flaw.name: flaw.value(result) for flaw in FLAWS if flaw.value(result)}


def flaws_text(result: Result) -> str:
    """For people, in one line; empty if there are none."""
    found = flaws(result)
    return ", ".join(f"{found[flaw.name]} {flaw.about}" for flaw in FLAWS if flaw.name in found)


def spread(metric: Metric, results: list[Result]) -> Spread | None:
    """None as soon as one round has a flaw: dropping is not a way to be fast."""
    if any(map(flaws, results)):
        return None
    values = [value for value in map(metric.value, results) if value is not None]
    if not values or len(values) < len(results):
        return None
    return Spread(statistics.median(values), min(values), max(values))


def keeps_up(results: list[Result]) -> bool:
    """With the rate at which they were made."""
    latency = spread(METRICS["p50_us"], results)
    return latency is not None and latency.median <= BEHIND_US


def best(metric: Metric, spreads: dict[str, Spread | None], peers: Iterable[str]) -> str | None:
    """The peer with the best median; None if none has a figure."""
    medians = {peer: each.median for peer in peers if (each := spreads[peer]) is not None}
    return (max if metric.more else min)(medians, key=medians.__getitem__, default=None)


def ratio(ours: Spread | None, theirs: Spread | None) -> float | None:
    return ours.median / theirs.median if ours is not None and theirs is not None and theirs.median else None


def rows(scenario: Scenario, results: Results, systems: Sequence[str]) -> Iterator[Row]:
    """One Row for each metric. The first of `systems` is ours."""
    ours, *others = (system for system in systems if system != TUNED)
    peers = [system for system in others if system != PLAIN and results[system]] or others
    for name in scenario.metrics:
        metric = METRICS[name]
        spreads = {system: spread(metric, results[system]) for system in systems}
        peer = best(metric, spreads, peers)
        ratios = {system: ratio(spreads[ours], spreads[system]) for system in others}
        yield Row(scenario, metric, spreads, ratios[peer] if peer else None, ratios, peer)


def short(value: float) -> str:
    """Three digits that matter."""
    if value >= 1e6:
        return f"{value / 1e6:.2f} M"
    if value >= 1e5:
        return f"{value / 1e3:.0f} k"
    if value >= 100:
        return f"{value:.0f}"
    return f"{value:.2f}" if value >= 1 else f"{value:.3f}"


def cell(each: Spread | None) -> str:
    if each is None:
        return "–"
    return f"{short(each.median)} ({short(each.least)}–{short(each.greatest)})"


def ratio_cell(each: float | None) -> str:
    return "–" if each is None else f"{each:.2f}"


def peer_cell(row: Row, labels: dict[str, str]) -> str:
    return labels[row.best_peer] if row.best_peer else "–"


def flaw_cell(flaw: Flaw, results: list[Result]) -> str:
    if not results:
        return "–"
    counts = [flaw.value(result) for result in results]
    rounds = sum(1 for count in counts if count)
    total = sum(counts)
    return f"**{total}** in {rounds} of {len(results)} rounds" if total else "0"


def table(measured: Iterable[tuple[Scenario, Results]], systems: Sequence[str], labels: dict[str, str],
          each_peer: bool = False) -> Table:
    """`measured`: in order. `each_peer`: a ratio to each peer, instead of the best peer and the ratio to it."""
    ours, *others = (system for system in systems if system != TUNED)
    to_best = not each_peer and len(others) > 1
    against = [system for system in others if not to_best or system == PLAIN]
    header = ["scenario", "median (min–max)", *(labels[system] for system in systems),
              *(f"{labels[ours]} / {labels[system]}" for system in against),
              *([BEST_PEER, f"{labels[ours]} / {BEST_PEER}"] if to_best else [])]
    lines = []
    for scenario, results in measured:
        title = f"{scenario.name}: {scenario.about}"
        for row in rows(scenario, results, systems):
            lines.append([title, row.metric.about, *(cell(row.spreads[system]) for system in systems),
                          *(ratio_cell(row.ratios[system]) for system in against),
                          *([peer_cell(row, labels), ratio_cell(row.ratio)] if to_best else [])])
            title = ""
        for flaw in FLAWS:
            if any(flaw.value(result) for each in results.values() for result in each):
                line = ["", flaw.about, *(flaw_cell(flaw, results[system]) for system in systems)]
                lines.append(line + [""] * (len(header) - len(line)))
    return header, lines


def markdown(header: list[str], lines: list[list[str]]) -> str:
    return "\n".join("| " + " | ".join(line) + " |" for line in [header, ["---"] * len(header), *lines])


def aligned(header: list[str], lines: list[list[str]]) -> str:
    widths = [max(len(line[column]) for line in [header, *lines]) for column in range(len(header))]
    rule = ["-" * width for width in widths]
    return "\n".join("  ".join(text.ljust(width) for text, width in zip(line, widths)).rstrip()
                     for line in [header, rule, *lines])


def summaries(scenario: Scenario, results: Results, systems: Sequence[str]) -> Iterator[str]:
    """One JSON object a metric, as text."""
    for row in rows(scenario, results, systems):
        found: dict[str, Any] = {"type": "summary", "scenario": scenario.name, "metric": row.metric.name}
        for flaw in FLAWS:
            found[flaw.name] = {system: sum(map(flaw.value, results[system])) for system in systems}
        for system in systems:
            each = row.spreads[system]
            found[system] = each and {"median": each.median, "least": each.least, "greatest": each.greatest}
        found["ratio"], found["ratios"], found["best_peer"] = row.ratio, row.ratios, row.best_peer
        yield json.dumps(found, ensure_ascii=False)


def product(label: str) -> str:
    """Without the version."""
    return re.sub(r" [\d.]+$", "", label)


def headline(machine: dict[str, Any], labels: dict[str, str]) -> list[str]:
    """What was run, where, and on what: of the first line of --json."""
    names = {"belfry": "belfry::client"}
    return [machine["command"],
            f"{machine['cores']} cores ({machine['cpu']}), kernel {machine['kernel']}, {machine['system']}, "
            f"load average {machine['load_average']} before, revision {machine['revision'] or 'unknown'}",
            ", ".join(f"{product(labels[system])} {server['version']} ({server['settings']})"
                      for system, server in machine["servers"].items()),
            "through " + ", ".join(f"{names.get(name, name)} {version}"
                                   for name, version in machine["clients"].items())]


def paragraph(lines: list[str]) -> str:
    """The headline in Markdown."""
    return f"`{lines[0]}`: " + "; ".join(lines[1:]) + "."
