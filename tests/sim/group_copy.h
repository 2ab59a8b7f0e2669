// SPDX-License-Identifier: Apache-2.0
//
// One node's copy of a group: the product's ReplicaStore, with a list of entries in place of raft.
// copies.h checks that raft behaves like that list. Here the simulation decides who leads, and when
// an entry is committed:
//
//     a change ─▶ Advance: proposed ─▶ Advance: committed, if no later term has begun
//
// A leader whose term is over does not know that until Depose. It serves what it has, and its
// changes wait.
//
// Threads: Confined to the simulation and its tasks.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/replicas/disk/replica_store.h"
#include "common/check.h"
#include "tests/sim/prng.h"
#include "tests/sim/task.h"
#include "tests/support/run_at_once.h"

namespace belfry::sim {

// What the members of a group have agreed on.
struct AgreedLog {
  replicas::Term term = 0;
  std::vector<std::pair<replicas::Term, std::string>> entries{};
};

class GroupCopy {
 public:
  GroupCopy(AgreedLog& agreed, uint64_t store_id, const std::string& directory,
            core::CommitListener& listener, const Clock& clock, observability::Log& lines,
            Prng& random, store::HolderWatch* holders = nullptr)
      : agreed_(agreed),
        threads_{.wake = [this] { AwaitCommit(); },
                 .leads = test::RunAtOnce,
                 .copies = test::RunAtOnce,
                 .dispatch = test::RunAtOnce,
                 .read = test::RunAtOnce,
                 .keepers = keepers_,
                 .clock = clock} {
    auto opened =
        replicas::ReplicaStore::Open({.directory = directory,
                                      .store_id = store_id,
                                      .options = {.free_min = 1 << 20,
                                                  .ballast = 0,
                                                  .random = [&random] { return random.Next() | 1; },
                                                  .holders = holders},
                                      .listener = listener,
                                      .clock = clock,
                                      .log = lines,
                                      .threads = threads_});
    BELFRY_CHECK(opened.ok());
    log_ = *std::move(opened);
  }

  replicas::ReplicaStore& log() const { return *log_; }
  // This node leads, and no later term has begun.
  bool is_current() const { return log_->leads() && log_->term() == agreed_.term; }

  // Begins the next term, with this node as leader.
  void Lead() {
    CatchUp();
    log_->Lead(++agreed_.term);
  }
  // `spread`: a proposed entry has reached the next leader.
  void Depose(bool spread) {
    if (proposed_ && spread && is_current()) agreed_.entries.emplace_back(agreed_.term, *proposed_);
    proposed_.reset();
    has_changes_ = false;
    log_->Yield();
  }
  void Advance() {
    if (!log_->leads()) return;
    const replicas::Term term = log_->term();
    if (!proposed_) {
      const rocksdb::WriteBatch* const changes = log_->Plan(term);
      if (changes != nullptr) proposed_ = replicas::ReplicaStore::Encode(term, 1, *changes);
      has_changes_ = proposed_.has_value();
    } else if (is_current()) {
      agreed_.entries.emplace_back(term, *std::exchange(proposed_, std::nullopt));
      CatchUp();
      log_->Finish(term);
    }
  }

 private:
  // The product is about to block until its change is stored, so a task has to pause here.
  void AwaitCommit() {
    has_changes_ = true;
    while (has_changes_ && Task::inside()) Task::Pause();
  }
  void CatchUp() {
    std::vector<replicas::LogEntry> entries;
    for (size_t at = log_->applied(); at < agreed_.entries.size(); ++at) {
      const auto& [term, data] = agreed_.entries[at];
      entries.push_back({.index = at + 1, .term = term, .data = data});
    }
    log_->Apply(entries);
  }

  AgreedLog& agreed_;
  // Without a thread: retention never begins.
  store::KeeperThread keepers_;
  const store::GroupThreads threads_;
  std::optional<std::string> proposed_;
  bool has_changes_ = false;
  std::unique_ptr<replicas::ReplicaStore> log_;
};

}  // namespace belfry::sim
