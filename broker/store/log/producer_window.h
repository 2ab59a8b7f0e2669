// SPDX-License-Identifier: Apache-2.0
//
// What a log remembers of one producer on one topic: the last 256 PublishBatches that it stored,
// each as the sequences it had for this topic and the offset of the first. A retry may be batched
// otherwise than what it repeats, so sequences are looked up one by one.
//
//     pushed out          | the last 256 batches          | above
//     ≤ pushed_out(): TOO | found: the old offset         | NEW
//     OLD, nobody knows   | not among them, and above pushed_out(): NEW
//
// A producer keeps at most 256 PublishBatches unsettled, so that what it may have
// to repeat is never pushed out. A batch can also push out sequences that the log has refused or the
// producer has abandoned, so that a delayed earlier attempt is not stored after all.
//
// There may be one for each of a hundred thousand topics, most of them with a single batch: it is
// 64 bytes and 24 for each run of sequences.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/core/message/position.h"
#include "broker/core/replay/message_log.h"
#include "common/ring_queue.h"

namespace belfry::store {

class ProducerWindow {
 public:
  static constexpr size_t kBatches = 256;

  struct Batch {
    // Rising; their offsets are consecutive. A batch that only refuses has one run of no sequences.
    std::vector<core::SequenceRun> sequences{};
    core::Offset base = 0;
    // No sequence up to this one is new afterwards.
    uint64_t refused_through = 0;
  };
  enum class Verdict : uint8_t { kNew, kStored, kTooOld };
  struct Answer {
    Verdict verdict = Verdict::kNew;
    // Of what is stored.
    core::Offset offset = 0;
  };

  Answer Find(uint64_t sequence) const;
  // The next batch, which has new sequences only; pushes out the oldest when there are too many.
  void Add(const Batch& batch);
  // As it was kept on disk: of the batches that are not there any more, only the highest sequence
  // is known, and how many there were in all.
  void Restore(const std::vector<Batch>& batches, uint64_t pushed_out, uint64_t added);

  // 0: nothing was pushed out yet; sequences begin at 1.
  uint64_t pushed_out() const { return pushed_out_; }
  // The highest sequence that was stored or pushed out.
  uint64_t highest() const { return highest_; }
  // How many batches were ever added.
  uint64_t added() const { return added_; }
  size_t memory_bytes() const { return sizeof(ProducerWindow) + runs_.capacity() * sizeof(Run); }

 private:
  struct Run {
    uint64_t first = 0;
    core::Offset base = 0;
    uint32_t count = 0;
    bool ends_batch = false;

    uint64_t highest() const { return first + count - 1; }
  };

  void Push(const Batch& batch);

  // Of all batches, in their order.
  RingQueue<Run, 1> runs_;
  uint64_t pushed_out_ = 0;
  // Of all that was ever added: what is above it is new, without a search.
  uint64_t highest_ = 0;
  uint64_t added_ = 0;
  size_t batches_ = 0;
};

}  // namespace belfry::store
