// SPDX-License-Identifier: Apache-2.0
//
// What one fan-out brings to each lane that matches: messages of one topic.
//
// Threads: Confined to the fan-out.
#pragma once

#include <cstdint>
#include <span>

#include "broker/core/message/cut.h"
#include "broker/core/message/record.h"
#include "broker/core/message/record_group.h"
#include "common/ref_counted.h"

namespace belfry::core {

struct Delivery {
  // Some records, or else a group.
  std::span<RefLoan<const Record>> records;
  RefLoan<const RecordGroup>* group = nullptr;
  // Counts fan-outs, so that a lane knows what it has had.
  uint64_t number = 0;
  Cut cut = 0;
  // The turn ends after it, so a session that has nothing else to send need not queue it.
  bool is_last = false;

  // Of the group, or of the first record.
  size_t first_bytes() const {
    return group == nullptr ? records.front().object().bytes().size()
                            : group->object().framed().size();
  }
  bool has_position() const { return group == nullptr && records.front().object().has_position(); }
};

}  // namespace belfry::core
