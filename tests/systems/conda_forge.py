# SPDX-License-Identifier: Apache-2.0
"""Programs and libraries that Debian lacks, or has only in older versions."""
import pathlib
import shutil
import subprocess

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "build/systems"
MICROMAMBA = shutil.which("micromamba")


def micromamba(command, prefix, *words):
    assert MICROMAMBA, "this test needs micromamba on the PATH"
    subprocess.run([MICROMAMBA, command, "--yes", "--quiet", "--prefix", prefix, "--override-channels",
                    "--channel", "conda-forge", *words], stdin=subprocess.DEVNULL, check=True)


def install(name, *packages):
    """Into a new folder, which it returns."""
    prefix = FOLDER / name
    shutil.rmtree(prefix, ignore_errors=True)
    micromamba("create", prefix, *packages)
    return prefix


def program(name):
    """From the PATH, or else from the package of that name. None: there is no micromamba either."""
    installed = FOLDER / name / "bin" / name
    if not shutil.which(name) and not installed.exists() and MICROMAMBA:
        install(name, name)
    return shutil.which(name) or shutil.which(installed)
