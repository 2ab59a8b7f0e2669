# SPDX-License-Identifier: Apache-2.0
"""Where named subscriptions store their progress."""
import json
import os
import pathlib
import urllib.parse
from collections.abc import Awaitable
from typing import Protocol, runtime_checkable

from ._positions import Positions


@runtime_checkable
class PositionStore(Protocol):
    """The methods may be coroutine functions. Plain functions run in a thread, so they may block."""

    def load(self, name: str) -> Positions | None | Awaitable[Positions | None]:
        ...

    def save(self, name: str, positions: Positions) -> None | Awaitable[None]:
        ...


class FilePositions:
    """Stores each name in a file of this directory. A crash leaves the old file or the new one, never a part."""

    def __init__(self, directory: "str | os.PathLike[str]") -> None:
        self._directory = pathlib.Path(directory).absolute()

    def load(self, name: str) -> Positions | None:
        try:
            return Positions.from_json(json.loads(self._file(name).read_bytes()))
        except FileNotFoundError:
            return None
        except ValueError as error:
            raise ValueError(f"{self._file(name)} is corrupt ({error}); repair or delete it") from None

    def save(self, name: str, positions: Positions) -> None:
        self._directory.mkdir(parents=True, exist_ok=True)
        new = self._file(name).with_suffix(".json.new")
        with new.open("w") as file:
            json.dump(positions.to_json(), file)
            file.flush()
            os.fsync(file.fileno())
        new.replace(self._file(name))

    def _file(self, name: str) -> pathlib.Path:
        return self._directory / (urllib.parse.quote(name, safe="!'()*").replace(".", "%2E") + ".json")
