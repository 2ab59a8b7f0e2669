#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A broker makes no system call that systemd/belfry.service forbids: a node of a cluster with copies of topics on disk
is watched by strace, which also shows calls whose failure the broker would ignore."""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest

from processes import BIN, PATIENCE, ROOT, Stage, eventually

UNIT = (ROOT / "systemd/belfry.service").read_text()
# "implicitly allow-listed": systemd.exec(5).
ALWAYS = {"execve", "exit", "exit_group", "getrlimit", "rt_sigreturn", "sigreturn", "time", "clock_gettime",
          "clock_getres", "gettimeofday", "nanosleep", "clock_nanosleep", "restart_syscall"}


def calls_of(name):
    """A call, or all of a set, as @file-system."""
    if not name.startswith("@"):
        return {name}
    listed = subprocess.run(["systemd-analyze", "syscall-filter", name], capture_output=True, text=True,
                            check=True).stdout.splitlines()[1:]
    return set().union(*(calls_of(each) for each in map(str.strip, listed) if each and not each.startswith("#")))


def settings(name):
    return re.findall(f"^{name}=(.*)$", UNIT, re.MULTILINE)


def allowed_calls():
    calls = set(ALWAYS)
    for line in settings("SystemCallFilter"):
        named = set().union(*map(calls_of, line.lstrip("~").split()))
        calls = calls - named if line.startswith("~") else calls | named
    return calls


@unittest.skipUnless(shutil.which("strace"), "strace is not installed")
class Sandbox(unittest.TestCase):
    def start(self, stage, name, ports, *program):
        seeds = json.dumps([f"127.0.0.1:{port}" for port in ports.values()])
        sets = (f"node.id={name}", f"node.data_dir={stage.folder}/{name}", "listen.grpc=127.0.0.1:0", "listen.http=",
                f"listen.peer=127.0.0.1:{ports[name]}", f"cluster.seeds={seeds}", "cluster.nodes=" + ",".join(ports))
        words = [part for each in sets for part in ("--set", each)]
        return stage.start(name, *program, "--config", stage.folder / "topics.toml", *words)

    def test_it_keeps_copies_within_the_sandbox(self):
        with Stage() as stage:
            (stage.folder / "topics.toml").write_text('[[topics]]\nmatch = "log.>"\nreplay = "disk"\nreplicas = 3\n')
            ports = {name: stage.hold_port() for name in "abc"}
            calls = stage.folder / "calls"
            others = ",".join(f"?{call}" for call in sorted(allowed_calls() - {"socket"}))
            node, listening = self.start(stage, "a", ports, shutil.which("strace"), "-f", "-qq", "-e", "signal=none",
                                         "-e", f"trace=!{others}", "-o", calls, BIN / "belfryd")
            for name in "bc":
                self.start(stage, name, ports, "belfryd")

            def kept():
                done = subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{listening['grpc']}", "pub", "log.a",
                                       "hi", "--ack", "replicated"], capture_output=True, timeout=PATIENCE, check=False)
                return done.returncode == 0
            eventually("a message has copies", kept)
            # strace itself takes no signal.
            (broker,) = pathlib.Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
            os.kill(int(broker), signal.SIGTERM)
            self.assertEqual(node.wait(PATIENCE), 0)
            families = set(settings("RestrictAddressFamilies")[0].split())
            forbidden = set()
            for call, argument in re.findall(r"^\d+ +(\w+)\((\w*)", calls.read_text(), re.MULTILINE):
                if call != "socket":
                    forbidden.add(call)
                elif argument not in families:
                    forbidden.add(argument)
            self.assertEqual(forbidden, set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
