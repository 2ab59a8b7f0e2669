// SPDX-License-Identifier: Apache-2.0
//
// Bodies and parameters of HTTP requests, deep and wide ones among them. JsonText takes what
// nlohmann-json takes, a payload is published as it was written, and no limit is exceeded.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "broker/frontend/web/json_messages.h"
#include "broker/frontend/web/mercure/update.h"
#include "broker/json/json_text.h"
#include "net/http/query.h"
#include "tests/fuzz/stretched_text.h"

namespace belfry::frontend::web {
namespace {

using json::JsonText;
using test::ByteSource;

constexpr size_t kFuzzedHeadersBytesMax = 100;

// nlohmann-json refuses two things that the grammar allows: numbers beyond a double, and half a
// surrogate pair. It takes a zero byte for the end.
bool MayDiffer(std::string_view text) {
  const auto has = [text](std::string_view part) { return text.find(part) != text.npos; };
  if (has(std::string_view("\0", 1)) || has("\\ud") || has("\\uD")) return true;
  try {
    [[maybe_unused]] const auto parsed = nlohmann::json::parse(text);
  } catch (const nlohmann::json::out_of_range&) {
    return true;
  } catch (const nlohmann::json::parse_error&) {
  }
  return false;
}

void TryJson(const std::string& text) {
  const StatusOr<JsonText> json = JsonText::Parse(text);
  if (json.status().code() == StatusCode::kOutOfRange) {
    const auto opened = std::ranges::count_if(text, [](char c) { return c == '[' || c == '{'; });
    EXPECT_GT(static_cast<size_t>(opened), json::kJsonDepthMax);
  } else if (json.ok() != nlohmann::json::accept(text)) {
    EXPECT_TRUE(MayDiffer(text)) << text.substr(0, 200);
  }
  const auto read = ReadJsonMessages("{\"payload\":" + text + "}", kFuzzedHeadersBytesMax);
  if (!read.ok() || !json.ok() || json->is_string()) return;
  EXPECT_EQ(read->all.at(0).payload(), json->bytes());
}

void TryMessages(ByteSource& source) {
  constexpr std::array<std::string_view, 10> kFields = {
      "topic", "payload", "base64", "key", "ack", "if", "add", "ttl", "headers", "other"};
  const std::string field = "\"" + std::string(source.Pick(kFields)) + "\":";
  const std::string list = "[" + test::Repeated("{},", test::Repetitions(source)) + "{" + field +
                           test::StretchedJson(source) + "}]";
  const auto read = ReadJsonMessages(list, kFuzzedHeadersBytesMax);
  EXPECT_TRUE(!read.ok() || read->all.size() <= Messages::kCountMax);

  std::string headers = "{\"headers\":{\"\":0";
  for (size_t left = test::Repetitions(source); left > 0; --left) {
    headers += ",\"" + std::to_string(left) + "\":\"\"";
  }
  const auto wide = ReadJsonMessages(headers + "}}", kFuzzedHeadersBytesMax);
  ASSERT_TRUE(wide.ok());
  EXPECT_LE(static_cast<size_t>(wide->all.at(0).headers_size()), kFuzzedHeadersBytesMax + 2);
}

void TryForm(ByteSource& source) {
  constexpr std::array<std::string_view, 10> kTokens = {
      "topic=a&", "topic=", "data=", "private&", "&", "=", "%", "%41", "+", "a"};
  const auto form = Query::Parse(test::StretchedText(source, kTokens));
  if (!form.ok()) return;
  EXPECT_LE(form->parameters().size(), Query::kParametersMax);
  const auto update = mercure::Update::Read(*form, 512);
  EXPECT_TRUE(!update.ok() || (!update->topics.empty() && update->topics.size() <= 100));
}

}  // namespace
}  // namespace belfry::frontend::web

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace belfry::frontend::web;
  belfry::test::ByteSource source({data, size});
  TryJson(belfry::test::StretchedJson(source));
  TryMessages(source);
  TryForm(source);
  TryJson(source.Bytes(size));
  return 0;
}
