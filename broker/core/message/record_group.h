// SPDX-License-Identifier: Apache-2.0
//
// Consecutive live messages of one topic, stored contiguously. A group is routed, queued, sent,
// retained for a resume and dropped as a unit, so each step is paid once for all its messages.
//
// Threads: Immutable once shared. Ownership: counted by Ref; one allocation holds the object and
// its messages.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/message/delivery_timer.h"
#include "broker/core/message/memory_budget.h"
#include "broker/core/message/record.h"
#include "common/ref_counted.h"

namespace belfry::core {

class RecordGroup final : public RefCounted {
 public:
  // `framed` holds `size` messages, at least two, and their topic at `topic_offset`. `budget`, if
  // not null, is charged while the group lives, and outlives it. See Record::Stamp for `timer`.
  static Ref<const RecordGroup> Copy(std::string_view framed, size_t size, size_t topic_offset,
                                     size_t topic_size, MemoryBudget* budget,
                                     const DeliveryTimer* timer);

  size_t size() const { return size_; }
  std::string_view topic() const { return framed().substr(topic_offset_, topic_size_); }
  // See framed_messages.h.
  std::string_view framed() const {
    return {reinterpret_cast<const char*>(this + 1), framed_size_};
  }
  const DeliveryTimer* timer() const { return timer_.get(); }
  // Returns what the messages would cost as separate records.
  size_t memory_bytes() const { return framed_size_ + size_ * sizeof(Record); }

  // Returns the messages as separate records, for consumers that cannot take a group. The records
  // are created on the first call, and shared.
  std::span<const Ref<const Record>> records() const;

  static void operator delete(void* memory) { ::operator delete(memory); }

 private:
  using Records = std::vector<Ref<const Record>>;

  RecordGroup(std::string_view framed, size_t size, size_t topic_offset, size_t topic_size,
              MemoryBudget* budget, const DeliveryTimer* timer);
  ~RecordGroup() override;

  Records* TakeApart() const;

  const uint32_t size_;
  const uint32_t framed_size_;
  const uint32_t topic_offset_;
  const uint32_t topic_size_;
  MemoryBudget* const budget_;
  Ref<const DeliveryTimer> timer_;
  mutable std::atomic<Records*> records_{nullptr};
};

}  // namespace belfry::core
