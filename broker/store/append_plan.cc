// SPDX-License-Identifier: Apache-2.0
#include "broker/store/append_plan.h"

#include <utility>

#include "common/check.h"

namespace belfry::store {
namespace {

using core::AppendPart;
using core::Offset;

// Adds one sequence to what is told, as part of the last part if it goes on there.
void Tell(std::vector<AppendPart>& parts, uint64_t sequence, const AppendPart& told) {
  if (!parts.empty() && !told.sum) {
    AppendPart& last = parts.back();
    const bool has_offset =
        told.error == ErrorCode::kNone || told.error == ErrorCode::kConditionFailed;
    const bool goes_on =
        last.error == told.error && !last.sum && last.first_sequence + last.count == sequence &&
        (!has_offset || (last.base != core::kNoOffset && last.base + last.count == told.base));
    if (goes_on) {
      ++last.count;
      return;
    }
  }
  parts.push_back(told);
  parts.back().first_sequence = sequence;
  parts.back().count = 1;
}

void AddSequence(std::vector<core::SequenceRun>& runs, uint64_t sequence) {
  if (!runs.empty() && runs.back().first + runs.back().count == sequence) {
    ++runs.back().count;
  } else {
    runs.push_back({.first = sequence, .count = 1});
  }
}

bool RemovesEntry(const core::Record& record) {
  wire::MessageView message;
  return wire::MessageView::Parse(record.bytes(), &message) &&
         core::IsRemoval(message.payload, message.headers);
}

ProducerWindow::Answer Judge(const core::Append& append, const ProducerWindow* window,
                             uint64_t sequence) {
  if (window == nullptr) return {};
  ProducerWindow::Answer known = window->Find(sequence);
  const bool is_overtaken = append.rerouted && sequence < window->highest();
  if (is_overtaken && known.verdict == ProducerWindow::Verdict::kNew) {
    known.verdict = ProducerWindow::Verdict::kTooOld;
  }
  return known;
}

}  // namespace

AppendPlan PlanAppend(core::Append append, const ProducerWindow* window, Offset base,
                      LatestValues* values, bool lacks_memory) {
  AppendPlan plan;
  plan.settled.owner = append.owner;
  plan.batch.base = base;
  plan.records.reserve(append.records.size());
  size_t index = 0;
  for (const core::SequenceRun& run : append.sequences) {
    for (uint32_t i = 0; i < run.count; ++i, ++index) {
      BELFRY_CHECK(index < append.records.size());
      const uint64_t sequence = run.first + i;
      const ProducerWindow::Answer known = Judge(append, window, sequence);
      switch (known.verdict) {
        case ProducerWindow::Verdict::kStored:
          ++plan.duplicates;
          Tell(plan.settled.parts, sequence,
               values == nullptr ? AppendPart{.base = known.offset}
                                 : values->Repeat(*append.records[index], known.offset));
          break;
        case ProducerWindow::Verdict::kTooOld:
          Tell(plan.settled.parts, sequence, {.error = ErrorCode::kSequenceTooOld});
          break;
        case ProducerWindow::Verdict::kNew:
          if (lacks_memory && (values == nullptr || !RemovesEntry(*append.records[index]))) {
            Tell(plan.settled.parts, sequence, {.error = ErrorCode::kNodeMemory});
            break;
          }
          if (window != nullptr && append.abandoned_through > window->pushed_out()) {
            plan.batch.refused_through =
                std::max(plan.batch.refused_through, append.abandoned_through);
          }
          const Offset offset = base + plan.records.size();
          AppendPart told;
          if (values != nullptr) told = values->Take(append.records[index], offset);
          if (told.error == ErrorCode::kNone) told.base = offset;
          Tell(plan.settled.parts, sequence, told);
          if (told.error != ErrorCode::kNone) {
            if (window != nullptr && append.may_be_resent) plan.batch.refused_through = sequence;
            break;
          }
          if (window != nullptr) AddSequence(plan.batch.sequences, sequence);
          plan.records.push_back(std::move(append.records[index]));
          break;
      }
    }
  }
  BELFRY_CHECK(index == append.records.size());
  if (plan.batch.refused_through != 0 && plan.batch.sequences.empty()) {
    plan.batch.sequences.push_back({.first = plan.batch.refused_through, .count = 0});
  }
  return plan;
}

core::Settled RefuseAppend(const core::Append& append, ErrorCode error) {
  core::Settled settled{.owner = append.owner};
  for (const core::SequenceRun& run : append.sequences) {
    settled.parts.push_back({.first_sequence = run.first, .count = run.count, .error = error});
  }
  return settled;
}

void RefuseAtOnce(const core::Append& append, ErrorCode error, core::CommitListener& listener) {
  core::Commit commit{.topic = append.topic};
  commit.settled.push_back(RefuseAppend(append, error));
  listener.OnCommits({std::move(commit)});
}

}  // namespace belfry::store
