// SPDX-License-Identifier: Apache-2.0
//
// Configuration files, deep and wide ones among them: each loads, or is refused with a text that
// names the file.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "broker/config/toml_entries.h"
#include "tests/fuzz/stretched_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr std::array<std::string_view, 20> kTokens = {
      "a.",    "\"a\".",    "a",   "a = 1\n", "a = ",        "[",           "]",
      "{a = ", "{a.a.a = ", "}",   "1,",      "\n",          "#",           "\"",
      "'",     "\"\"\"",    "'''", "\\",      "[[users]]\n", "roles = []\n"};
  belfry::test::ByteSource source({data, size});
  const auto entries =
      belfry::config::ParseTomlEntries(belfry::test::StretchedText(source, kTokens), "f.toml");
  EXPECT_TRUE(entries.ok() || belfry::MessageOf(entries.status()).starts_with("f.toml:"));
  return 0;
}
