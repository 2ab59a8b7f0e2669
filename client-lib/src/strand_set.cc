// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/strand_set.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <utility>

#include "client-lib/src/gap_merge.h"
#include "common/check.h"

namespace belfry::client {
namespace {

// Messages are bounded, barriers between them would not be. Beyond this a gap joins the last one of
// its cause: it is told a little before its place, which whoever then looks at the current state
// cannot notice.
constexpr size_t kBarriersMax = 64;
// Enough to make the hand-over cheap, few enough that neighbours on the same thread wait little.
constexpr size_t kBatchMax = 128;

}  // namespace

StrandSet::StrandSet(OverflowPolicy policy, size_t strands, size_t messages_max, size_t bytes_max) {
  BELFRY_CHECK(strands > 0);
  strands_.reserve(strands);
  for (size_t i = 0; i < strands; ++i) {
    strands_.emplace_back(policy, std::max<size_t>(1, messages_max / strands), bytes_max / strands);
  }
}

size_t StrandSet::StrandOf(std::string_view topic) const {
  return strands_.size() == 1 ? 0 : std::hash<std::string_view>()(topic) % strands_.size();
}

void StrandSet::PostIfDue(size_t strand, Posts* posts) {
  Strand& chosen = strands_[strand];
  if (chosen.posted || chosen.waiting) return;
  if (chosen.queue.empty() && chosen.unfinished.empty()) return;
  chosen.posted = true;
  posts->push_back(strand);
}

void StrandSet::PushMessages(const std::shared_ptr<const DeliverBatch>& batch, TopicRun run,
                             EventQueue::Pushed* pushed, Posts* posts) {
  const size_t strand = StrandOf(batch->records[run.begin].view.topic);
  EventQueue& queue = strands_[strand].queue;
  for (uint32_t index = run.begin; index < run.end && !pushed->refused; ++index) {
    queue.PushMessage(batch, index, pushed);
  }
  PostIfDue(strand, posts);
}

bool StrandSet::CutThrough(const std::shared_ptr<const DeliverBatch>& batch, TopicRun run) {
  Strand& strand = strands_.front();
  const uint32_t count = run.end - run.begin;
  const bool is_idle = strands_.size() == 1 && !strand.posted && strand.unfinished.empty();
  if (!is_idle || count > kBatchMax || !strand.queue.WouldKeep(count, batch->frame.bytes.size())) {
    return false;
  }
  strand.posted = true;
  direct_ = RecordOf(batch, run.begin);
  direct_count_ = count;
  return true;
}

QueuedEvent StrandSet::TakeDirect() {
  QueuedEvent event;
  event.count = std::exchange(direct_count_, 0);
  event.record = std::move(direct_);
  return event;
}

QueuedEvent StrandSet::BeginDirect() {
  ++running_;
  return TakeDirect();
}

bool StrandSet::PushReplay(const std::shared_ptr<const DeliverBatch>& batch, uint32_t index,
                           Posts* posts) {
  const size_t strand = StrandOf(batch->records[index].view.topic);
  if (!strands_[strand].queue.PushReplay(batch, index)) return false;
  PostIfDue(strand, posts);
  return true;
}

bool StrandSet::PushAttached(TopicAttached attached, Posts* posts) {
  const size_t strand = StrandOf(attached.topic);
  if (!strands_[strand].queue.PushAttached(std::move(attached))) return false;
  PostIfDue(strand, posts);
  return true;
}

void StrandSet::PushValuesSent(TopicAttached sent, Posts* posts) {
  const size_t strand = StrandOf(sent.topic);
  strands_[strand].queue.PushValuesSent(std::move(sent));
  PostIfDue(strand, posts);
}

void StrandSet::PushGap(Gap gap, Posts* posts) {
  if (strands_.size() == 1) {
    strands_[0].queue.PushGap(std::move(gap));
    return PostIfDue(0, posts);
  }
  if (gap.topics.empty()) {
    const auto same = std::find_if(barriers_.rbegin(), barriers_.rend(), [&](const auto& barrier) {
      return barrier.kind == QueuedEvent::Kind::kGap && barrier.gap->cause == gap.cause;
    });
    if (barriers_.size() >= kBarriersMax && same != barriers_.rend()) {
      return MergeGap(*same->gap, gap);
    }
    QueuedEvent event;
    event.kind = QueuedEvent::Kind::kGap;
    event.gap = std::make_unique<Gap>(std::move(gap));
    return PushToAll(std::move(event), posts);
  }
  std::map<size_t, Gap> parts;
  for (TopicGap& topic : gap.topics) {
    Gap& part = parts.try_emplace(StrandOf(topic.topic), Gap{gap.cause, {}, 0}).first->second;
    *part.count += topic.count;
    part.topics.push_back(std::move(topic));
  }
  for (auto& [strand, part] : parts) {
    strands_[strand].queue.PushGap(std::move(part));
    PostIfDue(strand, posts);
  }
}

void StrandSet::PushControl(QueuedEvent::Kind kind, Posts* posts) {
  if (strands_.size() == 1) {
    strands_[0].queue.PushControl(kind);
    return PostIfDue(0, posts);
  }
  QueuedEvent event;
  event.kind = kind;
  PushToAll(std::move(event), posts);
}

void StrandSet::PushToAll(QueuedEvent event, Posts* posts) {
  barriers_.push_back(std::move(event));
  for (size_t i = 0; i < strands_.size(); ++i) {
    strands_[i].queue.PushControl(QueuedEvent::Kind::kBarrier);
    PostIfDue(i, posts);
  }
}

void StrandSet::Begin(size_t strand, std::vector<QueuedEvent>* out) {
  ++running_;
  Strand& begun = strands_[strand];
  if (!begun.unfinished.empty()) {
    *out = std::exchange(begun.unfinished, {});
    return;
  }
  begun.queue.Take(begun.batch, out);
  if (!begun.queue.empty()) begun.batch = std::min(2 * begun.batch, kBatchMax);
  if (!out->empty() || !begun.queue.TakeBarrier()) return;
  begun.waiting = true;
  if (++waiting_ < strands_.size()) return;
  releasing_ = strand;
  out->push_back(std::move(barriers_.front()));
  barriers_.pop_front();
}

void StrandSet::End(size_t strand, Posts* posts, bool was_slow,
                    std::vector<QueuedEvent> unfinished) {
  --running_;
  if (was_slow) strands_[strand].batch = 1;
  if (!unfinished.empty()) strands_[strand].unfinished = std::move(unfinished);
  strands_[strand].posted = false;
  if (releasing_ == strand) {
    releasing_.reset();
    waiting_ = 0;
    for (Strand& released : strands_) released.waiting = false;
    for (size_t i = 0; i < strands_.size(); ++i) PostIfDue(i, posts);
    return;
  }
  PostIfDue(strand, posts);
}

void StrandSet::Clear(std::vector<QueuedEvent>* left) {
  QueuedEvent direct = TakeDirect();
  if (left != nullptr && direct.count != 0) left->push_back(std::move(direct));
  for (Strand& strand : strands_) {
    if (left != nullptr) std::ranges::move(strand.unfinished, std::back_inserter(*left));
    strand.unfinished.clear();
    while (left != nullptr && !strand.queue.empty()) {
      if (!strand.queue.TakeBarrier()) strand.queue.Take(SIZE_MAX, left);
    }
    strand.queue.Clear();
  }
  if (left != nullptr) std::ranges::move(barriers_, std::back_inserter(*left));
  barriers_.clear();
}

bool StrandSet::idle() const {
  return running_ == 0 && direct_count_ == 0 && barriers_.empty() && std::ranges::all_of(strands_, [](const Strand& strand) {
           return strand.queue.empty() && strand.unfinished.empty();
         });
}

bool StrandSet::HalfFree() const {
  return std::all_of(strands_.begin(), strands_.end(),
                     [](const Strand& strand) { return strand.queue.HalfFree(); });
}

size_t StrandSet::messages() const {
  size_t messages = direct_count_;
  for (const Strand& strand : strands_) {
    messages += strand.queue.messages();
    for (const QueuedEvent& event : strand.unfinished) {
      if (event.kind == QueuedEvent::Kind::kMessage) messages += event.count;
    }
  }
  return messages;
}

}  // namespace belfry::client
