// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/hosts.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/replicas/raft/raft_library.h"
#include "tests/sim/folder.h"
#include "tests/sim/hosts/host_node.h"
#include "tests/sim/hosts/retrying_publishers.h"
#include "tests/sim/resume/room_clients.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/session_moves/moving_client.h"

namespace belfry::sim {
namespace {

using test::HandDrivenCluster;

std::vector<store::FilterSettings> FileOfHosts() {
  std::vector<store::FilterSettings> file = RoomClients::Rules(/*replicas=*/0);
  file.push_back({"log.>", {.replay = ReplayKind::kDisk, .replicas = 0}});
  return file;
}

class HostCluster {
 public:
  explicit HostCluster(uint64_t seed)
      : random_(seed), loses_disks_(seed % 2 == 0), retries_(seed, truth_) {
    const auto library = replicas::RaftLibrary::Load();
    BELFRY_CHECK(library.ok());
    (*library)->seed(static_cast<int64_t>(seed));
    if (random_.OneIn(5)) ids_.emplace_back("e");
    cluster_.seeds.clear();
    for (const std::string& id : seeds_) cluster_.seeds.push_back(HandDrivenCluster::AddressOf(id));
    cluster_.shares_logs = cluster_.has_client_addresses = true;
    cluster_.extend = [this](HandDrivenCluster::Node& node, const std::string& id) {
      return MakeNode(node, id);
    };
    for (const std::string& id : ids_) {
      if (!random_.OneIn(4)) Start(id);
    }
  }
  ~HostCluster() {
    movers_.clear();
    for (const auto& [id, node] : nodes_) {
      rooms_.OnBrokerEnds(node->broker());
      retries_.OnBrokerEnds(node->broker());
    }
    for (const auto& [id, node] : nodes_) cluster_.Kill(id);
  }
  HostCluster(const HostCluster&) = delete;
  HostCluster& operator=(const HostCluster&) = delete;

  HostsResult Run() {
    for (int step = 0; step < kSteps && truth_.problem().empty(); ++step) {
      // More often while the cluster changes.
      const bool changes = step < 40 || (command_ && !command_->answer);
      if (random_.OneIn(changes ? steps_per_fault_ / 2 : steps_per_fault_)) Disturb(AnyId());
      if (random_.OneIn(steps_per_repair_)) Repair();
      if (step == kSteps - 50 && loses_disks_ && result_.lost_disks == 0) LoseDisk(AnyId());
      if (random_.OneIn(25)) Operate(AnyId());
      if (random_.OneIn(2)) Publish(AnyId(), static_cast<size_t>(1 + step / 60));
      if (step % 8 == 0) retries_.Add(TopicOf(static_cast<size_t>(step / 8) % topics_));
      if (random_.OneIn(10)) Reconnect(AnyId(), step);
      // Topics move between stores, and forgotten ones begin a new epoch there.
      rooms_.history().OnCommitsLost(PublishHistory::InMemory);
      rooms_.history().Excuse(PublishHistory::All);
      rooms_.Step();
      Tick();
    }
    Heal();
    CheckNextChanges();
    ReadAgain();
    FailOver();
    HandOver();
    HandOverWithFaults();
    if (!live_.problem().empty()) truth_.Fail(live_.problem());
    result_.problem = truth_.problem().empty() ? rooms_.history().problem() : truth_.problem();
    result_.gaps = rooms_.gaps();
    result_.acknowledged = truth_.acknowledged();
    result_.recovered_publishes = retries_.recovered();
    result_.schedule = random_.Next();
    return result_;
  }

 private:
  // Of 50 ms each.
  static constexpr int kSteps = 800;
  // Longer than a command waits.
  static constexpr int kHealingSteps = 4000;

  const std::string& AnyId() { return ids_[random_.Below(ids_.size())]; }
  std::string FolderOf(const std::string& id) const { return folder_.path() + "/" + id; }
  void Note(std::string_view id, std::string_view what) const {
    if (!prints_) return;
    const std::chrono::duration<double> time = cluster_.clock.Now().time_since_epoch();
    fmt::print(stderr, "{:7.2f} {} {}{}", time.count(), id, what, what.ends_with('\n') ? "" : "\n");
  }

