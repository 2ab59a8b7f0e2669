// SPDX-License-Identifier: Apache-2.0
#include "broker/core/history.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/replay/last_messages.h"
#include "broker/core/replay/replay_catalog.h"

namespace belfry::core {
namespace {

constexpr uint64_t kHistoryReadBytes = 256 << 10;
// After this many chunks without a selected message (about 4 MiB), the reader gets a keepalive.
constexpr size_t kChunksPerProgress = 16;

}  // namespace

template <class Function>
auto History::AtHome(Function function) {
  return [&node = broker_.node(), reactor = broker_.self(), self = std::weak_ptr<History*>(self_),
          function = std::move(function)](auto... answer) {
    node.control(reactor, [self, function, ... answer = std::move(answer)](Broker&) {
      const auto history = self.lock();
      if (history != nullptr && (*history)->MayGoOn()) function(**history, answer...);
    });
  };
}

bool History::MayGoOn() {
  if (rights::Guard* const guard = request_.guard; guard != nullptr) {
    if (guard->Ended(broker_.clock())) {
      End(ErrorCode::kLoginEnded);
      return false;
    }
    if (!guard->Authorize(Right::kRead, {FilterKind::kLiteral, request_.topic})) {
      End(ErrorCode::kPermissionDenied);
      return false;
    }
  }
  return !ended_;
}

void History::Begin() {
  ReplayCatalog* const catalog = broker_.node().replay;
  ReplayCatalog::Entry entry;
  if (catalog != nullptr) entry = catalog->Find(request_.topic);
  if (entry.error != ErrorCode::kNone) return End(entry.error);
  if (!entry.topic && !entry.replay) return End(ErrorCode::kNoReplay);
  if ((reads_values() || request_.count_values) && !entry.keeps_values)
    return End(ErrorCode::kNoKeys);
  if (entry.IsFinal()) return BeginIn(entry.topic);
  LookUp(&History::BeginIn);
}

void History::LookUp(TakeLog take) {
  broker_.node().replay->List(
      {FilterKind::kLiteral, request_.topic}, ReplayCatalog::Want::kForReader,
      AtHome([take](History& history, const ReplayCatalog::Listing& listing) {
        if (listing.error != ErrorCode::kNone) return history.OnFailed(listing.error, take);
        (history.*take)(listing.topics.empty() ? Ref<const ReplayTopic>() : listing.topics.front());
      }));
}

void History::OnFailed(ErrorCode error, TakeLog take) {
  if (error != ErrorCode::kOwnerAway) return End(error);
  const bool is_reachable = broker_.node().replay->Reaches(request_.topic);
  unreachable_failures_ = is_reachable ? 0 : unreachable_failures_ + 1;
  if (!failing_since_) {
    failing_since_ = broker_.now();
    return LookUp(take);
  }
  if (!AwaitsLog()) return End(error);
  broker_.AtNextTick(AtHome([take](History& history) { history.LookUp(take); }));
}

bool History::AwaitsLog() const {
  // The broker's own readers retry by themselves. A shard is unreachable while it pauses for a
  // move, so it gets one lookup, which waits for its leader.
  return request_.guard != nullptr && broker_.now() - *failing_since_ < kArrivalPatience &&
         unreachable_failures_ < 2;
}

void History::ContinueIn(const Ref<const ReplayTopic>& topic) {
  if (!topic || topic->epoch() != topic_->epoch()) return End(ErrorCode::kOwnerAway);
  topic_ = topic;
  reading_ = false;
  ReadOn();
}

void History::BeginIn(const Ref<const ReplayTopic>& topic) {
  if (!topic) {
    ended_ = true;
    return reader_.OnNoLog();
  }
  if (request_.count_values) {
    reader_.OnCount(topic->values());
    return End(ErrorCode::kNone);
  }
  topic_ = topic;
  // Read the floor before the head. See ReplayTopic.
  const Offset floor = topic_->floor();
  const Offset head = topic_->head();
  head_ = head;
  end_ = request_.to == 0 ? head : std::min(request_.to, head);
  if (const std::optional<Position>& before = request_.before) {
    const bool is_own = before->epoch == 0 || before->epoch == topic_->epoch();
    // A restored log has the messages of its earlier epochs.
    const std::optional<Offset> limit = is_own ? head : topic_->EndOf(before->epoch);
    if (!limit) return End(ErrorCode::kBadPosition);
    if (reads_values()) return End(ErrorCode::kBadStart);
    end_ = std::min({end_, before->offset, *limit});
  }
  // Entries that change during the read move to the end of the log.
  if (reads_values()) end_ = std::numeric_limits<Offset>::max();
  messages_left_ = request_.messages_max;
  bytes_left_ = request_.bytes_max;
  const ReplayStart& start = request_.start;
  switch (start.at) {
    case ReplayStart::At::kNow:
      return BeginAt(head);
    case ReplayStart::At::kEarliest:
      return BeginAt(floor);
    case ReplayStart::At::kState:
      return BeginAt(0);
    case ReplayStart::At::kLastN: {
      const Offset wanted = head - std::min(head, start.value);
      return BeginAfterGap({.next = wanted}, std::max(floor, wanted));
    }
    case ReplayStart::At::kLastMatching:
      return BeginAtLastMatching();
    case ReplayStart::At::kOffset:
      if (start.value > head) return End(ErrorCode::kBadPosition);
      return BeginAt(start.value);
    case ReplayStart::At::kTime: {
      const Landmark time = {Landmark::Kind::kTime, start.value};
      if (floor == head) return BeginAtTime(time, head);
      const auto begin = [time](History& history, ErrorCode error, Offset offset) {
        if (error != ErrorCode::kNone) return history.OnFailed(error, &History::BeginIn);
        history.BeginAtTime(time, offset);
      };
      return topic_->log().Locate(topic_, time, AtHome(begin));
    }
    case ReplayStart::At::kResume:
      return End(ErrorCode::kBadStart);
  }
}

void History::BeginAtLastMatching() {
  const uint64_t count = request_.start.value;
  if (selected_.empty() || count == 0) {
    return BeginAt(std::max(topic_->floor(), end_ - std::min(end_, count)));
  }
  FindLast({.topic = topic_,
            .before = end_,
            .count = count,
            .keys = selected_,
            .skip_damaged = request_.start.skip_damaged,
            .asker = self_,
            .on_progress = AtHome([](History& history) { history.reader_.OnRecords({}); })},
           AtHome([](History& history, ErrorCode error, Offset offset) {
             error == ErrorCode::kNone ? history.BeginAt(offset)
                                       : history.OnFailed(error, &History::BeginIn);
           }));
}

void History::BeginAtTime(const Landmark& time, Offset from) {
  ReplayBeginning beginning{.next = from};
  AddRemoved(*topic_, time, beginning);
  BeginAfterGap(std::move(beginning), from);
}

void History::BeginAfterGap(ReplayBeginning beginning, Offset from) {
  const Offset through = std::min(from, end_);
  if (beginning.next < through) {
    beginning.gap = Gap::OfRetention(topic_->name(), topic_->epoch(), beginning.next, through);
  }
  if (beginning.gap) TellLost(through, *std::move(beginning.gap));
  BeginAt(from);
}

void History::BeginAt(Offset from) {
  next_ = told_ = from;
  reading_ = false;
  ReadOn();
}

void History::ReadOn() {
  if (ended_ || reading_ || !reader_.writable()) return;
  if (next_ >= end_ || messages_left_ == 0 || bytes_left_ == 0) return Finish();
  reading_ = true;
  ReadGate& gate = broker_.read_gate();
  if (!gate.is_open()) {
    return gate.Wait([self = std::weak_ptr<History*>(self_)] {
      const auto history = self.lock();
      if (history == nullptr) return;
      (*history)->reading_ = false;
      (*history)->ReadOn();
    });
  }
  const bool selects = reads_values() || !request_.keys.empty();
  const Offset to = !selects && end_ - next_ > messages_left_ ? next_ + messages_left_ : end_;
  const bool is_far = topic_->log().far();
  const uint64_t read_bytes = is_far ? kFarReadBytes : kHistoryReadBytes;
  ReadRequest request{.topic = topic_,
                      .from = next_,
                      .to = to,
                      .bytes_max = selects ? read_bytes : std::min(read_bytes, bytes_left_),
                      .skip_damaged = request_.start.skip_damaged,
                      .values = reads_values(),
                      .keys = reads_values() ? request_.keys : std::vector<std::string>()};
  auto done = AtHome([](History& history, const ReadAnswer& answer) { history.OnRead(answer); });
  if (!is_far || request.values || request.bytes_max < read_bytes) {
    return gate.Read(std::move(request), std::move(done));
  }
  if (far_reader_ == nullptr) far_reader_ = std::make_unique<FarReader>(gate);
  far_reader_->Read(request, std::move(done));
}

void History::OnRead(const ReadAnswer& answer) {
  if (answer.error != ErrorCode::kNone) return OnFailed(answer.error, &History::ContinueIn);
  reading_ = false;
  failing_since_.reset();
  unreachable_failures_ = 0;
  if (reads_values()) {
    next_ = answer.through;
    if (answer.chunk) TakeValues(*answer.chunk, answer.offsets);
    return ReadOn();
  }
  const bool is_overtaken = answer.floor > next_;
  if (is_overtaken && !StartsAtAnyFloor()) {
    TellDamage();
    const Offset through = std::min(answer.floor, end_);
    TellLost(through, Gap::OfRetention(topic_->name(), topic_->epoch(), next_, through));
    next_ = answer.floor;
  }
  if (answer.damaged_to > next_) {
    next_ = std::max(next_, answer.floor);
    if (!damaged_from_) damaged_from_ = next_;
    next_ = answer.damaged_to;
    // The damage may continue beyond this read.
    if (!answer.chunk) return ReadOn();
  }
  TellDamage();
  if (!answer.chunk) {
    // Either retention has removed the requested range and reading continues at the floor, or the
    // topic was deleted.
    if (!is_overtaken) return Finish();
    next_ = answer.floor;
    return ReadOn();
  }
  Take(answer.chunk);
  ReadOn();
}

bool History::StartsAtAnyFloor() const {
  const ReplayStart::At at = request_.start.at;
  return (at == ReplayStart::At::kEarliest || at == ReplayStart::At::kLastMatching) &&
         request_.keys.empty() && messages_left_ == request_.messages_max;
}

void History::Take(const Ref<const RecordBatch>& chunk) {
  told_ = next_ = chunk->end();
  if (!request_.keys.empty()) return Select(*chunk, {});
  reader_.OnChunk(chunk);
  Count(chunk->count(), chunk->bytes().size());
}

void History::TakeValues(const RecordBatch& chunk, std::span<const Offset> offsets) {
  if (chunk.count() > messages_left_ || !reader_.OnValues(chunk, offsets)) {
    return Select(chunk, offsets);
  }
  Count(chunk.count(), chunk.bytes().size());
}

void History::Select(const RecordBatch& chunk, std::span<const Offset> offsets) {
  std::vector<Parcel> records;
  uint64_t bytes = 0;
  ForEachSelected(
      chunk, offsets, &broker_.node().memory,
      [&](const wire::MessageView& message) {
        return records.size() < messages_left_ &&
               (selected_.empty() || selected_.contains(message.key));
      },
      [&](Ref<const Record> record) {
        bytes += record->bytes().size();
        records.emplace_back(std::move(record));
      });
  if (!records.empty() || ++chunks_without_match_ % kChunksPerProgress == 0)
    reader_.OnRecords(records);
  if (!records.empty()) chunks_without_match_ = 0;
  Count(records.size(), bytes);
}

void History::Count(uint64_t messages, uint64_t bytes) {
  messages_left_ -= std::min(messages_left_, messages);
  bytes_left_ -= std::min(bytes_left_, bytes);
}

void History::Finish() {
  TellDamage();
  Offset through = std::min(next_, end_);
  // After all entries, the reader's position is the head as of the start of the request.
  if (reads_values()) through = messages_left_ == 0 || bytes_left_ == 0 ? told_ : head_;
  if (through > told_) reader_.OnRemoved(*topic_, through, std::nullopt);
  End(ErrorCode::kNone);
}

void History::TellDamage() {
  if (!damaged_from_) return;
  TellLost(next_, Gap::OfDamage(topic_->name(), topic_->epoch(), *damaged_from_, next_));
  damaged_from_.reset();
}

void History::TellLost(Offset through, Gap gap) {
  if (!request_.keys.empty()) gap.ForgetCounts();
  reader_.OnRemoved(*topic_, through, std::move(gap));
  told_ = through;
}

void History::End(ErrorCode error) {
  if (std::exchange(ended_, true)) return;
  reader_.OnEnd(error);
}

}  // namespace belfry::core
