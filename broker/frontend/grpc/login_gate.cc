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
#include "broker/frontend/grpc/convert.h"
#include "common/check.h"
#include "common/error_code.h"
#include "net/reactor/timer.h"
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
  // It checks the token itself, when its message arrives.
  kChecksItself,
  kLogin,
  kOperateAny,
  kOperateAll,
  kAdministerAny,
  kAdministerAll,
};

struct Method {
  std::string_view path;
  Need need;
  // It only reads, for as long as its caller likes, so it ends when the permission does. A change
  // that has begun with permission reports its result.
  bool streams = false;
};

constexpr Method kMethods[] = {
    {"/belfry.v1.Broker/Session", Need::kLoginLater},
    {"/belfry.v1.Broker/Publish", Need::kChecksItself},
    {"/belfry.v1.Broker/Subscribe", Need::kLogin},
    {"/belfry.v1.Broker/Fetch", Need::kLogin},
    {"/belfry.v1.Admin/GetNode", Need::kOperateAny},
    {"/belfry.v1.Admin/GetOverview", Need::kOperateAny},
    {"/belfry.v1.Admin/ListNodes", Need::kOperateAny},
    {"/belfry.v1.Admin/GetSettings", Need::kOperateAll},
    {"/belfry.v1.Admin/ListSessions", Need::kOperateAny, /*streams=*/true},
    {"/belfry.v1.Admin/GetSession", Need::kOperateAny},
    {"/belfry.v1.Admin/KickSession", Need::kAdministerAll},
    {"/belfry.v1.Admin/ListSubscriptions", Need::kOperateAny, /*streams=*/true},
    {"/belfry.v1.Admin/FindHolders", Need::kLogin},
    {"/belfry.v1.Admin/ListPublishers", Need::kOperateAny},
    {"/belfry.v1.Admin/ListPendingMessages", Need::kOperateAny},
    {"/belfry.v1.Admin/ExplainDelivery", Need::kOperateAny},
    {"/belfry.v1.Admin/ListTopicRules", Need::kOperateAny, /*streams=*/true},
    {"/belfry.v1.Admin/GetDiskUse", Need::kOperateAll},
    {"/belfry.v1.Admin/ListDeadLetters", Need::kOperateAny, /*streams=*/true},
    {"/belfry.v1.Admin/ListTopics", Need::kOperateAny, /*streams=*/true},
    {"/belfry.v1.Admin/GetTopic", Need::kOperateAny},
    {"/belfry.v1.Admin/SetTopic", Need::kAdministerAny},
    {"/belfry.v1.Admin/EnsureTopics", Need::kAdministerAny},
    {"/belfry.v1.Admin/DeleteTopic", Need::kAdministerAny},
    {"/belfry.v1.Admin/GetGroup", Need::kOperateAny},
    {"/belfry.v1.Admin/ChangeGroup", Need::kAdministerAny},
    {"/belfry.v1.Admin/DrainNode", Need::kAdministerAll},
    {"/belfry.v1.Admin/ChangeNodes", Need::kAdministerAll},
    {"/belfry.v1.Admin/RecoverTopics", Need::kAdministerAll},
    {"/belfry.v1.Admin/Backup", Need::kAdministerAll, /*streams=*/true},
    {"/belfry.v1.Admin/BackupGroups", Need::kAdministerAll, /*streams=*/true},
    {"/belfry.v1.Admin/WhoAmI", Need::kLogin},
    {"/belfry.v1.Admin/CheckRight", Need::kLogin},
    {"/grpc.health.v1.Health/Check", Need::kNothing},
    {"/grpc.health.v1.Health/Watch", Need::kNothing},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Need::kNothing},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Need::kNothing},
};

const Method& MethodOf(std::string_view path) {
  const auto* const method = std::find_if(std::begin(kMethods), std::end(kMethods),
                                          [&](const Method& one) { return one.path == path; });
  BELFRY_CHECK(method != std::end(kMethods));
  return *method;
}

