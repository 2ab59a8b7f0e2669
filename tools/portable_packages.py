#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Packs built programs with the shared libraries that they load, so that they need nothing but the C library.

  tools/portable_packages.py [--bin build/release/bin] [--into build]

It writes two files with the same bin/, lib/ and licenses/, and prints their paths:

  belfry-VERSION-linux-CPU.tar.gz    an archive to unpack anywhere
  belfry-server-VERSION.tgz          the npm package, with the launchers of deploy/npm

It runs on the Debian system that built the programs: the libraries and their licenses come from its packages.
"""
import argparse
import gzip
import json
import pathlib
import platform
import shutil
import sys
import tarfile
import tempfile

import older_glibc
from commands import Failure, output_of
from third_party import RAFT, Origins, compiled_in, copy_libraries, copy_notices, libraries_of, source_of

ROOT = pathlib.Path(__file__).resolve().parent.parent
PROGRAMS = ("belfryd", "belfry")
LIBRARIES = RAFT.parent
COMMON_LICENSES = pathlib.Path("/usr/share/common-licenses")
NODE_CPUS = {"x86_64": "x64", "aarch64": "arm64"}
# Of every packed file, as in `npm pack`: the same programs give the same bytes.
FILE_TIME = 499162500


def copy_programs(built: pathlib.Path, tree: pathlib.Path) -> Origins:
    """With their libraries."""
    own = {pathlib.Path("bin", name): built / name for name in PROGRAMS} | {RAFT: built.parent / RAFT}
    libraries: dict[str, pathlib.Path] = {}
    for file in own.values():
        if not file.is_file():
            raise Failure(f"{file} is missing; build it with ./dev build release")
        libraries |= libraries_of(file)
    own |= {LIBRARIES / name: libraries.pop(name) for name in list(libraries) if name.startswith("libbelfry")}
    for place, file in own.items():
        (tree / place).parent.mkdir(parents=True, exist_ok=True)
        output_of("strip", "--strip-unneeded", "-o", tree / place, file)
        output_of("patchelf", "--remove-rpath", tree / place)
    # RPATH and not RUNPATH: it also holds for the libraries' own needs, and it comes before
    # LD_LIBRARY_PATH, where another libstdc++ or OpenSSL may lie.
    for name in PROGRAMS:
        output_of("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", tree / "bin" / name)
    origins = compiled_in(built.parent)
    for package, files in copy_libraries(libraries, tree).items():
        origins[package] |= files
    return origins


def remove_search_paths(folder: pathlib.Path) -> list[str]:
    """A library with a RUNPATH, as Debian 13's Abseil has, would ignore the programs' RPATH. Returns their names."""
    files = [file for file in sorted(folder.iterdir()) if output_of("patchelf", "--print-rpath", file).strip()]
    for file in files:
        output_of("patchelf", "--remove-rpath", file)
    return [file.name for file in files]


def check_complete(tree: pathlib.Path) -> None:
    for program in PROGRAMS:
        for name, file in libraries_of(tree / "bin" / program).items():
            if not file.is_relative_to(tree):
                raise Failure(f"the packed {program} would load {name} from {file}")


def copy_licenses(origins: Origins, changed: list[str], tree: pathlib.Path) -> None:
    """`changed`: the libraries that differ from the system's files."""
    folder = tree / "licenses"
    (folder / "common").mkdir(parents=True)
    shutil.copyfile(ROOT / "LICENSE", tree / "LICENSE")
    copy_notices(origins, folder)
    rows = []
    for package, files in sorted(origins.items()):
        rows.append(f"| [{package}]({package}.txt) | `{source_of(package)}` | {', '.join(sorted(files))} |\n")
    for text in COMMON_LICENSES.iterdir():
        shutil.copyfile(text, folder / "common" / text.name)
    changes = f"""
`tools/portable_packages.py` in Belfry's sources has changed the search path or the list of imports of these libraries,
and none of their code: {", ".join(f"`{name}`" for name in changed)}.
""" if changed else ""
    (folder / "README.md").write_text(f"""# Third-party software

Belfry is licensed under the [Apache License 2.0](../LICENSE). This package also contains code from the packages
below, each under its own license. The texts that they cite from `{COMMON_LICENSES}` are in `common/`.

The libraries in `{LIBRARIES}` are Debian's files, except `libbelfry*` and those of `gcc-runtime`. They are linked
dynamically, so you can replace each one with your own build. Some are under the GNU LGPL: if you distribute this
package, you must also offer their source code. Each release has it in `belfry-VERSION-sources-CPU.tar`, and
`apt-get source SOURCE` downloads it. The notice of `gcc-runtime` says where its source code is.
{changes}
| Package and license | Source | Used in |
|---|---|---|
{"".join(rows)}""")


