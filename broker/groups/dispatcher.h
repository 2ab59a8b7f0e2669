// SPDX-License-Identifier: Apache-2.0
//
// Assigns each message of a consumer group to one worker, and decides what happens when a delivery
// attempt fails. A message moves through these states:
//
//     Add ─▶ waiting for its key ─▶ ready ─▶ in flight ─▶ acknowledged
//                                     ▲          │ failed, past its deadline, or worker gone
//                                     └ backoff ◀┴─▶ dead letter (no attempts left)
//
// Workers with a free concurrency slot get messages first. Busy workers prefetch while they make
// progress, and are asked to give prefetched messages back if they stall while another worker is
// idle.
//
// When a worker dies, all its messages fail, including those it had only prefetched. A message
// whose attempts keep ending that way is a *suspect*: it may be the poison message that kills
// workers. A suspect is never prefetched. For its last attempt it waits a limited time for a worker
// with nothing else in flight, so that only the poison message becomes a dead letter.
//
// Gaps are delivered at least once too, one batch at a time (dispatcher_gaps.cc).
// Attempts in flight pass from one dispatcher to the next (dispatcher_attempts.cc), and so do
// live messages in a planned move (dispatcher_cargo.cc). Operators list and change single messages
// (dispatcher_pending.cc).
//
// Threads: Confined to the group's reactor. The dispatcher reads no clock and does no I/O.
// Ownership: the constructor's arguments outlive the dispatcher.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/message/record.h"
#include "broker/groups/progress.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::groups {

// The dispatcher's transport to workers. Each worker receives replies on its own mailbox topic.
class Mailboxes {
 public:
  virtual bool IsConnected(const std::string& mailbox) = 0;
  // Sends an encoded GroupReply. Delivery is best effort.
  virtual void Send(const std::string& mailbox, std::string_view reply) = 0;

 protected:
  ~Mailboxes() = default;
};

// The memory budget, in bytes, that the messages of all groups on a node share.
struct TaskBudget {
  size_t limit = std::numeric_limits<size_t>::max();
  size_t used = 0;
};

class Dispatcher {
 public:
  // A message that has used up its delivery attempts.
  struct DeadLetter {
    uint64_t id;
    Ref<const core::Record> record;
    uint32_t tries;
    std::string reason;
    // True if the message was a dead letter before, and an operator has retried it.
    bool is_retry = false;
  };
  // Where a message comes from: GroupReader, RetryReader or PickedReader.
  enum class Source : uint8_t { kTopics, kDeadLetters, kPickedLetters };

  // Call ApplyOrdering after changing `settings`. The dispatcher increments the counters in
  // `totals`. `first_id` must be far from the ids of earlier dispatchers, so that their receipts
  // match no message here. A null `budget` means no shared limit.
  Dispatcher(Mailboxes& mailboxes, Progress& progress, const v1::GroupSettings& settings,
             v1::GroupStatus& totals, uint64_t first_id, TaskBudget* budget = nullptr);
  ~Dispatcher();
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  // Applies a change of order_by_key to the waiting messages. Messages in flight stay with their
  // workers, and backoffs continue.
  void ApplyOrdering();
  // Relates `now` to the wall clock, because backoffs are stored as Unix times.
  void SetWallClock(Instant now, int64_t unix_us);

  // Takes over the attempts that Progress has stored. Call once, before the first Add.
  void InheritAttempts(Instant now);
  // Stores the attempts in flight, however young, because the group is about to stop on this node.
  // `moves` says that the next dispatcher will get every later request; otherwise only attempts of
  // workers that repeat their results are stored. The next Tick returns to the ordinary rule.
  void StoreAttempts(bool moves);
  // Returns a request for each worker that makes it known to the next dispatcher.
  std::vector<v1::GroupRequest> IntroduceWorkers() const;
  // Returns the workers and the unacknowledged live messages as a peer::v1::GroupCargo, for the
  // next dispatcher's Unpack. Returns "" if they are too many; the workers then get a gap.
  std::string PackLiveMessages(Instant now) const;
  // Call before the first Add.
  void UnpackLiveMessages(std::string_view cargo, core::MemoryBudget& memory, Instant now);

