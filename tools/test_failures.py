# SPDX-License-Identifier: Apache-2.0
"""Decides from a failed test's output whether it may run again.

A busy machine can make a test miss a deadline or fail to set up. It cannot excuse a loss, a repeat, a reordering or a
wrong result. So a test runs again only if each failure that it reports is known to be of the first kind.

Most waits are oracles: if the messages never come, they are lost. Only a wait for servers and connections is set-up."""
import re

# Where the report of one failure begins.
REPORT = re.compile(r"""
      ^\S+:\d+:\ Failure$ | ^unknown\ file:\ Failure$  # GoogleTest
    | ^={70}\n(?=(?:FAIL|ERROR):\ )                    # unittest
    | ^(?=_+\ .+\ _+$)                                 # pytest
    | ^test\ at\ \S+:\d+:\d+$                          # node:test
""", re.MULTILINE | re.VERBOSE)
# Where it ends, unless the next one begins first.
END = re.compile(r"^\[  FAILED  \]|^-{70}\nRan \d+ test|^-+ Captured |^=+ short test summary", re.MULTILINE)
TIMEOUT = re.compile(r"""
      ^Value\ of:\ [^\n]*\bWait(?:For|Until)(?:Joined|Connected|Serving)\(.*\n\ +Actual:\ false$
    | ^(?:E\ +|\ *)(?:Assertion)?Error:\ not\ within\ [\d.]+\ m?s:\ [^\n]*
      \b(?:(?:is|are)\ (?:ready|up|listening|linked|connected)|listens|serves$|leaders?$|leaders\ are|broker\ starts)\b
    | ^\ *'test\ timed\ out\ after\ \d+ms'
""", re.MULTILINE | re.VERBOSE)
SET_UP = re.compile(r", in setUp(?:Class)?$|^_+ ERROR at setup of |Address already in use|EADDRINUSE", re.MULTILINE)
# A report of missing messages counts, even if it is also one of set-up.
LOSS = re.compile(r"\b(?:is|are) lost\b|(?:^Value of|: not within [\d.]+ m?s): .*(?:arriv|receiv|deliver|are read)",
                  re.MULTILINE)
# These count whatever else the output says.
FATAL = re.compile(r"WARNING: ThreadSanitizer|ERROR: .*Sanitizer|: runtime error: |^terminate called", re.MULTILINE)
# The frameworks mark a failed case at once, and report it only at their end.
FAILED_CASE = re.compile(r"\.\.\. (?:FAIL|ERROR)$|^\s*✖ |^(?:\S+\.py )?[.sxX]*[FE][.sxXFE]*(?: +\[.*)?$"
                         r"|^\S+\.py \.*[FE]", re.MULTILINE)


def reports_in(output: str) -> list[str]:
    return [END.split(report, maxsplit=1)[0] for report in REPORT.split(output)[1:]]


def may_run_again(output: str, was_cut_off: bool) -> bool:
    """`was_cut_off`: ctest ended the test at its time limit, or did not start it because its fixture had failed."""
    if FATAL.search(output):
        return False
    reports = reports_in(output)
    if not reports:
        return was_cut_off and not FAILED_CASE.search(output)
    return all((TIMEOUT.search(each) or SET_UP.search(each)) and not LOSS.search(each) for each in reports)
