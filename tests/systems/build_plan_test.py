#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What CMake decides before it builds: jobs and batches for the machine, the version of etcd, warnings as errors."""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
GIB = 1 << 30


class CMakeCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(f"{text}\n")

    def cmake(self, *words, status=0, **environment):
        """Its output, without CMake's line breaks."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("BELFRY_")}
        done = subprocess.run(["cmake", *words], cwd=ROOT, env=inherited | environment, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return " ".join(done.stdout.split())


class Machines(CMakeCase):
    def plan(self, cores, gib, files=None, **environment):
        """Jobs, batch size, and whether GCC collects its garbage late."""
        self.write({"proc/meminfo": f"MemTotal:       {int(gib * GIB) // 1024} kB\nMemFree: 1 kB", **(files or {})})
        self.write({"nproc": f"#!/bin/sh\necho ${{OMP_NUM_THREADS:-{cores}}}"})
        (self.folder / "nproc").chmod(0o755)
        self.said = self.cmake(f"-DROOT={self.folder}", "-P", "cmake/BelfryMachine.cmake",
                               PATH=f"{self.folder}:{os.environ['PATH']}", **environment)
        found = dict(re.findall(r"(\w+)=(\w+)", self.said))
        return int(found["jobs"]), int(found["batch"]), found["collect_late"]

    def test_few_cores_with_much_memory_take_large_batches(self):
        self.assertEqual(self.plan(2, 24), (2, 48, "ON"))

    def test_many_cores_take_small_batches(self):
        self.assertEqual(self.plan(16, 64), (16, 16, "ON"))

    def test_little_memory_limits_the_jobs(self):
        self.assertEqual(self.plan(8, 4), (2, 16, "OFF"))
        self.assertEqual(self.plan(8, 1.92), (1, 16, "OFF"))
        self.assertNotIn("Warning", self.said)

    def test_less_than_the_minimum_gets_a_warning(self):
        self.assertEqual(self.plan(2, 1), (1, 16, "OFF"))
        self.assertIn("needs 2 GiB of memory, and this machine or container has 1024 MiB", self.said)

    def test_the_threads_of_openmp_do_not_count(self):
        self.assertEqual(self.plan(16, 64, OMP_NUM_THREADS="1"), (16, 16, "ON"))

    def test_the_user_chooses_the_jobs_and_is_warned_of_too_many(self):
        self.assertEqual(self.plan(2, 24, BELFRY_JOBS="1")[0], 1)
        self.assertNotIn("Warning", self.said)
        self.assertEqual(self.plan(2, 24, BELFRY_JOBS="16")[0], 16)
        self.assertIn("BELFRY_JOBS is 16, and each compile takes", self.said)

    def test_the_limit_of_a_container_counts(self):
        files = {"proc/self/cgroup": "0::/", "sys/fs/cgroup/memory.max": 4 * GIB, "sys/fs/cgroup/cpu.max": "max 100000"}
        self.assertEqual(self.plan(8, 64, files), self.plan(8, 4, {"sys/fs/cgroup/memory.max": "max"}))

    def test_the_limit_of_a_group_above_counts(self):
        files = {"proc/self/cgroup": "0::/user.slice/a.scope", "sys/fs/cgroup/user.slice/memory.high": 4 * GIB,
                 "sys/fs/cgroup/user.slice/a.scope/memory.max": "max"}
        self.assertEqual(self.plan(8, 64, files), (2, 16, "OFF"))

    def test_a_quota_of_processor_time_counts(self):
        files = {"proc/self/cgroup": "0::/", "sys/fs/cgroup/cpu.max": "150000 100000"}
        self.assertEqual(self.plan(64, 256, files), (2, 48, "ON"))

    def test_the_first_version_of_control_groups(self):
        files = {"proc/self/cgroup": "5:cpuset:/other\n4:memory:/job\n3:cpu,cpuacct:/job\n0::/",
                 "sys/fs/cgroup/memory/memory.limit_in_bytes": 9223372036854771712,
                 "sys/fs/cgroup/cpu/cpu.cfs_quota_us": -1, "sys/fs/cgroup/cpu/cpu.cfs_period_us": 100000,
                 "sys/fs/cgroup/cpu/job/cpu.cfs_quota_us": 300000, "sys/fs/cgroup/cpu/job/cpu.cfs_period_us": 100000}
        self.assertEqual(self.plan(8, 64, files), (3, 48, "ON"))
        self.assertEqual(self.plan(8, 64, {"sys/fs/cgroup/memory/job/memory.limit_in_bytes": 2 * GIB}), (1, 16, "OFF"))


class Etcd(CMakeCase):
    def check(self, version, place="api/version", raft="raft", **options):
        if version:
            self.write({f"src/go.etcd.io/etcd/{place}/version.go":
                        f'var (\n\tMinClusterVersion = "3.0.0"\n\tVersion           = "{version}"\n)',
                        f"src/go.etcd.io/etcd/{raft}/raft.go": ""})
        return self.cmake("-P", "cmake/BelfryEtcd.cmake", **{"BELFRY_GOPATH": str(self.folder), **options})

    def test_3_4_is_accepted(self):
        self.assertIn("Found etcd 3.4.30", self.check("3.4.30", "version"))

    def test_3_5_is_accepted(self):
        self.assertIn("Found etcd 3.5.16", self.check("3.5.16"))

    def test_others_are_refused_unless_the_user_insists(self):
        for version in "3.6.0-rc.1", "3.3.25", "3.40.1":
            said = self.check(version, status=1)
            self.assertRegex(said, f"has etcd {version}, .* only with etcd 3.4 and 3.5.* BELFRY_UNTESTED_ETCD=ON")
            self.assertIn("CMake Warning", self.check(version, BELFRY_UNTESTED_ETCD="ON"))

    def test_an_unknown_version_is_refused(self):
        self.assertIn("of an unknown version", self.check("3.5.16", "elsewhere", status=1))

    def test_a_word_that_is_neither_on_nor_off_is_refused(self):
        self.assertIn("expected ON or OFF", self.check("3.6.4", status=1, BELFRY_UNTESTED_ETCD="never"))

    def test_the_gopath_is_one_folder_and_may_be_relative(self):
        relative = os.path.relpath(self.folder, ROOT)
        self.assertIn(f"3.5.16: {self.folder}/src", self.check("3.5.16", BELFRY_GOPATH=relative))
        self.assertIn("expected one folder", self.check("3.5.16", status=1, BELFRY_GOPATH=f"{self.folder}:/other"))

    def test_sources_without_the_raft_core(self):
        self.assertIn("has no folder raft", self.check("3.6.4", raft="other", status=1, BELFRY_UNTESTED_ETCD="ON"))

    def test_missing_sources(self):
        self.assertIn("golang-etcd-server-dev", self.check(None, status=1, BELFRY_UNTESTED_ETCD="ON"))


class Configuring(CMakeCase):
    def configure(self, preset, **options):
        return self.cmake("--preset", preset, "-B", self.folder, "-DBELFRY_CLIENT_ONLY=ON", "-DBELFRY_TESTS=OFF",
                          **options)

    def has_werror(self):
        return "-Werror" in (self.folder / "compile_commands.json").read_text()

    def test_warnings_are_errors_only_on_request(self):
        for preset in "release", "dev":
            self.configure(preset)
            self.assertFalse(self.has_werror())
        self.configure("dev", BELFRY_WERROR="ON")
        self.configure("release")
        self.assertTrue(self.has_werror(), "the build directory has forgotten the setting")

    def test_an_older_compiler_is_refused(self):
        said = self.configure("release", status=1, CXX="g++ -U__GNUC__ -D__GNUC__=15")
        self.assertRegex(said, r"Belfry needs GCC 16 or Clang 22, and \S+ is version 15\.")

    def test_ninja_runs_no_more_compiles_than_planned(self):
        self.configure("release", BELFRY_JOBS="3")
        self.assertIn("pool belfry\n  depth = 3\n", (self.folder / "CMakeFiles/rules.ninja").read_text())
        steps = (self.folder / "build.ninja").read_text().split("\nbuild ")
        compiles = [step for step in steps if ": CXX_COMPILER" in step]
        self.assertTrue(compiles and all("pool = belfry" in step for step in compiles))
        self.assertIn("expected a positive number or auto", self.configure("release", status=1, BELFRY_JOBS="many"))
        self.configure("release")


if __name__ == "__main__":
    unittest.main()
