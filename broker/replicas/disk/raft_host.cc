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
#include "broker/store/file_bytes.h"
#include "broker/store/store_bytes.h"
#include "broker/store/store_seal.h"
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
constexpr uint64_t kTurnsMax = 8;
// Ticks for which compaction waits after the last message of a snapshot transfer.
constexpr uint64_t kLeavingTicks = 300;
// Ticks after which a membership change or a barrier counts as lost, and is proposed again.
constexpr uint64_t kChangeTicks = 20;
// Ticks to wait after a failed snapshot transfer.
constexpr uint64_t kCopyAgainTicks = 80;
// Ticks between a leader's checks of which nodes lack entries.
constexpr uint64_t kReportTicks = 5;
// Entries by which a member may lag and still count as caught up.
constexpr LogIndex kNearly = 100;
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
  auto stores = std::make_shared<std::vector<std::unique_ptr<ReplicaStore>>>();
  for (const Group& group : groups) {
    CopyExchange::Tidy(FolderOf(group.id));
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
    Replicas::Owner& owner = *this;
    if (replicas_ == nullptr) {
      replicas_ = std::make_unique<Replicas>(*raft, *raft_log_, owner, options_.raft);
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
  Copy& copy = copies_[group.id];
  copy.store = std::move(store);
  copy.first = group.members;
  copy.keepers = group.keepers;
  copy.dropped = !Note(DroppedNote(group.id)).empty();
  const RaftLog::Run applied{copy.store->applied(), copy.store->applied_term()};
  copy.superseded = RecoveryOf(raft_log_->Load(group.id).ballot.term) > RecoveryOf(applied.term);
  {
    MutexLock lock(stores_mutex_);
    stores_[group.id] = copy.store.get();
  }
  replicas_->Open(group.id, self(), IdsOf(MembersOf(copy)),
                  copy.superseded ? RaftLog::Run{} : applied);
}

void RaftHost::End() {
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads;
  {
    MutexLock lock(mutex_);
    ended_ = true;
    reads.swap(reads_);
  }
  for (const auto& [group, done] : reads) done(false);
  for (auto& [group, copy] : copies_) {
    copy.reads.Fail();
    copy.store->StepDown(copy.led_term);
  }
  store::Drain(threads_.copies);
  store::Drain(threads_.read);
  for (const auto& [group, copy] : copies_) {
    threads_.leads([store = copy.store.get()] { store->Yield(); });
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
  threads_.read([store, request, done = std::move(done)] { done(store->ReadCopy(request)); });
  return true;
}

void RaftHost::Receive(GroupId group, MemberId from, std::string message) {
  if (Find(group) == nullptr) return;
  {
    MutexLock lock(mutex_);
    if (ended_) return;
    if (CopyExchange::IsPart(message)) {
      leaving_.insert(group);
      exchange_.Receive(group, from, std::move(message));
      return;
    }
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
  ReadRounds& reads = copies_.at(group).reads;
  reads.OnConfirmed(round);
  if (const auto next = reads.Begin()) replicas_->Confirm(group, *next);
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
  for (const auto& [group, copy] : copies_) {
    if (replicas_->state(group).leader != gone) continue;
    replicas_->GiveUpLeader(group, /*run=*/false);
    orphans_[group] = {gone, ticks_};
  }
}

void RaftHost::CampaignForOrphans() {
  std::erase_if(orphans_, [this](const auto& entry) {
    const auto& [group, orphan] = entry;
    const MemberId leader = replicas_->state(group).leader;
    const uint64_t turn = ticks_ - orphan.since;
    if ((leader != 0 && leader != orphan.gone) || turn > kTurnsMax) return true;
    if (copies_.at(group).state != CopyState::kActive) return false;
    std::vector<MemberId> there;
    for (const RaftMember& member : MembersOf(copies_.at(group))) {
      const auto node = nodes_.find(member.node);
      if (member.learner || node == nodes_.end() || node->second != member.id) continue;
      there.push_back(member.id);
    }
    if (!there.empty() && there[turn % there.size()] == self()) {
      replicas_->GiveUpLeader(group, /*run=*/true);
    }
    return false;
  });
}

void RaftHost::SetKeepers(std::map<GroupId, std::vector<std::string>> keepers, bool agreed) {
  Post([this, keepers = std::move(keepers), agreed] {
    keepers_agreed_ = agreed;
    for (const auto& [group, nodes] : keepers) copies_.at(group).keepers = nodes;
  });
}

void RaftHost::DropIfRemoved(GroupId group, LeaderView view) {
  if (view.members.empty() || std::ranges::count(view.members, self()) != 0) return;
  Post([this, group, view = std::move(view)] {
    Copy& copy = copies_.at(group);
    if (copy.state != CopyState::kActive || copy.led_term != 0 || gets_copy_) return;
    if (copy.store->applied() == 0 && MembersOf(copy).empty()) return;
    const RaftLog::Stored stored = raft_log_->Load(group);
    const std::pair last(stored.runs.back().term, stored.last);
    if (view.as_of != 0 && last >= std::pair(view.term, view.as_of)) return;
    copy.state = CopyState::kPaused;
    if (!std::exchange(copy.dropped, true) && !Mutated(Mutant::kDropForgotten)) {
      SetNote(DroppedNote(group), "yes");
    }
    replicas_->Pause(group);
    threads_.leads([this, group, store = copy.store.get()] {
      const bool cleared = store->Clear();
      Post([this, group, cleared] {
        Copy& own = copies_.at(group);
        own.state = CopyState::kActive;
        if (!cleared) return replicas_->Resume(group);
        own.forgotten = own.bytes = 0;
        ForgetLog(group);
        replicas_->Reopen(group, self(), {});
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

void RaftHost::Supersede(GroupId group, Copy& copy, Term term) {
  if (copy.store->applied() != 0) {
    options_.log.Warn(
        "other nodes recovered a shard without this node, which will rebuild its replica",
        {{"group", group}});
  }
  copy.superseded = true;
  copy.forgotten = copy.bytes = 0;
  ForgetLog(group, term);
  replicas_->Reopen(group, self(), {});
}

void RaftHost::InspectCopies(std::function<void(std::vector<Remains>)> done) {
  Post([this, done = std::move(done)] {
    std::vector<Remains> all;
    for (const auto& [group, copy] : copies_) {
      // The replica is being replaced or deleted. Reporting a leader prevents a recovery.
      if (copy.state != CopyState::kActive) {
        all.push_back({.group = group, .leader = self()});
        continue;
      }
      const auto stored = raft_log_->Load(group);
      Remains& remains = all.emplace_back(Remains{.group = group,
                                                  .term = stored.runs.back().term,
                                                  .last = stored.last,
                                                  .leader = replicas_->state(group).leader,
                                                  .members = copy.store->members(),
                                                  .replaced = copy.superseded});
      if (remains.members.empty()) remains.members = copy.first;
      // A superseded member has emptied its Raft log, so report the replica's position.
      if (!copy.superseded) continue;
      remains.term = copy.store->applied_term();
      remains.last = copy.store->applied();
    }
    done(std::move(all));
  });
}

void RaftHost::Recover(GroupId group, const std::string& node,
                       std::function<void(const Status&)> done) {
  Post([this, group, node, done = std::move(done)] {
    const auto found = copies_.find(group);
    const bool idle = found != copies_.end() && found->second.state == CopyState::kActive &&
                      replicas_->state(group).leader == 0;
    if (!idle) return done(Unavailable("a shard has a leader, or had one a moment ago"));
    if (full_)
      return done(ResourceExhausted("the disk that holds the replicas is full; free some space"));
    RecoverCopy(group, {.node = node, .id = self()}, done);
  });
}

void RaftHost::RecoverCopy(GroupId group, const RaftMember& alone,
                           const std::function<void(const Status&)>& done) {
  Copy& copy = copies_.at(group);
  replicas_->Pause(group);
  orphans_.erase(group);
  copy.state = CopyState::kPaused;
  // Keep the unapplied entries: they may have been committed and acknowledged to publishers.
  struct Rest {
    std::vector<LogEntry> entries;
    std::deque<std::string> data;
  };
  const auto rest = std::make_shared<Rest>();
  raft_log_->Read(group, copy.store->applied() + 1, [&rest](LogEntry entry) {
    if (Mutated(Mutant::kRecoveredWithoutLog)) return false;
    entry.data = rest->data.emplace_back(entry.data);
    rest->entries.push_back(entry);
    return true;
  });
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(
      std::chrono::microseconds(options_.clock.WallUnixMicros()));
  const uint64_t last = RecoveryOf(replicas_->state(group).term);
  const Term term = std::max(static_cast<uint64_t>(now.count()), last + 1) << kRecoveryShift;
  threads_.leads([this, group, alone, rest, term, done, store = copy.store.get()] {
    const bool recovered = store->Recover(rest->entries, alone, term);
    Post([this, group, recovered, done] {
      Copy& own = copies_.at(group);
      own.state = CopyState::kActive;
      if (!recovered) {
        replicas_->Resume(group);
        return done(Unavailable("a shard had a leader a moment ago"));
      }
      own.superseded = false;
      own.unheard = true;
      own.forgotten = own.store->applied();
      own.bytes = 0;
      replicas_->Reopen(group, self(), IdsOf(MembersOf(own)),
                        {own.store->applied(), own.store->applied_term()});
      replicas_->GiveUpLeader(group, /*run=*/true);
      done({});
    });
  });
}

void RaftHost::HandOver(GroupId group, MemberId to) {
  Post([this, group, to] { replicas_->Lead(group, to); });
}

// ---- turns

void RaftHost::Turn() {
  TakeInput();
  if (replicas_ == nullptr) return;
  Propose();
  for (auto& [group, copy] : copies_) {
    if (const auto round = copy.reads.Begin()) replicas_->Confirm(group, *round);
  }
  replicas_->Turn();
  SendDueCommitNotices();
  ReconcileLeadership();
}

void RaftHost::SendDueCommitNotices() {
  const Instant now = threads_.clock.Now();
  if (now >= commit_notices_due_) replicas_->SendCommitNotices();
  commit_notices_due_ = replicas_->has_commit_notices()
                            ? std::min(commit_notices_due_, now + kCommitNoticeDelay)
                            : Instant::max();
}

void RaftHost::TakeInput() {
  std::vector<std::pair<GroupId, std::string>> messages;
  std::vector<std::function<void()>> tasks;
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads;
  {
    MutexLock lock(mutex_);
    reads.swap(reads_);
    messages.swap(messages_);
    tasks.swap(tasks_);
    for (const GroupId group : std::exchange(leaving_, {})) {
      copies_.at(group).leaving_until = ticks_ + kLeavingTicks;
    }
  }
  for (const auto& task : tasks) task();
  for (auto& [group, done] : reads) {
    Copy& copy = copies_.at(group);
    copy.led_term == 0 ? done(false) : copy.reads.Add(std::move(done));
  }
  const Instant now = threads_.clock.Now();
  if (IsFull()) {
    for (auto& [group, copy] : copies_) {
      if (copy.led_term != 0) replicas_->Resign(group);
      StepDown(group, copy);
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
    if (replicas_ != nullptr) Tick();
  }
  for (const auto& [group, message] : messages) replicas_->Step(group, message);
}

void RaftHost::DoubtLeadership() {
  for (auto& [group, copy] : copies_) {
    if (copy.led_term == 0) continue;
    if (copy.doubt == 0) options_.owner.OnSure(group, false);
    copy.doubt = options_.disk.random();
    copy.barrier = 0;
    ProposeBarrier(group, copy);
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
  replicas_->Tick();
  CampaignForOrphans();
  exchange_.Tick();
  for (auto& [group, copy] : copies_) {
    CompactLog(group, copy);
    ReconcileMembers(group, copy);
    const bool asks = copy.barrier == 0 || copy.doubt != 0;
    if (asks && ticks_ >= copy.barrier_after) ProposeBarrier(group, copy);
    if (ticks_ % kReportTicks == 0 || !copy.reported) ReportView(group, copy);
  }
  WantCopy();
}

void RaftHost::WantCopy() {
  if (gets_copy_ || ticks_ < copy_after_) return;
  for (const auto& [group, copy] : copies_) {
    const MemberId from = replicas_->state(group).lacks;
    if (from == 0 || copy.state != CopyState::kActive) continue;
    gets_copy_ = true;
    return exchange_.Want(group, from);
  }
}

void RaftHost::OnCopy(GroupId group, MemberId from, bool whole) {
  Post([this, group, from, whole] {
    gets_copy_ = false;
    if (!whole) return void(copy_after_ = ticks_ + kCopyAgainTicks);
    TakeCopy(group, from);
    WantCopy();
  });
}

bool RaftHost::IsFull() {
  space_.Look();
  full_ = space_.full();
  return space_.free_bytes() < space_.watermark() / 4;
}

void RaftHost::Propose() {
  bool has_planned = false;
  for (auto& [group, copy] : copies_) {
    const Replicas::State& state = replicas_->state(group);
    if (copy.led_term == 0 || state.role != Role::kLeader || state.term != copy.led_term) continue;
    if (copy.refuses) continue;
    if (!copy.proposal) {
      // Send due heartbeats before planning another shard's batch.
      if (has_planned && threads_.clock.Now() >= next_tick_) return threads_.wake();
      const rocksdb::WriteBatch* const changes = copy.store->Plan(copy.led_term);
      if (changes == nullptr) continue;
      has_planned = true;
      if (changes->Count() == 0) {
        AwaitConfirmedRefusals(copy);
        continue;
      }
      const uint64_t token = options_.disk.random();
      copy.proposal = {.token = token,
                       .entry = ReplicaStore::Encode(copy.led_term, token, *changes)};
    }
    if (std::exchange(copy.proposal->under_way, true)) continue;
    replicas_->Propose(group, copy.proposal->entry, copy.proposal->token);
    if (Mutated(Mutant::kAckBeforeMajority)) {
      copy.proposal.reset();
      copy.store->Finish(copy.led_term);
    }
  }
}

void RaftHost::AwaitConfirmedRefusals(Copy& copy) {
  copy.refuses = true;
  copy.reads.Add([this, &copy](bool leads) {
    copy.refuses = false;
    // If leadership is lost, the log steps down and the publishes go to the next leader.
    if (!leads) return;
    copy.store->Finish(copy.led_term);
    threads_.wake();
  });
}

void RaftHost::OnDropped(GroupId group, uint64_t token) {
  std::optional<Proposal>& proposal = copies_.at(group).proposal;
  // Propose again later: a leadership transfer drops proposals, but the transfer may fail.
  if (proposal && proposal->token == token) proposal->under_way = false;
}

void RaftHost::Apply(GroupId group, std::span<const LogEntry> entries) {
  Copy& copy = copies_.at(group);
  // The log that this node has led must not see what a later leader has written.
  if (copy.led_term != 0 && !entries.empty() && entries.back().term > copy.led_term) {
    const auto own = static_cast<size_t>(std::ranges::count_if(
        entries, [&](const LogEntry& entry) { return entry.term <= copy.led_term; }));
    Apply(group, entries.first(own));
    StepDown(group, copy);
    entries = entries.subspan(own);
  }
  copy.store->Apply(entries);
  const Replicas::State& state = replicas_->state(group);
  for (const LogEntry& entry : entries) {
    copy.bytes += entry.data.size();
    const ReplicaStore::Entry said = ReplicaStore::Decode(entry.data);
    // The previous leader may have had no time to deliver the entry to subscribers.
    const bool leads = state.role == Role::kLeader;
    if (leads && entry.term < state.term && said.kind == ReplicaStore::Entry::Kind::kChanges) {
      copy.unheard = true;
    }
    if (copy.proposal && said.token == copy.proposal->token) {
      copy.proposal.reset();
      copy.store->Finish(copy.led_term);
      // More appends may be waiting.
      threads_.wake();
    } else if (said.kind == ReplicaStore::Entry::Kind::kForget && said.through > copy.forgotten) {
      copy.forgotten = said.through;
      copy.bytes = 0;
      // Flush first: entries that the replica would lose in a crash must stay in the Raft log.
      threads_.copies([this, group, through = said.through, store = copy.store.get()] {
        if (!Mutated(Mutant::kForgetsUnflushed) && !store->Flush()) return;
        Post([this, group, through] {
          // Skip the compaction if the replica was deleted meanwhile.
          if (copies_.at(group).forgotten >= through) replicas_->Forget(group, through);
        });
      });
    } else if (said.kind == ReplicaStore::Entry::Kind::kMembers) {
      copy.change_after = 0;
      copy.barrier = 0;
      ProposeBarrier(group, copy);
      // The previous leader proposed this member's removal. Unless it resigns, it stays leader but
      // rejects all proposals.
      if (leads && !Contains(copy.store->members(), self())) replicas_->Resign(group);
    } else if (said.kind == ReplicaStore::Entry::Kind::kForget && said.through == 0) {
      copy.barrier = entry.index;
      if (copy.doubt != 0 && said.token == copy.doubt) {
        copy.doubt = 0;
        if (leads && copy.led_term == state.term) options_.owner.OnSure(group, true);
      }
    } else if (entry.data.empty() && leads && state.term == entry.term) {
      copy.caught_up = entry.term;
    }
  }
}

void RaftHost::BecomeLeader(GroupId group, Copy& copy) {
  copy.led_term = copy.caught_up;
  copy.reported.reset();
  copy.barrier = 0;
  copy.doubt = 0;
  ProposeBarrier(group, copy);
  const bool unheard = std::exchange(copy.unheard, false);
  threads_.leads([this, group, term = copy.led_term, unheard, store = copy.store.get()] {
    store->Lead(term);
    threads_.wake();
    options_.owner.OnLeading(group, term, unheard);
  });
}

void RaftHost::ReconcileLeadership() {
  for (auto& [group, copy] : copies_) {
    const Replicas::State& state = replicas_->state(group);
    if (state.role == Role::kBroken) SetOutdated(group, replicas_->why_broken(group));
    const bool leads = state.role == Role::kLeader;
    if (copy.led_term != 0 && (!leads || state.term != copy.led_term)) StepDown(group, copy);
    if (state.role == Role::kReplaced) {
      if (copy.state == CopyState::kActive) Supersede(group, copy, state.term);
      continue;
    }
    if (leads && Mutated(Mutant::kLeadsTooEarly)) copy.caught_up = state.term;
    if (copy.led_term == 0 && leads && state.term == copy.caught_up) BecomeLeader(group, copy);
  }
}

void RaftHost::StepDown(GroupId group, Copy& copy) {
  const Term led = std::exchange(copy.led_term, 0);
  if (led == 0) return;
  copy.proposal.reset();
  copy.reads.Fail();
  copy.store->StepDown(led);
  threads_.leads([this, group, store = copy.store.get()] {
    store->Yield();
    options_.owner.OnLeading(group, 0, false);
  });
}

void RaftHost::CompactLog(GroupId group, Copy& copy) {
  if (copy.led_term == 0) return;
  // A node that is fetching a snapshot needs the entries after it. If they fill the disk, compact
  // anyway; that node then needs another snapshot.
  if (ticks_ < copy.leaving_until && !space_.full()) return;
  LogIndex through = copy.store->applied();
  const bool is_large = copy.bytes >= options_.log_bytes || through - copy.forgotten >= kLogEntries;
  const bool has_turn = (ticks_ + group * kLogTurnTicks) % options_.log_ticks == 0;
  if (!is_large && !(has_turn && copy.bytes >= kLogBytesMin)) return;
  if (copy.bytes < options_.log_bytes_max) {
    for (const auto& stored : replicas_->state(group).stored) {
      through = std::min(through, stored.last);
    }
  }
  if (through <= copy.forgotten) return;
  replicas_->Propose(group, ReplicaStore::EncodeForget(through), 0);
}

// ---- members

bool RaftHost::IsFirst(const Copy& copy) const {
  if (copy.superseded) return false;
  // A node that crashed before it had deleted its replica is still an initial member.
  const bool has_gone = copy.dropped && copy.store->applied() == 0;
  return Contains(copy.first, self()) && !has_gone;
}

RaftMembers RaftHost::MembersOf(const Copy& copy) const {
  if (copy.superseded) return {};
  RaftMembers members = copy.store->members();
  if (members.empty() && IsFirst(copy)) members = copy.first;
  // The operator may have renamed a node since the membership was stored.
  for (const auto& [node_id, id] : nodes_) {
    for (RaftMember& member : members) {
      if (member.id == id) member.node = node_id;
    }
  }
  return members;
}

void RaftHost::ReconcileMembers(GroupId group, Copy& copy) {
  if (copy.led_term == 0 || ticks_ < copy.change_after) return;
  RaftMembers members = MembersOf(copy);
  for (auto member = members.begin(); member != members.end(); ++member) {
    const auto node = nodes_.find(member->node);
    if (node == nodes_.end() || node->second == member->id) continue;
    const MemberId gone = member->id;
    members.erase(member);
    return ProposeChange(group, copy, MemberChange::kRemove, gone, members);
  }
  for (const std::string& keeper : copy.keepers) {
    const auto node = nodes_.find(keeper);
    if (node == nodes_.end() || Contains(members, node->second)) continue;
    members.push_back({.node = keeper, .id = node->second, .learner = true});
    return ProposeChange(group, copy, MemberChange::kAddLearner, node->second, members);
  }
  for (RaftMember& member : members) {
    if (!member.learner || !HasNearlyAll(group, member.id)) continue;
    member.learner = false;
    return ProposeChange(group, copy, MemberChange::kAddVoter, member.id, members);
  }
  if (!keepers_agreed_ || copy.barrier == 0 || !Lacking(group, copy).empty()) return;
  for (auto member = members.begin(); member != members.end(); ++member) {
    const auto& keepers = copy.keepers;
    // A leader does not remove itself. It hands over soon, and its successor removes it.
    if (member->id == self() ||
        std::find(keepers.begin(), keepers.end(), member->node) != keepers.end()) {
      continue;
    }
    const MemberId gone = member->id;
    members.erase(member);
    return ProposeChange(group, copy, MemberChange::kRemove, gone, members);
  }
}

void RaftHost::ProposeChange(GroupId group, Copy& copy, MemberChange change, MemberId member,
                             const RaftMembers& members) {
  copy.change_after = ticks_ + kChangeTicks;
  replicas_->Propose(group, change, member, TextOf(members));
}

LogIndex RaftHost::StoredBy(GroupId group, MemberId member) const {
  for (const auto& stored : replicas_->state(group).stored) {
    if (stored.member == member) return stored.last;
  }
  return 0;
}

bool RaftHost::HasNearlyAll(GroupId group, MemberId member) const {
  const Replicas::State& state = replicas_->state(group);
  const LogIndex stored = StoredBy(group, member);
  // Zero means that the member is new and has no snapshot yet.
  return stored != 0 && stored + kNearly >= state.commit;
}

void RaftHost::ProposeBarrier(GroupId group, Copy& copy) {
  if (copy.led_term == 0) return;
  copy.barrier_after = ticks_ + kChangeTicks;
  replicas_->Propose(group, ReplicaStore::EncodeForget(0, copy.doubt), 0);
}

std::vector<std::string> RaftHost::Lacking(GroupId group, const Copy& copy) const {
  const RaftMembers members = MembersOf(copy);
  std::vector<std::string> lacking;
  for (const std::string& keeper : copy.keepers) {
    const auto node = nodes_.find(keeper);
    const bool whole = node != nodes_.end() &&
                       std::any_of(members.begin(), members.end(), [&](const RaftMember& member) {
                         return member.id == node->second && !member.learner &&
                                HasNearlyAll(group, member.id) &&
                                StoredBy(group, member.id) >= copy.barrier;
                       });
    if (!whole) lacking.push_back(keeper);
  }
  return lacking;
}

void RaftHost::ReportView(GroupId group, Copy& copy) {
  if (copy.led_term == 0 || copy.barrier == 0) return;
  LeaderView view{.term = copy.led_term, .lacking = Lacking(group, copy), .as_of = copy.barrier};
  for (const RaftMember& member : MembersOf(copy)) view.members.push_back(member.id);
  if (view == copy.reported) return;
  copy.reported = std::move(view);
  options_.owner.OnMembers(group, *copy.reported);
}

void RaftHost::TakeCopy(GroupId group, MemberId from) {
  replicas_->Pause(group);
  copies_.at(group).state = CopyState::kPaused;
  const bool began = IsFirst(copies_.at(group));
  const Term term = replicas_->state(group).term;
  threads_.leads([this, group, from, began, term, store = Find(group)] {
    const bool taken =
        store->Replace(CopyExchange::ArrivingIn(FolderOf(group)), self(), began, term);
    // Delete a rejected snapshot.
    std::error_code ignored;
    if (!taken) std::filesystem::remove_all(CopyExchange::ArrivingIn(FolderOf(group)), ignored);
    Post([this, group, from, taken] {
      Copy& own = copies_.at(group);
      own.state = CopyState::kActive;
      if (!taken) return replicas_->Resume(group);
      own.superseded = false;
      own.forgotten = own.store->applied();
      own.bytes = 0;
      replicas_->Install(group, from, {own.store->applied(), own.store->applied_term()},
                         IdsOf(MembersOf(own)));
    });
  });
}

}  // namespace belfry::replicas
