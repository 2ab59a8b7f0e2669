// SPDX-License-Identifier: Apache-2.0
#include "tests/contract/log_harness.h"

#include <fmt/format.h>

#include <filesystem>
#include <ostream>

#include "broker/replicas/disk/raft_driver.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/log/memory_log.h"
#include "common/wire/message_view.h"
#include "tests/support/rocksdb_races.h"

namespace belfry::store {
namespace {

using core::ReadAnswer;

class OpenMemoryLog final : public OpenLog {
 public:
  explicit OpenMemoryLog(LogSurroundings& around)
      : log_(around.listener, around.clock,
             {.dispatcher = [this](auto work) { dispatcher_->Post(std::move(work)); },
              .readers = [this](auto work) { readers_->Post(std::move(work)); },
              .queue_bytes = around.queue_bytes,
              .holders = around.holders}) {}
  // The threads end before the log, and have then run what was posted for it.
  ~OpenMemoryLog() override {
    readers_.reset();
    dispatcher_.reset();
  }
  TopicStore& log() override { return log_; }

 private:
  std::unique_ptr<Workers> dispatcher_ = std::make_unique<Workers>("test-dispatch", 1);
  std::unique_ptr<Workers> readers_ = std::make_unique<Workers>("test-reader", 2);
  MemoryLog log_;
};

class OpenDiskLog final : public OpenLog {
 public:
  explicit OpenDiskLog(LogSurroundings& around) {
    // What room the machine has is not what is tested.
    auto opened = DiskLog::Open({.directory = around.directory + "/store",
                                 .runtime_directory = around.runtime_directory,
                                 .free_min = 1 << 20,
                                 .ballast = 0,
                                 .queue_bytes = around.queue_bytes,
                                 .recent_values_bytes = around.recent_values_bytes,
                                 .holders = around.holders,
                                 .empty_logs = around.empty_logs},
                                around.listener, around.clock, around.log);
    if (opened.ok()) {
      log_ = std::move(*opened);
    } else {
      around.open_error = MessageOf(opened.status());
    }
  }
  bool opened() const { return log_ != nullptr; }
  TopicStore& log() override { return *log_; }

 private:
  std::unique_ptr<DiskLog> log_;
};

// The copy of a group that has one member, and waits for nobody.
class OpenReplicatedLog final : public OpenLog, private replicas::RaftHost::Owner {
 public:
  explicit OpenReplicatedLog(LogSurroundings& around) {
    auto opened =
        replicas::RaftDriver::Open(AloneIn(around.directory + "/replicas", *this, around));
    if (!opened.ok()) {
      around.open_error = MessageOf(opened.status());
      return;
    }
    driver_ = std::move(*opened);
    const Status started =
        driver_->Start({{.id = 1, .members = {{.node = "a", .id = driver_->self()}}}});
    EXPECT_TRUE(started.ok()) << started;
    leads_.get_future().wait();
  }
  bool opened() const { return driver_ != nullptr; }
  TopicStore& log() override { return *driver_->Find(1)->led(); }

 private:
  void Send(replicas::GroupId, replicas::MemberId, std::string_view) override {}
  void OnLeading(replicas::GroupId, replicas::Term, bool) override { leads_.set_value(); }

  std::promise<void> leads_;
  std::unique_ptr<replicas::RaftDriver> driver_;
};

std::string EncodePayload(uint64_t sequence, size_t bytes) {
  std::string payload = fmt::format("payload {}", sequence);
  if (payload.size() < bytes) {
    payload += ' ';
    payload.resize(bytes, '.');
  }
  return payload;
}

}  // namespace

replicas::RaftHost::Options AloneIn(const std::string& directory, replicas::RaftHost::Owner& owner,
                                    LogSurroundings& around) {
  return {.directory = directory,
          .tick = std::chrono::milliseconds(5),
          .disk = {.free_min = 1 << 20,
                   .ballast = 0,
                   .queue_bytes = around.queue_bytes,
                   .recent_values_bytes = around.recent_values_bytes,
                   .holders = around.holders},
          .owner = owner,
          .listener = around.listener,
          .clock = around.clock,
          .log = around.log};
}

void RecordingListener::OnCommits(std::vector<core::Commit> commits) {
  for (const core::Commit& commit : commits) {
    if (on_commit && !commit.records.empty()) on_commit(commit);
  }
  MutexLock lock(mutex_);
  for (core::Commit& commit : commits) {
    for (const core::Settled& settled : commit.settled) {
      const bool first = settled_.try_emplace(settled.owner.waiter, settled, commit.stored).second;
      // Waiter 0 is the broker itself, which removes values.
      EXPECT_TRUE(first || settled.owner.waiter == 0)
          << "a second outcome of waiter " << settled.owner.waiter;
    }
    commits_.push_back(std::move(commit));
  }
  changed_.notify_all();
}

core::Settled RecordingListener::WaitFor(uint64_t waiter) {
  MutexLock lock(mutex_);
  const auto deadline = std::chrono::steady_clock::now() + kWait;
  while (!settled_.contains(waiter)) {
    if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) {
      ADD_FAILURE() << "no outcome of waiter " << waiter;
      return {};
    }
  }
  return settled_.at(waiter).first;
}

bool RecordingListener::stored(uint64_t waiter) {
  WaitFor(waiter);
  MutexLock lock(mutex_);
  return settled_.at(waiter).second;
}

std::vector<core::Commit> RecordingListener::commits() const {
  MutexLock lock(mutex_);
  return commits_;
}

void PrintTo(const LogKind& kind, std::ostream* out) { *out << kind.name; }

