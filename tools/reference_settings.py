# SPDX-License-Identifier: Apache-2.0
"""The generated part of docs/reference/settings.md: the keys and comments of conf/belfry.toml, which
tests/unit/broker/config/conf_file_test.cc compares with the broker's table of keys."""
import itertools
import re
from collections.abc import Iterator
from typing import NamedTuple

from programs import Trouble
from reference_markdown import ROOT, inline, paragraph, table

EXAMPLES = "There is no {} table by default. The values below are examples; the descriptions give the defaults."


class Setting(NamedTuple):
    section: str  # "[node]", or "[[topics]]"
    key: str
    value: str
    comment: str


def read(text: str) -> Iterator[Setting | str]:
    """Settings, and the Markdown of the headings and paragraphs between them."""
    section = ""
    for block in text.strip().split("\n\n")[1:]:  # the first explains the file itself
        lines = block.splitlines()
        comment = " ".join(line[2:] if line != "#" else "\n" for line in lines if re.match(r"#( |$)", line))
        if heading := re.fullmatch(r"#?(\[+[\w.]+\]+)", lines[-1]):
            section = heading[1]
            yield f"## `{section}`"
            if section.startswith("[["):
                yield paragraph(EXAMPLES.format(section))
        if setting := re.fullmatch(r"#(\w+) = (.*)", lines[-1]):
            yield Setting(section, setting[1], setting[2], comment)
        elif comment:
            yield from map(paragraph, comment.split(" \n "))


def row(setting: Setting) -> tuple[str, ...]:
    name = f"{setting.section.strip('[]')}.{setting.key}"
    comment = re.fullmatch(r"(.*) Reload: (yes|no)\.", setting.comment)
    if not comment:
        raise Trouble(f'the comment of {name} in conf/belfry.toml must end with "Reload: yes." or "Reload: no."')
    return f"`{name}`", f"`{setting.value}`", comment[2], inline(comment[1])


def parts() -> dict[str, str]:
    blocks = []
    for _, run in itertools.groupby(read((ROOT / "conf/belfry.toml").read_text()), type):
        items = list(run)
        blocks += [item for item in items if isinstance(item, str)]
        if settings := [item for item in items if isinstance(item, Setting)]:
            value = "example value" if settings[0].section.startswith("[[") else "default"
            blocks.append(table(("key", value, "reload", "description"), map(row, settings)))
    return {"settings": "\n\n".join(blocks)}