Status Check(Need need, const std::shared_ptr<const rights::Login>& login) {
  admin::Permission permission(login);
  switch (need) {
    case Need::kNothing:
    case Need::kLoginLater:
    case Need::kChecksItself:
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
  std::unreachable();
}

// Stands in front of a handler. A request may arrive long after its call has begun, and a stream
// may be read for longer still: neither goes on after the token or the permission has ended.
class PermittedCall final : public rpc::CallHandler {
 public:
  PermittedCall(rpc::Call& call, const Clock& clock, const Method& method, Handler handler)
      : call_(call), clock_(clock), method_(method), handler_(std::move(handler)) {
    if (!method.streams) return;
    timer_.emplace(call.reactor(), [this] {
      if (MayGoOn()) PlanCheck();
    });
    PlanCheck();
  }

  void OnMessage(std::string_view message) override {
    if (MayGoOn()) handler_->OnMessage(message);
  }
  void OnMessageBuffer(std::string buffer, size_t begin) override {
    if (MayGoOn()) handler_->OnMessageBuffer(std::move(buffer), begin);
  }
  void OnHalfClose() override {
    if (MayGoOn()) handler_->OnHalfClose();
  }
  void OnWritable() override {
    if (method_.streams ? MayGoOn() : handler_ != nullptr) handler_->OnWritable();
  }
  void OnClosed(const Status& how) override {
    if (timer_) timer_->Cancel();
    if (handler_ != nullptr) handler_->OnClosed(how);
  }

 private:
  // Of a stream whose reader stalls, after a reload.
  static constexpr Duration kCheckEvery = std::chrono::seconds(1);

  void PlanCheck() {
    const int64_t expires_us = call_.peer().login->identity().expires_unix_us;
    const Duration left = std::chrono::microseconds(expires_us - clock_.WallUnixMicros());
    timer_->StartOnce(expires_us == 0 ? kCheckEvery : std::clamp(left, Duration(0), kCheckEvery));
  }
  // False: the call has ended, and its handler has let go of what it held.
  bool MayGoOn() {
    if (handler_ == nullptr) return false;
    const auto& login = call_.peer().login;
    const Status permitted =
        login->Ended(clock_) ? ToStatus(ErrorCode::kLoginEnded) : Check(method_.need, login);
    if (permitted.ok()) return true;
    call_.Finish(permitted);
    std::exchange(handler_, nullptr)->OnClosed(permitted);
    return false;
  }

  rpc::Call& call_;
  const Clock& clock_;
  const Method& method_;
  Handler handler_;
  std::optional<reactor::Timer> timer_;
};

Handler Admit(rpc::Call& call, const Clock& clock, const Method& method, const Result& result,
              const rpc::HandlerFactory& make_handler) {
  if (!result.ok()) return rpc::RefuseCall(call, RefusedLogin(result.status()));
  if (Status status = Check(method.need, *result); !status.ok()) {
    return rpc::RefuseCall(call, status);
  }
  call.Identify((*result)->Current()->user(), *result);
  // A session can renew its token.
  if (method.need == Need::kChecksItself || method.need == Need::kLoginLater) {
    return make_handler(call);
  }
  return std::make_unique<PermittedCall>(call, clock, method, make_handler(call));
}

// Of a call whose password is being checked: stands for the handler until there is one, and then in
// front of it.
class WaitingCall final : public rpc::CallHandler {
 public:
  WaitingCall(rpc::Call& call, const Clock& clock, api::LoginAttempt attempt, const Method& method,
              const rpc::HandlerFactory& make_handler)
      : attempt_(std::move(attempt)) {
    call.PauseReading();
    attempt_->Then([this, &call, &clock, &method, &make_handler](const Result& result) {
      // First, because the handler may stop reading again.
      call.ResumeReading();
      handler_ = Admit(call, clock, method, result, make_handler);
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

Handler Open(rpc::Call& call, const api::Context& context, const Method& method,
             const rpc::HandlerFactory& make_handler) {
  const auto credentials = context.authenticator.Read(call.Metadata("authorization"));
  if (method.need == Need::kLoginLater && credentials.ok() && credentials->empty()) {
    // It is nobody until its Hello says more, or its certificate does.
    return Admit(call, context.clock, method, context.authenticator.Unproven(call.peer().principal),
                 make_handler);
  }
  api::LoginAttempt attempt(context, context.broker(call.reactor()), call.peer(), credentials);
  if (const auto& result = attempt.result())
    return Admit(call, context.clock, method, *result, make_handler);
  return std::make_unique<WaitingCall>(call, context.clock, std::move(attempt), method,
                                       make_handler);
}

}  // namespace

Status RefusedLogin(const Status& why) {
  if (why.code() != StatusCode::kUnauthenticated) return why;
  return MakeStatus(why.code(), fmt::format("{}: {}", ErrorCodeName(ErrorCode::kUnauthenticated),
                                            MessageOf(why)));
}

void AddLoginGate(rpc::ServiceTable& table, const ServiceContext& context) {
  table.Wrap([&context](const std::string& path, rpc::HandlerFactory make_handler) {
    const Method& method = MethodOf(path);
    if (method.need == Need::kNothing) return make_handler;
    return rpc::HandlerFactory(
        [&context, &method, make = std::move(make_handler)](rpc::Call& call) {
          return Open(call, context.shared, method, make);
        });
  });
}

}  // namespace belfry::frontend::grpc
