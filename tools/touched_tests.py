# SPDX-License-Identifier: Apache-2.0
"""Which tests a changed file touches, nearest first: what ./dev test PATH runs.

C++ is looked up in what ninja knows of the last build: the objects that read the file, and the programs made of them.
Everything else touches the tests that name it."""
import concurrent.futures
import json
import pathlib
import re
import subprocess
from dataclasses import dataclass, field

ROOT = pathlib.Path(__file__).resolve().parent.parent
CPP = (".h", ".cc")
SCRIPTS = (".py", ".sh", ".mjs")
# What a test takes that has not run here yet.
SECONDS_UNKNOWN = {"unit": 0.05, "contract": 0.2, "sim": 1.0, "integration": 10.0, "fault": 10.0}


@dataclass
class Test:
    number: int  # ctest's
    name: str
    group: str  # the script that it runs, or the name of its program
    seconds: float
    is_quick: bool


@dataclass
class Group:
    """The tests of one program, or one script."""
    name: str
    # Whether they mirror the file's folder; and of how much they are made: the fewer parts, the closer to the file.
    distance: tuple[bool, int]
    tests: list[Test] = field(default_factory=list)

    def seconds(self) -> float:
        return sum(test.seconds for test in self.tests)

    def quick(self) -> "Group":
        return Group(self.name, self.distance, [test for test in self.tests if test.is_quick])


def output_of(build: pathlib.Path, *words: str) -> str:
    return subprocess.run(words, cwd=build, check=True, capture_output=True, text=True).stdout


def known_seconds(build: pathlib.Path) -> dict[str, float]:
    """What ctest remembers of earlier runs: lines of name, runs, seconds."""
    files = [directory / "Testing/Temporary/CTestCostData.txt" for directory in (build, build / "tests/scripts")]
    lines = [line for file in files if file.exists() for line in file.read_text().split("---")[0].splitlines()]
    return {name: float(seconds) for name, _, seconds in (line.rsplit(" ", 2) for line in lines)}


def group_of(build: pathlib.Path, command: list[str]) -> str:
    script = next((word for word in command if word.endswith(SCRIPTS)), None)
    if script is not None:
        return str((ROOT / script).resolve().relative_to(ROOT))
    return next((pathlib.Path(word).name for word in command if word.startswith(str(build / "bin"))), "")


def all_tests(build: pathlib.Path) -> list[Test]:
    """Those of ./dev test --all."""
    seconds = known_seconds(build)
    found = []
    for number, test in enumerate(json.loads(output_of(build, "ctest", "--show-only=json-v1"))["tests"], 1):
        labels = [part for each in test.get("properties", []) if each["name"] == "LABELS"
                  for label in each["value"] for part in label.split("-")]
        guess = max((SECONDS_UNKNOWN.get(label, 0.0) for label in labels), default=0.05)
        group = group_of(build, test.get("command", []))
        if group and "lint" not in labels and "long" not in labels:
            found.append(Test(number, test["name"], group, seconds.get(test["name"], guess), "quick" in labels))
    return found


def readers(build: pathlib.Path, files: set[pathlib.Path]) -> set[str]:
    """The objects whose last compile read one of the files."""
    found = set()
    current = ""
    names = tuple(file.name for file in files)
    for line in output_of(build, "ninja", "-t", "deps").splitlines():
        if line.startswith("    "):
            if line.endswith(names) and (build / line.strip()).resolve() in files:
                found.add(current)
        elif line:
            current = line.split(": #deps")[0]
    return found


def that_name(file: pathlib.Path) -> set[pathlib.Path]:
    """The tests' own files that name this one: a page that they read, a module that they import."""
    name = file.stem if file.suffix == ".py" else file.name
    word = re.compile(rf"(?<![\w-]){re.escape(name)}(?![\w-])")
    candidates = [each for each in (ROOT / "tests").rglob("*") if each.suffix in CPP + SCRIPTS
                  and "node_modules" not in each.parts and each.is_file()]
    return {each for each in candidates if word.search(each.read_text(errors="replace"))}


def touched(build: pathlib.Path, files: set[pathlib.Path]) -> list[Group]:
    named = set(files)
    for file in files:
        if file.suffix not in CPP:
            named |= that_name(file)
    objects = readers(build, {file for file in named if file.suffix in CPP})
    scripts = {str(file.relative_to(ROOT)) for file in named if file.suffix in SCRIPTS}

    mirrors = tuple(f"tests/unit/{file.parent.relative_to(ROOT)}/CMakeFiles/" for file in files)
    tests: dict[str, list[Test]] = {}
    for test in all_tests(build):
        tests.setdefault(test.group, []).append(test)
    groups = [Group(name, (False, 0), tests[name]) for name in sorted(scripts & tests.keys())]
    programs = [name for name in tests if not name.endswith(SCRIPTS)] if objects else []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        inputs = pool.map(lambda name: set(output_of(build, "ninja", "-t", "inputs", f"bin/{name}").split()), programs)
        for name, parts in zip(programs, inputs):
            if objects & parts:
                elsewhere = not any(part.startswith(mirrors) for part in parts)
                groups.append(Group(name, (elsewhere, len(parts)), tests[name]))
    return sorted(groups, key=lambda group: group.distance)
