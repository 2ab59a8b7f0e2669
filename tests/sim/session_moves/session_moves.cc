// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/session_moves/session_moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <list>
#include <map>
#include <set>
#include <vector>

#include "tests/sim/session_moves/logged_node.h"
#include "tests/sim/session_moves/moving_client.h"

namespace belfry::sim {
namespace {

using cluster::PeerStream;
using std::chrono::milliseconds;
using test::HandDrivenCluster;

constexpr const char* kLog = "t.log";
constexpr Duration kWindow = std::chrono::seconds(2);

class World {
 public:
  explicit World(uint64_t seed) : random_(seed), is_calm_(seed % 3 == 0) {
    town_.reactors = random_.Between(1, 3);
    town_.has_client_addresses = true;
    if (!is_calm_ && random_.OneIn(6)) town_.options.queue_bytes = 1'000;
    town_.extend = [this](HandDrivenCluster::Node& node, const std::string& id) {
      auto logged = std::make_unique<LoggedNode>(node, kLog);
      logs_[id] = logged.get();
      return logged;
    };
    const bool has_regions = random_.OneIn(5);
    for (size_t i = random_.Between(3, 5); i > 0; --i) {
      const std::string& id = ids_.emplace_back(1, static_cast<char>('a' + ids_.size()));
      if (has_regions) town_.regions[id] = i == 1 ? "syd" : "ams";
      if (is_calm_ || i > 1 || ids_.size() == 3 || random_.OneIn(2)) Start(id);
    }
    for (size_t i = random_.Between(2, 5); i > 0; --i) AddClient();
    Rest(std::chrono::seconds(2));
    truth_.set_calm(is_calm_);
  }
  ~World() {
    while (!town_.nodes.empty()) Remove(std::string(town_.nodes.begin()->first));
  }
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  SessionMovesResult Run() {
    for (int round = 0; round < 3 && truth_.problem().empty(); ++round) Round();
    // Longer than any step of a move waits.
    Rest(std::chrono::seconds(is_calm_ ? 1 : 12));
    for (MovingClient& client : clients_) client.CheckEnd();
    for (const auto& [id, node] : town_.nodes) {
      const core::SessionMoves& moves = node->core.node.moves;
      if (moves.outgoing + moves.standbys + moves.arriving != 0)
        truth_.Fail("stuck: moves at " + id);
      Count(moves);
    }
    result_.problem = truth_.problem();
    result_.delivered = truth_.delivered();
    result_.gaps = truth_.gaps();
    return result_;
  }

 private:
  struct Action {
    size_t speed;
    std::function<void()> run;
  };
  // What stands still.
  struct Stalls {
    // Of all actions.
    size_t percent = 0;
    // The questions to this node, and all reactors of that node but the first.
    std::string questions_to{};
    std::string reactors_of{};
  };

  template <class Range>
  auto& AnyOf(Range& range) {
    return *std::next(range.begin(), static_cast<ptrdiff_t>(random_.Below(range.size())));
  }
  std::string AnyNode() { return AnyOf(town_.nodes).first; }
  void Note(const std::string& what) const {
    const std::chrono::duration<double> time = town_.clock.Now().time_since_epoch();
    LiveTruth::Note(fmt::format("{:7.2f} {}", time.count(), what));
  }
  void Count(const core::SessionMoves& moves) {
    for (size_t i = 0; i < moves.results.size(); ++i) result_.moves.at(i) += moves.results.at(i);
  }

  // ---- nodes

