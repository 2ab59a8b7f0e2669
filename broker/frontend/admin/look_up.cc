// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/look_up.h"

#include <fmt/format.h>

#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/look_answer.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/topic/channel.h"

namespace belfry::frontend::admin {
namespace {

Status NoSessionAnywhere(std::string_view id, const std::vector<v1::MissingNode>& missing) {
  std::string text = fmt::format("no node has a session {}; it may have ended", id);
  for (const v1::MissingNode& node : missing) {
    text += fmt::format(", or be on node {}: {}", node.node_id(), node.reason());
  }
  return NotFound(text);
}

// `look_up` is LookUpTopic or LookUpSession.
template <class Answer, class LookUp>
StatusOr<Answer> Await(const NodeSources& sources, const std::string& name, Duration patience,
                       LookUp look_up) {
  // An answer that comes too late finds it still there.
  const auto answer = std::make_shared<std::promise<StatusOr<Answer>>>();
  std::future<StatusOr<Answer>> answered = answer->get_future();
  sources.node().control(0, [&sources, name, answer, look_up](const core::Broker&) {
    look_up(sources, 0, Whose::kCluster, name,
            [answer](const StatusOr<Answer>& found) { answer->set_value(found); });
  });
  if (answered.wait_for(patience) != std::future_status::ready) {
    return DeadlineExceeded(
        "no answer in time: another node is not responding, or a reactor is stuck (see /healthz)");
  }
  return answered.get();
}

// Of this node.
void FindSession(const NodeSources& sources, core::DestinationId home, core::SessionId id,
                 std::function<void(const std::optional<v1::SessionStatus>&)> then) {
  const auto place = sources.node().sessions.Find(id);
  if (!place) return then(std::nullopt);
  AskBroker(
      sources.node(), place->reactor, home,
      [number = place->session,
       node_id = sources.node_id](const core::Broker& broker) -> std::optional<v1::SessionStatus> {
        const core::Session* const session = broker.FindSession(number);
        if (session == nullptr) return std::nullopt;
        v1::SessionStatus status = StatusOf(*session, broker.now());
        status.set_node_id(node_id);
        return status;
      },
      std::move(then));
}

}  // namespace

Status NoSession(std::string_view id) {
  return NotFound(
      fmt::format("this node has no session {}; it may have ended, or be on another node", id));
}

void LookUpTopic(const NodeSources& sources, core::DestinationId home, Whose whose,
                 const std::string& topic,
                 std::function<void(const StatusOr<v1::TopicStatus>&)> then) {
  // What is stored may be longer than limits.topic_bytes is by now.
  const Status valid = ValidateShownTopic(topic, kTopicBytesMax);
  if (!valid.ok()) return then(valid);
  AskTopic(sources, home, topic,
           [&sources, home, whose, topic, then = std::move(then)](const TopicSums& own) {
             if (whose == Whose::kNode) return then(StatusOf(sources, topic, own));
             peer::v1::LookQuestion question;
             question.mutable_topics()->add_topics(topic);
             AskOthers(sources, home, question,
                       [&sources, topic, own, then](const OtherAnswers& others) {
                         TopicSums sums = own;
                         for (const auto& [node_id, answer] : others.answers) {
                           sums.incomplete = sums.incomplete || answer.incomplete();
                           for (const auto& numbers : answer.topics()) AddNumbers(numbers, &sums);
                         }
                         v1::TopicStatus status = StatusOf(sources, topic, sums);
                         status.mutable_missing_nodes()->Add(others.missing.begin(),
                                                             others.missing.end());
                         then(status);
                       });
           });
}

void LookUpSession(const NodeSources& sources, core::DestinationId home, Whose whose,
                   const std::string& id,
                   std::function<void(const StatusOr<v1::SessionStatus>&)> then) {
  const StatusOr<core::SessionId> number = ParseSessionId(id);
  if (!number.ok()) return then(number.status());
  FindSession(sources, home, *number,
              [&sources, home, whose, id,
               then = std::move(then)](const std::optional<v1::SessionStatus>& own) {
                if (own) return then(*own);
                if (whose == Whose::kNode) return then(NoSession(id));
                peer::v1::LookQuestion question;
                question.set_session_id(id);
                AskOthers(sources, home, question, [id, then](const OtherAnswers& others) {
                  for (const auto& [node_id, answer] : others.answers) {
                    if (answer.sessions_size() != 0) return then(answer.sessions(0));
                  }
                  then(others.answers.empty() && others.missing.empty()
                           ? NoSession(id)
                           : NoSessionAnywhere(id, others.missing));
                });
              });
}

StatusOr<v1::TopicStatus> AwaitTopic(const NodeSources& sources, const std::string& topic,
                                     Duration patience) {
  return Await<v1::TopicStatus>(sources, topic, patience, &LookUpTopic);
}

StatusOr<v1::SessionStatus> AwaitSession(const NodeSources& sources, const std::string& id,
                                         Duration patience) {
  return Await<v1::SessionStatus>(sources, id, patience, &LookUpSession);
}

}  // namespace belfry::frontend::admin
