#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""There is one catalogue of error codes: common/error_code.h. Its names, the client library's public header and
docs/reference/errors.md have the same codes, and say the same of them.
"""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


def enumerators(path):
    """The codes of the one enum in a header, as {"BadTopic": 1}."""
    found = re.findall(r"^ +k(\w+) = (\d+),$", (ROOT / path).read_text(), re.MULTILINE)
    return {name: int(number) for name, number in found}


def entries():
    """What the program says of each code, as {"BadTopic": ("BAD_TOPIC", False)}: its name, and whether to try again."""
    found = re.findall(r"{ErrorCode::k(\w+), \"(\w+)\",.*?(true|false)}",
                       (ROOT / "common/error_code.cc").read_text(), re.DOTALL)
    return {code: (name, again == "true") for code, name, again in found if code != "None"}


def documented():
    """The rows of all tables that have codes, as {1: ("BAD_TOPIC", False)}; None: nothing to try again."""
    codes = {}
    columns = []
    for line in (ROOT / "docs/reference/errors.md").read_text().splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if cells[0] == "code":
            columns = cells
        elif cells[0].isdigit():
            row = dict(zip(columns, cells))
            codes[int(row["code"])] = (row["name"], row["retryable"] == "yes" if "retryable" in row else None)
    return codes


class ErrorCodes(unittest.TestCase):
    def setUp(self):
        self.catalogue = enumerators("common/error_code.h")
        del self.catalogue["None"]
        self.assertGreater(len(self.catalogue), 30)

    def test_the_public_header_has_all(self):
        public = enumerators("client-lib/include/belfry/error.h")
        self.assertEqual(public.pop("None"), 0)
        self.assertEqual(public, self.catalogue)

    def test_each_has_its_name(self):
        names = {code: name for code, (name, _) in entries().items()}
        self.assertEqual(sorted(names), sorted(self.catalogue))
        for code, name in names.items():
            self.assertEqual("".join(word.capitalize() for word in name.split("_")), code)

    def test_the_documentation_has_all_and_says_whether_to_try_again(self):
        in_docs = documented()
        said = {self.catalogue[code]: entry for code, entry in entries().items()}
        self.assertEqual({number: name for number, (name, _) in in_docs.items()},
                         {number: name for number, (name, _) in said.items()})
        for number, (name, again) in in_docs.items():
            if again is not None:
                self.assertEqual(again, said[number][1], name)


if __name__ == "__main__":
    unittest.main()
