// SPDX-License-Identifier: Apache-2.0
#include "cli/text/text.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::cli {
namespace {

TEST(Text, TerminalKeepsOrdinaryTextAndTabs) { EXPECT_EQ(TerminalText("Grüße\t🔔"), "Grüße\t🔔"); }

TEST(Text, TerminalShowsControlCharacters) {
  EXPECT_EQ(TerminalText("a\nb\rc"), "a\\nb\\rc");
  EXPECT_EQ(TerminalText("\x1b[2J"), "\\x1b[2J");
  EXPECT_EQ(TerminalText(std::string("\0\x07\x7f", 3)), "\\x00\\x07\\x7f");
  EXPECT_EQ(TerminalText("\xc2\x9b"), "\\u{9b}");        // C1: a CSI in one character
  EXPECT_EQ(TerminalText("\xe2\x80\xae"), "\\u{202e}");  // right-to-left override
  EXPECT_EQ(TerminalText("\xef\xbb\xbf"), "\\u{feff}");
}

TEST(Text, TerminalIsUnambiguous) {
  EXPECT_EQ(TerminalText("\\n"), "\\\\n");
  EXPECT_EQ(TerminalText("\xff"), "\\xff");
  EXPECT_EQ(TerminalText("\\xff"), "\\\\xff");
}

}  // namespace
}  // namespace belfry::cli
