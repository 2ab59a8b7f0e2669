// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/sim/folder.h"
#include "tests/sim/settings/settings_node.h"
#include "tests/sim/settings/settings_truth.h"

namespace belfry::sim {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using test::HandDrivenCluster;
using Command = SettingsTruth::Command;

// Operators change the replicas of these, which have no messages.
constexpr std::array kFilters = {"a.>", "b.>", "file.>"};
// Its replay begins and ends.
constexpr const char* kToggled = "late.>";
// The manual asks for that before a node is removed or replaced.
constexpr Duration kStoppedLongEnough = seconds(10);

// What outlives a node's process.
struct Machine {
  explicit Machine(const Clock& clock) : disk(std::make_unique<SimLogs>(clock)) {}

  std::unique_ptr<SimLogs> disk;
  FailingFiles files{};
  Duration wall_ahead{};
  // What its file says for retain_bytes.
  uint64_t file = 0;
  // Null: no process runs.
  SettingsNode* node = nullptr;
  std::shared_ptr<const store::TopicRules> rules{};
  // The cases in which the manual does not promise invariant 4: the node is being removed, or was
  // while it ran; it has ever been, and may have missed that; it has just learned of its cluster.
  int removals = 0;
  bool ran_while_removed = false;
  bool was_removed = false;
  Instant knew_no_storage{};
};

class SettingsCluster {
 public:
  SettingsCluster(uint64_t seed, SettingsFlaw flaw) : flaw_(flaw), random_(seed) {
    const size_t nodes = random_.OneIn(2) ? 5 : random_.Between(3, 4);
    const bool has_regions = random_.OneIn(2);
    const bool clocks_differ = random_.OneIn(2);
    cluster_.seeds.clear();
    for (const std::string& id : seeds_) cluster_.seeds.push_back(HandDrivenCluster::AddressOf(id));
    if (!random_.OneIn(3)) logged_.emplace("one", 1);
    if (!random_.OneIn(3)) logged_.emplace("three", 3);
    Watch(shards_.logs);
    while (ids_.size() < nodes) {
      const std::string& id = ids_.emplace_back(1, static_cast<char>('a' + ids_.size()));
      Machine& machine = machines_.try_emplace(id, cluster_.clock).first->second;
      Watch(*machine.disk);
      if (clocks_differ) machine.wall_ahead = minutes(random_.Below(360));
      if (has_regions && id > seeds_.back()) cluster_.regions[id] = "far";
    }
    cluster_.extend = [this](HandDrivenCluster::Node& node, const std::string& id) {
      return MakeNode(node, id);
    };
    for (const std::string& id : ids_) Start(id);
  }

  // The nodes use the machines.
  ~SettingsCluster() { cluster_.nodes.clear(); }
  SettingsCluster(const SettingsCluster&) = delete;
  SettingsCluster& operator=(const SettingsCluster&) = delete;

  SettingsResult Run() {
    for (int step = 0; step < kSteps && result_.problem.empty(); ++step) {
      if (random_.OneIn(steps_per_fault_)) Disturb(AnyId());
      if (random_.OneIn(steps_per_repair_)) Repair();
      if (random_.OneIn(shards_.leader.empty() ? 10 : 100)) Elect(AnyId());
      if (random_.OneIn(8)) Operate(AnyId());
      if (random_.OneIn(8)) Append();
      Publish(AnyId(), random_.OneIn(2) ? kToggled : kFilters.at(random_.Below(2)));
      Tick();
      DisturbChanges();
    }
    Heal();
    if (result_.problem.empty()) Fail(truth_.CheckFields(*NodeOf("a").rules()));
    if (result_.problem.empty() && random_.OneIn(8)) CheckStalledEdge();
    if (result_.problem.empty() && random_.OneIn(8)) CheckCutOffEdge();
    if (result_.problem.empty()) CheckNextChanges();
    return result_;
  }

 private:
  // Of 50 ms each.
  static constexpr int kSteps = 600;
  // Longer than a command waits.
  static constexpr int kHealingSteps = 4000;

