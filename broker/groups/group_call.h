// SPDX-License-Identifier: Apache-2.0
//
// One request to a consumer group and its reply, for callers without a mailbox of their own: HTTP
// and the Admin service. The call opens a temporary mailbox and repeats the request every second,
// so it survives a change of leader.
//
// Threads: Confined to the caller's reactor. Ownership: the caller owns the call. `done` runs in
// its own reactor turn, and may destroy the call.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "belfry/v1/groups.pb.h"
#include "broker/api/caller.h"
#include "broker/groups/internal_sink.h"

namespace belfry::groups {

class GroupCall final : private InternalSink {
 public:
  using Done = std::function<void(const v1::GroupReply&)>;

  // A pull that gets no messages ends after `wait`, or up to a second later.
  GroupCall(api::Caller& caller, v1::GroupRequest request, Duration wait, Done done);
  // Ends a pull's wait now.
  void Hurry();

 private:
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void OnRecord(Ref<const core::Record> record) override;
  void SendHeartbeat() override { Ask(); }
  void Close(ErrorCode reason) override { Fail(reason); }
  void Ask();
  // Gives the reply's messages and gaps back to the group, because the caller will not get them.
  void Return(const v1::GroupReply& reply);
  void Fail(ErrorCode code);
  void Finish(v1::GroupReply reply);

  core::Broker& broker_;
  api::Caller& caller_;
  v1::GroupRequest request_;
  Instant wait_until_;
  // When a reply is due. The call's timeouts count from here.
  Instant due_ = wait_until_;
  // Text of the last GROUP_UNAVAILABLE reply, reported if the call times out.
  std::string refusal_;
  bool subscribed_ = false;
  // Null once there is a reply.
  Done done_;
  std::unique_ptr<core::Session> session_;
  // Lets a posted callback detect that the call was destroyed.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace belfry::groups
