// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/memory_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/log/append_plan.h"
#include "broker/store/log/chunk.h"
#include "broker/store/log/landmark.h"
#include "common/check.h"
#include "common/random_id.h"

namespace belfry::store {
namespace {

using core::Commit;
using core::Offset;
using core::ReadAnswer;
using core::ReplayTopic;

// The first place below `size` that `reached` says yes to; from there on it says yes to all.
template <class Reached>
size_t FirstPlace(size_t size, Reached&& reached) {
  size_t low = 0;
  while (low < size) {
    const size_t middle = low + (size - low) / 2;
    if (reached(middle)) {
      size = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}

MemoryLog::Options WithDefaults(MemoryLog::Options options) {
  if (!options.random) options.random = RandomId;
  return options;
}

}  // namespace

class MemoryLog::ChangingValues final : public LatestValues {
 public:
  ChangingValues(const MemoryLog& log, Topic& topic)
      : LatestValues(topic.handle, topic.settings.keys, log.NowMicros(), log.options_.holders),
        clock_(log.clock_),
        topic_(topic) {
    if (topic_.values != nullptr) return;
    topic_.values = std::make_unique<ValueTable>(topic.handle->name(), log.options_.budget);
  }

 private:
  uint64_t count() const override { return topic_.values->count(); }
  std::optional<Value> Find(std::string_view key) override {
    const auto entry = topic_.values->Find(key);
    return entry ? std::optional(entry->value) : std::nullopt;
  }
  std::optional<std::string> MessageOf(std::string_view key, const Value& /*value*/) override {
    return topic_.values->Find(key)->message();
  }
  std::optional<std::string> MessageAt(Offset offset) override {
    if (const auto entry = topic_.values->At(offset)) return entry->message();
    const auto& pieces = topic_.pieces;
    const size_t piece = FirstPlace(
        pieces.size(), [&](size_t place) { return pieces[place].batch->end() > offset; });
    if (piece == pieces.size() || pieces[piece].batch->base() > offset) return std::nullopt;
    std::optional<std::string> message;
    Offset next = pieces[piece].batch->base();
    core::ForEachFramedRecord(pieces[piece].batch->bytes(), [&](std::string_view record) {
      if (next++ != offset) return true;
      message = record;
      return false;
    });
    return message;
  }
  void Set(const Value& value, const Ref<core::Record>& message) override {
    topic_.values->Set(value, message->bytes(), message->key());
  }
  void Remove(Offset /*offset*/, const Ref<core::Record>& message) override {
    topic_.values->Remove(message->key());
  }
  int64_t NextLeaseNumber() override {
    return topic_.time_unix_us = std::max(topic_.time_unix_us + 1, clock_.WallUnixMicros());
  }

  const Clock& clock_;
  Topic& topic_;
};

MemoryLog::MemoryLog(core::CommitListener& listener, const Clock& clock, Options options)
    : listener_(listener),
      clock_(clock),
      options_(WithDefaults(std::move(options))),
      store_id_(core::MemoryStoreId(NewEpoch())),
      empty_(options_.empty_logs),
      producers_(ProducerCache::BytesWithin(options_.budget),
                 [this](uint64_t id) { return static_cast<bool>(topics_.FindId(id)); }) {
  BELFRY_CHECK(options_.dispatcher && options_.readers);
}

MemoryLog::~MemoryLog() = default;

core::Epoch MemoryLog::NewEpoch() {
  if (core::Mutated(core::Mutant::kEpochReused)) return 1;
  uint64_t id;
  do {
    id = options_.random();
  } while (id == 0);
  return id;
}

void MemoryLog::Append(core::Append append) {
  const Ref<Topic> topic = topics_.FindId(append.topic->id());
  if (!topic) return RefuseAtOnce(append, ErrorCode::kStoreBusy, listener_);
  const size_t bytes = append.bytes();
  ErrorCode error = ErrorCode::kNone;
  bool first = false;
  {
    MutexLock lock(mutex_);
    // One that is larger than the queue still finds its way through an empty one.
    const bool busy = waiting_bytes_ != 0 && waiting_bytes_ + bytes > options_.queue_bytes;
    if (topic->handle->dead()) {
      error = ErrorCode::kStoreBusy;
    } else if (busy) {
      error = ErrorCode::kStoreBusy;
      ++stats_.refused_busy;
    } else {
      Commit commit{.topic = append.topic};
      Store(*topic, std::move(append), &commit);
      WaitUntilDue(topic);
      first = Enqueue(std::move(commit), bytes);
    }
  }
  if (error != ErrorCode::kNone) return RefuseAtOnce(append, error, listener_);
  // It takes all that is pending then, in order.
  if (first) options_.dispatcher([this] { HandOn(); });
}

bool MemoryLog::Enqueue(core::Commit commit, size_t bytes) {
  pending_.push_back(std::move(commit));
  waiting_bytes_ += bytes;
  return pending_.size() == 1;
}

void MemoryLog::HandOn() {
  std::vector<Commit> commits;
  size_t bytes = 0;
  {
    MutexLock lock(mutex_);
    commits.swap(pending_);
    bytes = waiting_bytes_;
  }
  listener_.OnCommits(std::move(commits));
  MutexLock lock(mutex_);
  waiting_bytes_ -= bytes;
}

void MemoryLog::Store(Topic& topic, core::Append append, Commit* commit) {
  const ProducerWindow* window = nullptr;
  if (!append.producer_id.empty()) {
    window =
        &producers_.Use(append.topic->id(), append.producer_id, [] { return ProducerWindow(); });
  }
  if (topic.head == 0 && topic.settings.keys != 0) topic.time_unix_us = gone_time_us_;
  std::optional<ChangingValues> values;
  if (topic.settings.keys != 0) values.emplace(*this, topic);
  const bool lacks_memory = LacksMemoryFor(topic, append);
  AppendPlan plan =
      PlanAppend(std::move(append), window, topic.head, values ? &*values : nullptr, lacks_memory);
  commit->settled.push_back(std::move(plan.settled));
  stats_.duplicates += plan.duplicates;
  CountValues(topic);
  if (!plan.batch.sequences.empty()) producers_.Add(plan.batch);
  producers_.Shrink();
  if (plan.records.empty()) return;

  const auto batch = core::RecordBatch::Of(topic.handle, topic.head, plan.records, options_.budget);
  for (size_t i = 0; i < plan.records.size(); ++i) {
    plan.records[i]->Place({topic.handle->epoch(), topic.head + i});
  }
  commit->records.assign(std::make_move_iterator(plan.records.begin()),
                         std::make_move_iterator(plan.records.end()));

  ++sequence_;
  topic.time_unix_us = std::max(topic.time_unix_us, clock_.WallUnixMicros());
  topic.pieces.push_back({batch, sequence_, topic.time_unix_us, clock_.SinceBoot()});
  topic.bytes += batch->bytes().size();
  topic.head = batch->end();
  topic.handle->Commit(topic.head, sequence_);
  Enforce(topic, /*by_age=*/false);
  ++stats_.commits;
  ++stats_.groups;
  stats_.records += batch->count();
  stats_.bytes += batch->bytes().size();
}

void MemoryLog::Enforce(Topic& topic, bool by_age) {
  const core::TopicSettings& settings = topic.settings;
  Offset floor = topic.handle->floor();
  if (settings.retain_messages != 0 && floor + settings.retain_messages < topic.head) {
    floor = topic.head - settings.retain_messages;
  }
  // Whole pieces go, but never the last one for its size: there would be nothing to read at all.
  uint64_t bytes = topic.bytes;
  const Duration now = clock_.SinceBoot();
  for (size_t i = 0; i < topic.pieces.size(); ++i) {
    const Piece& piece = topic.pieces[i];
    const bool too_much =
        settings.retain_bytes != 0 && bytes > settings.retain_bytes && i + 1 != topic.pieces.size();
    const bool too_old =
        by_age && settings.retain_age.count() != 0 && now - piece.appended > settings.retain_age;
    if (!too_much && !too_old) break;
    floor = std::max(floor, piece.batch->end());
    bytes -= piece.batch->bytes().size();
  }
  RaiseFloor(topic, floor);
}

void MemoryLog::RaiseFloor(Topic& topic, Offset floor) {
  if (floor > topic.handle->floor()) {
    stats_.trimmed_records += floor - topic.handle->floor();
    const auto stored = [&](size_t place) {
      const Piece& piece = topic.pieces[place];
      return core::Removed::Stored{piece.commit, static_cast<uint64_t>(piece.time_unix_us)};
    };
    core::Removed removed = topic.handle->removed();
    // None: it was deleted meanwhile.
    if (topic.handle->floor() == 0 && !topic.pieces.empty()) removed.first = stored(0);
    for (size_t i = 0; i < topic.pieces.size() && topic.pieces[i].batch->base() < floor; ++i) {
      removed.last = stored(i);
    }
    // A reader that sees this sequence, or a later one, finds the messages gone.
    removed.since = ++sequence_;
    topic.handle->RaiseFloor(floor, removed);
  }
  while (!topic.pieces.empty() && topic.pieces.front().batch->end() <= topic.handle->floor()) {
    topic.bytes -= topic.pieces.front().batch->bytes().size();
    topic.pieces.pop_front();
  }
  topic.pieces.ShrinkIfSparse();
  topic.handle->SetBytes(topic.bytes);
  CountBytes(topic);
}

void MemoryLog::CountBytes(Topic& topic) {
  // With its handle, its name, and a producer's window.
  constexpr size_t kTopicBytes = 512;
  uint64_t bytes = topic.bytes + topic.pieces.size() * (sizeof(Piece) + sizeof(core::RecordBatch));
  if (topic.values != nullptr && topic.values->count() != 0) bytes += topic.values->memory_bytes();
  if (bytes != 0) bytes += kTopicBytes;
  if (topic.handle->dead()) bytes = 0;
  filled_topics_ +=
      static_cast<uint64_t>(bytes != 0) - static_cast<uint64_t>(topic.held_bytes != 0);
  stats_.held_bytes += bytes - std::exchange(topic.held_bytes, bytes);
}

bool MemoryLog::LacksMemoryFor(const Topic& topic, const core::Append& append) const {
  const core::MemoryBudget* const budget = options_.budget;
  if (budget == nullptr || budget->level() < core::MemoryLevel::kEvict) return false;
  const core::TopicSettings& settings = topic.settings;
  const bool has_all_messages = settings.retain_messages != 0 &&
                                topic.head - topic.handle->floor() >= settings.retain_messages;
  if (has_all_messages && settings.keys == 0) {
    // Much smaller messages replace the large ones of a peak, and so free memory.
    const uint64_t half_average = topic.bytes / settings.retain_messages / 2;
    const auto is_small = [&](const auto& record) { return record->bytes().size() <= half_average; };
    if (std::ranges::all_of(append.records, is_small)) return false;
  }
  // Whole pieces go, so a topic at this limit stays somewhat below it.
  const bool has_all_bytes = settings.retain_bytes != 0 && topic.handle->floor() != 0 &&
                             topic.bytes >= settings.retain_bytes / 2;
  return budget->RefusesGrowth(
      stats_.held_bytes, {.is_large = topic.held_bytes * filled_topics_ >= stats_.held_bytes,
                          .is_steady = settings.keys == 0 && (has_all_messages || has_all_bytes)});
}

int64_t MemoryLog::NowMicros() const {
  return std::chrono::duration_cast<std::chrono::microseconds>(clock_.SinceBoot()).count();
}

void MemoryLog::CountValues(const Topic& topic) {
  const uint64_t count = topic.values == nullptr ? 0 : topic.values->count();
  stats_.values += count - topic.handle->values();
  topic.handle->SetValues(count);
  topic.handle->SetValueBytes(topic.values == nullptr ? 0 : topic.values->message_bytes());
}

void MemoryLog::WaitUntilDue(const Ref<Topic>& topic) {
  empty_.AddIfEmpty(topic);
  if (topic->values != nullptr && topic->values->due_us() < LatestValues::kHeld) {
    due_.Wait(topic, Duration(std::chrono::microseconds(topic->values->due_us())).count());
  }
  const Duration retain_age = topic->settings.retain_age;
  if (retain_age.count() == 0 || topic->pieces.empty()) return;
  const Duration too_old = topic->pieces.front().appended + retain_age + Duration(1);
  due_.Wait(topic, too_old.count());
}

std::optional<core::Append> MemoryLog::RemovalsFrom(const Topic& topic) {
  if (topic.values == nullptr || topic.values->due_us() > NowMicros()) return std::nullopt;
  core::Append removals{.topic = topic.handle};
  for (const ValueTable::Entry& entry : topic.values->Expired(NowMicros(), topic.values->count())) {
    removals.records.push_back(
        RemovalOf(*topic.handle, entry.key, entry.value.offset,
                  {.time_unix_us = clock_.WallUnixMicros(), .budget = options_.budget}));
  }
  removals.sequences = {{.first = 1, .count = static_cast<uint32_t>(removals.records.size())}};
  return removals;
}

void MemoryLog::Trim(Done done) {
  const int64_t now = clock_.SinceBoot().count();
  bool first = false;
  while (true) {
    // For one at a time: publishers wait meanwhile.
    MutexLock lock(mutex_);
    const Ref<Topic> topic = due_.Take(now);
    if (!topic) break;
    ++stats_.retention_looks;
    if (std::optional<core::Append> removals = RemovalsFrom(*topic)) {
      const size_t bytes = removals->bytes();
      core::Commit commit{.topic = topic->handle};
      Store(*topic, *std::move(removals), &commit);
      first = Enqueue(std::move(commit), bytes) || first;
    }
    Enforce(*topic, /*by_age=*/true);
    WaitUntilDue(topic);
  }
  if (first) options_.dispatcher([this] { HandOn(); });
  ForgetEmptyLogs();
  if (done) options_.dispatcher(std::move(done));
}

void MemoryLog::ForgetEmptyLogs() {
  std::vector<Ref<Topic>> idle;
  bool has_new_idle = false;
  {
    MutexLock lock(mutex_);
    if (*awaits_delivery_) return;
    idle = empty_.Step(clock_.SinceBoot());
    *awaits_delivery_ = has_new_idle = empty_.TakeNewIdle();
  }
  if (has_new_idle) {
    options_.dispatcher([this] {
      listener_.AwaitDelivery([awaits = awaits_delivery_] { *awaits = false; });
    });
  }
  for (const Ref<Topic>& topic : idle) {
    const ReplayTopic& log = *topic->handle;
    MutexLock lock(mutex_);
    const auto summarize = [&] {
      if (topic->head != 0) forgotten_.Add(log.name(), {log.removed().last, log.removed().since});
    };
    if (!log.empty() || !topics_.RemoveIdle(*topic, summarize)) {
      log.SetIdle(false);
      empty_.AddIfEmpty(topic);
      continue;
    }
    log.Forget();
    CountBytes(*topic);
    due_.Remove(topic);
    gone_time_us_ = std::max(gone_time_us_, topic->time_unix_us);
  }
}

void MemoryLog::Read(core::ReadRequest request, std::function<void(ReadAnswer)> done) {
  options_.readers([this, request = std::move(request), done = std::move(done)] {
    AnswerRead(ReadNow(request), done, options_.budget);
  });
}

ReadAnswer MemoryLog::ReadNow(const core::ReadRequest& request) {
  const Ref<Topic> topic = topics_.FindId(request.topic->id());
  if (!topic && request.values) return {.error = ErrorCode::kNoKeys};
  if (!topic) return {.floor = request.topic->floor(), .head = request.topic->head()};
  ChunkBuilder chunk(request.topic, request.bytes_max, options_.budget);
  ReadAnswer answer;
  MutexLock lock(mutex_);
  ++stats_.reads;
  if (request.values) {
    if (topic->settings.keys == 0) return {.error = ErrorCode::kNoKeys};
    ValueChunk values(request, NowMicros());
    if (topic->values != nullptr) topic->values->Read(values);
    answer = values.Finish(options_.budget);
    answer.head = topic->head;
    return answer;
  }
  answer.floor = topic->handle->floor();
  answer.head = topic->head;
  const Offset from = std::max(request.from, topic->handle->floor());
  const Offset to = std::min(request.to, topic->head);
  if (from >= to) return answer;
  const RingQueue<Piece, 1>& pieces = topic->pieces;
  size_t piece =
      FirstPlace(pieces.size(), [&](size_t place) { return pieces[place].batch->end() > from; });
  const core::RecordBatch& first = *pieces[piece].batch;
  const bool alone = piece + 1 == pieces.size() || first.end() >= to ||
                     first.bytes().size() * 2 >= request.bytes_max;
  if (from == first.base() && first.end() <= to && alone &&
      first.bytes().size() <= request.bytes_max) {
    answer.chunk = pieces[piece].batch;  // As it is: nothing to copy.
  } else {
    for (; piece < pieces.size(); ++piece) {
      const core::RecordBatch& batch = *pieces[piece].batch;
      if (!chunk.Add(batch.base(), batch.count(), batch.bytes(), from, to)) break;
    }
    answer.chunk = chunk.Finish();
  }
  stats_.read_bytes += answer.chunk->bytes().size();
  return answer;
}

void MemoryLog::Locate(Ref<const ReplayTopic> topic, core::Landmark landmark,
                       std::function<void(ErrorCode, Offset)> done) {
  options_.readers([this, topic = std::move(topic), landmark, done = std::move(done)] {
    done(ErrorCode::kNone, LocateNow(*topic, landmark));
  });
}

Offset MemoryLog::LocateNow(const ReplayTopic& handle, const core::Landmark& landmark) {
  const Ref<Topic> topic = topics_.FindId(handle.id());
  if (!topic) return handle.head();
  MutexLock lock(mutex_);
  const bool by_time = landmark.kind == core::Landmark::Kind::kTime;
  const RingQueue<Piece, 1>& pieces = topic->pieces;
  const size_t piece = FirstPlace(pieces.size(), [&](size_t place) {
    return by_time ? static_cast<uint64_t>(pieces[place].time_unix_us) >= landmark.value
                   : pieces[place].commit > landmark.value;
  });
  for (size_t i = piece; by_time && i < std::min(piece + kTimeBatches, pieces.size()); ++i) {
    const core::RecordBatch& batch = *pieces[i].batch;
    const auto offset = FirstPublishedAt(batch.bytes(), batch.base(), topic->handle->floor(), landmark.value);
    if (offset) return *offset;
  }
  if (piece == pieces.size()) return topic->head;
  return std::max(topic->handle->floor(), pieces[piece].batch->base());
}

core::StorePosition MemoryLog::committed() const {
  MutexLock lock(mutex_);
  return {store_id_, sequence_};
}

Ref<const ReplayTopic> MemoryLog::Create(std::string_view name,
                                         const core::TopicSettings& settings) {
  if (const Ref<Topic> topic = topics_.Open(name)) return topic->handle;
  const auto [topic, made] = topics_.FindOrAdd(name, settings, [&] {
    auto handle = Ref<const ReplayTopic>::Adopt(
        new ReplayTopic(*this, std::string(name), NewEpoch(), ++last_topic_id_));
    return Ref<Topic>::Adopt(new Topic(std::move(handle), settings));
  });
  if (made) {
    // The log may never get a message, so the next Trim checks whether it is empty.
    MutexLock lock(mutex_);
    due_.Wait(topic, clock_.SinceBoot().count());
  }
  return topic->handle;
}

Ref<const ReplayTopic> MemoryLog::Find(std::string_view name) const {
  const Ref<Topic> topic = topics_.Find(name);
  return topic ? topic->handle : Ref<const ReplayTopic>();
}

std::optional<core::TopicSettings> MemoryLog::SettingsOf(std::string_view name) const {
  const Ref<Topic> topic = topics_.Find(name);
  return topic ? topics_.SettingsOf(topic->handle->id()) : std::nullopt;
}

bool MemoryLog::HasOlderThan(const ReplayTopic& log, Duration age) const {
  const Ref<Topic> topic = topics_.FindId(log.id());
  MutexLock lock(mutex_);
  return topic && !topic->pieces.empty() &&
         clock_.SinceBoot() - topic->pieces.front().appended > age;
}

bool MemoryLog::Configure(std::string_view name, const core::TopicSettings& settings, Done done) {
  const Ref<Topic> topic = topics_.Configure(name, settings);
  if (!topic) return false;
  {
    MutexLock lock(mutex_);
    topic->settings = settings;
    if (settings.keys == 0) topic->values.reset();
    CountValues(*topic);
    Enforce(*topic, /*by_age=*/true);
    WaitUntilDue(topic);
  }
  if (done) options_.dispatcher(std::move(done));
  return true;
}

bool MemoryLog::Delete(std::string_view name, Done done) {
  const Ref<Topic> topic = topics_.Remove(name);
  if (!topic) return false;
  const bool is_news = topic->handle->head() != 0 && !topic->handle->dead();
  {
    MutexLock lock(mutex_);
    topic->handle->Die();
    due_.Remove(topic);
    gone_time_us_ = std::max(gone_time_us_, topic->time_unix_us);
    topic->pieces = {};
    topic->values.reset();
    CountValues(*topic);
    CountBytes(*topic);
    topic->handle->SetBytes(0);
  }
  if (is_news) options_.dispatcher([this, topic] { listener_.OnDeleted(topic->handle->name()); });
  if (done) options_.dispatcher(std::move(done));
  return true;
}

void MemoryLog::ForEach(const Visit& visit) const {
  for (const auto& [topic, settings] : topics_.All()) visit(topic->handle, settings);
}

void MemoryLog::ForEachMatch(FilterView filter, const Visit& visit) const {
  for (const auto& [topic, settings] : topics_.Matching(filter)) visit(topic->handle, settings);
}

TopicStore::Listed MemoryLog::List(FilterView filter, std::optional<uint64_t> /*after*/,
                                   const SettingsFor& /*settings*/) const {
  Listed listed;
  for (const auto& entry : topics_.Matching(filter)) listed.logs.push_back(entry.topic->handle);
  // Afterwards: a log is in the summary before it leaves the table.
  const ForgottenLogs::Cell cell = forgotten_.LastOf(filter);
  if (cell.last.commit != 0) listed.summary = {store_id_, cell.last, cell.since};
  return listed;
}

TopicStore::Listed MemoryLog::ListPage(FilterView filter, const core::ReplayCatalog::Page& page,
                                       const SettingsFor& /*settings*/) const {
  Listed listed;
  for (const auto& entry : topics_.Matching(filter, page, &listed.page_through)) {
    listed.logs.push_back(entry.topic->handle);
  }
  return listed;
}

uint64_t MemoryLog::NextSequence() {
  MutexLock lock(mutex_);
  return ++sequence_;
}

void MemoryLog::Abandon(std::string_view name) {
  if (const Ref<Topic> topic = topics_.Find(name)) {
    MutexLock lock(mutex_);
    // From now on nothing is appended.
    topic->handle->Die();
    const core::Removed::Stored last = {topic->handle->last_commit(),
                                        static_cast<uint64_t>(topic->time_unix_us)};
    const uint64_t since = topic->handle->empty() ? topic->handle->removed().since : ++sequence_;
    if (topic->head != 0) forgotten_.Add(name, {last, since});
  }
  Delete(name, {});
}

StoreStats MemoryLog::stats() const {
  const size_t topics = topics_.size();
  MutexLock lock(mutex_);
  StoreStats stats = stats_;
  stats.queued = pending_.size();
  stats.queued_bytes = waiting_bytes_;
  stats.under_way_bytes = waiting_bytes_;
  stats.topics = topics;
  return stats;
}

}  // namespace belfry::store
