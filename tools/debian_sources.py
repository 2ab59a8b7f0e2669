# SPDX-License-Identifier: Apache-2.0
"""The source packages that must accompany a release: those of the bundled Debian packages under the GPL or LGPL.

A package counts if its copyright file mentions either license, which includes some that only have their packaging
under it. A source is written as NAME=VERSION."""
import pathlib
import re
import tarfile
import tempfile

from commands import Failure, output_of
from third_party import GCC_RUNTIME

COPYLEFT = re.compile(rb"GPL|General\s+Public\s+License")


def of_archive(archive: pathlib.Path) -> set[str]:
    """From the table in its licenses/README.md. Debian lacks those of GCC's runtime, whose notice names their place."""
    with tarfile.open(archive) as packed:
        texts = {pathlib.Path(entry.name).name: content.read() for entry in packed
                 if "/licenses/" in entry.name and (content := packed.extractfile(entry))}
    rows = re.findall(r"^\| \[.*?\]\((.*?)\) \| `(\S+)` \|", texts["README.md"].decode(), re.MULTILINE)
    return {source for notice, source in rows if notice != f"{GCC_RUNTIME}.txt" and COPYLEFT.search(texts[notice])}


def of_system(root: pathlib.Path) -> set[str]:
    """Of the packages that are installed in this root folder, except Belfry's own."""
    listed = output_of("dpkg-query", f"--root={root}", "--show",
                       "--showformat=${Package} ${source:Package}=${source:Version}\n")
    sources = set()
    for package, source in map(str.split, listed.splitlines()):
        notice = root / "usr/share/doc" / package / "copyright"
        if package != "belfry" and (not notice.exists() or COPYLEFT.search(notice.read_bytes())):
            sources.add(source)
    return sources


def download(sources: set[str], folder: pathlib.Path) -> None:
    """From the repositories that this system uses. apt's own configuration and lists stay as they are."""
    folder.mkdir()
    repositories = output_of("apt-get", "indextargets", "--format", "deb-src $(REPO_URI) $(RELEASE) $(COMPONENT)",
                             "Identifier: Packages", "Origin: Debian")
    if not repositories:
        raise Failure("apt knows no Debian repository to download sources from; run apt-get update on Debian")
    with tempfile.TemporaryDirectory(prefix="belfry-apt-") as own:
        pathlib.Path(own, "sources.list").write_text("\n".join(sorted(set(repositories.splitlines()))) + "\n")
        pathlib.Path(own, "lists").mkdir()
        apt = ["apt-get", "-qq", f"-oDir::Etc::SourceList={own}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={own}/lists", f"-oDir::Cache={own}"]
        output_of(*apt, "update", "--error-on=any")
        try:
            output_of(*apt, "source", "--download-only", "--only-source", *sorted(sources), cwd=folder)
        except Failure as failure:
            raise Failure(f"{failure}\nDebian offers only the sources of current packages; "
                          "upgrade this system, or build in a new container") from None
