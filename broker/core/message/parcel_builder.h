// SPDX-License-Identifier: Apache-2.0
//
// Gathers live messages of one topic, in order, into one parcel. A single message becomes a plain
// record; two or more are encoded contiguously as a group.
//
// Threads: Confined to its reactor. Ownership: the budget outlives it, and what it makes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "broker/core/message/memory_budget.h"
#include "broker/core/message/parcel.h"
#include "broker/core/message/record.h"
#include "common/ref_counted.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class ParcelBuilder {
 public:
  explicit ParcelBuilder(MemoryBudget& budget) : budget_(budget) {}

  bool empty() const { return size_ == 0; }
  // These functions return false if the message does not fit into the current parcel; call Take
  // first. The first message's timer stands for the whole parcel.
  [[nodiscard]] bool Add(const wire::PublishView& publish, const Record::Stamp& stamp);
  [[nodiscard]] bool Add(const Ref<const Record>& record);
  // Returns the gathered messages, and empties the builder.
  Parcel Take();

 private:
  // Larger messages are not copied into a group.
  static constexpr size_t kMessageBytesMax = 4096;
  // Small enough that a lane can drop a group as a whole.
  static constexpr size_t kMessagesMax = 256;

  bool Joins(size_t bytes) const;
  // Appends room for one more message of this size, and returns its address.
  char* Extend(size_t bytes);
  char* Frame(size_t bytes);

  MemoryBudget& budget_;
  size_t size_ = 0;
  // The first message. Also copied into buffer_ if more follow.
  Ref<const Record> first_;
  // Encoded as in framed_messages.h. Allocated for the first group, then reused.
  std::unique_ptr<char[]> buffer_;
  size_t framed_size_ = 0;
  size_t topic_offset_ = 0;
};

}  // namespace belfry::core
