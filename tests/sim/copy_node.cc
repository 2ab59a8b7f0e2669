// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/copy_node.h"

#include <fmt/format.h>

#include <deque>
#include <filesystem>
#include <functional>
#include <utility>
#include <vector>

#include "broker/store/recovery/fail_stop.h"

namespace belfry::sim {

using replicas::RaftHost;
using store::RocksStore;

class CopyNode::OnDisk {
 public:
  explicit OnDisk(CopyNode& node) {
    RocksStore::AdaptEach([&node](RocksStore&, rocksdb::DBOptions& options) {
      if (node.started_) node.MayEndBeforeOpening();
      options.env = &node.disk_;
      // The one of merge_room.h removes files beside it.
      options.sst_file_manager = nullptr;
      // Sixteen threads for each family would take most of the time.
      options.max_file_opening_threads = 1;
      // A process that is gone writes nothing.
      options.avoid_flush_during_shutdown = true;
    });
  }
  ~OnDisk() { RocksStore::AdaptEach({}); }
  OnDisk(const OnDisk&) = delete;
  OnDisk& operator=(const OnDisk&) = delete;
};

// What lives no longer than the node's process.
struct CopyNode::Process {
  // What a thread has to do, in this order.
  struct Queue {
    std::deque<std::function<void()>> works{};
    bool at_work = false;
  };

  explicit Process(CopyNode& node)
      : disk(node.disk_),
        threads{.wake = [this] { woken = true; },
                .leads = ExecutorOf(leads),
                .copies = ExecutorOf(copies),
                .dispatch = ExecutorOf(dispatch),
                .read = ExecutorOf(read),
                .keepers = keepers,
                .clock = node.around_.clock},
        host(node.OptionsOfHost(), threads),
        recovery(node, node.around_.clock, node.around_.log) {}

  store::Executor ExecutorOf(Queue& queue) {
    return [this, &queue](std::function<void()> work) {
      queue.works.push_back(std::move(work));
      while (may_wait && !queue.at_work && !queue.works.empty()) RunOne(queue);
    };
  }
  void RunOne(Queue& queue) {
    const std::function<void()> work = std::move(queue.works.front());
    queue.works.pop_front();
    queue.at_work = true;
    const bool waits = std::exchange(may_wait, true);
    // What it cannot write any more, or not read, never happened.
    std::function<void()> outer = std::exchange(store::end_process, [this] {
      if (disk.cut()) throw PowerCut();
    });
    try {
      work();
    } catch (const PowerCut&) {
    }
    store::end_process = std::move(outer);
    may_wait = waits;
    queue.at_work = false;
  }

