// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/resume/resume.h"

#include <chrono>
#include <filesystem>
#include <limits>
#include <optional>
#include <set>

#include "broker/core/commit_dispatcher.h"
#include "tests/sim/folder.h"
#include "tests/sim/hosts/node_stores.h"
#include "tests/sim/resume/room_clients.h"
#include "tests/sim/scheduler.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::sim {
namespace {

// One life of the node.
struct SingleProcess {
  SingleProcess(const std::string& folder, const Clock& time) {
    core.clock.Advance(time.Now() - core.clock.Now());
    dispatcher.Connect(0, hints);
    stores.emplace(folder, core.node, dispatcher, core.clock, log);
    stores->Start(RoomClients::Rules(/*replicas=*/1));
    core.node.replay = &stores->catalog();
  }
  // The stores hand on their last commits when the catalog is gone.
  ~SingleProcess() { core.node.replay = nullptr; }
  SingleProcess(const SingleProcess&) = delete;
  SingleProcess& operator=(const SingleProcess&) = delete;

  test::HandDrivenNode core;
  observability::Log log{core.clock, observability::LogLevel::kError,
                         observability::LogFormat::kText, [](std::string_view) {}};
  test::BoundedInbox hints{std::numeric_limits<size_t>::max()};
  core::CommitDispatcher dispatcher{core.node};
  std::optional<NodeStores> stores;
};

class ResumeRun {
 public:
  explicit ResumeRun(uint64_t seed) : random_(seed) { process_.emplace(DataFolder(), clock_); }
  ~ResumeRun() { clients_.OnBrokerEnds(process_->core.broker()); }
  ResumeRun(const ResumeRun&) = delete;
  ResumeRun& operator=(const ResumeRun&) = delete;

  ResumeResult Run() {
    for (int round = 0; round < kRounds && history().problem().empty(); ++round) {
      // A backup has the groups, which the first round creates.
      const bool restores = round != 0 && random_.OneIn(4);
      const size_t steps_per_kill = random_.OneIn(3) ? random_.Between(100, 400) : 0;
      const bool lags = random_.OneIn(3);
      const size_t backup_at = random_.Below(kSteps);
      const size_t restore_at = random_.Between(backup_at, kSteps - 1);
      for (size_t step = 0; step < kSteps && history().problem().empty(); ++step) {
        if (restores && step == backup_at) CopyFolder(DataFolder(), BackupFolder());
        if (restores && step == restore_at) Restore();
        if (steps_per_kill != 0 && random_.OneIn(steps_per_kill)) Kill();
        if (lags && random_.OneIn(40)) Lag();
        clients_.Step();
        Tick();
      }
      hints_lag_until_ = {};
      clients_.EndRound([this] { Tick(); });
    }
    result_.problem = history().problem();
    result_.delivered = clients_.delivered();
    result_.gaps = clients_.gaps();
    return result_;
  }

 private:
  static constexpr int kRounds = 3;
  static constexpr size_t kSteps = 300;
  static constexpr Duration kStep = std::chrono::milliseconds(50);

  PublishHistory& history() { return clients_.history(); }
  std::string DataFolder() const { return folder_.path() + "/data"; }
  std::string BackupFolder() const { return folder_.path() + "/backup"; }

  void Tick() {
    scheduler_.Advance(kStep);
    clock_.Advance(kStep);
    process_->core.clock.Advance(kStep);
    if (++ticks_ % 20 == 0) {
      process_->stores->Trim();
      process_->core.broker().Tick();
      CountForgotten();
    }
    for (size_t turns = random_.Between(1, 3); turns > 0; --turns) {
      scheduler_.RunOthers(random_.Between(3, 100));
      if (clock_.Now() >= hints_lag_until_) process_->hints.Drain(process_->core.broker());
      process_->core.Turn(0);
    }
  }
  void CountForgotten() {
    for (const std::string& topic : history().topics()) {
      if (process_->stores->catalog().Find(topic).topic) {
        with_logs_.insert(topic);
      } else {
        result_.forgotten += with_logs_.erase(topic);
      }
    }
  }

  void Lag() {
    const Duration time = std::chrono::milliseconds(random_.Below(1500));
    if (random_.OneIn(2)) return scheduler_.StallOne(3 * time);
    // Six times as long is longer than it takes to forget a log.
    const int times = random_.OneIn(2) ? 6 : 1;
    if (times != 1) history().Excuse(PublishHistory::InMemory);
    if (clock_.Now() > hints_lag_until_ + kStep) hints_lag_until_ = clock_.Now() + times * time;
  }
  void RestartFrom(const std::string& files) {
    clients_.OnBrokerEnds(process_->core.broker());
    process_.reset();
    std::filesystem::remove_all(DataFolder());
    std::filesystem::rename(files, DataFolder());
    with_logs_.clear();
    process_.emplace(DataFolder(), clock_);
  }
  // The store cannot tell this from a power cut.
  void Kill() {
    history().Note("the node is killed");
    history().OnCommitsLost([](const TopicSettings& settings) {
      return settings.replay == ReplayKind::kMemory || settings.durability == Durability::kAsync;
    });
    const std::string left = DataFolder() + "-left";
    CopyFolder(DataFolder(), left);
    RestartFrom(left);
    ++result_.restarts;
  }
  void Restore() {
    history().Note("the node is restored");
    history().OnCommitsLost(PublishHistory::All);
    std::filesystem::remove(BackupFolder() + "/store/tip");
    RestartFrom(BackupFolder());
    ++result_.restores;
  }

  Prng random_;
  Scheduler scheduler_{random_, random_.Between(3, 50)};
  const Folder folder_;
  const LightRocksDb rocksdb_;
  ManualClock clock_;
  size_t ticks_ = 0;
  Instant hints_lag_until_{};
  std::set<std::string> with_logs_;
  ResumeResult result_;
  std::optional<SingleProcess> process_;
  RoomClients clients_{clock_, random_, [this] { return &process_->core.broker(); }};
};

}  // namespace

ResumeResult RunResume(uint64_t seed) { return ResumeRun(seed).Run(); }

}  // namespace belfry::sim
