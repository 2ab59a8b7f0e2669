// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/store/settings_file.h"
#include "tests/sim/folder.h"
#include "tests/sim/settings/settings_node.h"

namespace belfry::sim {
namespace {

using test::HandDrivenCluster;

constexpr const char* kFilters[] = {"a.>", "b.>", "file.>"};

class SettingsCluster {
 public:
  SettingsCluster(uint64_t seed, SettingsFlaw flaw) : flaw_(flaw), random_(seed) {
    const size_t nodes = random_.OneIn(2) ? 5 : random_.Between(3, 4);
    while (ids_.size() < nodes) ids_.emplace_back(1, static_cast<char>('a' + ids_.size()));
    cluster_.seeds.clear();
    for (const std::string& id : seeds_) cluster_.seeds.push_back(HandDrivenCluster::AddressOf(id));
    cluster_.extend = [this](HandDrivenCluster::Node& node, const std::string& id) {
      return MakeNode(node, id);
    };
    for (const std::string& id : ids_) Start(id);
  }

  SettingsResult Run() {
    for (int step = 0; step < kSteps && result_.problem.empty(); ++step) {
      if (random_.OneIn(steps_per_fault_)) Disturb(AnyId());
      DisturbChanges();
      if (random_.OneIn(steps_per_repair_)) Repair();
      if (random_.OneIn(8)) Operate(AnyId());
      Tick();
    }
    Heal();
    CheckAcknowledged();
    CheckNextChanges();
    return result_;
  }

 private:
  // Of 50 ms each.
  static constexpr int kSteps = 1000;
  // Longer than a command waits.
  static constexpr int kHealingSteps = 4000;

  struct Command {
    std::string node;
    // Of a change of topics, which sets retain_messages to its number.
    std::string filter{};
    uint64_t number = 0;
    Instant began{};
    Instant ended{};
    // None: it is under way. Its node's end counts as an error.
    std::optional<Status> answer{};

    bool is_acknowledged() const { return answer && answer->ok(); }
  };

  const std::string& AnyId() { return ids_[random_.Below(ids_.size())]; }
  std::string FolderOf(const std::string& id) const { return folder_.path() + "/" + id; }
  void Fail(const std::string& problem) {
    if (result_.problem.empty()) result_.problem = problem;
  }

  void Tick() {
    cluster_.RunUntil([] { return true; });
    for (const auto& [id, node] : nodes_) {
      const std::vector<std::string> homes = node->exchange().homes();
      if (!homes.empty()) CheckKeepers(id, *node);
      if (homes_.empty()) homes_ = homes;
      if (!homes.empty() && id <= seeds_.back()) founded_at_.try_emplace(id, cluster_.clock.Now());
      if (homes.empty() || homes == homes_) continue;
      Fail(fmt::format("node {} has the homes {}, and another one {}", id, fmt::join(homes, ","),
                       fmt::join(homes_, ",")));
    }
  }
  void CheckKeepers(const std::string& id, const SettingsNode& node) {
    const std::vector<std::string> keepers = node.exchange().nodes();
    const bool has_homes = std::ranges::all_of(
        homes_, [&](const std::string& home) { return std::ranges::count(keepers, home) != 0; });
    for (const char* filter : kFilters) {
      auto settings = node.rules()->OfFilter(filter);
      // The single copy of a cluster that still forms is a placeholder.
      if (!settings && !node.exchange().forming()) settings = node.rules()->OfConfiguration(filter);
      if (!settings || (settings->replicas == 1 ? has_homes : settings->replicas <= keepers.size()))
        continue;
      Fail(fmt::format("at node {}, {} has {} copies on the nodes {}", id, filter,
                       settings->replicas, fmt::join(keepers, ",")));
    }
  }
  // `lacks` says what it waits for; empty: nothing.
  void TickUntil(const std::function<std::string()>& lacks) {
    for (int step = 0; result_.problem.empty() && !lacks().empty(); ++step) {
      if (step == kHealingSteps) return Fail(lacks());
      Tick();
    }
  }

  // ---- nodes and faults

