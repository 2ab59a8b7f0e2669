#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The manual holds together: links resolve, pages that sources name exist, and the index lists every page."""
import collections
import functools
import os
import pathlib
import re
import unittest
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
DOCS = ROOT / "docs"
# Not written by hand.
SKIPPED = {".git", "build", "node_modules", "dist", "__pycache__", ".mypy_cache"}


@functools.cache
def texts():
    """Of every text file of the project, by path."""
    found = {}
    for folder, folders, names in os.walk(ROOT):
        folders[:] = sorted(set(folders) - SKIPPED)
        for path in (pathlib.Path(folder, name) for name in sorted(names)):
            if path.is_file() and b"\0" not in (data := path.read_bytes()):
                found[path] = data.decode(errors="replace")
    return found


def prose(markdown):
    """Without fenced code and comments."""
    return re.sub(r"^ *(```+|~~~+).*?^ *\1 *$|<!--.*?-->", "", markdown, flags=re.MULTILINE | re.DOTALL)


def links(markdown):
    """The relative targets of its links and images."""
    text = re.sub(r"(`+)(?:(?!\n\n).)*?\1", "", prose(markdown), flags=re.DOTALL)
    found = re.findall(r'\]\(<?([^\s)>]+)|^\[[^\]]+\]: +(\S+)|<\w+ [^>]*?(?:href|src)="([^"]+)"', text, re.MULTILINE)
    return [target for target in map("".join, found) if not re.match(r"[a-z]+:|//", target)]


def anchors(markdown):
    """As GitHub makes them of headings; and explicit ones."""
    text = prose(markdown)
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', text))
    seen = collections.Counter()
    for heading in re.findall(r"^#{1,6} +(.*?) *$", text, re.MULTILINE):
        slug = re.sub(r"[^\w -]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def file_of(page, target):
    path = urllib.parse.unquote(target.partition("#")[0])
    return (page.parent / path).resolve() if path else page


def resolves(file, anchor):
    if not file.exists():
        return False
    return not anchor or file.suffix != ".md" or urllib.parse.unquote(anchor) in anchors(file.read_text())


class Manual(unittest.TestCase):
    def assert_none(self, what, found):
        if found:
            self.fail("\n  ".join([f"{what}:", *found]))

    def test_links_resolve(self):
        self.assert_none("broken links", [
            f"{page.relative_to(ROOT)}: {target}" for page, text in texts().items() if page.suffix == ".md"
            for target in links(text) if not resolves(file_of(page, target), target.partition("#")[2])])

    def test_pages_that_sources_name_exist(self):
        self.assert_none("missing pages", [
            f"{file.relative_to(ROOT)}: {path}{anchor}" for file, text in texts().items()
            for path, anchor in re.findall(r"\b(docs/[\w/.-]+\.md)\b(#[\w-]+)?", re.sub(r"https?://\S+", "", text))
            if not resolves(ROOT / path, anchor[1:])])

    def test_the_index_links_to_every_page(self):
        index = DOCS / "README.md"
        linked = {index, *(file_of(index, target) for target in links(index.read_text()))}
        self.assert_none("docs/README.md does not link to", [
            str(page.relative_to(DOCS)) for page in sorted(DOCS.rglob("*.md"))
            if page not in linked and not {"adr", "recipes"} & set(page.relative_to(DOCS).parts)])


class Markdown(unittest.TestCase):
    def test_links_are_found_outside_code(self):
        text = ('[`a`](a.md#x) ![b](b.png "title") [c](https://c.example) `[d](d.md)` <img alt="e" src="e.png">\n'
                "```\n[f](f.md)\n```\n[g]: g.md\n")
        self.assertEqual(links(text), ["a.md#x", "b.png", "e.png", "g.md"])

    def test_anchors_are_those_of_headings(self):
        text = "# Node.js, `[[roles]]` and [TLS](tls.md)\n```\n# comment\n```\n## Limits\n## Limits\n"
        self.assertEqual(anchors(text), {"nodejs-roles-and-tls", "limits", "limits-1"})


if __name__ == "__main__":
    unittest.main()
