// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/replay_lane.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/core/replay/replay_lanes.h"
#include "common/check.h"

namespace belfry::core {
namespace {

// Hints are queued up to here; a queue that is longer falls back to the log. Enough for a burst of
// one turn, and hints are shared with all who get them.
constexpr size_t kHintBytesMax = 1 << 20;
// The log is read when less than this waits to be sent.
constexpr size_t kReadBelowBytes = 256 << 10;
constexpr size_t kLittleBytes = 1 << 10;
// Hints kept aside while a read is under way.
constexpr size_t kAsideBytesMax = 1 << 20;
// The most messages with other keys that a client reads again when it resumes.
constexpr uint64_t kPassedMax = 1000;
// Of the keys in one read of values. Each read repeats them, perhaps to another node.
constexpr size_t kLookedUpBytesMax = 256 << 10;
// A client that keeps adding keys gets its snapshot from a read of all values.
constexpr uint8_t kStaleReadsMax = 3;

}  // namespace

ReplayLane::ReplayLane(ReplayLanes& lanes, Owner& owner, uint32_t id, OverflowPolicy policy,
                       uint32_t subscription_id, FilterView filter, ReplayStart start)
    : KeyedLane(id, policy),
      lanes_(lanes),
      owner_(owner),
      key_(lanes.Add(*this, filter)),
      subscription_id_(subscription_id),
      filter_(filter),
      start_(std::move(start)) {
  for (ReplayStart::TopicNext& topic : start_.topics) {
    resume_at_.insert_or_assign(std::move(topic.topic), ResumedTopic{topic.next, topic.values_end});
  }
  start_.topics = {};
  reviewed_ = std::move(start_.reported);
}

ReplayLane::~ReplayLane() {
  CountTaken(queued_);
  lanes_.Remove(key_, filter_);
}

void ReplayLane::Select(const KeySelection& keys) {
  if (keys.more.empty() && keys.fewer.empty()) return;
  Unpark();
  // The client needs this position: if it resumes later, the new keys begin here.
  for (const auto& [topic, cursor] : cursors_) {
    if (cursor.attached) PushPassed(cursor);
  }
  if (!keys.more.empty() && reading_ && Find(reading_->name()) != nullptr) {
    read_is_stale_ |= Find(reading_->name())->reads_values() && stale_reads_ < kStaleReadsMax;
  }
  SelectKeys(keys.more, keys.fewer);
}

std::vector<std::string> ReplayLane::KeysToLookUp() const {
  if (!selected() || stale_reads_ >= kStaleReadsMax) return {};
  std::vector<std::string> keys;
  size_t bytes = 0;
  for (const auto& key : *selected()) {
    bytes += keys.emplace_back(key).size() + sizeof(uint32_t);
    if (bytes > kLookedUpBytesMax) return {};
  }
  return keys;
}

void ReplayLane::SkipDamaged() {
  start_.skip_damaged = true;
  read_is_stale_ = static_cast<bool>(reading_);
  for (auto& [topic, cursor] : cursors_) {
    if (std::exchange(cursor.damaged, false)) AwaitLog(cursor);
  }
  Pump();
}

void ReplayLane::Deliver(const Delivery& delivery, Instant now) {
  if (delivery.has_position()) {
    if (const auto own = OwnRecords(delivery)) {
      size_t next = 0;
      for (const size_t place : *own) {
        SkipHints(delivery.records.subspan(next, place - next), now);
        OnHint(delivery.records[place].Take(), now);
        next = place + 1;
      }
      SkipHints(delivery.records.subspan(next), now);
    } else {
      for (RefLoan<const Record>& record : delivery.records) OnHint(record.Take(), now);
    }
    return set_idle(indexed() ? OnlySkips() : selected() && filter_.kind == FilterKind::kLiteral);
  }
  set_idle(false);
  Lane& live = owner_.LiveLaneFor(*this);
  if (live.FirstMatch(delivery.number)) live.Deliver(delivery, now);
}

void ReplayLane::OnLoss(std::string_view topic, uint64_t count, uint64_t fanout_number) {
  if (lanes_.catalog().OnlyReplay({FilterKind::kLiteral, topic})) return OnHintsMissed();
  Lane& live = owner_.LiveLaneFor(*this);
  if (live.FirstMatch(fanout_number)) live.OnLoss(topic, count, fanout_number);
}

// ---- parking

bool ReplayLane::OnlySkips() const {
  const bool expects_answer =
      asking_ || reading_ || !heard_.empty() || locating_ + looking_up_ != 0;
  if (!resolved_ || refused_ != ErrorCode::kNone || expects_answer || catching_up_ || waiting_)
    return false;
  if (!queue_.empty() || passed_ == 0 || cursors_.size() != 1) return false;
  const Cursor& cursor = cursors_.begin()->second;
  return cursor.attached && cursor.next == cursor.head_seen && !cursor.waiting && !cursor.damaged &&
         cursor.values_complete_at == 0 && owner_.read_ahead() == ReadAhead::kFully;
}

std::optional<KeyedLane::Wait> ReplayLane::WaitsFor() const {
  if (!OnlySkips()) return std::nullopt;
  const Cursor& cursor = cursors_.begin()->second;
  return Wait{.next = {cursor.topic->epoch(), cursor.next},
              .until = cursor.next + (kPassedMax - passed_) - 1};
}

void ReplayLane::OnUnparked(Offset next) {
  Cursor& cursor = cursors_.begin()->second;
  passed_ += next - cursor.next;
  cursor.next = cursor.head_seen = next;
}

// ---- hints

ReplayLane::Cursor* ReplayLane::Find(std::string_view topic) {
  const auto found = cursors_.find(topic);
  return found == cursors_.end() ? nullptr : &found->second;
}

ReplayLane::Cursor* ReplayLane::OnHint(Ref<const Record> record, Instant now) {
  if (refused_ != ErrorCode::kNone) return nullptr;
  const Position& at = record->position();
  Cursor* cursor = Find(record->topic());
  const auto has_ended = [&](const ReplayTopic& log) {
    return log.dead() && at.offset >= log.head() && !Mutated(Mutant::kDeadHandleKept);
  };
  if (cursor == nullptr || cursor->topic->epoch() != at.epoch || has_ended(*cursor->topic)) {
    cursor = Meet(record->topic(), at);
    if (cursor == nullptr) return nullptr;
    if (Mutated(Mutant::kNowFromTheHint) && cursor->locating) {
      cursor->locating = false;
      cursor->next = at.offset;
    }
  }
  cursor->head_seen = std::max(cursor->head_seen, at.offset + 1);
  cursor->listing = listings_;
  if (cursor->locating || cursor->damaged) return nullptr;
  const bool follows = at.offset == cursor->next || Mutated(Mutant::kHintUnchecked) ||
                       (Mutated(Mutant::kOldHintDelivered) && at.offset < cursor->next);
  const bool may_queue = follows && !cursor->waiting && cursor->topic.get() != reading_.get() &&
                         queued_.bytes < kHintBytesMax && owner_.read_ahead() == ReadAhead::kFully;
  if (may_queue) {
    lanes_.pace().NoteLive(now);
    QueueRecord(*cursor, std::move(record));
    return cursor;
  }
  if (cursor->topic.get() == reading_.get()) KeepAside(*cursor, record);
  if (Mutated(Mutant::kHintForgotten)) cursor->head_seen = cursor->next;
  if (Mutated(Mutant::kSlowReplayReaderLoses) && queued_.bytes >= kHintBytesMax) {
    cursor->next = at.offset + 1;
  }
  AwaitLog(*cursor);
  Pump();
  return nullptr;
}

void ReplayLane::SkipHints(std::span<RefLoan<const Record>> records, Instant now) {
  for (size_t left = records.size(); RefLoan<const Record> & record : records) {
    Cursor* const cursor = OnHint(record.Take(), now);
    if (--left == 0 || cursor == nullptr || cursor->topic->dead()) continue;
    if (cursor->values_complete_at != 0) continue;
    cursor->next += left;
    cursor->head_seen = std::max(cursor->head_seen, cursor->next);
    return Pass(*cursor, left);
  }
}

void ReplayLane::LearnHead(Cursor& cursor, Offset head) {
  cursor.head_seen = std::max(cursor.head_seen, head);
  AwaitLog(cursor);
}

void ReplayLane::KeepAside(const Cursor& cursor, const Ref<const Record>& record) {
  const Offset offset = record->position().offset;
  const bool follows = !aside_.empty() && aside_.back()->position().offset + 1 == offset;
  const bool unwanted =
      offset < cursor.next || aside_bytes_ + record->memory_bytes() > kAsideBytesMax;
  if (unwanted || !follows) DropAside();
  if (unwanted) return;
  aside_bytes_ += record->memory_bytes();
  aside_.push_back(record);
}

void ReplayLane::TakeKeptAside(Cursor& cursor) {
  for (const Ref<const Record>& record : aside_) {
    const Position& at = record->position();
    const bool follows = at.epoch == cursor.topic->epoch() && at.offset == cursor.next;
    if (follows || Mutated(Mutant::kAsideUnchecked)) QueueRecord(cursor, record);
  }
  DropAside();
}

void ReplayLane::DropAside() {
  aside_.clear();
  aside_bytes_ = 0;
}

// ---- the queue

void ReplayLane::CountQueued(Queued more) {
  for (Queued* queued : {&queued_, &owner_.queued_}) {
    *queued = {queued->messages + more.messages, queued->bytes + more.bytes};
  }
}

void ReplayLane::CountTaken(Queued fewer) {
  for (Queued* queued : {&queued_, &owner_.queued_}) {
    *queued = {queued->messages - fewer.messages, queued->bytes - fewer.bytes};
  }
}

void ReplayLane::PushItem(Item item) {
  // It is unknown how many of the lost messages had the selected keys.
  if (Gap* const gap = selected() ? std::get_if<Gap>(&item) : nullptr) gap->ForgetCounts();
  queue_.push_back(std::move(item));
  if (resolved_) NoteReady();
}

void ReplayLane::NoteReady() {
  if (!std::exchange(noted_, true)) owner_.OnReplayReady(*this);
}

void ReplayLane::QueueAttached(Cursor& cursor) {
  if (std::exchange(cursor.attached, true) || Mutated(Mutant::kAttachedForgotten)) return;
  const ReplayTopic& topic = *cursor.topic;
  PushItem(TopicAttached{.topic = topic.name(),
                         .next = {topic.epoch(), cursor.next},
                         .floor = topic.floor(),
                         .head = cursor.reads_values() ? cursor.values_end : topic.head(),
                         .verdict = cursor.verdict});
}

void ReplayLane::QueueRecord(Cursor& cursor, Ref<const Record> record) {
  QueueAttached(cursor);
  ++cursor.next;
  if (selected() && !selected()->contains(record->key())) {
    Pass(cursor, 1);
  } else {
    Push(std::move(record));
  }
  TellValuesSent(cursor);
}

void ReplayLane::Push(Ref<const Record> record) {
  passed_ = 0;
  CountQueued({1, record->memory_bytes()});
  PushItem(std::move(record));
}

void ReplayLane::QueueChunk(Cursor& cursor, Ref<const RecordBatch> chunk) {
  QueueAttached(cursor);
  cursor.next = chunk->end();
  cursor.listing = listings_;
  if (selected()) {
    QueueSelected(cursor, *chunk);
  } else {
    CountQueued({chunk->count(), chunk->memory_bytes()});
    PushItem(std::move(chunk));
  }
  TellValuesSent(cursor);
}

void ReplayLane::QueueSelected(Cursor& cursor, const RecordBatch& chunk) {
  Offset told = chunk.base();
  ForEachSelected(
      chunk, {}, lanes_.memory(),
      [&](const wire::MessageView& message) {
        return selected()->contains(message.key) && !Mutated(Mutant::kSelectedUnread);
      },
      [&](Ref<const Record> record) {
        told = record->position().offset + 1;
        Push(std::move(record));
      });
  Pass(cursor, chunk.end() - told);
}

void ReplayLane::BeginWithValues(Cursor& cursor) {
  cursor.without_values = std::exchange(cursor.next, 0);
  cursor.values_end = cursor.head_seen;
  cursor.values_complete_at = 0;
  cursor.head_at_rest = 0;
}

void ReplayLane::QueueValues(Cursor& cursor, const ReadAnswer& answer) {
  QueueAttached(cursor);
  if (answer.chunk) {
    ForEachSelected(
        *answer.chunk, answer.offsets, lanes_.memory(),
        [&](const wire::MessageView& message) {
          return !selected() || selected()->contains(message.key);
        },
        [&](Ref<const Record> record) { Push(std::move(record)); });
  }
  if (answer.error == ErrorCode::kNoKeys) {
    cursor.values_end = 0;
    if (Mutated(Mutant::kBackBeforeValues)) cursor.next = 0;
    // Not back before values that were sent.
    cursor.next = std::max(cursor.next, cursor.without_values);
  } else {
    cursor.next = std::min(answer.through, cursor.values_end);
  }
  if (cursor.reads_values()) return;
  cursor.head_seen = std::max(cursor.head_seen, answer.head);
  cursor.values_complete_at = Mutated(Mutant::kValuesSentEarly) ? cursor.next : cursor.head_seen;
  TellValuesSent(cursor);
}

void ReplayLane::TellValuesSent(Cursor& cursor) {
  if (cursor.values_complete_at == 0 || cursor.next < cursor.values_complete_at) return;
  cursor.values_complete_at = 0;
  PushPassed(cursor, /*values_sent=*/true);
}

void ReplayLane::Pass(const Cursor& cursor, uint64_t messages) {
  passed_ += messages;
  if (passed_ >= kPassedMax) PushPassed(cursor);
  if (passed_ != 0 && !std::exchange(position_is_planned_, true)) lanes_.PlanPosition(key_);
}

void ReplayLane::OnPositionDue() {
  position_is_planned_ = false;
  Unpark();
  if (passed_ == 0) return;
  for (const auto& [topic, cursor] : cursors_) {
    if (cursor.attached) PushPassed(cursor);
  }
}

void ReplayLane::PushPassed(const Cursor& cursor, bool values_sent) {
  passed_ = 0;
  const Position next = {cursor.topic->epoch(), cursor.next};
  TopicAttached* const last =
      queue_.empty() ? nullptr : std::get_if<TopicAttached>(&queue_[queue_.size() - 1]);
  if (last != nullptr && last->passed && last->topic == cursor.topic->name()) {
    last->next = next;
    last->values_sent = last->values_sent || values_sent;
  } else {
    PushItem(TopicAttached{
        .topic = cursor.topic->name(), .next = next, .passed = true, .values_sent = values_sent});
  }
}

ReplayLane::Item ReplayLane::TakeFront() {
  Item item = queue_.pop_front();
  if (const auto* record = std::get_if<Ref<const Record>>(&item)) {
    CountTaken({1, (*record)->memory_bytes()});
  } else if (const auto* chunk = std::get_if<Ref<const RecordBatch>>(&item)) {
    CountTaken({(*chunk)->count(), (*chunk)->memory_bytes()});
  }
  return item;
}

std::optional<ReplayLane::Item> ReplayLane::TakeNext(std::vector<Parcel>* records) {
  const auto next_record = [this] {
    return queue_.empty() ? nullptr : std::get_if<Ref<const Record>>(&queue_.front());
  };
  if (next_record() == nullptr) {
    Item item = TakeFront();
    auto* const attached = std::get_if<TopicAttached>(&item);
    if (attached == nullptr || attached->checkpoint == nullptr) return item;
    const Checkpoint& checkpoint = *attached->checkpoint;
    if (checkpoint.advances) {
      sent_as_of_ = checkpoint.as_of;
    } else if (checkpoint.below == 0) {
      attached->checkpoint =
          std::make_shared<Checkpoint>(Checkpoint{sent_as_of_, checkpoint.forgotten});
    }
    return item;
  }
  size_t bytes = 0;
  while (const Ref<const Record>* const record = next_record()) {
    bytes += (*record)->bytes().size() + kRecordHeadBytesMax;
    if (!records->empty() && bytes > kFrameRecordBytesMax) break;
    records->push_back(std::get<Ref<const Record>>(TakeFront()));
  }
  return std::nullopt;
}

// The cursors go back to the first message given up. What is left in the queue is news of topics,
// and messages of logs that are gone, which could not be read again.
void ReplayLane::ReturnToLog() {
  far_reader_.reset();
  absl::flat_hash_set<Cursor*> returned;
  bool withdrew = false;
  const auto give_up = [&](const Position& at, std::string_view topic) {
    Cursor* const cursor = Find(topic);
    // A cursor that is being placed was made after a checkpoint had dropped the message's own.
    if (cursor == nullptr || cursor->topic->epoch() != at.epoch || cursor->locating) return false;
    if (Mutated(Mutant::kReturnKeepsCursor)) return true;
    cursor->next = std::min(cursor->next, at.offset);
    cursor->head_at_rest = 0;
    // That would stand behind it, and is given up as well.
    cursor->reset_told = false;
    if (returned.insert(cursor).second) AwaitLog(*cursor);
    return true;
  };
  for (size_t left = queue_.size(); left > 0; --left) {
    const Item& item = queue_.front();
    bool given = false;
    if (const auto* record = std::get_if<Ref<const Record>>(&item)) {
      given = give_up((*record)->position(), (*record)->topic());
    } else if (const auto* chunk = std::get_if<Ref<const RecordBatch>>(&item)) {
      const ReplayTopic& topic = (*chunk)->topic();
      given = give_up({topic.epoch(), (*chunk)->base()}, topic.name());
    } else if (const auto* gap = std::get_if<Gap>(&item)) {
      // One behind messages that are read again is found again.
      given = !gap->topics.empty() && returned.contains(Find(gap->topics.front().topic));
    } else if (auto& checkpoint = std::get<TopicAttached>(queue_.front()).checkpoint) {
      // It must not pass the messages that were given up. The cursors that it dropped are gone.
      if (!returned.empty()) {
        given = checkpoint->forgotten.empty();
        checkpoint = std::make_shared<Checkpoint>(Checkpoint{.forgotten = checkpoint->forgotten});
        withdrew = true;
      }
    } else if (std::get<TopicAttached>(item).caught_up) {
      given = start_.wants_caught_up = !returned.empty();
    } else {
      // The position may be behind messages that were given up.
      const auto& attached = std::get<TopicAttached>(item);
      Cursor* const cursor = attached.values_sent ? Find(attached.topic) : nullptr;
      given = attached.passed && (!attached.values_sent || returned.contains(cursor));
      if (given && cursor != nullptr) cursor->values_complete_at = attached.next.offset;
    }
    if (given) {
      TakeFront();
    } else {
      queue_.push_back(queue_.pop_front());
    }
  }
  DropAside();
  if (withdrew) HurryCheckpoint();
  if (returned.empty()) return;
  if (waiting_ != nullptr) {
    waiting_->heads = HeadsAhead();
    BeginSweep();
  }
  if (catching_up_) catching_up_ = HeadsAhead();
  if (resolved_ && !incomplete_) BeginCatchingUp();
}

uint32_t ReplayLane::topics_with_values() const {
  return static_cast<uint32_t>(std::count_if(
      cursors_.begin(), cursors_.end(), [](const auto& one) { return one.second.reads_values(); }));
}

std::optional<uint64_t> ReplayLane::Behind(std::string_view topic) const {
  const auto found = cursors_.find(topic);
  if (found == cursors_.end()) return std::nullopt;
  if (parked()) return 0;
  // Of a log on another node, hints are newer than the handle.
  const Offset head = std::max(found->second.topic->head(), found->second.head_seen);
  // What is gone does not wait.
  if (found->second.topic->dead()) return 0;
  return head - std::min(head, std::max(found->second.next, found->second.topic->floor()));
}

// ---- reading

void ReplayLane::AwaitLog(Cursor& cursor) {
  const bool behind = cursor.next < cursor.head_seen && !cursor.locating && !cursor.damaged &&
                      cursor.topic.get() != reading_.get();
  if (!behind || std::exchange(cursor.waiting, true)) return;
  const bool is_swept = start_.sweeps && waiting_ != nullptr && !waiting_->heads.empty() &&
                        waiting_->heads.back().first->name() == cursor.topic->name() &&
                        cursor.next < waiting_->heads.back().second;
  is_swept ? behind_.push_front(cursor.topic) : behind_.push_back(cursor.topic);
}

void ReplayLane::Pump() {
  if (waiting_ != nullptr || catching_up_) TellProgress();
  const bool may_read = resolved_ && !reading_ && queued_.bytes < kReadBelowBytes &&
                        owner_.attended() && refused_ == ErrorCode::kNone && !resting_;
  const ReadAhead ahead = owner_.read_ahead();
  if (!may_read || ahead == ReadAhead::kNothing) return;
  if (ahead == ReadAhead::kLittle && queued_.bytes != 0) return;
  while (!behind_.empty()) {
    const Ref<const ReplayTopic> topic = behind_.front();
    Cursor* const cursor = Find(topic->name());
    // Its log was replaced meanwhile.
    const bool is_there = cursor != nullptr && cursor->topic.get() == topic.get();
    const bool is_behind = is_there && cursor->next < cursor->head_seen;
    if (is_behind && !lanes_.gate().is_open()) {
      resting_ = true;
      return lanes_.WaitAtGate(key_);
    }
    if (is_behind && owner_.gives_way() && Rest(*cursor)) return;
    behind_.pop_front();
    if (is_there) cursor->waiting = false;
    if (!is_behind) continue;
    reading_ = topic;
    DropAside();
    if (Mutated(Mutant::kReadSkipsOne) && cursor->next + 1 < cursor->head_seen) ++cursor->next;
    return Read(*cursor, ahead);
  }
  far_reader_.reset();
}

void ReplayLane::Read(const Cursor& cursor, ReadAhead ahead) {
  const Ref<const ReplayTopic>& topic = cursor.topic;
  const bool is_far = topic->log().far();
  ReadRequest request{
      .topic = topic,
      .from = cursor.next,
      .to = cursor.reads_values() ? cursor.values_end : std::numeric_limits<Offset>::max(),
      .bytes_max = ahead == ReadAhead::kLittle ? kLittleBytes
                                               : lanes_.ReadBytes(topic->log(), owner_.gives_way()),
      .skip_damaged = start_.skip_damaged,
      .values = cursor.reads_values(),
      .keys = cursor.reads_values() ? KeysToLookUp() : std::vector<std::string>()};
  auto done = lanes_.AtHome(
      key_, [topic, from = cursor.next, counted = is_far ? lanes_.CountFarRead() : nullptr](
                ReplayLane& lane, const ReadAnswer& answer) { lane.OnRead(topic, from, answer); });
  if (!is_far || request.values || ahead != ReadAhead::kFully) {
    return lanes_.gate().Read(std::move(request), std::move(done));
  }
  if (far_reader_ == nullptr) far_reader_ = std::make_unique<FarReader>(lanes_.gate());
  far_reader_->Read(request, std::move(done));
}

bool ReplayLane::Rest(Cursor& cursor) {
  const Instant now = lanes_.now();
  const Duration took = now - std::exchange(read_began_, now);
  if (std::exchange(rested_, false)) return false;
  const bool first = cursor.head_at_rest == 0;
  if (!first && (took.count() == 0 || !cursor.gains() || !lanes_.pace().live(now))) return false;
  cursor.next_at_rest = cursor.next;
  cursor.head_at_rest = cursor.head_seen;
  if (first) return false;
  lanes_.pace().Rest(key_, now + ReplayPace::RestAfter(took));
  return resting_ = true;
}

void ReplayLane::OnRead(const Ref<const ReplayTopic>& topic, Offset from,
                        const ReadAnswer& answer) {
  reading_ = {};
  const bool is_stale = std::exchange(read_is_stale_, false);
  stale_reads_ = is_stale ? stale_reads_ + 1 : 0;
  Cursor* const cursor = Find(topic->name());
  if (cursor == nullptr || cursor->topic.get() != topic.get() || refused_ != ErrorCode::kNone) {
    return Pump();
  }
  // Its node comes back, and then OnHintsMissed.
  if (answer.error == ErrorCode::kOwnerAway) return Pump();
  const bool no_values = answer.error == ErrorCode::kNoKeys;
  if (cursor->next != from || is_stale) {
    // It went back meanwhile, or wants more now.
  } else if (answer.error != ErrorCode::kNone && !no_values) {
    cursor->damaged = true;
    owner_.OnReplayTrouble(*this, answer.error);
  } else if (cursor->reads_values()) {
    QueueValues(*cursor, answer);
    if (!cursor->reads_values()) TakeKeptAside(*cursor);
  } else {
    if (answer.floor > cursor->next) {
      QueueAttached(*cursor);
      const Offset to = answer.floor - (Mutated(Mutant::kRetentionGapShort) ? 1 : 0);
      Gap gap = Gap::OfRetention(topic->name(), topic->epoch(), cursor->next, to);
      if (!Mutated(Mutant::kRetentionGapLost)) PushItem(std::move(gap));
      cursor->next = answer.floor;
      if (start_.values && !Mutated(Mutant::kNoValuesAfterGap)) {
        // The client hears where it goes on.
        cursor->attached = false;
        cursor->verdict = Verdict::kGapped;
        BeginWithValues(*cursor);
        AwaitLog(*cursor);
        return Pump();
      }
    }
    if (answer.damaged_to > cursor->next) {
      QueueAttached(*cursor);
      PushItem(Gap::OfDamage(topic->name(), topic->epoch(), cursor->next, answer.damaged_to));
      cursor->next = answer.damaged_to;
    }
    if (answer.chunk) {
      BELFRY_CHECK(answer.chunk->base() == cursor->next);
      QueueChunk(*cursor, answer.chunk);
    } else if (!topic->dead()) {
      // What was heard of is not there any more.
      cursor->head_seen = std::max(cursor->next, topic->head());
      cursor->values_complete_at = std::min(cursor->values_complete_at, cursor->head_seen);
      TellValuesSent(*cursor);
    }
    TakeKeptAside(*cursor);
    if (!answer.chunk && topic->dead()) {
      if (cursor->is_owed()) TellReset(*cursor);
      cursor->head_seen = cursor->next;
    }
  }
  AwaitLog(*cursor);
  Pump();
}

}  // namespace belfry::core
