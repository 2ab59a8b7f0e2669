# SPDX-License-Identifier: Apache-2.0
"""Which topics a subscription wants, by the same rules as the broker's."""
from dataclasses import dataclass

from . import _glob
from ._arguments import why_no_topic
from ._errors import SubscribeError

# belfry.v1.FilterKind
LITERAL, WILDCARD, GLOB = range(3)


@dataclass(frozen=True)
class Topic:
    """Exactly this topic, even if its name contains `*` or `>`. Use it for names that come from users."""
    name: str


@dataclass(frozen=True)
class Glob:
    r"""A Redis-style pattern: `*`, `?`, `[a-c]`, `[^x]`, and `\` to escape."""
    pattern: str


Filter = str | Topic | Glob
"""A string is a topic or a wildcard: `*` matches one segment, and a final `>` one or more."""


class CheckedFilter:
    __slots__ = ("kind", "text", "_segments", "_elements")

    def __init__(self, kind: int, text: str) -> None:
        self.kind = kind
        self.text = text
        self._segments = text.split(".") if kind == WILDCARD else []
        self._elements = _glob.parse(text.encode()) if kind == GLOB else []

    @property
    def literal(self) -> bool:
        return self.kind == LITERAL

    def matches(self, topic: str) -> bool:
        if self.kind == LITERAL:
            return topic == self.text
        if topic.startswith("$"):
            return False
        if self.kind == GLOB:
            return _glob.matches(self._elements, topic.encode())
        wanted, segments = self._segments, topic.split(".")
        if len(segments) < len(wanted) if wanted[-1] == ">" else len(segments) != len(wanted):
            return False
        return all(want in ("*", ">", segment) for want, segment in zip(wanted, segments))


def check_filter(given: Filter) -> CheckedFilter:
    text = given.pattern if isinstance(given, Glob) else given.name if isinstance(given, Topic) else given
    if wrong := why_no_topic(text):
        raise SubscribeError("BAD_FILTER", f"the filter {wrong}")
    if isinstance(given, Glob):
        return CheckedFilter(GLOB, text)
    if isinstance(given, Topic) or not _is_wild(text):
        return CheckedFilter(LITERAL, text)
    segments = text.split(".")
    for at, segment in enumerate(segments, 1):
        if _is_wild(segment) and segment != "*" and (segment != ">" or at < len(segments)):
            raise SubscribeError("BAD_FILTER", f"{text!r}: {segment!r} is neither a name nor a wildcard; for a topic "
                                 "with this name use belfry.Topic, for a pattern belfry.Glob")
    return CheckedFilter(WILDCARD, text)


def _is_wild(text: str) -> bool:
    return "*" in text or ">" in text
