// SPDX-License-Identifier: Apache-2.0
//
// Broker.Publish: a unary call that publishes a few messages and answers one outcome for each, in
// order, when the last has settled. It waits, unread, while the reactor's intake is closed.
//
// Threads: Confined to the call's reactor. Ownership: by the connection, as every CallHandler.
#pragma once

#include <optional>
#include <span>

#include "belfry/v1/broker.pb.h"
#include "broker/api/admission.h"
#include "broker/api/batch.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class PublishCall final : public rpc::CallHandler, public core::Intake {
 public:
  PublishCall(const ServiceContext& context, rpc::Call& call);
  ~PublishCall() override;

  void OnMessage(std::string_view message) override;
  void OnHalfClose() override;
  void OnClosed(const Status&) override { ended_ = true; }
  void OnIntake(bool open) override;

 private:
  void OnOutcomes(std::span<const core::PublishOutcome> outcomes);
  void Refuse(std::string_view text);
  // Answers when everything is in and settled.
  void AnswerIfDone();

  api::Caller caller_;
  api::Admission admission_{caller_};
  rpc::Call& call_;
  // None: the request has not come yet.
  std::optional<api::Batch> batch_;
  v1::PublishResponse response_;
  bool half_closed_ = false;
  bool ended_ = false;
};

}  // namespace belfry::frontend::grpc
