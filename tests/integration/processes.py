# SPDX-License-Identifier: Apache-2.0
"""What the Python tests here share: programs of this build on free ports, which never outlive their test, and
waiting for a condition."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BIN = pathlib.Path(os.environ.get("BELFRY_BIN") or ROOT / "build/release/bin").resolve()
# Seconds; nothing takes this long unless it is broken.
PATIENCE = 240 if os.environ.get("BELFRY_SANITIZER") else 60
# UBSan needs a pipe to check a type, so a program cannot run out of file descriptors under it.
HAS_UBSAN = "undefined" in os.environ.get("BELFRY_SANITIZER", "")


def eventually(what, look, patience=PATIENCE):
    """Until look() returns something true, which is returned."""
    begun = time.monotonic()
    while True:
        found = look()
        if found:
            return found
        waited = time.monotonic() - begun
        if waited > patience:
            raise AssertionError(f"not within {patience} s: {what}")
        # A look often starts a program, so a long wait looks less often and leaves the CPU to others.
        time.sleep(min(0.01 + waited / 10, 0.3))


class Stage:
    """A folder and the programs of one test; use it with `with`."""

    def __init__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="belfry-test-"))
        self.programs = []
        self.held_ports = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for program in reversed(self.programs):
            self.end(program)
        for held in self.held_ports:
            held.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def run(self, *words, **options):
        """Starts a program of this build, without waiting for it."""
        program = subprocess.Popen([str(BIN / words[0]), *map(str, words[1:])], cwd=self.folder, **options)
        self.programs.append(program)
        return program

    def start(self, name, *words):
        """Starts one that writes a ports file. The process, and the ports. Those that it is to choose are held, because
        peers and clients keep dialling a broker that has ended, and must not find another test's."""
        words = [re.sub(r"(listen\.\w+=127\.0\.0\.1:)0$", lambda given: f"{given[1]}{self.hold_port()}", str(word))
                 for word in words]
        ports_file = self.folder / f"{name}.ports"
        ports_file.unlink(missing_ok=True)
        with open(self.folder / f"{name}.log", "ab") as log:
            program = self.run(*words, "--ports-file", ports_file, stdin=subprocess.DEVNULL, stdout=log,
                               stderr=log)

        def there():
            assert program.poll() is None, (self.folder / f"{name}.log").read_text()
            return ports_file.exists()
        eventually(f"{name} writes its ports file", there)
        return program, json.loads(ports_file.read_text())

    def keep_topics(self, match, replay="disk", **more):
        """A configuration file for start_broker, in which topics have history, under this folder."""
        path = self.folder / "replay.toml"
        settings = {"match": match, "replay": replay, **more}
        lines = [f"{key} = {json.dumps(value)}" for key, value in settings.items()]
        path.write_text("\n".join([f'[node]\ndata_dir = "{self.folder}/data"', "[[topics]]", *lines, ""]))
        return path

    def hold_port(self):
        """A port that the system gives to nobody else during the test, so that a broker can come back to it. It is
        bound, and does not listen: a server may bind it, too."""
        held = socket.socket()
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        self.held_ports.append(held)
        return held.getsockname()[1]

    def start_broker(self, *sets, port=None, config=None):
        words = ["--config", config] if config else []
        for each in (f"listen.grpc=127.0.0.1:{port or self.hold_port()}", "listen.http=127.0.0.1:0", *sets):
            words += ["--set", each]
        program, ports = self.start("belfryd", "belfryd", *words)
        return program, ports["grpc"]

    @staticmethod
    def end(program):
        """Its exit code, after SIGTERM if it was still running."""
        if program.poll() is None:
            program.terminate()
        try:
            code = program.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            program.kill()
            code = program.wait()
        for pipe in (program.stdin, program.stdout, program.stderr):
            if pipe is not None:
                pipe.close()
        return code
