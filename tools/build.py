#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Configures and builds a preset of CMakePresets.json, and shows the progress on a terminal or in a log.

  tools/build.py PRESET [TARGET...]
"""
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence

ROOT = pathlib.Path(__file__).resolve().parent.parent
# Ninja's "[12/340] Building ..." and ctest's " 12/340 Test #7: ...".
STEP = re.compile(rb"[\[ ]*(\d+)/(\d+)(\] | Test )")
PROGRESS_SECONDS = 30.0


class BuildFailed(Exception):
    pass


def directory_of(preset: str) -> pathlib.Path:
    """The tests are built beside the release, so that the product is compiled once."""
    return ROOT / "build" / ("release" if preset == "dev" else preset)


def machine(directory: pathlib.Path | None = None) -> dict[str, int]:
    """The cores and memory_mib that this process may use, and the spare_mib that the build in `directory` leaves."""
    jobs = cached(directory, "BELFRY_JOBS") if directory else "auto"
    plan = subprocess.run(["cmake", f"-DBELFRY_JOBS={jobs}", "-P", ROOT / "cmake/BelfryMachine.cmake"],
                          capture_output=True, text=True, check=True)
    return {name: int(number) for name, number in re.findall(r"(\w+)=(-?\d+)", plan.stdout)}


def cached(directory: pathlib.Path, name: str) -> str:
    """A variable of CMake's cache in this build directory."""
    found = re.search(rf"^{name}:\w+=(.*)$", (directory / "CMakeCache.txt").read_text(), re.MULTILINE)
    return found[1] if found else ""


def go_environment(directory: pathlib.Path) -> dict[str, str]:
    """With which Go finds the sources that this build directory uses."""
    return {"GO111MODULE": "off", "GOPATH": cached(directory, "BELFRY_GOPATH")}


def say(text: str) -> None:
    """In one write, since a build and tests report at the same time."""
    print(f"dev: {text}\n", end="", flush=True)


def run_logged(what: str, words: Sequence[str], log: pathlib.Path, environment: Mapping[str, str] = os.environ) -> int:
    """Writes the program's output to `log`, prints its progress now and then, and returns its exit status."""
    begun = shown = time.monotonic()
    with (open(log, "wb", buffering=0) as file,
          subprocess.Popen(words, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT) as process):
        assert process.stdout is not None
        for line in process.stdout:
            file.write(line)
            step = STEP.match(line)
            if step and time.monotonic() - shown >= PROGRESS_SECONDS:
                shown = time.monotonic()
                minutes, seconds = divmod(round(shown - begun), 60)
                say(f"{what}: {int(step[1])} of {int(step[2])} after {minutes}:{seconds:02}")
    return process.returncode


def tail(log: pathlib.Path) -> str:
    return "\n".join(log.read_text(errors="replace").splitlines()[-60:])


def configure(preset: str, *options: str) -> None:
    log = ROOT / f"build/{preset}.configure.log"
    log.parent.mkdir(exist_ok=True)
    if run_logged(f"configuring {preset}", ["cmake", "--preset", preset, *options], log) != 0:
        raise BuildFailed(f"{tail(log)}\ndev: cmake could not configure the preset {preset}; "
                          "docs/start/build.md says what Belfry needs")


def build(preset: str, *targets: str, nice: int = 0) -> None:
    """Without targets, those of the preset. `nice`: the build yields to other work, which also keeps the terminal."""
    words = ["nice", "-n", str(nice), "cmake", "--build", "--preset", preset, "--parallel",
             cached(directory_of(preset), "BELFRY_PLANNED_JOBS")]
    words += ["--target", *targets] if targets else []
    failed = f"dev: the build of preset {preset} failed"
    if sys.stdout.isatty() and nice == 0:
        if subprocess.run(words, cwd=ROOT, check=False).returncode != 0:
            raise BuildFailed(failed)
        return
    log = ROOT / f"build/{preset}.build.log"
    if run_logged(f"building {preset}", words, log) != 0:
        raise BuildFailed(f"{tail(log)}\n{failed}; its output is in {log.relative_to(ROOT)}")


if __name__ == "__main__":
    try:
        configure(sys.argv[1])
        build(*sys.argv[1:])
    except BuildFailed as failure:
        sys.exit(str(failure))
    except KeyboardInterrupt:
        sys.exit(130)
