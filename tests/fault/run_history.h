// SPDX-License-Identifier: Apache-2.0
//
// What happens in a run, told to the oracle: publishes and deliveries of the real client library,
// faults, processes. In the order of the calls, which is the order of the times.
//
//   faults landed: a fault counts when it hit something; a run whose faults did not land says
//   nothing, so it fails.
//
// Lifecycle: told until Judge, which reads it all. Threads: Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "belfry/message.h"
#include "belfry/publish.h"
#include "belfry/topic_attached.h"
#include "common/mutex.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/oracle/checker.h"
#include "tests/support/oracle/history_log.h"

namespace belfry::test {

// What a row comes to.
struct Tally {
  uint64_t acknowledged = 0;
  uint64_t lost = 0;
  uint64_t failed = 0;
  uint64_t unknown = 0;
  int faults = 0;
  int landed = 0;

  Tally& operator+=(const Tally& other);
  // The one line of a row: acknowledged, lost, faults landed, and `more` in brackets.
  void Print(std::string_view row, uint64_t seed, std::string_view more = {}) const;
};

class RunHistory {
 public:
  // `topics` by their numbers, from 1 on.
  explicit RunHistory(std::vector<std::string> topics);

  const std::vector<std::string>& topics() const { return topics_; }
  const std::string& TopicName(uint32_t number) const { return topics_[number - 1]; }

  // The payload that tells a message from all others: its number, and bytes that follow from it.
  static std::string PayloadOf(uint64_t pub_id, size_t bytes);

  void Invoked(uint64_t pub_id, uint32_t topic, std::string_view payload);
  void Settled(uint64_t pub_id, uint32_t topic, const PublishResult& outcome);
  // `flags` of event.h: kFinal, kLive.
  void Opened(uint32_t actor, uint32_t session, uint32_t topic, uint16_t flags);
  void Attached(uint32_t actor, uint32_t session, const TopicAttached& attached, uint16_t flags);
  void Delivered(uint32_t actor, uint32_t session, const Message& message);
  // A gap in what a replay subscription hears.
  void Lost(uint32_t actor, uint32_t session, const Gap& gap);
  void Closed(uint32_t actor, uint32_t session, uint32_t topic);
  void Floor(uint32_t topic, uint64_t epoch, uint64_t floor);
  // A log that the run itself has deleted.
  void Deleted(uint32_t topic, uint64_t epoch);

  void FaultBegins();
  void FaultEnds(bool landed);
  void NodeStarts(bool behind_its_tip = false);
  void NodeEnds(bool injected);

  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t failed() const { return failed_; }
  uint64_t unknown() const { return unknown_; }
  // Publishes without an outcome.
  uint64_t unsettled() const {
    const uint64_t settled = settled_;  // first: what settles meanwhile was invoked before
    return invoked_ - settled;
  }
  // Between an outcome and the next publish nothing may be under way for a moment. False: nothing
  // is published any more.
  bool WaitForUnsettled() const {
    return WaitFor([this] { return unsettled() > 0; });
  }
  int faults() const { return faults_; }
  int landed() const { return landed_; }

  // The oracle over everything; each violation fails the test, and so does a fault that did not
  // land.
  Tally Judge(uint64_t seed, const oracle::Rules& rules = {});

 private:
  void Add(const oracle::Event& event);
  uint32_t NumberOf(std::string_view topic) const;

  const std::vector<std::string> topics_;
  const TempFolder folder_;
  std::atomic<uint64_t> invoked_{0};
  std::atomic<uint64_t> settled_{0};
  std::atomic<uint64_t> acknowledged_{0};
  std::atomic<uint64_t> failed_{0};
  std::atomic<uint64_t> unknown_{0};
  int faults_ = 0;
  int landed_ = 0;
  Mutex mutex_;
  oracle::HistoryWriter writer_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::test
