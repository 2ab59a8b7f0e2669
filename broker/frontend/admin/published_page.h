// SPDX-License-Identifier: Apache-2.0
//
// A part of what a reactor knows of the topics that were published to through it: of a list that
// may be long, for this node and for others.
//
// Threads: PageOf is called on the broker's reactor; the rest are values.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/publishing/topic_ledger.h"

namespace belfry::frontend::admin {

// Which topics are of interest.
struct TopicRange {
  // The text of a RuleFilter, or empty: all.
  std::string filter{};
  // After this one.
  std::string after{};
  // Before this one; empty: to the end.
  std::string below{};

  bool Holds(std::string_view topic) const;
  // It holds no topic before this one.
  std::string_view first() const;
  // It holds neither this topic, which is not before first(), nor a later one.
  bool EndsBefore(std::string_view topic) const;
};

struct PublishedPage {
  std::vector<std::pair<std::string, core::TopicLedger::Published>> topics;
  // Where the ledger goes on; 0: that was all.
  size_t next_place = 0;
  bool incomplete = false;
};

// From `place` on (at first TopicLedger::kFromTheEnd): topics looked at in a step, which takes half
// a millisecond if all of them are kept.
PublishedPage PageOf(core::Broker& broker, size_t place, const TopicRange& range);

}  // namespace belfry::frontend::admin
