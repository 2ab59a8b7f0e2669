// SPDX-License-Identifier: Apache-2.0
#include "cli/output/rights_report.h"

#include <gtest/gtest.h>

#include "tests/unit/cli/from_text.h"

namespace belfry::cli {
namespace {

const CanCommand kPublishRooms{.user = "", .right = "publish", .topic = "rooms.1"};

TEST(RightsReport, ShowsTheUserWithPermissionsAndLimits) {
  const auto who = FromText<v1::WhoAmIResponse>(R"(
      user: "chat" login: "token" expires_unix_ms: 1003000
      rights { right: "publish"
               rules { pattern: "rooms.>" from: "user chat" }
               rules { pattern: "rooms.staff" deny: true from: "group gateways" } }
      rights { right: "read" rules { pattern: "glob:a\n*" from: "token" } }
      limits { name: "connections" most: 10 now: 3 }
      limits { name: "bytes_per_second" most: 4096 })");
  EXPECT_EQ(WhoAmIText(who, 1'000'000, Style()),
            "user          chat, by token, expires in 3.0 s\n"
            "publish       rooms.> (user chat)\n"
            "              not rooms.staff (group gateways)\n"
            "read          glob:a\\n* (token)\n"
            "limits        3 of 10 connections\n"
            "              4096 bytes_per_second\n");
  EXPECT_EQ(WhoAmIJson(who),
            R"({"user":"chat","login":"token","expires_unix_ms":1003000,"rights":{"publish":[)"
            R"({"pattern":"rooms.>","deny":false,"from":"user chat"},)"
            R"({"pattern":"rooms.staff","deny":true,"from":"group gateways"}],)"
            R"("read":[{"pattern":"glob:a\n*","deny":false,"from":"token"}]},)"
            R"("limits":[{"name":"connections","most":10,"now":3},)"
            R"({"name":"bytes_per_second","most":4096,"now":null}]})");
  EXPECT_NE(WhoAmIText(who, 1'003'000, Style()).find(", expired"), std::string::npos);
}

TEST(RightsReport, SaysWhenThereAreNoRulesOrNoUsers) {
  EXPECT_EQ(
      WhoAmIText(FromText<v1::WhoAmIResponse>(R"(user: "default" login: "none")"), 0, Style()),
      "user          default, not logged in\n"
      "permissions   none: no rule allows anything\n");
  const auto nobody = FromText<v1::WhoAmIResponse>(R"(login: "none")");
  EXPECT_EQ(WhoAmIText(nobody, 0, Style()),
            "this broker has no users configured: every client has all permissions\n");
  EXPECT_EQ(WhoAmIJson(nobody),
            R"({"user":null,"login":"none","expires_unix_ms":null,"rights":{},"limits":[]})");
}

TEST(RightsReport, NamesTheDecidingRule) {
  const auto says = [](const std::string& answer) {
    return CanText("chat", kPublishRooms, FromText<v1::CheckRightResponse>(answer), Style());
  };
  EXPECT_EQ(says(R"(allowed: true rule { pattern: "rooms.>" from: "user chat" })"),
            "chat may publish rooms.1: rooms.> (user chat)\n");
  EXPECT_EQ(says(R"(rule { pattern: "rooms.*" deny: true from: "group gateways" })"),
            "chat may not publish rooms.1: rooms.* is denied (group gateways)\n");
  EXPECT_EQ(says(""), "chat may not publish rooms.1: no rule allows it\n");
  EXPECT_EQ(CanText("", kPublishRooms, FromText<v1::CheckRightResponse>("allowed: true"), Style()),
            "everybody may publish rooms.1: this broker has no users configured\n");
}

TEST(RightsReport, NamesTheDecidingRuleInJson) {
  EXPECT_EQ(CanJson("chat", kPublishRooms,
                    FromText<v1::CheckRightResponse>(
                        R"(allowed: true rule { pattern: "rooms.>" from: "user chat" })")),
            R"({"user":"chat","right":"publish","topic":"rooms.1","allowed":true,)"
            R"("rule":{"pattern":"rooms.>","deny":false,"from":"user chat"}})");
  EXPECT_EQ(CanJson("chat", kPublishRooms, v1::CheckRightResponse()),
            R"({"user":"chat","right":"publish","topic":"rooms.1","allowed":false,"rule":null})");
}

}  // namespace
}  // namespace belfry::cli