  const std::string& AnyId() { return ids_[random_.Below(ids_.size())]; }
  bool Runs(const std::string& id) const { return machines_.at(id).node != nullptr; }
  SettingsNode& NodeOf(const std::string& id) const { return *machines_.at(id).node; }
  std::string FolderOf(const std::string& id) const { return folder_.path() + "/" + id; }
  Instant Now() const { return cluster_.clock.Now(); }
  void Fail(const std::string& problem) {
    if (result_.problem.empty()) result_.problem = problem;
  }

  void Tick() {
    cluster_.RunUntil([] { return true; });
    for (auto& [id, machine] : machines_) {
      if (machine.node != nullptr && machine.node->is_dead()) Kill(id);
      if (machine.node == nullptr) continue;
      const std::vector<std::string> homes = machine.node->exchange().homes();
      if (homes.empty() && machine.node->serves()) machine.knew_no_storage = Now();
      if (homes_.empty()) homes_ = homes;
      if (!homes.empty() && id <= seeds_.back()) founded_at_.try_emplace(id, Now());
      if (!homes.empty() && homes != homes_) {
        Fail(fmt::format("node {} has the homes {}, and another one {}", id, fmt::join(homes, ","),
                         fmt::join(homes_, ",")));
      }
      if (std::exchange(machine.rules, machine.node->rules()) == machine.rules) continue;
      changed_.push_back(id);
      truth_.OnRules(*machine.rules);
      if (!homes.empty()) CheckStorageNodes(id, *machine.node);
    }
  }
  // An interrupted change of replicas may take effect after a node was removed.
  void CheckStorageNodes(const std::string& id, const SettingsNode& node) {
    const std::vector<std::string> keepers = node.exchange().nodes();
    const bool has_homes = std::ranges::all_of(
        homes_, [&](const std::string& home) { return std::ranges::count(keepers, home) != 0; });
    for (const char* filter : kFilters) {
      auto settings = node.rules()->OfFilter(filter);
      // The single copy of a cluster that still forms is a placeholder.
      if (!settings && !node.exchange().forming()) settings = node.rules()->OfConfiguration(filter);
      if (!settings || settings->replay == ReplayKind::kNone) continue;
      if (settings->replicas == 1 ? has_homes : settings->replicas <= keepers.size()) continue;
      if (result_.faults != 0 && !node.exchange().storage_node_shortage().empty()) continue;
      Fail(fmt::format("at node {}, {} has {} copies on the nodes {}", id, filter,
                       settings->replicas, fmt::join(keepers, ",")));
    }
  }
  // `lacks` says what it waits for; empty: nothing.
  void TickUntil(const std::function<std::string()>& lacks, int steps_max = kHealingSteps) {
    for (int step = 0; result_.problem.empty() && !lacks().empty(); ++step) {
      if (step == steps_max) return Fail(lacks());
      Tick();
    }
  }

  // ---- nodes

