// SPDX-License-Identifier: Apache-2.0
//
// 20 application servers with 500 members each, on a cluster with three copies. All want one lease.
//
// H1: servers are killed, frozen and replaced. Their members leave, those of the others
// stay, and no lease number is given twice.
// H3: nodes are killed and frozen, leaders among them; links are cut one way, all nodes restart,
// and the number of replicas changes. Nobody leaves, and the lease stays. A server that is cut off
// with its node stops before another one gets the lease, and that node answers no read with an old
// value.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <sstream>

#include "tests/fault/test_program.h"
#include "tests/fault/town.h"
#include "tests/fault/traffic.h"
#include "tests/support/presence_log.h"

namespace belfry::test {
namespace {

constexpr size_t kServers = 20;
constexpr size_t kMembers = 500;

class MemberServers {
 public:
  MemberServers(std::chrono::seconds leave_after, const std::string& heartbeat,
                size_t servers = kServers)
      : leave_after_(leave_after), town_(3, {"session.heartbeat=" + heartbeat}, true, 3) {
    EXPECT_TRUE(town_.WaitUntilJoined() && town_.WaitUntilWhole());
    const ProgramResult set = RunProgram(
        {"belfry", "--server", town_.address(0), "topic", "set", "log.>", "--keys", "100000"});
    EXPECT_EQ(set.exit_status, 0) << set.err;
    watcher_ = Client::Create(QuickOptions(town_.address(0), {town_.address(1), town_.address(2)}));
    room_.emplace(*watcher_, "log.room");
    // With a key of its own it leaves a node that is cut off.
    watching_ = watcher_->Join("log.watchers", "watcher", "");
    for (size_t server = 0; server < servers; ++server) Add();
    EXPECT_EQ(room_->Take(servers * kMembers).size(), servers * kMembers);
  }

  Town& town() { return town_; }

  // Returns its name.
  std::string Add(const std::vector<std::string>& where = {}) {
    const std::string name = "s" + std::to_string(added_++);
    std::vector<std::string> words = {"member_server", name, std::to_string(kMembers),
                                      std::to_string(leave_after_.count() * 1000)};
    for (int node = 0; node < town_.size(); ++node) words.push_back(town_.address(node));
    servers_.try_emplace(name, words, folder_.Path(name), where);
    return name;
  }
  void Signal(const std::string& name, int signal) { servers_.at(name).Signal(signal); }
  void Kill(const std::string& name) {
    servers_.erase(name);
    killed_at_[name] = std::chrono::steady_clock::now().time_since_epoch().count();
  }
  void SetReplicas(const std::string& count) {
    EXPECT_TRUE(WaitFor([&] {
      return RunProgram({"belfry", "--server", town_.address(0), "--timeout", "60s", "topic", "set",
                         "log.>", "--replicas", count})
                 .exit_status == 0;
    }));
  }

  // By number, from what the servers have printed.
  std::map<uint64_t, std::string> Leases() const {
    std::map<uint64_t, std::string> leases;
    for (const Tenure& tenure : Tenures()) {
      EXPECT_EQ(leases.emplace(tenure.number, tenure.server).first->second, tenure.server)
          << "two hold lease " << tenure.number;
    }
    return leases;
  }
  // It holds only if no server was frozen.
  void ExpectNoOverlap() const {
    const std::vector<Tenure> tenures = Tenures();
    for (size_t next = 1; next < tenures.size(); ++next) {
      EXPECT_LE(tenures[next - 1].end, tenures[next].begin)
          << tenures[next - 1].server << " and " << tenures[next].server << " overlap";
    }
  }
  // A read through this node fails, or has what was stored before it began.
  void ExpectNoStaleRead(Client& reader) {
    const std::string value = std::to_string(++writes_);
    EXPECT_TRUE(WaitFor([&] { return watcher_->Put("log.leases", "mark", value).get().ok(); }));
    Error error;
    const auto read = reader.Get("log.leases", "mark", &error, std::chrono::seconds(2));
    EXPECT_TRUE(error || (read && read->payload() == value));
  }
  // Waits until the latest lease is that of a server other than `but`.
  std::string Owner(const std::string& but = "") const {
    std::string owner;
    EXPECT_TRUE(WaitFor([&] {
      const auto leases = Leases();
      if (!leases.empty()) owner = leases.rbegin()->second;
      return !owner.empty() && owner != but;
    }));
    return owner;
  }

