// SPDX-License-Identifier: Apache-2.0
#include "common/saved_text.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry {
namespace {

using std::string_literals::operator""s;

std::string Decoded(std::string_view bytes) {
  const auto text = DecodeSavedText(bytes);
  return text.ok() ? *text : "! " + MessageOf(text.status());
}

TEST(SavedText, IsUtf8WithoutItsMark) {
  EXPECT_EQ(Decoded(""), "");
  EXPECT_EQ(Decoded("Grüße\r\n"), "Grüße\r\n");
  EXPECT_EQ(Decoded("\xEF\xBB\xBFGrüße"), "Grüße");
  EXPECT_EQ(Decoded("Gr\xFC\xDF"), "Gr\xFC\xDF") << "other bytes stay as they are";
}

TEST(SavedText, Utf16SaysItsOrder) {
  // "aß€😀": one to four bytes in UTF-8.
  EXPECT_EQ(Decoded("\xFF\xFE"
                    "a\0\xDF\0\xAC\x20\x3D\xD8\x00\xDE"s),
            "aß€😀");
  EXPECT_EQ(Decoded("\xFE\xFF\0a\0\xDF\x20\xAC\xD8\x3D\xDE\x00"s), "aß€😀");
}

TEST(SavedText, SaysWhatItCannotRead) {
  EXPECT_EQ(Decoded("\xFF\xFE\0\0a\0\0\0"s), "! is in UTF-32; save it as UTF-8");
  EXPECT_EQ(Decoded("\0\0\xFE\xFF\0\0\0a"s), "! is in UTF-32; save it as UTF-8");
  for (const std::string& unmarked : {"a\0b\0\n\0"s, "\0a\0b\0\n"s}) {
    EXPECT_NE(Decoded(unmarked).find("without a byte-order mark"), std::string::npos);
  }
  // Half a character; half a pair; a pair the wrong way round.
  for (const std::string& broken : {"\xFF\xFE"
                                    "a"s,
                                    "\xFF\xFE\x3D\xD8"s,
                                    "\xFF\xFE\x3D\xD8"
                                    "a\0"s,
                                    "\xFF\xFE\x00\xDE\x3D\xD8"s}) {
    EXPECT_EQ(Decoded(broken), "! starts as UTF-16 but is not valid UTF-16; save it as UTF-8");
  }
}

TEST(SavedText, BytesWithSomeZerosAreNoUtf16) {
  for (const std::string& bytes : {"\0"s, "ab\0\0"s, "a\0bc"s, "\0\0"s, "ab\0"s}) {
    EXPECT_EQ(Decoded(bytes), bytes);
  }
}

}  // namespace
}  // namespace belfry
