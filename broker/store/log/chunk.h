// SPDX-License-Identifier: Apache-2.0
//
// Puts together what a reader gets: contiguous batches, cut to the offsets and the bytes that were
// asked for, as one RecordBatch.
//
// Threads: Confined to its owner. Errors: records that are not framed as they should be make Add
// say so; what stands in the chunk then is not to be given to anybody.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/message/memory_budget.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/record_batch.h"

namespace belfry::store {

class ChunkBuilder {
 public:
  ChunkBuilder(Ref<const core::ReplayTopic> topic, size_t bytes_max, core::MemoryBudget* budget)
      : topic_(std::move(topic)), bytes_max_(bytes_max), budget_(budget) {}

  // Of the batch, the records of [from, to) that fit; the chunk's first record is taken whatever
  // its size. The batch goes on where the last one ended. False: the chunk is full, or has reached
  // `to`, or is malformed().
  bool Add(core::Offset base, uint32_t count, std::string_view records, core::Offset from,
           core::Offset to);

  bool malformed() const { return malformed_; }
  // Behind the last record that was taken.
  core::Offset end() const { return base_ + count_; }
  // None: no record was taken.
  Ref<const core::RecordBatch> Finish();

 private:
  const Ref<const core::ReplayTopic> topic_;
  const size_t bytes_max_;
  core::MemoryBudget* const budget_;
  core::Offset base_ = 0;
  uint32_t count_ = 0;
  std::string bytes_{};
  bool malformed_ = false;
};

// Passes the answer of a read to `done`, and paces the reader thread (MemoryBudget::PaceReading).
// `budget` may be null.
template <class Done>
void AnswerRead(core::ReadAnswer answer, const Done& done, const core::MemoryBudget* budget) {
  const size_t bytes = answer.chunk ? answer.chunk->bytes().size() : 0;
  done(std::move(answer));
  if (budget != nullptr) budget->PaceReading(bytes);
}

}  // namespace belfry::store
