// SPDX-License-Identifier: Apache-2.0
//
// A base class for the session of a receive-only client whose listener formats each message itself.
//
// A token may permit a URL pattern such as "orders/{id}", which no filter can express. The client
// may then subscribe to the pattern's glob, and this class hides the topics that match only the
// glob.
//
// Threads: Confined to the caller's reactor. As with core::SessionSink, a callback must not
// subscribe or unsubscribe, but may call End.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/api/caller.h"

namespace belfry::api {

// Returns true if a subscription to `filter` can resume from a position: some of its topics may
// have replay, and the caller may read them.
bool CanResume(Caller& caller, FilterView filter);

// Returns the cause as clients see it, such as "overflow" or "peer-link".
std::string_view NameOf(core::GapCause cause);

class Subscriber : private core::SessionSink {
 protected:
  explicit Subscriber(Caller& caller) : caller_(caller) {}

  // Opens the session; returns kNone on success. OnIdle runs after a silence of `heartbeat`.
  ErrorCode Open(std::string client_id, Duration heartbeat, std::string library = {});
  // Subscribes with replay from `start`, or live if there is no start.
  void Subscribe(uint32_t id, FilterView filter, core::OverflowPolicy overflow,
                 const std::optional<core::ReplayStart>& start = {},
                 const core::KeySelection& keys = {});
  void Unsubscribe(uint32_t id) { session_->Unsubscribe(id); }
  void HurryCheckpoints() { session_->HurryCheckpoints(); }
  // Resumes delivery. Call when writable() has become true.
  void GoOn();
  // Ends the session and calls OnClosed. Further calls do nothing.
  void End(ErrorCode reason);
  // Like End, and logs that the broker has cut the client.
  void Close(ErrorCode reason) final;
  bool ended() const { return ended_; }
  Caller& caller() const { return caller_; }
  // Returns true if the session ended with kOwnerAway because NeedsOtherNode() stayed true for
  // several seconds. The client cannot choose a node, so it must reconnect through its load
  // balancer.
  bool is_cut_off() const { return strikes_ == kStrikesMax; }
  // Returns true if this node cannot reach a subscribed topic's leader, but other nodes might.
  virtual bool NeedsOtherNode() const;
  bool OthersMayReach(FilterView filter) const;
  // Records for `belfry why` that the listener has refused a subscription.
  void NoteRefusal(FilterView filter, ErrorCode error) { session_->NoteRefusal(filter, error); }
  // Returns true if the client may see this topic. `stored` also requires the read permission.
  bool Shows(std::string_view topic, bool stored);

  // While this returns false, messages wait in their lanes. Subscribe results still arrive.
  bool writable() const override = 0;
  virtual void OnSubscribed(const core::SubscribeResult& result) = 0;
  virtual void OnMessage(uint32_t lane, const wire::MessageView& message,
                         const core::Position& position) = 0;
  virtual void OnGap(uint32_t lane, const core::Gap& gap) = 0;
  virtual void OnClosed(ErrorCode reason) = 0;
  // Lets a listener format a record once for all subscribers. If this returns false, OnMessage is
  // called instead, as it always is for history.
  virtual bool OnRecord(uint32_t /*lane*/, const core::Record& /*record*/) { return false; }
  // The node asks the client to reconnect, here or to another node.
  virtual void OnGoAway(ErrorCode reason) { End(reason); }
  // Called after each batch of OnMessage calls.
  virtual void OnDelivered() {}
  virtual void OnAttached(uint32_t /*lane*/, const core::TopicAttached& /*attached*/) {}
  virtual void OnIdle() {}

 private:
  static constexpr uint8_t kStrikesMax = 3;

  bool LeavesPartition() final;
  void Deliver(uint32_t lane, const wire::MessageView& message, const core::Position& position);

  bool takes_results() const final { return true; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) final;
  void SendPublishResults(const core::PublishResults& /*results*/) final {}
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) final;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) final;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) final;
  void SendGap(uint32_t lane, const core::Gap& gap) final;
  void SendHeartbeat() final { OnIdle(); }
  void SendNotice(ErrorCode /*code*/, uint32_t /*lane*/) final {}
  void SendGoAway(ErrorCode reason, uint32_t /*after_ms*/) final { OnGoAway(reason); }

  Caller& caller_;
  std::unique_ptr<core::Session> session_;
  // True if the session may subscribe to more than the caller may see, so that Shows must filter.
  bool is_broad_ = false;
  bool ended_ = false;
  // Consecutive checks at which NeedsOtherNode() was true, and the time of the last check.
  uint8_t strikes_ = 0;
  Instant looked_at_{};
};

}  // namespace belfry::api
