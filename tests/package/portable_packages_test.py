#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The archive and the npm package that tools/portable_packages.py makes of the programs in $BELFRY_BIN."""
import ctypes
import json
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
from pages import blocks  # noqa: E402
from processes import BIN, PATIENCE, Stage, eventually  # noqa: E402

FREE_PORTS = [word for name in ("grpc", "http", "web", "redis") for word in ("--set", f"listen.{name}=127.0.0.1:0")]
ALONE = [*FREE_PORTS, "--set", "listen.peer=127.0.0.1:0", "--set", "store.ballast=0"]
MADE = {}


def run(*words, status=0, **options):
    done = subprocess.run([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=5 * PATIENCE, check=False, **options)
    assert done.returncode == status, f"{words}: {done.returncode}: {done.stdout}"
    return done.stdout


def setUpModule():
    folder = unittest.enterModuleContext(Stage()).folder
    MADE["archive"], MADE["npm"] = run(ROOT / "tools/portable_packages.py", "--bin", BIN, "--into", folder).splitlines()


def c_library():
    """The shared libraries of Debian's package, except modules that it loads on demand."""
    files = map(pathlib.Path, run("dpkg-query", "--listfiles", f"libc6:{run('dpkg', '--print-architecture').strip()}")
                .splitlines())
    return [file for file in files if re.fullmatch(r"(ld-|lib).*\.so\.\d+", file.name)]


def loaded_by(pid):
    maps = pathlib.Path(f"/proc/{pid}/maps").read_text()
    return {pathlib.Path(path) for path in re.findall(r"^\S+ r.x. .*? (/.*)$", maps, re.MULTILINE)}


def is_running(pid):
    try:
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False


class Archive(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = cls.enterClassContext(Stage()).folder.resolve()
        cls.tree = cls.root / "any place"
        cls.tree.mkdir()
        run("tar", "-xzf", MADE["archive"], "-C", cls.tree, "--strip-components", "1")

    def setUp(self):
        self.stage = self.enterContext(Stage())

    def test_it_loads_only_its_own_libraries_and_the_c_library(self):
        """Even by a link, with replicas, and with other libraries in LD_LIBRARY_PATH."""
        for name in ("belfryd", "belfry"):
            (self.stage.folder / name).symlink_to(self.tree / "bin" / name)
        for library in (self.tree / "lib/belfry").iterdir():
            (self.stage.folder / library.name).write_text("not a library")
        environment = {"LD_LIBRARY_PATH": str(self.stage.folder)}
        peers = [f"127.0.0.1:{self.stage.hold_port()}" for _ in range(3)]
        for number, peer in enumerate(peers):
            sets = (f"listen.peer={peer}", f"cluster.seeds={','.join(peers)}", f"node.id=n{number}",
                    f"node.data_dir=data{number}", "node.runtime_dir=.", "session.drain_window=0s")
            broker = self.stage.run(self.stage.folder / "belfryd", *ALONE, *(f"--set={each}" for each in sets),
                                    "--ports-file", f"ports{number}", env=environment, stderr=subprocess.DEVNULL)
        ports = self.stage.folder / "ports2"
        eventually("the broker listens", lambda: ports.exists() or broker.poll() is not None)
        server = ["--server", f"127.0.0.1:{json.loads(ports.read_text())['grpc']}"]
        run(self.stage.folder / "belfry", "wait", "--timeout", f"{PATIENCE}s", *server, env=environment)

        def states():
            rows = run(self.tree / "bin/belfry", "cluster", "--json", *server).splitlines()
            return sorted(json.loads(row)["state"] for row in rows)
        eventually("the nodes are linked", lambda: states() == ["self", "up", "up"])
        run(self.tree / "bin/belfry", "topic", "set", "log", "--replay", "disk", *server)
        run(self.tree / "bin/belfry", "pub", "log", "replicated", "--ack", "stored", *server)
        command = self.stage.run(self.stage.folder / "belfry", "sub", "a", *server, env=environment,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        run(self.tree / "bin/belfry", "wait", "--subscribers", "a=1", *server)
        eventually("the broker loads the Raft library",
                   lambda: self.tree / "lib/belfry/libbelfry-raft.so" in loaded_by(broker.pid))
        allowed = {file.resolve() for file in c_library()}
        for program in (broker, command):
            loaded = loaded_by(program.pid)
            self.assertIn(self.tree / "lib/belfry/libssl.so.3", loaded)
            self.assertEqual({file for file in loaded if not file.is_relative_to(self.tree)} - allowed, set())

    def test_tls_backup_and_restore_on_a_system_that_has_only_the_c_library(self):
        unshare = [shutil.which("unshare"), "--map-root-user", "--mount"]
        if subprocess.run([*unshare, "mount", "--rbind", "/proc", self.stage.folder], check=False).returncode != 0:
            self.skipTest("this machine allows no user namespaces")
        for file in c_library():
            (self.root / file.parent.relative_to("/")).mkdir(parents=True, exist_ok=True)
            shutil.copy(file, self.root / file.relative_to("/"))
        for name in ("lib", "lib64"):
            if not (self.root / name).exists():
                (self.root / name).symlink_to(f"usr/{name}")
        for name in ("proc", "tmp"):
            (self.root / name).mkdir()
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
            "/CN=a", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key", "-out", "cert", cwd=self.root)
        inside = [*unshare, "sh", "-c", 'mount --rbind /proc "$0/proc" && TMPDIR=/tmp exec unshare --root "$0" "$@"',
                  self.root]
        self.stage.run(*inside, "/any place/bin/belfryd", *ALONE, "--set", "security.tls.cert=/cert", "--set",
                       "security.tls.key=/key", "--set", "log.level=warn", "--ports-file", "/ports")
        eventually("the broker listens", (self.root / "ports").exists)
        belfry = [*inside, "/any place/bin/belfry"]
        server = ["--server", f"127.0.0.1:{json.loads((self.root / 'ports').read_text())['grpc']}", "--tls-ca", "/cert"]
        run(*belfry, "topic", "set", "log", "--replay", "disk", *server)
        run(*belfry, "pub", "log", "kept", "--ack", "stored", *server)
        self.assertIn("kept", run(*belfry, "fetch", "log", *server))
        run(*belfry, "backup", "/backup", *server)
        run(*belfry, "restore", "/backup", "/restored")
        self.assertTrue((self.root / "restored/store").is_dir())

    def test_every_library_has_its_license(self):
        folder = self.tree / "licenses"
        rows = re.findall(r"^\| \[.*?\]\((.*?)\) \| `\S+=\S+` \| (.*) \|$", (folder / "README.md").read_text(), re.M)
        covered = {name for notice, names in rows if (folder / notice).read_text() for name in names.split(", ")}
        for library in (self.tree / "lib/belfry").iterdir():
            if not library.name.startswith(("libbelfry_client", "libbelfry-arc4random")):
                self.assertIn(f"lib/belfry/{library.name}", covered)
        self.assertTrue((folder / "common/LGPL-2.1").is_file() and (self.tree / "LICENSE").is_file())

    def test_built_on_debian_12_it_needs_only_the_glibc_of_ubuntu_22_04(self):
        listed = run("readelf", "--version-info", *self.tree.glob("bin/*"), *self.tree.glob("lib/belfry/*"))
        newest = max(map(int, re.findall(r"Name: GLIBC_2\.(\d+)", listed)))
        here = int(os.confstr("CS_GNU_LIBC_VERSION").split(".")[1])
        self.assertLessEqual(newest, 35 if here == 36 else here)

    def test_the_changed_libraries_get_random_bytes_from_the_replacement(self):
        """As on a system whose glibc lacks the functions."""
        replacement = self.tree / "lib/belfry/libbelfry-arc4random.so"
        if not replacement.exists():
            self.skipTest("only an archive that is built on Debian 12 has the replacement")
        environment = {"LD_PRELOAD": replacement.name, "LD_DEBUG": "bindings", "LD_BIND_NOW": "1"}
        bindings = run(self.tree / "bin/belfryd", "--version", env=environment)
        self.assertRegex(bindings, rf"libcrypt\.so\.1 .* to .*{replacement.name} .*`arc4random")
        size = 1 << 16
        filled = ctypes.create_string_buffer(size)
        ctypes.CDLL(replacement).arc4random_buf(filled, ctypes.c_size_t(size))
        self.assertEqual(len(set(filled.raw[-size // 4:])), 256)

    def test_a_folder_without_the_programs(self):
        said = run(ROOT / "tools/portable_packages.py", "--bin", self.stage.folder, "--into", self.stage.folder,
                   status=1)
        self.assertRegex(said, r"^portable_packages: .*belfryd is missing.*\n$")

    def test_the_manual_for_tests_in_other_languages(self):
        (script,) = blocks("docs/start/testing.md", "sh")
        said = run("bash", "-e", "-c", script, cwd=self.stage.folder,
                   env={**os.environ, "PATH": f"{self.tree}/bin:{os.environ['PATH']}"})
        self.assertIn('{"grpc":', said)


class NpmPackage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(Stage()).folder.resolve()
        cls.application = folder / "an application"
        cls.application.mkdir()
        cls.environment = {**os.environ, "npm_config_offline": "true", "npm_config_cache": str(folder / "cache"),
                           "npm_config_update_notifier": "false", "BELFRYD_PATH": ""}
        run("npm", "install", "--prefix", cls.application, "--no-audit", "--no-fund", MADE["npm"], env=cls.environment)
        cls.commands = cls.application / "node_modules/.bin"

    def setUp(self):
        self.stage = self.enterContext(Stage())

    def start(self, *words, **options):
        """The command's process, the broker's process id, and its address."""
        ports = self.stage.folder / "ports"
        ports.unlink(missing_ok=True)
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options}
        command = subprocess.Popen([*words, *FREE_PORTS, "--ports-file", ports], cwd=self.application,
                                   env={**self.environment, "TMPDIR": str(self.stage.folder)}, **options)
        self.stage.programs.append(command)
        eventually("the broker listens", lambda: ports.exists() or command.poll() is not None)
        pids = [command.pid]
        while pathlib.Path(f"/proc/{pids[0]}/comm").read_text() != "belfryd\n":
            pid = pids.pop(0)
            pids += map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        self.addCleanup(lambda: is_running(pids[0]) and os.kill(pids[0], signal.SIGKILL))
        return command, pids[0], f"127.0.0.1:{json.loads(ports.read_text())['grpc']}"

    def assert_nothing_is_left(self, broker):
        eventually("the broker has ended", lambda: not is_running(broker))
        self.assertEqual(list(self.stage.folder.glob("belfry-dev-*")), [])

    def test_npx_runs_a_broker_and_the_command(self):
        npx, broker, address = self.start("npx", "belfry-server", stdout=subprocess.PIPE, text=True)
        run("npx", "belfry", "status", "--server", address, cwd=self.application, env=self.environment)
        npx.terminate()
        self.assertIn(f"belfry://{address}", npx.communicate(timeout=PATIENCE)[0])
        self.assert_nothing_is_left(broker)
        self.assertEqual(sorted(file.name for file in self.application.iterdir()),
                         ["node_modules", "package-lock.json", "package.json"])

    def test_no_orphan_after_sigkill(self):
        for words in (["npx", "belfry-server"], [self.commands / "belfry-server"]):
            with self.subTest(words[0]):
                command, broker, _ = self.start(*words)
                command.kill()
                self.assert_nothing_is_left(broker)

    def test_signals_reach_the_broker(self):
        for stop in (signal.SIGTERM, signal.SIGINT):
            log = self.stage.folder / f"{stop}.log"
            with self.subTest(stop), log.open("w") as output:
                command, broker, _ = self.start(self.commands / "belfry-server", "--dev", stderr=output)
                command.send_signal(signal.SIGHUP)
                eventually("the broker reloads", lambda: "reload" in log.read_text())
                command.send_signal(stop)
                self.assertEqual(command.wait(PATIENCE), 0)
                self.assert_nothing_is_left(broker)

    def test_it_ends_by_ctrl_c_and_with_its_terminal(self):
        for key in (b"\x03", None):
            keyboard, terminal = pty.openpty()
            with self.subTest(key), open(keyboard, "wb", buffering=0) as keys:
                command, broker, _ = self.start("setsid", "--ctty", self.commands / "belfry-server", stdin=terminal,
                                                stderr=terminal)
                os.close(terminal)
                if key:
                    keys.write(key)
                    self.assertEqual(command.wait(PATIENCE), 0)
            self.assert_nothing_is_left(broker)

    def test_exit_statuses_are_kept(self):
        self.assertIn("see belfryd --help", run(self.commands / "belfry-server", "--no-such-option", status=2))
        run(self.commands / "belfry", "no-such-command", status=2)
        command, broker, _ = self.start(self.commands / "belfry-server")
        os.kill(broker, signal.SIGKILL)
        self.assertEqual(command.wait(PATIENCE), 128 + signal.SIGKILL)

    def test_belfryd_has_the_normal_defaults(self):
        self.assertEqual(run(self.commands / "belfryd", "--print-config"), run(BIN / "belfryd", "--print-config"))

    def test_other_systems_are_told_why_not(self):
        report = "process.report.getReport = () => ({ header: { glibcVersionRuntime: %s } })"
        for pretence, why in (("Object.defineProperty(process, 'platform', { value: 'darwin' })", "macOS.*container"),
                              ("Object.defineProperty(process, 'platform', { value: 'win32' })", "Windows.*WSL"),
                              ("Object.defineProperty(process, 'arch', { value: 's390x' })", "this one is s390x"),
                              (report % "undefined", "musl"), (report % "'2.9'", "this system has 2.9")):
            with self.subTest(why):
                said = run("node", "--import", f"data:text/javascript,{pretence}", self.commands / "belfry-server",
                           "--version", status=1)
                self.assertRegex(said, f"^belfry-server: .*{why}.*\n$")

    def test_programs_find_the_broker(self):
        testing = json.dumps(str(ROOT / "client-lib/node/dist/commonjs/testing.js"))
        script = f"""
            const {{ belfryPath }} = require('belfry-server');
            require({testing}).startBroker().then(broker => {{
              console.log(require('fs').readlinkSync(`/proc/${{broker.pid}}/exe`) + '\\n' + belfryPath());
              return broker.stop();
            }});"""
        programs = self.application / "node_modules/belfry-server/bin"
        self.assertEqual(run("node", "--eval", script, cwd=self.application, env=self.environment),
                         f"{programs}/belfryd\n{programs}/belfry\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
