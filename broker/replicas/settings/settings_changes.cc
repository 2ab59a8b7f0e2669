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
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/default_replicas.h"
#include "broker/replicas/settings/storage_node_rules.h"
#include "common/topic/group_topics.h"

namespace belfry::replicas {
namespace {

// How long a change waits for logs that an earlier change is moving.
constexpr Duration kMovingPatience = std::chrono::minutes(1);
// How long a topic change waits for other temporary obstacles.
constexpr Duration kTopicPatience = std::chrono::seconds(3);
// A membership change also waits until a newly added node has its shards on disk.
constexpr Duration kNodesPatience = std::chrono::seconds(20);

constexpr char kSeedsToBootstrap[] = "the seed nodes to bootstrap the cluster";
constexpr char kStopping[] = "this node is stopping";

}  // namespace

SettingsChanges::SettingsChanges(SettingsExchange& settings)
    : settings_(settings),
      node_(settings.options()),
      logs_(settings.logs()),
      nodes_(settings),
      bootstrap_(settings),
      file_(settings, nodes_),
      voter_(settings),
      leases_(settings, nodes_) {}

void SettingsChanges::Join(cluster::Mesh& mesh) {
  settings_.Join(mesh);
  nodes_.Join(mesh);
  bootstrap_.Join(mesh);
  leases_.Join(mesh);
  mesh_ = &mesh;
}

void SettingsChanges::FillService(peer::v1::Service& service) const {
  settings_.FillService(service);
  leases_.FillService(service);
  service.set_file_rejected(file_.rejected());
}

void SettingsChanges::OnReady() {
  settings_.OnReady();
  leases_.OnReady();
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
  commands_.Tick(node_.clock.SinceBoot(), settings_.digest());
  settings_.Tick();
  leases_.Tick();
  bootstrap_.Tick();
  file_.Tick();
  const bool changes_rules =
      AnyOther(nullptr, [](const SettingChange& change) { return change.kind != Kind::kTopic; });
  if (file_.due() && !changes_rules) {
    const auto done = [this, tried = settings_.file_digest()](const auto& result) {
      // The result says nothing about tables that were reloaded meanwhile and still wait.
      if (tried != settings_.file_digest() && !settings_.file_in_effect()) return;
      file_.OnMade(result.status());
    };
    Add({.kind = Kind::kFile, .done = done});
  }
  AdoptZones();
  Run();
}

void SettingsChanges::AdoptZones() {
  const Instant now = node_.clock.Now();
  if (now < zones_due_ || !changes_.empty()) return;
  zones_due_ = now + std::chrono::seconds(1);
  if (!bootstrap_.done() || settings_.forming() || !IsUpToDate().ok() || !nodes_.coordinates() ||
      ZonesOf(settings_.nodes(), settings_, mesh_->membership()) == settings_.zones()) {
    return;
  }
  v1::ChangeNodesRequest request;
  request.set_adopt_zones(true);
  // If it fails, the zones still differ, and it is tried again.
  Add({.kind = Kind::kNodes, .nodes = request, .done = [](const auto&) {}});
}

void SettingsChanges::Change(v1::SetTopicRequest request, Done done) {
  request.set_declaration(true);
  node_.post([this, request = std::move(request), done = std::move(done)] {
    AddTopicChange(request, done, std::nullopt);
  });
}

void SettingsChanges::ChangeNodes(const v1::ChangeNodesRequest& request, const NodesDone& done) {
  node_.post([this, request, done] { AddNodesChange(request, done, std::nullopt); });
}

void SettingsChanges::AddTopicChange(const v1::SetTopicRequest& request, Done done,
                                     const std::optional<OpenCommands::Id>& command) {
  AddCommand({.kind = Kind::kTopic,
              .topic = request,
              .done = std::move(done),
              .wait_deadline = node_.clock.Now() + kTopicPatience},
             command);
}

void SettingsChanges::AddNodesChange(const v1::ChangeNodesRequest& request, const NodesDone& done,
                                     const std::optional<OpenCommands::Id>& command) {
  const auto then = [this, request, done](const auto& result) {
    if (!result.ok()) return done(result.status());
    if (!request.has_copies() && !request.confirm_format()) return done(settings_.nodes());
    ReplicateOwnTopics(request.has_copies() ? request.copies() : 3, 0, done);
  };
  AddCommand({.kind = Kind::kNodes,
              .nodes = request,
              .done = then,
              .wait_deadline = node_.clock.Now() + kNodesPatience},
             command);
}

void SettingsChanges::AddCommand(SettingChange change,
                                 const std::optional<OpenCommands::Id>& command) {
  if (command) {
    change.command = *command;
    return Add(std::move(change));
  }
  commands_.Tick(node_.clock.SinceBoot(), settings_.digest());
  const uint64_t number = commands_.Open(mesh_->membership().options().incarnation);
  change.command = {node_.node_id, number};
  change.done = [this, number, done = std::move(change.done)](auto result) {
    commands_.Close(number);
    done(std::move(result));
  };
  Add(std::move(change));
}

void SettingsChanges::Check(const peer::v1::LookSettings& what, const Voter::Reply& reply) {
  commands_.Tick(node_.clock.SinceBoot(), settings_.digest());
  const bool withdrawn =
      what.origin() == node_.node_id && !commands_.IsWanted(what.command(), what.digest());
  voter_.Check(what, [reply, withdrawn](peer::v1::LookAnswer answer) {
    answer.mutable_vote()->set_withdrawn(withdrawn);
    reply(std::move(answer));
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
  const auto answer_status = [this, reply](const Status& status, bool unconfirmed = false) {
    node_.post([reply, status, unconfirmed, version = settings_.versions().highest] {
      peer::v1::LookAnswer answer;
      cluster::SetStatus(status, answer);
      answer.set_settings_version(version);
      answer.set_unconfirmed(unconfirmed);
      reply(std::move(answer));
    });
  };
  if (question.has_nodes() || question.make()) {
    return node_.post([this, question, answer_status] {
      const OpenCommands::Id command = {question.origin(), question.command()};
      const auto on_nodes = [answer_status](const auto& nodes) { answer_status(nodes.status()); };
      if (question.has_nodes()) return AddNodesChange(question.nodes(), on_nodes, command);
      const auto on_topic = [answer_status](const auto& answer) {
        answer_status(answer.status(), answer.ok() && answer->unconfirmed);
      };
      AddTopicChange(question.change(), on_topic, command);
    });
  }
  if (question.has_lease()) return leases_.Answer(question, reply);
  if (question.has_record()) return voter_.Confirm(question, reply);
  if (!question.removed().empty()) {
    leases_.Remove(question.removed());
    return answer_status({});
  }
  if (!question.has_change() && !question.has_rules()) {
    peer::v1::LookAnswer answer;
    *answer.mutable_settings() = settings_.all(question.known());
    return reply(std::move(answer));
  }
  if (question.prepare()) return answer_status(voter_.Prepare(question));
  Check(question, reply);
}

// ---- the changes that are under way

void SettingsChanges::Add(SettingChange change) {
  changes_.push_back(std::make_shared<SettingChange>(std::move(change)));
  // Step gets its own pointer, because the change may finish and leave changes_ at once.
  Step(Pointer(changes_.back()));
}

void SettingsChanges::Run() {
  for (const Pointer& change : std::vector<Pointer>(changes_)) Step(change);
}

void SettingsChanges::Step(const Pointer& change) {
  if (change->answers.missing != 0 || node_.clock.Now() < change->not_before) return;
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
    case State::kReplicating:
      return Replicate(change);
    case State::kSpreading:
      return FinishSpread(change);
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
  if (may_come && node_.clock.Now() < change->wait_deadline) return;
  Finish(change, may_come ? change->NotNow(MessageOf(why)) : why);
}

bool SettingsChanges::AnyOther(const Pointer& change,
                               const std::function<bool(const SettingChange&)>& is) const {
  return std::any_of(changes_.begin(), changes_.end(),
                     [&](const Pointer& other) { return other != change && is(*other); });
}

// ---- before the nodes are asked

void SettingsChanges::Begin(const Pointer& change) {
  if (stopped_) return Finish(change, Unavailable(kStopping));
  if (AnyOther(change, [](const auto& other) { return other.is_deciding(); })) {
    const Instant until = node_.clock.Now() + kTopicPatience;
    if (change->kind != Kind::kFile) change->wait_deadline = std::max(change->wait_deadline, until);
    return;
  }
  // The files have changed meanwhile, or another node coordinates.
  if (change->kind == Kind::kFile && !file_.due()) return Finish(change, Unavailable(""));
  if (change->kind != Kind::kFile) {
    if (mesh_->ready() && !bootstrap_.done()) {
      const bool may_found = change->kind == Kind::kNodes || bootstrap_.possible();
      return may_found && !nodes_.coordinates() ? Forward(change) : Wait(change, Found(*change));
    }
    if (const Status current = IsUpToDate(); !current.ok()) return Wait(change, current);
    if (!nodes_.coordinates()) return Forward(change);
  }
  const auto changes_rules = [](const SettingChange& other) {
    return other.kind != Kind::kTopic && !other.Is({State::kWaiting, State::kForwarded});
  };
  if (change->kind != Kind::kTopic && AnyOther(change, changes_rules)) {
    return Wait(change, Unavailable("another membership change is in progress; try again"));
  }
  const StatusOr<bool> is_new = Plan(*change);
  if (!is_new.ok()) return Wait(change, is_new.status());
  if (!*is_new && change->changes_replay) return BeginSpread(change);
  if (!*is_new) {
    // A minority knows neither whether the node is a storage node now, nor which nodes wait for it.
    const Status found = change->nodes.has_remove() ? FindMajority(*change) : Status();
    return found.ok() ? Succeed(change) : Wait(change, found);
  }
  if (const Status may = MayAsk(*change); !may.ok()) return Wait(change, may);
  Ask(change, State::kAsking);
}

StatusOr<bool> SettingsChanges::Plan(SettingChange& change) const {
  change.rules_version = settings_.rules_version();
  if (change.kind == Kind::kFile) {
    *change.what.mutable_rules() = SharedRulesOf(settings_.File());
    return true;
  }
  if (change.kind == Kind::kNodes) {
    auto next = RulesAfter(change.nodes, settings_, nodes_, file_, mesh_->membership());
    if (!next.ok()) return next.status();
    if (!*next) return false;
    *change.what.mutable_rules() = **next;
    if ((*next)->copies() == 0) return true;
    change.what.set_default_replicas(true);
    const auto now = node_.topics.rules();
    return (*next)->copies() != settings_.copies() || settings_.has_one_copy_by_default() ||
           !Changed(*now, change.what)->SameAtRunTime(*now);
  }
  if (WouldPinSingleReplica(change.topic)) {
    return Unavailable("nothing was changed: " + file_.problem());
  }
  const auto rules = node_.topics.rules();
  *change.what.mutable_change() = WithCopies(change.topic, *rules);
  change.what.set_default_replicas(!change.topic.settings().has_replicas());
  change.what.set_partial(true);
  change.is_of_groups = IsGroupTopic(change.topic.topic());
  // An earlier command may have made the same change, and then failed to reach some node.
  change.changes_replay = (change.topic.settings().has_replay() || change.topic.reset()) &&
                          settings_.ReplayIsSpreading(TopicsOf(change.topic));
  // The servers of an application often declare the same topics at the same time.
  const StatusOr<store::TopicChange> declared = api::ChangeOf(change.topic);
  if (!change.topic.protect_messages() || change.topic.delete_messages() || !declared.ok() ||
      !store::AlreadySet(*rules, *declared)) {
    return true;
  }
  change.result = ResultOf(change);
  return false;
}

Status SettingsChanges::Found(const SettingChange& change) {
  const Status undecided = Unavailable("the cluster has not been bootstrapped yet");
  if (change.kind == Kind::kTopic) {
    // These may be the first settings of a cluster whose topics were all live.
    if (bootstrap_.possible()) {
      bootstrap_.Found();
      return undecided;
    }
    return change.NotNow(fmt::format("no node stores replay topics yet; missing: {}",
                                     bootstrap_.founders().missing));
  }
  if (!change.nodes.has_add()) {
    return FailedPrecondition(
        "no node stores replay topics yet; choose the nodes first (belfry cluster add)");
  }
  const std::set<std::string> homes = AddedBy(change.nodes);
  for (const std::string& node_id : homes) {
    if (Status present = nodes_.MustBePresent(node_id); !present.ok()) return present;
  }
  Status founded = bootstrap_.BootstrapWith(homes);
  return founded.ok() ? undecided : founded;
}

Status SettingsChanges::IsUpToDate() const {
  // A change made before the node has joined would be overwritten by the cluster's settings.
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
  what.set_origin(change->command.origin);
  what.set_command(change->command.number);
  mesh_->Look(coordinator, std::move(question),
              [this, coordinator, change](const peer::v1::LookAnswer* answer) {
                if (answer == nullptr) {
                  return Finish(change,
                                change->NotNow(fmt::format(
                                    "node {}, which coordinates these changes, did not respond; "
                                    "check whether the change was made, and try again",
                                    coordinator)));
                }
                const Status made = cluster::StatusOf(*answer);
                if (!made.ok()) return Finish(change, made);
                change->was_forwarded = true;
                change->result.unconfirmed = answer->unconfirmed();
                BeginSpread(change);
                change->version = answer->settings_version();
                Step(change);
              });
}

Status SettingsChanges::CheckNodes(bool moves) const {
  const std::string apart =
      nodes_.FirstWithout([](const auto& node) { return node.settings() != 0; });
  if (!apart.empty()) {
    return FailedPrecondition(fmt::format(
        "node {} does not share the cluster's topic settings; see its /readyz, then try again",
        apart));
  }
  if (!moves || settings_.Wanted(*node_.topics.rules()).replicas.empty()) return {};
  const std::string keeps =
      nodes_.FirstWithout([](const auto& node) { return node.arrivals() != 0; });
  if (keeps.empty()) return {};
  return FailedPrecondition(fmt::format(
      "node {} cannot hand over replicated topics: it has no replicas itself (see its /readyz)",
      keeps));
}

Status SettingsChanges::MayAsk(SettingChange& change) const {
  const auto rules = node_.topics.rules();
  const bool moves = MovesLogs(settings_, *rules, change.what);
  if (Status able = CheckNodes(moves); !able.ok()) return able;
  const bool begins_or_ends = change.changes_replay || ChangesReplay(*rules, change.what);
  change.changes_replay = begins_or_ends && !change.is_of_groups;
  const std::vector<std::string> missing =
      nodes_.missing({.stopped_storage = moves || change.changes_replay,
                      .members = !change.is_of_groups,
                      .lease_holders = change.changes_replay});
  if (!missing.empty() && change.kind == Kind::kTopic && (moves || begins_or_ends)) {
    const bool stores = std::ranges::count(settings_.nodes(), missing.front()) != 0;
    return change.NotNow(fmt::format(
        "no link to {}: clients there would continue with the old setting, and messages could be "
        "lost; bring the node back, {}belfry cluster remove {}). Retention can still be changed",
        fmt::join(missing, ", "),
        stores ? "with an empty node.data_dir if its disk is lost, or replace it (belfry cluster "
                 "add, then "
               : "or remove it if it is gone for good (",
        missing.front()));
  }
  if (Status found = FindMajority(change); !found.ok()) return found;
  // The change may have to wait for logs that an earlier change is moving.
  if (moves && !change.moves && change.kind != Kind::kFile) {
    change.wait_deadline = node_.clock.Now() + kMovingPatience;
  }
  change.moves = moves;
  change.awaits_moves = moves || change.what.change().settings().has_replicas();
  if (!change.awaits_moves || logs_.settled()) return {};
  if (!moves) {
    const Status awaits = AwaitsNodes("nothing was changed");
    return awaits.ok() ? awaits : change.NotNow(MessageOf(awaits));
  }
  return Unavailable(
      "some shards have no leader, or are still receiving topics from an earlier change; see "
      "belfry cluster, and try again");
}

std::vector<std::string> SettingsChanges::NodesAfter(const SettingChange& change) const {
  const auto& next = change.what.rules().nodes();
  return next.empty() ? settings_.nodes() : std::vector<std::string>(next.begin(), next.end());
}

Status SettingsChanges::FindMajority(SettingChange& change) const {
  using Way = SettingChange::Way;
  change.way = Way::kBallot;
  const std::vector<std::string> storage = settings_.nodes();
  const bool has_majority = nodes_.HasMajority(storage, /*counting=*/true);
  if (has_majority && nodes_.HasMajority(NodesAfter(change), false)) return {};
  // Nodes that have just started will count towards the majority shortly.
  const bool may_come = change.kind != Kind::kTopic || nodes_.HasMajority(storage, false);
  const bool waits = may_come && node_.clock.Now() < change.wait_deadline;
  if (!waits && IsOnlyRetention(change.topic)) {
    change.way = Way::kUnconfirmed;
    return {};
  }
  const std::vector<std::string> missing =
      nodes_.missing({.stopped_storage = true, .members = false});
  const std::string why = fmt::format(
      "nothing was changed, because {}; {}. Only belfry topic set can change retention meanwhile",
      has_majority ? "no majority of the remaining storage nodes could be reached"
                   : fmt::format("no majority of the storage nodes ({}) can confirm the change",
                                 fmt::join(storage, ", ")),
      missing.empty() ? "see /readyz of each"
                      : fmt::format("start {}, with an empty node.data_dir if the disk is lost",
                                    fmt::join(missing, " or ")));
  return waits ? Unavailable(why) : change.NotNow(why);
}

v1::SetTopicRequest SettingsChanges::WithCopies(v1::SetTopicRequest request,
                                                const store::TopicRules& rules) const {
  const auto with = [&request](uint64_t copies) {
    request.mutable_settings()->set_replicas(static_cast<uint32_t>(copies));
    return request;
  };
  const bool has_nodes = settings_.copies() <= settings_.nodes().size();
  const StatusOr<store::TopicChange> change = api::ChangeOf(request);
  if (has_nodes && change.ok() && EndsAsync(rules, *change)) return with(settings_.copies());
  const v1::TopicSettings& settings = request.settings();
  const auto kind = ReplayKindOf(settings.replay());
  const bool begins = kind.value_or(ReplayKind::kNone) != ReplayKind::kNone &&
                      settings.durability() != DurabilityName(Durability::kAsync);
  if (!begins || settings.has_replicas()) return request;
  if (kind == ReplayKind::kMemory && settings_.Wanted(rules).replicas.empty()) return request;
  if (request.wildcard()) {
    const RuleFilter filter = RuleFilter::Of(request.topic());
    auto own = rules.OfFilter(request.topic());
    if (!own) own = rules.OfConfiguration(request.topic());
    if (own && own->replay == kind) return request;
    // The filter's topics may already have a replication factor from another filter.
    const uint64_t copies = ReplicationFactorOf(rules, filter).value_or(0);
    if (kind == ReplayKind::kDisk && copies != 0) return with(copies);
  } else if (rules.ReplayOf(request.topic()) == kind) {
    return request;
  }
  return has_nodes ? with(settings_.copies()) : request;
}

bool SettingsChanges::WouldPinSingleReplica(const v1::SetTopicRequest& request) const {
  if (!settings_.forming() || request.reset()) return false;
  // Returns 0 if the change is invalid.
  const auto copies_under = [&](const store::TopicRules& rules) -> uint64_t {
    const auto change = api::ChangeOf(WithCopies(request, rules));
    if (!change.ok()) return 0;
    const auto next = store::Changed(rules, *change);
    return next.ok() ? store::AnswerOf(*next, *change).settings.replicas : 0;
  };
  return copies_under(*node_.topics.rules()) == 1 && copies_under(*settings_.RulesWhenFormed()) > 1;
}

Status SettingsChanges::AwaitsNodes(std::string_view so_far) const {
  const std::vector<std::string> missing =
      nodes_.missing({.stopped_storage = true, .members = false});
  if (missing.empty()) return {};
  return FailedPrecondition(
      fmt::format("{}, and some topics have not moved yet: node {} is unavailable and may have the "
                  "only replica of their messages; bring it back with its disk",
                  so_far, fmt::join(missing, ", ")));
}

SettingChange::Answer SettingsChanges::ResultOf(const SettingChange& change) const {
  const auto what = api::ChangeOf(change.topic);
  if (change.kind != Kind::kTopic || !what.ok()) return {};
  SettingChange::Answer answer = store::AnswerOf(*node_.topics.rules(), *what);
  answer.unconfirmed = change.result.unconfirmed;
  return answer;
}

// ---- status for operators

std::string SettingsChanges::waiting_for() const {
  const std::vector<std::string> ahead = settings_.Others(/*ahead=*/true);
  if (!ahead.empty()) {
    const std::string why = settings_.problem();
    return !why.empty() ? why : fmt::format("the topic settings from node {}", ahead.front());
  }
  const BootstrapNodes& founders = bootstrap_.founders();
  if (!bootstrap_.done() && founders.soon) {
    return founders.missing.empty() ? kSeedsToBootstrap : founders.missing;
  }
  if (leases_.soon()) return "a lease from the storage nodes";
  return file_.soon() ? "the [[topics]] in its file, which all nodes have, to take effect" : "";
}

std::string SettingsChanges::file_problem() const {
  if (bootstrap_.done()) return file_.problem();
  if (!node_.topics.any_replay()) {
    if (settings_.file_in_effect()) return "";
    const std::string& missing = bootstrap_.founders().missing;
    return fmt::format("{}: they wait for {}", ConfigFileTopics::kNotInEffect,
                       missing.empty() ? "the other nodes to have them too" : missing);
  }
  return fmt::format(
      "replay topics reject publishes until all nodes in cluster.seeds have been up together once; "
      "missing: {}",
      bootstrap_.founders().missing);
}

}  // namespace belfry::replicas
