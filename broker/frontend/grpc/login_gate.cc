// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/login_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/auth/authenticator.h"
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

Handler Admit(const ServiceContext& context, rpc::Call& call, Need need, const Result& result,
              const rpc::HandlerFactory& make_handler) {
  if (!result.ok()) {
    return rpc::RefuseCall(call, RefusedLogin(context, call, result.status()));
  }
  if (Status status = Check(need, *result); !status.ok()) return rpc::RefuseCall(call, status);
  call.Identify((*result)->Current()->user(), *result);
  return make_handler(call);
}

// Of a call whose password is being checked: stands for the handler until there is one, and then in
// front of it.
class WaitingCall final : public rpc::CallHandler {
 public:
  WaitingCall(const ServiceContext& context, rpc::Call& call) : context_(context), call_(call) {
    call_.PauseReading();
  }

  std::weak_ptr<WaitingCall*> self() const { return self_; }
  void GoOn(Need need, const Result& result, const rpc::HandlerFactory& make_handler) {
    if (ended_) return;
    // First, because the handler may stop reading again.
    call_.ResumeReading();
    handler_ = Admit(context_, call_, need, result, make_handler);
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
    ended_ = true;
    if (handler_ != nullptr) handler_->OnClosed(how);
  }

 private:
  const ServiceContext& context_;
  rpc::Call& call_;
  Handler handler_;
  bool ended_ = false;
  const std::shared_ptr<WaitingCall*> self_ = std::make_shared<WaitingCall*>(this);
};

Handler Open(rpc::Call& call, const ServiceContext& context, Need need,
             const std::shared_ptr<const rpc::HandlerFactory>& make_handler) {
  const StatusOr<auth::Credentials> credentials =
      context.authenticator->Read(call.Metadata("authorization"));
  if (!credentials.ok()) {
    return rpc::RefuseCall(call, RefusedLogin(context, call, credentials.status()));
  }
  const std::string certificate = call.peer().principal;
  if (need == Need::kLoginLater && credentials->empty()) {
    // It is nobody until its Hello says more, or its certificate does.
    return Admit(context, call, need, context.authenticator->Unproven(certificate), *make_handler);
  }
  auto waiting = std::make_shared<std::weak_ptr<WaitingCall*>>();
  core::Broker& home = context.broker(call.reactor());
  const std::optional<Result> result = context.authenticator->Authenticate(
      *credentials, certificate,
      [waiting, need, make_handler, &node = home.node(),
       reactor = home.self()](const Result& late) {
        node.control(reactor, [waiting, need, make_handler, late](core::Broker&) {
          if (const auto self = waiting->lock()) (*self)->GoOn(need, late, *make_handler);
        });
      });
  if (result) return Admit(context, call, need, *result, *make_handler);
  auto handler = std::make_unique<WaitingCall>(context, call);
  // The answer is posted to this reactor, so it comes later.
  *waiting = handler->self();
  return handler;
}

}  // namespace

Status RefusedLogin(const ServiceContext& context, const rpc::Call& call, const Status& why) {
  if (context.refused_logins != nullptr) {
    context.refused_logins->Warn("login refused",
                                 {{"address", call.peer().address}, {"why", MessageOf(why)}});
  }
  if (why.code() != StatusCode::kUnauthenticated) return why;
  return MakeStatus(why.code(), fmt::format("{}: {}", ErrorCodeName(ErrorCode::kUnauthenticated),
                                            MessageOf(why)));
}

void AddLoginGate(rpc::ServiceTable& table, const ServiceContext& context) {
  // Tests of the methods alone have none.
  if (context.authenticator == nullptr) return;
  table.Wrap([&context](const std::string& path, rpc::HandlerFactory make_handler) {
    const Need need = NeedOf(path);
    if (need == Need::kNothing) return make_handler;
    const auto shared = std::make_shared<const rpc::HandlerFactory>(std::move(make_handler));
    return rpc::HandlerFactory(
        [&context, need, shared](rpc::Call& call) { return Open(call, context, need, shared); });
  });
}

}  // namespace belfry::frontend::grpc
