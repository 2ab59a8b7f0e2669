// SPDX-License-Identifier: Apache-2.0
//
// Records of one replay topic with consecutive offsets, in one piece: what a log stores, and what a
// reader gets of it. The bytes are those of a Deliver's `messages`, so that history goes from the
// disk to the wire without a look at its messages:
//
//     bytes = (0x12 varint(size) record)*        0x12: field 2, length-delimited
//
// Threads: Immutable once shared. Ownership: counted by Ref; one allocation holds object and bytes.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "broker/core/message/framed_messages.h"
#include "broker/core/message/memory_budget.h"
#include "broker/core/message/position.h"
#include "broker/core/message/record.h"
#include "broker/core/replay/replay_topic.h"
#include "common/ref_counted.h"

namespace belfry::core {

class RecordBatch final : public RefCounted {
 public:
  // Room for `size` bytes, which the caller fills through data() before it shares the batch. A
  // budget is charged while it lives, and outlives it.
  static Ref<RecordBatch> Make(Ref<const ReplayTopic> topic, Offset base, uint32_t count,
                               size_t size, MemoryBudget* budget);
  // A batch of these records.
  static Ref<RecordBatch> Of(Ref<const ReplayTopic> topic, Offset base,
                             std::span<const Ref<Record>> records, MemoryBudget* budget);

  const ReplayTopic& topic() const { return *topic_; }
  Offset base() const { return base_; }
  uint32_t count() const { return count_; }
  Offset end() const { return base_ + count_; }
  std::string_view bytes() const { return {reinterpret_cast<const char*>(this + 1), size_}; }
  char* data() { return reinterpret_cast<char*>(this + 1); }
  size_t memory_bytes() const { return sizeof(RecordBatch) + size_; }

  static void operator delete(void* memory) { ::operator delete(memory); }

 private:
  RecordBatch(Ref<const ReplayTopic> topic, Offset base, uint32_t count, size_t size,
              MemoryBudget* budget);
  ~RecordBatch() override;

  const Ref<const ReplayTopic> topic_;
  const Offset base_;
  const uint32_t count_;
  const size_t size_;
  MemoryBudget* const budget_;
};

// Calls visit(Ref<Record>) with a copy of each message for which wanted(const wire::MessageView&)
// is true. The copy has its position. `offsets`: of the messages; none: they are consecutive.
template <class Wanted, class Visit>
void ForEachSelected(const RecordBatch& chunk, std::span<const Offset> offsets,
                     MemoryBudget* budget, Wanted&& wanted, Visit&& visit) {
  Position at = {chunk.topic().epoch(), chunk.base()};
  size_t index = 0;
  ForEachFramedRecord(chunk.bytes(), [&](std::string_view bytes) {
    wire::MessageView message;
    if (index < offsets.size()) at.offset = offsets[index++];
    if (wire::MessageView::Parse(bytes, &message) && wanted(message)) {
      Ref<Record> record = Record::Copy(bytes, {.budget = budget});
      record->Place(at);
      visit(std::move(record));
    }
    ++at.offset;
    return true;
  });
}

// How many bytes these records take when they are framed; writes them so, and returns where they
// end.
size_t FramedBytesOf(std::span<const Ref<Record>> records);
char* WriteFramed(std::span<const Ref<Record>> records, char* out);

// How many bytes the first `records` framed records take; npos: there are not so many, or they are
// malformed.
size_t FramedBytesOf(std::string_view bytes, uint64_t records);

}  // namespace belfry::core
