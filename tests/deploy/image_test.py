#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""deploy/Dockerfile: Buildah builds it with a package that is there already, and a broker runs in the image as Docker
would run it: its user, its command, its folders, process 1.

usage: image_test.py PACKAGES     PACKAGES: a folder with the belfry_*.deb
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import unittest

import debian_image
import own_namespaces
from own_namespaces import run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PACKAGES = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ROOT / "build/release/packages").resolve()
sys.path.insert(0, str(ROOT / "tests/integration"))
sys.path.insert(0, str(ROOT / "tools"))
import debian_sources  # noqa: E402
import processes  # noqa: E402
import release  # noqa: E402

DOCKERFILE = (ROOT / "deploy/Dockerfile").read_text()


class Image:
    """A container of it, and how it is started."""

    def __init__(self, folder):
        self.folder = folder
        self.store = ("--root", folder / "store", "--runroot", folder / "run")
        (package,) = PACKAGES.glob("belfry_*.deb")
        needs = [choices[0] for choices in debian_image.names_in(run("dpkg-deb", "-f", package, "Depends"))]
        # What it installs is there already, because nothing is fetched.
        installs = re.findall(r"apt-get install (.*?) &&", DOCKERFILE, re.DOTALL)[-1]
        names = [word for word in installs.replace("\\\n", " ").split() if re.fullmatch(r"[a-z][a-z0-9.+-]+", word)]
        debian_image.make(folder / "debian.tar", ["apt", *names, *needs], folder)
        base = self.buildah("from", "scratch")
        self.buildah("add", base, folder / "debian.tar", "/")
        self.buildah("commit", "--rm", base, "docker.io/library/debian:12-slim")
        self.builder = release.Buildah(*self.store)
        self.said = self.builder.build(package, "belfry")
        said = run("buildah", *self.store, "inspect", "--type", "image", "belfry")
        self.config = json.loads(said)["Docker"]["config"]
        self.root = self.builder.mount("belfry")

    def buildah(self, command, *words):
        """What it prints at last: an id, or a path."""
        return run("buildah", *self.store, command, *words).splitlines()[-1]

    def as_inside(self, *words):
        """A command in its folders, with its user and environment."""
        return ["chroot", f"--userspec={self.config['User']}", self.root,
                "env", "-i", "-C", self.config["WorkingDir"], *self.config["Env"], *words]


class Dockerfile(unittest.TestCase):
    def test_it_needs_no_buildkit(self):
        """Debian 12's docker.io builds without it unless told otherwise: no mounts, links, modes and here-documents."""
        flags = re.findall(r"^(?:RUN|COPY|ADD) +--(\w+)", DOCKERFILE, re.MULTILINE)
        self.assertLessEqual(set(flags), {"from", "chown"})
        self.assertNotRegex(DOCKERFILE, r"(?m)^# *syntax *=|^(RUN|COPY|ADD).*<<")

    def test_images_are_named_with_their_registry(self):
        """Podman has no default registry."""
        stages = {"scratch", *re.findall(r"^FROM \S+ AS (\S+)", DOCKERFILE, re.MULTILINE)}
        images = set(re.findall(r"^(?:FROM |COPY --from=)(\S+)", DOCKERFILE, re.MULTILINE)) - stages
        self.assertTrue(images)
        for image in images:
            self.assertRegex(image, r"^docker\.io/[\w-]+/")

    def test_the_health_check_ignores_a_proxy(self):
        """Docker passes the proxies of ~/.docker/config.json to every container."""
        command = re.search(r"^HEALTHCHECK .*?CMD (.*)$", DOCKERFILE.replace("\\\n", ""), re.MULTILINE).group(1)
        if own_namespaces.inside():
            run("ip", "link", "set", "lo", "up")
        with processes.Stage() as stage:
            _, ports = stage.start("a", "belfryd", *(
                word for key in ("grpc", "peer", "http") for word in ("--set", f"listen.{key}=127.0.0.1:0")))

            def passes(**variables):
                return subprocess.run(["sh", "-c", command.replace(":7452/", f":{ports['http']}/")], check=False,
                                      env={"PATH": os.environ["PATH"], **variables},
                                      timeout=processes.PATIENCE).returncode == 0
            self.assertTrue(passes())
            self.assertTrue(passes(http_proxy=f"http://127.0.0.1:{stage.hold_port()}"))


