// SPDX-License-Identifier: Apache-2.0
//
// Gives each message of a group to one worker, and decides what happens when a try fails.
//
//     Add ─▶ behind its key ─▶ ready ─▶ open, with a worker ─▶ done
//                                ▲        │ failed, past its deadline, or the worker is gone
//                                └─ delayed ◀─┴─▶ dead letter ─▶ done
//
// A worker that dies takes all of its messages with it, also those that only waited there. So a
// message whose tries keep ending without a result is a *suspect*, and goes only to a worker that
// begins it at once; for its last try, to one that has nothing else. Then only the message that
// kills workers becomes a dead letter.
//
// Threads: Confined to the group's reactor. It has no clock and does no I/O.
// Ownership: the arguments of the constructor outlive it.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/message/record.h"
#include "broker/groups/progress.h"
#include "common/clock.h"

namespace belfry::groups {

class Mailboxes {
 public:
  virtual bool IsConnected(const std::string& mailbox) = 0;
  // An encoded GroupReply. It may be lost.
  virtual void Send(const std::string& mailbox, std::string_view reply) = 0;

 protected:
  ~Mailboxes() = default;
};

class Dispatcher {
 public:
  struct DeadLetter {
    uint64_t id;
    Ref<const core::Record> record;
    uint32_t tries;
    std::string reason;
  };

  // `settings` may change, but for order_by_key. The counters of `totals` are raised.
  // `first_id`: far from the ids of earlier dispatchers.
  Dispatcher(Mailboxes& mailboxes, Progress& progress, const v1::GroupSettings& settings,
             v1::GroupStatus& totals, uint64_t first_id);

  // Messages and gaps of the group's topics, in their order.
  bool wants_messages() const;
  void Add(Ref<const core::Record> record);
  void AddGap(const core::Gap& gap);

  // Of a worker. Returns how many of its results were of messages that were open.
  uint32_t OnRequest(const v1::GroupRequest& request, Instant now);
  // `more_coming`: messages are being read, which a last pull waits for.
  void Dispatch(Instant now, bool more_coming);
  // Deadlines, delays, and workers that are gone.
  void Tick(Instant now);

  // They stay until OnDeadLetterStored.
  std::vector<DeadLetter> DeadLetters() const;
  void OnDeadLetterStored(uint64_t id);

  // Messages that are not done; and those of them that workers have.
  size_t messages() const { return by_id_.size(); }
  size_t open() const;
  // Workers that take messages. Finished pulls are not among them.
  size_t workers() const;
  bool in_use() const { return !workers_.empty(); }
  // Tick has something to do soon.
  bool has_timers() const { return open() != 0 || !delayed_.tasks.empty() || !last_pulls_.empty(); }
  // Adds to `lag`.
  void Describe(Instant now, int64_t now_unix_us, v1::GroupStatus& status) const;

 private:
  struct Worker;
  struct Queue;
  struct Task {
    uint64_t id = 0;
    Ref<const core::Record> record;
    uint32_t failed_tries = 0;
    bool suspect = false;
    // It was sent to wait behind others, so its worker may never have begun it.
    bool prefetched = false;
    // The queue says which state the task is in.
    Queue* queue = nullptr;
    Instant sent_at{};
    // Of its last failure.
    std::string reason{};
  };
  using TaskRef = std::list<Task>::iterator;
  struct Queue {
    std::list<Task> tasks;
    size_t bytes = 0;
    // Set if these are the open messages of a worker.
    Worker* worker = nullptr;
  };
  struct Worker {
    enum class State : uint8_t { kWorking, kSilent, kPulling, kPulled };
    std::string mailbox;
    std::string name;
    State state = State::kWorking;
    uint32_t parallel = 1;
    uint32_t window = 0;
    // By its own count, which includes messages whose deadline has passed.
    uint32_t held = 0;
    Instant heard_at{};
    std::optional<Instant> absent_since;
    Queue open;
    // The id of the last suspect that it got.
    uint64_t suspect = 0;
    bool is_taker = false;
    // Gathered within one Dispatch.
    std::string reply;
    uint64_t done = 0;
    uint64_t failed = 0;
  };
  enum class Failure : uint8_t { kReported, kNoResult };

  static void Move(TaskRef task, Queue& to, bool to_front = false);
  // None: it is not known.
  std::optional<TaskRef> Find(uint64_t id);
  void Finish(TaskRef task);
  void ReleaseKey(const core::Record& record);
  void Fail(TaskRef task, Failure how, std::string_view reason, Instant now);
  void LoseLive(TaskRef task, core::GapCause cause);
  void Report(const core::Gap& gap);

  void Register(const v1::GroupRequest& request, Instant now);
  bool IsLastTry(const Task& task) const {
    return task.failed_tries + 1 >= settings_.tries() && settings_.tries() != 0;
  }
  bool HasRoom(const Worker& worker) const;
  void Assign(TaskRef task, Worker& worker, Instant now);
  void Send(Worker& worker);
  void AnswerLastPulls(Instant now, bool more_coming);
  // False: the worker is to be removed.
  bool CheckOn(Worker& worker, Instant now);
  void StopTaking(Worker& worker);

  Mailboxes& mailboxes_;
  Progress& progress_;
  const v1::GroupSettings& settings_;
  const bool by_key_;
  v1::GroupStatus& totals_;
  uint64_t next_id_;

  absl::flat_hash_map<uint64_t, TaskRef> by_id_;
  size_t bytes_ = 0;
  Queue ready_;
  Queue suspects_;
  Queue delayed_;
  Queue dead_letters_;
  // Of delayed tasks. One that is done meanwhile keeps its entry until then.
  std::multimap<Instant, uint64_t> due_;
  // For each topic and key with a message under way, those behind it.
  std::unordered_map<std::string, Queue> keys_;

  // By mailbox.
  std::unordered_map<std::string, Worker> workers_;
  // Workers that may have room, in the order of their turns.
  std::deque<Worker*> takers_;
  // Mailboxes, and until when they wait for messages that are being read.
  std::vector<std::pair<std::string, Instant>> last_pulls_;
};

}  // namespace belfry::groups