  // 50 ms, in which a message travels between nodes a few times.
  void Tick() {
    scheduler_.Advance(std::chrono::milliseconds(50));
    cluster_.RunUntil([] { return true; });
    retries_.Step(ReadyBrokers());
    for (size_t hops = random_.Between(1, 6); hops > 0; --hops) {
      scheduler_.RunOthers(random_.Between(10, 500));
      for (const auto& [id, node] : cluster_.nodes) node->Turn();
      scheduler_.RunPreemptibly([this] { cluster_.network.Deliver(); });
      for (MovingClient& mover : movers_) {
        while (mover.StepUp() || mover.StepDown()) {
        }
      }
    }
  }
  // `lacks` says what is missing; empty: nothing.
  void TickUntil(const std::function<std::string()>& lacks) {
    for (int step = 0; truth_.problem().empty() && !lacks().empty(); ++step) {
      if (step == kHealingSteps) return truth_.Fail(lacks());
      Tick();
    }
  }

  // ---- nodes and faults

  std::unique_ptr<HostNode> MakeNode(HandDrivenCluster::Node& node, const std::string& id) {
    node.core.clock.SetWall(cluster_.clock.Now() - node.core.clock.Now());
    // The clocks of two processes are hours apart, which the same boot ID would turn into age.
    while (node.core.clock.BootId() <= cluster_.starts) node.core.clock.Reboot();
    auto made = std::make_unique<HostNode>(
        node, HostNode::Options{.id = id,
                                .folder = FolderOf(id),
                                .seeds = seeds_,
                                .file = FileOfHosts(),
                                .client = fmt::format("{}{}", id, cluster_.starts),
                                .truth = truth_,
                                .scheduler = scheduler_,
                                .log = [this, id](std::string_view line) { Note(id, line); }});
    nodes_[id] = made.get();
    return made;
  }
  void Start(const std::string& id) {
    if (nodes_.contains(id)) return;
    Note(id, "starts");
    cluster_.Start(id);
  }
  // The threads of the process have to run to their end. Other nodes hear nothing of that, and the
  // next process gets the files as they were before.
  void Kill(const std::string& id) {
    if (!nodes_.contains(id)) return;
    for (MovingClient& mover : movers_) {
      if (mover.node_id() == id) mover.Break(/*parks=*/false);
    }
    retries_.OnBrokerEnds(nodes_.at(id)->broker());
    rooms_.OnBrokerEnds(nodes_.extract(id).mapped()->broker());
    Note(id, "is killed");
    ++result_.kills;
    const std::string left = FolderOf(id) + "-left";
    CopyFolder(FolderOf(id), left);
    cluster_.Kill(id);
    std::filesystem::remove_all(FolderOf(id));
    std::filesystem::rename(left, FolderOf(id));
    if (command_ && command_->node == id) command_.reset();
  }
  // The first loss may come at any time, the next when all copies are complete again.
  void LoseDisk(const std::string& id) {
    if (result_.lost_disks != 0 && !(nodes_.size() == ids_.size() && Unhealthy().empty())) return;
    Kill(id);
    Note(id, "loses its disk");
    ++result_.lost_disks;
    std::filesystem::remove_all(FolderOf(id));
  }
  void Disturb(const std::string& one) {
    const std::string& other = AnyId();
    const size_t dice = random_.Below(8);
    if (dice == 0 || (dice == 1 && !loses_disks_)) {
      Kill(one);
    } else if (dice == 1) {
      LoseDisk(one);
    } else if (dice == 2 && one != other) {
      Note(one, "loses its connections to " + other);
      cluster_.Break(one, other);
    } else if (dice == 3 && one != other) {
      Note(one, "cannot send to " + other);
      cluster_.Cut(one, other);
    } else if (dice == 4) {
      Note(one, "is cut off");
      for (const std::string& id : ids_) {
        if (id == one) continue;
        cluster_.Cut(one, id);
        cluster_.Cut(id, one);
      }
    } else {
      for (int i = 0; i < 4; ++i) {
        scheduler_.StallOne(std::chrono::milliseconds(random_.Below(2000)));
      }
    }
  }
  void Repair() {
    Note("-", "all nodes run and reach each other");
    for (const std::string& one : ids_) {
      Start(one);
      for (const std::string& other : ids_) cluster_.Mend(one, other);
    }
  }

  // ---- clients and operators

