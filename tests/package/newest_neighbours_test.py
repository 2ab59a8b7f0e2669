#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The client library beside the newest protobuf and Asio that conda-forge has.

usage: newest_neighbours_test.py BUILD     BUILD: a build folder, as build/release
"""
import os
import sys
import sysconfig
import unittest

from installed_package_test import OUTSIDE, ROOT, ProgramCase, run

sys.path.insert(0, str(ROOT / "tests/systems"))
import conda_forge  # noqa: E402

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(app CXX)
find_package(Protobuf CONFIG REQUIRED)
%s
add_executable(app "%s" own.cc)
target_link_libraries(app PRIVATE protobuf::libprotobuf belfry::client ssl)
"""
OWN = """#include <google/protobuf/timestamp.pb.h>
const std::string kOwn = google::protobuf::Timestamp().SerializeAsString();
"""


class NewestNeighbours(ProgramCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        os.environ["BELFRY_WERROR"] = "OFF"  # Newer libraries deprecate what Debian's still need.
        cls.newest = conda_forge.install("neighbours", "gcc", "gxx", "libprotobuf>=7", "asio", "fmt", "openssl")
        multiarch = sysconfig.get_config_var("MULTIARCH")
        cls.flags = ["--sysroot=/", f"-B/usr/lib/{multiarch}", f"-idirafter/usr/include/{multiarch}"]
        cls.link_flags = f"-Wl,-rpath-link,{cls.newest}/lib:/usr/lib/{multiarch}"

    def beside_protobuf(self, belfry):
        """What CMake warns of, and how the program ends."""
        project = self.stage.folder / "app"
        project.mkdir()
        (project / "CMakeLists.txt").write_text(PROJECT % (belfry, OUTSIDE / "unusual_host.cc"))
        (project / "own.cc").write_text(OWN)
        toolchain = project / "toolchain.cmake"
        toolchain.write_text("".join(f'set(CMAKE_{language}_COMPILER "{self.newest}/bin/{compiler}")\n'
                                     f'set(CMAKE_{language}_FLAGS_INIT "{" ".join(self.flags)}")\n'
                                     for language, compiler in (("C", "gcc"), ("CXX", "g++"))))
        configured = run("cmake", "-G", "Ninja", "-S", project, "-B", project / "build", "--toolchain", toolchain,
                         f"-DCMAKE_PREFIX_PATH={self.newest};{self.prefix}", "-DCMAKE_BUILD_TYPE=None",
                         f"-DCMAKE_EXE_LINKER_FLAGS={self.link_flags}")
        self.assertEqual(configured.returncode, 0, configured.stderr)
        self.ok("cmake", "--build", project / "build", patience=1200)
        return configured.stderr, run(project / "build/app", self.broker(), "plain")

    def test_the_installed_library_refuses_to_run_beside_another_protobuf(self):
        warnings, done = self.beside_protobuf("find_package(belfry REQUIRED)")
        self.assertIn("Client::Create", warnings)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("build the library against your protobuf", done.stderr)

    def test_the_remedy_works(self):
        _, done = self.beside_protobuf(f'add_subdirectory("{ROOT}" belfry)')
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_asio(self):
        compiler = self.newest / "bin/g++"
        built = self.build("asio_operations", *self.flags, f"-isystem{self.newest}/include", compiler=compiler)
        program = self.link(built, *self.flags, self.link_flags, compiler=compiler)
        self.assertEqual(self.ok(program, self.broker()), "done\n")


if __name__ == "__main__":
    unittest.main()
