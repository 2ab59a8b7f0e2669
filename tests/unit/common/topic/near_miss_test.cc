// SPDX-License-Identifier: Apache-2.0
#include "common/topic/near_miss.h"

#include <gmock/gmock.h>

#include <string>

namespace belfry {
namespace {

using testing::HasSubstr;

TEST(NearMiss, NamesTheMistakeAndAFix) {
  using enum FilterKind;
  struct Case {
    FilterView filter;
    const char* topic;
    const char* problem;
    const char* fix;
  };
  for (const Case& one : std::initializer_list<Case>{
           {{kWildcard, "chat.*"}, "chat.eu.lobby", "exactly one level", "subscribe to chat.>"},
           {{kWildcard, "chat.*"}, "chat:1", "only dots separate", "subscribe to the glob chat:*"},
           {{kWildcard, "chat.>"}, "chat", "needs the level >", "subscribe to chat"},
           {{kWildcard, "Chat.>"}, "chat.eu", "letter case", "same case"},
           {{kWildcard, "chta.>"}, "chat.eu", "has chta where", "subscribe to chat.>"},
           {{kWildcard, "chat.+"}, "chat.eu", "not wildcards", "write *"},
           {{kLiteral, "chat/#"}, "chat/eu/1", "not wildcards", "> for the rest"},
           {{kLiteral, "chat:*"}, "chat:1", "literal topic name", "PSUBSCRIBE"},
           {{kLiteral, "chat.>"}, "chat.1", "literal topic name", "wildcard filter"},
           {{kLiteral, "chat.1 "}, "chat.1", "space", "remove"},
           {{kLiteral, "chat.lobby"}, "chat.eu.lobby", "level eu", "subscribe to chat.eu.lobby"},
           {{kLiteral, "chat.eu.1"}, "chat:eu:1", "with ':'", "subscribe to chat:eu:1"},
           {{kGlob, "chat.>"}, "chat.1", "it is a glob", "write *"},
           {{kGlob, "chats:*"}, "chat:1", "has chats where", "subscribe to chat:*"}}) {
    SCOPED_TRACE(std::string(one.filter.text) + " " + one.topic);
    const NearMiss miss = NearMissOf(one.filter, one.topic);
    EXPECT_THAT(miss.problem, HasSubstr(one.problem));
    EXPECT_THAT(miss.fix, HasSubstr(one.fix));
  }
}

TEST(NearMiss, AnUnrelatedFilterHasNoGuessAndIsFarthest) {
  const auto of = [](std::string_view text) {
    return NearMissOf({FilterKind::kWildcard, text}, "chat.eu.lobby");
  };
  EXPECT_EQ(of("orders.>").problem + of("orders.>").fix, "");
  EXPECT_LT(of("chat.*").distance, of("chat.us.lobby").distance);
  EXPECT_LT(of("chat.us.lobby").distance, of("chat.a.b.c.d").distance);
  EXPECT_LT(of("chat.a.b.c.d").distance, of("orders.>").distance);
}

TEST(NearMiss, OddNamesAreCompared) {
  const std::string longest(1000, '.');
  for (const std::string_view filter : {"", ".", "..", "*", " ", "[", "\xff", longest.c_str()}) {
    for (const std::string_view topic : {"a", "...", "a..b", "\xfe", longest.c_str() + 1}) {
      EXPECT_GT(NearMissOf({FilterKind::kLiteral, filter}, topic).distance, 0u);
    }
  }
}

}  // namespace
}  // namespace belfry
