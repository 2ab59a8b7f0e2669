// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/positions_json.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace belfry::client {
namespace {

// client-lib/node/test/positions.test.mjs expects this format from the library for Node.js.
constexpr std::string_view kOrdersJson =
    R"({"topics":{"orders.eu":{"epoch":"9f3c11d2a4b5e607","offset":1000}},)"
    R"("othersFromEarliest":true,"after":[{"store":"c5a80f3b9e2d17","sequence":42}]})";

Positions OrdersPositions() {
  return {{{"orders.eu", {0x9f3c11d2a4b5e607, 1000}}}, true, {{0xc5a80f3b9e2d17, 42}}};
}

TEST(PositionsJson, HasTheFormatOfNodeJs) {
  EXPECT_EQ(PositionsToJson(OrdersPositions()), kOrdersJson);
  EXPECT_EQ(PositionsFromJson(kOrdersJson), OrdersPositions());
}

TEST(PositionsJson, KeepsAnyNameAndNumber) {
  const Positions positions = {
      {{"a \"b\" \\ \n ü", {UINT64_MAX, UINT64_MAX}}, {"c", {1, 0}}}, false, {{1, 2}, {3, 4}}};
  EXPECT_EQ(PositionsFromJson(PositionsToJson(positions)), positions);
  EXPECT_EQ(PositionsFromJson(PositionsToJson({})), Positions());
}

TEST(PositionsJson, IgnoresOrderSpacesAndUnknownFields) {
  const std::string_view text = R"( { "state": true, "later": [{"x": -1.5e3}, null, "}"],
      "after": [ { "sequence": 42, "store": "00C5A80F3B9E2D17" } ], "othersFromEarliest": true,
      "topics": { "orders.eu": { "offset": 1000, "more": {}, "epoch": "9f3c11d2a4b5e607" } } } )";
  EXPECT_EQ(PositionsFromJson(text), OrdersPositions());
  EXPECT_EQ(PositionsFromJson(R"({"topics":{},"after":null})"), Positions());
}

TEST(PositionsJson, ReadsEscapes) {
  EXPECT_EQ(PositionsFromJson(
                R"({"topics":{"\/\t\u0041\u00fc\u20AC\ud83d\udd14":{"epoch":"1","offset":2}}})"),
            (Positions{{{"/\tAü€🔔", {1, 2}}}, false, {}}));
}

TEST(PositionsJson, RejectsMalformedAndIncompleteInput) {
  for (size_t size = 0; size < kOrdersJson.size(); ++size) {
    EXPECT_FALSE(PositionsFromJson(kOrdersJson.substr(0, size))) << size;
  }
  for (const std::string_view text :
       {"null", "{}", R"({"topics":null})", R"({"topics":{}} x)", R"({"topics":{},})",
        R"({"topics":{},"after":{}})", R"({"topics":{},"othersFromEarliest":"no"})"}) {
    EXPECT_FALSE(PositionsFromJson(text)) << text;
  }
  for (const std::string topic :
       {R"("a":{"epoch":"1"})", R"("a":{"offset":1})", R"("a":{"epoch":"1x","offset":1})",
        R"("a":{"epoch":"11112222333344445","offset":1})", R"("a":{"epoch":"1","offset":-1})",
        R"("a":{"epoch":"1","offset":1.5})", R"("\ud83d":{"epoch":"1","offset":1})",
        R"("\udd14":{"epoch":"1","offset":1})", R"("\x":{"epoch":"1","offset":1})"}) {
    EXPECT_FALSE(PositionsFromJson(R"({"topics":{)" + topic + "}}")) << topic;
  }
  EXPECT_FALSE(PositionsFromJson(R"({"topics":{},"deep":)" + std::string(1'000'000, '[')));
}

}  // namespace
}  // namespace belfry::client
