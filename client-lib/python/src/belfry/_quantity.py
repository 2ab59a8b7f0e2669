# SPDX-License-Identifier: Apache-2.0
"""Durations and sizes, spelled as in the broker's configuration."""
import math
import re


def _units(spellings: dict[float, str]) -> dict[str, float]:
    return {name: factor for factor, names in spellings.items() for name in names.split()}


_SECONDS = _units({
    1e-9: "ns", 1e-6: "us usec microsecond microseconds", 1e-3: "ms msec millisecond milliseconds",
    1: "s sec secs second seconds", 60: "m min mins minute minutes", 3600: "h hr hrs hour hours", 86400: "d day days",
    604800: "w week weeks"})
_BYTES = _units({1: "b byte bytes", 2**10: "k kb kib", 2**20: "m mb mib", 2**30: "g gb gib", 2**40: "t tb tib"})
_PART = r"([0-9]+(?:\.[0-9]+)?) *([a-zA-Z]+) *"


def _amount(text: str, units: dict[str, float]) -> float | None:
    """Of numbers with units, the largest unit first."""
    if not re.fullmatch(f" *(?:{_PART})+", text):
        return None
    amount, last = 0.0, math.inf
    for number, unit in re.findall(_PART, text):
        factor = units.get(unit.lower(), math.inf)
        if factor >= last:
            return None
        amount, last = amount + float(number) * factor, factor
    return amount


def parse_seconds(text: str) -> float | None:
    """None: it is no duration. M means months elsewhere."""
    return None if re.search(r"[0-9 ]M(?![a-zA-Z])", text) else _amount(text, _SECONDS)


def parse_bytes(text: str) -> int | None:
    """None: it is no size. All units are powers of 1024."""
    amount = _amount(f"{text}b" if text.isdecimal() else text, _BYTES)
    return None if amount is None or not math.isfinite(amount) else round(amount)
