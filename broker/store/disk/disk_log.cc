// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/disk_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <utility>

#include "broker/store/disk/disk_keeper.h"
#include "broker/store/disk/disk_reader.h"
#include "broker/store/disk/disk_values.h"
#include "broker/store/disk/disk_writer.h"
#include "broker/store/disk/forgotten_rows.h"
#include "broker/store/disk/moving_log.h"
#include "broker/store/disk/storage_times.h"
#include "broker/store/disk/store_opening.h"
#include "broker/store/entries/holder_watch.h"
#include "broker/store/log/chunk.h"
#include "broker/store/rocks/row_kinds.h"
#include "common/random_id.h"

namespace belfry::store {
namespace {

using core::Offset;
using core::ReadAnswer;
using core::ReplayTopic;

class RocksLog final : public DiskLog {
 public:
  RocksLog(DiskLogOptions options, core::CommitListener& listener, const Clock& clock,
           observability::Log& log)
      : options_(std::move(options)),
        listener_(listener),
        clock_(clock),
        log_(log),
        changed_(options_.holders) {
    if (!options_.random) options_.random = RandomId;
  }
  ~RocksLog() override;
  // Before anything else is called, one of them, once.
  Status Start();
  Status Start(Shared shared);

  void Append(core::Append append) override { writer_->Append(std::move(append)); }
  void Read(core::ReadRequest request, std::function<void(ReadAnswer)> done) override;
  void Locate(Ref<const ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, Offset)> done) override;
  core::StorePosition committed() const override { return {store_.id, writer_->committed()}; }

  Ref<const ReplayTopic> Create(std::string_view name,
                                const core::TopicSettings& settings) override;
  Ref<const ReplayTopic> Find(std::string_view name) const override;
  std::optional<core::TopicSettings> SettingsOf(std::string_view name) const override;
  bool Configure(std::string_view name, const core::TopicSettings& settings, Done done) override;
  bool Delete(std::string_view name, Done done) override;
  void ForEach(const Visit& visit) const override;
  void ForEachMatch(FilterView filter, const Visit& visit) const override;
  Listed List(FilterView filter, std::optional<uint64_t> after,
              const SettingsFor& settings) const override {
    return forgotten_->List(filter, after, settings);
  }
  Listed ListPage(FilterView filter, const core::ReplayCatalog::Page& page,
                  const SettingsFor& /*settings*/) const override {
    return forgotten_->ListPage(filter, page);
  }
  LossMarks loss_marks() const override { return forgotten_->loss_marks(); }
  void FollowPlacement(const Placement& placement) override {
    forgotten_->FollowPlacement(*writer_, placement, RandomId());
  }
  void EndEra() override { forgotten_->EndEra(*writer_, RandomId()); }
  void DeleteForgotten(std::string_view name, Done done) override { Erase(name, std::move(done)); }
  void Trim(Done done) override { keeper_->Trim(std::move(done)); }
  bool Seal(std::string_view name, Done done) override;
  void Reopen(std::string_view name) override;
  Status Export(std::string_view name, size_t bytes_max, MovingPlace& place,
                std::string& rows) override;
  bool has_forgotten() const override { return forgotten_->any(); }
  Status ExportForgotten(const ForgottenSearch& search, size_t bytes_max, std::string& after,
                         std::string& rows) override;
  void DropForgotten(std::vector<std::string> names, Done done) override;
  StatusOr<std::vector<MovingLog>> Import(std::string_view rows,
                                          const SettingsFor& settings) override;
  std::vector<MovingLog> Arriving() const override;
  void DropArriving(const std::function<bool(std::string_view topic)>& which) override;
  uint64_t Kept(std::string_view name) const override;
  Status Keep(std::string_view name, uint64_t number) override;
  void KeepSoon(std::string_view name, uint64_t number) override { KeepThen(name, number, {}); }
  bool HasOlderThan(const ReplayTopic& log, Duration age) const override;
  Status CopyTo(const std::string& path) override;
  StoreStats stats() const override;
  void ReportHeldValues() override {
    for (const DiskTopics::Entry& entry : topics_.All()) ReportHeldValues(*entry.topic);
  }
  const rocksdb::WriteBatch* Plan() override { return writer_->Plan(); }
  void Finish() override { writer_->Finish(); }
  void StepDown() override { writer_->StepDown(); }

