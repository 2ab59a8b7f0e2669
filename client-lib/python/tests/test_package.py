# SPDX-License-Identifier: Apache-2.0
"""The package as its users get it: installed by pip into an empty virtual environment, with the examples of its page.
No package index is used, so hpack comes from a wheel that is made of the system's copy."""
import pathlib
import re
import shutil
import subprocess
import sys
import zipfile

import hpack
import pytest

import belfry
from stage import PACKAGE, ROOT, command, in_development_mode

PAGE = (ROOT / "docs/connect/python.md").read_text()


def run(*words, **options):
    done = subprocess.run([*map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


def blocks(section):
    return re.findall(r"^```python\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)


def section(title):
    return PAGE.split(f"\n## {title}\n")[1].split("\n## ")[0]


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """A git repository with the package at its place, and a directory of wheels."""
    directory = tmp_path_factory.mktemp("source")
    shutil.copytree(PACKAGE, directory / "client-lib/python", ignore=shutil.ignore_patterns("__pycache__", ".*_cache"))
    for words in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm test"):
        run("git", *words.split(), cwd=directory)
    wheels = directory / "wheels"
    shutil.copytree("/usr/share/python-wheels", wheels)  # setuptools and wheel, to build with
    run(sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", wheels, directory / "client-lib/python")
    with zipfile.ZipFile(wheels / "hpack-4.0.0-py3-none-any.whl", "w") as wheel:
        for file in pathlib.Path(hpack.__file__).parent.glob("*.py"):
            wheel.write(file, f"hpack/{file.name}")
        for name, text in {"METADATA": "Metadata-Version: 2.1\nName: hpack\nVersion: 4.0.0\n", "RECORD": "",
                           "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}.items():
            wheel.writestr(f"hpack-4.0.0.dist-info/{name}", text)
    return directory


def install(stage, source, what, *options):
    run(sys.executable, "-m", "venv", "--without-pip", *options, stage.directory / "venv")
    python = stage.directory / "venv/bin/python"
    run(sys.executable, "-m", "pip", "--python", python, "install", "--no-index", "--no-cache-dir", "--no-compile",
        "--find-links", source / "wheels", what)
    return python


@pytest.mark.parametrize("origin", ["wheel", "git"])
def test_the_first_example_in_an_empty_environment(stage, broker, source, origin):
    from_git = re.search(r'pip install "(belfry @ .*)"', PAGE)[1].replace("URL", f"file://localhost{source}")
    python = install(stage, source, source / f"wheels/belfry-{belfry.__version__}-py3-none-any.whl" if origin == "wheel"
                     else from_git)
    example = blocks(PAGE)[0].replace("127.0.0.1:7450", broker.address)
    assert run(python, "-I", *in_development_mode(example), cwd=stage.directory) == "town.square hello\n"
    site, = (stage.directory / "venv/lib").glob("python*/site-packages")
    assert {path.name for path in site.iterdir() if "-info" not in path.name} == {"belfry", "hpack"}
    assert (site / "belfry/py.typed").exists()
    assert "License: Apache-2.0" in next(site.glob("belfry-*/METADATA")).read_text()


def test_pytest_finds_the_fixture(stage, source):
    python = install(stage, source, "belfry", "--system-site-packages")
    (stage.directory / "test_own.py").write_text(blocks(section("Test with pytest"))[0])
    kept = stage.directory / "kept"
    assert "1 passed" in run(python, "-m", "pytest", "-q", f"--basetemp={kept}", "test_own.py", cwd=stage.directory)
    assert list(kept.glob("*/belfryd.log")) and not list(kept.glob("*/data"))


def test_the_other_examples_of_the_page(stage):
    broker = stage.broker()
    command(broker, "wait")
    asynchronous = blocks(PAGE.split("\n## Blocking client\n")[0])[1:]
    body = "".join(f"    {line}\n" for line in "\n".join(asynchronous).splitlines())
    program = ("import asyncio, belfry\nfrom datetime import timedelta\nasync def main():\n"
               f"{body}    await client.close()\nasyncio.run(main())\n{blocks(section('Blocking client'))[0]}")
    output = stage.output_of("-W", "error", "-c", program.replace("127.0.0.1:7450", broker.address))
    printed = re.findall(r"print\(.*\) +# (.*)", program)
    assert len(printed) > 5 and [line for line in output.splitlines() if line in printed] == printed, output
