# SPDX-License-Identifier: Apache-2.0
"""Places in logs."""
import re
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from . import _wire as wire
from ._arguments import check_integer
from ._errors import InvalidOption
from ._protobuf import Fields

NO_EPOCH = "0"


class Position(NamedTuple):
    """A place in a topic's log. The epoch tells a log from another that replaces it."""
    epoch: str
    offset: int

    @property
    def id(self) -> str:
        """As `Message.id`."""
        return f"{self.epoch}-{self.offset}"


@dataclass(frozen=True)
class Positions:
    """How far a subscription has come. Pass it as `start` to continue there."""
    topics: dict[str, Position] = field(default_factory=dict)
    """The next message of each topic."""
    others_from_earliest: bool = False
    after: dict[str, int] = field(default_factory=dict)
    """By store: the commit sequence after which topics that are not listed begin."""
    state: bool = False
    """The subscription began with a snapshot of key-value entries."""

    def to_json(self) -> dict[str, Any]:
        """Plain data, in the format that all of Belfry's client libraries store."""
        return {"topics": {topic: position._asdict() for topic, position in self.topics.items()},
                "othersFromEarliest": self.others_from_earliest,
                "after": [{"store": store, "sequence": sequence} for store, sequence in self.after.items()],
                **({"state": True} if self.state else {})}

    @classmethod
    def from_json(cls, data: Any) -> "Positions":
        try:
            return cls({topic: Position(_check_id(each["epoch"]), check_integer("offset", each["offset"]))
                        for topic, each in data["topics"].items()},
                       bool(data.get("othersFromEarliest")),
                       {_check_id(each["store"]): check_integer("sequence", each["sequence"])
                        for each in data.get("after") or ()},
                       bool(data.get("state")))
        except (AttributeError, KeyError, TypeError) as error:
            raise InvalidOption(f"positions: not what Positions.to_json returns ({error!r})") from None


def _check_id(text: object) -> str:
    if isinstance(text, str) and re.fullmatch(r"[0-9a-fA-F]{1,16}", text):
        return f"{int(text, 16):x}"
    raise InvalidOption(f"positions: {text!r} is not 1 to 16 hexadecimal digits")


def position_of_id(name: str, text: object) -> Position:
    found = re.fullmatch(r"([0-9a-fA-F]{1,16})-([0-9]{1,18})", text.strip()) if isinstance(text, str) else None
    if not found:
        raise InvalidOption(f"{name}: {text!r} is not the id of a message")
    return Position(_check_id(found[1]), int(found[2]))


def position_from(position: Fields) -> Position:
    """Of a belfry.v1.Position."""
    return Position(position.id(wire.Position.epoch), position.number(wire.Position.offset))
