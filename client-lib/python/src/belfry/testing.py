# SPDX-License-Identifier: Apache-2.0
"""A broker for tests. With pytest, use the fixture `belfry_broker`."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Mapping

__all__ = ["Broker"]

# In seconds.
_START_PATIENCE, _STOP_PATIENCE = 60, 30


class Broker:
    """A belfryd on a free port of the loopback interface, with its data and its log in `directory`. The program is
    `$BELFRYD`, or belfryd on the PATH. Use it with `with`, or call `start` and `stop`."""

    def __init__(self, directory: "str | os.PathLike[str]", config: str = "",
                 settings: Mapping[str, object] | None = None) -> None:
        """`config`: the text of a configuration file. `settings`: as for `belfryd --set`."""
        self.directory = pathlib.Path(directory).absolute()
        self.config = config
        self.settings = {"listen.grpc": "127.0.0.1:0", "listen.http": "", "listen.peer": "",
                         "node.data_dir": self.directory / "data", "store.ballast": "0B",
                         "node.runtime_dir": self.directory / "run", **(settings or {})}
        self.address = ""
        """HOST:PORT, for `belfry.connect`. It stays the same when the broker is started again."""
        self.ports: dict[str, int] = {}
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Returns when the broker listens."""
        program = os.environ.get("BELFRYD") or shutil.which("belfryd")
        if not program:
            raise FileNotFoundError("belfryd is not on the PATH; install Belfry, or set BELFRYD to the program")
        self.directory.mkdir(parents=True, exist_ok=True)
        config, ports = self.directory / "belfry.toml", self.directory / "ports.json"
        config.write_text(self.config if self.config.strip() else "# The defaults.\n")  # belfryd refuses an empty file.
        ports.unlink(missing_ok=True)
        words = [word for name, value in self.settings.items() for word in ("--set", f"{name}={value}")]
        with open(self.directory / "belfryd.log", "ab") as log:
            self.process = subprocess.Popen([program, "--config", str(config), "--ports-file", str(ports), *words],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + _START_PATIENCE
        while not ports.exists():
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.kill()
                raise RuntimeError(f"belfryd did not start:\n{self.log()}")
            time.sleep(0.005)
        self.ports = json.loads(ports.read_text())
        host = str(self.settings["listen.grpc"]).rpartition(":")[0]
        self.address = self.settings["listen.grpc"] = f"{host}:{self.ports['grpc']}"

    def stop(self) -> None:
        """Shuts it down in order."""
        if self.process is not None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(_STOP_PATIENCE)
            finally:
                self.kill()

    def kill(self) -> None:
        """As in a crash."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log(self) -> str:
        return (self.directory / "belfryd.log").read_text(errors="replace")

    def __enter__(self) -> "Broker":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