 private:
  void TakeOutArriving(const std::function<bool(const DiskTopics::Entry&)>& arrives);
  void Begin();
  void KeepThen(std::string_view name, uint64_t number, Done done);
  void ReportHeldValues(const DiskTopic& topic);
  void WriteRow(Ref<DiskTopic> topic, bool sync, Done done);
  ReadAnswer ReadValuesNow(const core::ReadRequest& request);
  // On the writer's thread. False: the topic had none.
  bool DropValues(const Ref<DiskTopic>& topic, RowEraser& rows);
  void DropLog(const Ref<DiskTopic>& topic, RowEraser& rows);
  void ForgetIdle(std::vector<Ref<DiskTopic>> idle);
  // The topic's log, if it has one, and its row among the forgotten.
  void Erase(std::string_view name, Done done);
  MovingAround Moving() {
    return {*rocks_,     store_.id, life_,    topics_, arriving_, changed_,      *recent_,
            *forgotten_, *reader_,  *writer_, *times_, *face_,    last_topic_id_};
  }

  DiskLogOptions options_;
  core::CommitListener& listener_;
  const Clock& clock_;
  observability::Log& log_;
  DiskTopics topics_;
  // Logs that move here, and are not whole yet.
  DiskTopics arriving_;
  ChangedTopics changed_;
  DiskCounters own_counters_;
  DiskCounters& counters_ = options_.counters == nullptr ? own_counters_ : *options_.counters;
  std::atomic<uint64_t> last_topic_id_{0};
  const uint64_t life_ = RandomId();
  OpenedStore store_;
  RocksStore* rocks_ = nullptr;
  core::MessageLog* face_ = this;
  const GroupThreads* group_ = nullptr;
  // In the order they are made; each works with those above it.
  std::unique_ptr<ForgottenRows> forgotten_;
  std::unique_ptr<SpaceWatch> space_;
  std::unique_ptr<StorageTimes> times_;
  std::unique_ptr<TipKeeper> tip_;
  std::unique_ptr<RecentValues> recent_;
  std::unique_ptr<DiskWriter> writer_;
  std::unique_ptr<DiskReader> reader_;
  // Of a store that is no group's.
  KeeperThread keepers_;
  std::unique_ptr<DiskKeeper> keeper_;
  // None: those of the groups.
  std::unique_ptr<Workers> readers_;
  Executor read_;
};

Status RocksLog::Start() {
  auto opened = OpenStore(options_, *this, topics_, clock_, log_);
  if (!opened.ok()) return opened.status();
  // It may refer to what lives no longer than this call.
  options_.may_go_on = {};
  store_ = std::move(*opened);
  rocks_ = store_.rocks.get();
  tip_ = std::make_unique<TipKeeper>(std::move(store_.tip), store_.tip_path, store_.id,
                                     store_.sequence, log_);
  TakeOutArriving([](const DiskTopics::Entry& entry) {
    return entry.topic->handle->moved().end == kStillArriving;
  });
  Begin();
  ReportHeldValues();
  return absl::OkStatus();
}

Status RocksLog::Start(Shared shared) {
  auto read = ReadStore(shared.store, options_.directory, shared.face, topics_);
  if (!read.ok()) return read.status();
  store_ = std::move(*read);
  rocks_ = &shared.store;
  face_ = &shared.face;
  // All others are served.
  TakeOutArriving([](const DiskTopics::Entry& entry) {
    return entry.settings.replay == core::ReplayKind::kNone;
  });
  group_ = &shared.group;
  Begin();
  return absl::OkStatus();
}

void RocksLog::TakeOutArriving(const std::function<bool(const DiskTopics::Entry&)>& arrives) {
  for (const DiskTopics::Entry& entry : topics_.All()) {
    if (!arrives(entry)) continue;
    const std::string& name = entry.topic->handle->name();
    topics_.Remove(name);
    arriving_.FindOrAdd(name, entry.settings, [&] { return entry.topic; });
  }
}

void RocksLog::Begin() {
  last_topic_id_ = store_.last_topic_id;
  RocksStore& rocks = *rocks_;
  forgotten_ = std::make_unique<ForgottenRows>(rocks, store_.id, topics_, *face_);
  space_ = std::make_unique<SpaceWatch>(
      options_.directory, options_.free_min, options_.ballast, log_,
      [&rocks] { return rocks.BytesInMemory(); }, &rocks.merges());
  times_ = std::make_unique<StorageTimes>(clock_, std::move(store_.times), store_.sequence);
  const core::MemoryPools pools = core::MemoryPools::Of(options_.budget);
  const size_t recent_pool = group_ == nullptr ? pools.recent_values : pools.replica_recent_values;
  recent_ = std::make_unique<RecentValues>(
      rocks,
      std::min(options_.recent_values_bytes, recent_pool) /
          (group_ == nullptr ? 1 : RocksStore::kStoresPerNode));
  for (const std::string& name : recent_->Load(topics_)) {
    DiskCounters::Add(counters_.damaged_reads);
    log_.Warn(
        "a topic's key-value entries are corrupt and cannot be read or changed; restore the store "
        "from a backup, or set keys to 0 and back to start with no entries",
        {{"topic", name}});
  }
  writer_ = std::make_unique<DiskWriter>(
      DiskWriter::Around{rocks, topics_, changed_, *recent_, tip_.get(), store_.visible.get(),
                         group_, *space_, *times_, counters_, listener_, clock_, log_,
                         options_.budget},
      store_.sequence, options_.queue_bytes, options_.directory);
  // Retention knows nothing of them yet.
  for (const DiskTopics::Entry& entry : topics_.All()) {
    changed_.Add(entry.topic);
    changed_.CountValues(*entry.topic);
  }
  reader_ = std::make_unique<DiskReader>(rocks, topics_, counters_, options_.budget, clock_, log_);
  EmptyLogOptions empty_logs = options_.empty_logs;
  if (group_ != nullptr && empty_logs.kept != EmptyLogOptions().kept) {
    empty_logs.kept /= RocksStore::kStoresPerNode;
  }
  keeper_ = std::make_unique<DiskKeeper>(rocks, topics_, changed_, *recent_, *reader_, *writer_,
                                         *space_, counters_, *times_, clock_,
                                         group_ == nullptr ? keepers_ : group_->keepers, empty_logs,
                                         std::bind_front(&RocksLog::ForgetIdle, this));
  if (group_ == nullptr) {
    keepers_.Start("store-keeper");
    readers_ = std::make_unique<Workers>("store-reader", std::max<size_t>(options_.readers, 1));
  }
  read_ = group_ == nullptr ? readers_->executor() : group_->read;
}

void RocksLog::ReportHeldValues(const DiskTopic& topic) {
  if (options_.holders == nullptr || topic.handle->values() == 0) return;
  if (HasHeldValues(*rocks_, *recent_, topic.id())) options_.holders->Discover(topic.handle);
}

RocksLog::~RocksLog() {
  if (!read_) return;
  readers_ == nullptr ? Drain(read_) : readers_.reset();
  // The keeper may wait for what is not stored any more.
  if (group_ != nullptr) writer_->StepDown();
  keeper_->Stop();
  writer_->Stop();
  // All is synced now, and nothing is written any more.
  if (tip_) tip_->Close(writer_->committed());
  // What it still hands on may speak to the keeper.
  writer_.reset();
  keeper_.reset();
}

void RocksLog::Read(core::ReadRequest request, std::function<void(ReadAnswer)> done) {
  read_([this, request = std::move(request), done = std::move(done)] {
    if (request.topic->moved_away()) return done({.error = ErrorCode::kOwnerAway});
    ReadAnswer answer = request.values ? ReadValuesNow(request) : reader_->Read(request);
    // The log may have moved, and been deleted here, during the read.
    if (request.topic->moved_away()) answer = {.error = ErrorCode::kOwnerAway};
    AnswerRead(std::move(answer), done, options_.budget);
  });
}

ReadAnswer RocksLog::ReadValuesNow(const core::ReadRequest& request) {
  DiskCounters::Add(counters_.reads);
  const auto settings = topics_.SettingsOf(request.topic->id());
  if (!settings || settings->keys == 0) return {.error = ErrorCode::kNoKeys};
  ReadAnswer answer =
      ReadValues(*rocks_, *recent_, request, clock_.WallUnixMicros(), options_.budget);
  // The next leader may have changed rows, which then no longer fit the recent values here.
  if (writer_->stepped_down()) return {.error = ErrorCode::kOwnerAway};
  return answer;
}

void RocksLog::Locate(Ref<const ReplayTopic> topic, core::Landmark landmark,
                      std::function<void(ErrorCode, Offset)> done) {
  read_([this, topic = std::move(topic), landmark, done = std::move(done)] {
    if (topic->moved_away()) return done(ErrorCode::kOwnerAway, 0);
    const auto [error, offset] = reader_->Locate(*topic, landmark);
    done(error, offset);
  });
}

void RocksLog::WriteRow(Ref<DiskTopic> topic, bool sync, Done done) {
  writer_->Change(
      [this, topic = std::move(topic), sync](rocksdb::WriteBatch& batch) {
        // Of one that was deleted meanwhile there is no row any more, nor shall there be.
        const auto settings = topics_.SettingsOf(topic->id());
        // With a sync alone: what is appended behind it may be seen before it is synced itself, and
        // recovery goes by the row that it finds.
        if (settings && sync) topic->durability = settings->durability;
        RowEraser rows(*rocks_, batch);
        if (settings) PutTopicRow(*rocks_, batch, *topic, *settings);
        if (settings && settings->keys == 0 && DropValues(topic, rows)) {
          const std::string key = EndKey(topic->id());
          batch.Put(rocks_->topics(), key, EncodeEnd(key, topic->end));
        }
      },
      sync, std::move(done));
}

bool RocksLog::DropValues(const Ref<DiskTopic>& topic, RowEraser& rows) {
  const bool had_values = std::exchange(topic->end.values, 0) != 0;
  if (!recent_->Drop(topic) && !had_values) return false;
  changed_.CountValues(*topic);
  DropValueRows(rows, topic->id());
  return true;
}

void RocksLog::DropLog(const Ref<DiskTopic>& topic, RowEraser& rows) {
  rocksdb::WriteBatch& batch = rows.batch();
  const uint64_t id = topic->id();
  // The topic id is never reused, so that no other topic finds this topic's rows.
  batch.Put(rocks_->state(), SliceOf(kTopicKey), EncodeNumber(kTopicKey, last_topic_id_.load()));
  EraseRows(rows, id, RowKind::Erased::kWithLog);
  DropValues(topic, rows);
}

// On the writer's thread no append can come between the check and the removal.
void RocksLog::ForgetIdle(std::vector<Ref<DiskTopic>> idle) {
  // Appends have their turn in between.
  constexpr size_t kLogsPerWrite = 200;
  while (!idle.empty()) {
    const auto first = idle.end() - static_cast<ptrdiff_t>(std::min(idle.size(), kLogsPerWrite));
    const auto some = std::make_shared<std::vector<Ref<DiskTopic>>>(first, idle.end());
    const auto forget = [this, some](rocksdb::WriteBatch& batch) {
      RowEraser rows(*rocks_, batch);
      for (Ref<DiskTopic>& topic : *some) {
        if (!topic->sealed && topic->handle->empty() && forgotten_->Forget(batch, *topic)) {
          DropLog(topic, rows);
          continue;
        }
        topic->handle->SetIdle(false);
        if (!topic->sealed) changed_.Add(topic);
        topic = {};
      }
    };
    writer_->Erase(forget, /*sync=*/false, [this, some] {
      for (const Ref<DiskTopic>& topic : *some) {
        // The rows of a leader that has stepped down may never be written.
        if (topic && !writer_->stepped_down()) forgotten_->OnWritten(topic->handle->name());
      }
    });
    idle.erase(first, idle.end());
  }
}

Ref<const ReplayTopic> RocksLog::Create(std::string_view name,
                                        const core::TopicSettings& settings) {
  if (const Ref<DiskTopic> found = topics_.Open(name)) return found->handle;
  const auto [topic, made] = topics_.FindOrAdd(name, settings, [&] {
    auto fresh = Ref<DiskTopic>::Adopt(
        new DiskTopic(Ref<const ReplayTopic>::Adopt(new ReplayTopic(
                          *face_, std::string(name), options_.random(), ++last_topic_id_)),
                      settings.durability, {}));
    fresh->rows = forgotten_.get();
    fresh->handle->SetPending(true);
    return fresh;
  });
  if (!made) return topic->handle;
  WriteRow(topic, /*sync=*/false, {});
  // It may never get a message.
  changed_.Add(topic);
  return topic->handle;
}

Ref<const ReplayTopic> RocksLog::Find(std::string_view name) const {
  const Ref<DiskTopic> topic = topics_.Find(name);
  return topic ? topic->handle : Ref<const ReplayTopic>();
}

std::optional<core::TopicSettings> RocksLog::SettingsOf(std::string_view name) const {
  const Ref<DiskTopic> topic = topics_.Find(name);
  return topic ? topics_.SettingsOf(topic->id()) : std::nullopt;
}

bool RocksLog::Configure(std::string_view name, const core::TopicSettings& settings, Done done) {
  Ref<DiskTopic> topic = topics_.Configure(name, settings);
  if (!topic) return false;
  changed_.Add(topic);
  WriteRow(std::move(topic), /*sync=*/true, std::move(done));
  return true;
}

bool RocksLog::Delete(std::string_view name, Done done) {
  if (!topics_.Find(name)) return false;
  Erase(name, std::move(done));
  return true;
}

void RocksLog::Erase(std::string_view name, Done done) {
  const Ref<DiskTopic> topic = forgotten_->Delete(name);
  if (topic) topic->handle->Die();
  const bool is_news = topic && topic->handle->head() != 0 && !topic->handle->moved_away();
  // All of it at once, so that a crash leaves either everything or nothing.
  writer_->Erase(
      [this, topic, name = std::string(name)](rocksdb::WriteBatch& batch) {
        RowEraser rows(*rocks_, batch);
        if (topic) DropLog(topic, rows);
        forgotten_->Erase(batch, name);
      },
      /*sync=*/true,
      [this, topic, is_news, name = std::string(name), done = std::move(done)] {
        // Whether it is gone only the next leader knows. Who asked hears that this one leads no
        // more.
        if (writer_->stepped_down()) return;
        forgotten_->OnWritten(name);
        if (topic) keeper_->Reclaim(topic);
        if (is_news) listener_.OnDeleted(name);
        if (done) done();
      });
}

bool RocksLog::Seal(std::string_view name, Done done) {
  const Ref<DiskTopic> topic = topics_.Find(name);
  if (!topic) return false;
  writer_->Change(
      [this, topic](rocksdb::WriteBatch& batch) {
        topic->sealed = true;
        // Nobody else must append to it later, whatever settings they know: neither this node when
        // it starts again, nor the next leader of a group.
        const std::string key = SealedKey(topic->id());
        batch.Put(rocks_->state(), key, EncodeNumber(key, 1));
      },
      /*sync=*/true,
      [this, topic, done = std::move(done)] {
        if (!writer_->stepped_down()) topic->handle->MoveAway();
        if (done) done();
      });
  return true;
}

void RocksLog::Reopen(std::string_view name) {
  const Ref<DiskTopic> topic = topics_.Find(name);
  if (!topic) return;
  writer_->Change(
      [this, topic](rocksdb::WriteBatch& batch) {
        topic->sealed = false;
        batch.Delete(rocks_->state(), SealedKey(topic->id()));
      },
      /*sync=*/true,
      [this, topic] {
        topic->handle->MoveAway(false);
        ReportHeldValues(*topic);
      });
}

Status RocksLog::Export(std::string_view name, size_t bytes_max, MovingPlace& place,
                        std::string& rows) {
  const Ref<DiskTopic> topic = topics_.Find(name);
  if (!topic) return NotFound(fmt::format("topic {} has no log", name));
  const Status exported = ExportLog(Moving(), *topic, bytes_max, place, rows);
  // As in ReadValuesNow.
  return writer_->stepped_down() ? Unavailable("another node is the leader") : exported;
}

Status RocksLog::ExportForgotten(const ForgottenSearch& search, size_t bytes_max,
                                 std::string& after, std::string& rows) {
  const Status exported = ExportForgottenRows(Moving(), search, bytes_max, after, rows);
  return writer_->stepped_down() ? Unavailable("another node is the leader") : exported;
}

void RocksLog::DropForgotten(std::vector<std::string> names, Done done) {
  writer_->Change(
      [this, names = std::move(names)](rocksdb::WriteBatch& batch) {
        for (const std::string& name : names) forgotten_->Erase(batch, name);
      },
      /*sync=*/true, std::move(done));
}

StatusOr<std::vector<MovingLog>> RocksLog::Import(std::string_view rows,
                                                  const SettingsFor& settings) {
  if (space_->full()) {
    return ResourceExhausted(
        fmt::format("the disk that holds {} is full; free some space there", options_.directory));
  }
  auto whole = ImportLogs(Moving(), rows, settings);
  if (!whole.ok()) return whole;
  for (const MovingLog& log : *whole) {
    if (const Ref<DiskTopic> topic = topics_.Find(log.name)) ReportHeldValues(*topic);
  }
  return whole;
}

void RocksLog::KeepThen(std::string_view name, uint64_t number, Done done) {
  writer_->Change(
      [this, name = std::string(name), number](rocksdb::WriteBatch& batch) {
        batch.Put(rocks_->state(), name, EncodeNumber(name, number));
      },
      /*sync=*/true, std::move(done));
}

Status RocksLog::Keep(std::string_view name, uint64_t number) {
  std::promise<void> kept;
  KeepThen(name, number, [&] { kept.set_value(); });
  kept.get_future().wait();
  return writer_->stepped_down() ? Unavailable("another node is the leader") : Status();
}

uint64_t RocksLog::Kept(std::string_view name) const { return KeptIn(*rocks_, name); }

bool RocksLog::HasOlderThan(const ReplayTopic& log, Duration age) const {
  const Ref<DiskTopic> topic = topics_.FindId(log.id());
  return topic && keeper_->HasOlderThan(*topic, age);
}

void RocksLog::DropArriving(const std::function<bool(std::string_view topic)>& which) {
  for (const DiskTopics::Entry& entry : arriving_.All()) {
    const std::string& name = entry.topic->handle->name();
    if (!which(name)) continue;
    arriving_.Remove(name);
    writer_->Change([this, id = entry.topic->id()](
                        rocksdb::WriteBatch& batch) { DropArrivingRows(*rocks_, id, batch); },
                    /*sync=*/false,
                    [this, topic = entry.topic] {
                      if (!writer_->stepped_down()) keeper_->Reclaim(topic);
                    });
  }
}

std::vector<MovingLog> RocksLog::Arriving() const {
  std::vector<MovingLog> logs;
  for (const DiskTopics::Entry& entry : arriving_.All()) {
    const ReplayTopic& log = *entry.topic->handle;
    logs.push_back({.name = log.name(), .epoch = log.epoch(), .next = log.head()});
    if (entry.topic->copied_keys) logs.back().copied_keys = *entry.topic->copied_keys;
  }
  return logs;
}

void RocksLog::ForEach(const Visit& visit) const {
  for (const auto& [topic, settings] : topics_.All()) visit(topic->handle, settings);
}

void RocksLog::ForEachMatch(FilterView filter, const Visit& visit) const {
  for (const auto& [topic, settings] : topics_.Matching(filter)) visit(topic->handle, settings);
}

Status RocksLog::CopyTo(const std::string& path) {
  if (!space_->full()) return rocks_->CopyTo(path);
  return FailedPrecondition(
      fmt::format("the disk that holds {} is full, and a snapshot of the store needs space there; "
                  "free some space first",
                  options_.directory));
}

StoreStats RocksLog::stats() const {
  StoreStats stats = counters_.Read();
  stats.under_way_bytes = writer_->waiting_bytes();
  stats.values = changed_.values();
  stats.topics = topics_.size();
  stats.buffer_bytes = rocks_->BufferBytes() + recent_->bytes();
  stats.free_bytes = space_->free_bytes();
  stats.free_min = space_->watermark();
  stats.full = space_->full();
  return stats;
}

}  // namespace

StatusOr<std::unique_ptr<DiskLog>> DiskLog::Open(DiskLogOptions options,
                                                 core::CommitListener& listener, const Clock& clock,
                                                 observability::Log& log) {
  auto opened = std::make_unique<RocksLog>(std::move(options), listener, clock, log);
  const Status started = opened->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<DiskLog>(std::move(opened));
}

StatusOr<std::unique_ptr<DiskLog>> DiskLog::OpenShared(DiskLogOptions options, Shared shared,
                                                       core::CommitListener& listener,
                                                       const Clock& clock,
                                                       observability::Log& log) {
  auto opened = std::make_unique<RocksLog>(std::move(options), listener, clock, log);
  const Status started = opened->Start(std::move(shared));
  if (!started.ok()) return started;
  return std::unique_ptr<DiskLog>(std::move(opened));
}

}  // namespace belfry::store
