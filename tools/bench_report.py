# SPDX-License-Identifier: Apache-2.0
"""Summarizes the rounds of `./dev bench` as medians, ranges and ratios, in a table or as JSON."""
import json
import statistics
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from bench_scenarios import BEHIND_US, METRICS, TUNED, Metric, Result, Scenario

# system -> what it got in each round. Nothing: it was not measured.
Results = dict[str, list[Result]]
# A header, and lines of cells.
Table = tuple[list[str], list[list[str]]]


class Spread(NamedTuple):
    """Of the rounds."""
    median: float
    least: float
    greatest: float


class Row(NamedTuple):
    """`spreads`: by system; None where a round had a flaw or nothing was measured. `ratio`: ours / the best peer's.
    `ratios`: ours / theirs, by peer."""
    scenario: Scenario
    metric: Metric
    spreads: dict[str, Spread | None]
    ratio: float | None
    ratios: dict[str, float | None]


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


def best(metric: Metric, spreads: Iterable[Spread | None]) -> float | None:
    medians = [each.median for each in spreads if each is not None]
    if not medians:
        return None
    return max(medians) if metric.more else min(medians)


def ratio(ours: Spread | None, theirs: float | None) -> float | None:
    return ours.median / theirs if ours is not None and theirs else None


def rows(scenario: Scenario, results: Results, systems: Sequence[str]) -> Iterator[Row]:
    """One Row for each metric. The first of `systems` is ours."""
    ours, *peers = (system for system in systems if system != TUNED)
    for name in scenario.metrics:
        metric = METRICS[name]
        spreads = {system: spread(metric, results[system]) for system in systems}
        yield Row(scenario, metric, spreads, ratio(spreads[ours], best(metric, [spreads[peer] for peer in peers])),
                  {peer: ratio(spreads[ours], best(metric, [spreads[peer]])) for peer in peers})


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


def flaw_cell(flaw: Flaw, results: list[Result]) -> str:
    if not results:
        return "–"
    counts = [flaw.value(result) for result in results]
    rounds = sum(1 for count in counts if count)
    total = sum(counts)
    return f"**{total}** in {rounds} of {len(results)} rounds" if total else "0"


def table(measured: Iterable[tuple[Scenario, Results]], systems: Sequence[str], labels: dict[str, str],
          each_peer: bool = False) -> Table:
    """`measured`: in order. `each_peer`: a ratio to each peer, instead of one to the best."""
    ours, *peers = (system for system in systems if system != TUNED)
    against = [labels[peer] for peer in peers] if each_peer or len(peers) == 1 else ["best peer"]
    header = ["scenario", "median (min–max)", *(labels[system] for system in systems),
              *(f"{labels[ours]} / {label}" for label in against)]
    lines = []
    for scenario, results in measured:
        title = f"{scenario.name}: {scenario.about}"
        for row in rows(scenario, results, systems):
            ratios = list(row.ratios.values()) if each_peer else [row.ratio]
            lines.append([title, row.metric.about, *(cell(row.spreads[system]) for system in systems),
                          *("–" if each is None else f"{each:.2f}" for each in ratios)])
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
        found["ratio"], found["ratios"] = row.ratio, row.ratios
        yield json.dumps(found, ensure_ascii=False)


def headline(machine: dict[str, Any], labels: dict[str, str]) -> list[str]:
    """What was run, where, and on what: of the first line of --json."""
    names = {"belfry": "belfry::client"}
    return [machine["command"],
            f"{machine['cores']} cores ({machine['cpu']}), kernel {machine['kernel']}, {machine['system']}, "
            f"load average {machine['load_average']} before, revision {machine['revision'] or 'unknown'}",
            ", ".join(f"{labels[system]} {server['version']} ({server['settings']})"
                      for system, server in machine["servers"].items()),
            "through " + ", ".join(f"{names.get(name, name)} {version}"
                                   for name, version in machine["clients"].items())]


def paragraph(lines: list[str]) -> str:
    """The headline in Markdown."""
    return f"`{lines[0]}`: " + "; ".join(lines[1:]) + "."
