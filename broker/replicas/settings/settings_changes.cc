// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/settings_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <utility>

#include "broker/api/topic_settings.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/replicas/settings/keeper_rules.h"
#include "common/topic/group_topics.h"

namespace belfry::replicas {
namespace {

// An operator decides what comes next; an application that declares its topics tries again.
Status NotNow(const v1::SetTopicRequest& request, const std::string& why) {
  return request.protect_messages() ? Unavailable(why) : FailedPrecondition(why);
}

// So long a change that was made waits for the others to have it.
constexpr Duration kSpreadPatience = std::chrono::seconds(5);
// The same with logs that have to move, here or for an earlier change.
constexpr Duration kMovingPatience = std::chrono::minutes(1);
// So long it waits for what this node lacks.
constexpr Duration kTopicPatience = std::chrono::seconds(3);
// A change of nodes also waits until one that was added has its groups on the disk.
constexpr Duration kNodesPatience = std::chrono::seconds(20);

constexpr std::string_view kDeletes = "this deletes ";
constexpr char kFounding[] = "the seed nodes to bootstrap the cluster";
constexpr char kStopping[] = "this node is stopping";

// Of a refusal by TopicCatalog, what would go.
std::string LossOf(const Status& status) {
  std::string text = MessageOf(status);
  text.resize(std::min(text.rfind("; "), text.size()));
  return text.starts_with(kDeletes) ? text.substr(kDeletes.size()) : text;
}

StatusOr<store::TopicChange> ChangeIn(const peer::v1::LookSettings& what) {
  auto change = api::ChangeOf(what.change());
  if (change.ok()) change->whole = !what.partial();
  return change;
}

// The rules with the change in them.
StatusOr<store::TopicRules> Changed(const store::TopicRules& rules,
                                    const peer::v1::LookSettings& what) {
  if (!what.has_change()) {
    store::TopicRules next = rules;
    next.SetConfiguration(RulesOf(what.rules()));
    return next;
  }
  const auto change = ChangeIn(what);
  if (!change.ok()) return change.status();
  return store::Changed(rules, *change);
}

// Whether the change moves logs to or from groups of nodes, or needs groups that there may not be.
bool MovesLogs(const SettingsExchange& settings, const store::TopicRules& before,
               const peer::v1::LookSettings& what) {
  const auto next = Changed(before, what);
  if (!next.ok()) return false;
  const WantedCopies now = settings.Wanted(before);
  const WantedCopies then = settings.Wanted(*next);
  return now.places != then.places || !std::includes(now.replicas.begin(), now.replicas.end(),
                                                     then.replicas.begin(), then.replicas.end());
}

// Whether it says how many copies topics have, or where they are kept.
bool SaysCopies(const v1::SetTopicRequest& change) {
  return change.reset() || change.settings().has_replicas() || change.settings().has_replay();
}

// Whether it makes or ends logs, so that a node which does not know of it loses messages.
bool ChangesReplay(const store::TopicRules& before, const peer::v1::LookSettings& what) {
  const auto next = Changed(before, what);
  if (!next.ok()) return false;
  const v1::SetTopicRequest& change = what.change();
  if (!change.wildcard()) return before.ReplayOf(change.topic()) != next->ReplayOf(change.topic());
  const FilterView filter{FilterKind::kWildcard, change.topic()};
  const auto kind = before.ReplayOfAll(filter);
  return !kind || kind != next->ReplayOfAll(filter);
}

}  // namespace

SettingsChanges::SettingsChanges(SettingsExchange& settings)
    : settings_(settings),
      node_(settings.options()),
      logs_(settings.logs()),
      nodes_(settings),
      founding_(settings),
      file_(settings, nodes_) {}

void SettingsChanges::Join(cluster::Mesh& mesh) {
  settings_.Join(mesh);
  nodes_.Join(mesh);
  founding_.Join(mesh);
  mesh_ = &mesh;
}

void SettingsChanges::SetFile(std::vector<store::FilterSettings> file) {
  settings_.SetFile(std::move(file));
  file_.OnReload();
}

void SettingsChanges::Stop() {
  stopped_ = true;
  settings_.Stop();
}

void SettingsChanges::Tick() {
  settings_.Tick();
  founding_.Tick();
  file_.Tick();
  const bool changes_rules =
      AnyOther(nullptr, [](const SettingChange& change) { return change.kind != Kind::kTopic; });
  if (file_.due() && !changes_rules) {
    Add({.kind = Kind::kFile,
         .done = [this](const auto& result) { file_.OnMade(result.status()); }});
  }
  AdoptZones();
  Run();
  FinishSpread();
}

void SettingsChanges::AdoptZones() {
  const Instant now = node_.clock.Now();
  if (now < zones_due_ || !changes_.empty()) return;
  zones_due_ = now + std::chrono::seconds(1);
  if (!founding_.done() || settings_.forming() || !IsUpToDate().ok() || !nodes_.coordinates() ||
      ZonesOf(settings_.nodes(), settings_, mesh_->membership()) == settings_.zones()) {
    return;
  }
  v1::ChangeNodesRequest request;
  request.set_adopt_zones(true);
  // If it fails, the zones still differ, and it is tried again.
  Add({.kind = Kind::kNodes, .nodes = request, .done = [](const auto&) {}});
}

void SettingsChanges::Change(v1::SetTopicRequest request, Done done) {
  node_.post([this, request = std::move(request), done = std::move(done)] {
    Add({.kind = Kind::kTopic,
         .topic = request,
         .done = done,
         .patient_until = node_.clock.Now() + kTopicPatience});
  });
}

void SettingsChanges::ChangeNodes(const v1::ChangeNodesRequest& request, const NodesDone& done) {
  node_.post([this, request, done] {
    Add({.kind = Kind::kNodes,
         .nodes = request,
         .done =
             [this, request, done](const auto& result) {
               if (!result.ok()) return done(result.status());
               if (!request.has_copies() && !request.confirm_format()) {
                 return done(settings_.nodes());
               }
               ReplicateOwnTopics(request.has_copies() ? request.copies() : 3, 0, done);
             },
         .patient_until = node_.clock.Now() + kNodesPatience});
  });
}

void SettingsChanges::ReplicateOwnTopics(uint32_t copies, size_t next, const NodesDone& done) {
  constexpr std::array kPrefixes = {kGroupStatePrefix, kDeadLetterPrefix};
  if (next == kPrefixes.size()) return done(settings_.nodes());
  v1::SetTopicRequest request;
  request.set_topic(std::string(kPrefixes.at(next)) + ">");
  request.set_wildcard(true);
  request.mutable_settings()->set_replicas(copies);
  const std::optional<TopicSettings> now = node_.topics.rules()->OfFilter(request.topic());
  const bool follows =
      now && now->replay == ReplayKind::kDisk && now->durability == Durability::kSync;
  if (!follows || now->replicas == copies) return ReplicateOwnTopics(copies, next + 1, done);
  Change(std::move(request), [=, this](const auto& result) {
    if (!result.ok()) return done(result.status());
    ReplicateOwnTopics(copies, next + 1, done);
  });
}

void SettingsChanges::Answer(const peer::v1::LookSettings& question,
                             const std::function<void(peer::v1::LookAnswer)>& reply) {
  const auto answer_status = [post = node_.post, reply](const Status& status) {
    post([reply, status] {
      peer::v1::LookAnswer answer;
      cluster::SetStatus(status, answer);
      reply(std::move(answer));
    });
  };
  if (question.has_nodes()) {
    return ChangeNodes(question.nodes(),
                       [answer_status](const auto& nodes) { answer_status(nodes.status()); });
  }
  if (question.make()) {
    return Change(question.change(),
                  [answer_status](const auto& answer) { answer_status(answer.status()); });
  }
  if (!question.has_change() && !question.has_rules()) {
    peer::v1::LookAnswer answer;
    *answer.mutable_settings() = settings_.all(question.known());
    return reply(std::move(answer));
  }
  if (question.prepare()) return answer_status(Prepare(question));
  Check(question, answer_status);
}

// ---- the changes that are under way

void SettingsChanges::Add(SettingChange change) {
  changes_.push_back(std::make_shared<SettingChange>(std::move(change)));
  // A copy: it may end at once.
  Step(Pointer(changes_.back()));
}

void SettingsChanges::Run() {
  for (const Pointer& change : std::vector<Pointer>(changes_)) Step(change);
}

void SettingsChanges::Step(const Pointer& change) {
  if (change->answers.missing != 0) return;
  switch (change->state) {
    case State::kWaiting:
      return Begin(change);
    case State::kReady:
      if (!MayCopy(change)) return;
      if (AnyOther(change, [](const auto& other) { return other.occupies_nodes(); })) {
        return Wait(change, Unavailable("topics are still being copied for an earlier change; see "
                                        "belfry cluster, and try again"));
      }
      return Ask(change, State::kCopying);
    case State::kCopying:
    case State::kHolding:
      if (MayCopy(change)) Ask(change, change->state);
      return;
    default:
      return;
  }
}

void SettingsChanges::Finish(const Pointer& change, StatusOr<SettingChange::Answer> result) {
  if (!result.ok()) Release(*change);
  change->state = State::kDone;
  std::erase(changes_, change);
  std::exchange(change->done, nullptr)(std::move(result));
  if (!changes_.empty()) node_.post([this] { Run(); });
}

void SettingsChanges::Wait(const Pointer& change, const Status& why) {
  const bool may_come = why.code() == StatusCode::kUnavailable && !stopped_;
  if (may_come && node_.clock.Now() < change->patient_until) return;
  Finish(change, may_come ? FailedPrecondition(MessageOf(why)) : why);
}

bool SettingsChanges::AnyOther(const Pointer& change,
                               const std::function<bool(const SettingChange&)>& is) const {
  return std::any_of(changes_.begin(), changes_.end(),
                     [&](const Pointer& other) { return other != change && is(*other); });
}

// ---- what it waits for

void SettingsChanges::Begin(const Pointer& change) {
  if (stopped_) return Finish(change, Unavailable(kStopping));
  if (AnyOther(change, [](const auto& other) { return other.is_deciding(); })) {
    const Instant until = node_.clock.Now() + kTopicPatience;
    if (change->kind != Kind::kFile) change->patient_until = std::max(change->patient_until, until);
    return;
  }
  if (change->kind != Kind::kFile) {
    if (mesh_->ready() && !founding_.done()) {
      const bool may_found = change->kind == Kind::kNodes || founding_.possible();
      return may_found && !nodes_.coordinates() ? Forward(change) : Wait(change, Found(*change));
    }
    if (const Status current = IsUpToDate(); !current.ok()) return Wait(change, current);
    if (!nodes_.coordinates()) return Forward(change);
  }
  const auto changes_rules = [](const SettingChange& other) {
    return other.kind != Kind::kTopic && !other.Is({State::kWaiting, State::kForwarded});
  };
  if (change->kind == Kind::kTopic) {
    if (ComesBeforeCopies(change->topic)) {
      return Wait(change, Unavailable("nothing was changed: " + file_.problem()));
    }
    *change->what.mutable_change() = WithCopies(change->topic, *node_.topics.rules());
    // Also nodes that are away: they take the setting over later.
    change->what.set_partial(std::ranges::all_of(nodes_.members(), [](const auto& node) {
      return node.second.service.version() == 0 || node.second.service.partial_settings();
    }));
  } else if (AnyOther(change, changes_rules)) {
    return Wait(change, Unavailable("another membership change is in progress; try again"));
  } else if (change->kind == Kind::kFile) {
    *change->what.mutable_rules() = SharedRulesOf(settings_.File());
  } else {
    auto next = RulesAfter(change->nodes, settings_, nodes_, file_, mesh_->membership());
    if (!next.ok()) return Wait(change, next.status());
    if (!*next) return Finish(change, SettingChange::Answer());
    *change->what.mutable_rules() = **std::move(next);
  }
  if (const Status may = MayAsk(*change); !may.ok()) return Wait(change, may);
  Ask(change, State::kAsking);
}

Status SettingsChanges::Found(const SettingChange& change) {
  const Status undecided = Unavailable("the cluster has not been bootstrapped yet");
  if (change.kind == Kind::kTopic) {
    // These may be the first settings of a cluster whose topics were all live.
    if (founding_.possible()) {
      founding_.Found();
      return undecided;
    }
    return FailedPrecondition(
        fmt::format("no node stores replay topics yet; missing: {}", founding_.founders().missing));
  }
  if (!change.nodes.has_add()) {
    return FailedPrecondition(
        "no node stores replay topics yet; choose the nodes first (belfry cluster add)");
  }
  const std::set<std::string> homes = AddedBy(change.nodes);
  for (const std::string& node_id : homes) {
    if (Status present = nodes_.MustBePresent(node_id); !present.ok()) return present;
  }
  Status founded = founding_.FoundWith(homes);
  return founded.ok() ? undecided : founded;
}

Status SettingsChanges::IsUpToDate() const {
  // Before it has joined, it would lose the change to the settings of the cluster.
  if (!mesh_->ready() || settings_.rules_version() == 0) {
    return Unavailable(
        "this node has not joined its cluster yet; belfry wait shows what it is waiting for");
  }
  if (settings_.Others(/*ahead=*/true).empty()) return {};
  return Unavailable(
      "this node has not received the cluster's settings yet; see its /readyz, or use another "
      "node");
}

void SettingsChanges::Forward(const Pointer& change) {
  Release(*change);
  change->state = State::kForwarded;
  const std::string coordinator = nodes_.coordinator();
  peer::v1::LookQuestion question;
  peer::v1::LookSettings& what = *question.mutable_settings();
  if (change->kind == Kind::kNodes) {
    *what.mutable_nodes() = change->nodes;
  } else {
    *what.mutable_change() = change->topic;
    what.set_make(true);
  }
  mesh_->Look(coordinator, std::move(question),
              [this, coordinator, change](const peer::v1::LookAnswer* answer) {
                if (answer == nullptr) {
                  return Finish(change,
                                FailedPrecondition(fmt::format(
                                    "node {}, which coordinates these changes, did not respond; "
                                    "check whether the change was made, and try again",
                                    coordinator)));
                }
                const Status made = cluster::StatusOf(*answer);
                if (!made.ok()) return Finish(change, made);
                Finish(change, ResultOf(*change));
              });
}

Status SettingsChanges::MayAsk(SettingChange& change) const {
  const auto rules = node_.topics.rules();
  const std::string old =
      nodes_.FirstWithout([](const auto& node) { return node.settings() != 0; });
  if (!old.empty()) {
    return FailedPrecondition(fmt::format(
        "node {} runs an older version, which does not share topic settings; upgrade it, then try "
        "again",
        old));
  }
  const auto next = Changed(*rules, change.what);
  if (next.ok() && next->Any([](const TopicSettings& settings) { return settings.keys != 0; })) {
    const std::string lacks = nodes_.FirstWithout([](const auto& node) { return node.values(); });
    if (!lacks.empty()) {
      return FailedPrecondition(fmt::format(
          "node {} runs an older version, which has no key-value store; upgrade it, then try again",
          lacks));
    }
  }
  const bool moves = MovesLogs(settings_, *rules, change.what);
  if (moves && !settings_.Wanted(*rules).replicas.empty()) {
    const std::string keeps =
        nodes_.FirstWithout([](const auto& node) { return node.arrivals() != 0; });
    if (!keeps.empty()) {
      return FailedPrecondition(
          fmt::format("node {} cannot hand over replicated topics: it runs an older version, or "
                      "has no replicas itself (see its /readyz)",
                      keeps));
    }
  }
  const std::vector<std::string> missing = nodes_.missing(moves);
  const bool needs_all = moves || ChangesReplay(*rules, change.what);
  if (!missing.empty() && change.kind == Kind::kTopic && needs_all) {
    return NotNow(
        change.topic,
        fmt::format("no link to {}: clients there would continue with the old setting, and "
                    "messages could be lost; bring the node back, or remove it if it is gone for "
                    "good (belfry cluster remove). Retention can still be changed",
                    fmt::join(missing, ", ")));
  }
  // It waits for logs that an earlier change moves.
  if (moves && !change.moves && change.kind != Kind::kFile) {
    change.patient_until = node_.clock.Now() + kMovingPatience;
  }
  change.moves = moves;
  change.awaits_moves = moves || change.what.change().settings().has_replicas();
  if (!change.awaits_moves || logs_.settled()) return {};
  if (!moves) return AwaitsNodes("nothing was changed");
  return Unavailable(
      "some shards have no leader, or are still receiving topics from an earlier change; see "
      "belfry cluster, and try again");
}

v1::SetTopicRequest SettingsChanges::WithCopies(v1::SetTopicRequest request,
                                                const store::TopicRules& rules) const {
  const auto with = [&request](uint64_t copies) {
    request.mutable_settings()->set_replicas(static_cast<uint32_t>(copies));
    return request;
  };
  const v1::TopicSettings& settings = request.settings();
  const auto kind = ReplayKindOf(settings.replay());
  const bool begins = kind.value_or(ReplayKind::kNone) != ReplayKind::kNone &&
                      settings.durability() != DurabilityName(Durability::kAsync);
  if (!begins || settings.has_replicas()) return request;
  if (kind == ReplayKind::kMemory && settings_.Wanted(rules).replicas.empty()) return request;
  if (request.wildcard()) {
    const FilterView filter{FilterKind::kWildcard, request.topic()};
    auto own = rules.OfFilter(request.topic());
    if (!own) own = rules.OfConfiguration(request.topic());
    if (own && own->replay == kind) return request;
    // Its topics may have some by another filter.
    const uint64_t copies = CopiesOf(rules, filter).value_or(0);
    if (kind == ReplayKind::kDisk && copies != 0) return with(copies);
  } else if (rules.ReplayOf(request.topic()) == kind) {
    return request;
  }
  return settings_.copies() > settings_.nodes().size() ? request : with(settings_.copies());
}

bool SettingsChanges::ComesBeforeCopies(const v1::SetTopicRequest& request) const {
  if (!settings_.forming() || request.reset()) return false;
  // 0: the change is not possible.
  const auto copies_under = [&](const store::TopicRules& rules) -> uint64_t {
    const auto change = api::ChangeOf(WithCopies(request, rules));
    if (!change.ok()) return 0;
    const auto next = store::Changed(rules, *change);
    return next.ok() ? store::AnswerOf(*next, *change).settings.replicas : 0;
  };
  return copies_under(*node_.topics.rules()) == 1 && copies_under(*settings_.RulesWhenFormed()) > 1;
}

Status SettingsChanges::AwaitsNodes(std::string_view so_far) const {
  const std::vector<std::string> missing = nodes_.missing(/*moves_logs=*/true);
  if (missing.empty()) return {};
  return FailedPrecondition(
      fmt::format("{}, and some topics have not moved yet: node {} is unavailable and may have the "
                  "only replica of their messages; bring it back with its disk",
                  so_far, fmt::join(missing, ", ")));
}

// ---- what all nodes say

void SettingsChanges::Ask(const Pointer& change, State state) {
  change->state = state;
  change->based_on = node_.topics.rules();
  const bool prepares = change->Is({State::kCopying, State::kHolding});
  peer::v1::LookQuestion question;
  peer::v1::LookSettings& what = *question.mutable_settings();
  what = change->what;
  what.set_prepare(prepares);
  what.set_hold(state == State::kHolding);
  const std::vector<std::string> present = nodes_.present();
  change->answers = {.missing = present.size() + 1};
  for (const std::string& node_id : present) {
    mesh_->Look(
        node_id, question, [this, change, node_id, prepares](const peer::v1::LookAnswer* answer) {
          if (answer == nullptr) {
            const std::string why = fmt::format("node {} did not respond; try again", node_id);
            return OnAnswer(change, prepares ? Unavailable(why) : FailedPrecondition(why));
          }
          const Status status = cluster::StatusOf(*answer);
          // It has not heard of a setting that is to be reset.
          const bool lacks_it = status.code() == StatusCode::kNotFound;
          OnAnswer(change, lacks_it ? Status() : status);
        });
  }
  if (prepares) return OnAnswer(change, Prepare(what));
  Check(change->what, [this, change](const Status& status) {
    node_.post([this, change, status] { OnAnswer(change, status); });
  });
}

Status SettingsChanges::Prepare(const peer::v1::LookSettings& what) {
  const auto next = Changed(*node_.topics.rules(), what);
  // An earlier change may still be on its way here.
  if (!next.ok()) return Unavailable(MessageOf(next.status()));
  return logs_.Prepare(*next, what.hold());
}

void SettingsChanges::Check(const peer::v1::LookSettings& what,
                            std::function<void(Status)> done) const {
  // None: they stay as they are.
  const std::vector<std::string> next_keepers(what.rules().nodes().begin(),
                                              what.rules().nodes().end());
  if (!next_keepers.empty() && next_keepers != settings_.nodes()) {
    if (Status may = logs_.MayMove(next_keepers); !may.ok()) return done(may);
  }
  const auto next = [what](const store::TopicRules& rules) { return Changed(rules, what); };
  const auto change = ChangeIn(what);
  // [[topics]] say all fields.
  const store::SettingFields may_shrink = change.ok() ? MayShrink(*change) : store::field::kAll;
  const bool delete_messages = what.change().delete_messages();
  const auto checked = [=, this, done = std::move(done)](const Status& status) {
    // The cluster may have been founded since this node was asked.
    const std::vector<std::string> keepers =
        next_keepers.empty() ? settings_.nodes() : next_keepers;
    // It keeps nothing before it knows who does.
    if (!status.ok() || keepers.empty()) return done(status);
    // The catalog's check has shown that there are such rules.
    const store::TopicRules rules = *next(*node_.topics.rules());
    const Status enough = settings_.CheckKeepers(rules, keepers);
    done(enough.ok() ? settings_.CheckCopies(rules, delete_messages, may_shrink) : enough);
  };
  node_.topics.Check(next, delete_messages, checked, may_shrink);
}

void SettingsChanges::OnAnswer(const Pointer& change, const Status& answer) {
  // A later change may have ended this one meanwhile.
  if (change->state == State::kDone) return;
  SettingChange::Answers& answers = change->answers;
  const bool prepares = change->Is({State::kCopying, State::kHolding});
  if (answer.code() == StatusCode::kAborted) {
    answers.losses.push_back(LossOf(answer));
  } else if (prepares && answer.code() == StatusCode::kUnavailable) {
    answers.unfinished = true;
  } else if (!answer.ok()) {
    answers.refusal = answer;
  }
  if (--answers.missing != 0) return;
  return prepares ? OnPrepared(change) : OnVerdict(change);
}

void SettingsChanges::OnPrepared(const Pointer& change) {
  if (!change->answers.refusal.ok()) return Finish(change, change->answers.refusal);
  // It is asked again with the next tick.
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
  if (stopped_) return Finish(change, Unavailable(kStopping));
  if (change->kind == Kind::kNodes && refusal.code() == StatusCode::kUnavailable) {
    Release(*change);
    change->state = State::kWaiting;
    // Others have their turn before this one asks again.
    std::erase(changes_, change);
    changes_.push_back(change);
    return Wait(change, refusal);
  }
  // There is nothing to reset yet: an earlier change was about to set it.
  const bool resets_nothing = refusal.code() == StatusCode::kNotFound && change->topic.reset();
  if (resets_nothing && Overtake(*change)) return Finish(change, ResultOf(*change));
  if (!refusal.ok()) return Finish(change, refusal);
  if (!answers.losses.empty()) {
    return Finish(change,
                  Aborted(fmt::format("{}{}; {}", kDeletes, fmt::join(answers.losses, ", and "),
                                      change->kind == Kind::kFile
                                          ? "delete these topics first, or restore their tables"
                                          : "set delete_messages to allow it")));
  }
  if (change->state == State::kConfirming) return Make(change);
  Overtake(*change);
  if (!change->moves) return Make(change);
  change->state = State::kReady;
  node_.post([this] { Run(); });
}

bool SettingsChanges::Overtake(const SettingChange& change) {
  if (!SaysCopies(change.topic)) return false;
  std::vector<Pointer> overtaken;
  for (const Pointer& earlier : changes_) {
    if (earlier.get() == &change) break;
    const v1::SetTopicRequest& then = earlier->topic;
    const bool is_open =
        earlier->Is({State::kWaiting, State::kReady, State::kCopying, State::kHolding});
    const bool same_topics =
        then.topic() == change.topic.topic() && then.wildcard() == change.topic.wildcard();
    if (earlier->kind != Kind::kTopic || !is_open || !same_topics) continue;
    // Retention can change beside it.
    if (change.topic.reset() || SaysCopies(then)) overtaken.push_back(earlier);
  }
  for (const Pointer& earlier : overtaken) {
    Finish(earlier, NotNow(earlier->topic,
                           "nothing was changed, because a later command changed the "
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
  const std::vector<std::string> missing = nodes_.missing(/*moves_logs=*/true);
  if (!stopped_ && missing.empty()) return true;
  Finish(change,
         FailedPrecondition(fmt::format("nothing was changed, because {} became unavailable while "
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
  for (const std::string& node_id : nodes_.present()) {
    mesh_->Look(node_id, question, [](const peer::v1::LookAnswer*) {});
  }
  // Whatever this node answers, it does not hold the logs any more.
  (void)Prepare(what);
}

// ---- it is made

void SettingsChanges::Make(const Pointer& change) {
  if (change->kind != Kind::kFile && !nodes_.coordinates()) return Forward(change);
  if (change->based_on != node_.topics.rules()) {
    // Settings of another node have come in between.
    change->state = change->holds() ? State::kHolding : State::kWaiting;
    return Step(change);
  }
  change->state = State::kMaking;
  if (change->kind == Kind::kTopic) {
    const auto what = ChangeIn(change->what);
    if (!what.ok()) return Finish(change, what.status());
    return node_.topics.Change(*what,
                               [this, change](const auto& result) { OnMade(change, result); });
  }
  node_.topics.Follow([rules = RulesOf(change->what.rules())](
                          store::TopicRules& all) { all.SetConfiguration(rules); },
                      /*delete_messages=*/false,
                      [this, change](const Status& status) {
                        if (!status.ok()) return OnMade(change, status);
                        OnMade(change, SettingChange::Answer());
                      });
}

void SettingsChanges::OnMade(const Pointer& change, const StatusOr<SettingChange::Answer>& result) {
  if (result.ok()) settings_.Keep(change->what);
  node_.post([this, change, result] {
    if (!result.ok()) return Finish(change, result);
    change->state = State::kSpreading;
    change->result = *result;
    change->spread_until =
        node_.clock.Now() + (change->awaits_moves ? kMovingPatience : kSpreadPatience);
    node_.announcer.AnnounceService();
    Run();
  });
}

void SettingsChanges::FinishSpread() {
  std::vector<Pointer> spreading;
  std::copy_if(changes_.begin(), changes_.end(), std::back_inserter(spreading),
               [](const Pointer& change) { return change->state == State::kSpreading; });
  if (spreading.empty()) return;
  const std::vector<std::string> others = settings_.Others(/*ahead=*/false);
  const bool settled = logs_.settled();
  const Status away = settled ? Status() : AwaitsNodes("the setting was changed");
  for (const Pointer& change : spreading) {
    if (others.empty() && (settled || !change->awaits_moves)) {
      Finish(change, change->result);
    } else if (change->awaits_moves && !away.ok()) {
      Finish(change, away);
    } else if (node_.clock.Now() < change->spread_until) {
      continue;
    } else if (others.empty()) {
      Finish(change, FailedPrecondition(
                         "the setting was changed, and topics are still moving; see belfry cluster "
                         "and /readyz, and repeat the command to wait for them"));
    } else {
      Finish(change,
             FailedPrecondition(fmt::format(
                 "the setting was changed, but these nodes have not applied it yet: {}; they "
                 "keep trying, and their /readyz gives the reason",
                 fmt::join(others, ", "))));
    }
  }
}

SettingChange::Answer SettingsChanges::ResultOf(const SettingChange& change) const {
  const auto what = api::ChangeOf(change.topic);
  if (change.kind != Kind::kTopic || !what.ok()) return {};
  return store::AnswerOf(*node_.topics.rules(), *what);
}

// ---- for people

std::string SettingsChanges::waiting_for() const {
  const std::vector<std::string> ahead = settings_.Others(/*ahead=*/true);
  if (!ahead.empty()) {
    const std::string why = settings_.problem();
    return !why.empty() ? why : fmt::format("the topic settings from node {}", ahead.front());
  }
  const Founders& founders = founding_.founders();
  if (!founding_.done() && founders.soon) {
    return founders.missing.empty() ? kFounding : founders.missing;
  }
  return file_.soon() ? "the [[topics]] in its file, which all nodes have, to take effect" : "";
}

std::string SettingsChanges::file_problem() const {
  if (founding_.done()) return file_.problem();
  if (!node_.topics.any_replay()) return "";
  return fmt::format(
      "replay topics reject publishes until all nodes in cluster.seeds have been up together once; "
      "missing: {}",
      founding_.founders().missing);
}

}  // namespace belfry::replicas
