// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/group_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

// How long it may take to notice lost nodes, and for shards to elect a leader.
constexpr Duration kNoticePatience = std::chrono::seconds(15);
constexpr Duration kBetweenSurveys = std::chrono::milliseconds(100);
// A recovery is identified by the second in which it happens (raft_log.h). An earlier command may
// just have recovered the shard on a node that is now missing, so each command waits this long.
constexpr Duration kBeforeOrders = std::chrono::seconds(1);

peer::v1::GroupRemains RemainsOf(const RaftHost::SurvivingReplica& group) {
  peer::v1::GroupRemains remains;
  remains.set_group(static_cast<uint32_t>(group.group));
  remains.set_term(group.term);
  remains.set_index(group.last);
  remains.set_has_leader(group.leader != 0);
  remains.set_replaced(group.replaced);
  for (const RaftMember& member : group.members) {
    if (member.learner) continue;
    peer::v1::ReplicaNode& node = *remains.add_members();
    node.set_node_id(member.node);
    node.set_replica_id(member.id);
  }
  return remains;
}

}  // namespace

// ---- the node that receives the command

void GroupRecovery::Recover(const v1::RecoverTopicsRequest& request, Done done) {
  nodes_.Post([this, request, done = std::move(done)]() mutable {
    if (run_ != nullptr) {
      return done(Unavailable("another recovery is in progress; try again when it has finished"));
    }
    run_ = std::make_shared<Run>(Run{.request = request,
                                     .done = std::move(done),
                                     .until = clock_.Now() + kNoticePatience,
                                     .orders_from = clock_.Now() + kBeforeOrders});
    Survey();
  });
}

void GroupRecovery::Ask(const std::string& node_id, const peer::v1::LookRemains& question,
                        Answered answered) {
  const auto take = [run = std::weak_ptr(run_),
                     answered = std::move(answered)](const peer::v1::LookAnswer* answer) {
    if (!run.expired()) answered(answer);
  };
  if (node_id == nodes_.self()) {
    return Answer(question, [take](const peer::v1::LookAnswer& answer) { take(&answer); });
  }
  peer::v1::LookQuestion asked;
  *asked.mutable_remains() = question;
  nodes_.Ask(node_id, std::move(asked), take);
}

void GroupRecovery::Survey() {
  std::vector<std::string> nodes = nodes_.PeersWithReplicas();
  nodes.push_back(nodes_.self());
  run_->remains.clear();
  run_->problem = {};
  run_->survey_at.reset();
  run_->open = nodes.size();
  for (const std::string& node_id : nodes) {
    Ask(node_id, {}, [this, node_id](const auto* answer) { Take(node_id, answer); });
  }
}

void GroupRecovery::Take(const std::string& node_id, const peer::v1::LookAnswer* answer) {
  if (answer == nullptr) {
    run_->problem = Unavailable(
        fmt::format("node {} is connected but does not respond; wait for it, or stop it", node_id));
  } else if (answer->remains().replica_id() != 0) {
    run_->remains[node_id] = answer->remains();
    run_->seen.insert(node_id);
  }
  if (--run_->open == 0) Judge();
}

void GroupRecovery::Judge() {
  if (run_->problem.code() == StatusCode::kFailedPrecondition) return Finish(run_->problem);
  if (!run_->problem.ok()) return RetryLater(run_->problem);
  const LostGroups lost = FindLostGroups(run_->remains);
  const v1::RecoverTopicsRequest& request = run_->request;
  if (!request.give_up().empty()) {
    for (const std::string& node_id : run_->seen) {
      const bool is_there = run_->remains.contains(node_id);
      if (is_there || core::Mutated(core::Mutant::kRecoveredTwice)) continue;
      // The node answered an earlier survey, so shards may already have been recovered on it. If
      // `give_up` names it, that may refer only to its previous disk.
      return RetryLater(
          Unavailable(fmt::format("{} is also unavailable; run the command again", node_id)));
    }
    if (!lost.at.empty()) return Order(lost, lost.at);
    if (!lost.empty.empty() && request.begin_empty()) return Order(lost, lost.empty);
  }
  if (lost.undecided != 0 && clock_.Now() < run_->until) return RetryLater({});
  const bool is_done = !run_->recovered.empty();
  const size_t groups = is_done ? run_->recovered.size() : LostGroups::CountOf(lost.at);
  const std::set<std::string>& missing = is_done ? run_->given_up : lost.missing;
  v1::RecoverTopicsResponse answer;
  answer.set_groups(static_cast<uint32_t>(groups));
  answer.mutable_missing()->Assign(missing.begin(), missing.end());
  answer.set_groups_in_all(static_cast<uint32_t>(lost.groups_in_all));
  answer.set_groups_without_copy(static_cast<uint32_t>(LostGroups::CountOf(lost.empty)));
  Finish(answer);
}

