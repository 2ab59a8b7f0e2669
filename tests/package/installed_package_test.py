#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The installed client library, as an application outside this project uses it.

usage: installed_package_test.py BUILD [TEST...]     BUILD: a build folder, as build/release

Installs the component `client` into one folder and moves it to another, so that whatever still points to the
first one, to the build or to the sources shows.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import compiler_cache

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ROOT / "build/release").resolve()
OUTSIDE = ROOT / "tests/package/outside"
os.environ["BELFRY_BIN"] = str(BUILD / "bin")
sys.path.insert(0, str(ROOT / "tests/integration"))
from processes import PATIENCE, Stage  # noqa: E402

COMPILE = 240  # seconds; the compiler shares its machine


def run(*words, patience=COMPILE, **options):
    return subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=patience,
                          check=False, **options)


def project_version():
    """As CMakeLists.txt says it, the one place where it is written."""
    text = (ROOT / "CMakeLists.txt").read_text()
    return re.search(r"project\(belfry VERSION (\d+\.\d+\.\d+)", text).group(1)


class InstalledCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="belfry-package-")
        cls.addClassCleanup(folder.cleanup)
        cls.folder = pathlib.Path(folder.name)
        cls.first = cls.folder / "first"
        done = run("cmake", "--install", BUILD, "--component", "client", "--prefix", cls.first)
        assert done.returncode == 0, done.stdout + done.stderr
        cls.prefix = cls.folder / "moved"
        cls.first.rename(cls.prefix)
        cls.library_folder = next(cls.prefix.rglob("libbelfry_client.so")).parent
        cls.version = project_version()
        cls.major, cls.minor, cls.patch = map(int, cls.version.split("."))

    def ok(self, *words, **options):
        done = run(*words, **options)
        self.assertEqual(done.returncode, 0, f"{words}\n{done.stdout}{done.stderr}")
        return done.stdout

    def configure(self, name, wanted=""):
        return run("cmake", "-G", "Ninja", "-S", OUTSIDE, "-B", self.folder / name, f"-DWANTED={wanted}",
                   f"-DCMAKE_PREFIX_PATH={self.prefix}", "-DCMAKE_CXX_COMPILER=g++")

    def pkg_config(self, *words):
        environment = dict(os.environ, PKG_CONFIG_PATH=str(self.library_folder / "pkgconfig"))
        return self.ok("pkg-config", *words, "belfry", env=environment).split()

    def system_libstdcxx(self):
        """A folder with the distribution's own libstdc++. The loader prefers GCC 16's."""
        if not shutil.which("dpkg"):
            self.skipTest("needs dpkg")
        file = re.search(r"^.*/libstdc\+\+\.so\.6\.[\d.]+$", self.ok("dpkg", "-L", "libstdc++6"), re.MULTILINE)[0]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=self.folder)))
        for name in "libstdc++.so", "libstdc++.so.6":
            (folder / name).symlink_to(file)
        return folder

    def assert_works(self, program, package_version, **options):
        """It talks to a broker, and all agree on the version."""
        with Stage() as stage:
            _, port = stage.start_broker()
            said = self.ok(program, f"127.0.0.1:{port}", patience=PATIENCE, **options)
        self.assertEqual(said, f"in {package_version} {self.version} {self.version}\n")


