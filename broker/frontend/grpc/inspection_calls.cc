// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/inspection_calls.h"

#include <fmt/format.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/frontend/admin/delivery_explanation.h"
#include "broker/frontend/admin/inspection.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/admin/publisher_status.h"
#include "common/client_names.h"
#include "common/topic/channel.h"
#include "net/rpc/refused_call.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

using peer::v1::LookAnswer;
using peer::v1::LookQuestion;

constexpr int kHoldersPerCallMax = 256;

// Node after node, a page at a time, and the next page only when the reader has taken the last.
// `Item` has missing_nodes.
template <class Item>
class PagedList final : public rpc::CallHandler {
 public:
  // Writes the page.
  using TakePage = std::function<void(const LookAnswer& page, admin::Permission& permission)>;

  PagedList(const ServiceContext& context, rpc::Call& call, bool cluster, LookQuestion question,
            TakePage take)
      : context_(context),
        call_(call),
        permission_(call.peer().login),
        question_(std::move(question)),
        take_(std::move(take)),
        nodes_(cluster ? admin::OthersOf(context) : admin::OtherNodes()) {
    nodes_.ids.push_back(context.node_id);
    Ask();
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnHalfClose() override {}
  void OnWritable() override {
    if (std::exchange(waiting_, false)) Ask();
  }
  void OnClosed(const Status& /*how*/) override {
    ended_ = true;
    waiting_ = false;
  }

 private:
  void Ask() {
    LookQuestion question = question_;
    if (from_) {
      *(question.has_sessions() ? question.mutable_sessions()->mutable_from()
                                : question.mutable_subscriptions()->mutable_from()) = *from_;
    }
    admin::InspectNode(context_, context_.broker(call_.reactor()).self(), nodes_.ids.back(),
                       question, [weak = std::weak_ptr(self_)](const LookAnswer* page) {
                         const auto self = weak.lock();
                         if (self != nullptr && !(*self)->ended_) (*self)->OnPage(page);
                       });
  }

  void OnPage(const LookAnswer* page) {
    from_.reset();
    if (page == nullptr) {
      nodes_.missing.push_back(admin::Silent(nodes_.ids.back()));
    } else {
      take_(*page, permission_);
      if (page->has_next()) from_ = page->next();
    }
    if (!from_) nodes_.ids.pop_back();
    if (nodes_.ids.empty()) return End();
    waiting_ = !call_.writable();
    if (!waiting_) Ask();
  }

  void End() {
    ended_ = true;
    if (!nodes_.missing.empty()) {
      Item last;
      last.mutable_missing_nodes()->Add(nodes_.missing.begin(), nodes_.missing.end());
      rpc::WriteMessage(call_, last);
    }
    call_.Finish(Status());
  }

  const ServiceContext& context_;
  rpc::Call& call_;
  admin::Permission permission_;
  const LookQuestion question_;
  const TakePage take_;
  // Those that are still to be asked, the next one last; of that, where it goes on.
  admin::OtherNodes nodes_;
  std::optional<peer::v1::LookPlace> from_;
  // For the reader to take what is written.
  bool waiting_ = false;
  bool ended_ = false;
  // An answer that comes when this is gone finds out by it.
  const std::shared_ptr<PagedList*> self_ = std::make_shared<PagedList*>(this);
};

Status MayInspectTopic(const rpc::Call& call, const std::string& topic) {
  if (Status valid = ValidateShownTopic(topic, kTopicBytesMax); !valid.ok()) return valid;
  return admin::Permission(call.peer().login).Ask(Right::kOperate, {FilterKind::kLiteral, topic});
}

std::unique_ptr<rpc::CallHandler> ListSessions(const ServiceContext& context,
                                               const v1::ListSessionsRequest& request,
                                               rpc::Call& call) {
  LookQuestion question;
  question.mutable_sessions()->set_slow_only(request.slow_only());
  question.mutable_sessions()->set_client(request.client());
  return std::make_unique<PagedList<v1::SessionStatus>>(
      context, call, request.cluster(), question,
      [&call, client = request.client()](const LookAnswer& page, admin::Permission& permission) {
        for (const v1::SessionStatus& session : page.sessions()) {
          if (IsSessionOf(client, session) && permission.Sees(session)) {
            rpc::WriteMessage(call, session);
          }
        }
      });
}

std::unique_ptr<rpc::CallHandler> ListSubscriptions(const ServiceContext& context,
                                                    const v1::ListSubscriptionsRequest& request,
                                                    rpc::Call& call) {
  const Status may = request.topic().empty() ? Status() : MayInspectTopic(call, request.topic());
  if (!may.ok()) return rpc::RefuseCall(call, may);
  LookQuestion question;
  *question.mutable_subscriptions()->mutable_request() = request;
  return std::make_unique<PagedList<v1::SubscriptionStatus>>(
      context, call, /*cluster=*/true, question,
      [&call](const LookAnswer& page, admin::Permission& permission) {
        for (const v1::SubscriptionStatus& subscription : page.subscriptions()) {
          if (permission.Sees(subscription)) rpc::WriteMessage(call, subscription);
        }
      });
}

// `respond(nodes, permission)` makes the response.
template <class Response, class Respond>
void AskAllNodes(const ServiceContext& context, const LookQuestion& question,
                 const rpc::Responder<Response>& responder, Respond respond) {
  admin::InspectAll(context, context.broker(responder.call()->reactor()).self(), question,
                    [responder, respond = std::move(respond),
                     login = responder.call()->peer().login](const admin::OtherAnswers& nodes) {
                      admin::Permission permission(login);
                      Response response = respond(nodes, permission);
                      response.mutable_missing_nodes()->Add(nodes.missing.begin(),
                                                            nodes.missing.end());
                      responder.Answer(response);
                    });
}

void FindHolders(const ServiceContext& context, const v1::FindHoldersRequest& request,
                 const rpc::Responder<v1::FindHoldersResponse>& responder) {
  if (request.holders_size() > kHoldersPerCallMax) {
    return responder.Fail(
        InvalidArgument(fmt::format("a request names at most {} holders", kHoldersPerCallMax)));
  }
  // Clients that may only read the members ask, too, and that is no refusal to report.
  if (!admin::Permission(responder.call()->peer().login).SeesTopic(request.topic())) {
    return responder.Answer({});
  }
  LookQuestion question;
  *question.mutable_holders() = request;
  AskAllNodes(context, question, responder, [](const auto& nodes, admin::Permission& permission) {
    v1::FindHoldersResponse response;
    for (const auto& [node_id, answer] : nodes.answers) {
      for (const v1::SubscriptionStatus& holder : answer.subscriptions()) {
        if (permission.Sees(holder)) *response.add_holders() = holder;
      }
    }
    return response;
  });
}

void ListPublishers(const ServiceContext& context, const v1::ListPublishersRequest& request,
                    const rpc::Responder<v1::ListPublishersResponse>& responder) {
  const rpc::Call& call = *responder.call();
  Status may = request.topic().empty() ? Status() : MayInspectTopic(call, request.topic());
  if (request.client().size() > kTopicBytesMax) may = InvalidArgument("the client is too long");
  if (!may.ok()) return responder.Fail(may);
  LookQuestion question;
  peer::v1::LookPublishers& asked = *question.mutable_publishers();
  *asked.mutable_request() = request;
  if (call.peer().login != nullptr) asked.set_user(call.peer().login->Current()->user());
  asked.set_sees_others(admin::Permission(call.peer().login).SeesOthers());
  AskAllNodes(context, question, responder, [](const auto& nodes, admin::Permission& /*unused*/) {
    v1::ListPublishersResponse list;
    for (const auto& [node_id, answer] : nodes.answers) {
      admin::MergePublishers(answer.publishers(), list);
    }
    return list;
  });
}

void ExplainDelivery(const ServiceContext& context, const v1::ExplainDeliveryRequest& request,
                     const rpc::Responder<v1::DeliveryExplanation>& responder) {
  const rpc::Call& call = *responder.call();
  const Status may = request.client().empty() || request.client().size() > kTopicBytesMax
                         ? InvalidArgument("name a client, a user or a session id")
                         : MayInspectTopic(call, request.topic());
  if (!may.ok()) return responder.Fail(may);
  admin::Permission permission(call.peer().login);
  LookQuestion question;
  peer::v1::LookDelivery& asked = *question.mutable_delivery();
  *asked.mutable_request() = request;
  if (call.peer().login != nullptr) asked.set_user(call.peer().login->Current()->user());
  asked.set_sees_others(permission.SeesOthers());
  asked.set_sees_rules(permission.SeesRules());
  AskAllNodes(context, question, responder, [request](const auto& nodes, admin::Permission& now) {
    return admin::Explain(request, nodes, now);
  });
}

void GetDiskUse(const ServiceContext& context, const rpc::Responder<v1::DiskUse>& responder) {
  LookQuestion question;
  question.mutable_disk();
  AskAllNodes(context, question, responder, [](const auto& nodes, admin::Permission& /*unused*/) {
    v1::DiskUse use;
    for (const auto& [node_id, answer] : nodes.answers) *use.add_nodes() = answer.disk();
    return use;
  });
}

}  // namespace

