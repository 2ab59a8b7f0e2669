# SPDX-License-Identifier: Apache-2.0
"""Lines over logarithmic or linear axes as SVG, panels side by side. Nothing lies behind them, and every colour is as
far from white as from the dark of a dark page, so that they can be read on both."""
import html
import math
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

PANEL_WIDTH, HEIGHT = 450, 350
LEFT, RIGHT, TOP, BOTTOM = 74, 76, 40, 54  # around the lines of a panel
NAME_WIDTH, NAME_HEIGHT = 66, 15
TEXT = "#777d86"
COLOURS = {"belfry": "#d9480f", "redis": "#1c7ed6", "nats": "#118a7e"}
MORE_COLOURS = ("#9759e6", "#9c7400", "#d63f8c")


class Line(NamedTuple):
    """`points`: at least one, from left to right; above 0 on logarithmic axes."""
    name: str
    colour: str
    points: Sequence[tuple[float, float]]


class Panel(NamedTuple):
    """The axes' titles name what is counted; `x_text` and `y_text` write a number with its unit."""
    title: str
    x_title: str
    y_title: str
    x_text: Callable[[float], str]
    y_text: Callable[[float], str]
    lines: Sequence[Line]
    # Instead of powers of ten.
    x_ticks: Sequence[float] = ()
    # Names stand over the lines' beginnings: for lines that end close together.
    names_first: bool = False
    # Both axes are linear and begin at 0, and points have no marks: for many samples over time.
    linear: bool = False


class Axis:
    """From the tick below the least value to the one above the greatest, onto pixels from `start` to `end`."""

    def __init__(self, values: Iterable[float], ticks: Sequence[float], start: float, end: float, linear: bool) -> None:
        values = list(values)
        self.linear = linear
        self.ticks = list(ticks) or (steps(max(values)) if linear else powers(min(values), max(values)))
        self.low = self.scale(min(self.ticks[0], *values))
        self.high = self.scale(max(self.ticks[-1], *values))
        self.start, self.end = start, end

    def scale(self, value: float) -> float:
        return value if self.linear else math.log(value)

    def at(self, value: float) -> float:
        share = (self.scale(value) - self.low) / ((self.high - self.low) or 1)
        return round(self.start + share * (self.end - self.start), 1)


def powers(least: float, greatest: float) -> list[float]:
    """Ticks around both: powers of ten, and 2 and 5 times these if they are few."""
    first, last = math.floor(math.log10(least)), math.ceil(math.log10(greatest))
    if last - first > 2:
        return [10.0 ** power for power in range(first, last + 1)]
    ticks = [factor * 10.0 ** power for power in range(first, last + 1) for factor in (1, 2, 5)]
    below = [tick for tick in ticks if tick <= least]
    above = [tick for tick in ticks if tick >= greatest]
    return [tick for tick in ticks if below[-1] <= tick <= above[0]]


def steps(greatest: float) -> list[float]:
    """At most six steps from 0, each 1, 2 or 5 times a power of ten. The last one may be left out if it is nearly
    empty."""
    greatest = greatest or 1
    unit = 10.0 ** math.floor(math.log10(greatest / 6))
    step = next(factor * unit for factor in (1, 2, 5, 10) if 6 * factor * unit >= greatest * 0.999)
    return [step * count for count in range(math.ceil(greatest / step - 0.1) + 1)]


def text(x: float, y: float, words: str, anchor: str = "middle", more: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}"{more}>{html.escape(words)}</text>'


def grid(panel: Panel, x: Axis, y: Axis) -> list[str]:
    """What is not a line of the panel."""
    parts = [text((x.start + x.end) / 2, 20, panel.title, more=' class="title"'),
             text((x.start + x.end) / 2, HEIGHT - 12, panel.x_title)]
    for tick in x.ticks:
        parts += [f'<path class="grid" d="M{x.at(tick):g} {y.start:g}V{y.end:g}"/>',
                  text(x.at(tick), y.start + 18, panel.x_text(tick))]
    for tick in y.ticks:
        parts += [f'<path class="grid" d="M{x.start:g} {y.at(tick):g}H{x.end:g}"/>',
                  text(x.start - 6, y.at(tick) + 4, panel.y_text(tick), "end")]
    middle = (y.start + y.end) / 2
    return [*parts, text(x.start - 62, middle, panel.y_title,
                         more=f' transform="rotate(-90 {x.start - 62:g} {middle:g})"')]


def names(panel: Panel, x: Axis, y: Axis) -> list[str]:
    """One for each line, in its colour, beside its end."""
    parts = []
    taken: list[tuple[float, float]] = []
    at, right, up = (0, 4, 6) if panel.names_first else (-1, 7, -4)
    # From above: a name that would cover another goes below it.
    for line in sorted(panel.lines, key=lambda line: -line.points[at][1]):
        place, height = x.at(line.points[at][0]), y.at(line.points[at][1])
        for other_place, other_height in taken:
            if abs(other_place - place) < NAME_WIDTH and height - other_height < NAME_HEIGHT:
                height = other_height + NAME_HEIGHT
        taken.append((place, height))
        parts.append(text(place + right, height - up, line.name, "start", f' style="fill:{line.colour}"'))
    return parts


def drawn(panel: Panel, left: float) -> list[str]:
    points = [point for line in panel.lines for point in line.points]
    x = Axis((point[0] for point in points), panel.x_ticks, left + LEFT, left + PANEL_WIDTH - RIGHT, panel.linear)
    y = Axis((point[1] for point in points), (), HEIGHT - BOTTOM, TOP, panel.linear)
    parts = grid(panel, x, y)
    for line in panel.lines:
        places = [(x.at(point[0]), y.at(point[1])) for point in line.points]
        corners = " ".join(f"{across:g},{down:g}" for across, down in places)
        parts.append(f'<polyline stroke="{line.colour}" points="{corners}"/>')
        parts += [f'<circle fill="{line.colour}" cx="{across:g}" cy="{down:g}" r="2.5"/>' for across, down in places
                  if not panel.linear]
    return parts + names(panel, x, y)


def svg(about: str, panels: Sequence[Panel]) -> str:
    """`about`: for those who cannot see it."""
    width = PANEL_WIDTH * len(panels)
    parts = [part for number, panel in enumerate(panels) for part in drawn(panel, number * PANEL_WIDTH)]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {HEIGHT}" width="{width}" height="{HEIGHT}" '
        f'role="img">', f"<title>{html.escape(about)}</title>",
        f"<style>text{{font:12px system-ui,sans-serif;fill:{TEXT}}}.title{{font-weight:600;font-size:14px}}"
        f".grid{{stroke:{TEXT};stroke-opacity:.3}}polyline{{fill:none;stroke-width:2;stroke-linejoin:round}}"
        "</style>", *parts, "</svg>", ""])
