# SPDX-License-Identifier: Apache-2.0
"""One run of ./dev test: it calls ctest, runs a few tests that timed out again, counts the results, and reports what
took long and what is unsteady."""
import functools
import os
import pathlib
import re
import sys
import tempfile
import time
import xml.etree.ElementTree
from collections import Counter
from typing import NamedTuple

import build
from test_failures import may_run_again

# Of the hungriest tests, with their brokers and browsers.
TEST_MIB = 1000
SLOWEST = 10
# ctest cuts the output in its report, where a failure must not be missed.
OUTPUT_BYTES_MAX = 1 << 28
# On a busy machine a broker, its clients and a browser can miss any deadline. More timeouts than this have a cause.
AGAIN_MAX = 5
# Tests remove their temporary files. Programs leave these: the folder in which a killed broker counts its failures, and
# caches.
OF_OTHER_PROGRAMS = re.compile(r"belfry-\d+-[0-9a-f]{16}$|node-compile-cache|\.?org\.chromium\.")
UNSTEADY = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "belfry/unsteady-tests"


@functools.cache
def at_once() -> int:
    """More than there are cores, so that tests that compute run beside tests that wait."""
    machine = build.machine()
    return max(1, min(2 * machine["cores"], machine["memory_mib"] // TEST_MIB))


class Result(NamedTuple):
    name: str
    outcome: str  # passed, skipped, failed
    seconds: float
    output: str
    # By ctest: at its time limit, or before its start.
    was_cut_off: bool


class Suite(NamedTuple):
    """The tests that one call of ctest runs."""
    name: str
    directory: pathlib.Path
    selection: tuple[str, ...] = ()  # options of ctest

    def run(self, *options: str, again: bool = False) -> tuple[list[Result], str]:
        """Their results, and the output of those that failed."""
        log = build.ROOT / f"build/{self.name}.{'test-alone' if again else 'test'}.log"
        report = log.with_suffix(".xml")
        report.unlink(missing_ok=True)
        # Whatever tests and the brokers that they kill leave behind goes with this folder.
        with tempfile.TemporaryDirectory(prefix="belfry-tests-", ignore_cleanup_errors=True) as temporary:
            os.chmod(temporary, 0o1777)  # some tests become another user
            words = ["ctest", "--test-dir", str(self.directory), "--output-on-failure", "--no-tests=error",
                     "--output-junit", str(report), "--test-output-size-failed", str(OUTPUT_BYTES_MAX), *options]
            build.run_logged(f"testing {self.name}", words, log, {**os.environ, "TMPDIR": temporary})
            left = left_in(pathlib.Path(temporary))
        cases = xml.etree.ElementTree.parse(report).getroot().iter("testcase") if report.exists() else []
        if left:
            build.say(f"tests of {self.name} left files in $TMPDIR, now removed: {' '.join(left)}")
        return ([Result(case.attrib["name"], outcome(case), float(case.attrib["time"]), case.findtext("system-out", ""),
                        was_cut_off(case)) for case in cases], without_passed(log.read_text(errors="replace")))


class Run:
    """What all steps of a run came to."""

    def __init__(self) -> None:
        self.passed = 0
        self.failed = 0
        self.steps: list[tuple[float, str]] = []
        # The first, failed result of each test that passed its second try.
        self.unsteady: dict[str, Result] = {}
        # Failed tests that get a second try, with their suite.
        self.doubtful: list[tuple[Suite, list[Result]]] = []

    def build(self, preset: str, *targets: str, nice: int = 0) -> None:
        what = " ".join((preset, *targets))
        build.say(f"building {what}")
        begun = time.monotonic()
        build.build(preset, *targets, nice=nice)
        self.steps.append((time.monotonic() - begun, f"build {what}"))

    def test(self, suite: Suite, second_try: bool = True) -> None:
        """`second_try` is made by `test_again`."""
        build.say(f"testing {suite.name}")
        results, output = suite.run(f"-j{at_once()}", *suite.selection)
        self.steps += [(result.seconds, f"{suite.name}: {result.name}") for result in results]
        passed, skipped, bad = (names_of(results, each) for each in ("passed", "skipped", "failed"))
        self.passed += len(passed)
        if skipped:
            print(f"dev: skipped by themselves: {' '.join(skipped)}")
        if bad or not results:
            print(output, file=sys.stderr)
        late = [result for result in results
                if result.outcome == "failed" and may_run_again(result.output, result.was_cut_off)]
        if second_try and 0 < len(late) <= AGAIN_MAX:
            self.doubtful.append((suite, late))
            self.failed += len(bad) - len(late)
        else:
            self.failed += len(bad) if results else 1

    def test_again(self) -> None:
        """Runs the few tests that timed out, or failed to set up, once more, one at a time."""
        while self.doubtful:
            suite, bad = self.doubtful.pop(0)
            print(f"dev: once more, alone: {' '.join(first.name for first in bad)}", file=sys.stderr)
            results, output = suite.run("-R", "|".join(f"^{re.escape(first.name)}$" for first in bad), again=True)
            lucky = [first for first in bad if first.name in names_of(results, "passed")]
            if len(lucky) < len(bad):
                print(output, file=sys.stderr)
            self.unsteady |= {f"{suite.name}: {first.name}": first for first in lucky}
            self.passed += len(lucky)
            self.failed += len(bad) - len(lucky)

    def close(self, remark: str = "") -> int:
        self.test_again()
        print("dev: the slowest steps:")
        for seconds, name in sorted(self.steps, reverse=True)[:SLOWEST]:
            print(f"{seconds:7.1f} s  {name}")
        if self.unsteady:
            counts = count_unsteady(list(self.unsteady))
            for name, first in self.unsteady.items():
                print(f"dev: {name} passed only when it ran again alone; {counts[name]} times so far, "
                      f"see {keep_failure(name, first)}")
        if remark:
            build.say(remark)
        print(f"{self.passed} passed, {self.failed} failed")
        return 0 if self.failed == 0 else 1


def left_in(folder: pathlib.Path) -> list[str]:
    """Its files, and one file of each of its folders that has any."""
    found = (next((path for path in (each, *each.rglob("*")) if path.is_file()), None)
             for each in folder.iterdir() if not OF_OTHER_PROGRAMS.match(each.name))
    return sorted(str(path.relative_to(folder)) for path in found if path)


def names_of(results: list[Result], wanted: str) -> list[str]:
    return [result.name for result in results if result.outcome == wanted]


def outcome(case: xml.etree.ElementTree.Element) -> str:
    if case.attrib["status"] == "run":
        return "passed"
    why = case.find("skipped")
    # A program that was not built is "skipped", too.
    return "skipped" if why is not None and why.get("message", "").startswith("SKIP_") else "failed"


def was_cut_off(case: xml.etree.ElementTree.Element) -> bool:
    return any(why.get("message") in ("Timeout", "Fixture dependency failed") for why in case)


def without_passed(log: str) -> str:
    return "\n".join(line for line in log.splitlines() if not re.match(r" *\d+/\d+ Test .* Passed|^ *Start ", line))


def count_unsteady(names: list[str]) -> Counter[str]:
    """Counts them in a file that outlives this clone: a line for each test, the worst first."""
    counts: Counter[str] = Counter()
    if UNSTEADY.exists():
        for line in UNSTEADY.read_text().splitlines():
            count, name = line.split(maxsplit=1)
            counts[name] = int(count)
    counts.update(names)
    UNSTEADY.parent.mkdir(parents=True, exist_ok=True)
    UNSTEADY.write_text("".join(f"{count:4} {name}\n" for name, count in counts.most_common()))
    return counts


def keep_failure(name: str, result: Result) -> pathlib.Path:
    """Writes the output of an unsteady test's latest failure beside the counts."""
    file = UNSTEADY.with_name("unsteady-logs") / (re.sub(r"[^\w.-]+", "-", name) + ".log")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"{result.output}\n{name} failed after {result.seconds:.1f} s\n")
    return file