  void Start(const std::string& id) {
    Note(id + " starts");
    town_.Start(id).mesh->AnswerLooksBy([](const auto&, const auto& reply) { reply({}); });
    ++lives_[id];
  }
  void Announce(const std::string& id) {
    cluster::Mesh& mesh = *town_.nodes.at(id)->mesh;
    peer::v1::Service service;
    service.set_clients(mesh.ready() && !drained_.contains(id));
    mesh.SetService(std::move(service));
  }
  void Drain(const std::string& id) {
    Note(id + " is drained");
    drained_.insert(id);
    Announce(id);
    for (const auto& broker : town_.nodes.at(id)->core.brokers) {
      broker->GoAway(ErrorCode::kNodeDrained, kWindow);
    }
  }
  void Remove(const std::string& id) {
    for (MovingClient& client : clients_) {
      if (client.node_id() == id) client.Break(/*parks=*/false);
    }
    for (const auto& broker : town_.nodes.at(id)->core.brokers) {
      broker->EndAllSessions(ErrorCode::kShuttingDown);
    }
    Count(town_.nodes.at(id)->core.node.moves);
    town_.Kill(id);
    drained_.erase(id);
    if (leader_ == id || next_leader_ == id) Elect();
  }
  // It returns to service, or is restarted.
  void EndDrain(const std::string& id) {
    if (random_.OneIn(2)) {
      Note(id + " is back in service");
      drained_.erase(id);
      for (const auto& broker : town_.nodes.at(id)->core.brokers) broker->Stay();
      return;
    }
    Note(id + " stops");
    Rest(milliseconds(200));
    if (leader_ == id) Elect();
    for (const auto& broker : town_.nodes.at(id)->core.brokers) {
      broker->EndAllSessions(ErrorCode::kShuttingDown);
    }
    town_.nodes.at(id)->mesh->Stop();
    Rest(milliseconds(500));
    Remove(id);
    Start(id);
    if (is_calm_ || random_.OneIn(2)) Rest(std::chrono::seconds(1));
  }

  // ---- traffic

  void AddClient() {
    MovingClient& client =
        clients_.emplace_back(town_, truth_, random_, fmt::format("client{}", clients_.size()));
    // Its mailbox.
    client.Subscribe({FilterKind::kLiteral, client.name()}, core::OverflowPolicy::kDropOldest);
    client.Subscribe({FilterKind::kWildcard, random_.OneIn(2) ? "t.*" : "t.0"}, AnyPolicy());
  }
  core::OverflowPolicy AnyPolicy() {
    return random_.OneIn(3) ? core::OverflowPolicy::kDropNewest : core::OverflowPolicy::kDropOldest;
  }
  std::string AnyTopic() {
    if (random_.OneIn(4)) return AnyOf(clients_).name();
    return random_.OneIn(4) ? "u" : random_.OneIn(4) ? "t.1" : "t.0";
  }
  void ChangeSubscription(MovingClient& client) {
    if (const auto passing = passing_.extract(client.name())) {
      return client.Unsubscribe(passing.mapped());
    }
    passing_[client.name()] = client.Subscribe({FilterKind::kLiteral, "u"}, AnyPolicy());
  }
  void Publish(const std::string& id, size_t reactor) {
    HandDrivenCluster::Node& node = *town_.nodes.at(id);
    if (!node.mesh->ready()) return;
    const std::string topic = AnyTopic();
    const std::string payload =
        truth_.Publish(fmt::format("{}{}.{}", id, lives_[id], reactor), 0, topic);
    truth_.OnCounted(topic, node.Publish(topic, payload, reactor).subscribers);
  }
  void Commit() {
    // Without faults, interest reaches a node sooner than the leadership of a shard does.
    if (std::exchange(is_leader_new_, false) && is_calm_) {
      town_.network.Deliver(PeerStream::kControl);
      TurnOf(leader_, 0);
    }
    if (next_leader_.empty() && town_.nodes.at(leader_)->mesh->ready()) {
      logs_.at(leader_)->Commit(truth_.Commit(kLog));
    }
  }
  void Elect() {
    ++term_;
    next_leader_.clear();
    if (town_.nodes.empty()) return;
    const std::string last = leader_;
    while (leader_ == last && (town_.nodes.size() > 1 || !town_.nodes.contains(last))) {
      leader_ = AnyNode();
    }
    Note(leader_ + " is elected");
  }
  // As LeaderTransfers does it.
  void Transfer() {
    if (!next_leader_.empty()) return;
    next_leader_ = AnyNode();
    const auto on_answer = [this, term = term_, missing = std::make_shared<int>(2)] {
      if (--*missing != 0 || term != term_) return;
      leader_ = std::exchange(next_leader_, {});
      is_leader_new_ = true;
    };
    town_.nodes.at(leader_)->mesh->AskCounts(on_answer);
    town_.nodes.at(leader_)->mesh->AskArrival(on_answer);
  }

  // ---- faults

