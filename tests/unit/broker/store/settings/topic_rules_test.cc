// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/topic_rules.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "broker/store/settings/topic_change.h"
#include "tests/support/random_rules.h"

namespace belfry::store {
namespace {

const TopicSettings kNone;
const TopicSettings kInMemory = {.replay = ReplayKind::kMemory};
const TopicSettings kOnDisk = {.replay = ReplayKind::kDisk};

TopicRules Rules(std::vector<FilterSettings> configuration) {
  TopicRules rules;
  rules.SetConfiguration(std::move(configuration));
  return rules;
}

bool OnlyReplay(const TopicRules& rules, std::string_view wildcard) {
  return rules.OnlyReplay({FilterKind::kWildcard, wildcard});
}

TEST(TopicRules, TheFirstMatchOfTheConfigurationWins) {
  const TopicRules rules = Rules({{"a.b", kInMemory}, {"a.*", kOnDisk}, {"a.>", kInMemory}});
  EXPECT_EQ(rules.For("a.b").settings, kInMemory);
  EXPECT_EQ(rules.For("a.c").settings, kOnDisk);
  EXPECT_EQ(rules.For("a.c.d").settings, kInMemory);
  EXPECT_EQ(rules.For("a.c.d").source, SettingsSource::kConfiguration);
  EXPECT_EQ(rules.For("b").settings, kNone);
  EXPECT_EQ(rules.For("b").source, SettingsSource::kDefault);
}

TEST(TopicRules, AFilterGoesBeneathNarrowerOnesInAnyOrder) {
  const auto retain = [](const TopicRules& rules, const char* filter, uint64_t messages,
                         bool overrides_narrower = false) {
    return *Changed(rules, {.name = filter,
                            .is_filter = true,
                            .replay = ReplayKind::kDisk,
                            .retain_messages = messages,
                            .overrides_narrower = overrides_narrower});
  };
  const auto limit = [](const TopicRules& rules, std::string_view topic) {
    return rules.For(topic).settings.retain_messages;
  };
  const TopicRules narrow_first = retain(retain(retain({}, "a.b.c.>", 3), "a.b.>", 2), "a.>", 1);
  const TopicRules wide_first = retain(retain(retain({}, "a.>", 1), "a.b.>", 2), "a.b.c.>", 3);
  for (const TopicRules& rules : {narrow_first, wide_first}) {
    EXPECT_EQ(limit(rules, "a.x"), 1u);
    EXPECT_EQ(limit(rules, "a.b.x"), 2u);
    EXPECT_EQ(limit(rules, "a.b.c.x"), 3u);
  }
  EXPECT_EQ(limit(retain(wide_first, "a.>", 7), "a.b.x"), 2u);
  const TopicRules of_old_release = retain(wide_first, "a.>", 7, /*overrides_narrower=*/true);
  EXPECT_EQ(limit(of_old_release, "a.b.x"), 7u);
  EXPECT_EQ(limit(retain(of_old_release, "a.>", 8), "a.b.x"), 8u) << "what was replaced stays so";
}

TEST(TopicChange, NamesTheTablesAndOverlappingRulesThatItShortens) {
  TopicRules rules = Rules({{"a.audit.>", {.replay = ReplayKind::kDisk, .retain_messages = 1000}},
                            {"a.>", {.replay = ReplayKind::kDisk, .retain_messages = 100}}});
  const auto overridden = [&](const char* filter, uint64_t messages, bool yes = false) {
    const TopicChange change = {
        .name = filter, .is_filter = true, .retain_messages = messages, .delete_messages = yes};
    return OverriddenRules(rules, *Changed(rules, change), change);
  };
  EXPECT_EQ(overridden("a.>", 10), "messages that the table a.audit.> would keep");
  EXPECT_EQ(overridden("a.>", 10, /*yes=*/true), "");
  EXPECT_EQ(overridden("a.>", 2000), "");
  EXPECT_EQ(overridden("a.audit.>", 10), "") << "it names the table's own filter";
  EXPECT_EQ(overridden("a.chat.>", 10), "");
  rules = *Changed(rules, {.name = "a.audit.>", .is_filter = true, .retain_messages = 1000});
  EXPECT_EQ(overridden("a.>", 10), "") << "a narrower rule stays above it";
  EXPECT_NE(overridden("a.*.eu", 10).find("the rule a.audit.>"), std::string::npos);
  rules = *Changed(rules, {.name = "a.b.>", .is_filter = true, .retain_bytes = 1 << 30});
  rules = *Changed(rules, {.name = "a.c", .replay = ReplayKind::kDisk});
  rules = *Changed(rules, {.name = "a.d.>", .is_filter = true, .keys = 5});
  EXPECT_EQ(overridden("a.>", 10),
            "messages that the rule a.b.>, the rule a.c would keep");
}

TEST(TopicRules, RunTimeWinsOverTheConfigurationAndTopicsOverFilters) {
  TopicRules rules = Rules({{"a.>", kOnDisk}});
  rules.SetFilter("a.*", kInMemory);
  rules.SetTopic("a.b", kNone);
  EXPECT_EQ(rules.For("a.b").settings, kNone);
  EXPECT_EQ(rules.For("a.b").source, SettingsSource::kRunTimeTopic);
  EXPECT_EQ(rules.For("a.c").settings, kInMemory);
  EXPECT_EQ(rules.For("a.c").source, SettingsSource::kRunTimeFilter);
  EXPECT_EQ(rules.For("a.c.d").settings, kOnDisk);

  EXPECT_TRUE(rules.ForgetTopic("a.b"));
  EXPECT_FALSE(rules.ForgetTopic("a.b"));
  EXPECT_EQ(rules.For("a.b").settings, kInMemory);
  EXPECT_TRUE(rules.ForgetFilter("a.*"));
  EXPECT_EQ(rules.For("a.b").settings, kOnDisk);
}

TEST(TopicRules, OfFiltersTheLastOneSetWins) {
  TopicRules rules;
  rules.SetFilter("a.*", kInMemory);
  rules.SetFilter("*.b", kOnDisk);
  EXPECT_EQ(rules.For("a.b").settings, kOnDisk);
  rules.SetFilter("a.*", kInMemory);
  EXPECT_EQ(rules.For("a.b").settings, kInMemory);
  EXPECT_EQ(rules.filters().size(), 2u);
}

TEST(TopicRules, OnlyReplayNeedsEveryTopicOfTheFilter) {
  const TopicRules rules = Rules({{"a.live", kNone}, {"a.>", kOnDisk}, {"b.*", kInMemory}});
  EXPECT_TRUE(OnlyReplay(rules, "a.x.*"));
  EXPECT_TRUE(OnlyReplay(rules, "b.*"));
  EXPECT_FALSE(OnlyReplay(rules, "a.*")) << "a.live is live";
  EXPECT_FALSE(OnlyReplay(rules, "b.>")) << "b.x.y is live";
  EXPECT_FALSE(OnlyReplay(rules, "*.x")) << "c.x is live";
  EXPECT_FALSE(OnlyReplay(rules, ">"));
  EXPECT_TRUE(rules.OnlyReplay({FilterKind::kLiteral, "a.x"}));
  EXPECT_FALSE(rules.OnlyReplay({FilterKind::kLiteral, "a.live"}));
  EXPECT_TRUE(rules.OnlyReplay({FilterKind::kGlob, "a.x.*"}));
  EXPECT_FALSE(rules.OnlyReplay({FilterKind::kGlob, "a.*"}));
}

TEST(TopicRules, ATopicSetToLiveSpoilsItsFilters) {
  TopicRules rules = Rules({{">", kOnDisk}});
  EXPECT_TRUE(OnlyReplay(rules, "a.*"));
  rules.SetTopic("a.b", kNone);
  EXPECT_FALSE(OnlyReplay(rules, "a.*"));
  EXPECT_TRUE(OnlyReplay(rules, "b.*"));
  rules.SetTopic("a.b", kInMemory);
  EXPECT_TRUE(OnlyReplay(rules, "a.*"));
}

// Whatever the rules are: what OnlyReplay promises holds for each topic of the filter; and for
// wildcards under one covering rule it does promise it.
RC_GTEST_PROP(TopicRules, OnlyReplayIsTrueOfEachTopic, ()) {
  const std::vector<std::string> filters = {"a",   "a.b", "a.*", "a.>", "*",  "*.b",
                                            "*.*", "b.>", ">",   "b",   "b.*"};
  const std::vector<std::string> topics = {"a",   "b",   "x",   "a.a", "a.b",   "a.x",   "b.a",
                                           "b.b", "b.x", "x.b", "x.x", "a.b.x", "b.a.x", "x.x.x"};
  const auto settings = [] { return *rc::gen::element(kNone, kInMemory, kOnDisk); };
  TopicRules rules;
  std::vector<FilterSettings> configuration;
  for (int i = *rc::gen::inRange(0, 4); i > 0; --i) {
    configuration.push_back({*rc::gen::elementOf(filters), settings()});
  }
  rules.SetConfiguration(configuration);
  for (int i = *rc::gen::inRange(0, 3); i > 0; --i) {
    rules.SetFilter(*rc::gen::elementOf(filters), settings());
  }
  for (int i = *rc::gen::inRange(0, 2); i > 0; --i) {
    rules.SetTopic(*rc::gen::elementOf(topics), settings());
  }
  const std::string text = *rc::gen::elementOf(filters);
  for (const FilterView filter :
       {FilterView{FilterKind::kWildcard, text}, FilterView{FilterKind::kGlob, text}}) {
    if (!rules.OnlyReplay(filter)) continue;
    for (const std::string& topic : topics) {
      if (!Matches(filter, topic)) continue;
      RC_ASSERT(rules.For(topic).settings.replay != ReplayKind::kNone);
    }
  }
}

TEST(TopicChange, KeepsWhatItDoesNotSay) {
  TopicRules rules = Rules({{"a.>", {.replay = ReplayKind::kDisk, .retain_bytes = 1000}}});
  const auto changed =
      Changed(rules, {.name = "a.b", .retain_age = Duration(std::chrono::hours(1))});
  ASSERT_TRUE(changed.ok()) << changed.status();
  const TopicSettings expected = {
      .replay = ReplayKind::kDisk, .retain_age = std::chrono::hours(1), .retain_bytes = 1000};
  EXPECT_EQ(changed->For("a.b").settings, expected);
  EXPECT_EQ(changed->For("a.c").settings.retain_age, Duration(0));
}

TEST(TopicChange, OfAFilterBeginsWithItsOwnRule) {
  TopicRules rules = Rules({{"a.>", {.replay = ReplayKind::kDisk, .retain_bytes = 1000}}});
  const auto same = Changed(rules, {.name = "a.>", .is_filter = true, .retain_messages = 5});
  ASSERT_TRUE(same.ok()) << same.status();
  EXPECT_EQ(same->For("a.b").settings.retain_bytes, 1000u);
  EXPECT_EQ(same->For("a.b").settings.retain_messages, 5u);
  const auto covered = Changed(rules, {.name = "a.*", .is_filter = true, .retain_messages = 5});
  ASSERT_TRUE(covered.ok()) << covered.status();
  EXPECT_EQ(covered->For("a.b").settings.retain_bytes, 1000u) << "its topics had that";
  const auto wider = Changed(rules, {.name = ">", .is_filter = true, .retain_messages = 5});
  ASSERT_TRUE(wider.ok()) << wider.status();
  EXPECT_EQ(wider->For("a.b").settings.retain_messages, 5u);
  EXPECT_EQ(wider->For("b").settings.replay, ReplayKind::kNone) << "live topics stay live";
}

TEST(TopicChange, AnotherKindLeavesBehindWhatMeansNothingThere) {
  TopicRules rules;
  rules.SetTopic(
      "t", {.replay = ReplayKind::kDisk, .durability = Durability::kAsync, .retain_bytes = 1000});
  const auto memory = Changed(rules, {.name = "t", .replay = ReplayKind::kMemory});
  ASSERT_TRUE(memory.ok()) << memory.status();
  EXPECT_EQ(memory->For("t").settings.durability, Durability::kSync);
  EXPECT_EQ(memory->For("t").settings.retain_bytes, 1000u);
  const auto none = Changed(rules, {.name = "t", .replay = ReplayKind::kNone});
  ASSERT_TRUE(none.ok()) << none.status();
  EXPECT_EQ(none->For("t").settings, kNone);
  EXPECT_EQ(none->For("t").source, SettingsSource::kRunTimeTopic);
}

TEST(TopicChange, RefusesWhatMeansNothing) {
  const TopicRules rules = Rules({{"m", kInMemory}});
  const auto code = [&](const TopicChange& change) {
    return Changed(rules, change).status().code();
  };
  EXPECT_EQ(code({.name = "t"}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "t", .retain_bytes = 5}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "t", .replicas = 1}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "m", .durability = Durability::kAsync}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "", .replay = ReplayKind::kDisk}), StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "a.>.b", .is_filter = true, .replay = ReplayKind::kDisk}),
            StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "m", .reset = true, .replay = ReplayKind::kDisk}),
            StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.name = "m", .reset = true}), StatusCode::kNotFound);
  EXPECT_EQ(code({.name = "m", .retain_bytes = kRetainBytesMax + 1}), StatusCode::kInvalidArgument);
}