  // Readers pass messages and gaps in log order, and pause while wants_messages() is false. Add
  // ignores a message that is already acknowledged.
  bool wants_messages() const;
  bool is_over_budget() const { return budget_.used >= budget_.limit; }
  void Add(Ref<const core::Record> record, Instant now = {}, Source source = Source::kTopics);
  void AddGap(const core::Gap& gap);
  // Returns the offsets of the picked letters that were acknowledged or dead-lettered again since
  // the last call.
  std::set<core::Offset> TakeFinishedLetters() { return std::exchange(finished_letters_, {}); }

  // Returns the replay topics with messages that were added by `before` and wait for a worker.
  std::set<std::string> WaitingTopics(Instant before) const;
  // Drops each such message for which `why_gone` returns a cause, and reports a gap.
  using WhyGone = std::function<std::optional<core::GapCause>(const core::Record&)>;
  void DropGone(Instant before, const WhyGone& why_gone);

  // Applies a worker's request: its results, then its capacity or its leave. Returns the number of
  // valid receipts among its acknowledgements, failures and extensions.
  uint32_t OnRequest(const v1::GroupRequest& request, Instant now);
  // Sends ready messages and pending gaps to workers. `more_coming` says that the readers are still
  // catching up, which delays the empty reply to a LAST_PULL by up to a second. A LAST_PULL
  // (KIND_LAST_PULL in groups.proto) is a pull that gets a reply even if there are no messages.
  void Dispatch(Instant now, bool more_coming);
  // Enforces deadlines, ends backoffs, and handles workers that are gone or stalled.
  void Tick(Instant now);
  // Returns how many messages were taken back since the last call, because the inventories of their
  // worker lacked them. Their redelivery counts no attempt.
  uint64_t TakeUnlistedCount() { return std::exchange(unlisted_count_, 0); }

  // Returns the next messages to dead-letter. Each stays pending until OnDeadLetterStored.
  std::vector<DeadLetter> DeadLetters() const;
  void OnDeadLetterStored(uint64_t id);

  // Lists messages in the order that Admin.ListPendingMessages describes.
  v1::PendingMessages ListPending(const v1::ListPendingMessagesRequest& request, Instant now) const;
  // Ends a message's backoff. Errors: FAILED_PRECONDITION if it cannot be delivered next.
  Status Redeliver(const v1::PendingMessageId& id);
  // Makes a message a dead letter, whatever its state. Returns its DeadLetter::id.
  StatusOr<uint64_t> GiveUp(const v1::PendingMessageId& id);
  bool Holds(uint64_t id) const { return by_id_.contains(id); }

  // messages() counts all unacknowledged messages held here, and open() those in flight.
  size_t messages() const { return by_id_.size(); }
  size_t open() const;
  bool has_dead_letters() const { return !dead_letters_.tasks.empty(); }
  // Returns true if every message is a request with a timeout, or there are no messages.
  bool has_only_requests() const;
  size_t bytes() const { return bytes_; }
  // Counts the workers that accept messages. Unlike in_use(), excludes pulls that were answered.
  size_t workers() const;
  bool in_use() const { return !workers_.empty(); }
  // Returns true if a new dispatcher could rebuild this one's state from the stored positions.
  bool is_replaceable() const;
  // Returns true if Tick has a deadline, a backoff or another timeout to watch.
  bool has_timers() const {
    return in_use() && (open() != 0 || !delayed_.tasks.empty() || !suspects_.tasks.empty() ||
                        !last_pulls_.empty());
  }
  // Fills in the dispatcher's part of `status`. Adds to `lag` and `dead_retrying`.
  void Describe(Instant now, int64_t now_unix_us, v1::GroupStatus& status) const;

 private:
  // Time for the results and extensions that were held up while the group moved.
  static constexpr Duration kInheritedGrace = std::chrono::milliseconds(1500);

  struct Worker;
  struct Queue;
  struct LastFailure {
    std::string reason;
    std::string worker;

