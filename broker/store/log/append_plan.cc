// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/append_plan.h"

#include <xxhash.h>

#include <string>
#include <utility>

#include "common/check.h"

namespace belfry::store {
namespace {

using core::AppendPart;
using core::Idempotency;
using core::Offset;

// Adds one sequence to what is told, as part of the last part if it goes on there.
void Tell(std::vector<AppendPart>& parts, uint64_t sequence, const AppendPart& told) {
  if (!parts.empty() && !told.sum) {
    AppendPart& last = parts.back();
    const bool has_offset =
        told.error == ErrorCode::kNone || told.error == ErrorCode::kConditionFailed;
    const bool goes_on =
        last.error == told.error && last.idempotency == told.idempotency && !last.sum && last.first_sequence + last.count == sequence &&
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

// The digest is part of the stored format.
uint64_t ContentOf(const core::Record& record) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(record.bytes(), &message));
  const std::optional<core::ValueChange> change = core::ValueChange::Of(message.headers);
  const std::string increment = change && change->add ? std::to_string(*change->add) : "";
  uint64_t digest = 0;
  for (const std::string_view part : {std::string_view(increment), message.key, message.payload}) {
    digest = XXH3_64bits_withSeed(part.data(), part.size(), digest);
  }
  return digest;
}

// Plans the messages of one append, in order.
class Planner {
 public:
  Planner(core::Append& append, const ProducerWindow* window, Offset base, LatestValues* values,
          bool lacks_memory, std::span<const IdempotencyEntries> keys)
      : append_(append), window_(window), values_(values), lacks_memory_(lacks_memory), keys_(keys) {
    plan_.settled.owner = append.owner;
    plan_.batch.base = base;
    plan_.records.reserve(append.records.size());
  }

  AppendPlan Plan() && {
    size_t index = 0;
    for (const core::SequenceRun& run : append_.sequences) {
      for (uint32_t i = 0; i < run.count; ++i, ++index) {
        BELFRY_CHECK(index < append_.records.size());
        Tell(plan_.settled.parts, run.first + i, Decide(index, run.first + i));
      }
    }
    BELFRY_CHECK(index == append_.records.size());
    if (plan_.batch.refused_through != 0 && plan_.batch.sequences.empty()) {
      plan_.batch.sequences.push_back({.first = plan_.batch.refused_through, .count = 0});
    }
    return std::move(plan_);
  }

 private:
  AppendPart Decide(size_t index, uint64_t sequence) {
    Ref<core::Record>& record = append_.records[index];
    IdempotencyEntry* key = nullptr;
    const auto& named = append_.idempotency_keys;
    if (next_key_ < named.size() && named[next_key_].record == index) {
      if (keys_.size() <= next_key_++) return {.error = ErrorCode::kNoIdempotency};
      key = keys_[next_key_ - 1].own;
    }
    const bool is_key_used = key != nullptr && key->is_used();
    const ProducerWindow::Answer known = Judge(append_, window_, sequence);
    if (known.verdict == ProducerWindow::Verdict::kStored) {
      ++plan_.duplicates;
      if (is_key_used && key->first.offset == known.offset) {
        return {.base = known.offset, .sum = key->first.sum, .idempotency = Idempotency::kFirst};
      }
      return values_ == nullptr ? AppendPart{.base = known.offset}
                                : values_->Repeat(*record, known.offset);
    }
    if (known.verdict == ProducerWindow::Verdict::kTooOld) {
      const bool is_repeat = is_key_used && key->first.content == ContentOf(*record);
      return is_repeat ? Duplicate(key->first) : AppendPart{.error = ErrorCode::kSequenceTooOld};
    }
    if (lacks_memory_ && (values_ == nullptr || !RemovesEntry(*record))) {
      return {.error = ErrorCode::kNodeMemory};
    }
    if (window_ != nullptr && append_.abandoned_through > window_->pushed_out()) {
      plan_.batch.refused_through =
          std::max(plan_.batch.refused_through, append_.abandoned_through);
    }
    const AppendPart told = key == nullptr ? Store(record) : StoreOnce(record, next_key_ - 1);
    if (window_ == nullptr) return told;
    if (told.error == ErrorCode::kNone && told.idempotency != Idempotency::kDuplicate) {
      AddSequence(plan_.batch.sequences, sequence);
    } else if (append_.may_be_resent) {
      plan_.batch.refused_through = sequence;
    }
    return told;
  }

  AppendPart Store(Ref<core::Record>& record) {
    const Offset offset = plan_.batch.base + plan_.records.size();
    AppendPart told;
    if (values_ != nullptr) told = values_->Take(record, offset);
    if (told.error != ErrorCode::kNone) return told;
    told.base = offset;
    plan_.records.push_back(std::move(record));
    return told;
  }

  AppendPart StoreOnce(Ref<core::Record>& record, size_t key_index) {
    const core::IdempotencyKey& named = append_.idempotency_keys[key_index];
    const auto [key, alias] = keys_[key_index];
    // The message may be a repeat, so its result is UNKNOWN.
    if (key->state == IdempotencyEntry::State::kDamaged) {
      return {.error = ErrorCode::kSequenceTooOld};
    }
    const uint64_t content = named.restored ? named.restored->content : ContentOf(*record);
    const bool has_alias = alias != nullptr && alias->is_used() && !alias->first.is_chosen;
    if (key->is_used() && key->first.content == content) return Duplicate(key->first);
    // A chosen key that is in use keeps its meaning.
    if (has_alias && alias->first.content == content && !(named.is_chosen && key->is_used())) {
      return Duplicate(alias->first);
    }
    // A restored message comes back even if its key has been used for another one since. With the
    // alias in use, release 0.6 may have stored this message under another number.
    if ((key->is_used() || has_alias) && !named.restored) {
      return {.error = ErrorCode::kIdempotencyKeyReused};
    }
    AppendPart told = Store(record);
    if (told.error != ErrorCode::kNone) return told;
    told.idempotency = Idempotency::kFirst;
    if (key->is_used()) return told;
    *key = {.state = IdempotencyEntry::State::kUnwritten,
            .first = {content, told.base, told.sum, named.is_chosen}};
    if (named.restored) {
      if (named.restored->has_sum != 0) key->first.sum = named.restored->sum;
      key->age_us = int64_t{named.restored->age_ms} * 1000;
    }
    return told;
  }

  AppendPart Duplicate(const FirstPublish& first) {
    ++plan_.duplicates;
    return {.base = first.offset, .sum = first.sum, .idempotency = Idempotency::kDuplicate};
  }

  core::Append& append_;
  const ProducerWindow* const window_;
  LatestValues* const values_;
  const bool lacks_memory_;
  const std::span<const IdempotencyEntries> keys_;
  size_t next_key_ = 0;
  AppendPlan plan_;
};

}  // namespace

AppendPlan PlanAppend(core::Append append, const ProducerWindow* window, Offset base,
                      LatestValues* values, bool lacks_memory,
                      std::span<const IdempotencyEntries> keys) {
  return Planner(append, window, base, values, lacks_memory, keys).Plan();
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
