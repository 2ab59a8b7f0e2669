// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/raft_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <filesystem>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/log/chunk.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"
#include "common/random_id.h"

namespace belfry::replicas {
namespace {

using core::Mutant;
using core::Mutated;

// A Raft log is compacted at this many entries, however small they are.
constexpr LogIndex kLogEntries = 10'000;
// A smaller log is not worth the flush that compaction needs.
constexpr uint64_t kLogBytesMin = 64 << 10;
// Ticks between the periodic compactions of two shards, so that they do not all flush at once.
constexpr uint64_t kLogTurnTicks = 29;
// Ticks for which members campaign in rotation after losing a leader. Random timeouts follow.
constexpr uint64_t kCampaignTicksMax = 8;
// Ticks for which compaction waits after the last message of a snapshot transfer.
constexpr uint64_t kSnapshotHoldTicks = 300;
// Ticks after which a membership change or a barrier counts as lost, and is proposed again.
constexpr uint64_t kChangeTicks = 20;
// Ticks to wait after a failed snapshot transfer.
constexpr uint64_t kSnapshotRetryTicks = 80;
// Ticks between a leader's checks of which nodes lack entries.
constexpr uint64_t kReportTicks = 5;
constexpr int kReclaimTicks = 8;
// Entries wait for flushes for at most this long at a time, because a full disk makes no progress.
constexpr int kFlushWaitTicks = 4;
constexpr Duration kFlushCheckEvery = std::chrono::milliseconds(5);
// Entries by which a member may lag and still count as caught up.
constexpr LogIndex kCaughtUpEntries = 100;
constexpr std::string_view kOutdatedNote = "outdated";
// Ticks between checks of the disk, each of which may also raise the mark.
constexpr uint64_t kMarkTicks = 40;

// Names the note which records that this node has begun to delete its replica of the shard.
std::string DroppedNote(GroupId group) { return fmt::format("dropped {}", group); }

RaftHost::Options Completed(RaftHost::Options options, store::DiskCounters* counters) {
  // RocksDB needs an absolute path.
  options.directory = std::filesystem::absolute(options.directory).string();
  if (!options.disk.random) options.disk.random = RandomId;
  options.disk.counters = counters;
  const auto pools = core::MemoryPools::Of(options.disk.budget);
  RaftOptions& raft = options.raft;
  raft.message_bytes_max = std::min(raft.message_bytes_max, pools.raft_message);
  raft.messages_in_flight_max =
      std::min(raft.messages_in_flight_max, pools.raft_messages_in_flight);
  raft.cache_bytes = std::min(raft.cache_bytes, pools.raft_cache);
  raft.kept_bytes_max = std::min(raft.kept_bytes_max, pools.raft_buffers);
  raft.pass_bytes_max = std::min(raft.pass_bytes_max, pools.raft_output);
  raft.catching_up_max = std::min(raft.catching_up_max, pools.catching_up);
  return options;
}

// Returns an id that is the same on all members of the shard, and differs between shards.
uint64_t StoreIdOf(const RaftHost::Group& group) {
  std::string bytes;
  store::PutNumber(bytes, group.id);
  for (const RaftMember& member : group.members) store::PutNumber(bytes, member.id);
  return std::max<uint64_t>(store::SealHash(bytes), 1);
}

}  // namespace

RaftHost::RaftHost(Options options, const store::GroupThreads& threads)
    : options_(Completed(std::move(options), &counters_)),
      pools_(core::MemoryPools::Of(options_.disk.budget)),
      threads_(threads),
      space_(options_.directory, options_.disk.free_min, /*ballast=*/0, options_.log),
      exchange_({.owner = *this,
                 .space = space_,
                 .random = options_.disk.random,
                 .clock = threads_.clock,
                 .log = options_.log,
                 .worker = threads_.copies}) {}

std::string RaftHost::FolderOf(GroupId group) const {
  return fmt::format("{}/group-{}", options_.directory, group);
}

Status RaftHost::Open() {
  const std::string& directory = options_.directory;
  if (Status made = store::MakeFolder(directory); !made.ok()) return made;
  auto opened = StoredRaftLog::Open(directory + "/log", options_.disk.random, options_.log_bytes,
                                    options_.log);
  if (!opened.ok()) return opened.status();
  raft_log_ = *std::move(opened);
  if (!Note(kOutdatedNote).empty()) {
    return DataLoss(
        fmt::format("{} is older than the data that this node acknowledged to other nodes, which "
                    "continue without it",
                    directory));
  }
  return {};
}

void RaftHost::Start(const std::vector<Group>& groups, std::function<void(const Status&)> done) {
  const auto library = RaftLibrary::Load();
  if (!library.ok()) return done(library.status());
  (*library)->LimitMemory(pools_.go_heap);
  auto stores = std::make_shared<std::vector<std::unique_ptr<ReplicaStore>>>();
  for (const Group& group : groups) {
    SnapshotTransfer::Tidy(FolderOf(group.id));
    auto store = ReplicaStore::Open({.directory = FolderOf(group.id),
                                     .store_id = StoreIdOf(group),
                                     .options = options_.disk,
                                     .listener = options_.listener,
                                     .clock = options_.clock,
                                     .log = options_.log,
                                     .threads = threads_});
    if (!store.ok()) return done(store.status());
    stores->push_back(*std::move(store));
  }
  Post([this, raft = *library, groups, stores, done = std::move(done)] {
    MultiRaft::Owner& owner = *this;
    if (raft_ == nullptr) {
      raft_ = std::make_unique<MultiRaft>(*raft, *raft_log_, owner, options_.raft);
    }
    for (size_t i = 0; i < groups.size(); ++i) {
      if (Status whole = Check(groups[i].id, *(*stores)[i]); !whole.ok()) return done(whole);
    }
    for (size_t i = 0; i < groups.size(); ++i) Add(groups[i], std::move((*stores)[i]));
    done({});
  });
}

Status RaftHost::Check(GroupId group, const ReplicaStore& store) {
  const RaftLog::Stored stored = raft_log_->Load(group);
  if (stored.last != 0 && store.applied() == 0 && !Note(DroppedNote(group)).empty()) {
    // The process ended after deleting the replica, but before emptying its Raft log.
    ForgetLog(group);
    return {};
  }
  const LogIndex begin = stored.runs.front().first;
  if (store.applied() >= begin) return {};
  return DataLoss(
      fmt::format("the replicas in {} are incomplete: shard {} lacks its first {} log entries",
                  options_.directory, group, begin));
}

void RaftHost::Add(const Group& group, std::unique_ptr<ReplicaStore> store) {
  Replica& replica = replicas_[group.id];
  replica.store = std::move(store);
  replica.first = group.members;
  replica.keepers = group.keepers;
  replica.dropped = !Note(DroppedNote(group.id)).empty();
  const RaftLog::Run applied{replica.store->applied(), replica.store->applied_term()};
  replica.superseded = RecoveryOf(raft_log_->Load(group.id).ballot.term) > RecoveryOf(applied.term);
  {
    MutexLock lock(stores_mutex_);
    stores_[group.id] = replica.store.get();
  }
  raft_->Open(group.id, self(), IdsOf(MembersOf(replica)),
              replica.superseded ? RaftLog::Run{} : applied);
}

void RaftHost::End() {
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads;
  {
    MutexLock lock(mutex_);
    ended_ = true;
    reads.swap(reads_);
  }
  for (const auto& [group, done] : reads) done(false);
  for (auto& [group, replica] : replicas_) {
    replica.reads.Fail();
    replica.store->StepDown(replica.led_term);
  }
  store::Drain(threads_.copies);
  store::Drain(threads_.read);
  for (const auto& [group, replica] : replicas_) {
    threads_.leads([store = replica.store.get()] { store->Yield(); });
  }
  // The first round releases the logs, which queues their destruction for the second.
  for (int round = 0; round < 2; ++round) store::Drain(threads_.leads);
}

ReplicaStore* RaftHost::Find(GroupId group) const {
  MutexLock lock(stores_mutex_);
  const auto found = stores_.find(group);
  return found == stores_.end() ? nullptr : found->second;
}

std::vector<GroupId> RaftHost::groups() const {
  std::vector<GroupId> groups;
  MutexLock lock(stores_mutex_);
  for (const auto& [group, store] : stores_) groups.push_back(group);
  return groups;
}

store::StoreStats RaftHost::stats() const {
  store::StoreStats all = counters_.Read();
  all.full = full_;
  for (const GroupId group : groups()) {
    const auto led = Find(group)->led();
    if (led == nullptr) continue;
    const store::StoreStats one = led->stats();
    all.topics += one.topics;
    all.values += one.values;
    all.buffer_bytes += one.buffer_bytes;
  }
  return all;
}

bool RaftHost::ReadCopy(GroupId group, const core::ReadRequest& request,
                        std::function<void(std::optional<core::ReadAnswer>)> done) {
  ReplicaStore* const store = Find(group);
  MutexLock lock(mutex_);
  if (store == nullptr || ended_) return false;
  threads_.read([store, request, done = std::move(done), budget = options_.disk.budget] {
    std::optional<core::ReadAnswer> answer = store->ReadCopy(request);
    answer ? store::AnswerRead(*std::move(answer), done, budget) : done(std::nullopt);
  });
  return true;
}

void RaftHost::Receive(GroupId group, MemberId from, std::string message) {
  if (Find(group) == nullptr) return;
  {
    MutexLock lock(mutex_);
    if (ended_) return;
    if (SnapshotTransfer::IsPart(message)) {
      leaving_.insert(group);
      exchange_.Receive(group, from, std::move(message));
      return;
    }
    if (message_bytes_ > pools_.raft_input && IsAppend(message)) return;
    message_bytes_ += message.size();
    messages_.emplace_back(group, std::move(message));
  }
  threads_.wake();
}

void RaftHost::ConfirmLeadership(GroupId group, const ReadRounds::Done& done) {
  bool waits = Find(group) != nullptr;
  {
    MutexLock lock(mutex_);
    waits = waits && !ended_;
    if (waits) reads_.emplace_back(group, done);
  }
  waits ? threads_.wake() : done(false);
}

void RaftHost::OnConfirmed(GroupId group, uint64_t round) {
  ReadRounds& reads = replicas_.at(group).reads;
  reads.OnConfirmed(round);
  if (const auto next = reads.Begin()) raft_->Confirm(group, *next);
}

void RaftHost::Post(std::function<void()> task) {
  {
    MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  threads_.wake();
}

void RaftHost::Outdate() {
  Post([this] { SetOutdated(0, "another node has seen a later state of this directory"); });
}

void RaftHost::SetOutdated(GroupId group, std::string_view why) {
  if (outdated_.exchange(true)) return;
  // Persist the finding, because a later leader may have no evidence of it.
  SetNote(kOutdatedNote, "yes");
  options_.log.Error(
      "this node's replicas are older than the data that it acknowledged to other nodes, which "
      "continue without it",
      {{"directory", options_.directory}, {"group", group}, {"why", why}});
}

void RaftHost::Meet(std::map<std::string, MemberId> nodes) {
  Post([this, nodes = std::move(nodes)]() mutable {
    nodes_.swap(nodes);
    for (const auto& [node_id, member] : nodes) {
      const auto now = nodes_.find(node_id);
      if (now == nodes_.end() || now->second != member) OnMemberGone(member);
    }
  });
}

void RaftHost::OnMemberGone(MemberId gone) {
  for (const auto& [group, replica] : replicas_) {
    if (raft_->state(group).leader != gone) continue;
    raft_->ExpireElectionTimer(group, /*run=*/false);
    orphans_[group] = {gone, ticks_};
  }
}

void RaftHost::CampaignForOrphans() {
  std::erase_if(orphans_, [this](const auto& entry) {
    const auto& [group, orphan] = entry;
    const MemberId leader = raft_->state(group).leader;
    const uint64_t turn = ticks_ - orphan.since;
    if ((leader != 0 && leader != orphan.gone) || turn > kCampaignTicksMax) return true;
    if (replicas_.at(group).state != ReplicaState::kActive) return false;
    std::vector<MemberId> there;
    for (const RaftMember& member : MembersOf(replicas_.at(group))) {
      const auto node = nodes_.find(member.node);
      if (member.learner || node == nodes_.end() || node->second != member.id) continue;
      there.push_back(member.id);
    }
    if (!there.empty() && there[turn % there.size()] == self()) {
      raft_->ExpireElectionTimer(group, /*run=*/true);
    }
    return false;
  });
}

void RaftHost::SetKeepers(std::map<GroupId, std::vector<std::string>> keepers, bool agreed) {
  Post([this, keepers = std::move(keepers), agreed] {
    storage_nodes_agreed_ = agreed;
    for (const auto& [group, nodes] : keepers) replicas_.at(group).keepers = nodes;
  });
}

void RaftHost::DropIfRemoved(GroupId group, LeaderView view) {
  if (view.members.empty() || std::ranges::count(view.members, self()) != 0) return;
  Post([this, group, view = std::move(view)] {
    Replica& replica = replicas_.at(group);
    if (replica.state != ReplicaState::kActive || replica.led_term != 0 || fetching_snapshot_)
      return;
    if (replica.store->applied() == 0 && MembersOf(replica).empty()) return;
    const RaftLog::Stored stored = raft_log_->Load(group);
    const std::pair last(stored.runs.back().term, stored.last);
    if (view.as_of != 0 && last >= std::pair(view.term, view.as_of)) return;
    replica.state = ReplicaState::kPaused;
    if (!std::exchange(replica.dropped, true) && !Mutated(Mutant::kDropForgotten)) {
      SetNote(DroppedNote(group), "yes");
    }
    raft_->Pause(group);
    threads_.leads([this, group, store = replica.store.get()] {
      const bool cleared = store->Clear();
      Post([this, group, cleared] {
        Replica& own = replicas_.at(group);
        own.state = ReplicaState::kActive;
        if (!cleared) return raft_->Resume(group);
        own.forgotten = own.bytes = 0;
        ForgetLog(group);
        raft_->Reopen(group, self(), {});
        options_.log.Info("a shard has moved to other nodes, and its local replica was deleted",
                          {{"group", group}});
      });
    });
  });
}

void RaftHost::ForgetLog(GroupId group, Term term) {
  RaftLog::Change change{
      .group = group, .ballot = raft_log_->Load(group).ballot, .begin = RaftLog::Run{}};
  change.ballot.commit = 0;
  if (change.ballot.term < term) change.ballot = {.term = term};
  raft_log_->Store({&change, 1}, /*sync=*/true);
}

void RaftHost::Supersede(GroupId group, Replica& replica, Term term) {
  if (replica.store->applied() != 0) {
    options_.log.Warn(
        "other nodes recovered a shard without this node, which will rebuild its replica",
        {{"group", group}});
  }
  replica.superseded = true;
  replica.forgotten = replica.bytes = 0;
  ForgetLog(group, term);
  raft_->Reopen(group, self(), {});
}

void RaftHost::InspectReplicas(std::function<void(std::vector<SurvivingReplica>)> done) {
  Post([this, done = std::move(done)] {
    std::vector<SurvivingReplica> all;
    for (const auto& [group, replica] : replicas_) {
      // The replica is being replaced or deleted. Reporting a leader prevents a recovery.
      if (replica.state != ReplicaState::kActive) {
        all.push_back({.group = group, .leader = self()});
        continue;
      }
      const auto stored = raft_log_->Load(group);
      SurvivingReplica& remains =
          all.emplace_back(SurvivingReplica{.group = group,
                                            .term = stored.runs.back().term,
                                            .last = stored.last,
                                            .leader = raft_->state(group).leader,
                                            .members = replica.store->members(),
                                            .replaced = replica.superseded});
      if (remains.members.empty()) remains.members = replica.first;
      // A superseded member has emptied its Raft log, so report the replica's position.
      if (!replica.superseded) continue;
      remains.term = replica.store->applied_term();
      remains.last = replica.store->applied();
    }
    done(std::move(all));
  });
}

void RaftHost::Recover(GroupId group, const std::string& node,
                       std::function<void(const Status&)> done) {
  Post([this, group, node, done = std::move(done)] {
    const auto found = replicas_.find(group);
    const bool idle = found != replicas_.end() && found->second.state == ReplicaState::kActive &&
                      raft_->state(group).leader == 0;
    if (!idle) return done(Unavailable("a shard has a leader, or had one a moment ago"));
    if (full_)
      return done(ResourceExhausted("the disk that holds the replicas is full; free some space"));
    RecoverReplica(group, {.node = node, .id = self()}, done);
  });
}

void RaftHost::RecoverReplica(GroupId group, const RaftMember& alone,
                              const std::function<void(const Status&)>& done) {
  Replica& replica = replicas_.at(group);
  raft_->Pause(group);
  orphans_.erase(group);
  replica.state = ReplicaState::kPaused;
  // Keep the unapplied entries: they may have been committed and acknowledged to publishers.
  struct Rest {
    std::vector<LogEntry> entries;
    std::deque<std::string> data;
  };
  const auto rest = std::make_shared<Rest>();
  raft_log_->Read(group, replica.store->applied() + 1, [&rest](LogEntry entry) {
    if (Mutated(Mutant::kRecoveredWithoutLog)) return false;
    entry.data = rest->data.emplace_back(entry.data);
    rest->entries.push_back(entry);
    return true;
  });
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(
      std::chrono::microseconds(options_.clock.WallUnixMicros()));
  const uint64_t last = RecoveryOf(raft_->state(group).term);
  const Term term = std::max(static_cast<uint64_t>(now.count()), last + 1) << kRecoveryShift;
  threads_.leads([this, group, alone, rest, term, done, store = replica.store.get()] {
    const bool recovered = store->Recover(rest->entries, alone, term);
    Post([this, group, recovered, done] {
      Replica& own = replicas_.at(group);
      own.state = ReplicaState::kActive;
      if (!recovered) {
        raft_->Resume(group);
        return done(Unavailable("a shard had a leader a moment ago"));
      }
      own.superseded = false;
      own.unheard = true;
      own.forgotten = own.store->applied();
      own.bytes = 0;
      raft_->Reopen(group, self(), IdsOf(MembersOf(own)),
                    {own.store->applied(), own.store->applied_term()});
      raft_->ExpireElectionTimer(group, /*run=*/true);
      done({});
    });
  });
}

void RaftHost::HandOver(GroupId group, MemberId to) {
  Post([this, group, to] { raft_->Lead(group, to); });
}

// ---- turns

void RaftHost::Turn() {
  const bool takes_entries = !WaitsForFlushes();
  TakeInput(takes_entries);
  if (raft_ == nullptr) return;
  if (takes_entries) Propose();
  for (auto& [group, replica] : replicas_) {
    if (const auto round = replica.reads.Begin()) raft_->Confirm(group, *round);
  }
  raft_->Turn();
  SendDueCommitNotices();
  ReconcileLeadership();
}

void RaftHost::SendDueCommitNotices() {
  const Instant now = threads_.clock.Now();
  if (now >= commit_notices_due_) raft_->SendCommitNotices();
  commit_notices_due_ = raft_->has_commit_notices()
                            ? std::min(commit_notices_due_, now + kCommitNoticeDelay)
                            : Instant::max();
}

bool RaftHost::WaitsForFlushes() {
  const Instant now = threads_.clock.Now();
  const size_t backlog_max = std::max(pools_.replica_memtables / 4, 2 * pools_.replica_memtable);
  const bool waits =
      store::RocksStore::FlushingBytesOfMany() > backlog_max && now < flushes_awaited_until_;
  if (!waits) flushes_awaited_until_ = now + kFlushWaitTicks * options_.tick;
  flush_check_due_ = waits ? now + kFlushCheckEvery : Instant::max();
  return waits;
}

void RaftHost::TakeInput(bool takes_entries) {
  std::vector<std::pair<GroupId, std::string>> messages;
  std::vector<std::function<void()>> tasks;
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads;
  {
    MutexLock lock(mutex_);
    reads.swap(reads_);
    messages.swap(messages_);
    message_bytes_ = 0;
    if (!takes_entries) {
      const auto appends =
          std::ranges::stable_partition(messages, [](auto& one) { return !IsAppend(one.second); });
      for (auto& [group, append] : appends) {
        message_bytes_ += append.size();
        messages_.emplace_back(group, std::move(append));
      }
      messages.erase(appends.begin(), appends.end());
    }
    tasks.swap(tasks_);
    for (const GroupId group : std::exchange(leaving_, {})) {
      replicas_.at(group).snapshot_hold_until = ticks_ + kSnapshotHoldTicks;
    }
  }
  for (const auto& task : tasks) task();
  for (auto& [group, done] : reads) {
    Replica& replica = replicas_.at(group);
    replica.led_term == 0 ? done(false) : replica.reads.Add(std::move(done));
  }
  const Instant now = threads_.clock.Now();
  ReclaimIfDue(now);
  if (IsOutOfSpace()) {
    for (auto& [group, replica] : replicas_) {
      if (replica.led_term != 0) raft_->Resign(group);
      StepDown(group, replica);
    }
    raft_log_->Reclaim(space_.free_bytes());
    next_tick_ = now + options_.tick;
    return;
  }
  // After a stall, run one tick instead of all that were missed.
  if (now >= next_tick_) {
    if (now >= sure_until_.load()) DoubtLeadership();
    sure_until_ = now + kElectionTicks * options_.tick;
    next_tick_ = now + options_.tick;
    if (raft_ != nullptr) Tick();
  }
  // Step copies the message, so each is freed at once.
  for (auto& [group, message] : messages) raft_->Step(group, std::string(std::move(message)));
}

void RaftHost::DoubtLeadership() {
  for (auto& [group, replica] : replicas_) {
    if (replica.led_term == 0) continue;
    if (replica.doubt == 0) options_.owner.OnLeadershipCertain(group, false);
    replica.doubt = options_.disk.random();
    replica.barrier = 0;
    ProposeBarrier(group, replica);
  }
}

void RaftHost::Tick() {
  ++ticks_;
  if (ticks_ % kMarkTicks == 0) {
    // Check the disk even when idle, because other nodes rely on the data stored here.
    raft_log_->CheckDisk();
    raft_log_->RaiseMark();
  }
  raft_log_->Reclaim(space_.free_bytes());
  raft_->Tick();
  CampaignForOrphans();
  exchange_.Tick();
  for (auto& [group, replica] : replicas_) {
    CompactLog(group, replica);
    ReconcileMembers(group, replica);
    const bool asks = replica.barrier == 0 || replica.doubt != 0;
    if (asks && ticks_ >= replica.barrier_after) ProposeBarrier(group, replica);
    if (ticks_ % kReportTicks == 0 || !replica.reported) ReportView(group, replica);
  }
  RequestSnapshot();
}

void RaftHost::RequestSnapshot() {
  if (fetching_snapshot_ || ticks_ < snapshot_after_) return;
  for (const auto& [group, replica] : replicas_) {
    const MemberId from = raft_->state(group).lacks;
    if (from == 0 || replica.state != ReplicaState::kActive) continue;
    fetching_snapshot_ = true;
    return exchange_.Want(group, from);
  }
}

void RaftHost::OnSnapshot(GroupId group, MemberId from, bool whole) {
  Post([this, group, from, whole] {
    fetching_snapshot_ = false;
    if (!whole) return void(snapshot_after_ = ticks_ + kSnapshotRetryTicks);
    TakeCopy(group, from);
    RequestSnapshot();
  });
}

bool RaftHost::IsOutOfSpace() {
  space_.Look();
  full_ = space_.full();
  return space_.free_bytes() < space_.watermark() / 4;
}

void RaftHost::ReclaimIfDue(Instant now) {
  if (now < reclaim_at_ || is_reclaiming_.exchange(true)) return;
  reclaim_at_ = now + kReclaimTicks * options_.tick;
  threads_.copies([this, now] {
    for (const GroupId group : groups()) {
      // A flush of this size is as cheap as the one before each compaction of the Raft log.
      Find(group)->Reclaim({.now = now,
                            .is_full = space_.full(),
                            .free_bytes = space_.free_bytes(),
                            .worth_bytes = options_.log_bytes / 2});
    }
    is_reclaiming_ = false;
  });
}

void RaftHost::Propose() {
  bool has_planned = false;
  for (auto& [group, replica] : replicas_) {
    const MultiRaft::State& state = raft_->state(group);
    if (replica.led_term == 0 || state.role != Role::kLeader || state.term != replica.led_term)
      continue;
    if (replica.refuses) continue;
    if (!replica.proposal) {
      // Send due heartbeats before planning another shard's batch.
      if (has_planned && threads_.clock.Now() >= next_tick_) return threads_.wake();
      const rocksdb::WriteBatch* const changes = replica.store->Plan(replica.led_term);
      if (changes == nullptr) continue;
      has_planned = true;
      if (changes->Count() == 0) {
        AwaitConfirmedRefusals(replica);
        continue;
      }
      const uint64_t token = options_.disk.random();
      replica.proposal = {.token = token,
                          .entry = ReplicaStore::Encode(replica.led_term, token, *changes)};
    }
    if (std::exchange(replica.proposal->under_way, true)) continue;
    raft_->Propose(group, replica.proposal->entry, replica.proposal->token);
    if (Mutated(Mutant::kAckBeforeMajority)) {
      replica.proposal.reset();
      replica.store->Finish(replica.led_term);
    }
  }
}

void RaftHost::AwaitConfirmedRefusals(Replica& replica) {
  replica.refuses = true;
  replica.reads.Add([this, &replica](bool leads) {
    replica.refuses = false;
    // If leadership is lost, the log steps down and the publishes go to the next leader.
    if (!leads) return;
    replica.store->Finish(replica.led_term);
    threads_.wake();
  });
}

void RaftHost::OnDropped(GroupId group, uint64_t token) {
  std::optional<Proposal>& proposal = replicas_.at(group).proposal;
  // Propose again later: a leadership transfer drops proposals, but the transfer may fail.
  if (proposal && proposal->token == token) proposal->under_way = false;
}

void RaftHost::Apply(GroupId group, std::span<const LogEntry> entries) {
  Replica& replica = replicas_.at(group);
  // The log that this node has led must not see what a later leader has written.
  if (replica.led_term != 0 && !entries.empty() && entries.back().term > replica.led_term) {
    const auto own = static_cast<size_t>(std::ranges::count_if(
        entries, [&](const LogEntry& entry) { return entry.term <= replica.led_term; }));
    Apply(group, entries.first(own));
    StepDown(group, replica);
    entries = entries.subspan(own);
  }
  replica.store->Apply(entries);
  const MultiRaft::State& state = raft_->state(group);
  for (const LogEntry& entry : entries) {
    replica.bytes += entry.data.size();
    const ReplicaStore::Entry said = ReplicaStore::Decode(entry.data);
    // The previous leader may have had no time to deliver the entry to subscribers.
    const bool leads = state.role == Role::kLeader;
    if (leads && entry.term < state.term && said.kind == ReplicaStore::Entry::Kind::kChanges) {
      replica.unheard = true;
    }
    if (replica.proposal && said.token == replica.proposal->token) {
      replica.proposal.reset();
      replica.store->Finish(replica.led_term);
      // More appends may be waiting.
      threads_.wake();
    } else if (said.kind == ReplicaStore::Entry::Kind::kForget &&
               said.through > replica.forgotten) {
      replica.forgotten = said.through;
      replica.bytes = 0;
      // Flush first: entries that the replica would lose in a crash must stay in the Raft log.
      threads_.copies([this, group, through = said.through, store = replica.store.get()] {
        if (!Mutated(Mutant::kForgetsUnflushed) && !store->Flush()) return;
        Post([this, group, through] {
          // Skip the compaction if the replica was deleted meanwhile.
          if (replicas_.at(group).forgotten >= through) raft_->Forget(group, through);
        });
      });
    } else if (said.kind == ReplicaStore::Entry::Kind::kMembers) {
      replica.change_after = 0;
      replica.barrier = 0;
      ProposeBarrier(group, replica);
      // The previous leader proposed this member's removal. Unless it resigns, it stays leader but
      // rejects all proposals.
      if (leads && !Contains(replica.store->members(), self())) raft_->Resign(group);
    } else if (said.kind == ReplicaStore::Entry::Kind::kForget && said.through == 0) {
      replica.barrier = entry.index;
      if (replica.doubt != 0 && said.token == replica.doubt) {
        replica.doubt = 0;
        if (leads && replica.led_term == state.term)
          options_.owner.OnLeadershipCertain(group, true);
      }
    } else if (entry.data.empty() && leads && state.term == entry.term) {
      replica.caught_up = entry.term;
    }
  }
}

void RaftHost::BecomeLeader(GroupId group, Replica& replica) {
  replica.led_term = replica.caught_up;
  replica.reported.reset();
  replica.barrier = 0;
  replica.doubt = 0;
  ProposeBarrier(group, replica);
  const bool unheard = std::exchange(replica.unheard, false);
  threads_.leads([this, group, term = replica.led_term, unheard, store = replica.store.get()] {
    store->Lead(term);
    threads_.wake();
    options_.owner.OnLeading(group, term, unheard);
  });
}

void RaftHost::ReconcileLeadership() {
  for (auto& [group, replica] : replicas_) {
    const MultiRaft::State& state = raft_->state(group);
    if (state.role == Role::kBroken) SetOutdated(group, raft_->why_broken(group));
    const bool leads = state.role == Role::kLeader;
    if (replica.led_term != 0 && (!leads || state.term != replica.led_term))
      StepDown(group, replica);
    if (state.role == Role::kReplaced) {
      if (replica.state == ReplicaState::kActive) Supersede(group, replica, state.term);
      continue;
    }
    if (leads && Mutated(Mutant::kLeadsTooEarly)) replica.caught_up = state.term;
    if (replica.led_term == 0 && leads && state.term == replica.caught_up)
      BecomeLeader(group, replica);
  }
}

void RaftHost::StepDown(GroupId group, Replica& replica) {
  const Term led = std::exchange(replica.led_term, 0);
  if (led == 0) return;
  replica.proposal.reset();
  replica.reads.Fail();
  replica.store->StepDown(led);
  threads_.leads([this, group, store = replica.store.get()] {
    store->Yield();
    options_.owner.OnLeading(group, 0, false);
  });
}

void RaftHost::CompactLog(GroupId group, Replica& replica) {
  if (replica.led_term == 0) return;
  // A node that is fetching a snapshot needs the entries after it. If they fill the disk, compact
  // anyway; that node then needs another snapshot.
  if (ticks_ < replica.snapshot_hold_until && !space_.full()) return;
  LogIndex through = replica.store->applied();
  const bool is_large =
      replica.bytes >= options_.log_bytes || through - replica.forgotten >= kLogEntries;
  const bool has_turn = (ticks_ + group * kLogTurnTicks) % options_.log_ticks == 0;
  if (!is_large && !(has_turn && replica.bytes >= kLogBytesMin)) return;
  if (replica.bytes < options_.log_bytes_max) {
    for (const auto& stored : raft_->state(group).stored) {
      through = std::min(through, stored.last);
    }
  }
  if (through <= replica.forgotten) return;
  raft_->Propose(group, ReplicaStore::EncodeCompact(through), 0);
}

// ---- members

bool RaftHost::IsInitialMember(const Replica& replica) const {
  if (replica.superseded) return false;
  // A node that crashed before it had deleted its replica is still an initial member.
  const bool has_gone = replica.dropped && replica.store->applied() == 0;
  return Contains(replica.first, self()) && !has_gone;
}

MemberList RaftHost::MembersOf(const Replica& replica) const {
  if (replica.superseded) return {};
  MemberList members = replica.store->members();
  if (members.empty() && IsInitialMember(replica)) members = replica.first;
  // The operator may have renamed a node since the membership was stored.
  for (const auto& [node_id, id] : nodes_) {
    for (RaftMember& member : members) {
      if (member.id == id) member.node = node_id;
    }
  }
  return members;
}

void RaftHost::ReconcileMembers(GroupId group, Replica& replica) {
  if (replica.led_term == 0 || ticks_ < replica.change_after) return;
  MemberList members = MembersOf(replica);
  for (auto member = members.begin(); member != members.end(); ++member) {
    const auto node = nodes_.find(member->node);
    if (node == nodes_.end() || node->second == member->id) continue;
    const MemberId gone = member->id;
    members.erase(member);
    return ProposeChange(group, replica, MemberChange::kRemove, gone, members);
  }
  for (const std::string& keeper : replica.keepers) {
    const auto node = nodes_.find(keeper);
    if (node == nodes_.end() || Contains(members, node->second)) continue;
    members.push_back({.node = keeper, .id = node->second, .learner = true});
    return ProposeChange(group, replica, MemberChange::kAddLearner, node->second, members);
  }
  for (RaftMember& member : members) {
    if (!member.learner || !HasNearlyAll(group, member.id)) continue;
    member.learner = false;
    return ProposeChange(group, replica, MemberChange::kAddVoter, member.id, members);
  }
  if (!storage_nodes_agreed_ || replica.barrier == 0 || !Lacking(group, replica).empty()) return;
  for (auto member = members.begin(); member != members.end(); ++member) {
    const auto& keepers = replica.keepers;
    // A leader does not remove itself. It hands over soon, and its successor removes it.
    if (member->id == self() ||
        std::find(keepers.begin(), keepers.end(), member->node) != keepers.end()) {
      continue;
    }
    const MemberId gone = member->id;
    members.erase(member);
    return ProposeChange(group, replica, MemberChange::kRemove, gone, members);
  }
}

void RaftHost::ProposeChange(GroupId group, Replica& replica, MemberChange change, MemberId member,
                             const MemberList& members) {
  replica.change_after = ticks_ + kChangeTicks;
  raft_->Propose(group, change, member, TextOf(members));
}

LogIndex RaftHost::StoredBy(GroupId group, MemberId member) const {
  for (const auto& stored : raft_->state(group).stored) {
    if (stored.member == member) return stored.last;
  }
  return 0;
}

bool RaftHost::HasNearlyAll(GroupId group, MemberId member) const {
  const MultiRaft::State& state = raft_->state(group);
  const LogIndex stored = StoredBy(group, member);
  // Zero means that the member is new and has no snapshot yet.
  return stored != 0 && stored + kCaughtUpEntries >= state.commit;
}

void RaftHost::ProposeBarrier(GroupId group, Replica& replica) {
  if (replica.led_term == 0) return;
  replica.barrier_after = ticks_ + kChangeTicks;
  raft_->Propose(group, ReplicaStore::EncodeCompact(0, replica.doubt), 0);
}

std::vector<std::string> RaftHost::Lacking(GroupId group, const Replica& replica) const {
  const MemberList members = MembersOf(replica);
  std::vector<std::string> lacking;
  for (const std::string& keeper : replica.keepers) {
    const auto node = nodes_.find(keeper);
    const bool whole = node != nodes_.end() &&
                       std::any_of(members.begin(), members.end(), [&](const RaftMember& member) {
                         return member.id == node->second && !member.learner &&
                                HasNearlyAll(group, member.id) &&
                                StoredBy(group, member.id) >= replica.barrier;
                       });
    if (!whole) lacking.push_back(keeper);
  }
  return lacking;
}

void RaftHost::ReportView(GroupId group, Replica& replica) {
  if (replica.led_term == 0 || replica.barrier == 0) return;
  LeaderView view{
      .term = replica.led_term, .lacking = Lacking(group, replica), .as_of = replica.barrier};
  for (const RaftMember& member : MembersOf(replica)) view.members.push_back(member.id);
  if (view == replica.reported) return;
  replica.reported = std::move(view);
  options_.owner.OnMembers(group, *replica.reported);
}

void RaftHost::TakeCopy(GroupId group, MemberId from) {
  raft_->Pause(group);
  replicas_.at(group).state = ReplicaState::kPaused;
  const bool began = IsInitialMember(replicas_.at(group));
  const Term term = raft_->state(group).term;
  threads_.leads([this, group, from, began, term, store = Find(group)] {
    const bool taken =
        store->Replace(SnapshotTransfer::IncomingIn(FolderOf(group)), self(), began, term);
    // Delete a rejected snapshot.
    if (!taken) store::RemoveAll(SnapshotTransfer::IncomingIn(FolderOf(group)));
    Post([this, group, from, taken] {
      Replica& own = replicas_.at(group);
      own.state = ReplicaState::kActive;
      if (!taken) return raft_->Resume(group);
      own.superseded = false;
      own.forgotten = own.store->applied();
      own.bytes = 0;
      raft_->Install(group, from, {own.store->applied(), own.store->applied_term()},
                     IdsOf(MembersOf(own)));
    });
  });
}

}  // namespace belfry::replicas
