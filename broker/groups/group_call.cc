// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_call.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/node/group_requests.h"
#include "common/random_id.h"
#include "common/topic/client_topics.h"

namespace belfry::groups {
namespace {

// Less than the 10 s that the command line waits.
constexpr Duration kCallPatience = std::chrono::seconds(7);
// A change is not resent after this time, or it could take effect after the call has failed.
constexpr Duration kChangePatience = std::chrono::milliseconds(3500);
// The broker ticks once a second, so the request is repeated on every tick.
constexpr Duration kAskAgainAfter = std::chrono::milliseconds(500);

}  // namespace

GroupCall::GroupCall(api::Caller& caller, v1::GroupRequest request, Duration wait, Done done)
    : broker_(caller.broker()),
      caller_(caller),
      request_(std::move(request)),
      wait_until_(broker_.now() + wait),
      done_(std::move(done)),
      session_(
          broker_.OpenInternal(*this, {.principal = caller_.user(), .heartbeat = kAskAgainAfter})) {
  const uint64_t id[] = {RandomId(), RandomId()};
  request_.set_mailbox(ClientTopic{ClientTopic::Kind::kMailbox, caller_.user()}.Name(
      {reinterpret_cast<const char*>(id), sizeof(id)}));
  request_.set_acknowledges_gaps(true);
  session_->set_listening(false);
  session_->Subscribe(0, {FilterKind::kLiteral, request_.mailbox()},
                      core::OverflowPolicy::kDropOldest);
}

void GroupCall::Hurry() {
  due_ = wait_until_ = broker_.now();
  Ask();
}

void GroupCall::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  if (results.front().error != ErrorCode::kNone) return Fail(results.front().error);
  subscribed_ = true;
  Ask();
}

void GroupCall::Ask() {
  if (!done_ || !subscribed_) return;
  if (caller_.token_ended()) return Fail(ErrorCode::kLoginEnded);
  core::GroupRequests* const groups = broker_.node().groups;
  if (groups == nullptr) return Fail(ErrorCode::kUnsupported);
  // The first group of a cluster may have to wait for the first shards and their leaders.
  if (groups->is_setting_up() && refusal_.empty()) due_ = std::max(due_, broker_.now());
  if (broker_.now() >= due_ + kCallPatience) return Fail(ErrorCode::kGroupUnavailable);
  if (request_.kind() > v1::GroupRequest::KIND_SHOW && broker_.now() >= due_ + kChangePatience) {
    return;
  }
  if (request_.kind() == v1::GroupRequest::KIND_PULL && broker_.now() >= wait_until_) {
    request_.set_kind(v1::GroupRequest::KIND_LAST_PULL);
  }
  const ErrorCode refused =
      groups->Submit(request_.SerializeAsString(), caller_.user(), &caller_.guard());
  if (refused != ErrorCode::kNone) Fail(refused);
}

void GroupCall::OnRecord(Ref<const core::Record> record) {
  wire::MessageView message;
  v1::GroupReply reply;
  if (!wire::MessageView::Parse(record->bytes(), &message) ||
      !reply.ParseFromArray(message.payload.data(), static_cast<int>(message.payload.size()))) {
    return;
  }
  if (caller_.token_ended()) {
    Return(reply);
    Fail(ErrorCode::kLoginEnded);
  } else if (reply.error_code() == static_cast<uint32_t>(ErrorCode::kGroupUnavailable)) {
    refusal_ = reply.error_text();
  } else if (done_) {
    Finish(std::move(reply));
  }
}

void GroupCall::Return(const v1::GroupReply& reply) {
  v1::GroupRequest results;
  for (const v1::GroupDelivery& delivery : reply.deliveries()) results.add_returned(delivery.id());
  if (reply.gaps_receipt() != 0) results.add_returned(reply.gaps_receipt());
  if (results.returned().empty()) return;
  results.set_kind(v1::GroupRequest::KIND_ACKNOWLEDGE);
  results.set_group(request_.group());
  results.set_mailbox(request_.mailbox());
  // If this request is lost, the group redelivers the messages or gaps.
  (void)broker_.node().groups->Submit(results.SerializeAsString(), caller_.user(), nullptr);
}

void GroupCall::Fail(ErrorCode code) {
  v1::GroupReply reply;
  reply.set_error_code(static_cast<uint32_t>(code));
  const bool knows_why = code == ErrorCode::kGroupUnavailable && !refusal_.empty();
  reply.set_error_text(knows_why ? refusal_ : std::string(ErrorCodeText(code)));
  Finish(std::move(reply));
}

void GroupCall::Finish(v1::GroupReply reply) {
  if (!done_) return;
  broker_.node().control(broker_.self(),
                         [alive = std::weak_ptr(alive_), done = std::exchange(done_, nullptr),
                          reply = std::move(reply)](core::Broker& /*broker*/) {
                           if (!alive.expired()) done(reply);
                         });
}

}  // namespace belfry::groups
