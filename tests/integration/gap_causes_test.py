#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""broker.proto has the one list of gap causes. The broker and each library use its names and numbers."""
import re
import unittest

from processes import ROOT


def found(path, block, item):
    """All matches of `item` within the first match of `block`."""
    return re.findall(item, re.search(block, (ROOT / path).read_text(), re.DOTALL)[0])


# Such as {2: "peer_link"}.
CAUSES = {int(number): name.lower() for name, number in found(
    "proto/belfry/v1/broker.proto", r"enum GapCause \{.*?\}", r"GAP_CAUSE_(\w+) = (\d+);")}
ENUMERATORS = {number: name.title().replace("_", "") for number, name in CAUSES.items()}
HYPHENATED = {number: name.replace("_", "-") for number, name in CAUSES.items()}
CASE = r'GapCause::k(\w+):\s+return "([\w-]+)"'


class GapCauses(unittest.TestCase):
    def test_the_core_uses_the_numbers_of_the_protocol(self):
        listed = found("broker/core/message/gap.h", r"enum class GapCause.*?\}", r"k(\w+) = (\d+),")
        self.assertEqual({int(number): name for name, number in listed}, ENUMERATORS)

    def test_http_and_pusher_name_each_cause(self):
        listed = found("broker/api/subscriber.cc", r'NameOf\(core::GapCause.*?"unknown"', CASE)
        self.assertEqual(dict(listed), {ENUMERATORS[number]: name for number, name in HYPHENATED.items()})

    def test_the_cpp_library_converts_and_names_each_cause(self):
        converted = found("client-lib/src/gap_convert.h", r"GapCauseFromWire.*?kUnknown",
                          r"GAP_CAUSE_(\w+):\s+return GapCause::k(\w+);")
        self.assertEqual(dict(converted), {name.upper(): ENUMERATORS[number] for number, name in CAUSES.items()})
        named = found("client-lib/include/belfry/message.h", r'ToString\(GapCause.*?"unknown"', CASE)
        self.assertEqual(dict(named), {ENUMERATORS[number]: name for number, name in CAUSES.items()}
                         | {"LocalOverflow": "local_overflow"})

    def test_the_node_library_names_each_cause(self):
        path = "client-lib/node/src/gap.ts"
        self.assertEqual(dict(enumerate(found(path, r"const CAUSES.*?;", r"'(.*?)'"))), HYPHENATED)
        self.assertCountEqual(found(path, r"type GapCause.*?;", r"'(.*?)'"),
                              [*HYPHENATED.values(), "local-overflow", "unknown"])

    def test_the_python_library_names_each_cause(self):
        path = "client-lib/python/src/belfry/_events.py"
        listed = found(path, r"_CAUSES: .*?\}", r'(\d+): "(.*?)"')
        self.assertEqual({int(number): name for number, name in listed}, HYPHENATED)
        self.assertCountEqual(found(path, r"GapCause = Literal.*?\]", r'"(.*?)"'),
                              [*HYPHENATED.values(), "local-overflow", "unknown"])

    def test_the_manual_explains_each_cause(self):
        page = (ROOT / "docs/use/publish-subscribe.md").read_text()
        for name in (*CAUSES.values(), "local_overflow", "unknown"):
            self.assertIn(f"`{name}`", page)


if __name__ == "__main__":
    unittest.main(verbosity=2)
