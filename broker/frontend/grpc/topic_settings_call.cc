// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/topic_settings_call.h"

#include <fmt/format.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/topic_settings.h"
#include "broker/frontend/admin/permission.h"
#include "common/topic/topic.h"

namespace belfry::frontend::grpc {
namespace {

Status NoCatalog() {
  return Unimplemented("this node cannot store topics: it was built without a store");
}

Status NoCluster() {
  return FailedPrecondition(
      "this node is not in a cluster; list the cluster's nodes in cluster.seeds, the same on every "
      "node");
}

Status MayChange(const rpc::Call& call, FilterView what) {
  return admin::Permission(call.peer().login).Ask(Right::kAdminister, what);
}

bool SharesLogs(core::Broker& home) {
  const core::ReplayCatalog* const replay = home.node().replay;
  return replay != nullptr && replay->shared();
}

template <class Request>
void Log(const ServiceContext& context, std::string_view what, const Request& request,
         const rpc::Call& call) {
  std::string topic;
  if constexpr (requires { request.topic(); }) topic = request.topic();
  context.shared.log.Info(what, {{"topic", topic},
                                 {"request", request.ShortDebugString()},
                                 {"by", call.peer().principal},
                                 {"by_address", call.peer().address}});
}

// From the catalog's thread to the call's reactor, where alone the responder may be let go: what
// stays behind of the function has none any more.
template <class Response, class Answer, class Give>
std::function<void(Answer)> AtHome(core::Broker& home, rpc::Responder<Response> responder,
                                   Give give) {
  return [&node = home.node(), reactor = home.self(), responder = std::move(responder),
          give](Answer answer) mutable {
    node.control(reactor, [responder = std::move(responder), answer = std::move(answer),
                           give](core::Broker&) { give(answer, responder); });
  };
}

}  // namespace

void SetTopic(const ServiceContext& context, const v1::SetTopicRequest& request,
              const rpc::Responder<v1::TopicSettings>& responder) {
  StatusOr<store::TopicChange> change = api::ChangeOf(request);
  if (!change.ok()) return responder.Fail(change.status());
  const FilterKind kind = change->is_filter ? FilterKind::kWildcard : FilterKind::kLiteral;
  if (Status status = MayChange(*responder.call(), {kind, change->name}); !status.ok()) {
    return responder.Fail(status);
  }
  if (context.topics == nullptr) return responder.Fail(NoCatalog());
  core::Broker& home = context.broker(responder.call()->reactor());
  const bool wants_replay = change->replay && *change->replay != ReplayKind::kNone;
  if (wants_replay && !context.set_topic && context.peers && !context.peers().empty()) {
    return responder.Fail(
        FailedPrecondition("this node is in a cluster but has no cluster.seeds; set it as on the "
                           "other nodes, and restart the node"));
  }
  if (change->replicas.value_or(1) != 1 && !context.set_topic) {
    return responder.Fail(
        FailedPrecondition("replication needs a cluster, and this node has no cluster.seeds; list "
                           "the cluster's nodes there, the same on every node"));
  }
  Log(context, "topic settings change requested", request, *responder.call());
  using Answer = StatusOr<store::TopicRules::Answer>;
  auto answer_home = AtHome<v1::TopicSettings, Answer>(
      home, responder, [](const Answer& answer, const rpc::Responder<v1::TopicSettings>& out) {
        if (!answer.ok()) return out.Fail(answer.status());
        v1::TopicSettings settings;
        api::FillSettings(answer->settings, settings);
        settings.set_unconfirmed(answer->unconfirmed);
        out.Answer(settings);
      });
  if (context.set_topic) return context.set_topic(request, std::move(answer_home));
  context.topics->Change(*std::move(change), std::move(answer_home));
}

void EnsureTopics(const ServiceContext& context, v1::SetTopicRequest request,
                  const rpc::Responder<v1::TopicSettings>& responder) {
  if (request.reset() || request.delete_messages()) {
    return responder.Fail(InvalidArgument("EnsureTopics never resets or deletes; use SetTopic"));
  }
  request.set_protect_messages(true);
  const StatusOr<store::TopicChange> change = api::ChangeOf(request);
  if (!change.ok()) return responder.Fail(change.status());
  const FilterKind kind = change->is_filter ? FilterKind::kWildcard : FilterKind::kLiteral;
  const bool may_look =
      context.topics != nullptr && MayChange(*responder.call(), {kind, change->name}).ok();
  const auto held = may_look ? store::AlreadySet(*context.topics->rules(), *change) : std::nullopt;
  if (!held || (context.replay_is_spreading && context.replay_is_spreading({kind, change->name}))) {
    return SetTopic(context, request, responder);
  }
  v1::TopicSettings settings;
  api::FillSettings(*held, settings);
  responder.Answer(settings);
}

void DeleteTopic(const ServiceContext& context, const v1::DeleteTopicRequest& request,
                 const rpc::Responder<v1::DeleteTopicResponse>& responder) {
  Status valid = ValidateTopic(request.topic(), kTopicBytesMax);
  if (valid.ok()) valid = MayChange(*responder.call(), {FilterKind::kLiteral, request.topic()});
  if (!valid.ok()) return responder.Fail(valid);
  if (context.topics == nullptr) return responder.Fail(NoCatalog());
  core::Broker& home = context.broker(responder.call()->reactor());
  Log(context, "topic deletion requested", request, *responder.call());
  core::ReplayCatalog& topics = SharesLogs(home) ? *home.node().replay : *context.topics;
  auto answer = AtHome<v1::DeleteTopicResponse, Status>(
      home, responder,
      [](const Status& status, const rpc::Responder<v1::DeleteTopicResponse>& out) {
        if (!status.ok()) return out.Fail(status);
        out.Answer(v1::DeleteTopicResponse());
      });
  if (!context.set_topic || !context.topics->rules()->OfTopic(request.topic())) {
    return topics.Delete(request.topic(), std::move(answer));
  }
  // What was set for it goes on all nodes, and then its log, if it still has one.
  v1::SetTopicRequest reset;
  reset.set_topic(request.topic());
  reset.set_reset(true);
  reset.set_delete_messages(true);
  // One, that is not copied: see AtHome.
  const auto once = std::make_shared<std::function<void(Status)>>(std::move(answer));
  context.set_topic(reset, [&topics, topic = request.topic(),
                            once](const StatusOr<store::TopicRules::Answer>& done) {
    if (!done.ok()) return (*once)(done.status());
    topics.Delete(topic, [once](const Status& status) {
      (*once)(status.code() == StatusCode::kNotFound ? Status() : status);
    });
  });
}

void ChangeNodes(const ServiceContext& context, const v1::ChangeNodesRequest& request,
                 const rpc::Responder<v1::ChangeNodesResponse>& responder) {
  if (!context.change_nodes) return responder.Fail(NoCluster());
  if (request.change_case() == v1::ChangeNodesRequest::CHANGE_NOT_SET) {
    return responder.Fail(
        InvalidArgument("the request names no change: set add, remove or copies"));
  }
  Log(context, "change of replica nodes requested", request, *responder.call());
  using Nodes = StatusOr<std::vector<std::string>>;
  context.change_nodes(
      request, AtHome<v1::ChangeNodesResponse, Nodes>(
                   context.broker(responder.call()->reactor()), responder,
                   [](const Nodes& nodes, const rpc::Responder<v1::ChangeNodesResponse>& out) {
                     if (!nodes.ok()) return out.Fail(nodes.status());
                     v1::ChangeNodesResponse response;
                     response.mutable_nodes()->Assign(nodes->begin(), nodes->end());
                     out.Answer(response);
                   }));
}

void RecoverTopics(const ServiceContext& context, const v1::RecoverTopicsRequest& request,
                   const rpc::Responder<v1::RecoverTopicsResponse>& responder) {
  if (!context.recover_topics) return responder.Fail(NoCluster());
  if (!request.give_up().empty()) {
    Log(context, "recovery of topics without some of their nodes requested", request,
        *responder.call());
  }
  using Recovered = StatusOr<v1::RecoverTopicsResponse>;
  context.recover_topics(request, AtHome<v1::RecoverTopicsResponse, Recovered>(
                                      context.broker(responder.call()->reactor()), responder,
                                      [](const Recovered& recovered,
                                         const rpc::Responder<v1::RecoverTopicsResponse>& out) {
                                        if (!recovered.ok()) return out.Fail(recovered.status());
                                        out.Answer(*recovered);
                                      }));
}

}  // namespace belfry::frontend::grpc