  // The next events are these of all members of one server, and no others.
  void Expect(const std::string& event, const std::string& name) {
    std::multiset<std::string> expected;
    for (size_t member = 0; member < kMembers; ++member) {
      expected.insert(event + " " + name + "-" + std::to_string(member));
    }
    const std::vector<std::string> seen = room_->Take(kMembers);
    EXPECT_TRUE(std::multiset(seen.begin(), seen.end()) == expected)
        << seen.size() << " events instead of " << event << " " << name << ", the last "
        << (seen.empty() ? "" : seen.back());
  }
  void ExpectAllThere() {
    EXPECT_EQ(room_->mirror().size(), servers_.size() * kMembers);
    EXPECT_TRUE(WaitFor([&] { return watcher_->Count("log.room") == servers_.size() * kMembers; }));
  }

 private:
  struct Tenure {
    std::string server;
    uint64_t number = 0;
    int64_t begin = 0;
    int64_t end = 0;
  };

  // From what the servers have printed, by their beginning.
  std::vector<Tenure> Tenures() const {
    std::vector<Tenure> tenures;
    for (size_t server = 0; server < added_; ++server) {
      const std::string name = "s" + std::to_string(server);
      const int64_t end = killed_at_.contains(name) ? killed_at_.at(name) : INT64_MAX;
      std::istringstream lines(ReadFile(folder_.Path(name)));
      uint64_t number = 0;
      for (int64_t time = 0; lines >> number >> time;) {
        if (number != 0) tenures.push_back({name, number, time, end});
        if (number == 0) tenures.back().end = time;
      }
    }
    std::sort(tenures.begin(), tenures.end(),
              [](const Tenure& one, const Tenure& other) { return one.begin < other.begin; });
    return tenures;
  }

