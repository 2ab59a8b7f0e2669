// SPDX-License-Identifier: Apache-2.0
//
// Finding a time in a topic, the same for every log. Batches have a time of their own that rises
// along the topic whatever the wall clock does, and no message is younger than its batch: the
// search is for the first batch with that time or a later one. Of its messages some may still be
// older, so the first that is not is looked for in it and in a few batches behind it; if there is
// none (the wall clock was set back), the batch is the answer.
//
// Threads: Immutable; functions of their arguments. Units: µs since the Unix epoch.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/core/replay/record_batch.h"
#include "common/wire/message_view.h"

namespace belfry::store {

// As many batches as publishers and the writer may be apart under load, with room to spare.
inline constexpr size_t kTimeBatches = 16;

// Of framed records from `base` on, the first at `floor` or behind that was published at `time` or
// later.
inline std::optional<core::Offset> FirstPublishedAt(std::string_view records, core::Offset base,
                                                    core::Offset floor, uint64_t time) {
  std::optional<core::Offset> found;
  core::Offset offset = base;
  core::ForEachFramedRecord(records, [&](std::string_view record) {
    wire::MessageView message;
    const bool reached = offset >= floor && wire::MessageView::Parse(record, &message) &&
                         static_cast<uint64_t>(std::max<int64_t>(message.time_unix_us, 0)) >= time;
    if (reached) found = offset;
    ++offset;
    return !reached;
  });
  return found;
}

}  // namespace belfry::store
