// SPDX-License-Identifier: Apache-2.0
//
// A socket's subscription to one channel.
//
//     kSubscribing ─ topics are subscribed ─▶ kJoining ─ the roster has the member ─▶ kSubscribed
//                                    (presence channels only)
//     any ─▶ kRefused, and the socket removes the channel in a later turn
//
// A cache channel, and a channel that can be resumed, reads its topic's log. Others are live.
//
// Threads: Confined to the socket's reactor. Ownership: owned by its socket, which does not destroy
// it from within a callback of a session.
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

  // Subscribes to the channel's topics. `resume` is unset if the channel is new to the client.
  void Begin(const std::optional<Resume>& resume);
  // Subscribes to client events if pusher.client_events now allows them.
  void FollowClientEvents();
  // Sends subscription_succeeded if the channel is subscribed. Also answers a repeated subscribe.
  void Confirm();
  // Sends the member list, if it was held back until the socket has room.
  void OnRoom() {
    if (state_ == State::kJoining) OnRosterChanged();
  }
  // Must be called before the channel is destroyed, unless the socket is being destroyed too.
  void Unsubscribe();

  void OnSubscribed(const core::SubscribeResult& result);
  void OnJoined(const std::string& user_id, const core::PublishOutcome& outcome);
  // The next three callbacks come from the subscription to the channel's log.
  void OnEvent(const Event& event, const core::Position& position);
  void OnAttached(const core::TopicAttached& attached);
  void OnGap(const core::Gap& gap);
  // Handles a gap in the socket's live lane, which may concern only other channels.
  void OnLiveGap(const core::Gap& gap);

  bool subscribed() const { return state_ == State::kSubscribed; }
  bool refused() const { return state_ == State::kRefused; }
  ChannelType type() const { return type_; }
  // Empty unless it is a presence channel.
  const std::string& user_id() const { return member_.user_id; }

 private:
  enum class State : uint8_t { kSubscribing, kJoining, kSubscribed, kRefused };
  // The state of a cache channel. kAwaited means that the last event is being fetched, and kMissed
  // that there is none. kStale means that no event was sent since a gap or a skipped event.
  enum class Cache : uint8_t { kSettled, kAwaited, kMissed, kStale };
  using At = core::ReplayStart::At;

  std::string Topic(Area area) const { return TopicOf(socket_.app_->id, area, name_); }
  std::string EventTopic() const { return EventTopicOf(socket_.app_->id, name_, type_); }
  // Returns the start for a client that has no position, or nullopt for a live subscription.
  std::optional<core::ReplayStart> FirstStart() const;
  uint32_t Subscribe(const std::string& topic, const std::optional<core::ReplayStart>& start);
  void SubscribeToEvents(const std::optional<core::ReplayStart>& start);
  void Drop(uint32_t& subscription);
  void OnEventsInForce(const core::SubscribeResult& result);
  // Reports a gap, and resubscribes at `start` in a later turn.
  void SkipTo(std::optional<core::ReplayStart> start, core::GapCause cause);
  void Resubscribe(std::optional<core::ReplayStart> start);
  void EnterRoster();
  void Succeed();
  // Holds `frame` until after subscription_succeeded, in whose callback many pages bind handlers.
  void Send(std::string_view frame);
  void SendHeld();
  void SendCacheMiss();
  void Refuse(ErrorCode error);
  void SendGap(std::string_view event, core::GapCause cause, std::optional<uint64_t> count);
  // An empty `position` tells the client that it cannot resume.
  void SendPosition(std::string_view position);
  void SendPosition(const core::Position& next);

  void OnMemberFrame(std::string_view frame) override;
  void OnRosterChanged() override;
  void OnRosterFailed(ErrorCode error) override { Refuse(error); }

  Socket& socket_;
  const std::string name_;
  const ChannelType type_;
  Membership member_;
  State state_ = State::kSubscribing;
  Cache cache_ = Cache::kSettled;
  // Whether the client receives positions.
  bool resumable_ = false;
  // Whether the socket may be the one that occupies the channel, which webhooks report.
  bool is_first_ = false;
  // Whether a gap must be reported, because the client had the channel and cannot resume it.
  bool owes_gap_ = false;
  // True while Resubscribe is pending. Events of the old subscription are ignored meanwhile.
  bool skipping_ = false;
  // The ids of the two subscriptions (zero means none), and whether each is still pending.
  uint32_t events_ = 0;
  uint32_t client_events_ = 0;
  bool awaits_events_ = false;
  bool awaits_client_events_ = false;
  // Unset for a live subscription.
  std::optional<At> start_;
  std::optional<uint32_t> lane_;
  // The position that the client assumes for its next event.
  core::Position client_position_;
  // The position from which a cache channel resumes if it has no event.
  std::string position_of_miss_;
  // The start of the resume window. Older events are skipped and reported as a gap.
  int64_t oldest_unix_us_ = 0;
  // Frames that wait for kSubscribed.
  std::string held_;

  std::shared_ptr<Roster> roster_;
  // The position at which the socket's join was stored.
  std::optional<core::Position> joined_;
  std::unique_ptr<reactor::Timer> patience_;
};

}  // namespace belfry::frontend::pusher