class InstalledPackage(InstalledCase):
    def test_find_package_builds_a_program_that_works(self):
        configured = self.configure("cmake")
        self.assertEqual(configured.returncode, 0, configured.stderr)
        self.ok("cmake", "--build", self.folder / "cmake")
        self.assert_works(self.folder / "cmake/outside", self.version)

    def test_it_fits_programs_that_ask_for_this_minor_version(self):
        for fits in (f"{self.major}.{self.minor}", self.version):
            done = self.configure("fits", fits)
            self.assertEqual(done.returncode, 0, f"{fits}: {done.stderr}")
        not_these = ["0.1", f"{self.major}.{self.minor + 1}", f"{self.major + 1}.{self.minor}",
                     f"{self.major}.{self.minor}.{self.patch + 1}"]
        for not_there in not_these:
            done = self.configure("fits", not_there)
            self.assertNotEqual(done.returncode, 0, f"{not_there} was taken for {self.version}")
            self.assertIn(f"version: {self.version}", done.stderr)

    def test_pkg_config_builds_a_program_that_works(self):
        program = self.folder / "plain"
        flags = self.pkg_config("--cflags", "--libs")
        self.ok("g++", "-std=c++20", f'-DPACKAGE_VERSION="{self.pkg_config("--modversion")[0]}"',
                OUTSIDE / "main.cc", *flags, "-o", program)
        environment = dict(os.environ, LD_LIBRARY_PATH=self.pkg_config("--variable=libdir")[0])
        self.assert_works(program, self.version, env=environment)

    def test_it_loads_with_the_libstdcxx_of_the_system(self):
        folder = self.system_libstdcxx()
        done = run("ldd", "-r", self.library_folder / "libbelfry_client.so",
                   env=dict(os.environ, LD_LIBRARY_PATH=str(folder)))
        self.assertIn(f"{folder}/libstdc++.so.6", done.stdout)
        self.assertNotRegex(done.stdout + done.stderr, "not found|undefined symbol")

    def test_an_older_language_is_told_what_to_do(self):
        done = run("g++", "-std=c++17", "-fsyntax-only", '-DPACKAGE_VERSION=""', OUTSIDE / "main.cc",
                   *self.pkg_config("--cflags"))
        self.assertNotEqual(done.returncode, 0)
        first = next(line for line in done.stderr.splitlines() if "error" in line)
        self.assertIn("-std=c++20", first)

    def test_nothing_points_to_where_it_came_from(self):
        texts = [path for path in self.prefix.rglob("*") if path.suffix in (".cmake", ".pc", ".h")]
        self.assertGreater(len(texts), 10)
        for path in texts:
            for elsewhere in (self.first, BUILD, ROOT):
                # Not as the end of a relative path: the source tree may be /belfry.
                self.assertNotRegex(path.read_text(), rf"(?<![\w}}]){re.escape(str(elsewhere))}", path)
        dynamic = self.ok("readelf", "-d", self.library_folder / "libbelfry_client.so")
        self.assertNotRegex(dynamic, r"R(UN)?PATH")
        self.assertIn(f"Library soname: [libbelfry_client.so.{self.major}.{self.minor}]", dynamic)

    def test_what_is_installed_is_the_library_and_nothing_beside(self):
        headers = {path.name for path in (ROOT / "client-lib/include/belfry").glob("*.h")} | {"version.h"}
        self.assertEqual({path.name for path in (self.prefix / "include").rglob("*.h")}, headers)
        others = {path.name for path in self.prefix.rglob("*") if path.is_file() and path.suffix != ".h"}
        self.assertEqual(others - {"belfry-config.cmake", "belfry-config-version.cmake", "belfry.pc",
                                   "belfry-grpc.cmake", "broker.proto", "admin.proto", "groups.proto",
                                   "libbelfry_client.so", f"libbelfry_client.so.{self.major}.{self.minor}",
                                   "belfry-targets.cmake"},
                         {name for name in others if re.fullmatch(r"belfry-targets-\w+\.cmake", name)})


class ProgramCase(InstalledCase):
    """Programs in outside/, and a broker with key-value topics."""

    def setUp(self):
        self.stage = self.enterContext(Stage())

    def broker(self, *sets):
        config = self.stage.keep_topics("rooms.>", keys=100)
        return f"localhost:{self.stage.start_broker(*sets, config=config)[1]}"

    def build(self, name, *options, compiler="g++"):
        program = self.stage.folder / name
        self.ok(*compiler_cache.launcher(self.folder), compiler, "-std=c++20", "-Wall", "-Wextra", "-Werror", *options,
                *self.pkg_config("--cflags"), "-c", "-MD", OUTSIDE / f"{name}.cc", "-o", f"{program}.o",
                cwd=self.folder)
        return f"{program}.o"

    def link(self, built, *more, compiler="g++"):
        program = built.removesuffix(".o")
        self.ok(compiler, built, *more, *self.pkg_config("--libs"), f"-Wl,-rpath,{self.library_folder}", "-o", program)
        return program


