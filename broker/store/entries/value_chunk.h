// SPDX-License-Identifier: Apache-2.0
//
// Collects key-value entries, in offset order, into the answer to a read. Skips expired entries.
//
// Threads: Confined to the read. Ownership: the request outlives the chunk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/entries/latest_values.h"

namespace belfry::store {

class ValueChunk {
 public:
  // `now_us` is by the log's clock.
  ValueChunk(const core::ReadRequest& request, int64_t now_us)
      : request_(request), now_us_(now_us), through_(request.to) {}

  const core::ReadRequest& request() const { return request_; }
  // Adds an entry whose encoded message is `head` followed by `rest`. Returns false if the chunk is
  // full, which leaves the entry for the next read.
  bool Add(const LatestValues::Value& value, std::string_view head, std::string_view rest = {});
  // Adds entries with higher offsets, or leaves all of them for the next read if they do not fit.
  void Append(ValueChunk later);
  core::ReadAnswer Finish(core::MemoryBudget* budget);

 private:
  const core::ReadRequest& request_;
  const int64_t now_us_;
  // Where the next read begins.
  core::Offset through_;
  std::string framed_;
  std::vector<core::Offset> offsets_;
};

}  // namespace belfry::store