    size_t bytes() const { return sizeof(LastFailure) + reason.size() + worker.size(); }
  };
  // An unacknowledged message and its delivery state.
  struct Task {
    uint64_t id = 0;
    // The receipt of the last delivery: `id + attempt`, unless an earlier dispatcher has made it.
    uint64_t receipt = 0;
    // The task's key in inherited_, or 0.
    uint64_t inherited_receipt = 0;
    Ref<const core::Record> record;
    Source source = Source::kTopics;
    // Number of deliveries, modulo 256. Includes deliveries that the worker gave back.
    uint8_t attempt = 0;
    uint32_t failed_attempts = 0;
    bool suspect = false;
    // True while the task has an entry in due_.
    bool backs_off = false;
    // True if the worker had no free slot at delivery, so it may never have started the message.
    bool prefetched = false;
    // True while Progress has the attempt in flight.
    bool attempt_is_stored = false;
    // The queue that holds the task, and thereby its state.
    Queue* queue = nullptr;
    Instant added_at{};
    // When a request's sender gives up. Other messages never expire.
    Instant expires_at = Instant::max();
    Instant sent_at{};
    Instant extended_until{};
    // Since when the worker's inventories have lacked the attempt in flight.
    std::optional<Instant> unlisted_since{};
    // The end of the backoff, while `backs_off`.
    Instant due{};
    // Null if no attempt has failed under this dispatcher.
    std::unique_ptr<const LastFailure> failure{};

    // Stuck messages are reported to operators. One or two failed attempts are normal.
    bool is_stuck() const { return failed_attempts >= 3; }
    // Returns the name under which Progress tracks the message.
    std::string_view topic() const {
      if (source == Source::kPickedLetters) return kPickedTopic;
      return source == Source::kTopics ? record->topic() : kRetryTopic;
    }
  };
  using TaskRef = std::list<Task>::iterator;
  struct Queue {
    std::list<Task> tasks;
    size_t bytes = 0;
    // Set if this queue holds a worker's in-flight messages.
    Worker* worker = nullptr;
  };
  // The ordering state of one topic and message key, when order_by_key is on.
  struct Key {
    // Number of the key's messages that are not in `behind`. Exceeds 1 only just after ordering was
    // turned on, or while an operator's dead letter is being stored.
    uint32_t under_way = 0;
    // Messages that wait for an earlier message with this key, sorted by id.
    Queue behind{};
  };
  // A round-robin queue of workers that may have capacity.
  using Line = std::list<Worker*>;
  struct Worker {
    // kSilent: unresponsive or past a deadline; gets nothing until its next request.
    // kPulling: a pull that awaits its one reply. kPulled: a pull that was answered.
    enum class State : uint8_t { kWorking, kSilent, kPulling, kPulled };
    std::string mailbox;
    std::string name;
    State state = State::kWorking;
    bool acknowledges_gaps = false;
    bool sends_inventory = false;
    // True while the worker is known only from inherited attempts.
    bool is_awaited = false;
    // GroupRequest.clock_ms of the worker's last request.
    uint64_t clock_ms = 0;
    // The worker's concurrency, and its limit on messages including prefetched ones.
    uint32_t parallel = 1;
    uint32_t window = 0;
    // Messages that the worker reports holding, including those past their deadline.
    uint32_t held = 0;
    Instant heard_at{};
    Instant inventory_at{};
    // Time of the worker's last result, or of the delivery that ended its idleness.
    Instant progress_at{};
    Instant asked_back_at{};
    // The worker's clock minus this node's. Empty if the worker does not report its clock.
    std::optional<int64_t> clock_ahead_ms;
    // Since when the worker's mailbox has had no subscriber.
    std::optional<Instant> absent_since;
    Queue open;
    // Id of the last suspect delivered to this worker.
    uint64_t suspect = 0;
    // The Line that holds the worker, or null, and the worker's position in it.
    Line* line = nullptr;
    Line::iterator place;
    // The encoded reply that the current Dispatch is building.
    std::string reply;
    // GroupReply.voided of the next reply.
    std::vector<uint64_t> voided;
    uint64_t done = 0;
    uint64_t failed = 0;

