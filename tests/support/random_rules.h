// SPDX-License-Identifier: Apache-2.0
//
// Random changes of topic settings, among a few names and filters that overlap.
#pragma once

#include <array>
#include <random>
#include <string_view>

#include "broker/store/settings/topic_rules.h"

namespace belfry::test {

inline constexpr auto kRuleTopics = std::to_array<std::string_view>(
    {"a", "a.b", "a.c", "a.b.c", "ab.c", "a:1", "a:b.b", "b.b", "b.c.d", "belfry.b", "belfry.x.b"});
// The last four are the globs a*, a:*, *.c and ?.b.
inline constexpr auto kRuleFilters = std::to_array<std::string_view>(
    {">", "*", "*.b", "a.>", "a.*", "a.b", "a.b.>", "*.c.>", "b.>", "belfry.>", "belfry.x.>",
     ">\037a*", ">\037a:*", ">\037*.c", ">\037?.b"});

inline void ChangeAtRandom(store::TopicRules& rules, std::mt19937& random) {
  namespace field = store::field;
  constexpr auto kFields =
      std::to_array({field::kRetainMessages, field::kRetainMessages, field::kKeys, field::kReplicas,
                     field::kReplay, field::kReplay | field::kReplicas, field::kWhole});
  const auto pick = [&random](const auto& among) { return among.at(random() % among.size()); };
  const TopicSettings settings = store::Consistent(
      {.replay = pick(std::array{ReplayKind::kNone, ReplayKind::kMemory, ReplayKind::kDisk}),
       .retain_messages = random() % 3,
       .replicas = pick(std::array<uint64_t, 2>{1, 3})});
  const auto what = random() % 12;
  if (what < 5) return rules.SetTopic(pick(kRuleTopics), settings, pick(kFields));
  if (what < 9) return rules.SetFilter(pick(kRuleFilters), settings, pick(kFields));
  if (what == 9) rules.ForgetTopic(pick(kRuleTopics));
  if (what == 10) rules.ForgetFilter(pick(kRuleFilters));
  if (what == 11) rules.SetConfiguration({{std::string(pick(kRuleFilters)), settings}});
}

}  // namespace belfry::test