  const std::chrono::seconds leave_after_;
  Town town_;
  const TempFolder folder_;
  std::map<std::string, TestProgram> servers_;
  std::map<std::string, int64_t> killed_at_;
  size_t added_ = 0;
  int writes_ = 0;
  std::unique_ptr<Client> watcher_;
  Hold watching_;
  std::optional<PresenceLog> room_;
};

TEST(H1Servers, TheirMembersLeaveAndTheLeaseGoesOn) {
  MemberServers servers(std::chrono::seconds(3), "1s");
  for (int round = 0; round < Rounds(2, 40) && !HasFailure(); ++round) {
    const std::string owner = servers.Owner();
    const bool kills = round % 2 == 0;
    const auto began = std::chrono::steady_clock::now();
    // To its node, a frozen process is one that is cut off.
    kills ? servers.Kill(owner) : servers.Signal(owner, SIGSTOP);
    servers.Expect("gone", owner);
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    std::cout << "H1: " << (kills ? "killed" : "frozen")
              << ", leave_after 3 s, heartbeat 1 s: gone after " << took.count() << " s\n";
    servers.Owner(/*but=*/owner);
    if (!kills) servers.Signal(owner, SIGCONT);
    servers.Expect("joined", kills ? servers.Add() : owner);
    servers.ExpectAllThere();
  }
  servers.Leases();
}

TEST(H3Nodes, NobodyLeaves) {
  MemberServers servers(std::chrono::seconds(10), "1s");
  Town& town = servers.town();
  const std::string owner = servers.Owner();
  // Each node in turn, so also the leader of each topic.
  for (int round = 0; round < Rounds(3, 30) && !HasFailure(); ++round) {
    const int node = round % 3;
    const bool kills = round % 4 != 1;
    kills ? town.broker(node).Kill() : town.broker(node).Signal(SIGSTOP);
    EXPECT_TRUE(town.WaitUntilMissed(node));
    // Its members leave after leave_after; by then so would all that were taken for gone.
    const std::string witness = servers.Add();
    servers.Expect("joined", witness);
    servers.Kill(witness);
    servers.Expect("gone", witness);
    kills ? town.broker(node).Start() : town.broker(node).Signal(SIGCONT);
    ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
    servers.ExpectAllThere();
  }
  EXPECT_EQ(servers.Leases().size(), 1u);
  // A later leader has found the holders that wrote before its time.
  servers.Kill(owner);
  servers.Expect("gone", owner);
  servers.Owner(/*but=*/owner);
}

TEST(H3Nodes, AHolderThatIsCutOffStopsBeforeTheNextBegins) {
  MemberServers servers(std::chrono::seconds(3), "1s", /*servers=*/0);
  Town& town = servers.town();
  // Each node in turn, so also the leader of each topic.
  for (int round = 0; round < Rounds(3, 30) && !HasFailure(); ++round) {
    const int node = round % 3;
    const std::string stranded = servers.Add(town.Beside(node));
    servers.Expect("joined", stranded);
    EXPECT_TRUE(WaitFor([&] { return servers.Owner() == stranded; }));
    const std::string waiter = servers.Add();
    servers.Expect("joined", waiter);
    const auto reader = Client::Create(QuickOptions(town.address(node)));
    servers.ExpectNoStaleRead(*reader);

    town.Isolate(node);
    servers.ExpectNoStaleRead(*reader);
    servers.Expect("gone", stranded);
    EXPECT_EQ(servers.Owner(/*but=*/stranded), waiter);
    servers.ExpectNoOverlap();
    Mirror late = reader->Mirror(Wildcard("log.>"));

    town.Heal();
    ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
    ASSERT_TRUE(late.WaitUntilComplete(std::chrono::seconds(60)));
    EXPECT_TRUE(late.Get("log.room", waiter + "-0"));
    servers.Expect("joined", stranded);
    servers.ExpectAllThere();
    for (const std::string& server : {stranded, waiter}) {
      servers.Kill(server);
      servers.Expect("gone", server);
    }
  }
  servers.ExpectNoOverlap();
}

TEST(H3Nodes, NobodyLeavesForCutsRestartsOrReplicas) {
  MemberServers servers(std::chrono::seconds(10), "1s", /*servers=*/4);
  Town& town = servers.town();
  const auto reader = Client::Create(QuickOptions(town.address(0)));
  const auto leave_after_passes = [&servers] {
    const std::string witness = servers.Add();
    servers.Expect("joined", witness);
    servers.Kill(witness);
    servers.Expect("gone", witness);
  };
  for (int round = 0; round < Rounds(3, 36) && !HasFailure(); ++round) {
    if (round % 3 == 0) {
      const int node = round / 3 % 3;
      for (const int other : {node + 1, node + 2}) town.CutOneWay(node, other % 3);
    } else if (round % 3 == 1) {
      town.RestartAll();
    } else {
      servers.SetReplicas("1");
      servers.SetReplicas("3");
    }
    servers.ExpectNoStaleRead(*reader);
    leave_after_passes();
    town.Heal();
    ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
    servers.ExpectAllThere();
  }
  EXPECT_EQ(servers.Leases().size(), 1u);
  servers.ExpectNoOverlap();
}

TEST(H3Nodes, MembersInMemoryReturnWhenTheirNodeIsLost) {
  Town town(3, {}, true, 3);
  ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
  ASSERT_EQ(
      RunProgram({"belfry", "--server", town.address(0), "topic", "set", "mem.>", "--keys", "10"})
          .exit_status,
      0);
  // Their node stays, so they keep their sessions.
  const auto server = Client::Create(QuickOptions(town.address(0)));
  auto closed = Client::Create(QuickOptions(town.address(0)));
  Mirror rooms = server->Mirror(Wildcard("mem.>"));
  constexpr size_t kRooms = 30;
  std::vector<Hold> members;
  for (size_t room = 0; room < 2 * kRooms; ++room) {
    Client& client = room < kRooms ? *server : *closed;
    members.push_back(client.Join("mem." + std::to_string(room), "ann", "",
                                  {.leave_after = std::chrono::seconds(2)}));
  }
  ASSERT_TRUE(WaitFor([&] { return rooms.size() == 2 * kRooms; }));
  town.broker(1).Kill();
  closed.reset();
  const auto are_exact = [&] {
    for (size_t room = 0; room < 2 * kRooms; ++room) {
      const std::string topic = "mem." + std::to_string(room);
      const size_t expected = room < kRooms ? 1 : 0;
      if (server->Count(topic) != expected || rooms.Values(topic).size() != expected) return false;
    }
    return true;
  };
  EXPECT_TRUE(WaitFor(are_exact)) << rooms.size();
}

}  // namespace
}  // namespace belfry::test
