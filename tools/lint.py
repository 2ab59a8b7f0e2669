#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Linters for files that are newer than the first release: clang-format and clang-tidy for C++, flake8 for Python, mypy
for Python outside tests. Older files are exempt, also where they have moved.

  tools/lint.py [--all] [BUILD]     BUILD: a build folder (build/release), which knows how each file is compiled
  tools/lint.py --format            rewrites the C++ files with clang-format instead

C++ files are checked if they differ from the commit CHECKED, at which all files passed; a new clone, as in CI, checks
what was changed since then. Files that pass are remembered by their content, for all clones, and an interrupted run
continues where it was. A file is not checked again when only its includes change. --all checks every file, whatever
passed before: run it before a release, then set CHECKED to the commit that passed.

Sources of one batch are checked together, because the headers that they share take most of the time. A file in which
only comments, texts and the folders of includes have changed needs clang-format alone.
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parent.parent
FIRST_RELEASE = "66f4e1b"
CHECKED = "1ba284bd"
# A change of these concerns every file.
SETTINGS = (".clang-tidy", ".clang-format")
# The client library for Python and its users. mypy takes their settings from the library.
PYTHON_CLIENT = ("client-lib/python", "bench/python", "examples/fastapi-answers")
CLANG_TIDY = "clang-tidy-22" if shutil.which("clang-tidy-22") else "clang-tidy"
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "belfry/lint"
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.MULTILINE)
# What GCC alone knows, its precompiled headers included.
GCC_ONLY = re.compile(r"-fstack-clash-protection|-f(no-)?var-tracking.*|--param=.*|-include|.*/cmake_pch\.hxx")

# Numbers and characters come first, so that a quote in them begins no text.
TOKEN = re.compile(r"""(?P<code>\b\d[\w']*|'(?:\\.|[^'\\\n])+'|\#\s*include.*)
                     | (?P<text>\bR"(?P<end>\w*)\([\s\S]*?\)(?P=end)" | "(?:\\.|[^"\\\n])*")
                     | //(?!.*NOLINT).*""", re.VERBOSE)


class Compile(NamedTuple):
    """How a source is compiled: as itself, or in a batch of several (cmake/BelfryTargets.cmake)."""
    main_file: pathlib.Path
    flags: tuple[str, ...]


def output_of(*words: str) -> str:
    return subprocess.run(words, cwd=ROOT, check=True, capture_output=True, text=True).stdout


def differing(commit: str, kinds: str, similar: str) -> set[pathlib.Path]:
    """From the commit, those that are not in git yet included. `kinds`: of git's --diff-filter. `similar`: how much a
    file must have of an old one to count as renamed."""
    names = output_of("git", "diff", "--name-only", f"--diff-filter={kinds}", f"--find-renames={similar}", commit)
    names += output_of("git", "ls-files", "--others", "--exclude-standard")
    return {ROOT / name for name in names.splitlines() if (ROOT / name).is_file()}


def origins(commit: str) -> dict[pathlib.Path, str]:
    """The name that each file had at the commit. Follows moves commit by commit, so later edits do not hide them."""
    found = {name: name for name in output_of("git", "ls-tree", "-r", "--name-only", commit).splitlines()}
    moves = ("--diff-filter=R", "--name-status", "--find-renames=50%", "-l0")
    lines = output_of("git", "log", "--reverse", "--format=", *moves, f"{commit}..") + output_of(
        "git", "diff", *moves, "HEAD")
    for _, old, new in (line.split("\t") for line in lines.splitlines() if line):
        if old in found:
            found[new] = found.pop(old)
    return {ROOT / name: origin for name, origin in found.items()}


def new_files() -> list[pathlib.Path]:
    return sorted(differing(FIRST_RELEASE, "A", "50%") - origins(FIRST_RELEASE).keys())


def settings_changed() -> bool:
    return bool(output_of("git", "diff", "--name-only", CHECKED, "--", *SETTINGS))


def changed(files: list[pathlib.Path]) -> list[pathlib.Path]:
    """Since CHECKED."""
    since = differing(CHECKED, "AM", "100%")
    return files if settings_changed() else [file for file in files if file in since]


def code_of(source: str) -> str:
    """Without comments, the folders of includes, the contents of string literals, and differences in white space."""
    included = " ".join(sorted(map(os.path.basename, INCLUDE.findall(source))))
    code = TOKEN.sub(lambda token: token["code"] or ('""' if token["text"] else ""), INCLUDE.sub("", source))
    return re.sub(r'("")+', '""', re.sub(r" ?([^\w ]) ?", r"\1", " ".join(code.split()))) + included


def has_new_code(file: pathlib.Path, origin: str | None) -> bool:
    """Since CHECKED, when the file had the name `origin`."""
    return origin is None or code_of(output_of("git", "show", f"{CHECKED}:{origin}")) != code_of(file.read_text())