  void Disturb() {
    const std::string id = AnyNode();
    const std::string other = AnyNode();
    MovingClient& client = AnyOf(clients_);
    const size_t dice = AnyOf(faults_);
    Note(fmt::format("fault {}: {}, {}, {}", dice, id, other, client.name()));
    // Seeds must stay for the others to find.
    if (dice == 0 && town_.nodes.size() > 2) Remove(id);
    if (dice == 1 && id != other) town_.Break(id, other);
    if (dice == 2) Elect();
    if (dice == 3) client.Break(/*parks=*/true);
    if (dice == 4) client.MissTarget();
    if (dice == 5) client.IgnoreGoAway();
    if (dice == 6) StartMissing();
    if (dice == 7 && drained_.size() + 2 < town_.nodes.size() && !drained_.contains(id)) Drain(id);
    if (dice == 9 && town_.nodes.size() > 2 && !drained_.contains(id)) {
      Remove(id);
      Start(id);
    }
    if (dice != 8 || drained_.empty()) return;
    client.Break(/*parks=*/false);
    client.Prefer(*drained_.begin());
  }
  bool HasFault(size_t kind) const { return !is_calm_ && std::ranges::count(faults_, kind) != 0; }
  void StartMissing() {
    for (const std::string& id : ids_) {
      if (!town_.nodes.contains(id)) Start(id);
    }
  }

  // ---- time

  void TurnOf(const std::string& id, size_t reactor) {
    HandDrivenCluster::Node& node = *town_.nodes.at(id);
    node.core.Turn(reactor);
    if (reactor == 0) node.mesh->EndTurn();
  }
  // What can happen next.
  std::vector<Action> Actions(const Stalls& stalls) {
    std::vector<Action> actions;
    const auto add = [&](size_t speed, std::function<void()> run) {
      if (!random_.Percent(stalls.percent))
        actions.push_back({speed << random_.Below(3), std::move(run)});
    };
    for (const auto& [id, node] : town_.nodes) {
      for (size_t reactor = 0; reactor < town_.reactors; ++reactor) {
        if (reactor != 0 && id == stalls.reactors_of) continue;
        add(reactor == 0 ? 40 : 20, [this, on = id, reactor] { TurnOf(on, reactor); });
        add(2, [this, on = id, reactor] { Publish(on, reactor); });
      }
      for (const auto& [to_id, to] : town_.nodes) {
        if (to_id == id) continue;
        for (const PeerStream stream :
             {PeerStream::kControl, PeerStream::kRecords, PeerStream::kLooks, PeerStream::kTrunk,
              PeerStream::kRelay}) {
          if (stream >= PeerStream::kTrunk && town_.regions[id].empty()) continue;
          if (stream == PeerStream::kLooks && to_id == stalls.questions_to) continue;
          add(8, [this, stream, from = node->address, at = to->address] {
            town_.network.Deliver(stream, from, at);
          });
        }
      }
    }
    for (MovingClient& client : clients_) {
      add(20, [&client] { client.StepUp(); });
      add(30, [&client] { client.StepDown(); });
      add(3, [this, &client] { client.Publish(AnyTopic()); });
      if (random_.OneIn(3)) add(1, [this, &client] { ChangeSubscription(client); });
    }
    add(8, [this] { Commit(); });
    add(2, [this] { Transfer(); });
    if (!stalls.questions_to.empty() && HasFault(2)) add(2, [this] { Elect(); });
    return actions;
  }
  void RunActions(const std::vector<Action>& actions, size_t steps) {
    std::vector<const Action*> lots;
    for (const Action& action : actions) lots.insert(lots.end(), action.speed, &action);
    for (; steps > 0 && !lots.empty(); --steps) {
      AnyOf(lots)->run();
      if (!stretched_node_.empty() && IsCutting(stretched_node_)) StretchCut();
    }
  }
  bool IsCutting(const std::string& id) const {
    const auto node = town_.nodes.find(id);
    return node != town_.nodes.end() && node->second->core.node.cut.Get() > cut_before_;
  }
  // One node hears of the cut late, and then the threads of one node fall behind.
  void StretchCut() {
    stretched_node_.clear();
    RunActions(Actions({.questions_to = AnyNode()}), random_.Between(300, 1500));
    RunActions(Actions({.reactors_of = AnyNode()}), random_.Between(500, 2500));
  }
  void Settle() {
    for (bool is_busy = true; is_busy;) {
      town_.Settle();
      is_busy = false;
      for (MovingClient& client : clients_) {
        while (client.StepUp() || client.StepDown()) is_busy = true;
      }
      // A client that finds only drained nodes never rests.
      is_busy = is_busy && drained_.size() < town_.nodes.size();
    }
  }
  void Tick() {
    town_.Tick();
    for (const auto& [id, node] : town_.nodes) Announce(id);
  }
  void Rest(Duration time) {
    for (Duration passed{0}; passed < time; passed += milliseconds(50)) {
      Tick();
      Settle();
    }
  }

