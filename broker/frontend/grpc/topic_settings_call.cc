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
#include "broker/frontend/admin/topic_status.h"
#include "common/topic/rule_filter.h"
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

// Behind this service, a glob is the text of a RuleFilter in `topic`.
StatusOr<v1::SetTopicRequest> WithGlobAsRule(v1::SetTopicRequest request) {
  if (request.glob().empty()) {
    // No client names an overlap of rules.
    const Status valid = ValidateFilter(
        {request.wildcard() ? FilterKind::kWildcard : FilterKind::kLiteral, request.topic()},
        kTopicBytesMax);
    return valid.ok() ? StatusOr<v1::SetTopicRequest>(request) : valid;
  }
  if (!request.topic().empty()) return InvalidArgument("give either a topic or a glob");
  if (Status valid = ValidateRuleGlob(request.glob()); !valid.ok()) return valid;
  request.set_topic(RuleOfGlob(request.glob()));
  request.set_wildcard(true);
  request.clear_glob();
  return request;
}

FilterView TopicsOf(const store::TopicChange& change) {
  return change.is_filter ? RuleFilter::Of(change.name).widest()
                          : FilterView{FilterKind::kLiteral, change.name};
}

bool SharesLogs(core::Broker& home) {
  const core::ReplayCatalog* const replay = home.node().replay;
  return replay != nullptr && replay->shared();
}

template <class Request>
void Log(const ServiceContext& context, std::string_view what, const Request& request,
         const rpc::Call& call) {
  std::string topic;
  if constexpr (requires { request.topic(); }) topic = ShownRule(request.topic());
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

void DeleteLogAndSettings(const ServiceContext& context, core::ReplayCatalog& topics,
                          const std::string& topic, const std::function<void(Status)>& done) {
  if (!context.set_topic || !context.topics->rules()->OfTopic(topic)) {
    return topics.Delete(topic, done);
  }
  // What was set for it goes on all nodes, and then its log, if it still has one.
  v1::SetTopicRequest reset;
  reset.set_topic(topic);
  reset.set_reset(true);
  reset.set_delete_messages(true);
  context.set_topic(reset, [&topics, topic, done](const StatusOr<store::TopicRules::Answer>& set) {
    if (!set.ok()) return done(set.status());
    topics.Delete(topic, [done](const Status& status) {
      done(status.code() == StatusCode::kNotFound ? Status() : status);
    });
  });
}

}  // namespace

void SetTopic(const ServiceContext& context, const v1::SetTopicRequest& given,
              const rpc::Responder<v1::TopicSettings>& responder) {
  const StatusOr<v1::SetTopicRequest> as_rule = WithGlobAsRule(given);
  if (!as_rule.ok()) return responder.Fail(as_rule.status());
  const v1::SetTopicRequest& request = *as_rule;
  StatusOr<store::TopicChange> change = api::ChangeOf(request);
  if (!change.ok()) return responder.Fail(change.status());
  if (Status status = MayChange(*responder.call(), TopicsOf(*change)); !status.ok()) {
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
  const StatusOr<v1::SetTopicRequest> as_rule = WithGlobAsRule(request);
  if (!as_rule.ok()) return responder.Fail(as_rule.status());
  const StatusOr<store::TopicChange> change = api::ChangeOf(*as_rule);
  if (!change.ok()) return responder.Fail(change.status());
  const bool may_look =
      context.topics != nullptr && MayChange(*responder.call(), TopicsOf(*change)).ok();
  const auto held = may_look ? store::AlreadySet(*context.topics->rules(), *change) : std::nullopt;
  if (!held || (context.replay_is_spreading && context.replay_is_spreading(TopicsOf(*change)))) {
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
  using Answer = StatusOr<v1::DeleteTopicResponse>;
  // One, that is not copied: see AtHome.
  const auto answer = std::make_shared<std::function<void(Answer)>>(
      AtHome<v1::DeleteTopicResponse, Answer>(home, responder, [](const Answer& done, auto& out) {
        done.ok() ? out.Answer(*done) : out.Fail(done.status());
      }));
  const auto on_listed = [&context, &topics, &node = home.node(), reactor = home.self(),
                          topic = request.topic(),
                          answer](const core::ReplayCatalog::Listing& listing) {
    v1::DeleteTopicResponse response;
    if (!listing.topics.empty()) admin::FillLog(*listing.topics.front(), *response.mutable_log());
    node.control(reactor, [&context, &topics, topic, answer, response](core::Broker&) {
      DeleteLogAndSettings(context, topics, topic, [answer, response](const Status& status) {
        (*answer)(status.ok() ? Answer(response) : Answer(status));
      });
    });
  };
  topics.List({FilterKind::kLiteral, request.topic()}, core::ReplayCatalog::Want::kLogs, on_listed);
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
  const size_t before = context.unreplicated_nodes();
  const bool adds = request.has_add();
  context.change_nodes(
      request, AtHome<v1::ChangeNodesResponse, Nodes>(
                   context.broker(responder.call()->reactor()), responder,
                   [&context, before, adds](const Nodes& nodes,
                                       const rpc::Responder<v1::ChangeNodesResponse>& out) {
                     if (!nodes.ok()) return out.Fail(nodes.status());
                     v1::ChangeNodesResponse response;
                     response.mutable_nodes()->Assign(nodes->begin(), nodes->end());
                     response.set_pinned_replicas(context.pinned_replicas());
                     // With three nodes before and after, an interrupted command is being repeated.
                     const size_t now = context.unreplicated_nodes();
                     response.set_may_replicate(adds && (now == 3 || (now > 3 && before < 3)));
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
