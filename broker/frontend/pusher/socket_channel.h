// SPDX-License-Identifier: Apache-2.0
//
// A socket's subscription to one channel.
//
//     kSubscribing ─ its topics are in force ─▶ kJoining ─ the roster has the member ─▶ kSubscribed
//                                 (presence channels alone)
//     any ─▶ kRefused, and the socket removes it in a later turn
//
// A cache channel, and a channel that can be resumed, reads its topic's log. Others are live.
//
// Threads: Confined to the socket's reactor. Ownership: by its socket, which does not destroy it
// from within a callback of a session.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/socket.h"

namespace belfry::frontend::pusher {

class Socket::Channel final : private Roster::Occupant {
 public:
  Channel(Socket& socket, std::string name, ChannelType type, Membership member);
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;
  ~Channel();

  // None: the client has not had this channel before.
  void Begin(const std::optional<Resume>& resume);
  // As pusher.client_events says now.
  void FollowClientEvents();
  // The client subscribes again.
  void Confirm();
  // Before it is destroyed while its socket lives on.
  void Unsubscribe();

  void OnSubscribed(const core::SubscribeResult& result);
  void OnJoined(const std::string& user_id, const core::PublishOutcome& outcome);
  // These three are of its log.
  void OnEvent(const Event& event, const core::Position& position);
  void OnAttached(const core::TopicAttached& attached);
  void OnGap(const core::Gap& gap);
  // Of the socket's live topics, which may be others than this channel's.
  void OnLiveGap(const core::Gap& gap);

  bool subscribed() const { return state_ == State::kSubscribed; }
  bool refused() const { return state_ == State::kRefused; }
  ChannelType type() const { return type_; }
  // Empty unless it is a presence channel.
  const std::string& user_id() const { return member_.user_id; }

 private:
  enum class State : uint8_t { kSubscribing, kJoining, kSubscribed, kRefused };
  // Of a cache channel. kAwaited: it begins with its last event. kStale: it has resumed behind a
  // gap, and has had no event since.
  enum class Cache : uint8_t { kSettled, kAwaited, kMissed, kStale };
  using At = core::ReplayStart::At;

  std::string Topic(Area area) const { return TopicOf(socket_.app_->id, area, name_); }
  std::string EventTopic() const { return EventTopicOf(socket_.app_->id, name_, type_); }
  // Without a position.
  std::optional<core::ReplayStart> FirstStart() const;
  uint32_t Subscribe(const std::string& topic, const std::optional<core::ReplayStart>& start);
  void SubscribeToEvents(const std::optional<core::ReplayStart>& start);
  void Drop(uint32_t& subscription);
  void OnEventsInForce(const core::SubscribeResult& result);
  // Leaves out what it has not delivered, behind a gap. In a later turn.
  void SkipTo(std::optional<core::ReplayStart> start, core::GapCause cause);
  void Resubscribe(std::optional<core::ReplayStart> start);
  void EnterRoster();
  void Succeed();
  // Behind `subscription_succeeded`, in whose callback many pages bind their handlers.
  void Send(std::string_view frame);
  void SendHeld();
  void TellCacheMiss();
  void Refuse(ErrorCode error);
  void SendGap(std::string_view event, core::GapCause cause, std::optional<uint64_t> count);
  // Empty: the client cannot resume.
  void SendPosition(std::string_view position);
  void SendPosition(const core::Position& next);

  void OnMemberFrame(std::string_view frame) override;
  void OnRosterMoved() override;
  void OnRosterFailed(ErrorCode error) override { Refuse(error); }

  Socket& socket_;
  const std::string name_;
  const ChannelType type_;
  Membership member_;
  State state_ = State::kSubscribing;
  Cache cache_ = Cache::kSettled;
  // The client gets positions.
  bool resumable_ = false;
  // The client had the channel before, and cannot resume it.
  bool owes_gap_ = false;
  // Until SkipTo has subscribed again.
  bool skipping_ = false;
  // Ids of subscriptions; 0: there is none. And those that are not in force yet.
  uint32_t events_ = 0;
  uint32_t client_events_ = 0;
  bool awaits_events_ = false;
  bool awaits_client_events_ = false;
  // None: it is live.
  std::optional<At> start_;
  std::optional<uint32_t> lane_;
  // What the client takes for its next event.
  core::Position told_;
  // Where a cache channel resumes if it has no event.
  std::string position_of_miss_;
  // The client gets no older events.
  int64_t oldest_unix_us_ = 0;
  // Frames that wait for kSubscribed.
  std::string held_;

  std::shared_ptr<Roster> roster_;
  // Where its member was stored.
  std::optional<core::Position> joined_;
  std::unique_ptr<reactor::Timer> patience_;
};

}  // namespace belfry::frontend::pusher