  std::vector<store::FilterSettings> FileOf(const std::string& id) const {
    std::vector<store::FilterSettings> file = {
        {"file.>",
         {.replay = ReplayKind::kDisk, .retain_bytes = machines_.at(id).file, .replicas = 0}}};
    for (const auto& [name, replicas] : logged_) {
      file.push_back({name + ".>", {.replay = ReplayKind::kDisk, .replicas = replicas}});
    }
    return file;
  }
  std::unique_ptr<SettingsNode> MakeNode(HandDrivenCluster::Node& node, const std::string& id) {
    Machine& machine = machines_.at(id);
    node.core.clock.SetWall(Now() - node.core.clock.Now() + machine.wall_ahead);
    SettingsNode::Options options = {.id = id,
                                     .folder = FolderOf(id),
                                     .seeds = seeds_,
                                     .nodes = names_nodes_ ? seeds_ : std::vector<std::string>(),
                                     .file = FileOf(id),
                                     .announces_clients = !hides_clients_,
                                     .disk = machine.disk.get(),
                                     .shards = &shards_,
                                     .files = &machine.files};
    if (flaw_ == SettingsFlaw::kOtherFounders) options.seeds = {id, id == "a" ? "b" : "c"};
    auto made = std::make_unique<SettingsNode>(node, options, random_);
    machine.node = made.get();
    machine.ran_while_removed = machine.removals != 0;
    return made;
  }
  // Invariant 1.
  void Start(const std::string& id) {
    if (Runs(id)) return;
    using File = replicas::SharedSettingsFile;
    const auto record = File::Read(File::PathIn(FolderOf(id)));
    cluster_.Start(id);
    if (record->rules_version() == 0) return;
    store::TopicRules recorded;
    record->PutInto(recorded);
    if (NodeOf(id).exchange().digest() != record->digest() || *NodeOf(id).rules() != recorded) {
      Fail(fmt::format("node {} starts with other settings than it has recorded", id));
    }
  }
  void Kill(const std::string& id) {
    Machine& machine = machines_.at(id);
    if (machine.node == nullptr) return;
    if (machine.node->is_dead()) machine.files.Repair();
    machine.node = nullptr;
    cluster_.Kill(id);
    if (shards_.leader == id) shards_.leader.clear();
    for (Command& command : truth_.commands()) {
      if (command.node != id || command.answer) continue;
      command.answer = Status(StatusCode::kUnknown, "");
      command.ended = Now();
    }
    if (flaw_ == SettingsFlaw::kForgetsVersions) {
      std::filesystem::remove(replicas::SharedSettingsFile::PathIn(FolderOf(id)));
    }
  }
  // As planned.
  void Stop(const std::string& id) {
    if (!Runs(id)) return;
    NodeOf(id).changes().Leave();
    NodeOf(id).node().mesh->Stop();
    Tick();
    Kill(id);
  }
  // A cluster survives the loss of one disk at a time.
  void Wipe(const std::string& id) {
    const auto is_whole = [&](const auto& other) {
      const SettingsNode* const node = other.second.node;
      return other.first == id ||
             (node != nullptr && node->exchange().nodes().size() >= 3 &&
              node->exchange().local().is_saved() &&
              (node->exchange().local().vote().promise != 0 || !node->exchange().stores()));
    };
    if (homes_.empty() || !std::ranges::all_of(machines_, is_whole)) return;
    Kill(id);
    Pass(kStoppedLongEnough);
    std::filesystem::remove_all(FolderOf(id));
    Machine& machine = machines_.at(id);
    machine.disk->ForEach([this](const auto& log, const auto&) { truth_.OnLost(log->name()); });
    machine.disk = std::make_unique<SimLogs>(cluster_.clock);
    Watch(*machine.disk);
    Start(id);
  }

  // ---- faults

