// SPDX-License-Identifier: Apache-2.0
//
// The members that a client's stream holds (docs/use/presence.md). The stream's session subscribes
// to the holder, so the members leave kLeaveAfter after the stream has ended, for whatever reason.
// A browser that reconnects is back by then.
//
// Members are written once. If one is lost, or was refused for now, the stream ends, and the
// client's next one joins again.
//
// Threads: Confined to the stream's reactor. Ownership: by its stream.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/caller.h"
#include "broker/core/batch_publisher.h"
#include "broker/core/replay/replay_start.h"
#include "common/wire/header_block.h"
#include "common/wire/message_view.h"

namespace belfry::api {

// A new holder for the members of one connection of this user.
std::string NewHolder(std::string_view user);
// Of a message by which that holder joins, or leaves.
wire::HeaderBlock HeadersOfMember(std::string_view holder);

class Members {
 public:
  struct Member {
    std::string topic;
    std::string key;
    std::string data;
  };
  // Is called in a turn of its own, never from within a call of this class.
  class Observer {
   public:
    // All are stored, or were refused.
    virtual void OnJoined() = 0;
    virtual void OnJoinRefused(std::string_view topic, ErrorCode error) = 0;
    // Another attempt may succeed.
    virtual void OnMembersLost(ErrorCode why) = 0;

   protected:
    ~Observer() = default;
  };

  // The listener has checked the permissions.
  Members(const Caller& caller, Observer& observer, std::vector<Member> members);

  const std::string& holder() const { return holder_; }
  void Join();
  // At least with each heartbeat.
  void Tick();

  // What the stream gets, if it follows the topics of its members.
  void OnMessage(const wire::MessageView& message);
  void OnAttached(const core::TopicAttached& attached);

 private:
  void Finish();
  void ReportLost();
  template <class Function>
  void Later(Function function);

  const Caller& caller_;
  Observer& observer_;
  const std::vector<Member> members_;
  const std::string holder_;
  core::BatchPublisher joins_;
  // One for each member, once all have come.
  std::vector<core::PublishOutcome> outcomes_;
  // Of a refusal that may pass. Until then the stream delivers without the member.
  std::optional<Instant> retry_at_;
  // Expires with this object.
  const std::shared_ptr<Members*> self_ = std::make_shared<Members*>(this);
};

}  // namespace belfry::api
