// SPDX-License-Identifier: Apache-2.0
//
// Finds the webhook events of one app, in the whole cluster. One node runs it at a time.
//
//     member_added, member_removed    the values of the members' topics
//     client_event, cache_miss        live messages
//     channel_occupied                a socket's hint; or a walk through the interest table, which
//                                     takes a minute and makes up for hints that were lost
//     channel_vacated                 the interest table has had no subscriber for two seconds
//
// It reports what changes after it has begun.
//
// Threads: Confined to its broker's reactor. Ownership: the queue outlives it.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/member_mirror.h"
#include "broker/frontend/pusher/webhook_queue.h"

namespace belfry::frontend::pusher {

class WebhookSource final : private groups::InternalSink, private MemberMirror::Observer {
 public:
  WebhookSource(core::Broker& broker, WebhookQueue& queue);
  // Each second.
  void Tick();

 private:
  void OnRecord(Ref<const core::Record> record) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void OnMemberAdded(std::string_view topic, std::string_view user_id,
                     const MemberMirror::Member& member) override;
  void OnMemberRemoved(std::string_view topic, std::string_view user_id) override;
  void OnMirrorFailed(ErrorCode /*error*/) override { has_failed_ = true; }
  void FollowMembers();
  void AddMemberEvent(std::string_view name, std::string_view topic, std::string_view user_id);
  void Occupy(std::string channel);
  void FindVacated();

  core::Broker& broker_;
  WebhookQueue& queue_;
  const std::string app_;
  const bool follows_occupancy_;
  // With the time since which each has had no subscriber.
  std::map<std::string, std::optional<Instant>> occupied_;
  // Where the next tick goes on, in occupied_ and in the interest table.
  std::string checked_through_;
  size_t next_part_ = 0;
  std::optional<MemberMirror> members_;
  bool has_failed_ = false;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::frontend::pusher
