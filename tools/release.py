#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev release after ./dev package: collects the downloads of a release for this CPU in build/downloads.

  tools/release.py [--tag TAG] [--no-image]

The folders of several CPUs can be merged: a file without a CPU in its name is the same for all of them.
"""
import argparse
import gzip
import hashlib
import json
import os
import pathlib
import platform
import re
import resource
import shutil
import sys
import tarfile
import tempfile

import debian_sources
from commands import Failure, output_of

ROOT = pathlib.Path(__file__).resolve().parent.parent
DOWNLOADS = ROOT / "build/downloads"
CPU = platform.machine()
NODE_PACKAGE = "client-lib/node"
NPM_PACKAGES = (NODE_PACKAGE, "client-lib/socketio")
PYTHON_PACKAGE = "client-lib/python"
# Of every file in the wheel, so that each CPU's build gives the same bytes.
FILE_TIME = "499162500"


def version_of_tree(tag: str | None) -> str:
    """Fails unless the broker, the client libraries and the tag agree."""
    (version,) = re.findall(r"^project\(belfry VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE)
    others = {name: json.loads((ROOT / name / "package.json").read_text())["version"] for name in NPM_PACKAGES}
    (others[PYTHON_PACKAGE],) = re.findall(r'"(.*)"', (ROOT / PYTHON_PACKAGE / "src/belfry/_version.py").read_text())
    if tag is not None:
        others[f"the tag {tag}"] = tag.removeprefix("v")
    for name, other in others.items():
        if other != version:
            raise Failure(f"{name} does not have the version of CMakeLists.txt, {version}")
    return str(version)


def check_root_manifest(root_json: str, library_json: str) -> None:
    """Fails unless an install from a git URL, which reads the root's package.json, gives what client-lib/node packs."""
    root = json.loads(root_json)
    wanted = json.loads(library_json.replace('"./dist/', f'"./{NODE_PACKAGE}/dist/'))
    # The library's own manifest says that dist/ has ES modules. A "type" at the root would apply to the whole tree.
    del wanted["type"]
    wanted["files"] = [f"{NODE_PACKAGE}/{name}" for name in (*wanted["files"], "package.json") if name != "README.md"]
    # Only the linter needs "typescript", which is version 6: typescript-eslint does not support the compiler's version.
    wanted["devDependencies"] = {name: pin for name, pin in wanted["devDependencies"].items()
                                 if "eslint" not in name and name != "typescript"}
    for field in sorted({*root, *wanted} - {"//", "keywords", "private", "scripts"}):
        # As text, because the order of the conditions in "exports" matters.
        if json.dumps(root.get(field)) != (value := json.dumps(wanted.get(field))):
            raise Failure(f'"{field}" in package.json must be {value}, to match {NODE_PACKAGE}/package.json')


def pack_libraries(scratch: pathlib.Path) -> None:
    """From copies, which get the license. The npm packages are built already."""
    for name in *NPM_PACKAGES, PYTHON_PACKAGE:
        shutil.copytree(ROOT / name, scratch / name, ignore=shutil.ignore_patterns("node_modules"))
        shutil.copy(ROOT / "LICENSE", scratch / name)
    for name in NPM_PACKAGES:
        output_of("npm", "pack", "--ignore-scripts", "--pack-destination", DOWNLOADS, cwd=scratch / name)
    source = scratch / PYTHON_PACKAGE
    output_of(sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", DOWNLOADS, source,
              SOURCE_DATE_EPOCH=FILE_TIME)