    size_t has() const { return std::max<size_t>(open.tasks.size(), held); }
    // Returns true if the worker has missed a request.
    bool IsQuiet(Instant now) const;
  };
  enum class Failure : uint8_t { kReported, kDeadline, kWorkerLost };
  // An attempt that an earlier dispatcher has started.
  struct Inherited {
    std::string topic;
    core::Position position;
    std::string mailbox;
    // The id of its task, or 0 until the message has been read again.
    uint64_t task = 0;
    // What the worker has reported before that.
    std::optional<std::string> failure{};
    Instant extended_until{};
  };

  // The delivery of Progress::GapsToSend.
  struct GapDelivery {
    uint64_t receipt = 0;
    // The worker that has the gaps, when its attempt ends, and when they were last sent to it.
    std::string mailbox{};
    Instant due{};
    Instant sent_at{};
    // A pull sends no further requests, so only the deadline ends its attempt.
    bool is_pulled = false;
    // Each pull gets a receipt of its own: `receipt` plus the number of pulls so far.
    uint32_t pulls = 0;
  };

  static void Move(TaskRef task, Queue& to, bool to_front = false);
  // Returns the task for a receipt of any attempt, or nullopt if there is no such task.
  std::optional<TaskRef> Find(uint64_t receipt);
  // Like Find, but only for the receipt of the attempt that is now in flight.
  std::optional<TaskRef> FindInFlight(uint64_t receipt);
  // Requeues a task ahead of new messages, unless an earlier message with its key must go first.
  void MakeReady(TaskRef task);
  // Removes a task for good, records that in Progress, and releases its key.
  void Finish(TaskRef task);
  void RecordDone(std::string_view topic, const core::Position& position);
  // Returns null if ordering is off, or no message with this key is held.
  Key* KeyOf(const core::Record& record);
  void ReleaseKey(const core::Record& record);
  // Queues a task that no longer waits for its key.
  void Release(TaskRef task);
  // Ends the attempt in flight. A stored message is redelivered or dead-lettered; a live message is
  // dropped.
  void Fail(TaskRef task, Failure how, std::string_view reason, Instant now);
  // Replaces or, with null, clears the task's last failure.
  void SetFailure(Task& task, std::unique_ptr<const LastFailure> failure);
  void BackOff(Task& task, Instant due);
  void EndBackoff(Task& task);
  StatusOr<TaskRef> FindPending(const v1::PendingMessageId& id);
  std::string_view StateOf(const Task& task) const;
  // Drops a live message, and reports a gap unless the message is a request.
  void LoseLive(TaskRef task, core::GapCause cause);
  bool IsWaiting(const Task& task, Instant before) const;
  bool IsLastAttempt(const Task& task) const {
    return task.failed_attempts + 1 >= settings_.tries() && settings_.tries() != 0;
  }

  void Report(const core::Gap& gap);
  bool HasGapsFor(const Worker& worker, Instant now) const;
  // Adds the gaps that are due for this worker to `reply`.
  void AttachGaps(const Worker& worker, Instant now, v1::GroupReply& reply);
  // Sends gaps that no reply with messages has carried.
  void SendGaps(Instant now);
  // Applies the request's results to the gaps. Returns the number of results with their receipt.
  uint32_t TakeGapResults(const v1::GroupRequest& request, Instant now);
  void OnGapsDone();
  // Returns the first of 256 unused receipts.
  uint64_t NextId();

  // Returns a task that was just added to the worker that has it, if there is one.
  void ResumeAttempt(TaskRef task, Instant now);
  // Puts a task that has its receipt and times among the worker's messages in flight.
  void GiveTo(Worker& worker, TaskRef task);
  Worker& HolderOf(const Progress::Attempt& attempt, Instant now);
  // Returns null unless the receipt is inherited, and its message has not been read again.
  Inherited* FindUnread(uint64_t receipt);
  // Ends the inherited attempts of a worker whose messages have not been read again.
  void ReturnUnread(const std::string& mailbox);
  void StoreAttempt(Task& task);
  void ClearAttempt(Task& task);
  void StoreSlowAttempts(Worker& worker, Instant now);
  // Voids what the worker should not have, and requeues what it lacks.
  void CheckInventory(Worker& worker, const v1::GroupRequest::Inventory& inventory, Instant now);
  void SendVoided(Instant now);

