// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/publish_call.h"

#include <fmt/format.h>

#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/entry_limits.h"
#include "broker/frontend/grpc/publish_decoder.h"
#include "common/client_names.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
PublishCall::PublishCall(const ServiceContext& context, rpc::Call& call)
    : caller_(context.CallerOf(call)), call_(call) {
  caller_.Name(call.Metadata("user-agent") == kConsoleAgent ? "console" : "publish-call");
  caller_.broker().JoinIntake(*this);
}

PublishCall::~PublishCall() { caller_.broker().LeaveIntake(*this); }

void PublishCall::OnMessage(std::string_view message) {
  if (ended_) return;
  // A whole look first: either every message of the request is taken up, or none is published.
  const ParsedPublishes* const parsed =
      ParsePublishes(message, kPublishRequestFields, kPlainCallEntriesMax);
  if (parsed == nullptr) {
    Refuse("the request is not a valid belfry.v1.PublishRequest");
  } else if (batch_) {
    Refuse("Publish takes one request");
  } else if (!parsed->producer_id.empty() && parsed->producer_id.size() != kProducerIdBytes) {
    Refuse("a producer_id must have 16 bytes");
  } else if (parsed->first_sequence > UINT64_MAX - parsed->count) {
    Refuse("the sequences exceed 2^64");
  } else if (parsed->count > kPlainCallEntriesMax) {
    Refuse(fmt::format("a PublishRequest holds at most {} messages", kPlainCallEntriesMax));
  } else if (caller_.token_ended()) {
    ended_ = true;
    call_.Finish(ToStatus(ErrorCode::kLoginEnded));
  } else if (const Status admitted = admission_.Add(
                 message.size() + parsed->count * api::Admission::kMessageOverheadBytes);
             !admitted.ok()) {
    ended_ = true;
    call_.Finish(admitted);
  }
  if (ended_) return;
  batch_.emplace(caller_, std::string(parsed->producer_id), parsed->first_sequence);
  for (const wire::PublishView& publish : parsed->messages) batch_->Add(publish);
  batch_->Send([this](auto outcomes) { OnOutcomes(outcomes); });
}

void PublishCall::OnOutcomes(std::span<const core::PublishOutcome> outcomes) {
  admission_.Release();
  for (const core::PublishOutcome& outcome : outcomes) {
    v1::PublishOutcome& answer = *response_.add_outcomes();
    ToProto(outcome, &answer);
    if (!outcome.ok()) answer.mutable_error()->set_text(batch_->TextOf(outcome));
  }
  AnswerIfDone();
}

void PublishCall::Refuse(std::string_view text) {
  ended_ = true;
  call_.Finish(InvalidArgument(text));
}

void PublishCall::OnHalfClose() {
  half_closed_ = true;
  AnswerIfDone();
}

void PublishCall::AnswerIfDone() {
  if (ended_ || !half_closed_ || (batch_ && batch_->busy())) return;
  ended_ = true;
  if (!batch_) {
    call_.Finish(InvalidArgument("Publish takes one request, but got none"));
    return;
  }
  rpc::WriteMessage(call_, response_);
  call_.Finish(Status());
}

void PublishCall::OnIntake(bool open) {
  if (open) {
    call_.ResumeReading();
  } else {
    call_.PauseReading();
  }
}

}  // namespace belfry::frontend::grpc
