// SPDX-License-Identifier: Apache-2.0
//
// Gives each message of a group to one worker, and decides what happens when a try fails.
//
//     Add ─▶ behind its key ─▶ ready ─▶ open, with a worker ─▶ done
//                                ▲        │ failed, past its deadline, or the worker is gone
//                                └─ delayed ◀─┴─▶ dead letter ─▶ done
//
// Workers that can begin a message at once get it first. Others get some ahead while they make
// progress, and are asked to give those back when they stall beside an idle worker.
//
// A worker that dies takes all of its messages with it, also those that only waited there. So a
// message whose tries keep ending that way is a *suspect*, and goes only to a worker that begins it
// at once; for its last try, to one that has nothing else, if one becomes so in time. Then only the
// message that kills workers becomes a dead letter.
//
// Threads: Confined to the group's reactor. It has no clock and does no I/O.
// Ownership: the arguments of the constructor outlive it.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <optional>
#include <set>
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

// For the messages of all groups of a node.
struct TaskBudget {
  size_t limit = std::numeric_limits<size_t>::max();
  size_t used = 0;
};

class Dispatcher {
 public:
  struct DeadLetter {
    uint64_t id;
    Ref<const core::Record> record;
    uint32_t tries;
    std::string reason;
    // It was a dead letter before, and belfry group retry has delivered it again.
    bool is_retry = false;
  };
  // The group's progress does not have picked letters.
  enum class Source : uint8_t { kTopics, kDeadLetters, kPickedLetters };

  // `settings` may change; call FollowOrder then. The counters of `totals` are raised.
  // `first_id`: far from the ids of earlier dispatchers. `budget` may be null.
  Dispatcher(Mailboxes& mailboxes, Progress& progress, const v1::GroupSettings& settings,
             v1::GroupStatus& totals, uint64_t first_id, TaskBudget* budget = nullptr);
  ~Dispatcher();
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  // Applies order_by_key to the messages that wait. Those with workers stay there, and backoffs
  // continue.
  void FollowOrder();
  // Backoffs are stored by the wall clock.
  void SetWallClock(Instant now, int64_t unix_us);

  // Messages and gaps of the group's topics, in their order.
  bool wants_messages() const;
  void Add(Ref<const core::Record> record, Instant now = {}, Source source = Source::kTopics);
  void AddGap(const core::Gap& gap);
  // The picked letter at this offset is neither acknowledged nor dead again.
  bool HasPicked(core::Offset offset) const { return picked_.contains(offset); }

  // Topics of which stored messages have waited for a worker since before that time.
  std::set<std::string> WaitingTopics(Instant before) const;
  // Drops those of them for which `why_gone` gives a cause, with a gap.
  using WhyGone = std::function<std::optional<core::GapCause>(const core::Record&)>;
  void DropGone(Instant before, const WhyGone& why_gone);

  // Of a worker. Returns how many of its receipts were valid.
  uint32_t OnRequest(const v1::GroupRequest& request, Instant now);
  // `more_coming`: messages are being read, which a last pull waits for.
  void Dispatch(Instant now, bool more_coming);
  // Deadlines, delays, and workers that are gone or stalled.
  void Tick(Instant now);

  // They stay until OnDeadLetterStored.
  std::vector<DeadLetter> DeadLetters() const;
  void OnDeadLetterStored(uint64_t id);

  // Messages that are not done; and those of them that workers have.
  size_t messages() const { return by_id_.size(); }
  size_t open() const;
  bool has_only_requests() const;
  size_t bytes() const { return bytes_; }
  // Workers that take messages. Finished pulls are not among them.
  size_t workers() const;
  bool in_use() const { return !workers_.empty(); }
  // A new dispatcher would know as much from the stored positions.
  bool is_replaceable() const;
  // Tick has something to do soon.
  bool has_timers() const {
    return in_use() && (open() != 0 || !delayed_.tasks.empty() || !suspects_.tasks.empty() ||
                        !last_pulls_.empty());
  }
  // Adds to `lag` and `dead_retrying`.
  void Describe(Instant now, int64_t now_unix_us, v1::GroupStatus& status) const;

 private:
  struct Worker;
  struct Queue;
  struct Task {
    // A receipt is this plus `attempt`.
    uint64_t id = 0;
    Ref<const core::Record> record;
    Source source = Source::kTopics;
    // Counts all its deliveries, and wraps.
    uint8_t attempt = 0;
    uint32_t failed_tries = 0;
    bool suspect = false;
    // It has an entry in due_.
    bool backs_off = false;
    // It was sent to wait behind others, so its worker may never have begun it.
    bool prefetched = false;
    // The queue says which state the task is in.
    Queue* queue = nullptr;
    Instant added_at{};
    // Of a request: then its requester has given up.
    Instant expires_at = Instant::max();
    Instant sent_at{};
    Instant extended_until{};
    // Of its last failure.
    std::string reason{};

