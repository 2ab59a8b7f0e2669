#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The third-party code in Belfry's packages: what is compiled into the programs, the libraries that they load, and the
notices of both.

  tools/third_party.py BUILD PREFIX     completes the Debian package of the build directory BUILD, which is in PREFIX
"""
import pathlib
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable

import build
from commands import Failure, output_of

# belfryd opens it at this path, from the folder above its own.
RAFT = pathlib.Path("lib/belfry/libbelfry-raft.so")
HEADER_LIBRARIES = ("libcli11-dev", "nlohmann-json3-dev")
# glibc's parts work only with the loader of the same build, so they are the system's.
C_LIBRARY = re.compile(r"ld-linux.*|lib(c|m|mvec|dl|rt|pthread|resolv|util|anl)\.so\.\d+")
# The runtime libraries of a GCC that is newer than Debian's count as a package of this name.
GCC_RUNTIME = "gcc-runtime"
GCC_LIBRARY = re.compile(r"lib(stdc\+\+|gcc_s|atomic)\.so\..*")
GCC_NOTICE = """These runtime libraries belong to GCC {version}, and are not Debian's files.
Their license is the GNU GPL, version 3, with the GCC Runtime Library Exception.
Their source code is at https://gcc.gnu.org/releases.html.

The notice of Debian's build of the same libraries follows.

"""

# The installed files that each Debian package has a part in.
Origins = dict[str, set[str]]


def libraries_of(file: pathlib.Path) -> dict[str, pathlib.Path]:
    """All that the loader loads for it, except the C library, by soname."""
    found = {}
    for name, path in re.findall(r"^\s*(\S+) => (.*?)(?: \(0x\w+\))?$", output_of("ldd", file), re.MULTILINE):
        if path == "not found":
            raise Failure(f"{file} needs {name}, which is not on this machine")
        if not C_LIBRARY.fullmatch(pathlib.Path(name).name):
            found[name] = pathlib.Path(path).resolve()
    return found


def packages_of(files: list[pathlib.Path]) -> dict[pathlib.Path, str]:
    """The Debian package that has each file."""
    # /lib is a link to /usr/lib, and dpkg knows a file by only one of its two paths.
    spellings = {spelling: file for file in files for spelling in (str(file), str(file).removeprefix("/usr"))}
    listed = subprocess.run(["dpkg-query", "--search", *spellings], capture_output=True, text=True, check=False).stdout
    found = {spellings[path]: package for package, path in re.findall(r"^([^\s:,]+)\S*: (/.*)$", listed, re.MULTILINE)}
    for file in files:
        if file not in found and not GCC_LIBRARY.fullmatch(file.name):
            raise Failure(f"{file} is in no Debian package, so its license is unknown")
    return dict.fromkeys(files, GCC_RUNTIME) | found


def source_of(package: str) -> str:
    """As NAME=VERSION."""
    if package == GCC_RUNTIME:
        return f"gcc={gcc_version()}"
    return output_of("dpkg-query", "--show", "--showformat=${source:Package}=${source:Version}\n", package).split()[0]


def gcc_version() -> str:
    return output_of("g++", "-dumpfullversion").strip()


def copy_libraries(libraries: dict[str, pathlib.Path], prefix: pathlib.Path) -> Origins:
    """Beside the Raft library, each under its soname, and without links, which npm does not unpack."""
    origins: Origins = defaultdict(set)
    packages = packages_of(list(libraries.values()))
    for name, file in libraries.items():
        place = RAFT.with_name(name)
        shutil.copyfile(file, prefix / place)
        if packages[file] == GCC_RUNTIME:
            output_of("strip", "--strip-unneeded", prefix / place)
        origins[packages[file]].add(str(place))
    return origins


def compiled_in(directory: pathlib.Path) -> Origins:
    """The Go packages in the Raft library, Go's runtime included, gRPC's .proto files, header-only libraries, and
    llhttp where it is compiled from its sources."""
    first_file = '{{if and .GoFiles (ne .Name "main")}}{{.Dir}}/{{index .GoFiles 0}}{{end}}'
    listed = output_of("go", "list", "-deps", "-f", first_file, cwd=build.ROOT / "broker/replicas/raft/raft_core",
                       **build.go_environment(directory))
    health = pathlib.Path(build.cached(directory, "GRPC_PROTO_ROOT"), "grpc/health/v1/health.proto")
    places = {pathlib.Path(line).resolve(): str(RAFT) for line in listed.splitlines()} | {health: "bin"}
    if llhttp := build.cached(directory, "llhttp_SOURCE_DIR"):
        places[pathlib.Path(llhttp, "llhttp.c")] = "bin"
    origins: Origins = defaultdict(set, {package: {"bin"} for package in HEADER_LIBRARIES})
    for file, package in packages_of(list(places)).items():
        origins[package].add(places[file])
    return origins


def copy_notices(packages: Iterable[str], folder: pathlib.Path) -> None:
    """As PACKAGE.txt."""
    folder.mkdir(parents=True, exist_ok=True)
    for package in packages:
        is_runtime = package == GCC_RUNTIME
        notice = pathlib.Path("/usr/share/doc", "libstdc++6" if is_runtime else package, "copyright")
        if not notice.is_file():
            raise Failure(f"{notice} is missing; reinstall the package {notice.parent.name}")
        preface = GCC_NOTICE.format(version=gcc_version()) if is_runtime else ""
        (folder / f"{package}.txt").write_bytes(preface.encode() + notice.read_bytes())


def complete_debian_package(directory: pathlib.Path, prefix: pathlib.Path) -> None:
    """Adds GCC's runtime libraries, unless the package can depend on Debian's, and the notices."""
    loaded = {name: file for name, file in libraries_of(directory / "bin/belfryd").items()
              if GCC_LIBRARY.fullmatch(name)}
    packages = packages_of(list(loaded.values()))
    bundled = copy_libraries({name: file for name, file in loaded.items() if packages[file] == GCC_RUNTIME}, prefix)
    copy_notices(compiled_in(directory) | bundled, prefix / "share/doc/belfry/third-party")


if __name__ == "__main__":
    try:
        complete_debian_package(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
    except Failure as failure:
        sys.exit(f"third_party: {failure}")