LogKind DiskKind() {
  return {"Disk", true, core::ReplayKind::kDisk,
          [](LogSurroundings& around) -> std::unique_ptr<OpenLog> {
            auto opened = std::make_unique<OpenDiskLog>(around);
            if (!opened->opened()) return nullptr;
            return opened;
          }};
}

std::vector<LogKind> LogKinds() {
  return {{"Memory", false, core::ReplayKind::kMemory,
           [](LogSurroundings& around) { return std::make_unique<OpenMemoryLog>(around); }},
          DiskKind(),
          {"Replicated", true, core::ReplayKind::kDisk,
           [](LogSurroundings& around) -> std::unique_ptr<OpenLog> {
             auto opened = std::make_unique<OpenReplicatedLog>(around);
             if (!opened->opened()) return nullptr;
             return opened;
           }}};
}

LogKind WithValuesInRows(LogKind kind) {
  kind.name += "InRows";
  kind.open = [open = kind.open](LogSurroundings& around) {
    around.recent_values_bytes = 0;
    return open(around);
  };
  return kind;
}

std::vector<LogKind> ValueLogKinds() {
  std::vector<LogKind> kinds = LogKinds();
  for (const LogKind& kind : LogKinds()) {
    if (kind.replay == core::ReplayKind::kDisk) kinds.push_back(WithValuesInRows(kind));
  }
  return kinds;
}

LogHarness::LogHarness(const LogKind& kind) : kind_(kind) {
  surroundings_.directory = folder_.path();
  Open();
  EXPECT_EQ(surroundings_.open_error, "");
}

uint64_t LogHarness::Publish(const Ref<const core::ReplayTopic>& topic, std::string_view producer,
                             std::vector<core::SequenceRun> runs, size_t bytes) {
  core::Append append;
  append.topic = topic;
  append.producer_id = producer;
  for (const core::SequenceRun& run : runs) {
    for (uint64_t i = 0; i < run.count; ++i) {
      const std::string payload = EncodePayload(run.first + i, bytes);
      wire::PublishView publish;
      publish.topic = topic->name();
      publish.payload = payload;
      append.records.push_back(
          core::Record::Encode(publish, {.time_unix_us = clock().WallUnixMicros()}));
    }
  }
  append.sequences = std::move(runs);
  const uint64_t waiter = ++last_waiter_;
  append.owner = {.reactor = 0, .waiter = waiter};
  topic->log().Append(std::move(append));
  return waiter;
}

ReadAnswer LogHarness::Read(core::ReadRequest request) {
  std::promise<ReadAnswer> answer;
  log().Read(std::move(request), [&](ReadAnswer read) { answer.set_value(std::move(read)); });
  auto future = answer.get_future();
  // Waits without end if there is no answer: the promise has to outlive the read.
  EXPECT_EQ(future.wait_for(kWait), std::future_status::ready) << "no answer to a read";
  return future.get();
}

core::Offset LogHarness::Locate(const Ref<const core::ReplayTopic>& topic,
                                core::Landmark landmark) {
  std::promise<core::Offset> answer;
  log().Locate(topic, landmark, [&](ErrorCode error, core::Offset offset) {
    EXPECT_EQ(error, ErrorCode::kNone);
    answer.set_value(offset);
  });
  return answer.get_future().get();
}

std::vector<std::string> LogHarness::ReadAll(const Ref<const core::ReplayTopic>& topic,
                                             core::Offset from, size_t bytes_max) {
  std::vector<std::string> payloads;
  while (true) {
    const ReadAnswer answer = Read({.topic = topic, .from = from, .bytes_max = bytes_max});
    EXPECT_EQ(answer.error, ErrorCode::kNone);
    if (!answer.chunk) {
      EXPECT_GE(from, answer.head);
      return payloads;
    }
    EXPECT_EQ(answer.chunk->base(), std::max(from, answer.floor));
    const std::vector<std::string> chunk = PayloadsOf(*answer.chunk);
    EXPECT_EQ(chunk.size(), answer.chunk->count());
    payloads.insert(payloads.end(), chunk.begin(), chunk.end());
    from = answer.chunk->end();
  }
}

void LogHarness::Trim() {
  std::promise<void> trimmed;
  log().Trim([&] { trimmed.set_value(); });
  trimmed.get_future().wait();
}

void LogHarness::Forget(std::string_view topic) {
  for (int hour = 0; hour < 48 && log().Find(topic); ++hour) {
    clock().Advance(std::chrono::hours(1));
    Trim();
  }
  EXPECT_FALSE(log().Find(topic));
}

std::vector<std::string> PayloadsOf(const core::RecordBatch& chunk) {
  std::vector<std::string> payloads;
  EXPECT_TRUE(core::ForEachFramedRecord(chunk.bytes(), [&](std::string_view record) {
    wire::MessageView message;
    EXPECT_TRUE(wire::MessageView::Parse(record, &message));
    const std::string_view payload = message.payload;
    payloads.emplace_back(payload.substr(0, payload.find(' ', payload.find(' ') + 1)));
    return true;
  }));
  return payloads;
}

std::string TextOf(const core::Settled& settled) {
  std::string text;
  for (const core::AppendPart& part : settled.parts) {
    if (!text.empty()) text += ' ';
    text += fmt::format("{}", part.first_sequence);
    if (part.count > 1) text += fmt::format("..{}", part.first_sequence + part.count - 1);
    if (part.error == ErrorCode::kNone) {
      text += fmt::format("={}", part.base);
    } else {
      text += fmt::format("!{}", ErrorCodeName(part.error));
    }
  }
  return text;
}

}  // namespace belfry::store