  std::vector<store::FilterSettings> FileOf(const std::string& id) {
    return {{"file.>", {.replay = ReplayKind::kDisk, .retain_bytes = files_[id], .replicas = 0}}};
  }
  std::unique_ptr<SettingsNode> MakeNode(HandDrivenCluster::Node& node, const std::string& id) {
    if (flaw_ != SettingsFlaw::kClocksDiffer) {
      node.core.clock.SetWall(cluster_.clock.Now() - node.core.clock.Now());
    }
    SettingsNode::Options options = {.id = id,
                                     .folder = FolderOf(id),
                                     .seeds = seeds_,
                                     .file = FileOf(id),
                                     .announces_clients = flaw_ != SettingsFlaw::kNoCoordinator};
    if (flaw_ == SettingsFlaw::kOtherFounders) options.seeds = {id, id == "a" ? "b" : "c"};
    auto made = std::make_unique<SettingsNode>(node, options, random_);
    nodes_[id] = made.get();
    return made;
  }
  void Start(const std::string& id) {
    if (nodes_.contains(id)) return;
    cluster_.Start(id);
    const auto before = before_end_.extract(id);
    if (before && before.mapped() != *nodes_.at(id)->rules()) {
      Fail(fmt::format("node {} has other settings after its restart", id));
    }
  }
  void Kill(const std::string& id) {
    const auto node = nodes_.extract(id);
    if (!node) return;
    // A node that is in no cluster yet starts with the [[topics]] of its file.
    if (!node.mapped()->exchange().homes().empty()) before_end_[id] = *node.mapped()->rules();
    cluster_.Kill(id);
    for (Command& command : commands_) {
      if (command.node == id && !command.answer) command.answer = Unavailable("it was killed");
    }
    if (flaw_ == SettingsFlaw::kForgetsSettings) {
      std::filesystem::remove(store::SettingsFilePath(FolderOf(id)));
    } else if (flaw_ == SettingsFlaw::kForgetsVersions) {
      std::filesystem::remove(replicas::SharedSettingsFile::PathIn(FolderOf(id)));
    }
  }
  // Often a node that has just changed its settings, before the others hear of that.
  void DisturbChanges() {
    for (const std::string& id : ids_) {
      if (!nodes_.contains(id)) continue;
      const auto rules = nodes_.at(id)->rules();
      if (std::exchange(last_rules_[id], rules) != rules && random_.OneIn(20)) Disturb(id);
    }
  }
  void Disturb(const std::string& one) {
    ++result_.faults;
    const std::string& other = AnyId();
    const size_t dice = random_.Below(5);
    if (dice == 0) {
      Kill(one);
    } else if (dice == 1 && nodes_.contains(one)) {
      nodes_.at(one)->StallDisk(std::chrono::milliseconds(random_.Below(3000)));
    } else if (dice == 2 && one != other) {
      cluster_.Break(one, other);
    } else if (dice == 3 && one != other) {
      cluster_.Cut(one, other);
    } else {
      for (const std::string& id : ids_) {
        if (id == one) continue;
        cluster_.Cut(one, id);
        cluster_.Cut(id, one);
      }
    }
  }
  void Repair() {
    for (const std::string& one : ids_) {
      Start(one);
      for (const std::string& other : ids_) cluster_.Mend(one, other);
    }
  }

  // ---- operators

  void Operate(const std::string& id) {
    if (!nodes_.contains(id)) return;
    const size_t dice = random_.Below(20);
    if (dice < 13) {
      v1::TopicSettings settings;
      if (dice < 7) {
        settings.set_replay("disk");
        settings.set_replicas(static_cast<uint32_t>(1 + 2 * random_.Below(3)));
      }
      SetTopics(id, kFilters[random_.Below(std::size(kFilters))], settings);
    } else if (dice < 19) {
      v1::ChangeNodesRequest request;
      if (dice < 16) {
        // Any earlier, this command would declare the missing founders lost.
        if (!IsFoundedOnMostSeeds()) return;
        request.set_add(AnyId());
      } else if (dice < 18) {
        request.set_remove(AnyId());
      } else {
        request.set_copies(static_cast<uint32_t>(1 + 2 * random_.Below(3)));
      }
      ChangeNodes(id, request);
    } else {
      // Files change one after the other.
      if (random_.OneIn(3)) ++latest_file_;
      for (const std::string& each : ids_) {
        if (!random_.OneIn(4)) Reload(each);
      }
    }
  }
  // For long enough that no node has outdated news of those seeds.
  bool IsFoundedOnMostSeeds() const {
    const Instant before = cluster_.clock.Now() - std::chrono::seconds(5);
    return std::ranges::count_if(founded_at_,
                                 [&](const auto& seed) { return seed.second < before; }) >= 2;
  }
  void Reload(const std::string& id) {
    files_[id] = latest_file_ << 20;
    if (nodes_.contains(id)) nodes_.at(id)->changes().SetFile(FileOf(id));
  }
  Command& Begin(const std::string& id) {
    return commands_.emplace_back(
        Command{.node = id, .number = commands_.size() + 1, .began = cluster_.clock.Now()});
  }
  auto Ending(Command& command) {
    return [this, &command](const auto& answer) {
      command.answer = answer.status();
      command.ended = cluster_.clock.Now();
      ++(answer.ok() ? result_.changes : result_.refusals);
    };
  }
  const Command& SetTopics(const std::string& id, const std::string& filter,
                           v1::TopicSettings settings) {
    Command& command = Begin(id);
    command.filter = filter;
    if (!settings.has_retain_bytes()) settings.set_retain_messages(command.number);
    v1::SetTopicRequest request;
    request.set_topic(filter);
    request.set_wildcard(true);
    *request.mutable_settings() = std::move(settings);
    nodes_.at(id)->changes().Change(std::move(request), Ending(command));
    return command;
  }
  const Command& ChangeNodes(const std::string& id, const v1::ChangeNodesRequest& request) {
    Command& command = Begin(id);
    nodes_.at(id)->changes().ChangeNodes(request, Ending(command));
    return command;
  }

