#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What ./dev test and ./dev check do once everything is installed: builds, runs the tests of some tiers
(tests/README.md), and ends with "N passed, N failed".

  tools/run_tests.py TIER...
  tools/run_tests.py --near PATH...
"""
import argparse
import concurrent.futures
import functools
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable

import build
from test_run import TEST_MIB, Run, Suite, at_once
from touched_tests import CPP, Group, ROOT, SCRIPTS, all_tests, touched

sys.path.append(str(ROOT / "bench"))
import bench_revision  # noqa: E402

DEV = build.directory_of("dev")
# For ./dev test PATH: what it may take after compiling the file itself; and to build a program.
TOUCHED_SECONDS = 40.0
PROGRAM_SECONDS = 4.0
# The latest release, from which a cluster must roll to this version.
RELEASE = "bccfccfa"
LEFT_OUT = """left out: faults of disks and networks, the longer tests of clusters and libraries, most seeds of the
simulations, browsers, terminals, proxies, packages, containers, systemd and alerts.
As root, ./dev test --tier extended runs them, and ./dev test --all both parts. tests/README.md lists further tiers."""


def scripts(name: str, directory: pathlib.Path, *selection: str) -> Suite:
    return Suite(name, directory / "tests/scripts", selection)


def has_room_for_both(directory: pathlib.Path) -> bool:
    """Whether the memory holds the compilers and the tests at the same time."""
    return build.machine(directory)["spare_mib"] >= at_once() * TEST_MIB


def has_room_for_two_builds() -> bool:
    """Whether the memory also holds the compilers of a second preset."""
    machine = build.machine()
    return machine["spare_mib"] >= machine["jobs"] * machine["compile_mib"] + at_once() * TEST_MIB


def test_behaviour(name: str, preset: str, target: str, selection: tuple[str, ...], run: Run) -> None:
    """Scripts wait much of their time, so they run while the tests in C++, which are `target`, are compiled."""
    directory = build.directory_of(preset)
    build.configure(preset)
    run.build(preset, "belfry_scripted")
    if not has_room_for_both(directory):
        run.build(preset, target)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        programs = pool.submit(run.build, preset, target, nice=5)
        run.test(scripts(f"{name}-scripts", directory, "-LE", "lint|long", *selection))
        programs.result()
    run.test(Suite(name, directory, ("-LE", "script", *selection)))


def test_preset(preset: str, run: Run) -> None:
    build.configure(preset)
    run.build(preset)
    run.test(Suite(preset, build.directory_of(preset)))


def test_labelled(label: str, run: Run, *targets: str) -> None:
    """Scripts that a plain ./dev test leaves out."""
    build.configure("dev")
    run.build("dev", *targets)
    # A linter says the same the second time.
    run.test(scripts(label, DEV, "-L", f"^{label}$"), second_try=label != "lint")


def test_other_build(label: str, run: Run) -> None:
    """Scripts that build Belfry themselves. They take too long for a second try."""
    build.configure("dev")
    if label == "newest":
        run.build("dev", "belfryd", "belfry_client")
    build.say(f"the tier {label} writes its progress to build/systems/*.log")
    run.test(scripts(label, DEV, "-L", f"^{label}$"), second_try=False)


def test_upgrades(run: Run) -> None:
    commit = bench_revision.commit_of(RELEASE)
    if commit is None:
        sys.exit("dev: the released version is not in this clone; fetch the whole history: git fetch --unshallow")
    os.environ["BELFRY_RELEASED_BIN"] = str(bench_revision.binaries_of(commit))
    os.environ["BELFRY_RELEASE"] = commit
    test_labelled("upgrades", run, "belfry_scripted")


def test_raft_core(run: Run) -> None:
    """With its own tests, as the installed package has them."""
    print("dev: testing the raft core", flush=True)
    build.configure("dev")
    go = {**build.go_environment(DEV), "GOFLAGS": "-trimpath", "GOCACHE": str(ROOT / "build/go-cache")}
    done = subprocess.run(["go", "test", "go.etcd.io/etcd/raft/..."], env={**os.environ, **go}, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    run.passed += len(re.findall(r"^ok\s", done.stdout, re.MULTILINE))
    if done.returncode != 0:
        print(done.stdout, file=sys.stderr)
        run.failed += 1


TIERS: dict[str, Callable[[Run], None]] = {
    "quick": functools.partial(test_behaviour, "quick", "dev", "belfry_quick_tests", ("-L", "quick")),
    "extended": functools.partial(test_behaviour, "extended", "dev", "belfry_tests", ("-L", "extended")),
    # The targets generate the headers that clang-tidy reads.
    "lint": lambda run: test_labelled("lint", run, "belfry_proto_grpc", "belfry_client_proto"),
    "tsan": functools.partial(test_preset, "tsan"),
    "asan": functools.partial(test_behaviour, "asan", "asan", "belfry_tests", ()),
    "mutants": functools.partial(test_preset, "mutants"),
    "benchmarks": lambda run: test_labelled("benchmarks", run, "belfry_scripted", "belfry_benchmarks"),
    "applications": lambda run: test_labelled("applications", run, "belfry_scripted"),
    "regions": lambda run: test_labelled("regions", run, "belfry_scripted"),
    "source": lambda run: test_labelled("source", run, "belfryd", "belfry_client"),
    "upgrades": test_upgrades,
    "raft": test_raft_core,
    "newest": functools.partial(test_other_build, "newest"),
    "systems": functools.partial(test_other_build, "systems"),
}


def near(groups: list[Group]) -> list[Group]:
    """The first groups that fit into TOUCHED_SECONDS, and one in any case."""
    taken: list[Group] = []
    left = TOUCHED_SECONDS
    for group in groups:
        seconds = PROGRAM_SECONDS + group.seconds() / 2
        if taken and seconds > left:
            continue
        taken.append(group)
        left -= seconds
    return taken


def found(path: str) -> list[pathlib.Path]:
    """The file, those of a folder, or what stands below its folder in its place: files move, and are split."""
    file = pathlib.Path(path).resolve()
    if file.is_dir() and ROOT in file.parents:
        return [each for each in sorted(file.rglob("*"))
                if each.suffix in CPP + SCRIPTS and "node_modules" not in each.parts]
    if file.is_file() and file.is_relative_to(ROOT):
        return [file]
    inside = file.suffix and ROOT in file.parent.parents
    near_by = sorted(file.parent.rglob(f"*{file.stem}*{file.suffix}")) if inside else []
    if not near_by:
        sys.exit(f"dev: test: there is no file {path} in this project")
    print(f"dev: there is no file {path}; instead of it {', '.join(str(one.relative_to(ROOT)) for one in near_by)}")
    return near_by


def take_out_of_batches(paths: list[str]) -> None:
    """From now until the next whole build, an edit of these sources compiles them alone."""
    before = set(build.cached(DEV, "BELFRY_ALONE").split(";")) - {""}
    files = [pathlib.Path(path).resolve() for path in paths]
    edited = {str(file.relative_to(ROOT)) for file in files if file.suffix == ".cc" and file.is_relative_to(ROOT)}
    if not edited <= before:
        build.configure("dev", f"-DBELFRY_ALONE={';'.join(sorted(before | edited))}")


def test_touched(run: Run, paths: list[str]) -> None:
    files = {file for path in paths for file in found(path)}
    # The quick tier does not build the fault tests.
    program = "fault_test" if any(file.is_relative_to(ROOT / "tests/fault") for file in files) else "core_test"
    if not (DEV / "bin" / program).exists():
        build.configure("dev")
        run.build("dev")  # only then is it known what reads a file
    groups = touched(DEV, files)
    if not groups:
        sys.exit(f"dev: test: no test of behaviour is known to touch {' '.join(paths)}; see tests/README.md")
    quick = [quick_part for group in groups if (quick_part := group.quick()).tests]
    if not quick and subprocess.run([ROOT / "dev", "deps", "extended"], check=False).returncode != 0:
        sys.exit(1)
    chosen = near(quick or groups)
    names = {group.name for group in chosen}
    further = [group.name for group in groups if group.name not in names]
    print(f"dev: {sum(len(group.tests) for group in chosen)} tests of {', '.join(group.name for group in chosen)}")
    if further:
        print(f"dev: not run, as they would take longer: {', '.join(further)}")
    programs = {group.name for group in chosen if "/" not in group.name}
    if len(programs) < len(chosen):
        programs.add("belfry_scripted")
    take_out_of_batches(paths)
    run.build("dev", *sorted(programs))
    # The build may have found new tests, and numbers change.
    numbers = [str(test.number) for test in all_tests(DEV) if test.group in names and (test.is_quick or not quick)]
    run.test(Suite("dev", DEV, ("-I", ",".join(["0", "0", "0", *numbers]))))


def main() -> int:
    parser = argparse.ArgumentParser(prog="dev test", description="Builds and runs the tests.")
    parser.add_argument("tiers", metavar="TIER", nargs="*", help=", ".join(TIERS))
    parser.add_argument("--near", metavar="PATH", nargs="+", help="only the tests near to this file or folder")
    parser.add_argument("--new-inputs", action="store_true", help="try properties with new random inputs")
    parser.add_argument("--has-room-for-two-builds", action="store_true", help="only answer that, by the exit status")
    options = parser.parse_args()
    if options.has_room_for_two_builds:
        return 0 if has_room_for_two_builds() else 1
    if not options.new_inputs:
        # Properties are tried with the same inputs each time, so that a change is not refused for what it did not do.
        os.environ.setdefault("RC_PARAMS", "seed=1")
    run = Run()
    try:
        if options.near:
            test_touched(run, options.near)
        for tier in options.tiers:
            TIERS[tier](run)
            run.test_again()
    except build.BuildFailed as failure:
        print(failure, file=sys.stderr)
        run.failed += 1
    return run.close(LEFT_OUT if "quick" in options.tiers and "extended" not in options.tiers else "")


if __name__ == "__main__":
    sys.exit(main())
