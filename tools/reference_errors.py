# SPDX-License-Identifier: Apache-2.0
"""The generated parts of docs/reference/errors.md: the catalogue in common/error_code.h and .cc."""
import re
from collections import defaultdict
from typing import NamedTuple

from programs import Trouble
from reference_markdown import ROOT, inline, table

ENTRY = re.compile(r'((?:^ +//.*\n)*) +{ErrorCode::k(\w+),\s+"(\w+)",\s+((?:"(?:[^"\\]|\\.)*"\s*)+),\s+(true|false)}',
                   re.MULTILINE)
COLUMNS = ("code", "name", "message", "details", "retryable", "gRPC status")
# How many of the columns a table has, if not all but the last.
WIDTHS = {"session errors": 6, "notices": 4}


class Entry(NamedTuple):
    name: str
    message: str
    details: str
    retryable: str


def entries() -> dict[str, Entry]:
    """By enumerator, without its "k"."""
    found = {}
    for comment, code, name, literals, retryable in ENTRY.findall((ROOT / "common/error_code.cc").read_text()):
        message = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals)).replace('\\"', '"')
        details = " ".join(re.findall(r"// (.*)", comment))
        found[code] = Entry(name, inline(message), inline(details), "yes" if retryable == "true" else "no")
    return found


def grpc_statuses() -> dict[str, str]:
    """By enumerator, from the switch in StatusCodeOf; "" is its default."""
    source = (ROOT / "broker/frontend/grpc/convert.cc").read_text()
    switch = source.partition("StatusCode StatusCodeOf(")[2].partition("\n}")[0]
    statuses = {}
    for labels, status in re.findall(r"(.*?)return StatusCode::k(\w+);", switch, re.DOTALL):
        for code in re.findall(r"case ErrorCode::k(\w+):|default:", labels):
            statuses[code] = re.sub(r"\B([A-Z])", r"_\1", status).upper()
    if "" not in statuses:
        raise Trouble("broker/frontend/grpc/convert.cc has no StatusCodeOf with a default")
    return statuses


def parts() -> dict[str, str]:
    known, statuses = entries(), grpc_statuses()
    enum = (ROOT / "common/error_code.h").read_text().partition("kNone = 0,")[2].partition("};")[0]
    rows = defaultdict(list)
    kind = ""
    for heading, code, number in re.findall(r"// ([\w ]+):|k(\w+) = (\d+),", enum):
        if heading:
            kind = heading.lower()
        elif code in known:
            rows[kind].append((number, *known[code], statuses.get(code, statuses[""]))[:WIDTHS.get(kind, 5)])
        else:
            raise Trouble(f"common/error_code.cc has no entry for k{code}")
    return {kind: table(COLUMNS[:len(each[0])], each) for kind, each in rows.items()}
