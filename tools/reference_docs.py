#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What ./dev docs does after building: writes the references of commands, settings, metrics and errors.

  tools/reference_docs.py [--bin DIR]     DIR has belfry and belfryd (default: build/release/bin)

Each page in docs/reference is written by hand, except between "<!-- generated: NAME -->" and "<!-- end -->".
"""
import argparse
import pathlib
import re
import sys
from collections.abc import Callable

import reference_commands
import reference_errors
import reference_metrics
import reference_settings
from programs import Trouble
from reference_markdown import PAGES, ROOT

GENERATORS: dict[str, Callable[[pathlib.Path], dict[str, str]]] = {
    "commands.md": reference_commands.parts,
    "settings.md": lambda _: reference_settings.parts(),
    "metrics.md": reference_metrics.parts,
    "errors.md": lambda _: reference_errors.parts(),
}
PART = re.compile(r"^<!-- generated: ([\w -]+) -->\n.*?^<!-- end -->$", re.MULTILINE | re.DOTALL)


def fill(page: str, parts: dict[str, str]) -> str:
    """The page with these texts between its markers. It must have exactly one pair of markers for each."""
    marked = sorted(PART.findall(page))
    if marked != sorted(parts):
        raise Trouble(f"the page has markers for {marked}, but needs markers for {sorted(parts)}")
    return PART.sub(lambda part: f"<!-- generated: {part[1]} -->\n\n{parts[part[1]]}\n\n<!-- end -->", page)


def current(name: str, binaries: pathlib.Path) -> str:
    """What the page of this name should contain."""
    return fill((PAGES / name).read_text(), GENERATORS[name](binaries))


def main() -> int:
    parser = argparse.ArgumentParser(prog="dev docs", description="Writes the generated pages of docs/reference.")
    parser.add_argument("--bin", metavar="DIR", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help="directory with belfry and belfryd (default: build/release/bin)")
    binaries = parser.parse_args().bin.resolve()
    for name in GENERATORS:
        path = PAGES / name
        try:
            text = current(name, binaries)
        except (Trouble, OSError) as trouble:
            sys.exit(f"docs: {path.relative_to(ROOT)}: {trouble}")
        if text != path.read_text():
            path.write_text(text)
            print(f"docs: updated {path.relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