void AddInspectionCalls(rpc::ServiceTable& table, const ServiceContext& context) {
  rpc::AddServerStreaming<v1::ListSessionsRequest>(
      table, "/belfry.v1.Admin/ListSessions", {},
      [&context](const v1::ListSessionsRequest& request, rpc::Call& call) {
        return ListSessions(context, request, call);
      });
  rpc::AddServerStreaming<v1::ListSubscriptionsRequest>(
      table, "/belfry.v1.Admin/ListSubscriptions", {},
      [&context](const v1::ListSubscriptionsRequest& request, rpc::Call& call) {
        return ListSubscriptions(context, request, call);
      });
  rpc::AddUnary<v1::FindHoldersRequest, v1::FindHoldersResponse>(
      table, "/belfry.v1.Admin/FindHolders", {},
      [&context](const v1::FindHoldersRequest& request, const auto& responder) {
        FindHolders(context, request, responder);
      });
  rpc::AddUnary<v1::ListPublishersRequest, v1::ListPublishersResponse>(
      table, "/belfry.v1.Admin/ListPublishers", {},
      [&context](const v1::ListPublishersRequest& request, const auto& responder) {
        ListPublishers(context, request, responder);
      });
  rpc::AddUnary<v1::ExplainDeliveryRequest, v1::DeliveryExplanation>(
      table, "/belfry.v1.Admin/ExplainDelivery", {},
      [&context](const v1::ExplainDeliveryRequest& request, const auto& responder) {
        ExplainDelivery(context, request, responder);
      });
  rpc::AddUnary<v1::GetDiskUseRequest, v1::DiskUse>(
      table, "/belfry.v1.Admin/GetDiskUse", {},
      [&context](const v1::GetDiskUseRequest& /*request*/, const auto& responder) {
        GetDiskUse(context, responder);
      });
}

}  // namespace belfry::frontend::grpc
