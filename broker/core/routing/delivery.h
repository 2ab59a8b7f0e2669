// SPDX-License-Identifier: Apache-2.0
//
// The messages of one topic that one fan-out delivers to each matching lane.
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
  // Either `records` or `group` is set.
  std::span<RefLoan<const Record>> records;
  RefLoan<const RecordGroup>* group = nullptr;
  // The fan-out's sequence number, by which a lane detects duplicates.
  uint64_t number = 0;
  Cut cut = 0;
  // True for the last delivery of the turn. A session with nothing else to send need not queue it.
  bool is_last = false;

  // Returns the size of the group, or of the first record.
  size_t first_bytes() const {
    return group == nullptr ? records.front().object().bytes().size()
                            : group->object().framed().size();
  }
  bool has_position() const { return group == nullptr && records.front().object().has_position(); }
};

}  // namespace belfry::core
