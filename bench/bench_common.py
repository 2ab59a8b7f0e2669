# SPDX-License-Identifier: Apache-2.0
"""Shared by all benchmarks of `./dev bench`: options, the description of the machine, and servers that are always
stopped."""
import argparse
import contextlib
import os
import pathlib
import platform
import resource
import shlex
import shutil
import subprocess
import sys
import tempfile

import bench_revision
from bench_peers import redis_peers
from bench_servers import Servers, find
from programs import Trouble, ignore_signals, interrupt_on_signals

ROOT = pathlib.Path(__file__).resolve().parent.parent


class Parser(argparse.ArgumentParser):
    def error(self, message):
        print(f"dev bench: {message}; see {self.prog} --help", file=sys.stderr)
        sys.exit(2)


def number(kind, least, greatest):
    def parse(text):
        try:
            value = kind(text)
        except ValueError:
            value = None
        if value is None or not least <= value <= greatest:
            raise argparse.ArgumentTypeError(f"'{text}' is not a number from {least} to {greatest}")
        return value
    return parse


def add_common_options(parser, programs):
    form = parser.add_mutually_exclusive_group()
    form.add_argument("--json", action="store_true", help="print one JSON object per line, as each run ends")
    form.add_argument("--markdown", action="store_true", help="print tables in Markdown")
    parser.add_argument("--bin", type=pathlib.Path, metavar="DIR",
                        default=os.environ.get("BELFRY_BIN") or ROOT / "build/release/bin",
                        help=f"the directory with {' and '.join(programs).replace(' and ', ', ', len(programs) - 2)} "
                             "(build/release/bin)")
    parser.add_argument("--only-check", action="store_true", help="check the arguments without measuring")


def bench_parser(kind, about, names, after, programs, about_names="only these scenarios (all)", rounds=True):
    """For a benchmark with scenarios. `names`: what can be measured, and what each is about."""
    width = max(len(name) for name in names) + 1
    parser = Parser(prog=f"./dev bench {kind}".rstrip(), allow_abbrev=False, description=about,
                    formatter_class=argparse.RawDescriptionHelpFormatter,
                    epilog="scenarios:\n" + "".join(f"  {name:<{width}} {names[name]}\n" for name in names) + after)
    parser.add_argument("names", nargs="*", metavar="NAME", help=about_names)
    if rounds:
        parser.add_argument("--rounds", type=number(int, 1, 1000), default=5, metavar="N", help="rounds (%(default)s)")
    add_common_options(parser, programs)
    return parser


def add_seconds(parser, seconds, more=""):
    parser.add_argument("--seconds", type=number(float, 0.1, 3600), default=seconds, metavar="S",
                        help=f"how long each run measures ({seconds:g}){more}")


def read_options(parser, names, arguments, usual=None, more=()):
    """`usual`: what is meant if no scenario is named (all). `more`: names that --help does not list."""
    options = parser.parse_args(arguments)
    for name in options.names:
        if name not in names and name not in more:
            parser.error(f"unknown scenario '{name}'; use one of {', '.join(names)}")
    options.names = list(dict.fromkeys(options.names)) or list(usual or names)
    options.bin = pathlib.Path(options.bin).resolve()
    return options


def commit_to_compare(parser, revision):
    """Of --compare; None without it."""
    if revision is None:
        return None
    try:
        commit = bench_revision.commit_of(revision)
    except bench_revision.NoGit as error:
        parser.error(f"--compare: {error}")
    if commit is None:
        parser.error(f"there is no revision '{revision}'; give a commit, a tag or a branch")
    return commit


def check_programs(folder, names):
    for name in names:
        if not os.access(folder / name, os.X_OK):
            raise Trouble(f"{folder / name} is missing; build it: ./dev build release")


def raise_open_files():
    """For us and whatever we start: thousands of clients need one each."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def headline(words):
    """What was run, and where."""
    return (f"./dev bench {shlex.join(words)}: {os.cpu_count()} cores ({cpu_model()}), kernel {platform.release()}, "
            f"load average {os.getloadavg()[0]:.2f} before, revision {bench_revision.described() or 'unknown'}")


def first_line(*words):
    done = subprocess.run([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True, check=False)
    return done.stdout.strip().split("\n")[0]


def server_version(system, binaries):
    """`binaries`: the folder of belfryd; None for a peer."""
    if system == "nats":
        return first_line(find("nats-server"), "--version").rpartition(" v")[2]
    if system == "redis" or binaries is None:
        return redis_peers()[system].version
    # "belfryd VERSION (COMMIT)"; older revisions print no commit.
    return first_line(binaries / "belfryd", "--version").partition(" ")[2].split(" ")[0]


def cpu_model():
    with open("/proc/cpuinfo", encoding="utf-8", errors="replace") as lines:
        for line in lines:
            if line.lower().startswith("model name"):
                return line.partition(":")[2].strip()
    return platform.machine()


def run_with_servers(where, work):
    """Calls work(servers, folder) with a folder of its own below `where` (None: where temporary files are). The exit
    code; the folder stays if there is something to look up in it."""
    interrupt_on_signals()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="belfry-bench-", dir=where))
    servers = Servers(folder)
    problems = servers.problems
    interrupted = False
    try:
        with contextlib.ExitStack() as ending:
            ending.enter_context(servers)
            ending.callback(ignore_signals)
            work(servers, folder)
    except KeyboardInterrupt:
        interrupted = True
    except Trouble as error:
        problems.append(str(error))
    except OSError as error:  # a full disk, or nobody reads our output any more
        problems.append(f"{error.strerror or error}")
    for problem in problems:
        print(f"dev bench: {problem}; logs: {folder}", file=sys.stderr)
    if problems:
        return 1
    shutil.rmtree(folder, ignore_errors=True)
    return 130 if interrupted else 0
