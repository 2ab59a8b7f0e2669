# SPDX-License-Identifier: Apache-2.0
"""What the tours share: the nodes of a cluster and other programs, which are watched and always ended."""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from programs import END_SECONDS, START_SECONDS, Program, Trouble, ignore_signals, interrupt_on_signals, wait_for_ports

ROOT = pathlib.Path(__file__).resolve().parent.parent


class Tour:
    listeners = ("grpc", "peer", "http")
    broker_options: Sequence[object] = ()

    def __init__(self, bin_folder: pathlib.Path, logs: pathlib.Path) -> None:
        self.bin = bin_folder
        self.logs = logs
        self.programs: list[Program] = []
        self.brokers: dict[str, Program] = {}
        self.ports: dict[str, dict[str, int]] = {}  # of each broker, by listener

    def run(self, options: argparse.Namespace) -> None:
        raise NotImplementedError

    def start(self, name: str, words: Sequence[object]) -> Program:
        if not os.access(str(words[0]), os.X_OK):
            raise Trouble(f"{words[0]} not found; build it first: ./dev build release")
        program = Program(name, words, self.logs)
        self.programs.append(program)
        return program

    def server(self, name: str) -> str:
        return f"127.0.0.1:{self.ports[name]['grpc']}"

    def belfry(self, *words: str) -> str:
        """What the command prints."""
        done = subprocess.run([str(self.bin / "belfry"), *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              check=False)
        if done.returncode != 0:
            raise Trouble(done.stderr.decode("utf-8", "replace").strip())
        return done.stdout.decode()

    def start_brokers(self, names: str) -> None:
        """A cluster. The first broker is the seed of the others."""
        settings = ["cluster.nodes=" + ",".join(names), "console.allow_anonymous=true"]
        for name in names:
            ports_file = self.logs / f"broker-{name}.ports"
            words = [self.bin / "belfryd", *self.broker_options, "--ports-file", ports_file]
            for setting in (f"node.id={name}", f"node.data_dir={self.logs}/data-{name}", *settings,
                            *(f"listen.{listener}=127.0.0.1:0" for listener in self.listeners)):
                words += ["--set", setting]
            self.brokers[name] = self.start(f"broker-{name}", words)
            self.ports[name] = wait_for_ports(self.brokers[name], ports_file)
            if name == names[0]:
                settings.append(f"cluster.seeds=127.0.0.1:{self.ports[name]['peer']}")
        for name in names:
            self.belfry("wait", "--server", self.server(name), "--timeout", f"{START_SECONDS}s")
        self.print_nodes()

    def print_nodes(self) -> None:
        for name in self.brokers:
            print(f"node {name}    {self.server(name)}, console http://127.0.0.1:{self.ports[name]['http']}/")

    def check_all(self) -> None:
        for program in self.programs:
            program.check()

    def end_all(self) -> list[str]:
        """What did not end as it should, one line each."""
        problems = []
        for program in reversed(self.programs):
            already = program.process.poll()
            code = program.end()
            if code is None:
                problems.append(f"{program.name} did not exit within {END_SECONDS} s and was killed")
            elif code != 0:
                when = "unexpectedly" if already is not None else "during shutdown"
                problems.append(f"{program.name} exited with code {code} {when}")
        return problems


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--once", action="store_true", help="exit after the chat; status 0 if every message arrived")
    parser.add_argument("--bin", type=pathlib.Path, metavar="DIR",
                        default=os.environ.get("BELFRY_BIN") or ROOT / "build/release/bin",
                        help="directory that contains belfryd and belfry")


def conduct(tour_class: type[Tour], options: argparse.Namespace) -> int:
    """Runs the tour, ends all that it started and says what went wrong. The exit code."""
    interrupt_on_signals()
    logs = pathlib.Path(tempfile.mkdtemp(prefix="belfry-tour-"))
    tour = tour_class(pathlib.Path(options.bin).resolve(), logs)
    problems = []
    interrupted = False
    try:
        tour.run(options)
    except KeyboardInterrupt:
        print(flush=True)
        interrupted = True
    except Trouble as error:
        problems.append(str(error))
    except OSError as error:  # a full disk, or nobody reads our output any more
        problems.append(f"{error.strerror or error}")
    finally:
        ignore_signals()
        problems += tour.end_all()
    for problem in problems:
        print(f"dev run: {problem}; logs: {logs}", file=sys.stderr)
    if problems:
        return 1
    shutil.rmtree(logs, ignore_errors=True)
    return 130 if interrupted and options.once else 0