  void Round() {
    faults_ = {random_.Below(10), random_.Below(10)};
    RunActions(Actions({}), 200);
    const std::string first = AnyOf(clients_).node_id().empty() ? AnyNode() : Busiest();
    Drain(first);
    stretched_node_ = random_.OneIn(2) ? first : "";
    cut_before_ = town_.nodes.at(first)->core.node.cut.Get();
    for (MovingClient& client : clients_) {
      if (!is_calm_ && random_.OneIn(8)) client.LoseLastFrames();
      client.set_dials(is_calm_ || !random_.OneIn(6));
    }
    if (town_.nodes.size() > 3 && random_.OneIn(4)) Drain(AnyNode());
    const size_t stalls = random_.Between(0, 15);
    for (int epoch = 0; epoch < 16; ++epoch) {
      // The move of another node has begun.
      if (epoch < 4 && random_.OneIn(8)) {
        core::CutNumber& cut = town_.nodes.at(AnyNode())->core.node.cut;
        cut.RaiseTo(cut.Get() + 1);
      }
      if (!is_calm_ && random_.OneIn(5)) Disturb();
      const std::vector<Action> actions = Actions({.percent = stalls});
      RunActions(actions, random_.Between(50, 500));
      if (is_calm_ && epoch % 8 == 7) Settle();
      if (is_calm_ ? epoch % 8 == 7 : random_.OneIn(3)) Tick();
      // Those that stand still do so for long.
      for (size_t ticks = !is_calm_ && random_.OneIn(16) ? 70 : 0; ticks > 0; --ticks) {
        Tick();
        RunActions(actions, 80);
      }
    }
    Settle();
    Rest(milliseconds(is_calm_ || random_.OneIn(2) ? 500 : 4000));
    for (MovingClient& client : clients_) client.set_dials(true);
    Settle();
    while (!drained_.empty()) EndDrain(std::string(*drained_.begin()));
    if (town_.nodes.size() < 3 || !town_.nodes.contains("a")) StartMissing();
    Rest(milliseconds(500));
  }
  std::string Busiest() {
    std::map<std::string, size_t> clients;
    for (const auto& [id, node] : town_.nodes) clients[id] = 0;
    for (const MovingClient& client : clients_) {
      if (!client.node_id().empty()) ++clients[client.node_id()];
    }
    return std::ranges::max_element(clients, {}, [](auto& each) { return each.second; })->first;
  }

  Prng random_;
  const bool is_calm_;
  LiveTruth truth_;
  std::vector<std::string> ids_;
  std::map<std::string, int> lives_;
  std::map<std::string, LoggedNode*> logs_;
  HandDrivenCluster town_;
  std::list<MovingClient> clients_;
  // By client, the id of a subscription that comes and goes.
  std::map<std::string, uint32_t> passing_;
  std::set<std::string> drained_;
  // The kinds of this round.
  std::array<size_t, 2> faults_{};
  // The node whose next cut is stretched, and its cut number before that.
  std::string stretched_node_;
  core::Cut cut_before_ = 0;
  std::string leader_ = "a";
  // Not empty: a transfer is under way, and nothing is committed.
  std::string next_leader_;
  bool is_leader_new_ = false;
  uint64_t term_ = 0;
  SessionMovesResult result_;
};

}  // namespace

SessionMovesResult RunSessionMoves(uint64_t seed) { return World(seed).Run(); }

}  // namespace belfry::sim