  // ---- without faults

  // What keeps the cluster from being at rest; empty: nothing.
  std::string Unfinished() const {
    for (const Command& command : commands_) {
      if (!command.answer) return fmt::format("command {} gets no answer", command.number);
    }
    const SettingsNode& first = *nodes_.begin()->second;
    for (const auto& [id, node] : nodes_) {
      if (const std::string problem = node->exchange().problem(); !problem.empty()) {
        return fmt::format("node {}: {}", id, problem);
      }
      if (!node->serves()) return fmt::format("node {}: {}", id, node->changes().waiting_for());
      if (*node->rules() != *first.rules() || !node->exchange().agreed() ||
          node->exchange().nodes() != first.exchange().nodes()) {
        return fmt::format("node {} has other settings than the rest", id);
      }
    }
    return homes_.empty() ? "the cluster is not founded" : "";
  }
  void Heal() {
    Repair();
    for (const std::string& id : ids_) Reload(id);
    // Until the links are up again.
    const Instant linked = cluster_.clock.Now() + std::chrono::seconds(15);
    TickUntil([&] { return cluster_.clock.Now() < linked ? "time" : Unfinished(); });
  }
  void CheckAcknowledged() {
    const auto rules = nodes_.begin()->second->rules();
    for (const Command& command : commands_) {
      if (command.filter.empty() || !command.is_acknowledged()) continue;
      const uint64_t last =
          rules->OfFilter(command.filter).value_or(TopicSettings()).retain_messages;
      const bool is_undone = last == 0 || (commands_[last - 1].is_acknowledged() &&
                                           commands_[last - 1].ended < command.began);
      if (!is_undone) continue;
      Fail(fmt::format("command {} for {} was acknowledged, and the earlier {} is in force",
                       command.number, command.filter, last));
    }
  }
  void Require(const Command& command, std::string_view what) {
    TickUntil([this] { return Unfinished(); });
    if (!result_.problem.empty() || command.is_acknowledged()) return;
    Fail(fmt::format("{} at node {} fails: {}", what, command.node, MessageOf(*command.answer)));
  }
  void CheckNextChanges() {
    v1::ChangeNodesRequest all;
    all.set_add(ids_.front());
    all.mutable_add_too()->Assign(ids_.begin(), ids_.end());
    Require(ChangeNodes(AnyId(), all), "adding all nodes");
    TickUntil([this] { return nodes_.at("a")->changes().file_problem(); });

    v1::TopicSettings copies;
    copies.set_replay("disk");
    copies.set_replicas(3);
    Require(SetTopics(AnyId(), kFilters[0], copies), "a change of copies");

    v1::TopicSettings bytes;
    bytes.set_retain_bytes(1 << 30);
    const Command& one = SetTopics("b", kFilters[0], bytes);
    const Command& other = SetTopics("c", kFilters[0], {});
    Require(one, "a change of retention");
    Require(other, "a change of retention");
    const TopicSettings now = nodes_.at("a")->rules()->For("a.1").settings;
    if (now.replicas != 3 || now.retain_bytes != 1 << 30 || now.retain_messages != other.number) {
      Fail("concurrent changes have undone each other");
    }
  }

  const SettingsFlaw flaw_;
  Prng random_;
  const size_t steps_per_fault_ = random_.Between(20, 200);
  const size_t steps_per_repair_ = random_.Between(20, 150);
  const Folder folder_;
  SettingsResult result_;
  std::vector<std::string> ids_;
  const std::vector<std::string> seeds_ = {"a", "b", "c"};
  // As the first node has decided.
  std::vector<std::string> homes_;
  // When each seed learned of them.
  std::map<std::string, Instant> founded_at_;
  // What the file of each node says for retain_bytes, and the latest edition.
  std::map<std::string, uint64_t> files_;
  uint64_t latest_file_ = 0;
  std::deque<Command> commands_;
  std::map<std::string, store::TopicRules> before_end_;
  std::map<std::string, std::shared_ptr<const store::TopicRules>> last_rules_;
  // Those that run.
  std::map<std::string, SettingsNode*> nodes_;
  HandDrivenCluster cluster_;
};

}  // namespace

SettingsResult RunSettings(uint64_t seed, SettingsFlaw flaw) {
  return SettingsCluster(seed, flaw).Run();
}

}  // namespace belfry::sim
