// SPDX-License-Identifier: Apache-2.0
//
// A consumer group's single subscription to its topics, which feeds the dispatcher. The reader is
// an ordinary session, so it follows new topics, log moves and changes of leader like any
// subscriber. It reads only while the dispatcher wants more. Without workers, it reads just enough
// to know the oldest unacknowledged message, and nothing while the node's groups are over their
// budget.
//
// When the group moves, a reader that can match live topics moves first, as the session of a client
// would (ADR 0042). The reader at the next node continues its standby.
//
// Threads: Confined to the group's reactor. Ownership: the constructor's arguments outlive the
// reader.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/broker.h"
#include "broker/groups/dispatcher.h"
#include "broker/groups/group_store.h"
#include "broker/groups/internal_sink.h"

namespace belfry::groups {

class GroupReader final : private InternalSink {
 public:
  enum class State : uint8_t { kStarting, kReading, kRefused };
  class Owner {
   public:
    // Signals new messages or a change of state. Runs within the session's flush, where nothing may
    // be published.
    virtual void OnReaderEvent() = 0;

   protected:
    ~Owner() = default;
  };

  GroupReader(core::Broker& broker, Owner& owner, const std::string& name, GroupStore& store,
              Dispatcher& dispatcher);

  State state() const { return state_; }
  // Returns why the subscription was refused or some topics cannot be read, or else kNone.
  ErrorCode trouble() const;
  // The commit of each store when the subscription began, which defines "now". Set in kReading.
  const std::vector<core::StorePosition>& as_of() const { return as_of_; }
  // Makes the subscription skip corrupt messages from now on, and report them as gaps.
  void SkipDamaged();
  // Resumes or pauses reading. Call when the dispatcher's demand may have changed.
  void ReadOn();
  // Counts the messages not yet passed to the dispatcher, in at most `topics_max` topics.
  uint64_t Behind(size_t topics_max) const;

  static std::string ClientIdOf(const std::string& group) { return "group " + group; }
  // Begins to move the subscription to that node, if it can match live topics. Returns false if
  // not.
  bool MoveTo(const std::string& node_id);
  bool is_moving() const { return move_ != Move::kNone; }
  // The dispatcher has all live messages that this reader will get, so the reader should end.
  bool is_sent_away() const { return move_ == Move::kSentAway; }
  // For the group at the next node; and what the group at the last node has passed on.
  void set_cargo(std::string cargo) { session_->set_cargo(std::move(cargo)); }
  std::string TakeCargo() { return session_->TakeCargo(); }

 private:
  enum class Move : uint8_t { kNone, kUnderWay, kSentAway };

  bool writable() const override {
    return !dispatcher_.in_use() || dispatcher_.wants_messages() || session_->is_cut_off();
  }
  void SendGoAway(ErrorCode reason, uint32_t after_ms) override;
  bool is_full() const override { return dispatcher_.is_over_budget(); }
  void OnRecord(Ref<const core::Record> record) override;
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendNotice(ErrorCode code, uint32_t lane) override;
  core::ReadAhead ReadAhead() const;
  // Returns true for topics that the group must skip: group state, its own dead letters, and other
  // belfry.* topics unless the filter starts with "belfry.". A group on ">" would otherwise consume
  // its own output.
  bool IsOwn(std::string_view topic) const;

  core::Broker& broker_;
  Owner& owner_;
  GroupStore& store_;
  Dispatcher& dispatcher_;
  State state_ = State::kStarting;
  Move move_ = Move::kNone;
  ErrorCode trouble_ = ErrorCode::kNone;
  std::vector<core::StorePosition> as_of_;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::groups