@unittest.skipUnless(own_namespaces.inside(), "only root may make namespaces")
class Containers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        run("ip", "link", "set", "lo", "up")
        cls.stage = cls.enterClassContext(processes.Stage())
        cls.image = Image(cls.stage.folder)
        run("mount", "--bind", "/dev", cls.image.root / "dev")
        # The loader needs it to find the libraries beside a program.
        run("mount", "-t", "proc", "proc", cls.image.root / "proc")
        cls.addClassCleanup(run, "umount", "--recursive", cls.stage.folder / "store/overlay")

    def start(self, *arguments):
        """`docker run`: the process outside, and the log."""
        log = self.stage.folder / "log"
        script = 'mount -t proc proc "$1" && shift && exec "$@"'
        with open(log, "wb") as output:
            outside = subprocess.Popen(
                ["unshare", "--pid", "--mount", "--fork", "--kill-child", "sh", "-c", script, "sh",
                 self.image.root / "proc", *self.image.as_inside(*self.image.config["Entrypoint"], *arguments)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self.addCleanup(outside.wait)
        self.addCleanup(outside.kill)
        return outside, log

    def test_it_knows_public_authorities(self):
        """For the keys of token issuers."""
        status = run(*self.image.as_inside("dpkg-query", "-W", "-f", "${db:Status-Status}", "ca-certificates"))
        self.assertEqual(status, "installed")

    def test_it_has_the_third_party_notices(self):
        notices = [file.name for file in self.image.root.glob("usr/share/doc/belfry/third-party/*")]
        self.assertIn("golang-etcd-server-dev.txt", notices)

    def test_a_release_saves_it_for_docker_and_knows_its_sources(self):
        saved = self.stage.folder / "image.tar.gz"
        self.image.builder.save("belfry:latest", saved)
        (manifest,) = json.loads(run("tar", "-xzOf", saved, "manifest.json"))
        self.assertRegex(manifest["RepoTags"][0], r"(^|/library/)belfry:latest$")
        names = {source.partition("=")[0] for source in debian_sources.of_system(self.image.root)}
        self.assertLessEqual({"glibc", "rocksdb", "systemd"}, names)
        self.assertNotIn("belfry", names)

    def test_the_package_says_how_to_start_without_systemd(self):
        command = re.search("^  (cd .*belfryd.*)$", self.image.said, re.MULTILINE).group(1)
        said = run("chroot", self.image.root, "sh", "-c", f"{command} --set listen.grpc=127.0.0.1:7450 --check-config")
        self.assertEqual(said, "configuration ok\n")

    def test_it_does_not_start_open_to_all_by_default(self):
        container, log = self.start()
        self.assertEqual(container.wait(processes.PATIENCE), 1)
        self.assertIn("listen.grpc = \"0.0.0.0:7450\" can be reached from other machines", log.read_text())

    def test_a_broker_lives_in_it(self):
        container, log = self.start("--set", "security.insecure=true")
        children = pathlib.Path(f"/proc/{container.pid}/task/{container.pid}/children")

        def execute(*words):
            """`docker exec`"""
            (first,) = children.read_text().split()
            return run("nsenter", "--target", first, "--pid", "--mount", *self.image.as_inside(*words))

        def ready():
            self.assertIsNone(container.poll(), log.read_text())
            return " ready " in log.read_text()
        processes.eventually("it is ready", ready)
        execute("belfry", "wait")
        kind, command = self.image.config["Healthcheck"]["Test"]
        self.assertEqual(kind, "CMD-SHELL")
        execute("sh", "-c", command)
        execute("belfry", "topic", "set", "log", "--replay", "disk")
        execute("belfry", "pub", "log", "hi", "--ack", "stored")
        self.assertEqual(list(self.image.config["Volumes"]), [self.image.config["WorkingDir"]])
        self.assertIn("belfry-data", execute("ls"))
        self.assertEqual(execute("belfryd", "--reload"), "reloaded\n")

        (broker,) = children.read_text().split()
        os.kill(int(broker), signal.Signals[self.image.config["StopSignal"]])
        self.assertEqual(container.wait(processes.PATIENCE), 0, log.read_text())


if __name__ == "__main__":
    own_namespaces.enter()
    unittest.main(verbosity=2)
