// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/voter.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/cluster/looks.h"
#include "broker/replicas/settings/change_effects.h"

namespace belfry::replicas {
namespace {

// Empty if the change leaves the storage nodes as they are.
std::vector<std::string> NextNodesOf(const peer::v1::LookSettings& what) {
  return {what.rules().nodes().begin(), what.rules().nodes().end()};
}

}  // namespace

void Voter::Check(const peer::v1::LookSettings& what, const Reply& reply) {
  const std::vector<std::string> next = NextNodesOf(what);
  const bool moves = !next.empty() && next != settings_.nodes();
  node_.topics.Post(
      [this, what, reply, may = moves ? settings_.logs().CheckStorageNodeChange(next) : Status()] {
        peer::v1::LookAnswer answer;
        peer::v1::SettingsVote& vote = *answer.mutable_vote();
        vote.set_digest(settings_.digest());
        const uint64_t served = settings_.logs().Served();
        const Status status = may.ok() ? CheckSettings(what) : may;
        cluster::SetStatus(status, answer);
        if (status.ok() && what.ballot() != 0) Promise(what, vote);
        vote.set_promise(settings_.local().vote().promise);
        // An offline store cannot be checked, and may hold any messages.
        vote.set_shards(node_.topics.offline() ? 0 : served & 1);
        node_.post([this, answer, reply, led = served & what.shards()] {
          settings_.logs().ConfirmLed(led, [answer = answer, reply](uint64_t shards) mutable {
            answer.mutable_vote()->set_shards(answer.vote().shards() | shards);
            reply(std::move(answer));
          });
        });
      });
}

Status Voter::CheckSettings(const peer::v1::LookSettings& what) const {
  const auto before = node_.topics.rules();
  const StatusOr<store::TopicRules> rules = Changed(*before, what);
  if (!rules.ok()) return rules.status();
  const auto consent = what.has_change() ? SettingsExchange::Consent::Of(*ChangeIn(what))
                                         : SettingsExchange::Consent::OfTables();
  const std::vector<std::string> now = settings_.nodes();
  const std::vector<std::string> next = what.rules().nodes().empty() ? now : NextNodesOf(what);
  // Until this node knows the storage nodes, it has no replicas to check.
  if (next.empty()) return node_.topics.Check(*rules, consent);
  const Status enough = settings_.CheckStorageNodes(*rules, next);
  // An interrupted change may have left too few storage nodes. Nodes are added one at a time, so a
  // change that makes the shortage no worse must pass.
  const bool is_no_worse = !enough.ok() && !settings_.storage_node_shortage().empty() &&
                           next.size() >= now.size() && !MovesLogs(settings_, *before, what);
  return enough.ok() || is_no_worse ? settings_.CheckLogs(*rules, consent) : enough;
}

void Voter::Promise(const peer::v1::LookSettings& what, peer::v1::SettingsVote& vote) {
  if (!settings_.stores() && std::ranges::count(what.rules().nodes(), node_.node_id) == 0) return;
  Give(settings_.local().With([&](LocalSettings::State& state) {
    return state.ballots.Promise(what.ballot(), what.digest() == vote.digest());
  }),
       vote);
}

void Voter::Give(bool given, peer::v1::SettingsVote& vote) {
  const Status saved = settings_.Save();
  vote.set_given(given && saved.ok());
  vote.set_problem(MessageOf(saved));
}

Status Voter::Prepare(const peer::v1::LookSettings& what) {
  const auto next = Changed(*node_.topics.rules(), what);
  // An earlier change may still be on its way here.
  if (!next.ok()) return Unavailable(MessageOf(next.status()));
  return settings_.logs().Prepare(*next, what.hold());
}

void Voter::Confirm(const peer::v1::LookSettings& what, const Reply& reply) {
  node_.topics.Post([this, what, reply] {
    peer::v1::LookAnswer answer;
    peer::v1::SettingsVote& vote = *answer.mutable_vote();
    bool has_it = settings_.HasHad(what.digest());
    // Merging a delta without its base would make this node seem up to date.
    if (!has_it && (what.known() == 0 || settings_.HasHad(what.known()))) {
      const StatusOr<bool> merged = settings_.Merge(what.coordinator(), what.record());
      has_it = merged.ok();
      vote.set_problem(MessageOf(merged.status()));
    }
    const bool confirms = settings_.local().With([&](LocalSettings::State& state) {
      state.leases.Merge(what.leases(), node_.clock.Now());
      if (has_it && what.succeeded()) state.ballots.OnSucceeded(what.ballot());
      if (what.has_leases()) *vote.mutable_leases() = state.leases.ToSend(node_.clock.Now());
      vote.set_promise(state.ballots.vote().promise);
      return state.ballots.Confirms(what.ballot());
    });
    if (has_it) Give(confirms, vote);
    node_.post([this, answer, reply] {
      node_.announcer.AnnounceService();
      reply(answer);
    });
  });
}

}  // namespace belfry::replicas
