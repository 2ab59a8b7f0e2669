// SPDX-License-Identifier: Apache-2.0
//
// One request to a group and its reply, for callers that have no mailbox: HTTP and the Admin
// service. The request is repeated each second, which covers a change of leader.
//
// Threads: Confined to the caller's reactor. Ownership: by the caller; `done` is called in a turn
// of its own, and may destroy the call.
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

  // `wait`: after so long a pull ends without messages, within a second more.
  GroupCall(api::Caller& caller, v1::GroupRequest request, Duration wait, Done done);
  // A pull waits no longer.
  void Hurry();

 private:
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void OnRecord(Ref<const core::Record> record) override;
  void SendHeartbeat() override { Ask(); }
  void Close(ErrorCode reason) override { Fail(reason); }
  void Ask();
  // The caller will not get these messages.
  void Return(const v1::GroupReply& reply);
  void Fail(ErrorCode code);
  void Finish(v1::GroupReply reply);

  core::Broker& broker_;
  api::Caller& caller_;
  v1::GroupRequest request_;
  Instant wait_until_;
  // From then on the call counts how long it has had no reply.
  Instant due_ = wait_until_;
  // The last refusal that may pass.
  std::string refusal_;
  bool subscribed_ = false;
  // Null once there is a reply.
  Done done_;
  std::unique_ptr<core::Session> session_;
  // Expires with this object.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace belfry::groups
