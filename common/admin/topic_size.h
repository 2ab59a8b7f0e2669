// SPDX-License-Identifier: Apache-2.0
//
// The size of a topic, as operators see it in lists and sort by it.
//
// Threads: pure functions.
#pragma once

#include <cstdint>

#include "belfry/v1/admin.pb.h"

namespace belfry {

// The retained messages and the key-value entries.
inline uint64_t SizeOf(const v1::TopicLog& log) { return log.bytes() + log.entry_bytes(); }
inline uint64_t SizeOf(const v1::TopicStatus& topic) {
  return SizeOf(topic.log()) + SizeOf(topic.unserved().log());
}

// Adds a log to sums, in which `head` is the number of messages.
inline void AddLog(const v1::TopicLog& log, v1::TopicLog& sums) {
  sums.set_head(sums.head() + log.head() - log.floor());
  sums.set_bytes(sums.bytes() + log.bytes());
  sums.set_values(sums.values() + log.values());
  sums.set_entry_bytes(sums.entry_bytes() + log.entry_bytes());
}

}  // namespace belfry
