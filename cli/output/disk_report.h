// SPDX-License-Identifier: Apache-2.0
//
// Formats the nodes' disk use and the sizes of their topics, as text and as JSON.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"

namespace belfry::cli {

// The total sizes of the persistent topics.
struct TopicSizes {
  void Add(const v1::TopicStatus& topic);

  uint64_t topics = 0;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t replica_bytes = 0;
  uint64_t entries = 0;
  uint64_t entry_bytes = 0;
  // Logs that are not served, with their entries, and the largest of them.
  uint64_t unserved = 0;
  uint64_t unserved_bytes = 0;
  std::string largest_unserved;
  uint64_t largest_unserved_bytes = 0;
  // Messages, entries and unserved logs, with all their replicas.
  uint64_t total_bytes = 0;
  // Set if some shards or nodes have not listed their topics.
  bool incomplete = false;
};

std::string DiskText(const v1::DiskUse& use, const TopicSizes& sizes, const Style& style);
std::string DiskJson(const v1::DiskUse& use, const TopicSizes& sizes);

}  // namespace belfry::cli
