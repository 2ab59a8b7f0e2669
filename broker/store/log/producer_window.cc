// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/producer_window.h"

#include <algorithm>

#include "broker/core/node/mutant.h"

namespace belfry::store {

ProducerWindow::Answer ProducerWindow::Find(uint64_t sequence) const {
  if (added_ == 0 || sequence > highest_ || core::Mutated(core::Mutant::kDedupForgotten)) return {};
  if (core::Mutated(core::Mutant::kDedupByHighest)) {
    return {Verdict::kStored, runs_[runs_.size() - 1].base};
  }
  // What is repeated is mostly what came last.
  for (size_t i = runs_.size(); i-- > 0;) {
    const Run& run = runs_[i];
    if (sequence >= run.first && sequence - run.first < run.count) {
      return {Verdict::kStored, run.base + (sequence - run.first)};
    }
  }
  return {sequence <= pushed_out_ ? Verdict::kTooOld : Verdict::kNew, 0};
}

void ProducerWindow::Push(const Batch& batch) {
  core::Offset base = batch.base;
  for (const core::SequenceRun& run : batch.sequences) {
    const bool ends_batch = &run == &batch.sequences.back();
    runs_.push_back(
        {.first = run.first, .base = base, .count = run.count, .ends_batch = ends_batch});
    highest_ = std::max(highest_, runs_[runs_.size() - 1].highest());
    base += run.count;
    if (ends_batch) ++batches_;
  }
}

void ProducerWindow::Add(const Batch& batch) {
  Push(batch);
  ++added_;
  pushed_out_ = std::max(pushed_out_, batch.refused_through);
  highest_ = std::max(highest_, pushed_out_);
  if (batches_ <= kBatches) return;
  --batches_;
  while (true) {
    const Run run = runs_.pop_front();
    pushed_out_ = std::max(pushed_out_, run.highest());
    if (run.ends_batch) return;
  }
}

void ProducerWindow::Restore(const std::vector<Batch>& batches, uint64_t pushed_out,
                             uint64_t added) {
  *this = {};
  for (const Batch& batch : batches) Push(batch);
  pushed_out_ = pushed_out;
  highest_ = std::max(highest_, pushed_out);
  added_ = added;
}

}  // namespace belfry::store
