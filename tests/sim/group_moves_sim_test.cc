// SPDX-License-Identifier: Apache-2.0
//
// The real Dispatcher and Progress of a group that changes nodes, on purpose or by a crash. Its
// workers stay alive, its deadline is never reached, and it orders by key.
//
//   M1  Each job is acknowledged in the end, and no attempt is used up.
//   M2  A job starts again only if a crash came within 100 ms of its delivery.
//   M3  A handler starts only when the handlers of earlier jobs with its key have finished.
//   M4  An attempt whose job has started again is voided within one heartbeat.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/groups/dispatcher.h"
#include "broker/groups/settings.h"
#include "tests/sim/seed_count.h"

namespace belfry::sim {
namespace {

using std::chrono::milliseconds;

struct GroupMoves {
  // Crashes also lose replies now and then, as the move of a worker's session does.
  bool crashes = false;
  bool sends_inventories = true;
  bool stores_attempts_before_a_move = true;
  bool heeds_voided = true;
};

class MovingGroup final : private groups::Mailboxes {
 public:
  MovingGroup(uint64_t seed, GroupMoves options) : random_(seed), options_(options) {
    settings_.set_deadline_ms(3'600'000);
    settings_.set_tries(1);
    settings_.set_order_by_key(true);
    // Some groups have enough attempts in flight for pages.
    const bool is_large = seed % 8 == 0;
    jobs_.resize(is_large ? 700 : 60);
    for (Job& job : jobs_) job.key = Below(is_large ? 400 : 12);
    for (const char* mailbox : {"ann", "ben", "cal"}) {
      workers_[mailbox].concurrency = static_cast<uint32_t>(is_large ? 60 : 1 + Below(4));
    }
    Load();
  }

  // Returns the first violation, or an empty string.
  std::string Run() {
    for (int step = 0; step < 30'000 && violation_.empty(); ++step) {
      if (step < 2000 && dispatcher_ && Below(200) == 0) Leave();
      Step();
      if (dispatcher_ && read_ == jobs_.size() && dispatcher_->messages() == 0) return violation_;
      if (totals_.failed() != 0) return "M1: an attempt is used up";
    }
    return violation_.empty() ? "M1: a job is never acknowledged" : violation_;
  }

 private:
  struct Job {
    uint64_t key = 0;
    bool has_finished = false;
    bool may_start = true;
    uint64_t receipt = 0;
    Instant started_at{};
  };
  struct Handler {
    size_t job;
    Instant ends_at;
  };
  struct Worker {
    uint32_t concurrency = 1;
    // By receipt.
    std::map<uint64_t, Handler> running{};
    std::map<uint64_t, Instant> recent_results{};
    Instant heartbeat_at{};
  };

  uint64_t Below(uint64_t end) { return random_() % end; }

  // ---- the group

  void Load() {
    progress_.emplace();
    if (position_) progress_->Load("jobs", *position_);
    for (const auto& [number, page] : pages_) {
      if (page) progress_->LoadPage("jobs", number, *page);
    }
    read_ = progress_->ResumeOf("jobs").value_or(core::Position()).offset;
    reads_from_ = now_ + milliseconds(Below(2) * Below(1500));
    dispatcher_.emplace(static_cast<groups::Mailboxes&>(*this), *progress_, settings_, totals_,
                        random_() >> 12);
    dispatcher_->InheritAttempts(now_);
  }

  void Save() {
    for (groups::Progress::Change& change : progress_->TakeChanges(1)) {
      position_ = change.position;
      for (const auto& [number, page] : change.pages) pages_[number] = page;
    }
  }

  void Leave() {
    if (options_.crashes) {
      for (Job& job : jobs_)
        job.may_start = job.may_start || now_ - job.started_at <= milliseconds(100);
    } else {
      if (options_.stores_attempts_before_a_move) dispatcher_->StoreAttempts(/*moves=*/true);
      Save();
      for (const auto& request : dispatcher_->IntroduceWorkers()) requests_.push_front(request);
    }
    dispatcher_.reset();
    loads_at_ = now_ + milliseconds(Below(1000));
  }

  void Step() {
    now_ += milliseconds(10);
    for (auto& [mailbox, worker] : workers_) Work(mailbox, worker);
    if (!dispatcher_ && options_.crashes) requests_.clear();
    if (!dispatcher_ && now_ >= loads_at_) Load();
    if (!dispatcher_) return;
    for (const auto& request : std::exchange(requests_, {})) dispatcher_->OnRequest(request, now_);
    for (uint64_t left = Below(20); left > 0 && now_ >= reads_from_ && read_ < jobs_.size();
         --left) {
      const std::string key = std::to_string(jobs_[read_].key);
      Ref<core::Record> record =
          core::Record::Encode({.topic = "jobs", .payload = "", .key = key, .headers = {}}, {});
      record->Place({1, read_++});
      dispatcher_->Add(std::move(record), now_);
    }
    if (now_.time_since_epoch() % milliseconds(50) == Duration(0)) {
      dispatcher_->Tick(now_);
      Save();
    }
    dispatcher_->Dispatch(now_, /*more_coming=*/false);
  }