TEST(TopicRules, SayWhatAllTopicsOfAFilterHave) {
  constexpr TopicSettings kOnDisk = {.replay = ReplayKind::kDisk};
  constexpr TopicSettings kInMemory = {.replay = ReplayKind::kMemory};
  const auto of = [](const TopicRules& rules, std::string_view filter) {
    return rules.ReplayOfAll(RuleFilter::Of(filter));
  };
  TopicRules rules;
  EXPECT_EQ(of(rules, "log.>"), ReplayKind::kNone);
  rules.SetConfiguration({{"log.*", kOnDisk}});
  EXPECT_EQ(of(rules, "log.*"), ReplayKind::kDisk);
  EXPECT_EQ(of(rules, "log.>"), std::nullopt);
  EXPECT_EQ(of(rules, "chat.>"), ReplayKind::kNone);
  rules.SetFilter("*.a", kInMemory);
  EXPECT_EQ(of(rules, "log.*"), std::nullopt);
  rules.SetFilter("*.a", kOnDisk);
  EXPECT_EQ(of(rules, "log.*"), ReplayKind::kDisk);
}

bool Holds(const TopicScope& scope, std::string_view topic) {
  const auto matches = [topic](const std::string& filter) {
    return RuleFilter::Of(filter).Matches(topic);
  };
  return scope.all || std::ranges::count(scope.topics, topic) != 0 ||
         std::ranges::any_of(scope.filters, matches);
}

