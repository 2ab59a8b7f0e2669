#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The workflows for GitHub Actions pass actionlint. Exits with 77 where it cannot be installed."""
import pathlib
import subprocess
import sys

import conda_forge

ROOT = pathlib.Path(__file__).resolve().parents[2]

if __name__ == "__main__":
    actionlint = conda_forge.program("actionlint")
    if not actionlint:
        print("neither actionlint nor micromamba is on the PATH")
        sys.exit(77)
    workflows = sorted((ROOT / ".github/workflows").glob("*.yml"))
    assert workflows
    sys.exit(subprocess.run([actionlint, *workflows], check=False).returncode)
