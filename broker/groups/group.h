// SPDX-License-Identifier: Apache-2.0
//
// One consumer group, on the node that runs it.
//
//     topics ─▶ GroupReader ─▶ Dispatcher ◀─▶ workers
//                                  └─▶ GroupStore, dead letters
//
// Event handlers only record what happened and schedule a Step, which runs in its own reactor turn.
// All requests of a turn therefore share one dispatch, and nothing is published from within a
// session's flush.
//
// A Group is bound to one *tenure*: an unbroken period in which this node leads the group's state
// topic (ReplayCatalog::TenureOf). The Group does nothing while the node has no tenure, and ends
// when a new tenure begins, because another node may have run the group in between.
//
// Threads: Confined to the host's reactor. Ownership: GroupHost owns the Group and removes it once
// it has ended. The next request then loads the group again.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/batch_publisher.h"
#include "broker/groups/dead_letter_backlog.h"
#include "broker/groups/dispatcher.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"
#include "broker/groups/group_topic_rules.h"
#include "broker/groups/lag_history.h"
#include "broker/groups/loss_counters.h"
#include "broker/groups/picked_reader.h"
#include "broker/groups/retry_reader.h"
#include "broker/groups/stale_message_check.h"
#include "broker/observability/logging.h"
#include "broker/reactors/broker_reactor.h"
#include "net/reactor/timer.h"

