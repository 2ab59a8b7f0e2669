#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs tests that are already built, and prints the CPU time and the wall time of each, in seconds. CPU time includes
all processes that a test has waited for. The options select tests, as for ctest:

  tools/test_costs.py -LE 'lint|long' | sort -rn | head
"""
import concurrent.futures
import json
import os
import subprocess
import sys
import tempfile
import time
from typing import Any

import build
from test_run import at_once


def properties_of(test: dict[str, Any]) -> dict[str, Any]:
    return {each["name"]: each["value"] for each in test["properties"]}


def measure(test: dict[str, Any]) -> bool:
    """Returns whether the test has passed. The output of a failed test goes to standard error."""
    properties = properties_of(test)
    words = ["timeout", "--foreground", str(properties["TIMEOUT"]), "env", *properties.get("ENVIRONMENT", [])]
    begun = time.monotonic()
    with (tempfile.TemporaryFile("w+", errors="replace") as output,
          subprocess.Popen([*words, *test["command"]], cwd=properties["WORKING_DIRECTORY"], stdin=subprocess.DEVNULL,
                           stdout=output, stderr=output) as process):
        _, status, usage = os.wait4(process.pid, 0)
        line = f"{usage.ru_utime + usage.ru_stime:8.2f} {time.monotonic() - begun:8.2f}  {test['name']}"
        print(f"{line}{' FAILED' if status else ''}\n", end="", flush=True)
        if status:
            output.seek(0)
            print(f"{test['name']} failed:\n{output.read()}", file=sys.stderr, flush=True)
    return status == 0


def main() -> int:
    listed = subprocess.run(["ctest", "--show-only=json-v1", *sys.argv[1:]], cwd=build.directory_of("dev"),
                            stdout=subprocess.PIPE, check=True)
    tests = json.loads(listed.stdout)["tests"]
    if not tests or not all("command" in test for test in tests):
        sys.exit("no test matches, or some are not built; run ./dev build first")
    results: list[bool] = []
    with concurrent.futures.ThreadPoolExecutor(at_once()) as pool:
        for is_later in (False, True):
            results += pool.map(measure, [test for test in tests
                                          if ("FIXTURES_REQUIRED" in properties_of(test)) == is_later])
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
