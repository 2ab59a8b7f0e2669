# SPDX-License-Identifier: Apache-2.0
"""What pages of the manual tell the reader to type."""
import re
from typing import NamedTuple

from processes import ROOT


def in_reading_order():
    """The pages of start, use, connect and operate in the order of the index, each recipe after its list."""
    def linked(index):
        found = re.findall(r"^\| \[.*?\]\((\S+\.md)\)", (ROOT / index).read_text(), re.MULTILINE)
        for page in (f"{index.rpartition('/')[0]}/{name}" for name in found):
            yield page
            if page.endswith("/README.md"):
                yield from linked(page)
    return [page for page in linked("docs/README.md") if page.split("/")[1] in ("start", "use", "connect", "operate")]


def blocks(page, *languages):
    """The page's fenced code blocks in these languages, in order. `page` is relative to the root of the source tree."""
    found = re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)
    return [text for name, text in found if name in languages]


def sessions(page):
    """The `console` blocks of a page by their heading: each command, with the lines that it prints."""
    found = {}
    for section in (ROOT / page).read_text().split("\n## ")[1:]:
        typed = "".join(re.findall(r"^```console\n(.*?)^```$", section, re.MULTILINE | re.DOTALL))
        steps = [each.splitlines() for each in re.split(r"(?m)^\$ ", typed)[1:]]
        if steps:
            found[section.splitlines()[0]] = [(command, lines) for command, *lines in steps]
    return found


class BadDay(NamedTuple):
    """A row of the troubleshooting table: the symptom, and the commands of the fix as lists of words."""
    sign: str
    commands: list


def bad_days():
    """The rows of the troubleshooting table, keyed by the incident in lower case."""
    page = (ROOT / "docs/operate/troubleshooting.md").read_text()
    section = page.split("\n## Common incidents\n")[1].split("\n## ")[0]
    lines = [re.split(r" \| ", line.strip("| ")) for line in section.splitlines() if line.startswith("|")]
    return {what.lower(): BadDay(re.search("`(.*?)`", sign)[1],
                                 [each.split() for each in re.findall("`belfry (.*?)`", fix)])
            for what, sign, fix in lines[2:]}