namespace belfry::groups {

// Publishes a GroupReply with this error to `mailbox`.
void SendError(core::Broker& broker, const std::string& mailbox, ErrorCode code,
               const std::string& text);
std::string NoGroupText(const std::string& name);
std::string NoLeaderText(const std::string& name);

class Group final : public std::enable_shared_from_this<Group>,
                    private Mailboxes,
                    private GroupReader::Owner,
                    private GroupStore::Owner {
 public:
  struct Context {
    reactors::BrokerReactor& home;
    const GroupTopicRules& rules;
    observability::Log& log;
    std::string node_id;
    TaskBudget& budget;
  };

  Group(const Context& context, std::string name, uint64_t tenure);
  void Load() { store_.Load(); }

  // Handles a request, or queues it while the group loads. The caller has checked permissions.
  void OnRequest(v1::GroupRequest request);
  // The host calls Tick once a second.
  void Tick();
  // Stops dispatching because the node is shutting down. Results are still accepted and stored.
  void Pause();
  // Before Freeze, if the next node is known: moves the subscription to live topics there. The
  // group then freezes, and passes its workers and live messages on.
  void MoveReader(const std::string& node_id);
  // Prepares a planned move: stops dispatching, and stores all attempts in flight. Returns requests
  // that the next node needs. The host keeps them and all later ones from the group while it is
  // frozen. If the tenure lasts, the group thaws by itself.
  std::vector<v1::GroupRequest> Freeze();
  bool frozen() const { return frozen_until_.has_value() && !ended(); }
  bool has_messages_in_flight() const { return dispatcher_ && dispatcher_->open() != 0; }
  bool is_saved() const;

  // Returns the group's filter, or "" unless the group is running.
  std::string filter() const {
    return phase_ == Phase::kRunning ? store_.group().filter() : std::string();
  }
  bool ended() const { return phase_ == Phase::kEnded; }
  // Returns nullopt unless the group is running or paused.
  std::optional<v1::GroupStatus> Describe() const;
  // Returns the group's losses since it was loaded, in any phase, without its lag.
  GroupLosses Losses() const;
  // If the group has lost more messages, records the time and logs a warning.
  void NoteLosses();
  void RecordLag(uint64_t lag) { lag_history_.Observe(broker().now(), lag); }

 private:
  enum class Phase : uint8_t { kLoading, kRunning, kPaused, kDeleting, kEnded };
  // A reply that waits until this version of the definition is stored.
  struct Confirmation {
    std::string mailbox;
    v1::GroupRequest::Kind kind;
    uint64_t version;
    bool lists_letters;
    // Until this time, the reply also waits for the count of waiting dead letters.
    Instant counts_until;
    std::optional<v1::ListPendingMessagesRequest> lists_pending{};
    // The reply also waits until the message with this DeadLetter::id is stored; 0: none.
    uint64_t dying = 0;
  };

  bool IsConnected(const std::string& mailbox) override;
  void Send(const std::string& mailbox, std::string_view reply) override;
  void OnReaderEvent() override { ScheduleStep(); }
  void OnStoreEvent() override { ScheduleStep(); }

  // Whether the group is loaded and handles requests, even if it dispatches no more.
  bool is_serving() const { return phase_ == Phase::kRunning || phase_ == Phase::kPaused; }
  void ScheduleStep();
  // Does all pending work: finishes loading, reads, dispatches, writes and replies.
  void Step();
  void FinishLoading();
  void Handle(const v1::GroupRequest& request);
  void HandleWorker(const v1::GroupRequest& request);
  void HandleOperator(const v1::GroupRequest& request);
  // Redelivers a pending message, or makes it a dead letter.
  void ChangeMessage(const v1::GroupRequest& request);
  // Retries or discards dead letters. `letters` is the listing of the dead-letter topic.
  void ChangeLetters(const v1::GroupRequest& request, const core::ReplayCatalog::Listing& letters);
  // Lists the logs that match `filter`, for a change that must happen now or not at all. Calls
  // `then` if the listing is complete and the requester still waits; otherwise replies with an
  // error. Drops the request if another listing is in progress.
  void AfterListing(const v1::GroupRequest& request, FilterView filter,
                    std::function<void(const core::ReplayCatalog::Listing&)> then);
  // Creates the group's definition from the request. See BeginAt for `now`.
  void Create(const v1::GroupRequest& request, const std::vector<core::StorePosition>& now);
  // Returns true if `given` changes the dead-letter topic while retried letters are still unread.
  bool AbandonsRetries(const v1::GroupSettings& given) const;
  void ChangeSettings(const v1::GroupSettings& given);
  // Moves the group to `start` and forgets its positions. `now` holds the current commit of each
  // store; if it is empty, the reader's subscription supplies them.
  void BeginAt(v1::GroupStart start, const std::vector<core::StorePosition>& now);
  void SetAsOf(const std::vector<core::StorePosition>& positions);
  // Queues the reply to `request` until the current definition is stored. Confirm sends it.
  void AwaitSave(const v1::GroupRequest& request);
  // Replaces the dispatcher and the readers, which forgets all workers and unstored attempts.
  void Restart();
  // Starts and stops the readers as needed, and records the commits at which reading began.
  void UpdateReaders();
  // Ends a reader that has been sent away.
  void HandOverLiveMessages();
  void Thaw();
  void Dispatch(Instant now);
  // Returns false if another node may be running the group. Ends the group in a new tenure.
  bool HasTenure();
  // Returns true once the group's start position is resolved and stored.
  bool has_begun() const;
  void Confirm();
  void Write(Instant now);
  void WriteDeadLetters();
  // Accumulates the time without workers, and deletes the group when it expires.
  void CountUnused(Instant now);
  // Deletes the group and replies to `mailbox`, which is empty if the group has expired.
  void Delete(const std::string& mailbox);
  void End(ErrorCode code, const std::string& why);
  // Describes for operators what hinders the group. Returns "" if nothing does.
  std::string Problem() const;
  core::Broker& broker() const { return context_.home.broker(); }

  const Context& context_;
  const std::string name_;
  const std::string state_topic_;
  const uint64_t tenure_;
  Phase phase_ = Phase::kLoading;
  GroupStore store_;
  v1::GroupStatus totals_;
  LagHistory lag_history_;
  std::optional<Dispatcher> dispatcher_;
  // Empty while a group on live topics has no worker, so that requests fail with NOBODY_THERE.
  std::optional<GroupReader> reader_;
  std::optional<RetryReader> retries_;
  std::optional<PickedReader> picked_;
  DeadLetterBacklog waiting_letters_;
  std::optional<StaleMessageCheck> log_check_;
  core::BatchPublisher dead_letters_;
  std::string dead_letter_error_;

  // Requests that arrived while the group was loading.
  std::deque<v1::GroupRequest> waiting_;
  size_t waiting_bytes_ = 0;
  std::optional<Instant> frozen_until_;
  // The node to which the reader moves or has moved; empty: it stays.
  std::string reader_target_;
  std::vector<Confirmation> confirmations_;
  // The mailbox of the last change of messages, to recognize a repeat of that request, and the
  // number of dead letters that the last retry or discard affected.
  std::string changed_for_;
  std::optional<uint64_t> letters_changed_;
  // The DeadLetter::id of the last message that an operator has given up.
  uint64_t given_up_ = 0;
  // True while AfterListing waits for its listing.
  bool listing_ = false;
  // True if the group had no workers at the last step.
  bool idle_ = true;
  // After an idle period, dispatch waits until this time at most for the readers and
  // StaleMessageCheck.
  Instant waking_until_{};
  // After a restart, the dispatcher does not know its workers until their next request.
  Instant rejoining_until_{};
  uint64_t ticks_ = 0;
  // The version of the definition that contains the current start position.
  uint64_t start_version_ = 0;
  bool step_due_ = false;
  reactor::Timer timer_;
  Instant next_check_{};
  Instant next_save_{};
  Instant next_dead_letters_{};
  Instant counted_at_;
  Duration unused_{0};
  // True if a worker has sent a request since the last tick.
  bool was_used_ = false;
  // The problem and the gap count that were last logged, to avoid repeating a warning.
  std::string logged_problem_;
  uint64_t logged_gaps_ = 0;
  Instant next_warning_of_same_gap_{};
  int64_t last_loss_unix_us_ = 0;
};

}  // namespace belfry::groups
