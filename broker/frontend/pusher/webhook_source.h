// SPDX-License-Identifier: Apache-2.0
//
// Follows what the webhooks of one app report, in the whole cluster:
//
//     members                     the values of the members' topics
//     client_event, cache_miss    live messages
//     an occupied channel         a socket's hint; or a walk through the interest table, which
//     makes
//                                 up for hints that were lost, and for nodes that return
//     a vacated channel           it has had no socket for two seconds, and their members have left
//
// It tells its observer what changes after it has begun, and answers questions about the rest.
//
// Threads: Confined to its broker's reactor. Ownership: the observer outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/apps.h"
#include "broker/frontend/pusher/member_mirror.h"

namespace belfry::frontend::pusher {

class WebhookSource final : private groups::InternalSink, private MemberMirror::Observer {
 public:
  // Without a user, a pair of channel and user means the channel itself.
  class Observer {
   public:
    // It may repeat the state.
    virtual void OnState(std::string_view channel, std::string_view user_id, bool is_present) = 0;
    // `more`: further members of the event's JSON, each after a comma.
    virtual void OnEvent(std::string_view name, std::string_view channel,
                         std::string_view more) = 0;

   protected:
    ~Observer() = default;
  };

  WebhookSource(core::Broker& broker, std::shared_ptr<const App> app, Observer& observer);
  // Each second. True: it has got to know all members since the last time.
  bool Tick();

  // Each tells the observer the state, as soon as it is known.
  void TellPresent();
  void TellIfAbsent(std::string_view channel, std::string_view user_id);

 private:
  void OnRecord(Ref<const core::Record> record) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void OnMemberAdded(std::string_view topic, std::string_view user_id,
                     const MemberMirror::Member& member) override;
  void OnMemberRemoved(std::string_view topic, std::string_view user_id) override;
  void OnMirrorFailed(ErrorCode /*error*/) override { has_failed_ = true; }
  void FollowMembers();
  bool knows_members() const { return members_ && members_->complete() && !has_failed_; }
  bool IsOfSocket(const MemberMirror::Member& member) const;
  bool AwaitsMembers(std::string_view channel) const;
  void Occupy(std::string_view channel);
  void FindOccupied();
  void FindVacated();

  core::Broker& broker_;
  const std::shared_ptr<const App> app_;
  Observer& observer_;
  const bool follows_occupancy_;
  // With the time since which each has had no socket.
  std::map<std::string, std::optional<Instant>, std::less<>> occupied_;
  // Where the next tick goes on, in occupied_ and in the interest table.
  std::string checked_through_;
  size_t next_part_ = 0;
  std::optional<MemberMirror> members_;
  bool has_failed_ = false;
  bool knew_members_ = false;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::frontend::pusher
