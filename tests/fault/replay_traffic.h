// SPDX-License-Identifier: Apache-2.0
//
// The traffic of the rows that harm the store: publishers whose messages are stored, subscribers
// that read everything, and the end at which one fresh reader compares.
//
// Lifecycle: Start; then the row does its harm; Finish, with the broker healed and running, then
// RunHistory::Judge. Threads: Confined to the test.
#pragma once

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "tests/fault/replay_reader.h"
#include "tests/fault/replay_writer.h"
#include "tests/fault/run_history.h"

namespace belfry::test {

struct ReplayPlan {
  uint32_t publishers = 4;
  uint32_t subscribers = 4;
  size_t payload_max = 600;
  uint64_t unsettled_max = 64;
  // Where clients may go, too.
  std::vector<std::string> others{};
};

class ReplayTraffic {
 public:
  // The topics of the history are all below "log.".
  ReplayTraffic(RunHistory& history, const std::string& address, uint64_t seed,
                ReplayPlan plan = {});

  // False, and the test has failed: something did not come in a time far beyond what it takes.
  bool Start();
  // Waits until so many more have been acknowledged.
  bool WaitForAcknowledged(uint64_t more);
  // Another process of one subscriber takes over.
  bool ReincarnateOne();
  bool Finish();

  ReplayWriter& writer(size_t index) { return *writers_[index]; }
  ReplayReader& reader(size_t index) { return *readers_[index]; }
  size_t readers() const { return readers_.size(); }

 private:
  // All readers have had everything up to `ends`, by topic.
  bool WaitForReaders(const std::vector<Position>& ends);
  bool ReadAll(const std::vector<Position>& ends);
  bool NoteFloors();
  bool Fetch(Client& client, uint32_t topic, const TopicAttached& attached, const Position& end);

  RunHistory& history_;
  const ClientOptions client_;
  std::minstd_rand random_;
  std::vector<std::unique_ptr<ReplayReader>> readers_;
  std::vector<std::unique_ptr<ReplayWriter>> writers_;
  // Says at the end that all before has been stored.
  ReplayWriter last_words_;
};

// The time that a fault is given to come in: how a schedule passes, not what a test waits for.
void LetRun(std::chrono::milliseconds time);

// Of BELFRY_SEED, to do a run again; a new one otherwise.
uint64_t RunSeed();

}  // namespace belfry::test
