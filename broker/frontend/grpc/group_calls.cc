// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/group_calls.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <utility>

#include "broker/frontend/grpc/dead_letter_list.h"
#include "broker/groups/group_call.h"
#include "net/rpc/refused_call.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

// On the wire a unary call is a stream of one response. Unlike a Responder, this handler is
// destroyed with its call, and so is the GroupCall.
class GroupCallHandler final : public rpc::CallHandler {
 public:
  GroupCallHandler(const ServiceContext& context, rpc::Call& call, v1::GroupRequest request)
      : caller_(context.CallerOf(call)) {
    const bool lists = request.has_list_pending();
    group_call_.emplace(caller_, std::move(request), Duration(0), [=, &call](const auto& reply) {
      const Status status = StatusOfReply(reply);
      if (status.ok() && lists) rpc::WriteMessage(call, reply.pending());
      if (status.ok() && !lists) rpc::WriteMessage(call, reply.status());
      call.Finish(status);
    });
  }
  void OnMessage(std::string_view /*message*/) override {}
  void OnClosed(const Status& /*how*/) override { group_call_.reset(); }

 private:
  api::Caller caller_;
  std::optional<groups::GroupCall> group_call_;
};

std::unique_ptr<rpc::CallHandler> ChangeGroup(const ServiceContext& context,
                                              const v1::ChangeGroupRequest& change,
                                              rpc::Call& call) {
  using Change = v1::ChangeGroupRequest;
  if (!Change::Action_IsValid(change.action())) {
    return rpc::RefuseCall(call, InvalidArgument("this broker does not support that action"));
  }
  v1::GroupRequest request;
  request.set_group(change.group());
  *request.mutable_start() = change.start();
  // By the number of the action.
  constexpr std::array kKinds = {
      v1::GroupRequest::KIND_SET,           v1::GroupRequest::KIND_REPLAY,
      v1::GroupRequest::KIND_DELETE,        v1::GroupRequest::KIND_RETRY,
      v1::GroupRequest::KIND_RETRY_LETTERS, v1::GroupRequest::KIND_DISCARD_LETTERS,
      v1::GroupRequest::KIND_DISCARD_ALL,   v1::GroupRequest::KIND_REDELIVER,
      v1::GroupRequest::KIND_DEAD_LETTER};
  static_assert(kKinds.size() == Change::Action_ARRAYSIZE);
  request.set_kind(kKinds.at(change.action()));
  *request.mutable_letters() = change.letters();
  if (change.has_message()) *request.mutable_message() = change.message();
  if (change.action() == Change::ACTION_SET) {
    request.set_filter(change.filter());
    *request.mutable_settings() = change.settings();
  }
  context.shared.log.Info("consumer group change requested",
                          {{"request", change.ShortDebugString()},
                           {"by", call.peer().principal},
                           {"by_address", call.peer().address}});
  return std::make_unique<GroupCallHandler>(context, call, std::move(request));
}

}  // namespace

Status StatusOfReply(const v1::GroupReply& reply) {
  const auto code = static_cast<ErrorCode>(reply.error_code());
  switch (code) {
    case ErrorCode::kNone:
      return {};
    case ErrorCode::kNoGroup:
      return NotFound(reply.error_text());
    case ErrorCode::kBadGroup:
      return InvalidArgument(reply.error_text());
    case ErrorCode::kPermissionDenied:
      return MakeStatus(StatusCode::kPermissionDenied,
                        fmt::format("{}: {}", ErrorCodeName(code), reply.error_text()));
    default:
      // UNAVAILABLE would mean that this node does not answer.
      return FailedPrecondition(reply.error_text());
  }
}

void AddGroupCalls(rpc::ServiceTable& table, const ServiceContext& context) {
  rpc::AddServerStreaming<v1::GetGroupRequest>(
      table, "/belfry.v1.Admin/GetGroup", {},
      [&context](const v1::GetGroupRequest& get, rpc::Call& call) {
        v1::GroupRequest request;
        request.set_kind(v1::GroupRequest::KIND_SHOW);
        request.set_group(get.group());
        return std::make_unique<GroupCallHandler>(context, call, std::move(request));
      });
  rpc::AddServerStreaming<v1::ChangeGroupRequest>(
      table, "/belfry.v1.Admin/ChangeGroup", {},
      [&context](const v1::ChangeGroupRequest& change, rpc::Call& call) {
        return ChangeGroup(context, change, call);
      });
  rpc::AddServerStreaming<v1::ListPendingMessagesRequest>(
      table, "/belfry.v1.Admin/ListPendingMessages", {},
      [&context](const v1::ListPendingMessagesRequest& list, rpc::Call& call) {
        v1::GroupRequest request;
        request.set_kind(v1::GroupRequest::KIND_SHOW);
        request.set_group(list.group());
        *request.mutable_list_pending() = list;
        return std::make_unique<GroupCallHandler>(context, call, std::move(request));
      });
  rpc::AddServerStreaming<v1::ListDeadLettersRequest>(
      table, "/belfry.v1.Admin/ListDeadLetters", {},
      [&context](const v1::ListDeadLettersRequest& request, rpc::Call& call) {
        return std::make_unique<DeadLetterList>(context, request, call);
      });
}

}  // namespace belfry::frontend::grpc