  // Half of the topics follow the cluster's number of copies, the rest have their own.
  static std::string TopicOf(size_t number) {
    return fmt::format("log.{}.{}", number % 2 == 0 ? "usual" : "own", number);
  }
  void Publish(const std::string& id, size_t topics) {
    if (!nodes_.contains(id) || nodes_.at(id)->client() == nullptr) return;
    topics_ = topics;
    nodes_.at(id)->client()->Publish(TopicOf(random_.Below(topics)), random_.Between(1, 3));
  }

  // A new client has much to read, from logs that may be moving.
  void Reconnect(const std::string& id, int step) {
    if (!nodes_.contains(id) || nodes_.at(id)->client() == nullptr) return;
    if (!nodes_.at(id)->client()->Lacks().empty()) return;
    nodes_.at(id)->ReplaceClient(fmt::format("{}-{}", id, step));
  }

  void Operate(const std::string& id) {
    if (command_ && !command_->answer) return;
    if (!nodes_.contains(id) || nodes_.at(id)->topics().settings().homes().empty()) return;
    const auto copies =
        static_cast<uint32_t>(1 + 2 * random_.Between(loses_disks_ ? 1 : 0, ids_.size() - 3));
    v1::ChangeNodesRequest request;
    const size_t dice = random_.Below(6);
    if (dice < 2) return SetCopies(id, copies);
    const size_t keepers = nodes_.at(id)->topics().settings().nodes().size();
    if (dice == 2) {
      request.set_copies(copies);
    } else if (keepers > 3 && !random_.OneIn(3)) {
      request.set_remove(AnyId());
    } else {
      request.set_add(AnyId());
      request.add_add_too(AnyId());
    }
    ChangeNodes(id, request);
  }
  auto Begin(const std::string& id, const google::protobuf::Message& request) {
    Note(id, "gets the command " + request.ShortDebugString());
    command_ = Command{.node = id};
    return [this, id](const auto& answer) {
      Note(id, "answers the command: " + (answer.ok() ? "done" : MessageOf(answer.status())));
      command_->answer = answer.status();
      if (answer.ok()) ++result_.changes;
    };
  }
  void SetCopies(const std::string& id, uint32_t copies) {
    v1::SetTopicRequest request;
    request.set_topic("log.own.>");
    request.set_wildcard(true);
    request.mutable_settings()->set_replay("disk");
    request.mutable_settings()->set_replicas(copies);
    nodes_.at(id)->topics().changes().Change(request, Begin(id, request));
  }
  void ChangeNodes(const std::string& id, const v1::ChangeNodesRequest& request) {
    nodes_.at(id)->topics().changes().ChangeNodes(request, Begin(id, request));
  }

  // ---- without faults

  // What /readyz or belfry cluster would report; empty: nothing.
  std::string Unhealthy() const {
    for (const auto& [id, node] : nodes_) {
      const replicas::SharedTopics& topics = node->topics();
      if (node->client() == nullptr) return fmt::format("node {} is not ready", id);
      if (const auto problems = topics.Problems(); !problems.empty()) {
        return fmt::format("node {}: {}", id, problems.front());
      }
      if (!topics.settings().agreed()) return fmt::format("node {} has other settings", id);
      if (!topics.settled()) return fmt::format("node {} still sees topics move", id);
      for (const auto& [keeper, copies] : topics.copies()) {
        if (copies.whole == copies.groups && copies.leaves == 0) continue;
        return fmt::format("node {} sees {} of {} copies on node {}, and {} that are to leave", id,
                           copies.whole, copies.groups, keeper, copies.leaves);
      }
    }
    return "";
  }
  std::string Unfinished() const {
    if (command_ && !command_->answer) return "a command gets no answer";
    if (std::string problem = Unhealthy(); !problem.empty()) return problem;
    if (!retries_.is_done()) return "a publish with an idempotency key gets no result";
    for (const auto& [id, node] : nodes_) {
      const std::string lacks = node->client()->Lacks();
      if (!lacks.empty()) return fmt::format("the client of node {} lacks {}", id, lacks);
    }
    return "";
  }
  void Heal() {
    Repair();
    // Until the links are up again.
    const Instant linked = cluster_.clock.Now() + std::chrono::seconds(10);
    TickUntil([&] { return cluster_.clock.Now() < linked ? "time" : Unfinished(); });
    RequirePublishes();
  }
  void RequirePublishes() {
    if (!truth_.problem().empty()) return;
    for (const auto& [id, node] : nodes_) {
      node->client()->TakeError();
      for (size_t topic = 0; topic < topics_; ++topic) node->client()->Publish(TopicOf(topic), 1);
    }
    TickUntil([this] { return Unfinished(); });
    for (const auto& [id, node] : nodes_) {
      const ErrorCode error = node->client()->TakeError();
      if (error == ErrorCode::kNone) continue;
      truth_.Fail(
          fmt::format("node {} is healthy, and a publish fails with {}", id, ErrorCodeName(error)));
    }
  }
  void RequireCommand(std::string_view what) {
    TickUntil([this] { return Unfinished(); });
    if (!truth_.problem().empty() || command_->answer->ok()) return;
    truth_.Fail(fmt::format("{} fails: {}", what, MessageOf(*command_->answer)));
  }
  void CheckNextChanges() {
    if (!truth_.problem().empty()) return;
    v1::ChangeNodesRequest all;
    all.set_add(ids_.front());
    all.mutable_add_too()->Assign(ids_.begin(), ids_.end());
    ChangeNodes(AnyId(), all);
    RequireCommand("adding all nodes");
    if (!truth_.problem().empty()) return;
    SetCopies(AnyId(), loses_disks_ || random_.OneIn(2) ? 3 : 1);
    RequireCommand("a change of copies");
    RequirePublishes();
  }

