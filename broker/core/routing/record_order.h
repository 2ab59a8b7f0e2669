// SPDX-License-Identifier: Apache-2.0
//
// Tells the router which stored records have arrived out of order.
//
// Threads: Confined to one reactor.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/core/message/cut.h"
#include "broker/core/message/record.h"

namespace belfry::core {

class RecordOrder {
 public:
  struct Verdict {
    // The record must not be delivered.
    bool is_late = false;
    // The number of messages to report as lost now, to the subscriptions that were made at the
    // versions (after, through] of the interest table.
    uint64_t lost = 0;
    uint64_t after = 0;
    uint64_t through = 0;
    // The cut stamp of the topic's previous record.
    Cut earlier_cut = 0;
  };

  // Call for each record with a position, in the order of arrival.
  virtual Verdict Check(const Record& record, uint64_t interest_version, Cut cut) = 0;
  // A link has reported the loss of these messages, so their offsets need no second gap.
  virtual void OnReported(std::string_view topic, uint64_t count) = 0;

 protected:
  ~RecordOrder() = default;
};

}  // namespace belfry::core
