# SPDX-License-Identifier: Apache-2.0
"""Lets the archive that is built on Debian 12 run with glibc 2.35, as on Ubuntu 22.04.

Debian's libcrypt imports a function that glibc 2.36 added, as does a libstdc++ that was built there. The archive's
copies import it without a version instead, and load a small library that has it. Where glibc has the function, either
definition may be used."""
import pathlib
import re

from commands import output_of

VERSION = "GLIBC_2.36"
FUNCTIONS = {"arc4random", "arc4random_buf"}
LIBRARY = "libbelfry-arc4random.so"
SOURCE = pathlib.Path(__file__).resolve().parent.parent / "deploy/arc4random.c"
# Of Elf64_Vernaux, in bytes.
HASH_AT, NAME_AT, FIELD_BYTES = 0, 8, 4


def versions_needed(*files: pathlib.Path) -> set[tuple[int, int]]:
    """Of glibc."""
    listed = output_of("readelf", "--version-info", *files)
    return {(int(major), int(minor)) for major, minor in re.findall(r"Name: GLIBC_(\d+)\.(\d+)", listed)}


def drop_requirement(file: pathlib.Path) -> None:
    """The loader checks each version in the file's list, used or not, and patchelf cannot remove one. So the entry
    becomes a copy of another entry for the C library."""
    listed = output_of("readelf", "--version-info", "--wide", file)
    (section,) = re.findall(r"Version needs section.*\n.*Offset: (0x\w+)", listed)
    (of_libc,) = re.findall(r"File: libc\.so\.6 .*\n((?:.*Name: .*\n)+)", listed)
    places = {name: int(section, 16) + int(place, 16) for place, name in re.findall(r"(0x\w+): +Name: (\S+)", of_libc)}
    dropped = places.pop(VERSION)
    kept = min(places.values())
    content = bytearray(file.read_bytes())
    for field in HASH_AT, NAME_AT:
        content[dropped + field:dropped + field + FIELD_BYTES] = content[kept + field:kept + field + FIELD_BYTES]
    file.write_bytes(content)


def adapt(folder: pathlib.Path) -> list[str]:
    """Changes the libraries in `folder`, and returns the names of those that it changed."""
    files = sorted(folder.iterdir())
    # A newer system's libraries need much more than these functions.
    if f"GLIBC_{'.'.join(map(str, max(versions_needed(*files))))}" != VERSION:
        return []
    changed = []
    for file in files:
        imports = set(re.findall(rf" UND (\w+)@{VERSION} ", output_of("readelf", "--dyn-syms", "--wide", file)))
        if imports and imports <= FUNCTIONS:
            for function in imports:
                output_of("patchelf", "--clear-symbol-version", function, file)
            drop_requirement(file)
            output_of("patchelf", "--add-needed", LIBRARY, file)
            changed.append(file.name)
    if changed:
        output_of("cc", "-O2", "-s", "-shared", "-fPIC", f"-Wl,-soname,{LIBRARY},-z,relro,-z,now", SOURCE,
                  "-o", folder / LIBRARY)
    return changed