    // Under which Progress knows it.
    std::string_view topic() const {
      if (source == Source::kPickedLetters) return {};
      return source == Source::kTopics ? record->topic() : kRetryTopic;
    }
  };
  using TaskRef = std::list<Task>::iterator;
  struct Queue {
    std::list<Task> tasks;
    size_t bytes = 0;
    // Set if these are the open messages of a worker.
    Worker* worker = nullptr;
  };
  struct Key {
    // Its messages that are not `behind`. More than one only just after the order was turned on.
    uint32_t under_way = 0;
    // By their ids.
    Queue behind{};
  };
  // Workers that may have room, in the order of their turns.
  using Line = std::list<Worker*>;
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
    // Of its last result, or since when it has had any message.
    Instant progress_at{};
    Instant asked_back_at{};
    // Its clock in milliseconds, less this node's. None: it does not tell.
    std::optional<int64_t> clock_ahead_ms;
    std::optional<Instant> absent_since;
    Queue open;
    // The id of the last suspect that it got.
    uint64_t suspect = 0;
    // Null: it stands in none.
    Line* line = nullptr;
    Line::iterator place;
    // Gathered within one Dispatch.
    std::string reply;
    uint64_t done = 0;
    uint64_t failed = 0;

    size_t has() const { return std::max<size_t>(open.tasks.size(), held); }
  };
  enum class Failure : uint8_t { kReported, kDeadline, kWorkerLost };

  static void Move(TaskRef task, Queue& to, bool to_front = false);
  // None: it is not known.
  std::optional<TaskRef> Find(uint64_t receipt);
  // Only if the receipt is of the attempt that a worker has now.
  std::optional<TaskRef> FindOpen(uint64_t receipt);
  void MakeReady(TaskRef task);
  void Finish(TaskRef task);
  // Null: the group has no order, or the key has no message.
  Key* KeyOf(const core::Record& record);
  void ReleaseKey(const core::Record& record);
  // Moves a task that no other one holds back any more.
  void Release(TaskRef task);
  void Fail(TaskRef task, Failure how, std::string_view reason, Instant now);
  void LoseLive(TaskRef task, core::GapCause cause);
  void Report(const core::Gap& gap);
  bool IsWaiting(const Task& task, Instant before) const;
  bool IsLastTry(const Task& task) const {
    return task.failed_tries + 1 >= settings_.tries() && settings_.tries() != 0;
  }

  uint32_t TakeResults(const v1::GroupRequest& request, Worker* sender, Instant now);
  void Register(const v1::GroupRequest& request, Instant now);
  // Null: it leaves its line.
  static void Stand(Worker& worker, Line* line);
  // The suspect that the worker has; null: none.
  const Task* SuspectOf(const Worker& worker) const;
  bool CanBegin(const Worker& worker, Instant now) const;
  bool CanPrefetch(const Worker& worker, Instant now) const;
  // The first of the line that can take a message; null: none.
  Worker* NextIn(Line& line, Instant now);
  void PlaceSuspects(Instant now, std::vector<Worker*>& served);
  void Assign(TaskRef task, Worker& worker, Instant now, std::vector<Worker*>& served);
  void Send(Worker& worker, Instant now, bool give_back = false);
  void AnswerLastPulls(Instant now, bool more_coming);
  // False: the worker is to be removed.
  bool CheckOn(Worker& worker, Instant now);
  void AskBack(Instant now);
  Duration deadline() const { return std::chrono::milliseconds(settings_.deadline_ms()); }

  Mailboxes& mailboxes_;
  Progress& progress_;
  std::set<core::Offset> picked_;
  const v1::GroupSettings& settings_;
  bool by_key_;
  v1::GroupStatus& totals_;
  TaskBudget own_budget_;
  TaskBudget& budget_;
  uint64_t next_id_;
  // The time of the Unix epoch.
  Instant wall_origin_{};

  absl::flat_hash_map<uint64_t, TaskRef> by_id_;
  size_t bytes_ = 0;
  Queue ready_;
  Queue suspects_;
  Queue delayed_;
  Queue dead_letters_;
  // Of delayed tasks. One that is done meanwhile keeps its entry until then.
  std::multimap<Instant, uint64_t> due_;
  // For each topic and key with a message under way.
  std::unordered_map<std::string, Key> keys_;

  // By mailbox.
  std::unordered_map<std::string, Worker> workers_;
  Line beginners_;
  Line prefetchers_;
  // Since when the first suspect waits for a worker that has nothing else, and the worker that gets
  // nothing meanwhile.
  std::optional<Instant> isolating_since_;
  const Worker* reserved_ = nullptr;
  // Mailboxes, and until when they wait for messages that are being read.
  std::vector<std::pair<std::string, Instant>> last_pulls_;
};

}  // namespace belfry::groups
