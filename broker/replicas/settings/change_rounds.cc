// SPDX-License-Identifier: Apache-2.0
//
// The part of SettingsChanges that talks to other nodes: the checks, the write, the confirmations,
// and the wait until all nodes have the change.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/replicas/settings/settings_changes.h"
#include "broker/replicas/settings/storage_node_rules.h"
#include "broker/store/settings/losses.h"

namespace belfry::replicas {
namespace {

using Way = SettingChange::Way;

// How long a change retries for missing answers, for example during an election.
constexpr Duration kAnswersPatience = std::chrono::seconds(3);
constexpr Duration kRetryAfter = std::chrono::milliseconds(100);
// How long a written change waits for a majority, and then again for the other nodes to apply it.
constexpr Duration kSpreadPatience = std::chrono::seconds(5);
// How long a written change waits for logs to move.
constexpr Duration kMovedPatience = std::chrono::minutes(1);

constexpr std::string_view kDeletes = "this deletes ";

// Extracts the description of the lost messages from a refusal by TopicCatalog.
std::string LossOf(const Status& status) {
  std::string text = MessageOf(status);
  text.resize(std::min(text.rfind("; "), text.size()));
  return text.starts_with(kDeletes) ? text.substr(kDeletes.size()) : text;
}

peer::v1::LookQuestion QuestionOf(peer::v1::LookSettings what) {
  peer::v1::LookQuestion question;
  *question.mutable_settings() = std::move(what);
  return question;
}

bool IsIn(const std::vector<std::string>& nodes, const std::string& node_id) {
  return std::ranges::count(nodes, node_id) != 0;
}

}  // namespace

// ---- asking the nodes

std::vector<std::string> SettingsChanges::NodesToAsk(const SettingChange& change) const {
  std::vector<std::string> nodes = nodes_.present();
  std::erase_if(nodes, [&](const std::string& node_id) {
    const bool is_removed =
        IsIn(settings_.removed(), node_id) && !IsIn(NodesAfter(change), node_id);
    return (change.is_of_groups || is_removed) && node_id != change.command.origin &&
           !settings_.MayHaveLogs(nodes_.members().at(node_id));
  });
  return nodes;
}

void SettingsChanges::Ask(const Pointer& change, State state) {
  // Read the digest first, because the rules change before it does.
  const SettingsExchange::Versions own = settings_.versions();
  const auto rules = node_.topics.rules();
  const bool is_outdated = change->kind == Kind::kTopic
                               ? WithCopies(change->topic, *rules).settings().replicas() !=
                                     change->what.change().settings().replicas()
                               : change->rules_version != settings_.rules_version();
  if (is_outdated) {
    Release(*change);
    change->state = State::kWaiting;
    return;
  }
  change->state = state;
  change->based_on = rules;
  change->digest = change->asked_digest = own.digest;
  change->round.reset();
  const std::vector<std::string> asked = NodesToAsk(*change);
  change->answers = {.missing = asked.size() + 1};
  peer::v1::LookSettings what = change->what;
  what.set_prepare(change->Is({State::kCopying, State::kHolding}));
  what.set_hold(state == State::kHolding);
  what.set_digest(own.digest);
  what.set_origin(change->command.origin);
  what.set_command(change->command.number);
  if (!what.prepare() && change->way == Way::kBallot) {
    change->answers.unchecked = TightenedPlaces(*rules, what, settings_.nodes().size());
    what.set_shards(change->answers.unchecked.to_ullong() &
                    ((uint64_t{2} << ShardMap::kGroups) - 2));
    if (state == State::kConfirming || !change->moves) {
      what.set_ballot(settings_.local().With([&](LocalSettings::State& local) {
        return local.ballots.Begin(node_.clock.WallUnixMicros(), own.highest);
      }));
      change->round.emplace(what.ballot(), settings_.nodes(), NodesAfter(*change));
    }
  }
  for (const std::string& node_id : asked) {
    mesh_->Look(node_id, QuestionOf(what),
                [this, change, node_id](const auto* answer) { OnAnswer(change, node_id, answer); });
  }
  const auto on_own = [this, change](const peer::v1::LookAnswer& answer) {
    OnAnswer(change, node_.node_id, &answer);
  };
  if (!what.prepare()) return Check(what, on_own);
  peer::v1::LookAnswer prepared;
  cluster::SetStatus(voter_.Prepare(what), prepared);
  on_own(prepared);
}

void SettingsChanges::OnAnswer(const Pointer& change, const std::string& node_id,
                               const peer::v1::LookAnswer* answer) {
  // A later change may have ended this one meanwhile.
  if (change->state == State::kDone) return;
  SettingChange::Answers& answers = change->answers;
  const bool prepares = change->Is({State::kCopying, State::kHolding});
  const std::string silent = fmt::format("node {} did not respond; try again", node_id);
  Status status = answer != nullptr ? cluster::StatusOf(*answer)
                  : prepares        ? Unavailable(silent)
                                    : change->NotNow(silent);
  // The peer has not heard of the setting that is being reset.
  if (status.code() == StatusCode::kNotFound && node_id != node_.node_id) status = {};
  if (!prepares && change->way == Way::kBallot && !TakeVote(*change, node_id, answer)) status = {};
  if (!prepares && answer != nullptr && node_id == change->command.origin) {
    answers.wanted = !answer->vote().withdrawn();
    if (!answers.wanted) {
      status = change->NotNow(fmt::format(
          "nothing was changed, because node {} was paused and the settings have changed "
          "meanwhile; check them, and repeat the command",
          node_id));
    }
  }
  if (status.code() == StatusCode::kAborted) {
    answers.losses.push_back(LossOf(status));
  } else if (prepares && status.code() == StatusCode::kUnavailable) {
    answers.unfinished = true;
  } else if (!status.ok()) {
    answers.refusal = status;
  }
  if (--answers.missing != 0) return;
  return prepares ? OnPrepared(change) : OnVerdict(change);
}

bool SettingsChanges::TakeVote(SettingChange& change, const std::string& node_id,
                               const peer::v1::LookAnswer* answer) {
  SettingChange::Answers& answers = change.answers;
  const bool stores = IsIn(settings_.nodes(), node_id) || IsIn(NodesAfter(change), node_id);
  if (answer == nullptr) {
    if (stores) answers.lacking = fmt::format("node {} did not respond", node_id);
    // An edge node may have logs from before it joined.
    return !stores && change.changes_replay && !IsIn(settings_.removed(), node_id);
  }
  const peer::v1::SettingsVote& vote = answer->vote();
  settings_.local().With([&](auto& local) { local.ballots.OnPromiseSeen(vote.promise()); });
  if (vote.given() && change.round) change.round->OnPromise(node_id);
  if (vote.digest() != change.digest) {
    if (stores)
      answers.lacking = fmt::format("node {} has other settings; see its /readyz", node_id);
    return !stores && change.changes_replay;
  }
  if (vote.problem().empty()) {
    answers.current.insert(node_id);
  } else {
    answers.lacking = fmt::format("node {} cannot store it: {}", node_id, vote.problem());
  }
  answers.unchecked &= ~PlaceSet(vote.shards());
  if ((vote.shards() & 1) == 0 || answers.unchecked.none()) return true;
  const ShardMap homes(settings_.homes());
  for (uint32_t place = ShardMap::kGroups + 1; place <= ShardMap::kPlaces; ++place) {
    if (homes.OwnerOf(place) == node_id) answers.unchecked.reset(place);
  }
  return true;
}

std::string SettingsChanges::Lacking(const SettingChange& change) const {
  const SettingChange::Answers& answers = change.answers;
  if (!change.command.origin.empty() && !answers.wanted) {
    return fmt::format("node {} did not respond; try again", change.command.origin);
  }
  if (change.way != Way::kBallot) return "";
  const std::vector<std::string> storage = settings_.nodes();
  for (uint32_t place = 1; place <= ShardMap::kPlaces; ++place) {
    if (!answers.unchecked.test(place) || core::Mutated(core::Mutant::kSilenceIsConsent)) continue;
    std::string owner = "a shard has no leader";
    if (ShardMap::IsHome(place)) {
      const std::string home = ShardMap(settings_.homes()).OwnerOf(place);
      // A home is removed only after its last log has moved away.
      if (!IsIn(storage, home)) continue;
      owner = fmt::format("node {} cannot check its topics", home);
    }
    return fmt::format(
        "{}, so the change might delete messages; see belfry cluster, and try again "
        "when all nodes are up{}",
        owner, change.kind == Kind::kTopic ? ", or run belfry topic set with --yes" : "");
  }
  const auto is_current = [&](const std::string& id) { return answers.current.contains(id); };
  const auto is_ready = [&](const std::string& id) { return is_current(id) || IsIn(storage, id); };
  const std::vector<std::string> next = NodesAfter(change);
  const bool needs_all = change.changes_replay || change.moves;
  if ((change.round && !change.round->promised()) || !std::ranges::all_of(next, is_ready) ||
      !Ballots::IsMajority(answers.current, next) ||
      (needs_all && !std::ranges::all_of(storage, is_current))) {
    return !answers.lacking.empty()
               ? answers.lacking
               : "too few storage nodes have agreed to it; see belfry cluster, and try again";
  }
  return "";
}

void SettingsChanges::Retry(const Pointer& change, const std::string& why) {
  const Instant now = node_.clock.Now();
  if (!change->gives_up_at) change->gives_up_at = now + kAnswersPatience;
  // ConfigFileTopics tries again, if all nodes still have the same files.
  if (now >= *change->gives_up_at || change->kind == Kind::kFile) {
    return Finish(change, change->NotNow("nothing was changed, because " + why));
  }
  change->state = change->holds() ? State::kHolding : State::kWaiting;
  change->not_before = now + kRetryAfter;
  change->wait_deadline = std::max(change->wait_deadline, *change->gives_up_at);
  node_.post([this] { Run(); });
}

void SettingsChanges::OnPrepared(const Pointer& change) {
  if (!change->answers.refusal.ok()) return Finish(change, change->answers.refusal);
  // The nodes are asked again on the next tick.
  if (change->answers.unfinished) return;
  if (change->state == State::kCopying) {
    change->state = State::kHolding;
    return Step(change);
  }
  const bool is_current = change->based_on == node_.topics.rules();
  if (!is_current || AnyOther(change, [](const auto& other) { return other.is_deciding(); }))
    return;
  Ask(change, State::kConfirming);
}

void SettingsChanges::OnVerdict(const Pointer& change) {
  const SettingChange::Answers& answers = change->answers;
  const Status& refusal = answers.refusal;
  if (stopped_) return Finish(change, Unavailable("this node is stopping"));
  if (change->kind == Kind::kNodes && refusal.code() == StatusCode::kUnavailable) {
    Release(*change);
    change->state = State::kWaiting;
    // Other changes get their turn before this one retries.
    std::erase(changes_, change);
    changes_.push_back(change);
    return Wait(change, refusal);
  }
  // There is nothing to reset yet: an earlier change was about to set it.
  const bool resets_nothing = refusal.code() == StatusCode::kNotFound && change->topic.reset();
  if (resets_nothing && Overtake(*change)) return Finish(change, ResultOf(*change));
  if (!refusal.ok()) return Finish(change, refusal);
  std::vector<std::string> losses = answers.losses;
  if (std::string overridden = OverriddenRules(*change->based_on, change->what);
      !overridden.empty()) {
    losses.push_back(std::move(overridden));
  }
  if (!losses.empty()) {
    return Finish(change, Aborted(fmt::format("{}{}; {}", kDeletes, fmt::join(losses, ", and "),
                                              change->kind == Kind::kFile
                                                  ? store::kTablesAdvice
                                                  : "set delete_messages to allow it")));
  }
  if (const std::string why = Lacking(*change); !why.empty()) return Retry(change, why);
  if (change->state == State::kConfirming) return Make(change);
  Overtake(*change);
  if (!change->moves) return Make(change);
  change->state = State::kReady;
  change->gives_up_at.reset();
  node_.post([this] { Run(); });
}

bool SettingsChanges::Overtake(const SettingChange& change) {
  if (!AffectsReplication(change.topic)) return false;
  std::vector<Pointer> overtaken;
  for (const Pointer& earlier : changes_) {
    if (earlier.get() == &change) break;
    const v1::SetTopicRequest& then = earlier->topic;
    const bool is_open =
        earlier->Is({State::kWaiting, State::kReady, State::kCopying, State::kHolding});
    const bool same_topics =
        then.topic() == change.topic.topic() && then.wildcard() == change.topic.wildcard();
    if (earlier->kind != Kind::kTopic || !is_open || !same_topics) continue;
    // An earlier change of retention alone is not superseded, except by a reset.
    if (change.topic.reset() || AffectsReplication(then)) overtaken.push_back(earlier);
  }
  for (const Pointer& earlier : overtaken) {
    Finish(earlier, earlier->NotNow("nothing was changed, because a later command changed the "
                                    "same topics; see belfry topic show"));
  }
  return !overtaken.empty();
}

bool SettingsChanges::MayCopy(const Pointer& change) {
  if (change->kind != Kind::kFile && !nodes_.coordinates()) {
    Forward(change);
    return false;
  }
  // Another change may have taken away what this one builds on.
  if (const auto next = Changed(*node_.topics.rules(), change->what); !next.ok()) {
    Finish(change, next.status());
    return false;
  }
  const std::vector<std::string> missing =
      nodes_.missing({.stopped_storage = true, .members = !change->is_of_groups});
  if (!stopped_ && missing.empty()) return true;
  Finish(change,
         change->NotNow(fmt::format("nothing was changed, because {} became unavailable while "
                                    "logs were being copied; try again",
                                    stopped_ ? "this node" : "node " + missing.front())));
  return false;
}

void SettingsChanges::Release(const SettingChange& change) {
  if (!change.holds()) return;
  peer::v1::LookQuestion question;
  peer::v1::LookSettings& what = *question.mutable_settings();
  what = change.what;
  what.set_prepare(true);
  for (const std::string& node_id : NodesToAsk(change)) {
    mesh_->Look(node_id, question, [](const peer::v1::LookAnswer*) {});
  }
  // Whatever Prepare returns, the logs are no longer paused on this node.
  (void)voter_.Prepare(what);
}

// ---- writing and confirming

void SettingsChanges::Make(const Pointer& change) {
  if (change->kind != Kind::kFile && !nodes_.coordinates()) return Forward(change);
  const auto is_new = [this](const std::string& node_id) {
    return !nodes_.members().at(node_id).service.counts();
  };
  change->merges_leases = change->round && (change->round->next() != change->round->nodes() ||
                                            !settings_.local().vote().counts ||
                                            std::ranges::any_of(nodes_.present_storage(), is_new));
  Write(change);
}

void SettingsChanges::Write(const Pointer& change) {
  change->state = State::kMaking;
  std::optional<Ballots::Round>& round = change->round;
  if (round) round->BeginWrite();
  const int64_t wall = node_.clock.WallUnixMicros();
  const bool writes_change = !round || round->writes_change();
  const SharedSettings::By by = {
      .node_id = node_.node_id,
      .version =
          round ? round->version() : Ballots::Unconfirmed(wall, settings_.versions().highest),
      .changes_replay = change->changes_replay && writes_change};
  const uint64_t ballot = round ? round->ballot() : 0;
  node_.topics.Post([this, change, by, ballot, writes_change, what = change->what,
                     digest = change->digest] {
    // Settings of another node, or a later ballot, may have come in between.
    const bool is_current =
        settings_.digest() == digest && (ballot == 0 || settings_.local().vote().promise <= ballot);
    const Status made = is_current ? settings_.Make(writes_change ? &what : nullptr, by) : Status();
    node_.post([this, change, is_current, made, digest = settings_.digest()] {
      if (!is_current) return Retry(change, "other changes kept coming in between; try again");
      if (!made.ok()) return Finish(change, made);
      change->digest = digest;
      change->result.unconfirmed = change->way == Way::kUnconfirmed;
      change->result = ResultOf(*change);
      BeginSpread(change);
      if (change->round) {
        change->state = State::kReplicating;
        change->spread_until = node_.clock.Now() + kSpreadPatience;
        change->confirming.clear();
        change->outbid.clear();
      }
      node_.announcer.AnnounceService();
      Run();
    });
  });
}

peer::v1::LookSettings SettingsChanges::RecordFor(const SettingChange& change) const {
  peer::v1::LookSettings what;
  what.set_ballot(change.round->ballot());
  what.set_succeeded(change.round->succeeded());
  what.set_coordinator(node_.node_id);
  what.set_digest(change.digest);
  if (settings_.HasHad(change.asked_digest)) what.set_known(change.asked_digest);
  *what.mutable_record() = settings_.all(what.known());
  if (!change.merges_leases) return what;
  *what.mutable_leases() = settings_.local().With(
      [this](const LocalSettings::State& local) { return local.leases.ToSend(node_.clock.Now()); });
  return what;
}

void SettingsChanges::Replicate(const Pointer& change) {
  const Ballots::Round& round = *change->round;
  const bool is_outbid = 2 * change->outbid.size() >= round.nodes().size();
  if (stopped_ || is_outbid || node_.clock.Now() >= change->spread_until) {
    return Finish(change, change->NotNow("no majority of the storage nodes has confirmed the "
                                         "change, but it may still take effect; "
                                         "see belfry cluster, and repeat the command"));
  }
  std::vector<std::string> nodes = nodes_.present();
  nodes.push_back(node_.node_id);
  std::erase_if(nodes, [&](const std::string& node_id) {
    const bool votes = IsIn(round.nodes(), node_id) || IsIn(round.next(), node_id);
    return !votes || (round.HasConfirmed(node_id) && !round.done()) ||
           (change->confirming.contains(node_id) && !round.done());
  });
  if (nodes.empty()) return;
  const peer::v1::LookSettings what = RecordFor(*change);
  change->confirming.insert(nodes.begin(), nodes.end());
  for (const std::string& node_id : nodes) {
    const auto done = [this, change, node_id, ballot = round.ballot(),
                       version = round.version()](const peer::v1::LookAnswer* answer) {
      if (change->round && change->round->ballot() == ballot) {
        OnConfirmation(change, node_id, version, answer);
      }
    };
    if (node_id == node_.node_id) {
      voter_.Confirm(what, [done](const peer::v1::LookAnswer& answer) { done(&answer); });
    } else {
      mesh_->Look(node_id, QuestionOf(what), done);
    }
  }
}

void SettingsChanges::OnConfirmation(const Pointer& change, const std::string& node_id,
                                     uint64_t version, const peer::v1::LookAnswer* answer) {
  Ballots::Round& round = *change->round;
  if (change->state != State::kReplicating || version != round.version()) return;
  change->confirming.erase(node_id);
  if (answer == nullptr) return;
  settings_.local().With([&](LocalSettings::State& local) {
    local.ballots.OnPromiseSeen(answer->vote().promise());
    local.leases.Merge(answer->vote().leases(), node_.clock.Now());
  });
  if (answer->vote().given()) round.OnConfirmed(node_id, version);
  if (answer->vote().promise() > round.ballot()) change->outbid.insert(node_id);
  if (!round.confirmed()) return;
  if (!round.done()) return Write(change);
  // Send once more, with the majority's merged lease lists, so that recovering nodes start to
  // count.
  if (change->merges_leases) Replicate(change);
  if (change->state != State::kReplicating) return;
  BeginSpread(change);
  node_.post([this] { Run(); });
}

// ---- spreading to all nodes

void SettingsChanges::BeginSpread(const Pointer& change) {
  change->state = State::kSpreading;
  change->replay_version = settings_.versions().replay;
  const bool is_moving = change->awaits_moves && !change->was_forwarded;
  change->spread_until = node_.clock.Now() + (is_moving ? kMovedPatience : kSpreadPatience);
  if (!settings_.removed().empty()) change->spread_until += NodeLeases::kBriefLease;
}

std::vector<std::string> SettingsChanges::Unreached(const SettingChange& change) const {
  std::set<std::string> nodes;
  for (const std::string& node_id : settings_.Others(/*ahead=*/false)) {
    // A node must hear of its own removal.
    if (IsIn(settings_.removed(), node_id) && node_id != change.nodes.remove()) continue;
    if (!change.is_of_groups || settings_.MayHaveLogs(nodes_.members().at(node_id))) {
      nodes.insert(node_id);
    }
  }
  if (change.changes_replay && settings_.local().replay_spread() < change.replay_version) {
    const std::vector<std::string> awaited = leases_.Awaited();
    nodes.insert(awaited.begin(), awaited.end());
    // NodeLeases records the completed spread on the next tick.
    if (awaited.empty()) nodes.insert(node_.node_id);
  }
  return {nodes.begin(), nodes.end()};
}

void SettingsChanges::FinishSpread(const Pointer& change) {
  const bool is_late = node_.clock.Now() >= change->spread_until;
  if (change->was_forwarded) {
    // The coordinator has waited for all nodes that the change needs, which this one may not be.
    if (settings_.versions().highest >= change->version || is_late) {
      Finish(change, ResultOf(*change));
    }
    return;
  }
  const std::vector<std::string> others = Unreached(*change);
  const bool is_moving = change->awaits_moves && !logs_.settled();
  if (others.empty() && !is_moving) return Succeed(change);
  if (const Status away = is_moving ? AwaitsNodes("the setting was changed") : Status();
      !away.ok()) {
    return Finish(change, away);
  }
  if (!is_late) return;
  if (others.empty()) {
    return Finish(change,
                  FailedPrecondition(
                      "the setting was changed, and topics are still moving; see belfry cluster "
                      "and /readyz, and repeat the command to wait for them"));
  }
  Finish(change, change->NotNow(fmt::format("the setting was changed, but these nodes have not "
                                            "applied it yet: {}; they keep trying, and "
                                            "their /readyz gives the reason. Remove a node that is "
                                            "gone for good (belfry cluster remove)",
                                            fmt::join(others, ", "))));
}

void SettingsChanges::Succeed(const Pointer& change) {
  const v1::ChangeNodesRequest& request = change->nodes;
  const std::vector<std::string> storage = settings_.nodes();
  const auto is_added = [&storage](const std::string& node_id) { return IsIn(storage, node_id); };
  if (request.has_add() && !std::ranges::all_of(AddedBy(request), is_added)) {
    *change = {.kind = Kind::kNodes,
               .nodes = request,
               .done = std::move(change->done),
               .wait_deadline = node_.clock.Now() + kMovedPatience,
               .command = std::move(change->command)};
    return;
  }
  if (request.has_remove()) {
    const auto member = nodes_.members().find(request.remove());
    peer::v1::LookSettings what;
    what.set_removed(request.remove());
    if (member == nodes_.members().end() || !member->second.connected()) {
      for (const std::string& node_id : nodes_.present()) {
        mesh_->Look(node_id, QuestionOf(what), [](const peer::v1::LookAnswer*) {});
      }
    }
    leases_.Remove(request.remove());
  }
  Finish(change, change->result);
}

}  // namespace belfry::replicas
