// SPDX-License-Identifier: Apache-2.0
#include "cli/text/text_lines.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <string>
#include <vector>

namespace belfry::cli {
namespace {

using std::string_literals::operator""s;
using Lines = std::vector<std::string>;

// Returns the lines of `bytes`. A problem is appended as a last line that starts with "!".
Lines LinesOf(const std::string& bytes, bool raw = false) {
  std::FILE* const file = std::tmpfile();
  std::fwrite(bytes.data(), 1, bytes.size(), file);
  std::rewind(file);
  TextLines text(file, raw);
  Lines lines;
  for (std::string line; text.Next(line);) lines.push_back(line);
  if (!text.problem().empty()) lines.push_back("! " + text.problem());
  std::fclose(file);
  return lines;
}

TEST(TextLines, StripsLfAndCrlf) {
  EXPECT_EQ(LinesOf(""), Lines());
  EXPECT_EQ(LinesOf("one\ntwo\n"), (Lines{"one", "two"}));
  EXPECT_EQ(LinesOf("one\r\n\r\ntwo"), (Lines{"one", "", "two"}));
  EXPECT_EQ(LinesOf("a\rb\r"), Lines{"a\rb\r"}) << "alone it is no line's end";
  EXPECT_EQ(LinesOf("\xFF\xFA\0x\n"s), Lines{"\xFF\xFA\0x"s}) << "other bytes stay";
}

TEST(TextLines, StripsByteOrderMarks) {
  EXPECT_EQ(LinesOf("\xEF\xBB\xBFone\n\xEF\xBB\xBFtwo\n"), (Lines{"one", "two"}))
      << "of two files put together";
  EXPECT_EQ(LinesOf("\xEF\xBB\xBF"), Lines());
  EXPECT_EQ(LinesOf("\xEF\xBB\xBF\n"), Lines{""});
}

TEST(TextLines, Utf16BecomesUtf8) {
  // The characters U+0A0A and U+010A contain the newline byte.
  const Lines wanted = {"aß", "\u0A0A\u010A", "", "b"};
  EXPECT_EQ(LinesOf("\xFF\xFE"
                    "a\0\xDF\0\r\0\n\0"
                    "\x0A\x0A\x0A\x01\n\0"
                    "\n\0"
                    "b\0"s),
            wanted);
  EXPECT_EQ(LinesOf("\xFE\xFF"
                    "\0a\0\xDF\0\r\0\n"
                    "\x0A\x0A\x01\x0A\0\n"
                    "\0\n"
                    "\0b"s),
            wanted);
  EXPECT_EQ(LinesOf("\xFF\xFE"s), Lines());
}

TEST(TextLines, ReportsEncodingProblems) {
  EXPECT_EQ(LinesOf("\xFF\xFE"
                    "a\0\n\0"
                    "b"s),
            (Lines{"a", "! starts as UTF-16 but contains invalid UTF-16; save it as UTF-8"}));
  EXPECT_NE(LinesOf("1\0\n\0"
                    "2\0\n\0"s)[0]
                .find("without a byte-order mark"),
            std::string::npos);
}

TEST(TextLines, RawModeKeepsEveryByte) {
  EXPECT_EQ(LinesOf("\xEF\xBB\xBFone\r\ntwo", true), (Lines{"\xEF\xBB\xBFone\r", "two"}));
  EXPECT_EQ(LinesOf("\xFF\xFE"
                    "a\0\n\0"s,
                    true),
            (Lines{"\xFF\xFE"
                   "a\0"s,
                   "\0"s}));
  EXPECT_EQ(LinesOf("\n\n", true), (Lines{"", ""}));
}

}  // namespace
}  // namespace belfry::cli
