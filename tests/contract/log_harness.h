// SPDX-License-Identifier: Apache-2.0
//
// A TopicStore under test with everything around it: a listener that remembers, publishers that
// wait for their outcomes, reads that wait for their answers. One harness for every kind of log;
// LogKind says how a log is made and, if it outlives it, opened again.
//
// Threads: Thread-safe but for Open and Close. Waits end with a test failure after a minute.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/replicas/disk/raft_host.h"
#include "broker/store/log/empty_logs.h"
#include "broker/store/log/topic_store.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {

inline constexpr auto kWait = std::chrono::seconds(60);

// Remembers all commits, in the order they came; what was refused at once stands among them.
class RecordingListener final : public core::CommitListener {
 public:
  void OnCommits(std::vector<core::Commit> commits) override;

  // The outcome of the append with this waiter.
  core::Settled WaitFor(uint64_t waiter);
  bool stored(uint64_t waiter);
  std::vector<core::Commit> commits() const;
  // Called for each commit with records before it is remembered, on the log's thread.
  std::function<void(const core::Commit&)> on_commit{};

 private:
  mutable Mutex mutex_;
  Condition changed_;
  std::vector<core::Commit> commits_ BELFRY_GUARDED_BY(mutex_);
  std::map<uint64_t, std::pair<core::Settled, bool>> settled_ BELFRY_GUARDED_BY(mutex_);
};

// What a kind of log needs to be made. The directory is empty at first, and kept between openings.
struct LogSurroundings {
  RecordingListener listener{};
  ManualClock clock{};
  observability::LogLines lines{};
  observability::Log log{clock, observability::LogLevel::kDebug, observability::LogFormat::kText,
                         lines.Writer()};
  std::string directory{};
  // See DiskLogOptions; empty at first.
  std::string runtime_directory{};
  // Of what may wait.
  size_t queue_bytes = 64 << 20;
  // See DiskLogOptions.
  size_t recent_values_bytes = 32 << 20;
  HolderWatch* holders = nullptr;
  // Of the log on one disk.
  EmptyLogOptions empty_logs{};
  // Of a log that could not be opened.
  std::string open_error{};
};

// For the only member of its groups, which waits for nobody.
replicas::RaftHost::Options AloneIn(const std::string& directory, replicas::RaftHost::Owner& owner,
                                    LogSurroundings& around);

// Owns a log and whatever threads it runs on.
class OpenLog {
 public:
  virtual ~OpenLog() = default;
  virtual TopicStore& log() = 0;
};

struct LogKind {
  std::string name;
  // What it stores is there after it is opened again.
  bool durable;
  core::ReplayKind replay;
  std::function<std::unique_ptr<OpenLog>(LogSurroundings&)> open;
};
void PrintTo(const LogKind& kind, std::ostream* out);
LogKind DiskKind();
// The same log, in which only the values of the last write are recent.
LogKind WithValuesInRows(LogKind kind);
std::vector<LogKind> LogKinds();
// Each log, and those on disk also WithValuesInRows.
std::vector<LogKind> ValueLogKinds();

class LogHarness {
 public:
  explicit LogHarness(const LogKind& kind);

  // False: it could not be opened, and surroundings().open_error says why.
  bool Open() {
    surroundings_.open_error.clear();
    open_ = kind_.open(surroundings_);
    return open_ != nullptr;
  }
  void Close() { open_.reset(); }
  TopicStore& log() { return open_->log(); }
  RecordingListener& listener() { return surroundings_.listener; }
  ManualClock& clock() { return surroundings_.clock; }
  LogSurroundings& surroundings() { return surroundings_; }

  core::TopicSettings settings() const { return {.replay = kind_.replay}; }
  Ref<const core::ReplayTopic> Topic(std::string_view name) {
    return log().Create(name, settings());
  }

  // One PublishBatch of these sequences; payloads are "payload SEQUENCE" padded to `bytes`. Returns
  // its waiter.
  uint64_t Publish(const Ref<const core::ReplayTopic>& topic, std::string_view producer,
                   std::vector<core::SequenceRun> runs, size_t bytes = 0);
  core::Settled PublishAndWait(const Ref<const core::ReplayTopic>& topic, std::string_view producer,
                               std::vector<core::SequenceRun> runs, size_t bytes = 0) {
    return listener().WaitFor(Publish(topic, producer, std::move(runs), bytes));
  }
  core::ReadAnswer Read(core::ReadRequest request);
  core::Offset Locate(const Ref<const core::ReplayTopic>& topic, core::Landmark landmark);
  // Payloads without their padding, read in chunks of `bytes_max` from `from` on to the head.
  std::vector<std::string> ReadAll(const Ref<const core::ReplayTopic>& topic, core::Offset from = 0,
                                   size_t bytes_max = 256 << 10);
  void Trim();
  // Moves the clock until the topic's messages have expired and its log is forgotten.
  void Forget(std::string_view topic);

 private:
  const LogKind kind_;
  const test::TempFolder folder_;
  LogSurroundings surroundings_;
  std::atomic<uint64_t> last_waiter_{0};
  std::unique_ptr<OpenLog> open_;
};

// The payloads of a chunk, without their padding.
std::vector<std::string> PayloadsOf(const core::RecordBatch& chunk);
// "100..104=0 105!15": sequences and the base offset of each part, or its error.
std::string TextOf(const core::Settled& settled);

}  // namespace belfry::store