  // ---- workers

  bool IsConnected(const std::string& /*mailbox*/) override { return true; }

  void Send(const std::string& mailbox, std::string_view bytes) override {
    v1::GroupReply reply;
    ASSERT_TRUE(reply.ParseFromString(std::string(bytes)));
    if (options_.crashes && reply.voided().empty() && Below(30) == 0) return;
    Worker& worker = workers_.at(mailbox);
    for (const uint64_t receipt : reply.voided()) {
      if (options_.heeds_voided) worker.running.erase(receipt);
    }
    for (const v1::GroupDelivery& delivery : reply.deliveries()) {
      Job& job = jobs_.at(delivery.offset());
      if (!std::exchange(job.may_start, false)) violation_ = "M2: a job starts again";
      for (size_t before = 0; before < delivery.offset(); ++before) {
        if (jobs_[before].key == job.key && !jobs_[before].has_finished)
          violation_ = "M3: a job overtakes one with its key";
      }
      job.receipt = delivery.id();
      job.started_at = now_;
      worker.running[delivery.id()] = {delivery.offset(),
                                       now_ + milliseconds(Below(Below(4) == 0 ? 6000 : 100))};
    }
  }

  void Work(const std::string& mailbox, Worker& worker) {
    v1::GroupRequest request;
    for (const auto& [receipt, handler] : worker.running) {
      Job& job = jobs_[handler.job];
      if (receipt != job.receipt &&
          now_ - std::max(job.started_at, loads_at_) > milliseconds(1100)) {
        violation_ = "M4: a superseded handler runs on";
      }
      if (now_ < handler.ends_at) continue;
      job.has_finished = true;
      request.add_done(receipt);
      if (now_ - job.started_at >= milliseconds(50)) worker.recent_results[receipt] = now_;
    }
    for (const uint64_t receipt : request.done()) worker.running.erase(receipt);
    if (now_ >= worker.heartbeat_at) {
      worker.heartbeat_at = now_ + milliseconds(950 + Below(50));
      if (options_.sends_inventories) FillInventory(worker, *request.mutable_inventory());
    } else if (request.done().empty()) {
      return;
    }
    request.set_mailbox(mailbox);
    request.set_parallel(worker.concurrency);
    request.set_window(worker.concurrency);
    request.set_held(static_cast<uint32_t>(worker.running.size()));
    requests_.push_back(request);
  }

  void FillInventory(const Worker& worker, v1::GroupRequest::Inventory& inventory) const {
    for (const auto& [receipt, handler] : worker.running) inventory.add_held(receipt);
    for (const auto& [receipt, time] : worker.recent_results) {
      if (now_ - time < std::chrono::seconds(10)) inventory.add_done(receipt);
    }
  }

  std::mt19937_64 random_;
  const GroupMoves options_;
  std::string violation_;
  Instant now_ = Instant() + std::chrono::hours(1);
  std::vector<Job> jobs_;
  std::map<std::string, Worker> workers_;
  std::deque<v1::GroupRequest> requests_;

  std::optional<v1::StoredPosition> position_;
  std::map<uint64_t, std::optional<v1::StoredPosition>> pages_;
  v1::GroupSettings settings_ = groups::DefaultSettings("g");
  v1::GroupStatus totals_;
  std::optional<groups::Progress> progress_;
  // Empty between two nodes.
  std::optional<groups::Dispatcher> dispatcher_;
  Instant loads_at_{};
  Instant reads_from_{};
  size_t read_ = 0;
};

std::string FirstViolationOf(GroupMoves options) {
  for (uint64_t seed = 1; seed <= SeedCount(100); ++seed) {
    const std::string violation = MovingGroup(seed, options).Run();
    if (!violation.empty()) return violation + ", with seed " + std::to_string(seed);
  }
  return "";
}

TEST(GroupMovesSimulation, APlannedMoveRepeatsNoJob) {
  EXPECT_EQ(FirstViolationOf({}), "");
  EXPECT_EQ(FirstViolationOf({.sends_inventories = false}), "");
}

TEST(GroupMovesSimulation, ACrashRepeatsOnlyItsLastMoments) {
  EXPECT_EQ(FirstViolationOf({.crashes = true}), "");
}

TEST(GroupMovesSimulation, NoticesEachMissingPart) {
  using testing::StartsWith;
  EXPECT_THAT(FirstViolationOf({.stores_attempts_before_a_move = false}), StartsWith("M2"));
  EXPECT_THAT(FirstViolationOf({.crashes = true, .sends_inventories = false}), StartsWith("M2"));
  EXPECT_THAT(FirstViolationOf({.crashes = true, .heeds_voided = false}), StartsWith("M4"));
}

}  // namespace
}  // namespace belfry::sim
