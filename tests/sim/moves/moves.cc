// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/moves/moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "tests/sim/folder.h"
#include "tests/sim/moves/move_node.h"
#include "tests/sim/moves/topic_truth.h"
#include "tests/sim/scheduler.h"

namespace belfry::sim {
namespace {

using replicas::ShardMap;

class MovingCluster final : private MoveNode::Network, private core::CommitListener {
 public:
  explicit MovingCluster(uint64_t seed) : random_(seed) {
    store::RocksStore::AdaptEach([](store::RocksStore&, rocksdb::DBOptions& options) {
      // Sixteen threads for each family would take most of the time.
      options.max_file_opening_threads = 1;
    });
    latest_ = {.version = 1, .rules = RandomRules()};
    for (size_t number = 0; number < kNodes; ++number) {
      nodes_.push_back(std::make_unique<MoveNode>(
          MoveNode::Around{.number = number,
                           .folder = fmt::format("{}/{}", folder_.path(), number),
                           .groups = groups_,
                           .listener = *this,
                           .clock = clock_,
                           .log = log_,
                           .random = random_,
                           .network = *this},
          latest_));
      nodes_.back()->Start();
    }
  }
  ~MovingCluster() override {
    for (const auto& node : nodes_) node->Kill();
    store::RocksStore::AdaptEach({});
  }

  MovesResult Run() {
    for (int step = 0; step < kSteps && result_.problem.empty(); ++step) {
      if (random_.OneIn(steps_per_fault_)) Disturb();
      if (random_.OneIn(10)) Repair();
      Step();
    }
    Heal();
    for (const auto& [topic, truth] : truths_) result_.acknowledged += truth.acknowledged();
    return result_;
  }

 private:
  static constexpr size_t kNodes = 3;
  static constexpr int kSteps = 5000;
  static constexpr size_t kTopics = 10;

  // One producer on one topic.
  struct Stream {
    std::string topic;
    char producer = 0;
    uint64_t last = 0;
    // Not acknowledged yet.
    std::set<uint64_t> open{};
  };
  // Of a change of settings, as in SettingChange::State.
  enum class Phase : uint8_t { kNone, kCopying, kHolding };

  MoveNode& AnyNode() { return *nodes_[random_.Below(kNodes)]; }
  uint32_t AnyGroup() { return random_.OneIn(2) ? kThreeCopies : kFiveCopies; }
  void Fail(const std::string& topic, const std::string& problem) {
    if (problem.empty() || !result_.problem.empty()) return;
    result_.problem = fmt::format("topic {}: {}", topic, problem);
  }

  void Step() {
    clock_.Advance(std::chrono::milliseconds(5));
    MoveNode& node = AnyNode();
    if (!node.runs()) return;
    const size_t dice = random_.Below(100);
    if (dice < 22) {
      node.Fetch();
    } else if (dice < 40) {
      node.HandOver();
    } else if (dice < 72) {
      for (const auto& [group, agreed] : groups_) node.copy(group).Advance();
    } else if (dice < 82) {
      Inform(node);
    } else if (dice < 90) {
      if (!healing_) AddMessages();
      if (!streams_.empty()) Publish(random_.Below(streams_.size()), node);
    } else if (dice < 93) {
      if (!streams_.empty()) Read(streams_[random_.Below(streams_.size())].topic, node);
    } else if (!healing_) {
      ChangeSettings(node);
    }
    TakeOutcomes();
  }

  // ---- faults

  void Disturb() {
    if (!IsSettled()) ++result_.faults;
    MoveNode& node = AnyNode();
    const size_t dice = random_.Below(10);
    if (dice < 2) {
      node.Kill();
    } else if (dice < 5) {
      cut_off_ = &node;
    } else if (node.runs() && cut_off_ != &node) {
      node.Lead(AnyGroup());
    }
  }
  void Repair() {
    MoveNode& node = AnyNode();
    const uint32_t group = AnyGroup();
    if (random_.OneIn(4)) node.Start();
    if (random_.OneIn(patience_)) cut_off_ = nullptr;
    if (!node.runs()) return;
    const MoveNode* const leader = LeaderOf(group);
    if (cut_off_ != &node && (leader == nullptr || leader == cut_off_)) {
      node.Lead(group);
    } else if (leader != &node && (cut_off_ != &node || random_.OneIn(patience_))) {
      node.Depose(group);
    }
  }
  // Without faults all logs arrive, and all messages are acknowledged.
  void Heal() {
    healing_ = true;
    cut_off_ = nullptr;
    const auto is_done = [this] {
      return IsSettled() && std::all_of(streams_.begin(), streams_.end(),
                                        [](const Stream& stream) { return stream.open.empty(); });
    };
    for (int step = 0; result_.problem.empty() && !is_done(); ++step) {
      if (step == 10 * kSteps) return Fail("*", "logs or messages wait for ever");
      Repair();
      Step();
    }
    for (const auto& [topic, truth] : truths_) {
      for (const uint32_t place : {kOneCopy, kThreeCopies, kFiveCopies}) {
        if (!result_.problem.empty()) return;
        const auto log = place == kOneCopy ? nodes_[0]->catalog().disk()->Find(topic)
                                           : LeaderOf(place)->copy(place).log().led()->Find(topic);
        if (place == PlaceOf(topic, *nodes_[0])) {
          Fail(topic, log && log->moved_away() ? "its log stays sealed" : truth.Check(log));
        } else if (log) {
          Fail(topic, fmt::format("a log is left in place {}", place));
        }
      }
    }
  }

