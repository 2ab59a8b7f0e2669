# SPDX-License-Identifier: Apache-2.0
"""A small Debian for the Dockerfile to begin with, made of packages that this machine has: nothing is fetched."""
import pathlib
import re

from own_namespaces import run

INFO = pathlib.Path("/var/lib/dpkg/info")
NOT_NEEDED = re.compile(r"usr/share/(doc|man|locale|info)/.")
MERGED = ("bin", "sbin", "lib", "lib32", "lib64", "libx32")
# As in debian:12-slim.
SLIM = "path-exclude /usr/share/doc/*\npath-include /usr/share/doc/*/copyright\n"


def installed():
    """Package: what it needs, and whether every Debian has it. Names that others provide are there, too."""
    packages = {}
    provided = {}
    form = "${Package}\t${Priority}\t${Pre-Depends}, ${Depends}\t${Provides}\n"
    for line in run("dpkg-query", "-W", "-f", form).splitlines():
        name, priority, needs, provides = line.split("\t")
        packages[name] = (priority == "required", names_in(needs))
        provided.update({each: name for (each,) in names_in(provides)})
    return packages, provided


def names_in(relations):
    """ "a (>= 1) | b, c:any" is [["a", "b"], ["c"]]."""
    return [[re.match(r"[^\s:(]+", choice.strip()).group() for choice in each.split("|")]
            for each in relations.split(",") if each.strip()]


def with_what_they_need(wanted):
    packages, provided = installed()
    found = set()
    left = [*wanted, *(name for name, (required, _) in packages.items() if required)]
    while left:
        name = left.pop()
        name = name if name in packages else provided[name]
        if name in found:
            continue
        found.add(name)
        for choices in packages[name][1]:
            left.append(next(each for each in choices if each in packages or each in provided))
    return sorted(found)


def redirected_libraries(files):
    """Link: its package's library, where ldconfig has pointed the link at a newer one, such as GCC's libstdc++."""
    versions = {found[1]: file for file in files if (found := re.fullmatch(r"(.*\.so\.\d+)\.[\d.]+", file))}
    return {link: pathlib.Path(file).name for link, file in versions.items()
            if link in files and str(pathlib.Path("/", link).resolve())[1:] not in files}


def make(tar, wanted, scratch):
    """Writes a root folder with these packages, and what they need, to `tar`."""
    names = with_what_they_need(wanted)
    links = {each for each in MERGED if pathlib.Path("/", each).is_symlink()}
    files = {f"{INFO}/format"[1:], *links}
    for name in names:
        for info in (*INFO.glob(f"{name}.*"), *INFO.glob(f"{name}:*")):
            files.add(str(info)[1:])
            if info.suffix != ".list":
                continue
            for path in info.read_text().splitlines():
                folder, _, rest = path[1:].partition("/")
                path = f"usr/{path[1:]}" if folder in links and rest else path[1:]
                if path not in ("", ".", *MERGED) and not NOT_NEEDED.match(path):
                    files.add(path)
    listed = scratch / "files"
    redirected = redirected_libraries(files)
    listed.write_text("\n".join(sorted(files - redirected.keys())))
    run("tar", "-C", "/", "-cf", tar, "--no-recursion", "--ignore-failed-read", "-T", listed)

    own = scratch / "own"
    (own / "var/lib/dpkg").mkdir(parents=True)
    (own / "var/lib/dpkg/status").write_text(run("dpkg-query", "-s", *names))
    slim = "etc/dpkg/dpkg.cfg.d/docker"
    (own / slim).parent.mkdir(parents=True)
    (own / slim).write_text(SLIM)
    for name in ("passwd", "group"):
        (own / "etc" / name).write_bytes(pathlib.Path(f"/usr/share/base-passwd/{name}.master").read_bytes())
    (own / "tmp").mkdir()
    (own / "tmp").chmod(0o1777)
    for link, library in redirected.items():
        (own / link).parent.mkdir(parents=True, exist_ok=True)
        (own / link).symlink_to(library)
    run("tar", "-C", own, "-rf", tar, "etc/passwd", "etc/group", slim, "var/lib/dpkg/status", "tmp", *redirected)