void GroupRecovery::Order(const LostGroups& lost, const LostGroups::ByNode& groups) {
  const auto& given_up = run_->request.give_up();
  for (const std::string& node_id : lost.missing) {
    if (std::find(given_up.begin(), given_up.end(), node_id) != given_up.end()) continue;
    return Finish(Aborted(fmt::format("{} is also unavailable; run the command again", node_id)));
  }
  if (clock_.Now() < run_->orders_from) return RetryLater({});
  run_->given_up.insert(lost.missing.begin(), lost.missing.end());
  run_->open = groups.size();
  for (const auto& [node_id, some] : groups) {
    peer::v1::LookRemains question;
    question.mutable_recover()->Assign(some.begin(), some.end());
    run_->recovered.insert(some.begin(), some.end());
    Ask(node_id, question, [this, node_id = node_id](const peer::v1::LookAnswer* answer) {
      if (answer == nullptr) {
        run_->problem = Unavailable(fmt::format("node {} has stopped responding", node_id));
      } else if (const Status status = cluster::StatusOf(*answer); !status.ok()) {
        run_->problem =
            MakeStatus(status.code(), fmt::format("node {}: {}", node_id, MessageOf(status)));
      }
      if (--run_->open != 0) return;
      // Restart the timeout, since recovering large replicas takes time.
      if (run_->problem.ok()) run_->until = clock_.Now() + kNoticePatience;
      RetryLater(run_->problem);
    });
  }
}

void GroupRecovery::RetryLater(const Status& why) {
  const Instant now = clock_.Now();
  const bool may_pass = why.ok() || why.code() == StatusCode::kUnavailable;
  if (!may_pass || now >= run_->until) {
    return Finish(why.ok() ? Unavailable("some shards have no leader yet; try again") : why);
  }
  run_->survey_at = now + kBetweenSurveys;
}

void GroupRecovery::Finish(const StatusOr<v1::RecoverTopicsResponse>& answer) {
  const std::shared_ptr<Run> run = std::exchange(run_, nullptr);
  run->done(answer);
}

void GroupRecovery::Tick() {
  if (run_ != nullptr && run_->survey_at && clock_.Now() >= *run_->survey_at) Survey();
}

void GroupRecovery::Stop() {
  if (run_ != nullptr) Finish(Unavailable("this node is stopping"));
}

// ---- the nodes with replicas

void GroupRecovery::Answer(const peer::v1::LookRemains& question, const Reply& reply) {
  RaftHost* const groups = nodes_.groups();
  peer::v1::LookAnswer nothing;
  nothing.mutable_remains();
  if (groups == nullptr || groups->outdated()) return reply(nothing);
  const auto answer_home = [&nodes = nodes_, reply](const peer::v1::LookAnswer& answer) {
    nodes.Post([reply, answer] { reply(answer); });
  };
  if (question.recover().empty()) {
    return groups->InspectReplicas([groups, answer_home](const auto& all) {
      peer::v1::LookAnswer answer;
      answer.mutable_remains()->set_replica_id(groups->self());
      for (const auto& group : all) *answer.mutable_remains()->add_groups() = RemainsOf(group);
      answer_home(answer);
    });
  }
  struct Orders {
    int open;
    Status problem{};
  };
  const auto orders = std::make_shared<Orders>(Orders{.open = question.recover_size()});
  for (const uint32_t group : question.recover()) {
    // All callbacks run on one thread, so `orders` needs no lock.
    groups->Recover(
        group, nodes_.self(),
        [orders, answer_home, size = question.recover_size(), &log = log_](const Status& status) {
          if (!status.ok()) orders->problem = status;
          if (--orders->open != 0) return;
          if (orders->problem.ok()) {
            log.Warn(
                "shards continue from this node's replicas alone: messages that only the "
                "unavailable nodes had are lost, and readers get RESET",
                {{"groups", size}});
          }
          peer::v1::LookAnswer answer;
          answer.mutable_remains();
          cluster::SetStatus(orders->problem, answer);
          answer_home(answer);
        });
  }
}

}  // namespace belfry::replicas
