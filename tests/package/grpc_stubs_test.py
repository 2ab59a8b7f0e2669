#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The component `grpc` of the installed package, and examples/grpc-cpp.

usage: grpc_stubs_test.py BUILD [TEST...]     BUILD: a build folder, as build/release
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import compiler_cache

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(sys.argv.pop(1) if len(sys.argv) > 1 else ROOT / "build/release").resolve()
os.environ["BELFRY_BIN"] = str(BUILD / "bin")
sys.path.insert(0, str(ROOT / "tests/integration"))
from follow_cases import FollowCases  # noqa: E402

EXAMPLE = ROOT / "examples/grpc-cpp"
# The example as a part of a project that asks for the package again, with a program that links all three targets,
# and a library that is exported.
PROJECT = """
cmake_minimum_required(VERSION 3.16)
project(both LANGUAGES CXX)
add_subdirectory(example)
find_package(belfry REQUIRED COMPONENTS client ${MORE})
add_executable(both both.cc)
target_link_libraries(both PRIVATE belfry::client belfry::grpc belfry::grpc_admin)
add_library(exported STATIC EXCLUDE_FROM_ALL both.cc)
target_link_libraries(exported PRIVATE belfry::grpc)
install(TARGETS exported EXPORT exported DESTINATION lib)
install(EXPORT exported DESTINATION lib)
"""
BOTH = """
#include <belfry/v1/broker.pb.h>
#include <belfry/v1/groups.pb.h>
#include <belfry/version.h>
#include <iostream>
int main() {
  std::cout << belfry::v1::Publish().GetTypeName() << " " << belfry::v1::TopicSettings().GetTypeName() << " "
            << belfry::LibraryVersion();
}
"""


def run(*words, status=0):
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout}"
    return " ".join(done.stdout.split())


class Stubs(FollowCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="belfry-package-")))
        run("cmake", "--install", BUILD, "--component", "client", "--prefix", cls.folder / "first")
        (cls.folder / "first").rename(cls.folder / "moved")
        (cls.folder / "CMakeLists.txt").write_text(PROJECT)
        (cls.folder / "both.cc").write_text(BOTH)
        shutil.copytree(EXAMPLE, cls.folder / "example")
        cls.configure("build", "-DMORE=grpc",
                      f"-DCMAKE_CXX_COMPILER_LAUNCHER={';'.join(compiler_cache.launcher(cls.folder))}")
        run("cmake", "--build", cls.folder / "build", "--parallel", "1")
        cls.follow_command = [cls.folder / "build/example/follow"]

    @classmethod
    def configure(cls, name, *options, status=0):
        return run("cmake", "-G", "Ninja", "-S", cls.folder, "-B", cls.folder / name,
                   f"-DCMAKE_PREFIX_PATH={cls.folder}/moved", *options, status=status)

    def publish(self, topic, text, status=0):
        return run(self.folder / "build/example/publish", f"127.0.0.1:{self.port}", topic, text, status=status)

    def test_a_refused_message_is_reported(self):
        self.start_broker()
        self.assertIn("the publish failed", self.publish("", "1", status=1))

    def test_a_program_links_the_stubs_and_the_client_library(self):
        self.assertRegex(run(self.folder / "build/both"), r"^belfry.v1.Publish belfry.v1.TopicSettings \d")

    def test_a_missing_grpc_and_an_unknown_component_are_named(self):
        self.assertIn("libgrpc++-dev", self.configure("without", "-DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON", status=1))
        self.assertIn("but no asio", self.configure("unknown", "-DMORE=asio", status=1))


if __name__ == "__main__":
    unittest.main()
