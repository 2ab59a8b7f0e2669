// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/access.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace belfry::rights {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

std::shared_ptr<const Grants> Layer(const std::string& from, const std::vector<std::string>& allow,
                                    const std::vector<std::string>& deny = {}) {
  auto grants = std::make_shared<Grants>();
  for (const std::string& text : allow) {
    grants->Add(Right::kPublish, Grants::Effect::kAllow, *TopicPattern::Parse(text), from);
  }
  for (const std::string& text : deny) {
    grants->Add(Right::kPublish, Grants::Effect::kDeny, *TopicPattern::Parse(text), from);
  }
  return grants;
}

std::vector<std::string> RulesOf(Access::Layers layers) {
  const Access access("ann", std::move(layers));
  std::vector<std::string> texts;
  for (const auto& [effect, rule] : access.RulesFor(Right::kPublish)) {
    texts.push_back(fmt::format("{}{} {}", effect == Grants::Effect::kDeny ? "not " : "",
                                rule->pattern.text(), rule->from));
  }
  return texts;
}

TEST(Access, ShowsTheRulesOfAUser) {
  EXPECT_THAT(RulesOf({Layer("user", {"rooms.>", "lobby"}, {"rooms.staff"})}),
              ElementsAre("rooms.> user", "lobby user", "not rooms.staff user"));
}

TEST(Access, OmitsRulesThatAnotherLayerNarrows) {
  const auto issuer = Layer("issuer", {"rooms.>", "lobby"}, {"rooms.staff"});
  EXPECT_THAT(RulesOf({issuer, Layer("token", {"rooms.1"})}), ElementsAre("rooms.1 token"));
  EXPECT_THAT(RulesOf({issuer, Layer("token", {"rooms.*"})}),
              ElementsAre("rooms.* token", "not rooms.staff issuer"));
  // The rules that the issuer does not permit are omitted, too.
  EXPECT_THAT(RulesOf({issuer, Layer("token", {"orders", ">"})}),
              ElementsAre("rooms.> issuer", "lobby issuer", "not rooms.staff issuer"));
  EXPECT_THAT(RulesOf({issuer, Layer("token", {"orders"})}), IsEmpty());
  EXPECT_THAT(RulesOf({issuer, Layer("token", {})}), IsEmpty());
}

// The effective permission is the intersection of the two rules.
TEST(Access, ShowsBothRulesWhereNeitherIsTheNarrower) {
  EXPECT_THAT(RulesOf({Layer("issuer", {"rooms.*.in"}), Layer("token", {"rooms.1.*"})}),
              ElementsAre("rooms.*.in issuer", "rooms.1.* token"));
}

}  // namespace
}  // namespace belfry::rights
