// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/login_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/api/login_attempt.h"
#include "broker/frontend/admin/permission.h"
#include "common/check.h"
#include "common/error_code.h"
#include "net/rpc/refused_call.h"

namespace belfry::frontend::grpc {
namespace {

using Handler = std::unique_ptr<rpc::CallHandler>;
using Result = auth::Authenticator::Result;

// What a caller needs for a method at all. More is asked for each topic, by the method.
enum class Need : uint8_t {
  kNothing,
  // It may say in its first message who it is.
  kLoginLater,
  kLogin,
  kOperateAny,
  kOperateAll,
  kAdministerAny,
  kAdministerAll,
};

struct Method {
  std::string_view path;
  Need need;
};

constexpr Method kMethods[] = {
    {"/belfry.v1.Broker/Session", Need::kLoginLater},
    {"/belfry.v1.Broker/Publish", Need::kLogin},
    {"/belfry.v1.Broker/Subscribe", Need::kLogin},
    {"/belfry.v1.Broker/Fetch", Need::kLogin},
    {"/belfry.v1.Admin/GetNode", Need::kOperateAny},
    {"/belfry.v1.Admin/GetOverview", Need::kOperateAny},
    {"/belfry.v1.Admin/ListNodes", Need::kOperateAny},
    {"/belfry.v1.Admin/GetSettings", Need::kOperateAll},
    {"/belfry.v1.Admin/ListSessions", Need::kOperateAny},
    {"/belfry.v1.Admin/GetSession", Need::kOperateAny},
    {"/belfry.v1.Admin/KickSession", Need::kAdministerAll},
    {"/belfry.v1.Admin/ListTopics", Need::kOperateAny},
    {"/belfry.v1.Admin/GetTopic", Need::kOperateAny},
    {"/belfry.v1.Admin/SetTopic", Need::kAdministerAny},
    {"/belfry.v1.Admin/EnsureTopics", Need::kAdministerAny},
    {"/belfry.v1.Admin/DeleteTopic", Need::kAdministerAny},
    {"/belfry.v1.Admin/GetGroup", Need::kOperateAny},
    {"/belfry.v1.Admin/ChangeGroup", Need::kAdministerAny},
    {"/belfry.v1.Admin/DrainNode", Need::kAdministerAll},
    {"/belfry.v1.Admin/ChangeNodes", Need::kAdministerAll},
    {"/belfry.v1.Admin/RecoverTopics", Need::kAdministerAll},
    {"/belfry.v1.Admin/Backup", Need::kAdministerAll},
    {"/belfry.v1.Admin/WhoAmI", Need::kLogin},
    {"/belfry.v1.Admin/CheckRight", Need::kLogin},
    {"/grpc.health.v1.Health/Check", Need::kNothing},
    {"/grpc.health.v1.Health/Watch", Need::kNothing},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Need::kNothing},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Need::kNothing},
};

Need NeedOf(std::string_view path) {
  const auto* const method = std::find_if(std::begin(kMethods), std::end(kMethods),
                                          [&](const Method& one) { return one.path == path; });
  BELFRY_CHECK(method != std::end(kMethods));
  return method->need;
}

Status Check(Need need, const std::shared_ptr<const rights::Login>& login) {
  admin::Permission permission(login);
  switch (need) {
    case Need::kNothing:
    case Need::kLoginLater:
    case Need::kLogin:
      return {};
    case Need::kOperateAny:
      return permission.AskAny(Right::kOperate);
    case Need::kOperateAll:
      return permission.Ask(Right::kOperate, admin::kEveryTopic);
    case Need::kAdministerAny:
      return permission.AskAny(Right::kAdminister);
    case Need::kAdministerAll:
      return permission.Ask(Right::kAdminister, admin::kEveryTopic);
  }
  BELFRY_CHECK(false);
  __builtin_unreachable();
}

Handler Admit(rpc::Call& call, Need need, const Result& result,
              const rpc::HandlerFactory& make_handler) {
  if (!result.ok()) return rpc::RefuseCall(call, RefusedLogin(result.status()));
  if (Status status = Check(need, *result); !status.ok()) return rpc::RefuseCall(call, status);
  call.Identify((*result)->Current()->user(), *result);
  return make_handler(call);
}

// Of a call whose password is being checked: stands for the handler until there is one, and then in
// front of it.
class WaitingCall final : public rpc::CallHandler {
 public:
  WaitingCall(rpc::Call& call, api::LoginAttempt attempt, Need need,
              const rpc::HandlerFactory& make_handler)
      : attempt_(std::move(attempt)) {
    call.PauseReading();
    attempt_->Then([this, &call, need, &make_handler](const Result& result) {
      // First, because the handler may stop reading again.
      call.ResumeReading();
      handler_ = Admit(call, need, result, make_handler);
    });
  }

  void OnMessage(std::string_view message) override { handler_->OnMessage(message); }
  void OnMessageBuffer(std::string buffer, size_t begin) override {
    handler_->OnMessageBuffer(std::move(buffer), begin);
  }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnWritable() override {
    if (handler_ != nullptr) handler_->OnWritable();
  }
  void OnMoved() override { handler_->OnMoved(); }
  void OnClosed(const Status& how) override {
    attempt_.reset();
    if (handler_ != nullptr) handler_->OnClosed(how);
  }

 private:
  std::optional<api::LoginAttempt> attempt_;
  Handler handler_;
};

Handler Open(rpc::Call& call, const api::Context& context, Need need,
             const rpc::HandlerFactory& make_handler) {
  const auto credentials = context.authenticator.Read(call.Metadata("authorization"));
  if (need == Need::kLoginLater && credentials.ok() && credentials->empty()) {
    // It is nobody until its Hello says more, or its certificate does.
    return Admit(call, need, context.authenticator.Unproven(call.peer().principal), make_handler);
  }
  api::LoginAttempt attempt(context, context.broker(call.reactor()), call.peer(), credentials);
  if (const auto& result = attempt.result()) return Admit(call, need, *result, make_handler);
  return std::make_unique<WaitingCall>(call, std::move(attempt), need, make_handler);
}

}  // namespace

Status RefusedLogin(const Status& why) {
  if (why.code() != StatusCode::kUnauthenticated) return why;
  return MakeStatus(why.code(), fmt::format("{}: {}", ErrorCodeName(ErrorCode::kUnauthenticated),
                                            MessageOf(why)));
}

void AddLoginGate(rpc::ServiceTable& table, const ServiceContext& context) {
  table.Wrap([&context](const std::string& path, rpc::HandlerFactory make_handler) {
    const Need need = NeedOf(path);
    if (need == Need::kNothing) return make_handler;
    return rpc::HandlerFactory([&context, need, make = std::move(make_handler)](rpc::Call& call) {
      return Open(call, context.shared, need, make);
    });
  });
}

}  // namespace belfry::frontend::grpc
