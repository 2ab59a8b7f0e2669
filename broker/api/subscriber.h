// SPDX-License-Identifier: Apache-2.0
//
// A session for a client that only listens, and whose listener formats each message itself.
//
// A token may permit a URL pattern such as "orders/{id}", which no filter expresses. Its bearer may
// subscribe to the pattern's glob, and hears nothing of the topics that only the glob matches.
//
// Threads: Confined to the caller's reactor. As with core::SessionSink, a callback may not
// subscribe or unsubscribe; it may End.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/api/caller.h"

namespace belfry::api {

// Whether a subscription of this caller can have a position: some of its topics may have replay,
// and the caller may read them.
bool CanResume(Caller& caller, FilterView filter);

// "overflow", "peer-link"…
std::string_view NameOf(core::GapCause cause);

class Subscriber : private core::SessionSink {
 protected:
  explicit Subscriber(Caller& caller) : caller_(caller) {}

  // kNone: the session is open. OnIdle is called after a silence of `heartbeat`.
  ErrorCode Open(std::string client_id, Duration heartbeat, std::string library = {});
  // Without a start it is live.
  void Subscribe(uint32_t id, FilterView filter, core::OverflowPolicy overflow,
                 const std::optional<core::ReplayStart>& start = {},
                 const core::KeySelection& keys = {});
  void Unsubscribe(uint32_t id) { session_->Unsubscribe(id); }
  void HurryCheckpoints() { session_->HurryCheckpoints(); }
  // It has become writable.
  void GoOn();
  // Calls OnClosed, once.
  void End(ErrorCode reason);
  bool ended() const { return ended_; }
  Caller& caller() const { return caller_; }
  // It has ended with kOwnerAway because NeedsOtherNode() held for some seconds. Its client cannot
  // choose a node, so it has to reconnect through its load balancer.
  bool is_cut_off() const { return strikes_ == kStrikesMax; }
  virtual bool NeedsOtherNode() const;
  bool OthersMayReach(FilterView filter) const;
  // For `belfry why`: the listener has refused a subscription.
  void NoteRefusal(FilterView filter, ErrorCode error) { session_->NoteRefusal(filter, error); }
  // The client may hear of this topic. `stored`: of its log.
  bool Shows(std::string_view topic, bool stored);

  // False: messages wait in their lanes. Results of subscriptions come all the same.
  bool writable() const override = 0;
  virtual void OnSubscribed(const core::SubscribeResult& result) = 0;
  virtual void OnMessage(uint32_t lane, const wire::MessageView& message,
                         const core::Position& position) = 0;
  virtual void OnGap(uint32_t lane, const core::Gap& gap) = 0;
  virtual void OnClosed(ErrorCode reason) = 0;
  // For a listener that shares what it makes of a record between subscribers. False: OnMessage is
  // called instead, as it always is for history.
  virtual bool OnRecord(uint32_t /*lane*/, const core::Record& /*record*/) { return false; }
  // The client is to reconnect, to this node or to another one.
  virtual void OnGoAway(ErrorCode reason) { End(reason); }
  // After a run of OnMessage.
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
  void Close(ErrorCode reason) final;

  Caller& caller_;
  std::unique_ptr<core::Session> session_;
  // The session may subscribe to more than the caller may get.
  bool is_broad_ = false;
  bool ended_ = false;
  // How often in a row it has needed another node, and when that was last looked at.
  uint8_t strikes_ = 0;
  Instant looked_at_{};
};

}  // namespace belfry::api