  // Each applies one result, and returns false if its receipt is not valid.
  bool TakeDone(uint64_t receipt, Worker* sender);
  bool TakeFailure(const v1::GroupRequest::Failure& failure, Instant now);
  bool TakeExtension(const v1::GroupRequest::Extension& extension, Instant now);
  void TakeReturned(uint64_t receipt);
  // Requeues all messages of a worker, without counting their attempts.
  void ReturnAll(Worker& worker);
  uint32_t TakeResults(const v1::GroupRequest& request, Worker* sender, Instant now);
  Duration DurationOf(const v1::GroupRequest::Extension& extension) const;
  void Register(const v1::GroupRequest& request, Instant now);
  // Moves the worker to the back of `line`. A null `line` takes it out of its current one.
  static void MoveToLine(Worker& worker, Line* line);
  // Returns the suspect in flight with this worker, or null.
  const Task* SuspectOf(const Worker& worker) const;
  bool HasFreeSlot(const Worker& worker, Instant now) const;
  bool CanPrefetch(const Worker& worker, Instant now) const;
  // Returns the first worker in `line` that can take a message, or null. Workers that cannot are
  // moved from free_workers_ to prefetchers_, or out of line.
  Worker* NextIn(Line& line, Instant now);
  void PlaceSuspects(Instant now, std::vector<Worker*>& served);
  void Assign(TaskRef task, Worker& worker, Instant now, std::vector<Worker*>& served);
  void Send(Worker& worker, Instant now, bool give_back = false);
  void AnswerLastPulls(Instant now, bool more_coming);
  // Enforces the worker's deadlines and liveness. Returns false if the worker must be removed.
  bool CheckWorker(Worker& worker, Instant now);
  // Asks stalled workers to give back prefetched messages if another worker has a free slot.
  void RecallPrefetched(Instant now);
  Duration deadline() const { return std::chrono::milliseconds(settings_.deadline_ms()); }

  Mailboxes& mailboxes_;
  Progress& progress_;
  std::set<core::Offset> finished_letters_;
  const v1::GroupSettings& settings_;
  bool by_key_;
  v1::GroupStatus& totals_;
  uint64_t unlisted_count_ = 0;
  TaskBudget own_budget_;
  TaskBudget& budget_;
  uint64_t next_id_;
  // The Unix epoch on the monotonic clock.
  Instant wall_origin_{};

  absl::flat_hash_map<uint64_t, TaskRef> by_id_;
  size_t bytes_ = 0;
  size_t failure_bytes_ = 0;
  Queue ready_;
  Queue suspects_;
  Queue delayed_;
  Queue dead_letters_;
  // Task ids by the end of their backoff. An entry stays until then, even if its task has finished.
  std::multimap<Instant, uint64_t> due_;
  // Ordering state by topic and key, for keys with an unacknowledged message.
  std::unordered_map<std::string, Key> keys_;

  std::optional<GapDelivery> gap_delivery_;
  // By receipt, until the message is finished.
  std::map<uint64_t, Inherited> inherited_;
  // The mailboxes of workers with entries in Worker::voided.
  std::set<std::string> voiding_;

  // Workers by mailbox.
  std::unordered_map<std::string, Worker> workers_;
  // Workers that may have a free slot, and workers that can at most prefetch.
  Line free_workers_;
  Line prefetchers_;
  // Since when the first suspect has waited for a worker with nothing in flight, and the worker
  // that is being drained for it.
  std::optional<Instant> isolating_since_;
  const Worker* reserved_ = nullptr;
  // Unanswered LAST_PULLs: the mailbox, and until when it waits for the readers to catch up.
  std::vector<std::pair<std::string, Instant>> last_pulls_;
};

}  // namespace belfry::groups