  const SimDisk& disk;
  Queue leads;
  Queue copies;
  Queue dispatch;
  Queue read;
  Queue reactor;
  // Other than turns, threads wait for each other: what they post is done before they go on.
  bool may_wait = false;
  bool woken = false;
  // Without a thread: retention never begins.
  store::KeeperThread keepers;
  const store::GroupThreads threads;
  RaftHost host;
  replicas::GroupRecovery recovery;
};

CopyNode::CopyNode(Around around) : around_(std::move(around)) {}

CopyNode::~CopyNode() {
  if (runs()) CutPower(0, SimDisk::Loss::kNothing);
}

RaftHost::Options CopyNode::OptionsOfHost() {
  // Small, so that logs are forgotten, and members read what they send.
  return {.directory = around_.folder,
          .disk = {.free_min = 1 << 20,
                   .ballast = 0,
                   .recent_values_bytes = 16 * size_t{3000},
                   .random = [this] { return around_.random.Next() | 1; }},
          .log_bytes = 2000,
          .log_bytes_max = 10'000,
          .raft = {.election_ticks = RaftHost::kElectionTicks,
                   .heartbeat_ticks = 2,
                   .message_bytes_max = 1000,
                   .cache_bytes = 1000},
          .owner = *this,
          .listener = *this,
          .clock = around_.clock,
          .log = around_.log};
}

// ---- the process

void CopyNode::Open() {
  ++life_;
  const OnDisk on_disk(*this);
  process_ = std::make_unique<Process>(*this);
  if (const Status opened = host().Open(); !opened.ok()) return Refuse(opened);
  id_ = host().self();
}

void CopyNode::Start(const std::vector<std::string>& keepers) {
  if (!runs()) Open();
  if (!runs()) return;
  std::vector<RaftHost::Group> groups;
  for (const auto& [group, truth] : around_.truths) {
    groups.push_back({.id = group, .members = around_.first, .keepers = keepers});
  }
  Status started;
  {
    const OnDisk on_disk(*this);
    host().Start(groups, [&started](const Status& how) { started = how; });
    host().Turn();
  }
  if (!started.ok()) return Refuse(started);
  started_ = true;
  has_old_disk_ = false;
  Look();
}

void CopyNode::Fail(std::string_view what) {
  around_.truths.begin()->second.Fail(fmt::format("node {}: {}", name(), what));
}

void CopyNode::Refuse(const Status& why) {
  refuses_ = !disk_.cut() && torn_ && why.code() == StatusCode::kDataLoss;
  if (!disk_.cut() && !refuses_) Fail(MessageOf(why));
  End();
}

void CopyNode::End() {
  const OnDisk on_disk(*this);
  // They may be about to use a store that was not opened any more.
  if (disk_.cut()) process_->copies.works.clear();
  process_->may_wait = true;
  host().End();
  process_.reset();
  started_ = false;
  looked_at_.clear();
  if (!disk_.cut()) return;
  torn_ = disk_.Restart(around_.random.Next());
  LoseRenames();
}

void CopyNode::Stop() {
  if (!runs()) return;
  for (const GroupId group : host().groups()) copy(group).Flush();
  End();
  const auto all = std::filesystem::copy_options::recursive;
  const std::string old = around_.folder + "-old";
  if (!std::filesystem::exists(old)) std::filesystem::copy(around_.folder, old, all);
}

void CopyNode::CutPower(uint32_t after, SimDisk::Loss loss) {
  // Also in the middle of the next start.
  if (after != 0 || runs()) disk_.CutPower(after, loss);
  if (after == 0 && runs()) End();
}

void CopyNode::MayEndBeforeOpening() {
  const bool now = disk_.cut() || around_.random.OneIn(8);
  // A process that cannot open what it has put in place ends the simulation, too: so the power goes
  // before that, or later.
  if (now || disk_.ends_soon()) disk_.CutPower(now ? 0 : 1000, SimDisk::Loss::kEnds);
  if (now) throw PowerCut();
}

void CopyNode::LoseRenames() {
  for (const auto& [group, truth] : around_.truths) {
    const std::filesystem::path copy = fmt::format("{}/group-{}", around_.folder, group);
    if (!std::filesystem::exists(copy / "replaced")) continue;
    const size_t lost = around_.random.Below(3);
    if (lost > 0) std::filesystem::remove_all(copy / "db");
    if (lost > 1) std::filesystem::rename(copy / "replaced", copy / "db");
  }
}

void CopyNode::LoseDisk() {
  CutPower(0, SimDisk::Loss::kEnds);
  std::filesystem::remove_all(around_.folder);
  std::error_code none;
  std::filesystem::rename(around_.folder + "-old", around_.folder, none);
  has_old_disk_ = !none;
  torn_ = refuses_ = false;
}

// ---- what it does

RaftHost& CopyNode::host() const { return process_->host; }
replicas::GroupRecovery& CopyNode::recovery() const { return process_->recovery; }

void CopyNode::Answer(const peer::v1::LookQuestion& question,
                      const replicas::GroupRecovery::Reply& reply) {
  recovery().Answer(question.remains(), reply);
}

void CopyNode::Ask(const std::string& node_id, peer::v1::LookQuestion question,
                   cluster::Looks::Done done) {
  around_.network.Ask(*this, node_id, std::move(question), std::move(done));
}

void CopyNode::Post(std::function<void()> work) {
  process_->reactor.works.push_back(std::move(work));
}

void CopyNode::Turn() {
  if (!runs()) return;
  process_->woken = false;
  host().Turn();
  Look();
}

bool CopyNode::Work() {
  if (!runs()) return false;
  std::vector<Process::Queue*> busy;
  for (Process::Queue* const queue : {&process_->leads, &process_->copies, &process_->dispatch,
                                      &process_->read, &process_->reactor}) {
    if (!queue->works.empty()) busy.push_back(queue);
  }
  if (busy.empty()) return false;
  {
    const OnDisk on_disk(*this);
    process_->RunOne(*busy[around_.random.Below(busy.size())]);
  }
  // Turns apply entries, and another copy brings its own.
  for (const auto& [group, applied] : looked_at_) {
    if (copy(group).applied() > applied) ++copies_taken_;
  }
  Look();
  return true;
}

void CopyNode::RunAll() {
  do {
    Turn();
    while (Work()) {
    }
  } while (runs() && process_->woken);
}

void CopyNode::Look() {
  if (disk_.cut()) return End();
  if (host().outdated()) Fail("has forgotten what it had stored");
  for (auto& [group, truth] : around_.truths) {
    const replicas::LogIndex applied = copy(group).applied();
    if (std::exchange(looked_at_[group], applied) == applied) continue;
    truth.LookAtCopy(id(), CopyTruth::ProgressOf(copy(group)), copy(group).rows());
  }
}

void CopyNode::Merge() {
  if (!runs()) return;
  for (const GroupId group : host().groups()) copy(group).rows().MergeOldest();
  Look();
}

void CopyNode::Send(GroupId group, replicas::MemberId to, std::string_view message) {
  if (disk_.cut()) return;
  around_.truths.at(group).LookAtMessage(id(), message);
  around_.network.Send(*this, group, to, message);
}

void CopyNode::OnLeading(GroupId group, replicas::Term term, bool) {
  if (term == 0 || disk_.cut()) return;
  around_.truths.at(group).LookAtLeader(term, id(), CopyTruth::ProgressOf(copy(group)));
}

void CopyNode::OnMembers(GroupId group, const RaftHost::LeaderView& known) {
  if (!disk_.cut()) around_.network.TellMembers(group, known);
}

void CopyNode::OnCommits(std::vector<core::Commit> commits) {
  if (disk_.cut()) return;
  for (const core::Commit& commit : commits) {
    for (const core::Settled& settled : commit.settled) {
      around_.network.Settle(*this, *commit.topic, settled);
    }
  }
}

}  // namespace belfry::sim
