// SPDX-License-Identifier: Apache-2.0
//
// Collects values, in the order of their offsets, into the answer to a read. Expired values are
// left out.
//
// Threads: Confined to the read. Ownership: the request outlives the chunk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/latest_values.h"

namespace belfry::store {

class ValueChunk {
 public:
  // `now_us`: by the log's clock.
  ValueChunk(const core::ReadRequest& request, int64_t now_us)
      : request_(request), now_us_(now_us), through_(request.to) {}

  const core::ReadRequest& request() const { return request_; }
  // The encoded message is `head`, then `rest`. False: the chunk is full, and the value is left for
  // the next read.
  bool Add(const LatestValues::Value& value, std::string_view head, std::string_view rest = {});
  // Adds values with higher offsets, or leaves all of them for the next read.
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
