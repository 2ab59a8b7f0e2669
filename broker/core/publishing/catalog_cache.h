// SPDX-License-Identifier: Apache-2.0
//
// What the catalog of replay topics said of the topics that are published to through one reactor,
// so that a publish asks it only once for each.
//
// It holds the topics in two generations. What is used moves to the young one; when that is full
// or five seconds old it becomes the old one, and what nobody has used since the last time is
// forgotten. So it never has more than 200,000 topics, and does not keep logs that are gone.
//
// Threads: Confined to its reactor.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/core/replay/replay_catalog.h"
#include "common/clock.h"
#include "common/topic/topic.h"

namespace belfry::core {

class CatalogCache {
 public:
  static constexpr size_t kGeneration = 100'000;
  static constexpr Duration kGenerationTime = std::chrono::seconds(5);

  // As ReplayCatalog::Open; good until the next call.
  const ReplayCatalog::Entry& Open(ReplayCatalog& catalog, std::string_view topic);
  void Tick(Instant now);

 private:
  struct Answer {
    ReplayCatalog::Entry entry{};
    // Of a topic without a log; that of a log stands there.
    std::unique_ptr<const std::string> name{};

    std::string_view topic() const { return name ? *name : entry.topic->name(); }
    bool known() const { return name || entry.topic; }
    bool IsDead() const { return entry.topic && (entry.topic->dead() || entry.topic->idle()); }
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view topic) const { return TopicHash(topic); }
    size_t operator()(const Answer& answer) const { return TopicHash(answer.topic()); }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Answer& a, const Answer& b) const { return a.topic() == b.topic(); }
    bool operator()(const Answer& a, std::string_view b) const { return a.topic() == b; }
  };
  using Generation = absl::flat_hash_set<Answer, Hash, Equal>;

  // Takes it out of the old generation.
  Answer Recall(std::string_view topic);
  static Answer Ask(ReplayCatalog& catalog, std::string_view topic);

  // Of the catalog, when it was asked.
  uint64_t version_ = 0;
  Instant young_since_{};
  Generation young_;
  Generation old_;
};

}  // namespace belfry::core
