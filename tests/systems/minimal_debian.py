# SPDX-License-Identifier: Apache-2.0
"""A minimal Debian in build/systems, with the toolchain and a copy of the source tree."""
import os
import pathlib
import resource
import shutil
import subprocess
import time

from conda_forge import MICROMAMBA

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "build/systems"
SUITES = {12: "bookworm", 13: "trixie"}
# A folder that all these systems have at /shared.
SHARED = FOLDER / "shared"

# After chroot, a process could make no user namespace, and the tests make some. The mounts end with the namespace, so
# removing a system's folder never reaches this machine's files. The shell stays process 1, and reaps orphans.
ENTER = """
set -e
mount --bind "$1" "$1"
cd "$1"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
mount --bind "$2" shared
mount --bind "$3" root/.cache/ccache
pivot_root . mnt
umount --lazy /mnt
cd /belfry
bash -e -c "$4"
exit
"""


class MinimalDebian:
    def __init__(self, version):
        self.version = version
        self.root = FOLDER / f"debian-{version}"
        self.log = FOLDER / f"debian-{version}.log"

    def make(self):
        """Replaces what an earlier run left."""
        assert os.geteuid() == 0, "debootstrap needs root"
        assert MICROMAMBA, "this test needs micromamba on the PATH"
        shutil.rmtree(self.root, ignore_errors=True)
        SHARED.mkdir(parents=True, exist_ok=True)
        self.log.unlink(missing_ok=True)
        # In a namespace, too: debootstrap mounts /proc and /sys.
        self.logged("debootstrap", ["unshare", "--mount", "debootstrap", "--variant=minbase", SUITES[self.version],
                                    self.root])
        for folder in "shared", "root/.cache/ccache":
            (self.root / folder).mkdir(parents=True)
        # No service starts in here.
        policy = self.root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        (self.root / "etc/dpkg/dpkg.cfg.d/no-syncs").write_text("force-unsafe-io\n")
        # What a system's installer and its network's administrator provide.
        shutil.copy("/etc/hosts", self.root / "etc")
        if self.version == 12:
            # Clang 22 is only in the security archive, which is beside the one that debootstrap has configured.
            _, mirror, suite, _ = (self.root / "etc/apt/sources.list").read_text().split()
            (self.root / "etc/apt/sources.list.d/security.list").write_text(
                f"deb {mirror}-security {suite}-security main\n")
        for file in pathlib.Path("/usr/local/share/ca-certificates").glob("*.crt"):
            self.copy(file, file.relative_to("/"))
        listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT,
                                stdout=subprocess.PIPE, text=True, check=True).stdout
        for name in filter(None, listed.split("\0")):
            if os.path.lexists(ROOT / name):
                self.copy(ROOT / name, f"belfry/{name}")
        self.copy(os.path.realpath(MICROMAMBA), "usr/local/bin/micromamba")
        self.run("apt-get install -y -qq --no-install-recommends ca-certificates && tools/install_toolchain.sh")

    def copy(self, file, place):
        (self.root / place).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, self.root / place, follow_symlinks=False)

    def run(self, script):
        """In the source tree. Returns the last line of the output."""
        ccache = subprocess.run(["ccache", "--get-config", "cache_dir"], stdout=subprocess.PIPE, text=True,
                                check=True).stdout.strip()
        os.makedirs(ccache, exist_ok=True)
        environment = {"HOME": "/root", "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                       "NODE_EXTRA_CA_CERTS": "/etc/ssl/certs/ca-certificates.crt",
                       "BELFRY_WERROR": os.environ.get("BELFRY_WERROR", "")}
        unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
        return self.logged(script, [*unshare, "bash", "-c", ENTER, "bash", self.root, SHARED, ccache, script],
                           environment)

    def logged(self, what, words, environment=None):
        def processor_seconds():
            return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        with self.log.open("a", buffering=1) as log:
            print(f"$ {what}", file=log)
            begun, used = time.monotonic(), processor_seconds()
            done = subprocess.run(words, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False)
            lines = self.log.read_text(errors="replace").splitlines()
            print(f"# {time.monotonic() - begun:.0f} s, {processor_seconds() - used:.0f} s of processor time", file=log)
        assert done.returncode == 0, "\n".join([f"on Debian {self.version}: {what}; see {self.log}", *lines[-60:]])
        return lines[-1]