RC_GTEST_PROP(TopicRules, ChangesOneByOneGiveWhatAllAtOnceGive, (uint32_t seed)) {
  std::mt19937 random(seed);
  TopicRules rules;
  TopicRules follower;
  for (int step = 0; step < 40; ++step) {
    const TopicRules before = rules;
    for (auto left = 1 + random() % 2; left > 0; --left) test::ChangeAtRandom(rules, random);
    TopicRules fresh = Rules(rules.configuration());
    fresh.SetRunTime(rules.run_time());
    follower.SetConfiguration(rules.configuration());
    follower.SetRunTime(rules.run_time());
    for (const TopicRules* same : {&rules, &follower}) {
      RC_ASSERT(same->topics() == fresh.topics());
      RC_ASSERT(same->has_partial() == fresh.has_partial());
      const auto has_replicas = [](const TopicSettings& one) { return one.replicas != 1; };
      RC_ASSERT(same->Any(has_replicas) == fresh.Example(has_replicas).has_value());
    }
    const TopicScope scope = rules.ChangedSince(before);
    for (const std::string_view topic : test::kRuleTopics) {
      RC_ASSERT(Holds(scope, topic) || rules.For(topic).settings == before.For(topic).settings);
    }
  }
}

RC_GTEST_PROP(TopicRules, EachFieldComesFromTheLatestFilterThatMatches, (uint32_t seed)) {
  std::mt19937 random(seed);
  TopicRules rules = Rules({{">", kOnDisk}});
  std::map<std::string_view, TopicSettings> expected;
  for (uint32_t step = 1; step <= 30; ++step) {
    const std::string_view filter = test::kRuleFilters.at(random() % test::kRuleFilters.size());
    const bool sets_keys = random() % 2 == 0;
    rules.SetFilter(filter, {.keys = step, .retain_messages = step},
                    sets_keys ? field::kKeys : field::kRetainMessages);
    for (const std::string_view topic : test::kRuleTopics) {
      if (topic.starts_with("belfry.")) continue;
      TopicSettings& wanted = expected[topic];
      const bool matches = RuleFilter::Of(filter).Matches(topic);
      if (matches && sets_keys) wanted.keys = step;
      if (matches && !sets_keys) wanted.retain_messages = step;
      RC_ASSERT(rules.For(topic).settings.keys == wanted.keys);
      RC_ASSERT(rules.For(topic).settings.retain_messages == wanted.retain_messages);
    }
  }
}

TEST(TopicRules, AChangeAffectsOnlyWhatItNames) {
  TopicRules before = Rules({{">", kOnDisk}});
  for (const char* filter : {"a.>", "b.>", "c.>"}) before.SetFilter(filter, kInMemory);
  for (const char* topic : {"x", "y"}) before.SetTopic(topic, kInMemory);
  TopicRules rules = before;
  rules.SetTopic("y", {.retain_messages = 1}, field::kRetainMessages);
  rules.SetFilter("b.>", kOnDisk);
  const TopicScope scope = rules.ChangedSince(before);
  for (const char* topic : {"y", "b.1"}) EXPECT_TRUE(Holds(scope, topic)) << topic;
  for (const char* topic : {"x", "a.1", "c.1", "z"}) EXPECT_FALSE(Holds(scope, topic)) << topic;
}

}  // namespace
}  // namespace belfry::store
