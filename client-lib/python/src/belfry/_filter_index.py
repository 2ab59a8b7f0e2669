# SPDX-License-Identifier: Apache-2.0
"""Finds the filters that match a topic without looking at the others. Wildcards form a tree of their segments; a glob
hangs at the whole segments before its first special character."""
import re
from typing import Generic, TypeVar

from ._filter import GLOB, CheckedFilter

T = TypeVar("T")


class _Branch(Generic[T]):
    __slots__ = ("children", "items")

    def __init__(self) -> None:
        self.children: dict[str, _Branch[T]] = {}
        self.items: dict[T, CheckedFilter] = {}
        """Candidates for all topics that reach this branch."""


class FilterIndex(Generic[T]):
    def __init__(self) -> None:
        self._literals: dict[str, dict[T, None]] = {}
        self._root: _Branch[T] = _Branch()

    def add(self, wanted: CheckedFilter, item: T) -> None:
        if wanted.literal:
            self._literals.setdefault(wanted.text, {})[item] = None
            return
        branch = self._root
        for segment in _path_of(wanted):
            if segment not in branch.children:
                branch.children[segment] = _Branch()
            branch = branch.children[segment]
        branch.items[item] = wanted

    def remove(self, wanted: CheckedFilter, item: T) -> None:
        if wanted.literal:
            del self._literals[wanted.text][item]
            if not self._literals[wanted.text]:
                del self._literals[wanted.text]
            return
        path, branches = _path_of(wanted), [self._root]
        for segment in path:
            branches.append(branches[-1].children[segment])
        del branches[-1].items[item]
        while path and not branches[-1].items and not branches[-1].children:
            branches.pop()
            del branches[-1].children[path.pop()]

    def matching(self, topic: str) -> list[T]:
        """Those with literal filters come first."""
        found = list(self._literals.get(topic, ()))
        level = [self._root]
        reached = level[:]
        for segment in topic.split(".") if self._root.children else ():
            level = [branch.children[name] for branch in level for name in dict.fromkeys((segment, "*"))
                     if name in branch.children]
            reached += level
        return found + [item for branch in reached for item, wanted in branch.items.items() if wanted.matches(topic)]


def _path_of(wanted: CheckedFilter) -> list[str]:
    if wanted.kind == GLOB:
        return re.split(r"[*?[\\]", wanted.text)[0].split(".")[:-1]
    return [segment for segment in wanted.text.split(".") if segment != ">"]