  void Isolate(const std::string& one) {
    for (const std::string& id : ids_) {
      if (id == one) continue;
      cluster_.Cut(one, id);
      cluster_.Cut(id, one);
    }
  }
  // At once. The machine `suspended` does not notice.
  void Pass(Duration time, const std::string& suspended = "") {
    cluster_.clock.Advance(time);
    for (const auto& [id, node] : cluster_.nodes) {
      id == suspended ? node->core.clock.Suspend(time) : node->core.clock.Advance(time);
    }
  }
  // Often a node that has just changed its settings, before the others hear of that.
  void DisturbChanges() {
    for (const std::string& id : std::exchange(changed_, {})) {
      if (random_.OneIn(20)) Disturb(id);
    }
  }
  void Disturb(const std::string& one) {
    ++result_.faults;
    const std::string& other = AnyId();
    const size_t dice = random_.Below(24);
    if (dice < 3) {
      Kill(one);
    } else if (dice < 4) {
      Stop(one);
    } else if (dice < 7 && Runs(one)) {
      machines_.at(one).files.Repair();
      machines_.at(one).files.FailAfter(random_.Below(8));
      if (dice != 4) NodeOf(one).DieAtFailure();
    } else if (dice == 7 && Runs(one)) {
      NodeOf(one).Pause(milliseconds(random_.Below(10'000)));
    } else if (dice < 9 && Runs(one)) {
      NodeOf(one).StallDisk(milliseconds(random_.Below(4000)));
    } else if (dice < 11 && one != other) {
      cluster_.Break(one, other);
    } else if (dice < 14 && one != other) {
      cluster_.Cut(one, other);
    } else if (dice == 14) {
      Wipe(one);
    } else {
      Isolate(one);
      const std::array<Duration, 3> times = {minutes(2), minutes(45), hours(2)};
      if (dice > 20) Pass(times.at(dice - 21), random_.OneIn(2) ? one : "");
    }
  }
  void Repair() {
    // Now and then an edge node stays away, for which changes must neither wait nor forget it.
    const std::string left_out = random_.OneIn(3) && !heals_ ? ids_.back() : "";
    for (const std::string& one : ids_) {
      if (one == left_out) continue;
      machines_.at(one).files.Repair();
      Start(one);
      for (const std::string& other : ids_) {
        if (other != left_out) cluster_.Mend(one, other);
      }
    }
  }

  // ---- messages

  void Watch(SimLogs& logs) {
    logs.on_configure = [this](const auto& log, const auto& before, const auto& next) {
      Fail(truth_.CheckLog(log, before, next));
    };
  }
  void Elect(const std::string& id) {
    const bool may_lead =
        Runs(id) && NodeOf(id).exchange().stores() && NodeOf(id).exchange().decided();
    shards_.leader = may_lead ? id : "";
    if (may_lead) NodeOf(id).OnLeading();
  }
  void Append() {
    const std::string topic =
        fmt::format("{}.{}", random_.OneIn(2) ? "one" : "three", random_.Below(3));
    if (homes_.empty()) return;
    const bool is_replicated = topic.starts_with("three");
    const std::string id =
        is_replicated ? shards_.leader : replicas::ShardMap(homes_).OwnerOf(topic);
    if (id.empty() || !Runs(id) || !NodeOf(id).exchange().decided()) return;
    const TopicSettings settings = NodeOf(id).rules()->For(topic).settings;
    if (settings.replay == ReplayKind::kNone) return;
    SimLogs& logs = is_replicated ? shards_.logs : *machines_.at(id).disk;
    logs.Add(logs.Create(topic, replicas::SettingsOfReplica(settings)), 15);
  }
  bool IsExcused(const Machine& machine) const {
    return machine.ran_while_removed ||
           (machine.was_removed && machine.node->exchange().stores()) ||
           machine.node->exchange().homes().empty() ||
           Now() - machine.knew_no_storage <= kStoppedLongEnough + seconds(1);
  }
  // Invariant 4, by the product's Ingress.
  void Publish(const std::string& id, const std::string& filter) {
    const Machine& machine = machines_.at(id);
    const std::string topic = filter.substr(0, filter.size() - 1) + "1";
    if (machine.node == nullptr || !machine.node->serves()) return;
    if (machine.node->rules()->ReplayOf(topic) != ReplayKind::kNone) return;
    if (!machine.node->node().Publish(topic, "").ok()) {
      ++result_.doubts;
      return;
    }
    if (!IsExcused(machine) && truth_.MustBeStored(filter)) {
      Fail(fmt::format("node {} acknowledges a message of {} without storing it", id, topic));
    }
  }

  // ---- operators and applications

  void Operate(const std::string& id) {
    if (!Runs(id)) return;
    const size_t dice = random_.Below(24);
    v1::SetTopicRequest request;
    v1::TopicSettings& settings = *request.mutable_settings();
    if (dice < 5) {
      settings.set_replay("disk");
      settings.set_replicas(static_cast<uint32_t>(1 + 2 * random_.Below(3)));
      if (random_.OneIn(2)) NameLimits(settings);
      SetTopics(id, kFilters.at(random_.Below(kFilters.size())), request);
    } else if (dice < 7) {
      NameLimits(settings);
      SetTopics(id, "file.>", request);
    } else if (dice < 14 && !logged_.empty()) {
      NameLimits(settings);
      request.set_protect_messages(random_.OneIn(2));
      request.set_declaration(request.protect_messages());
      SetTopics(id, (random_.OneIn(2) ? *logged_.begin() : *logged_.rbegin()).first + ".>",
                request);
    } else if (dice < 18) {
      settings.set_replay(dice == 14 ? "none" : "disk");
      request.set_protect_messages(dice > 15);
      request.set_declaration(request.protect_messages());
      SetTopics(id, kToggled, request);
    } else if (dice < 23) {
      v1::ChangeNodesRequest change;
      if (dice < 20) {
        // Any earlier, this command would declare the missing founders lost.
        if (!IsFoundedOnMostSeeds()) return;
        change.set_add(AnyId());
      } else if (dice < 22) {
        change.set_remove(AnyId());
      } else {
        change.set_copies(static_cast<uint32_t>(1 + 2 * random_.Below(3)));
      }
      ChangeNodes(id, change);
    } else {
      // Files change one after the other.
      if (random_.OneIn(3)) ++latest_file_;
      for (const std::string& each : ids_) {
        if (!random_.OneIn(4)) Reload(each);
      }
    }
  }
  // Some of them, with values that no other command has.
  void NameLimits(v1::TopicSettings& settings) {
    const uint64_t number = truth_.commands().size() + 1;
    const size_t fields = random_.Between(1, 7);
    if ((fields & 1) != 0) {
      uint64_t limit = random_.Between(1, 200);
      while (truth_.HasLimit(limit)) ++limit;
      settings.set_retain_messages(limit);
    }
    if ((fields & 2) != 0) settings.set_retain_bytes((uint64_t{1} << 30) + number);
    if ((fields & 4) != 0) settings.set_retain_age_ms((uint64_t{1} << 35) + number);
    if (random_.OneIn(5)) settings.set_keys(static_cast<uint32_t>(number));
  }
  // For long enough that no node has outdated news of those seeds.
  bool IsFoundedOnMostSeeds() const {
    const Instant before = Now() - seconds(5);
    return std::ranges::count_if(founded_at_,
                                 [&](const auto& seed) { return seed.second < before; }) >= 2;
  }
  void Reload(const std::string& id) {
    machines_.at(id).file = latest_file_ << 20;
    if (Runs(id)) NodeOf(id).changes().SetFile(FileOf(id));
  }
  void End(Command& command, const Status& answer) {
    const bool is_unknown = MessageOf(answer).find("coordinates these") != std::string::npos;
    command.answer = is_unknown ? Status(StatusCode::kUnknown, MessageOf(answer)) : answer;
    command.ended = Now();
    ++(answer.ok() ? result_.changes : result_.refusals);
  }
  const Command& SetTopics(const std::string& id, const std::string& filter,
                           v1::SetTopicRequest request) {
    request.set_topic(filter);
    request.set_wildcard(true);
    Command& command = truth_.Begin(id, request);
    if (request.protect_messages() && request.settings().has_retain_messages()) {
      const auto note = [&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
        command.fewest[log->name()] = log->head() - log->floor();
      };
      shards_.logs.ForEachMatch({FilterKind::kWildcard, filter}, note);
      for (const auto& [each, machine] : machines_) {
        machine.disk->ForEachMatch({FilterKind::kWildcard, filter}, note);
      }
      for (const auto& [each, machine] : machines_) {
        if (machine.rules != nullptr) truth_.OnRules(*machine.rules);
      }
    }
    NodeOf(id).changes().Change(std::move(request), [this, &command](const auto& answer) {
      command.unconfirmed = answer.ok() && answer->unconfirmed;
      if (command.unconfirmed) ++result_.unconfirmed;
      // A node answers a declaration of what it has from its own settings, which may be stale.
      const Machine& machine = machines_.at(command.node);
      const bool is_stale = IsExcused(machine) || !machine.node->changes().lease_problem().empty();
      if (is_stale && command.request.protect_messages()) command.unconfirmed = true;
      End(command, answer.status());
    });
    return command;
  }
  const Command& ChangeNodes(const std::string& id, const v1::ChangeNodesRequest& request) {
    Command& command = truth_.Begin(id);
    Machine* const removed = request.has_remove() ? &machines_.at(request.remove()) : nullptr;
    if (removed != nullptr) {
      ++removed->removals;
      removed->ran_while_removed = removed->was_removed = true;
    }
    NodeOf(id).changes().ChangeNodes(request, [this, &command, removed](const auto& answer) {
      End(command, answer.status());
      if (removed != nullptr && command.answer->code() != StatusCode::kUnknown) --removed->removals;
    });
    return command;
  }

  // ---- without faults

  // What keeps the cluster from being at rest; empty: nothing.
  std::string Unfinished() const {
    for (const Command& command : truth_.commands()) {
      if (!command.answer) return fmt::format("command {} gets no answer", command.number);
    }
    const SettingsNode& first = NodeOf("a");
    for (const std::string& id : ids_) {
      SettingsNode& node = NodeOf(id);
      for (const std::string& problem :
           {node.exchange().problem(), node.changes().lease_problem()}) {
        if (!problem.empty()) return fmt::format("node {}: {}", id, problem);
      }
      if (!node.serves()) return fmt::format("node {}: {}", id, node.changes().waiting_for());
      if (node.exchange().digest() != first.exchange().digest() || !node.exchange().agreed() ||
          *node.rules() != *first.rules()) {
        return fmt::format("node {} has other settings than the rest", id);
      }
      if (node.exchange().stores() && !node.exchange().local().vote().counts) {
        return fmt::format("node {} does not count", id);
      }
      const std::vector<cluster::PeerStatus> peers = node.node().mesh->Peers();
      if (std::ranges::count_if(peers, &cluster::PeerStatus::up) + 1 != std::ssize(ids_)) {
        return fmt::format("node {} lacks a link", id);
      }
    }
    return homes_.empty() ? "the cluster is not founded" : "";
  }
  void Heal() {
    heals_ = true;
    Repair();
    for (const std::string& id : ids_) {
      NodeOf(id).Pause({});
      Reload(id);
    }
    // A node withdraws commands from the second after a pause.
    for (const Instant until = Now() + milliseconds(1100); Now() < until;) Tick();
    TickUntil([this] { return Unfinished(); });
    if (result_.problem.empty()) Elect(NodeOf("a").exchange().nodes().front());
  }
  void Require(const Command& command, std::string_view what) {
    TickUntil([this] { return Unfinished(); });
    if (!result_.problem.empty() || command.is_confirmed()) return;
    Fail(fmt::format("{} at node {} fails: {}", what, command.node, MessageOf(*command.answer)));
  }
  // Invariant 5: logs move and shards form only while the settings are agreed.
  void CheckStalledEdge() {
    const std::string& edge = ids_.back();
    if (edge <= seeds_.back() || NodeOf(edge).exchange().stores()) return;
    const std::string id = NodeOf(edge).exchange().nodes().front();
    if (NodeOf(id).exchange().forming()) return;
    NodeOf(edge).StallDisk(seconds(15));
    v1::SetTopicRequest request;
    request.mutable_settings()->set_retain_bytes(1 << 29);
    const Command& command = SetTopics(id, "file.>", request);
    const auto lacks = [&]() -> std::string {
      const bool is_made = NodeOf(id).rules()->For("file.1").settings.retain_bytes == 1 << 29;
      const bool is_seen = NodeOf(id).node().mesh->membership().service().settings() ==
                           NodeOf(id).exchange().digest();
      if (is_made)
        return is_seen && NodeOf(id).exchange().agreed() ? "" : "an edge node stops the logs";
      return "an edge node stops a change: " + MessageOf(command.answer.value_or(Status()));
    };
    TickUntil(lacks, /*steps_max=*/280);
    TickUntil([this] { return Unfinished(); });
  }
  // Invariant 4, in the cases that random faults seldom bring about.
  void CheckCutOffEdge() {
    const std::string& edge = ids_.back();
    const std::vector<std::string> storage = NodeOf(edge).exchange().nodes();
    if (std::ranges::count(storage, edge) != 0) return;
    const std::string filter = "edge.>";
    v1::SetTopicRequest persist;
    persist.mutable_settings()->set_replay("disk");
    const auto publish_for = [&](Duration time) {
      for (const Instant until = Now() + time; Now() < until; Tick()) Publish(edge, filter);
    };
    if (random_.OneIn(3)) {
      const Command& command = SetTopics(storage.front(), filter, persist);
      const SettingsNode& coordinator = NodeOf(storage.front());
      while (!command.answer && coordinator.rules()->ReplayOf("edge.1") == ReplayKind::kNone)
        Tick();
    }
    Isolate(edge);
    publish_for(seconds(6));
    if (random_.OneIn(3)) {
      for (const std::string& id : storage) Kill(id);
      for (const std::string& id : storage) Start(id);
    }
    if (random_.OneIn(2)) Pass(hours(2));
    publish_for(seconds(6));
    Elect(storage.front());
    SetTopics(storage.front(), filter, persist);
    publish_for(seconds(6));
    NodeOf(edge).StallDisk(seconds(10));
    Repair();
    publish_for(seconds(10));
    Heal();
  }
  void CheckNextChanges() {
    v1::ChangeNodesRequest all;
    all.set_add(ids_.front());
    all.mutable_add_too()->Assign(ids_.begin(), ids_.end());
    const Command& first = ChangeNodes(AnyId(), all);
    TickUntil([this] { return Unfinished(); });
    // The last coordinator may still be making a change of [[topics]] with a higher ballot.
    const bool is_outbid = first.answer && MessageOf(*first.answer).starts_with("no majority");
    Require(is_outbid ? ChangeNodes(AnyId(), all) : first, "adding all nodes");
    TickUntil([this] { return NodeOf("a").changes().file_problem(); });

    v1::SetTopicRequest copies;
    copies.mutable_settings()->set_replay("disk");
    copies.mutable_settings()->set_replicas(3);
    Require(SetTopics(AnyId(), kFilters[0], copies), "a change of copies");

    v1::SetTopicRequest bytes;
    bytes.mutable_settings()->set_retain_bytes(1 << 28);
    v1::SetTopicRequest messages;
    messages.mutable_settings()->set_retain_messages(100'000);
    const Command& one = SetTopics("b", kFilters[0], bytes);
    const Command& other = SetTopics("c", kFilters[0], messages);
    Require(one, "a change of retention");
    Require(other, "a change of retention");
    const TopicSettings now = NodeOf("a").rules()->For("a.1").settings;
    if (now.replicas != 3 || now.retain_bytes != 1 << 28 || now.retain_messages != 100'000) {
      Fail("concurrent changes have undone each other");
    }
  }

  const SettingsFlaw flaw_;
  Prng random_;
  const size_t steps_per_fault_ = random_.Between(20, 200);
  const size_t steps_per_repair_ = random_.Between(20, 200);
  // In cluster.nodes; otherwise the seeds found the cluster.
  const bool names_nodes_ = flaw_ != SettingsFlaw::kOtherFounders && random_.OneIn(2);
  const bool hides_clients_ = random_.OneIn(8);
  const Folder folder_;
  SettingsResult result_;
  std::vector<std::string> ids_;
  const std::vector<std::string> seeds_ = {"a", "b", "c"};
  // The tables of the file whose topics get messages, with their replicas.
  std::map<std::string, uint64_t> logged_;
  // As the first node has decided.
  std::vector<std::string> homes_;
  // When each seed learned of them.
  std::map<std::string, Instant> founded_at_;
  uint64_t latest_file_ = 0;
  // The nodes whose rules have changed in the last ticks.
  std::vector<std::string> changed_;
  bool heals_ = false;
  HandDrivenCluster cluster_;
  SettingsTruth truth_{cluster_.clock};
  SimShards shards_{cluster_.clock};
  std::map<std::string, Machine> machines_;
};

}  // namespace

SettingsResult RunSettings(uint64_t seed, SettingsFlaw flaw) {
  return SettingsCluster(seed, flaw).Run();
}

}  // namespace belfry::sim