def compiles(build: pathlib.Path) -> dict[pathlib.Path, Compile]:
    """By source."""
    known = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        words = words[next(i for i, word in enumerate(words) if word.startswith("-")):words.index("-o")]
        flags = tuple(word for word in words if not GCC_ONLY.fullmatch(word))
        batch = pathlib.Path(entry["file"])
        sources = [batch]
        if batch.is_relative_to(build) and batch.exists():
            sources = [ROOT / name for name in INCLUDE.findall(batch.read_text())]
        known.update(dict.fromkeys(sources, Compile(batch, flags)))
    return known


def compile_of(file: pathlib.Path, known: dict[pathlib.Path, Compile]) -> Compile:
    """A header is compiled as its source or the nearest one is. A source of another project is compiled alone."""
    source = file.with_suffix(".cc")
    if source in known:
        return known[source]
    nearest = known[max(known, key=lambda each: len(os.path.commonpath([each, file])))]
    return nearest._replace(main_file=file) if file == source else nearest


def mark_of(file: pathlib.Path) -> pathlib.Path:
    """Exists if a file with this content has passed."""
    texts = [CLANG_TIDY.encode(), *((ROOT / name).read_bytes() for name in SETTINGS), file.read_bytes()]
    return PASSED / hashlib.sha256(b"\0".join(texts)).hexdigest()


def complaints(*words: str) -> str:
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stdout + done.stderr


def format_complaints(files: list[pathlib.Path]) -> str:
    return complaints("clang-format", "--dry-run", "-Werror", *map(str, files))


def lint_cpp(files: list[pathlib.Path], flags: tuple[str, ...]) -> str:
    """Files that are compiled together."""
    marks = [mark_of(file) for file in files]
    said = format_complaints(files)
    names = [str(file.relative_to(ROOT)) for file in files]
    with tempfile.TemporaryDirectory() as folder:
        main_file = pathlib.Path(folder) / "main.cc"
        main_file.write_text("".join(f'#include "{name}"\n' for name in names))
        # The build reports deprecations. Clang would also report those in RapidCheck's templates.
        said += complaints(CLANG_TIDY, "--extra-arg=-Wno-deprecated-declarations",
                           "--quiet", f"--config-file={ROOT}/.clang-tidy",
                           f"--header-filter=({'|'.join(map(re.escape, names))})$", str(main_file), "--", *flags)
    if not said:
        PASSED.mkdir(parents=True, exist_ok=True)
        for mark in marks:
            mark.touch()
    return said


def main() -> int:
    parser = argparse.ArgumentParser(prog="lint", description="Checks new and changed files.")
    parser.add_argument("--all", action="store_true", help="every file that is newer than the first release")
    parser.add_argument("--format", action="store_true", help="rewrite the C++ files with clang-format")
    parser.add_argument("build", metavar="BUILD", nargs="?", type=pathlib.Path, default=ROOT / "build/release")
    options = parser.parse_args()
    for commit in (FIRST_RELEASE, CHECKED):
        if subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True, check=False).returncode:
            sys.exit(f"lint: commit {commit} is not in this clone; fetch the whole history: git fetch --unshallow")
    files = new_files()
    cpp = [file for file in files if file.suffix in (".h", ".cc")]
    if options.format:
        output_of("clang-format", "-i", *map(str, cpp))
        return 0
    if not options.all:
        cpp = [file for file in changed(cpp) if not mark_of(file).exists()]
    python = [file for file in files if file.suffix == ".py"]
    checked_as = {} if options.all or settings_changed() else origins(CHECKED)
    reworded = [file for file in cpp if not has_new_code(file, checked_as.get(file))]
    said = [format_complaints(reworded)] if reworded else []
    if cpp:
        known = compiles(options.build.resolve())
        together = defaultdict(list)
        for file in cpp:
            if file not in reworded:
                together[compile_of(file, known)].append(file)
        # A header, or a source of another project, may get the flags of a source that needs none of these.
        includes = (f"-I{ROOT}", f"-I{ROOT}/client-lib/include", f"-I{options.build.resolve()}/client-lib/include",
                    f"-idirafter{options.build.resolve()}/proto/generated",
                    f"--gcc-install-dir={os.path.dirname(output_of('g++', '-print-libgcc-file-name'))}")
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            said += pool.map(lambda item: lint_cpp(item[1], item[0].flags + includes), together.items())
    if python:
        said.append(complaints("/usr/bin/python3", "-m", "flake8", *map(str, python)))
    typed = [file for file in python if "tests" not in file.relative_to(ROOT).parts]
    of_client = [file for file in typed if any(file.is_relative_to(ROOT / each) for each in PYTHON_CLIENT)]
    for checked, settings in (([file for file in typed if file not in of_client], "--allow-untyped-calls"),
                              (of_client, "--config-file=client-lib/python/pyproject.toml")):
        if checked:
            # As a namespace package, bench/grpc would hide grpc.
            said.append(complaints("/usr/bin/python3", "-m", "mypy", "--strict", settings, "--follow-imports=silent",
                                   "--no-namespace-packages", *map(str, checked)))
    text = "".join(said)
    print(text or f"{len(cpp)} C++ and {len(python)} Python files checked, all clean")
    return 1 if text else 0


if __name__ == "__main__":
    sys.exit(main())