  // The logs still have all that any client has read.
  void ReadAgain() {
    if (!truth_.problem().empty()) return;
    for (const auto& [id, node] : nodes_) node->ReplaceClient(id + "-last");
    TickUntil([this] { return Unfinished(); });
  }

  // Rounds without commands, so that only in-memory topics explain a gap without a loss, and only
  // if a node fails.
  void FailOver() {
    constexpr int kRoundSteps = 240;
    const auto goes_on = [this] { return (truth_.problem() + rooms_.history().problem()).empty(); };
    if (goes_on()) rooms_.EndRound([this] { Tick(); });
    for (const bool fails : {false, true}) {
      for (int step = 0; step < kRoundSteps && goes_on(); ++step) {
        // Leaders are balanced for a while after the last fault.
        if (fails || HasNewLeaders()) rooms_.history().OnCommitsLost(PublishHistory::InMemory);
        if (fails && random_.OneIn(80)) {
          Kill(AnyId());
          rooms_.history().OnStoreAbsent();
        }
        if (fails && random_.OneIn(60)) Repair();
        rooms_.Step();
        Tick();
      }
      if (fails) Heal();
      if (goes_on()) rooms_.EndRound([this] { Tick(); });
    }
  }
  // A node gives up its shards and sessions, as at a planned stop. Even plain clients must not
  // notice.
  void HandOver() {
    if (!(truth_.problem() + rooms_.history().problem()).empty()) return;
    std::list<HostClient> clients;
    for (const auto& [id, node] : nodes_) {
      rooms_.OnBrokerEnds(node->broker());
      clients.emplace_back(node->broker(), id + "-plain", truth_, HostClient::Kind::kPlain);
    }
    drained_ = AnyId();
    AddMovers(drained_);
    const replicas::ReplicaHost& leaving = *nodes_.at(drained_)->topics().replicas();
    nodes_.at(drained_)->Drain();
    TickUntil([&]() -> std::string {
      std::string lacks = leaving.leads_any() ? "a node keeps its shards" : LacksOfMovers(drained_);
      const bool is_changing = !lacks.empty();
      if (is_changing) PublishLive();
      auto node = nodes_.begin();
      for (HostClient& client : clients) {
        client.KeepAlive((node++)->second->broker().now());
        if (is_changing) client.Publish(TopicOf(random_.Below(topics_)), 1);
        lacks += client.Lacks();
        if (const ErrorCode error = client.TakeError(); error != ErrorCode::kNone) {
          truth_.Fail(
              fmt::format("a publish fails with {} in a planned transfer", ErrorCodeName(error)));
        }
      }
      return lacks.empty() ? Unfinished() : lacks;
    });
    CheckMovers();
    for (const auto& [id, node] : nodes_) {
      result_.whole_moves += node->broker().node().moves.results.front();
    }
  }
  // The moves of sessions meet elections.
  void HandOverWithFaults() {
    if (!truth_.problem().empty() || movers_.empty()) return;
    Kill(drained_);
    live_.set_calm(false);
    Heal();
    const std::string leaving = movers_.front().node_id();
    if (!truth_.problem().empty() || leaving.empty()) return;
    const std::string victim = AnyId();
    // The drain begins just before the kill, or while the others elect new leaders.
    const size_t killed_at = 2;
    const size_t drained_at = random_.OneIn(2) ? random_.Below(3) : random_.Below(50);
    for (size_t step = 0; step < 120; ++step) {
      if (step == drained_at && nodes_.contains(leaving)) nodes_.at(leaving)->Drain();
      if (step == killed_at) Kill(victim);
      for (const std::string& id : ids_) Publish(id, topics_);
      PublishLive();
      Tick();
    }
    Kill(leaving);
    Heal();
    CheckMovers();
  }
  void AddMovers(const std::string& id) {
    for (const char* const name : {"first", "second"}) {
      MovingClient& mover = movers_.emplace_back(cluster_, live_, random_, name);
      mover.Prefer(id);
      mover.Subscribe({FilterKind::kWildcard, "log.>"}, core::OverflowPolicy::kDropOldest);
      mover.Subscribe({FilterKind::kLiteral, HostClient::kLiveTopic},
                      core::OverflowPolicy::kDropOldest);
    }
    TickUntil([this] { return LacksOfMovers(""); });
    RequirePublishes();
  }
  void PublishLive() {
    for (MovingClient& mover : movers_) mover.Publish(HostClient::kLiveTopic);
  }
  std::string LacksOfMovers(const std::string& leaving) const {
    for (const MovingClient& mover : movers_) {
      if (mover.node_id().empty() || mover.node_id() == leaving) return "a client has not moved";
      if (leaving.empty() && !mover.is_idle()) return "a client that has moved is not confirmed";
    }
    return "";
  }
  // The next message of each log shows whether one is missing before it.
  void CheckMovers() {
    TickUntil([this] { return LacksOfMovers(""); });
    RequirePublishes();
    for (int step = 0; step < 10; ++step) Tick();
    if (!truth_.problem().empty()) return;
    for (MovingClient& mover : movers_) mover.CheckEnd();
  }

