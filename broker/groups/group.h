// SPDX-License-Identifier: Apache-2.0
//
// One group, on the node that runs it.
//
//     topics ─▶ GroupReader ─▶ Dispatcher ◀─▶ workers
//                                  └─▶ GroupStore, dead letters
//
// Events only take note, and ask for a Step in a turn of its own. So all requests of a turn share
// one dispatch, and nothing is published from within a session's flush.
//
// A group belongs to one tenure of its node over the group's state (ReplayCatalog::TenureOf). It
// stands still while the node has none, and ends with the next one: another node has run it since.
//
// Threads: Confined to the host's reactor. Ownership: by the host, which removes it once it has
// ended. The next request then loads the group again.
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
#include "broker/groups/dispatcher.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"
#include "broker/groups/group_topic_rules.h"
#include "broker/groups/lag_history.h"
#include "broker/groups/log_check.h"
#include "broker/groups/picked_reader.h"
#include "broker/groups/retry_reader.h"
#include "broker/groups/waiting_letters.h"
#include "broker/observability/logging.h"
#include "broker/reactors/broker_reactor.h"
#include "net/reactor/timer.h"

namespace belfry::groups {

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

  // Its rights have been checked.
  void OnRequest(v1::GroupRequest request);
  // Once a second.
  void Tick();
  // The node stops: no more messages go out.
  void Pause() {
    if (phase_ == Phase::kLoading) phase_ = Phase::kEnded;
    if (phase_ == Phase::kRunning) phase_ = Phase::kPaused;
  }
  bool has_open_messages() const { return dispatcher_ && dispatcher_->open() != 0; }
  bool is_saved() const { return ended() || (!store_.changed() && !store_.writing()); }

  // Empty: it is not loaded.
  std::string filter() const {
    return phase_ == Phase::kRunning ? store_.group().filter() : std::string();
  }
  bool ended() const { return phase_ == Phase::kEnded; }
  // None: it does not run.
  std::optional<v1::GroupStatus> Describe() const;
  void RecordLag(uint64_t lag) { lag_history_.Observe(broker().now(), lag); }

 private:
  enum class Phase : uint8_t { kLoading, kRunning, kPaused, kDeleting, kEnded };
  // A reply that waits until this version of the definition is stored.
  struct Confirmation {
    std::string mailbox;
    v1::GroupRequest::Kind kind;
    uint64_t version;
    bool lists_letters;
    // Until then it also waits for the number of dead letters.
    Instant counts_until;
  };

  bool IsConnected(const std::string& mailbox) override;
  void Send(const std::string& mailbox, std::string_view reply) override;
  void OnReaderNews() override { AskForStep(); }
  void OnStoreNews() override { AskForStep(); }

  void AskForStep();
  void Step();
  void FinishLoading();
  void Handle(const v1::GroupRequest& request);
  void HandleWorker(const v1::GroupRequest& request);
  void HandleOperator(const v1::GroupRequest& request);
  void ChangeLetters(const v1::GroupRequest& request, const core::ReplayCatalog::Listing& letters);
  // For changes that must not be made unless they can be made now. Calls `then` with the complete
  // listing if the requester still waits, or tells the requester why not.
  void AfterListing(const v1::GroupRequest& request, FilterView filter,
                    std::function<void(const core::ReplayCatalog::Listing&)> then);
  // `now`: see BeginAt.
  void Create(const v1::GroupRequest& request, const std::vector<core::StorePosition>& now);
  // With these settings, dead letters that are to be retried would no longer be found.
  bool AbandonsRetries(const v1::GroupSettings& given) const;
  void ChangeSettings(const v1::GroupSettings& given);
  // `now`: where the stores are; none: the reader finds out.
  void BeginAt(v1::GroupStart start, const std::vector<core::StorePosition>& now);
  void SetAsOf(const std::vector<core::StorePosition>& positions);
  void AwaitSave(const v1::GroupRequest& request);
  // With a new dispatcher, which knows no worker and no open message.
  void Restart();
  void FollowReader();
  void Dispatch(Instant now);
  // False: another node may run the group.
  bool HasTenure();
  // The group's start is fixed and stored.
  bool has_begun() const;
  void Confirm();
  void Write(Instant now);
  void WriteDeadLetters();
  void CountUnused(Instant now);
  // `mailbox`: who has asked for it; empty: it has expired.
  void Delete(const std::string& mailbox);
  void End(ErrorCode code, const std::string& why);
  std::string Problem() const;
  core::Broker& broker() const { return context_.home.broker(); }

  const Context& context_;
  const std::string name_;
  const std::string state_topic_;
  const uint64_t tenure_;
  Phase phase_ = Phase::kLoading;
  GroupStore store_;
  // Only its counters are used.
  v1::GroupStatus totals_;
  LagHistory lag_history_;
  std::optional<Dispatcher> dispatcher_;
  // None while a group of live topics has no worker, so that requests find nobody there.
  std::optional<GroupReader> reader_;
  std::optional<RetryReader> retries_;
  std::optional<PickedReader> picked_;
  WaitingLetters waiting_letters_;
  std::optional<LogCheck> log_check_;
  core::BatchPublisher dead_letters_;
  std::string dead_letter_error_;

  // Those that came while it was loading.
  std::deque<v1::GroupRequest> waiting_;
  std::vector<Confirmation> confirmations_;
  // The mailbox of the last replay, retry or discard, whose request may come more than once; and
  // the number of its dead letters.
  std::string changed_for_;
  std::optional<uint64_t> letters_changed_;
  // AfterListing is under way.
  bool listing_ = false;
  // It had no workers at the last step; and until when its first ones wait for fresh messages.
  bool idle_ = true;
  Instant waking_until_{};
  uint64_t ticks_ = 0;
  // The version of the definition that has the start.
  uint64_t start_version_ = 0;
  bool step_due_ = false;
  reactor::Timer timer_;
  Instant next_check_{};
  Instant next_save_{};
  Instant next_dead_letters_{};
  Instant counted_at_;
  Duration unused_{0};
  // A worker has sent a request since the last tick.
  bool was_used_ = false;
  // What the log has said last.
  std::string logged_problem_;
  uint64_t logged_gaps_ = 0;
};

}  // namespace belfry::groups
