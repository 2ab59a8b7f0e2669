// SPDX-License-Identifier: Apache-2.0
//
// One page of a reactor's list of topics with recent publishes. The list can be long, so this node
// and its peers read it in pages.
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

// Selects the topics to list.
struct TopicRange {
  // The text of a RuleFilter. Empty selects all topics.
  std::string filter{};
  // The exclusive lower bound.
  std::string after{};
  // The exclusive upper bound. Empty means no bound.
  std::string below{};

  bool Holds(std::string_view topic) const;
  // Returns a lower bound for the topics in the range.
  std::string_view first() const;
  // Whether `topic` and all later topics are outside the range. Requires `topic` >= first().
  bool EndsBefore(std::string_view topic) const;
};

struct PublishedPage {
  std::vector<std::pair<std::string, core::TopicLedger::Published>> topics;
  // Where the next page starts in the ledger, or zero after the last page.
  size_t next_place = 0;
  bool incomplete = false;
};

// Returns the page that starts at `place`, which is TopicLedger::kFromTheEnd for the first page. A
// page takes half a millisecond if all of its topics are in the range.
PublishedPage PageOf(core::Broker& broker, size_t place, const TopicRange& range);

}  // namespace belfry::frontend::admin