class Buildah:
    """Builds images without a daemon. `options` go before each command."""

    def __init__(self, *options: str | pathlib.Path) -> None:
        self.options = options

    def run(self, *words: str | pathlib.Path) -> str:
        return output_of("buildah", *self.options, *words, BUILDAH_ISOLATION="chroot")

    def build(self, package: pathlib.Path, name: str) -> str:
        """deploy/Dockerfile, with this Debian package instead of its compile step. Returns the build's output."""
        # Buildah would raise these limits, which a container may forbid. It lowers its own nproc to pid_max first.
        processes = int(pathlib.Path("/proc/sys/kernel/pid_max").read_text())
        if (allowed := resource.getrlimit(resource.RLIMIT_NPROC)[1]) != resource.RLIM_INFINITY:
            processes = min(processes, allowed)
        limits = [f"--ulimit=nproc={processes}", f"--ulimit=nofile={resource.getrlimit(resource.RLIMIT_NOFILE)[1]}"]
        with tempfile.TemporaryDirectory(prefix="belfry-image-") as context:
            shutil.copy(package, context)
            return self.run("build", "--format", "docker", "--network", "host", "--build-context", f"package={context}",
                            "--file", ROOT / "deploy/Dockerfile", "--tag", name, *limits, context)

    def save(self, name: str, target: pathlib.Path) -> None:
        """For `docker load`, after which Docker knows the image by the same name."""
        with tempfile.TemporaryDirectory(prefix="belfry-image-") as folder:
            plain = pathlib.Path(folder, "image.tar")
            self.run("push", name, f"docker-archive:{plain}:{name}")
            with plain.open("rb") as source, gzip.GzipFile(target, "wb", 6, mtime=0) as zipped:
                shutil.copyfileobj(source, zipped)

    def mount(self, name: str) -> pathlib.Path:
        """The root folder of a new container."""
        return pathlib.Path(self.run("mount", self.run("from", "--pull-never", name).strip()).strip())


def make_image(package: pathlib.Path, version: str, scratch: pathlib.Path) -> set[str]:
    """Returns the copyleft sources of the packages in it."""
    # vfs needs no mounts, and works inside a container.
    buildah = Buildah("--root", scratch / "store", "--runroot", scratch / "run", "--storage-driver", "vfs")
    name = f"belfry:{version}"
    buildah.build(package, name)
    buildah.save(name, DOWNLOADS / f"belfry-{version}-image-{CPU}.tar.gz")
    return debian_sources.of_system(buildah.mount(name))


def write_checksums() -> None:
    lines = []
    for file in sorted(DOWNLOADS.iterdir()):
        with file.open("rb") as content:
            lines.append(f"{hashlib.file_digest(content, 'sha256').hexdigest()}  {file.name}\n")
    (DOWNLOADS / f"SHA256SUMS-{CPU}").write_text("".join(lines))


def make(version: str, with_image: bool, scratch: pathlib.Path) -> None:
    built = ROOT / "build"
    shutil.rmtree(DOWNLOADS, ignore_errors=True)
    DOWNLOADS.mkdir()
    archive = built / f"belfry-{version}-linux-{CPU}.tar.gz"
    for file in archive, *built.glob("*.deb"):
        shutil.copy(file, DOWNLOADS)
    shutil.copy(built / f"belfry-server-{version}.tgz", DOWNLOADS / f"belfry-server-{version}-linux-{CPU}.tgz")
    pack_libraries(scratch)
    sources = debian_sources.of_archive(archive)
    if with_image:
        (package,) = built.glob("belfry_*.deb")
        sources |= make_image(package, version, scratch)
    top = f"belfry-{version}-sources-{CPU}"
    debian_sources.download(sources, scratch / top)
    with tarfile.open(DOWNLOADS / f"{top}.tar", "w") as packed:
        packed.add(scratch / top, top)
    write_checksums()


def main() -> int:
    parser = argparse.ArgumentParser(prog="dev release", description="Makes the downloads of a release.")
    parser.add_argument("--tag", help="fail unless this tag, such as v1.2.3, names the version of the sources")
    parser.add_argument("--no-image", action="store_true", help="leave out the container image")
    parser.add_argument("--only-check", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    try:
        version = version_of_tree(options.tag)
        check_root_manifest((ROOT / "package.json").read_text(), (ROOT / NODE_PACKAGE / "package.json").read_text())
        if not options.no_image and os.geteuid() != 0:
            raise Failure("building the image needs root; run as root, or with --no-image")
        if platform.freedesktop_os_release()["ID"] != "debian":
            raise Failure("a release needs Debian, whose source packages it includes; use a container of debian:12")
        if not options.only_check:
            with tempfile.TemporaryDirectory(prefix="belfry-release-") as scratch:
                make(version, not options.no_image, pathlib.Path(scratch))
            print(*sorted(file.relative_to(ROOT) for file in DOWNLOADS.iterdir()), sep="\n")
    except (Failure, OSError) as failure:
        print(f"dev: release: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
