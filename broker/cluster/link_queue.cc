// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/link_queue.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/wire/records_frame.h"
#include "broker/core/node/mutant.h"

namespace belfry::cluster {
namespace {

// A burst may have made the queue long; what a turn brings need not be allocated each time.
constexpr size_t kKeptCapacity = 4096;

}  // namespace

void LinkQueue::Push(Ref<const core::Record> record, uint64_t interest_version, core::Cut cut) {
  ++records_in_;
  waiting_bytes_ += record->memory_bytes();
  waiting_.push_back({std::move(record), interest_version, nullptr, cut});
  while (waiting_bytes_ > queue_bytes_ && waiting_.size() > 1) LoseOldest();
}

void LinkQueue::Push(const core::Gap& gap, uint64_t interest_version) {
  // Neighbouring gaps merge, so that queue_bytes bounds their number too.
  if (waiting_.empty() || waiting_[waiting_.size() - 1].record) {
    ++records_in_;
    waiting_.push_back({{}, 0, std::make_unique<core::Gap>(core::GapCause::kPeerLink)});
  }
  Item& last = waiting_[waiting_.size() - 1];
  last.gap->Merge(gap);
  last.interest_version = std::max(last.interest_version, interest_version);
}

void LinkQueue::LoseOldest() {
  const Item item = waiting_.pop_front();
  lost_here_version_ = std::max(lost_here_version_, item.interest_version);
  if (item.gap) return lost_here_.Merge(*item.gap);
  waiting_bytes_ -= item.record->memory_bytes();
  lost_here_.Add(item.record->topic(), 1);
  ++records_lost_;
}

void LinkQueue::Lose(const core::Gap& gap, uint64_t interest_version) {
  lost_here_.Merge(gap);
  records_lost_ += gap.count;
  lost_here_version_ = std::max(lost_here_version_, interest_version);
}

void LinkQueue::ShedHalf() {
  for (size_t left = waiting_.size() / 2; left > 0; --left) LoseOldest();
  waiting_.ShrinkIfSparse();
}

void LinkQueue::LoseSent(size_t count) {
  count = std::min(count, sent_.size());
  if (count == 0) return;
  auto lost = std::make_unique<core::Gap>(core::GapCause::kPeerLink);
  uint64_t version = 0;
  for (size_t i = 0; i < count; ++i) {
    // The gap takes the place of the last.
    const Item item = i + 1 < count ? sent_.pop_front() : std::exchange(sent_.front(), {});
    version = std::max(version, item.interest_version);
    if (item.record) {
      lost->Add(item.record->topic(), 1);
      sent_bytes_ -= item.record->memory_bytes();
      ++records_lost_;
    } else {
      lost->Merge(*item.gap);
    }
  }
  // The peer has none of them, so the gap takes the first of their sequences.
  next_sequence_ -= count - 1;
  sent_.front() = {{}, version, std::move(lost)};
}

void LinkQueue::Clear() {
  for (size_t i = 0; i < sent_.size(); ++i) records_lost_ += sent_[i].record ? 1 : 0;
  for (size_t i = 0; i < waiting_.size(); ++i) records_lost_ += waiting_[i].record ? 1 : 0;
  sent_ = {};
  waiting_ = {};
  sent_bytes_ = waiting_bytes_ = given_ = ever_given_ = 0;
  lost_here_ = core::Gap{core::GapCause::kPeerLink};
  lost_here_version_ = 0;
}

bool LinkQueue::Acknowledge(uint64_t through) {
  const uint64_t first = next_sequence_ - sent_.size();
  if (through < first) return true;
  const uint64_t count = through - first + 1;
  if (count > ever_given_) return false;
  for (uint64_t i = 0; i < count; ++i) {
    const Item item = sent_.pop_front();
    if (item.record) sent_bytes_ -= item.record->memory_bytes();
  }
  given_ -= std::min<uint64_t>(given_, count);
  ever_given_ -= count;
  return true;
}

void LinkQueue::Resume(uint64_t through) {
  given_ = ever_given_ = sent_.size();
  if (core::Mutated(core::Mutant::kHealMiscounted) && given_ != 0) ++through;
  const bool remembers = through + 1 >= next_sequence_ - sent_.size() && Acknowledge(through);
  if (!remembers) next_sequence_ = through + 1 + sent_.size();
  given_ = ever_given_ = 0;
}

void LinkQueue::SendTo(PeerConnection& connection) {
  while (connection.writable(PeerStream::kRecords) && SendFrame(connection)) {
  }
}

bool LinkQueue::SendNext() {
  if (sent_bytes_ >= window_bytes_) return false;
  if (core::Mutated(core::Mutant::kPeerGapDropped)) {
    lost_here_ = core::Gap{core::GapCause::kPeerLink};
  }
  if (!lost_here_.empty()) {
    auto gap = std::make_unique<core::Gap>(std::move(lost_here_));
    lost_here_ = core::Gap{core::GapCause::kPeerLink};
    sent_.push_back({{}, std::exchange(lost_here_version_, 0), std::move(gap)});
  } else if (!waiting_.empty()) {
    Item item = waiting_.pop_front();
    if (item.record) {
      const size_t bytes = item.record->memory_bytes();
      waiting_bytes_ -= bytes;
      sent_bytes_ += bytes;
      ++records_sent_;
    }
    sent_.push_back(std::move(item));
  } else {
    return false;
  }
  ++next_sequence_;
  return true;
}

// A gap comes first in its frame; all in a frame has one stamp, and was matched by one version of
// the peer's interest; and a frame is as large as a Deliver at most, unless one record is larger.
bool LinkQueue::SendFrame(PeerWriter& to) {
  OutgoingRecords frame;
  size_t bytes = 0;
  frame_.clear();
  while (given_ < sent_.size() || SendNext()) {
    const Item& item = sent_[given_];
    const size_t size =
        item.record ? item.record->bytes().size() + core::kRecordHeadBytesMax : size_t{0};
    if (frame_.empty() && frame.gap == nullptr) {
      frame.first_sequence = next_sequence_ - sent_.size() + given_;
      frame.interest_version = item.interest_version;
    } else if (item.gap || item.interest_version != frame.interest_version ||
               (!frame_.empty() &&
                (item.cut != frame.cut || bytes + size > core::kFrameRecordBytesMax))) {
      break;
    }
    if (item.gap) {
      frame.gap = item.gap.get();
    } else {
      bytes += size;
      frame.cut = item.cut;
      frame_.push_back(item.record);
    }
    ++given_;
  }
  if (frame_.empty() && frame.gap == nullptr) {
    if (waiting_.empty() && waiting_.capacity() > kKeptCapacity) waiting_.ShrinkIfSparse();
    return false;
  }
  ever_given_ = std::max(ever_given_, given_);
  frame.records = frame_;
  WriteRecordsFrame(to, frame);
  frame_.clear();
  return true;
}

}  // namespace belfry::cluster
