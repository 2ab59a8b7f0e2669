// SPDX-License-Identifier: Apache-2.0
//
// The presence members that a client's stream holds (docs/use/presence.md). The stream's session
// subscribes to the holder topic, so the members leave kLeaveAfter after the stream ends for any
// reason. A browser that reconnects is back by then.
//
// Each member is written once. If a member is lost or was temporarily refused, the stream ends, and
// the client's next stream joins again.
//
// Threads: Confined to the stream's reactor. Ownership: the stream owns this object.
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

// Returns a new holder topic for the members of one connection of `user`.
std::string NewHolder(std::string_view user);
// Returns the headers of a message with which `holder` joins or leaves.
wire::HeaderBlock HeadersOfMember(std::string_view holder);

class Members {
 public:
  struct Member {
    std::string topic;
    std::string key;
    std::string data;
  };
  // Callbacks run in their own reactor turn, never from within a call to Members.
  class Observer {
   public:
    // Every member has been stored or refused.
    virtual void OnJoined() = 0;
    virtual void OnJoinRefused(std::string_view topic, ErrorCode error) = 0;
    // The stream should end so that the client joins again, which may succeed.
    virtual void OnMembersLost(ErrorCode why) = 0;

   protected:
    ~Observer() = default;
  };

  // The listener must have checked the permissions.
  Members(const Caller& caller, Observer& observer, std::vector<Member> members);

  const std::string& holder() const { return holder_; }
  void Join();
  // Call at least on every heartbeat.
  void Tick();

  // A stream that subscribes to its members' topics passes its events here, to detect lost members.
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
  // The publish result of each member, once all have arrived.
  std::vector<core::PublishOutcome> outcomes_;
  // When to end the stream after a retryable refusal. Until then it delivers without the member.
  std::optional<Instant> retry_at_;
  // Lets a posted callback detect that this object was destroyed.
  const std::shared_ptr<Members*> self_ = std::make_shared<Members*>(this);
};

}  // namespace belfry::api