  // ---- the network

  bool Reaches(const MoveNode& from, const MoveNode& to) const override {
    return from.runs() && to.runs() && (&from == &to || (cut_off_ != &from && cut_off_ != &to));
  }
  MoveNode* ServerOf(const MoveNode& asker, uint32_t place) override {
    // Any node that takes itself for the leader: the news of an election may be late.
    const size_t first = random_.Below(kNodes);
    for (size_t i = 0; i < kNodes; ++i) {
      MoveNode& node = *nodes_[(first + i) % kNodes];
      const bool serves = place == kOneCopy ? node.number() == 0 : node.copy(place).log().leads();
      if (serves && Reaches(asker, node)) return &node;
    }
    return nullptr;
  }
  MoveNode* LeaderOf(uint32_t group) const {
    for (const auto& node : nodes_) {
      if (node->copy(group).is_current()) return node.get();
    }
    return nullptr;
  }

  // ---- settings

  std::vector<store::FilterSettings> RandomRules() {
    std::vector<store::FilterSettings> rules;
    for (const char* filter : {"a.>", "b.>"}) {
      rules.push_back(
          {filter,
           {.replay = ReplayKind::kDisk, .keys = 100, .replicas = 1 + 2 * random_.Below(3)}});
    }
    return rules;
  }
  static uint32_t PlaceOf(const std::string& topic, const MoveNode& node) {
    return ShardMap::PlaceOf(topic, node.catalog().rules()->For(topic).settings.replicas);
  }
  // What SettingsExchange does.
  void Inform(MoveNode& node) {
    const MoveNode& other = AnyNode();
    if (Reaches(node, other) && other.settings().version > node.settings().version) {
      if (node.number() == late_node_ && !random_.OneIn(lateness_)) return;
      return node.Adopt(other.settings());
    }
    node.Tick(std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& each) {
      return !Reaches(node, *each) || each->settings().version == node.settings().version;
    }));
  }
  // All nodes are there with the latest settings, and each place has its logs.
  bool IsSettled() const {
    const auto has_all = [](const MoveNode* node, uint32_t place) {
      return node != nullptr && node->arriving().HasAll(place, node->catalog().rules());
    };
    return std::all_of(nodes_.begin(), nodes_.end(),
                       [this](const auto& node) {
                         return Reaches(*nodes_[0], *node) &&
                                node->settings().version == latest_.version;
                       }) &&
           has_all(nodes_[0].get(), kOneCopy) && has_all(LeaderOf(kThreeCopies), kThreeCopies) &&
           has_all(LeaderOf(kFiveCopies), kFiveCopies);
  }
  // What SettingsChanges does on the node that makes a change.
  void ChangeSettings(MoveNode& coordinator) {
    const bool all_there = std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
      return Reaches(coordinator, *node);
    });
    if (!all_there || random_.OneIn(30)) phase_ = Phase::kNone;
    if (phase_ == Phase::kNone) {
      if (!IsSettled()) return;
      auto next = std::make_shared<store::TopicRules>();
      next->SetConfiguration(RandomRules());
      next_ = std::move(next);
      phase_ = Phase::kCopying;
    }
    bool prepared = true;
    for (const auto& node : nodes_) {
      node->leaving().Prepare(next_);
      replicas::ArrivingLogs& arriving = node->arriving();
      prepared &= phase_ == Phase::kCopying ? arriving.Prepare(next_).ok() : arriving.Hold(next_);
    }
    // What nodes have prepared may be outdated by the time of the change, so safety must not
    // depend on it.
    if (!prepared && !random_.OneIn(8)) return;
    if (phase_ == Phase::kCopying) {
      phase_ = Phase::kHolding;
      return;
    }
    latest_ = {.version = latest_.version + 1, .rules = next_->configuration()};
    coordinator.Adopt(latest_);
    phase_ = Phase::kNone;
    ++result_.changes;
  }

  // ---- clients

  void AddMessages() {
    if (truths_.size() < kTopics && (truths_.empty() || random_.OneIn(30))) {
      std::string topic = fmt::format("{}.{}", random_.OneIn(2) ? 'a' : 'b', truths_.size());
      while (ShardMap::ShardOf(topic) != 0) topic += static_cast<char>('a' + random_.Below(26));
      truths_[topic];
      for (const char producer : {'p', 'q'}) streams_.push_back({topic, producer});
    }
    Stream& stream = streams_[random_.Below(streams_.size())];
    if (stream.open.size() < 3) stream.open.insert(++stream.last);
  }
  // Sends what is open through `entry`, which routes by its own settings.
  void Publish(size_t number, const MoveNode& entry) {
    const Stream& stream = streams_[number];
    const uint32_t place = PlaceOf(stream.topic, entry);
    MoveNode* const server = ServerOf(entry, place);
    if (stream.last == 0 || server == nullptr) return;
    const auto log = server->topics().OpenFor(stream.topic, {.copies = place != kOneCopy}).topic;
    if (!log) return;
    core::Append append{.topic = log, .producer_id = {stream.producer}, .owner = {0, number}};
    // With nothing open, a late repetition of the last message.
    for (const uint64_t sequence : stream.open.empty() ? std::set{stream.last} : stream.open) {
      append.sequences.push_back({sequence, 1});
      append.records.push_back(TopicTruth::MessageOf(stream.topic, stream.producer, sequence));
    }
    log->log().Append(std::move(append));
    server->AwaitOwnStore();
  }
  // As LogService answers a reader.
  void Read(const std::string& topic, const MoveNode& entry) {
    const uint32_t place = PlaceOf(topic, entry);
    const MoveNode* const server = ServerOf(entry, place);
    // A leader whose term is over may lack the latest messages.
    if (server == nullptr || (place != kOneCopy && server != LeaderOf(place))) return;
    const core::ReplayCatalog::Entry found = server->topics().Find(topic);
    if (found.error != ErrorCode::kNone || ShardMap::PlaceOf(topic, found.replicas) != place)
      return;
    Fail(topic, truths_.at(topic).Check(found.topic));
  }

  // Also on threads of the own store.
  void OnCommits(std::vector<core::Commit> commits) override {
    MutexLock lock(mutex_);
    std::move(commits.begin(), commits.end(), std::back_inserter(commits_));
  }
  void TakeOutcomes() {
    MutexLock lock(mutex_);
    for (const core::Commit& commit : std::exchange(commits_, {})) {
      for (const core::Settled& settled : commit.settled) {
        Stream& stream = streams_[settled.owner.waiter];
        for (const core::AppendPart& part : settled.parts) {
          if (part.error == ErrorCode::kSequenceTooOld) Fail(stream.topic, "a sequence is too old");
          for (uint32_t i = 0; part.error == ErrorCode::kNone && i < part.count; ++i) {
            stream.open.erase(part.first_sequence + i);
            Fail(stream.topic, truths_.at(stream.topic)
                                   .Acknowledge(stream.producer, part.first_sequence + i,
                                                {commit.topic->epoch(), part.base + i}));
          }
        }
      }
    }
  }

  Prng random_;
  const size_t steps_per_fault_ = random_.Between(30, 300);
  // How long a node stays cut off, and takes itself for a leader meanwhile.
  const size_t patience_ = random_.Between(3, 30);
  // One node may get new settings long after the others.
  const size_t late_node_ = random_.Below(kNodes);
  const size_t lateness_ = random_.OneIn(2) ? 1 : 20;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  // The order of the own store's threads decides which appends share a write. This member follows
  // log_, because a Scheduler cannot wait for the log's detached thread.
  Scheduler scheduler_{random_, random_.Between(5, 100)};
  const Folder folder_;
  MovesResult result_;
  std::map<std::string, TopicTruth> truths_;
  std::vector<Stream> streams_;
  Mutex mutex_;
  std::vector<core::Commit> commits_ BELFRY_GUARDED_BY(mutex_);
  MoveNode::Settings latest_;
  Phase phase_ = Phase::kNone;
  replicas::PlacementCache::Rules next_;
  const MoveNode* cut_off_ = nullptr;
  bool healing_ = false;
  std::map<uint32_t, AgreedLog> groups_{{kThreeCopies, {}}, {kFiveCopies, {}}};
  std::vector<std::unique_ptr<MoveNode>> nodes_;
};

}  // namespace

MovesResult RunMoves(uint64_t seed) { return MovingCluster(seed).Run(); }

}  // namespace belfry::sim
