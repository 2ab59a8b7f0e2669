// SPDX-License-Identifier: Apache-2.0
//
// Under which rules topics were served while the store on disk was offline. Its next opening needs
// them: what was published to a topic that was not on disk by one of them is not in its log.
//
//     FOLDER/0, 1, …     settings_file.h: which topics were on disk, all rules as if set at run
//     time
//
// Rules with the same filters are one file, in which a topic is on disk if it was by all of them.
//
// Threads: Confined to its owner; each call but OnDisk blocks on the disk. Errors: see each.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/store/settings/topic_rules.h"
#include "common/status.h"

namespace belfry::store {

class OfflineRules {
 public:
  // In the store's directory, so that it goes where the logs go.
  explicit OfflineRules(std::string folder) : folder_(std::move(folder)) {}

  // What is there. What cannot be read counts as rules by which no topic was on disk.
  void Read();
  // These are about to hold; once it returns, that outlives a power cut. Without a store there are
  // no logs, and nothing is written. Errors: what cannot be written, and why.
  Status Add(const TopicRules& rules);
  // As Add, with those that held until now, which may have failed to be added. Without a difference
  // that matters here nothing is written, so that a broken disk keeps no other change away.
  Status Change(const TopicRules& before, const TopicRules& next);
  // Whether this topic was on disk by all of them.
  bool OnDisk(std::string_view topic) const;
  // The logs themselves know it now.
  void Clear();

 private:
  std::string PathOf(size_t set) const;
  std::string StoreFolder() const;

  const std::string folder_;
  // Each as DiskOnly makes them, with other filters than the rest.
  std::vector<TopicRules> sets_;
};

}  // namespace belfry::store
