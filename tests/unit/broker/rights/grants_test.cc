// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/grants.h"

#include <gtest/gtest.h>

#include <bitset>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/topic/glob.h"

namespace belfry::rights {
namespace {

TopicPattern PatternOf(std::string_view text) {
  StatusOr<TopicPattern> pattern = TopicPattern::Parse(text);
  EXPECT_TRUE(pattern.ok()) << text << ": " << pattern.status();
  return *std::move(pattern);
}

TEST(Grants, SayWhichRuleDecides) {
  Grants grants;
  grants.Add(Right::kPublish, Grants::Effect::kAllow, PatternOf("rooms.>"), "user chat");
  grants.Add(Right::kPublish, Grants::Effect::kDeny, PatternOf("rooms.staff"), "group gateways");

  const Decision room = grants.Decide(Right::kPublish, {FilterKind::kLiteral, "rooms.1"});
  EXPECT_TRUE(room.allowed);
  EXPECT_EQ(room.pattern, "rooms.>");
  EXPECT_EQ(room.from, "user chat");

  const Decision staff = grants.Decide(Right::kPublish, {FilterKind::kLiteral, "rooms.staff"});
  EXPECT_FALSE(staff.allowed);
  EXPECT_EQ(staff.pattern, "rooms.staff");
  EXPECT_EQ(staff.from, "group gateways");

  const Decision orders = grants.Decide(Right::kPublish, {FilterKind::kLiteral, "orders"});
  EXPECT_FALSE(orders.allowed);
  EXPECT_EQ(orders.pattern, "");
  EXPECT_FALSE(grants.Decide(Right::kSubscribe, {FilterKind::kLiteral, "rooms.1"}).allowed);
  EXPECT_TRUE(grants.Has(Right::kPublish));
  EXPECT_FALSE(grants.Has(Right::kSubscribe));
}

// ---- against a model that knows every topic

constexpr size_t kTopics = 4 + 16 + 64 + 256;
using Topics = std::bitset<kTopics>;

struct Shape {
  Filter filter;
  std::string rule;  // as TopicPattern takes it
  Topics topics;     // that match
};

// Topics have up to one segment more than any filter, so that ">" reaches further than "*". "x" and
// "xy" stand for segments that no filter names.
std::vector<std::string> AllTopics() {
  std::vector<std::string> all = {"a", "b", "x", "xy"};
  for (size_t i = 0; all.size() < kTopics; ++i) {
    const std::string begin = all[i];
    for (const char* word : {"a", "b", "x", "xy"}) all.push_back(begin + "." + word);
  }
  return all;
}

std::vector<std::string> AllWildcards() {
  std::vector<std::string> open = {"a", "b", "*"};
  std::vector<std::string> all = open;
  all.push_back(">");
  for (size_t i = 0; i < 12; ++i) {
    for (const char* word : {"a", "b", "*", ">"}) {
      all.push_back(open[i] + "." + word);
      if (*word != '>') open.push_back(all.back());
    }
  }
  return all;
}

std::vector<Shape> AllShapes() {
  const std::vector<std::string> topics = AllTopics();
  std::vector<Shape> shapes;
  const auto add = [&](FilterKind kind, const std::string& text, const std::string& rule) {
    Shape shape{Filter(kind, text), rule, {}};
    for (size_t i = 0; i < topics.size(); ++i) shape.topics[i] = Matches(shape.filter, topics[i]);
    shapes.push_back(std::move(shape));
  };
  for (const std::string& text : AllWildcards()) add(FilterKind::kWildcard, text, text);
  for (const char* text : {"*", "a*", "a.*", "x?", "x*", "[ab]", "a.b", "*.a", "a.?.*", "?*"}) {
    add(FilterKind::kGlob, text, std::string("glob:") + text);
  }
  return shapes;
}

struct ModelRules {
  std::vector<const Shape*> allow;
  std::vector<const Shape*> deny;

  // Returns true if one rule permits all wanted topics, and no rule denies any.
  bool Permit(const Topics& wanted) const {
    for (const Shape* rule : deny) {
      if ((rule->topics & wanted).any()) return false;
    }
    for (const Shape* rule : allow) {
      if ((wanted & ~rule->topics).none()) return true;
    }
    return false;
  }
  bool has_glob() const {
    for (const auto* rules : {&allow, &deny}) {
      for (const Shape* rule : *rules) {
        if (rule->filter.kind == FilterKind::kGlob) return true;
      }
    }
    return false;
  }
};

TEST(Grants, AgreeWithAModelThatKnowsEveryTopic) {
  const std::vector<std::string> topics = AllTopics();
  const std::vector<Shape> shapes = AllShapes();
  std::mt19937 random(1);  // NOLINT(cert-msc51-cpp): the same cases each time
  size_t allowed = 0;
  size_t exact = 0;
  for (int round = 0; round < 100'000; ++round) {
    Grants grants;
    ModelRules model;
    const auto add = [&](Grants::Effect effect, std::vector<const Shape*>& rules, size_t count) {
      while (rules.size() < count) {
        const Shape& rule = shapes[random() % shapes.size()];
        grants.Add(Right::kSubscribe, effect, PatternOf(rule.rule), "");
        rules.push_back(&rule);
      }
    };
    add(Grants::Effect::kAllow, model.allow, random() % 4);
    add(Grants::Effect::kDeny, model.deny, random() % 3);

    const size_t topic = random() % topics.size();
    const bool may =
        grants.Decide(Right::kSubscribe, {FilterKind::kLiteral, topics[topic]}).allowed;
    ASSERT_EQ(may, model.Permit(Topics().set(topic))) << topics[topic] << " in round " << round;

    const Shape& wanted = shapes[random() % shapes.size()];
    const bool filter_may = grants.Decide(Right::kSubscribe, wanted.filter).allowed;
    const bool model_may = model.Permit(wanted.topics);
    // Grants never permits more than the model. It may permit less, because it analyzes only the
    // prefix of a glob.
    ASSERT_LE(filter_may, model_may) << FormatFilter(wanted.filter) << " in round " << round;
    if (wanted.filter.kind == FilterKind::kWildcard && !model.has_glob()) {
      ASSERT_EQ(filter_may, model_may) << FormatFilter(wanted.filter) << " in round " << round;
      ++exact;
    }
    allowed += filter_may ? 1 : 0;
  }
  EXPECT_GT(allowed, 1'000u);
  EXPECT_GT(exact, 10'000u);
}

}  // namespace
}  // namespace belfry::rights
