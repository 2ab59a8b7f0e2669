# SPDX-License-Identifier: Apache-2.0
"""Redis' patterns, on bytes. The broker matches in the same way, so both agree on who gets a message."""

# The bytes that fit, or None for a star.
Element = frozenset[int] | None
_ANY = frozenset(range(256))


def parse(pattern: bytes) -> list[Element]:
    elements: list[Element] = []
    at = 0
    while at < len(pattern):
        char = chr(pattern[at])
        if char == "[":
            fitting, at = _parse_set(pattern, at + 1)
            elements.append(fitting)
        elif char in "*?":
            elements.append(None if char == "*" else _ANY)
        else:
            at += char == "\\" and at + 1 < len(pattern)  # A last backslash means itself.
            elements.append(frozenset([pattern[at]]))
        at += 1
    return elements


def _parse_set(pattern: bytes, at: int) -> tuple[frozenset[int], int]:
    """Also returns where its ']' is."""
    negated = pattern.startswith(b"^", at)
    at += negated
    listed = set()
    while at < len(pattern) and not pattern.startswith(b"]", at):
        if pattern.startswith(b"\\", at) and at + 1 < len(pattern):
            listed.add(pattern[at + 1])
            at += 2
        elif pattern.startswith(b"-", at + 1) and at + 2 < len(pattern):
            low, high = sorted((byte ^ 128) - 128 for byte in (pattern[at], pattern[at + 2]))  # as signed chars
            listed.update(byte & 255 for byte in range(low, high + 1))
            at += 3
        else:
            listed.add(pattern[at])
            at += 1
    return _ANY - listed if negated else frozenset(listed), at


def matches(elements: list[Element], text: bytes) -> bool:
    at = element = 0
    # The element after the last star, and where the star's text ends so far.
    star, tried = -1, 0
    while at < len(text):
        fitting = elements[element] if element < len(elements) else frozenset()
        if fitting is None:
            star = element = element + 1
            tried = at
        elif text[at] in fitting:
            element += 1
            at += 1
        elif star >= 0:
            element = star
            at = tried = tried + 1
        else:
            return False
    return all(rest is None for rest in elements[element:])