def glibc_needed(tree: pathlib.Path) -> str:
    """The oldest version that has every symbol."""
    return "%d.%d" % max(older_glibc.versions_needed(*(tree / "bin").iterdir(), *(tree / LIBRARIES).iterdir()))


def version_of(belfryd: pathlib.Path) -> str:
    return output_of(belfryd, "--version").split()[1]


def pack(target: pathlib.Path, top: str, tree: pathlib.Path, more: dict[str, pathlib.Path]) -> None:
    """The files of the tree and `more`, in a folder `top`."""
    files = {str(file.relative_to(tree)): file for file in tree.rglob("*") if file.is_file()} | more
    unfinished = target.with_name(target.name + ".new")
    with (unfinished.open("wb") as raw, gzip.GzipFile("", "wb", 6, raw, mtime=0) as zipped,
          tarfile.TarFile(fileobj=zipped, mode="w") as archive):
        for name, file in sorted(files.items()):
            entry = tarfile.TarInfo(f"{top}/{name}")
            entry.size, entry.mtime = file.stat().st_size, FILE_TIME
            entry.mode = 0o755 if name.startswith(("bin/", "commands/")) else 0o644
            with file.open("rb") as content:
                archive.addfile(entry, content)
    unfinished.replace(target)


def make(built: pathlib.Path, into: pathlib.Path) -> list[pathlib.Path]:
    into.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="belfry-package-") as folder:
        tree = pathlib.Path(folder).resolve() / "tree"
        origins = copy_programs(built, tree)
        changed = remove_search_paths(tree / LIBRARIES) + older_glibc.adapt(tree / LIBRARIES)
        copy_licenses(origins, changed, tree)
        check_complete(tree)
        version, cpu, glibc = version_of(tree / "bin/belfryd"), platform.machine(), glibc_needed(tree)

        top = f"belfry-{version}-linux-{cpu}"
        archive = into / f"{top}.tar.gz"
        pack(archive, top, tree, {"belfry.toml": ROOT / "conf/belfry.toml"})

        source = ROOT / "deploy/npm"
        manifest = json.loads((source / "package.json").read_text())
        # Not npm's "os" and "cpu": they would fail `npm install` of a whole application on a colleague's Mac.
        manifest |= {"version": version, "builtFor": {"cpu": NODE_CPUS.get(cpu, cpu), "glibc": glibc}}
        (tree / "package.json").write_text(json.dumps(manifest, indent=2) + "\n")
        scripts = [file for file in source.rglob("*") if file.suffix in (".cjs", ".mjs", ".cts", ".md")]
        package = into / f"belfry-server-{version}.tgz"
        pack(package, "package", tree, {str(file.relative_to(source)): file for file in scripts})
    return [archive, package]


def main() -> int:
    parser = argparse.ArgumentParser(prog="portable_packages", description="Makes the archive and the npm package.")
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help=f"the folder with belfryd and belfry; {RAFT} is in the folder above it")
    parser.add_argument("--into", type=pathlib.Path, default=ROOT / "build", help="where the packages go")
    options = parser.parse_args()
    try:
        print(*make(options.bin.resolve(), options.into), sep="\n")
    except (Failure, OSError) as failure:
        print(f"portable_packages: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
