#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The client library as a part of another project, and alone: from a clone, with nothing of the broker.

usage: from_source_test.py
"""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
COMPILE = 600  # seconds; the compiler shares its machine
QUICK = "-DCMAKE_CXX_FLAGS_RELEASE=-O0"  # that it builds is the question

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(app CXX)
include_directories(src)
add_compile_options(-fno-exceptions -Werror=shadow)
add_compile_definitions(Status=int)
string(APPEND CMAKE_CXX_FLAGS " -fno-rtti -Werror=conversion")
include(FetchContent)
FetchContent_Declare(belfry GIT_REPOSITORY "@ROOT@" GIT_TAG HEAD)
FetchContent_MakeAvailable(belfry)
add_executable(app main.cc)
target_link_libraries(app PRIVATE belfry::client)
install(TARGETS app)
"""
PROGRAM = """#include <belfry/belfry.h>
#include <cstdio>
int main() { std::puts(std::string(belfry::LibraryVersion()).c_str()); }
"""


def run(*words):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=COMPILE, check=False)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


class FromSource(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="belfry-source-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def test_as_a_part_of_another_project(self):
        (self.folder / "CMakeLists.txt").write_text(PROJECT.replace("@ROOT@", str(ROOT)))
        (self.folder / "main.cc").write_text(PROGRAM)
        (self.folder / "src/common").mkdir(parents=True)
        (self.folder / "src/common/clock.h").write_text("#error a header of the application\n")
        build = self.folder / "build"
        run("cmake", "-G", "Ninja", "-S", self.folder, "-B", build, QUICK)
        run("cmake", "--build", build)
        self.assertRegex(run(build / "app"), r"^\d+\.\d+\.\d+$")
        objects = {path.name for path in build.rglob("*.o")}
        self.assertLess(len(objects), 30, objects)
        run("cmake", "--install", build, "--prefix", self.folder / "installed")
        shutil.rmtree(build)
        self.assertRegex(run(self.folder / "installed/bin/app"), r"^\d+\.\d+\.\d+$")

    def test_alone(self):
        source, prefix = self.folder / "belfry", self.folder / "prefix"
        build = source / "build"
        run("git", "clone", "--quiet", ROOT, source)
        run("cmake", "-G", "Ninja", "-S", source, "-B", build, "-DBELFRY_CLIENT_ONLY=ON", QUICK)
        run("cmake", "--build", build)
        run("cmake", "--install", build, "--prefix", prefix)
        self.assertTrue((prefix / "include/belfry/belfry.h").exists())
        self.assertFalse((prefix / "bin").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