class UnusualHosts(ProgramCase):
    def test_what_an_application_does_to_the_process(self):
        built = self.build("unusual_host", "-fno-rtti")
        program, address = self.link(built, "-lssl"), self.broker()
        self.ok(program, address, "own-executor")
        self.ok(program, address.replace("localhost", "127.0.0.1"), "few-threads")
        self.assertRegex(self.ok("readelf", "-d", self.library_folder / "libbelfry_client.so"), "NODELETE")

        with self.subTest("the same protobuf, linked statically"):
            needed = "-Wl,-u,_ZNK6google8protobuf11MessageLite17SerializeAsStringB5cxx11Ev"
            self.ok(self.link(built, "-lssl", needed, "-l:libprotobuf.a"), address, "plain")
        with self.subTest("another protobuf"):
            other = self.stage.folder / "other.cc"
            other.write_text("namespace google::protobuf {\n"
                             "struct MessageLite { bool ParseFromArray(const void*, int); };\n"
                             "bool MessageLite::ParseFromArray(const void*, int) { __builtin_trap(); }\n}\n")
            done = run(self.link(built, "-lssl", other), address, "plain")
            self.assertEqual(done.returncode, 1)
            self.assertIn("build the library against your protobuf", done.stderr)

    def test_a_global_client_uses_tls_while_the_process_exits(self):
        cert, key = self.stage.folder / "cert.pem", self.stage.folder / "key.pem"
        self.ok("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj",
                "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", cert)
        address = self.broker(f"security.tls.cert={cert}", f"security.tls.key={key}")
        self.ok(self.link(self.build("unusual_host", "-fno-rtti"), "-lssl"), address, "global", cert)

    def test_flags_that_cannot_work_are_refused_with_the_reason(self):
        for flag, reason in (("-D_GLIBCXX_DEBUG", "_GLIBCXX_ASSERTIONS"), ("-D_GLIBCXX_USE_CXX11_ABI=0", "libstdc++"),
                             ("-fpack-struct", "-fpack-struct")):
            done = run("g++", "-std=c++20", "-fsyntax-only", flag, "-x", "c++", self.prefix / "include/belfry/export.h")
            self.assertNotEqual(done.returncode, 0, flag)
            self.assertIn(reason, done.stderr)

    def test_find_package_warns_of_another_protobuf(self):
        own = self.ok("pkg-config", "--modversion", "protobuf").strip()
        for version, warns in (own, False), ("99.1.0", True):
            project = self.stage.folder / version
            project.mkdir()
            (project / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 3.25)\nproject(app CXX)\n"
                                                    f"find_package(belfry REQUIRED)\nset(Protobuf_VERSION {version})\n")
            done = run("cmake", "-S", project, "-B", project / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")
            self.assertEqual((done.returncode, "protobuf" in done.stderr), (0, warns), done.stderr)


class BesideAsio(ProgramCase):
    def test_operations_with_completion_tokens(self):
        address = self.broker()
        for options in [], ["-DWITH_BOOST"]:
            with self.subTest(options):
                self.assertEqual(self.ok(self.link(self.build("asio_operations", *options)), address), "done\n")

    def test_an_application_has_its_own_asio(self):
        """Boost's is another version. Without epoll, the classes of standalone Asio have the library's names and other
        members, and -rdynamic would offer them to the library."""
        environment = dict(os.environ, LD_LIBRARY_PATH=str(self.library_folder))
        for options in ["-DWITH_BOOST"], ["-DASIO_DISABLE_EPOLL", "-rdynamic"]:
            with self.subTest(options), Stage() as stage:
                program = stage.folder / "with_asio"
                self.ok("g++", "-std=c++20", *options, OUTSIDE / "with_asio.cc", *self.pkg_config("--cflags", "--libs"),
                        "-o", program)
                said = self.ok(program, f"localhost:{stage.start_broker()[1]}", patience=PATIENCE, env=environment)
                self.assertEqual(said, "in, on the application's thread\n")


if __name__ == "__main__":
    unittest.main()
