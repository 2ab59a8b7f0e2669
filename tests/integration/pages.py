# SPDX-License-Identifier: Apache-2.0
"""What pages of the manual tell the reader to type."""
import re
from typing import NamedTuple

from processes import ROOT


def blocks(page, language):
    """What stands between ``` and ```: all of one language, in their order. `page`: from the root, as "docs/operate/tls.md"."""
    found = re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)
    return [text for name, text in found if name == language]


class BadDay(NamedTuple):
    """A line of the table for bad days: what is seen, and the commands that help, as lists of words."""
    sign: str
    commands: list


def bad_days():
    """By what happened."""
    section = (ROOT / "docs/operate/configuration.md").read_text().split("\n## Bad days\n")[1].split("\n## ")[0]
    lines = [re.split(r" \| ", line.strip("| ")) for line in section.splitlines() if line.startswith("|")]
    return {what: BadDay(re.search("`(.*?)`", sign)[1], [each.split() for each in re.findall("`belfry (.*?)`", cure)])
            for what, sign, cure in lines[2:]}