  bool HasNewLeaders() {
    std::string leaders;
    for (const std::string& topic : rooms_.history().topics()) {
      leaders += nodes_.begin()->second->broker().node().replay->OwnerOf(topic);
    }
    const std::string before = std::exchange(leaders_, leaders);
    return !before.empty() && before != leaders;
  }
  std::vector<core::Broker*> ReadyBrokers() const {
    std::vector<core::Broker*> brokers;
    for (const auto& [id, node] : nodes_) {
      if (node->client() != nullptr) brokers.push_back(&node->broker());
    }
    return brokers;
  }
  core::Broker* AnyBroker() {
    const auto node = nodes_.find(AnyId());
    const bool is_ready = node != nodes_.end() && node->second->client() != nullptr;
    return is_ready ? &node->second->broker() : nullptr;
  }

  // Only one command runs at a time; settings/ has commands that overlap.
  struct Command {
    std::string node;
    // None: it is under way.
    std::optional<Status> answer{};
  };

  Prng random_;
  const bool loses_disks_;
  const bool prints_ = std::getenv("BELFRY_SIM_LOG") != nullptr;
  const size_t steps_per_fault_ = random_.Between(15, 80);
  const size_t steps_per_repair_ = random_.Between(20, 120);
  Scheduler scheduler_{random_, random_.Between(5, 100)};
  const Folder folder_;
  const LightRocksDb rocksdb_;
  HostsResult result_;
  MessageTruth truth_{/*all_replicated=*/loses_disks_};
  const std::vector<std::string> seeds_ = {"a", "b", "c"};
  std::vector<std::string> ids_ = {"a", "b", "c", "d"};
  size_t topics_ = 1;
  // The last one.
  std::optional<Command> command_;
  // Those that run.
  std::map<std::string, HostNode*> nodes_;
  HandDrivenCluster cluster_;
  RoomClients rooms_{cluster_.clock, random_, [this] { return AnyBroker(); }};
  RetryingPublishers retries_;
  LiveTruth live_;
  std::list<MovingClient> movers_;
  std::string drained_;
  // Of the rooms, at the last step.
  std::string leaders_;
};

}  // namespace

HostsResult RunHosts(uint64_t seed) { return HostCluster(seed).Run(); }

}  // namespace belfry::sim
