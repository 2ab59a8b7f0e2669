// SPDX-License-Identifier: Apache-2.0
//
// The first topics, in order, of a set too large to hold: what a sorted list of topics is made of.
// All topics of the node are offered; the batch keeps the least of those after the last batch, as
// many as fit into its bytes, and forgets the rest. Written out, it begins again behind its last
// one.
//
//     ─────written─────┤ after      kept       ├ below       passed over       ▶ (by topic)
//
// Threads: Confined to its owner. Units: bytes.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/node/destination.h"
#include "broker/core/publishing/topic_ledger.h"
#include "broker/frontend/admin/published_page.h"
#include "broker/frontend/admin/published_sum.h"

namespace belfry::frontend::grpc {

class TopicBatch {
 public:
  TopicBatch(std::string filter, size_t bytes_max, std::string after = {})
      : bytes_max_(bytes_max), range_{std::move(filter), std::move(after)} {}

  // What it would keep now; to ask others for nothing else.
  const admin::TopicRange& range() const { return range_; }

  void Add(std::string_view topic);
  // The same with what one reactor says of it. Reactors come one after the other, and what one says
  // again of a topic does not count.
  void Add(std::string_view topic, core::DestinationId reactor,
           const core::TopicLedger::Published& published);

  // A source has offered its topics only up to this one, so the batch ends there.
  void EndAfter(const std::string& topic);
  // It never holds so many topics.
  uint32_t capacity() const;
  // For the next batches.
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }
  size_t bytes_max() const { return bytes_max_; }

  struct Topic {
    admin::PublishedSum published;
    // The one whose numbers were added last, plus one.
    uint32_t reactors_through = 0;
  };
  // Takes the first one out. False: it is empty.
  bool TakeFirst(std::string* name, admin::PublishedSum* published);
  // Call when it is empty. False: there was nothing behind it. True: offer all topics anew.
  bool NextBatch();

 private:
  Topic* FindOrInsert(std::string_view name);

  void DropLast();

  size_t bytes_max_;
  admin::TopicRange range_;
  // The topic of the EndAfter that has set range_.below, if one has.
  std::string through_;
  absl::btree_map<std::string, Topic> topics_;
  size_t bytes_ = 0;
};

}  // namespace belfry::frontend::grpc
