# SPDX-License-Identifier: Apache-2.0
"""Turns the plain text of comments and messages into Markdown for the pages in docs/reference."""
import os
import pathlib
import re
import textwrap
from collections.abc import Iterable, Sequence

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGES = ROOT / "docs/reference"

SETTING = r"\b(?:node|listen|web|redis|io|cluster|limits|session|slow|store|log|security)(?:\.(?:[a-z_]+|\*))+"
TOKEN = re.compile(rf"""(?P<marked>`[^`]+`)
                      | (?P<path>\b(?:docs|proto)/[\w/.-]+\.(?:md|proto))
                      | (?P<code>"[^"\s]*" | \[\[\w+\]\] | {SETTING})
                      | (?P<special>[*<$\\])""", re.VERBOSE)


def inline(text: str) -> str:
    """Settings, tables and quoted values become code, and paths of documents become links."""
    def convert(token: re.Match[str]) -> str:
        if token["path"]:
            target = ROOT / token["path"]
            return f"[{target.name}]({os.path.relpath(target, PAGES)})"
        if token["code"]:
            return f"`{token['code']}`"
        return token["marked"] or f"\\{token['special']}"
    return TOKEN.sub(convert, text)


def paragraph(text: str) -> str:
    return textwrap.fill(inline(text), 120, break_long_words=False, break_on_hyphens=False)


def table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"
    return "\n".join([line(columns), "|---" * len(columns) + "|", *map(line, rows)])
