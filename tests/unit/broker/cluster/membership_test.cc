// SPDX-License-Identifier: Apache-2.0
//
// Memberships that dial each other by hand: a Town holds some nodes and carries their Hellos and
// member lists, as a mesh would.
#include "broker/cluster/membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

namespace belfry::cluster {
namespace {

using peer::v1::Hello;
using peer::v1::Members;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

MembershipOptions OptionsOf(std::string node_id, int port, uint64_t incarnation = 1) {
  return {.cluster_id = "town",
          .node_id = std::move(node_id),
          .incarnation = incarnation,
          .peer_address = "0.0.0.0:" + std::to_string(port),
          .client_address = "0.0.0.0:" + std::to_string(port + 1000),
          .redis_address = "0.0.0.0:" + std::to_string(port + 2000),
          .has_replay = {}};
}

class Town {
 public:
  struct Node {
    explicit Node(MembershipOptions options) : members(std::move(options)) {}
    Membership members;
    // Connections that this node dialled.
    std::vector<Membership::Dial> standing{};
    bool up = true;
  };

  Node& Add(MembershipOptions options, const std::vector<std::string>& seeds) {
    nodes_.push_back(std::make_unique<Node>(std::move(options)));
    nodes_.back()->members.SetSeeds(seeds, now_);
    return *nodes_.back();
  }

  // Every node dials whom it wants to, and news go round.
  void Tick() {
    now_ += milliseconds(50);
    for (const auto& node : nodes_) {
      if (!node->up) continue;
      for (const Membership::Dial& dial : node->members.TakeDials(now_)) Connect(*node, dial);
      Members news;
      if (!node->members.TakeNews(news)) continue;
      for (const auto& other : nodes_) {
        for (const Membership::Dial& dial : other->standing) {
          if (At(dial.address) == node.get()) other->members.OnMembers(news, dial.address, now_);
        }
      }
    }
  }
  void Run(Duration time) {
    for (const Instant end = now_ + time; now_ < end;) Tick();
  }

  // The process ends; what it was connected with notices.
  void Kill(Node& node) {
    node.up = false;
    for (const auto& other : nodes_) {
      std::erase_if(other->standing, [&](const Membership::Dial& dial) {
        if (dial.node_id != node.members.options().node_id) return false;
        other->members.OnDialOver(dial, Unavailable("connection lost"), now_);
        return true;
      });
    }
    for (const Membership::Dial& dial : node.standing) {
      At(dial.address)->members.OnCallOver(node.members.options().node_id, now_);
    }
    node.standing.clear();
  }

  Instant now() const { return now_; }

 private:
  Node* At(const std::string& address) {
    const std::string port = address.substr(address.rfind(':'));
    for (const auto& node : nodes_) {
      const std::string& own = node->members.options().peer_address;
      if (node->up && own.substr(own.rfind(':')) == port) return node.get();
    }
    return nullptr;
  }

  void Connect(Node& from, const Membership::Dial& dial) {
    Node* const to = At(dial.address);
    if (to == nullptr) {
      return from.members.OnDialOver(dial, Unavailable("connection refused"), now_);
    }
    Hello hello;
    from.members.FillHello(hello, dial.node_id);
    if (const Status status = to->members.OnCall(hello, "127.0.0.1:50000", now_); !status.ok()) {
      return from.members.OnDialOver(dial, status, now_);
    }
    Hello answer;
    to->members.FillHello(answer);
    const Status status = from.members.OnAnswer(dial, answer, now_);
    if (status.ok()) {
      Members all;
      to->members.FillMembers(all);
      from.members.OnMembers(all, dial.address, now_);
    }
    if (status.ok() && !dial.node_id.empty()) return from.standing.push_back(dial);
    if (!dial.node_id.empty()) to->members.OnCallOver(from.members.options().node_id, now_);
    from.members.OnDialOver(dial, status, now_);
  }

  std::vector<std::unique_ptr<Node>> nodes_;
  Instant now_ = Instant(seconds(1000));
};

// "b c": whom the node is connected with, both ways.
std::string Connected(const Town::Node& node) {
  std::string names;
  for (const auto& [node_id, member] : node.members.members()) {
    if (!member.dialled || member.calling != 1) continue;
    names += names.empty() ? node_id : " " + node_id;
  }
  return names;
}

class MembershipTest : public testing::Test {
 protected:
  // Three nodes, all joined by a's address.
  void SetUp() override {
    a_ = &town_.Add(OptionsOf("a", 1), {});
    b_ = &town_.Add(OptionsOf("b", 2), {"127.0.0.1:1"});
    c_ = &town_.Add(OptionsOf("c", 3), {"127.0.0.1:1"});
  }
  // One of another cluster, by a.
  Town::Node& AddRefused() {
    MembershipOptions options = OptionsOf("d", 4);
    options.cluster_id = "village";
    Town::Node& d = town_.Add(options, {"127.0.0.1:1"});
    town_.Run(seconds(1));
    EXPECT_NE(d.members.refusal(), "");
    return d;
  }

  Town town_;
  Town::Node* a_ = nullptr;
  Town::Node* b_ = nullptr;
  Town::Node* c_ = nullptr;
};

TEST_F(MembershipTest, OneSeedJoinsAll) {
  EXPECT_FALSE(a_->members.searching());
  EXPECT_TRUE(b_->members.searching());
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(*a_), "b c");
  EXPECT_EQ(Connected(*b_), "a c");
  EXPECT_EQ(Connected(*c_), "a b");
  EXPECT_FALSE(b_->members.searching());
  // All interfaces became the address that the connection came from.
  EXPECT_EQ(b_->members.members().at("c").peer_address, "127.0.0.1:3");
  EXPECT_EQ(b_->members.members().at("c").client_address, "127.0.0.1:1003");
  EXPECT_EQ(b_->members.members().at("c").redis_address, "127.0.0.1:2003");
}

TEST_F(MembershipTest, ANodeThatIsKilledIsDialledUntilItIsBack) {
  town_.Run(seconds(1));
  town_.Kill(*c_);
  town_.Run(seconds(20));
  EXPECT_EQ(Connected(*a_), "b");
  EXPECT_THAT(a_->members.members().at("c").problem, HasSubstr("refused"));
  // Its new life knows nobody and has no seeds.
  Town::Node& again = town_.Add(OptionsOf("c", 3, 2), {});
  town_.Run(seconds(12));
  EXPECT_EQ(Connected(*a_), "b c");
  EXPECT_EQ(Connected(again), "a b");
  EXPECT_EQ(a_->members.members().at("c").problem, "");
}

TEST_F(MembershipTest, ANodeThatLeftIsNotDialledUntilItIsBack) {
  town_.Run(seconds(1));
  c_->members.Leave();
  a_->members.OnGoodbye("c");
  b_->members.OnGoodbye("c");
  town_.Kill(*c_);
  EXPECT_TRUE(c_->members.TakeDials(town_.now() + hours(1)).empty());
  for (int i = 0; i < 200; ++i) {
    town_.Run(milliseconds(50));
    EXPECT_EQ(b_->members.members().at("c").problem, "connection lost");
  }
  // Who comes now has nobody to wait for.
  Town::Node& d = town_.Add(OptionsOf("d", 4), {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(d), "a b");
  EXPECT_FALSE(d.members.searching());
  Town::Node& again = town_.Add(OptionsOf("c", 3, 2), {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(again), "a b d");
  EXPECT_FALSE(a_->members.members().at("c").left);
}

TEST_F(MembershipTest, WhoMissedAGoodbyeIsToldOfIt) {
  town_.Run(seconds(1));
  town_.Kill(*c_);
  a_->members.OnGoodbye("c");
  town_.Run(milliseconds(100));
  EXPECT_TRUE(b_->members.members().at("c").left);
}

TEST_F(MembershipTest, ItsOwnAddressAmongTheSeedsIsHarmless) {
  Town::Node& d =
      town_.Add(OptionsOf("d", 4), {"127.0.0.1:1", "127.0.0.1:4", "127.0.0.1:5", "10.0.0.1:4"});
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(d), "a b c");
  EXPECT_FALSE(d.members.searching());
  EXPECT_EQ(d.members.refusal(), "");
  EXPECT_EQ(d.members.members().count("d"), 0U);
}

TEST_F(MembershipTest, AnotherClusterIsRefusedOnBothSides) {
  MembershipOptions options = OptionsOf("d", 4);
  options.cluster_id = "village";
  Town::Node& d = town_.Add(options, {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(d), "");
  EXPECT_EQ(d.members.refusal(),
            "127.0.0.1:1: node \"d\" at 127.0.0.1:4 belongs to cluster \"village\", node \"a\" to "
            "cluster \"town\"; set the same cluster.id on both, or remove the other node's address "
            "from cluster.seeds, and restart");
  EXPECT_EQ(d.members.searching_for(), "any node in cluster.seeds (" + d.members.refusal() + ")");
  EXPECT_EQ(a_->members.members().count("d"), 0U);
  // For a's log: the same text.
  EXPECT_EQ("127.0.0.1:1: " + a_->members.TakeRefusals().at(0), d.members.refusal());
  EXPECT_TRUE(a_->members.TakeRefusals().empty());
}

TEST_F(MembershipTest, ANodeThatKeepsTopicsWithReplayIsInNoCluster) {
  MembershipOptions options = OptionsOf("d", 4);
  bool keeps = true;
  options.has_replay = [&] { return keeps; };
  Town::Node& d = town_.Add(options, {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(d), "");
  EXPECT_THAT(d.members.refusal(), HasSubstr("node \"d\" stores its replay topics"));
  keeps = false;
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(d), "a b c");
  EXPECT_EQ(d.members.refusal(), "");
}

// Two ways lead from a node to another, and the older news may take the longer one.
// Who has missed a change of [[topics]] takes it over; who has others of nobody's making does not.
TEST_F(MembershipTest, OtherTopicsAreNoHindranceIfOneHasChangedThem) {
  constexpr uint64_t kNodes = uint64_t{7} << 32;
  const auto let_in = [&](uint64_t digest, uint64_t version) {
    Town town;
    const auto options = [](std::string id, int port, uint64_t digest_of, uint64_t version_of) {
      MembershipOptions made = OptionsOf(std::move(id), port);
      made.logs_digest = digest_of;
      made.rules_version = version_of;
      return made;
    };
    town.Add(options("a", 1, kNodes | 1, 2), {});
    Town::Node& other = town.Add(options("b", 2, digest, version), {"127.0.0.1:1"});
    town.Run(seconds(1));
    return other.members.let_in();
  };
  EXPECT_TRUE(let_in(kNodes | 1, 2));
  EXPECT_TRUE(let_in(kNodes | 2, 1)) << "a new node";
  EXPECT_TRUE(let_in(kNodes | 2, 3)) << "changed while the other one was away";
  EXPECT_FALSE(let_in(kNodes | 2, 2)) << "another cluster";
  EXPECT_FALSE(let_in(kNodes | 2, 0)) << "an older version";
  EXPECT_FALSE(let_in((uint64_t{8} << 32) | 1, 3)) << "other cluster.nodes";
}

TEST_F(MembershipTest, AnUndrainedNodeIsReportedWithoutATick) {
  town_.Run(seconds(5));
  a_->members.TakeMoved();
  peer::v1::Service service;
  service.set_clients(true);
  b_->members.SetService(service);
  for (const bool is_news : {true, false}) {
    a_->members.OnService("b", b_->members.service());
    EXPECT_EQ(a_->members.TakeMoved(), is_news);
  }
}

TEST_F(MembershipTest, OldNewsDoNotUndoWhatANodeTellsOfItself) {
  town_.Run(seconds(5));
  Hello late;
  b_->members.FillHello(late, "a");
  peer::v1::Service service;
  service.set_drained(true);
  EXPECT_TRUE(b_->members.SetService(service));
  EXPECT_FALSE(b_->members.SetService(service)) << "that is known";
  a_->members.OnService("b", b_->members.service());
  ASSERT_TRUE(a_->members.OnCall(late, "127.0.0.1:50000", town_.now()).ok());
  EXPECT_TRUE(a_->members.members().at("b").service.drained());
  a_->members.OnCallOver("b", town_.now());
  // Its next life begins anew.
  late.mutable_self()->set_incarnation(99);
  town_.Kill(*b_);
  ASSERT_TRUE(a_->members.OnCall(late, "127.0.0.1:50000", town_.now()).ok());
  EXPECT_FALSE(a_->members.members().at("b").service.drained());
}

// One reason at a time, though each of them says it in words of its own.
TEST_F(MembershipTest, TheFirstWhoRefusesSpeaksForAll) {
  town_.Run(seconds(5));
  MembershipOptions options = OptionsOf("d", 4);
  options.cluster_id = "village";
  const Town::Node& d = town_.Add(std::move(options), {"127.0.0.1:1", "127.0.0.1:2"});
  town_.Run(seconds(1));
  const std::string first = d.members.refusal();
  EXPECT_THAT(first, HasSubstr("cluster.id"));
  for (int step = 0; step < 400; ++step) {
    town_.Tick();
    ASSERT_EQ(d.members.refusal(), first);
  }
}

TEST_F(MembershipTest, ARefusalEndsWithWhoRefused) {
  Town::Node& d = AddRefused();
  town_.Kill(*a_);
  town_.Run(seconds(10));
  EXPECT_EQ(d.members.refusal(), "");
  EXPECT_FALSE(d.members.let_in());
}

// As the text of the refusal advises.
TEST_F(MembershipTest, ARefusalEndsWhenItsAddressIsNoSeedAnyMore) {
  Town::Node& d = AddRefused();
  d.members.SetSeeds({}, town_.now());
  town_.Run(seconds(1));
  EXPECT_EQ(d.members.refusal(), "");
}

TEST_F(MembershipTest, ANodeThatKnowsOthersIsNotKeptOutByOne) {
  MembershipOptions options = OptionsOf("other", 5);
  options.cluster_id = "village";
  town_.Add(options, {});
  Town::Node& d = town_.Add(OptionsOf("d", 4), {"127.0.0.1:5", "127.0.0.1:1"});
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(d), "a b c");
  EXPECT_EQ(d.members.refusal(), "");
  EXPECT_FALSE(d.members.searching());
}

TEST_F(MembershipTest, TheSameIdTwiceIsRefusedUntilTheOldOneIsDead) {
  town_.Run(seconds(1));
  Town::Node& twin = town_.Add(OptionsOf("c", 4, 2), {"127.0.0.1:1"});
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(twin), "");
  EXPECT_THAT(twin.members.refusal(),
              HasSubstr("node.id \"c\" is in use by the node at 127.0.0.1:3"));
  EXPECT_EQ(Connected(*a_), "b c");
  EXPECT_EQ(a_->members.members().at("c").incarnation, 1U);
  town_.Kill(*c_);
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(twin), "a b");
  EXPECT_EQ(twin.members.refusal(), "");
  EXPECT_EQ(a_->members.members().at("c").peer_address, "127.0.0.1:4");
}

TEST_F(MembershipTest, ACopyOfADiskIsRefusedWhileTheOtherOneIsThere) {
  peer::v1::Service service;
  service.set_replica_id(7);
  c_->members.SetService(service);
  town_.Run(seconds(1));
  Town::Node& copy = town_.Add(OptionsOf("d", 4), {"127.0.0.1:1", "127.0.0.1:3"});
  copy.members.SetService(service);
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(copy), "");
  EXPECT_THAT(copy.members.refusal(), HasSubstr("nodes \"c\" and \"d\" have the same data"));
  EXPECT_EQ(Connected(*a_), "b c");
  // It has the disk, and only another name.
  town_.Kill(*c_);
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(copy), "a b");
}

TEST_F(MembershipTest, ANodeThatFindsItsOwnIdElsewhereSaysWhere) {
  Town::Node& twin = town_.Add(OptionsOf("a", 4, 2), {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_THAT(twin.members.refusal(), HasSubstr("two nodes have the node.id \"a\""));
}

TEST_F(MembershipTest, VersionsThatDoNotMeetAreRefused) {
  Hello hello;
  b_->members.FillHello(hello, "a");
  hello.set_min_version(3);
  hello.set_max_version(4);
  const Status status = a_->members.OnCall(hello, "127.0.0.1:50000", town_.now());
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(MessageOf(status), HasSubstr("speaks versions 3 to 4 of the peer protocol"));
  hello.set_min_version(1);
  EXPECT_TRUE(a_->members.OnCall(hello, "127.0.0.1:50000", town_.now()).ok());
}

TEST_F(MembershipTest, OfTheNodesThatSpeakOnlyVersion1ThoseOf06AreLetIn) {
  Hello hello;
  b_->members.FillHello(hello, "a");
  hello.set_max_version(1);
  EXPECT_THAT(MessageOf(a_->members.OnCall(hello, "127.0.0.1:50000", town_.now())),
              HasSubstr("through 0.6, or with all nodes stopped"));
  hello.mutable_self()->mutable_service()->set_moves_sessions(true);
  EXPECT_TRUE(a_->members.OnCall(hello, "127.0.0.1:50000", town_.now()).ok());
}

TEST_F(MembershipTest, AnAddressThatChangedHandsShowsNobodyTheLinkOfAnother) {
  town_.Run(seconds(1));
  town_.Kill(*c_);
  // Another node has the address now.
  Town::Node& d = town_.Add(OptionsOf("d", 3), {"127.0.0.1:1"});
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(*a_), "b d");
  EXPECT_EQ(Connected(d), "a b");
  EXPECT_EQ(a_->members.members().at("c").problem, "this is node \"d\", not \"c\"");
}

TEST_F(MembershipTest, AClientListenerAmongTheSeedsIsNamedAsSuch) {
  Membership members(OptionsOf("d", 4));
  members.SetSeeds({"127.0.0.1:7450"}, town_.now());
  const auto dials = members.TakeDials(town_.now());
  ASSERT_EQ(dials.size(), 1U);
  members.OnDialOver(dials[0], Unimplemented("unknown method"), town_.now());
  EXPECT_THAT(members.refusal(), HasSubstr("listen.peer"));
}

TEST_F(MembershipTest, WhoIsGoneForGoodIsForgottenByAll) {
  town_.Run(seconds(1));
  town_.Kill(*c_);
  town_.Run(milliseconds(100));
  // It hears of c, and never meets it.
  Town::Node& d = town_.Add(OptionsOf("d", 4), {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(d.members.members().count("c"), 1U);
  std::vector<std::string> forgotten;
  for (int minutes = 0; minutes < 70; ++minutes) {
    town_.Run(std::chrono::minutes(1));
    for (Town::Node* node : {a_, b_, &d}) {
      for (const std::string& id : node->members.TakeForgotten(town_.now())) {
        forgotten.push_back(id);
      }
    }
  }
  EXPECT_THAT(forgotten, testing::ElementsAre("c", "c", "c"));
  EXPECT_EQ(Connected(*a_), "b d");
  // Nobody gives it back.
  Town::Node& e = town_.Add(OptionsOf("e", 5), {"127.0.0.1:1"});
  town_.Run(seconds(1));
  EXPECT_EQ(e.members.members().count("c"), 0U);
}

TEST_F(MembershipTest, ANewcomerTakesThePlaceOfOneThatIsAway) {
  MembershipOptions options = OptionsOf("small", 6);
  options.peers_max = 2;
  Town::Node& small = town_.Add(options, {});
  for (Town::Node* node : {a_, b_}) node->members.SetSeeds({"127.0.0.1:6"}, town_.now());
  c_->members.SetSeeds({}, town_.now());
  town_.Run(seconds(1));
  EXPECT_EQ(Connected(small), "a b");
  c_->members.SetSeeds({"127.0.0.1:6"}, town_.now());
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(small), "a b");
  EXPECT_THAT(c_->members.refusal(), HasSubstr("already has 2 peers, the maximum for a cluster"));
  town_.Kill(*a_);
  town_.Run(seconds(10));
  EXPECT_EQ(Connected(small), "b c");
  EXPECT_THAT(small.members.TakeForgotten(town_.now()), testing::ElementsAre("a"));
}

TEST_F(MembershipTest, OneThatCannotDialBackKeepsTheOthersSearching) {
  Membership members(OptionsOf("d", 4));
  EXPECT_TRUE(members.searching());
  members.SetSeeds({"127.0.0.1:1"}, town_.now());
  const auto ask = members.TakeDials(town_.now());
  ASSERT_EQ(ask.size(), 1U);
  Hello answer;
  a_->members.FillHello(answer);
  ASSERT_TRUE(members.OnAnswer(ask[0], answer, town_.now()).ok());
  members.OnDialOver(ask[0], Status(), town_.now());
  const auto dials = members.TakeDials(town_.now());
  ASSERT_EQ(dials.size(), 1U);
  EXPECT_EQ(dials[0].node_id, "a");
  ASSERT_TRUE(members.OnAnswer(dials[0], answer, town_.now()).ok());
  EXPECT_EQ(members.searching_for(), "node a to connect back to 0.0.0.0:4");
  Hello call;
  a_->members.FillHello(call, "d");
  ASSERT_TRUE(members.OnCall(call, "127.0.0.1:50001", town_.now()).ok());
  EXPECT_FALSE(members.searching());
}

TEST_F(MembershipTest, ANodeThatOthersCannotReachIsToldSo) {
  Hello hello;
  b_->members.FillHello(hello, "a");
  hello.mutable_self()->set_peer_address("127.0.0.1:7451");
  const Status status = a_->members.OnCall(hello, "10.0.0.2:50000", town_.now());
  EXPECT_THAT(MessageOf(status), HasSubstr("listen.peer = \"127.0.0.1:7451\" cannot be reached"));
  // Clients that stay on its machine are its own matter.
  hello.mutable_self()->set_peer_address("0.0.0.0:7451");
  hello.mutable_self()->set_client_address("127.0.0.1:7450");
  ASSERT_TRUE(a_->members.OnCall(hello, "10.0.0.2:50000", town_.now()).ok());
  EXPECT_EQ(a_->members.members().at("b").peer_address, "10.0.0.2:7451");
  EXPECT_EQ(a_->members.members().at("b").client_address, "");
}

TEST_F(MembershipTest, NamesAndAddressesFromOutsideAreChecked) {
  Hello hello;
  b_->members.FillHello(hello, "a");
  hello.mutable_self()->set_node_id("b\nlog line");
  Status status = a_->members.OnCall(hello, "127.0.0.1:50000", town_.now());
  EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
  EXPECT_THAT(MessageOf(status), HasSubstr("b\\u000Alog line"));
  hello.mutable_self()->set_node_id("b");
  hello.mutable_self()->set_peer_address("nowhere");
  status = a_->members.OnCall(hello, "127.0.0.1:50000", town_.now());
  EXPECT_THAT(MessageOf(status), HasSubstr("advertises no valid peer address"));
  Members members;
  members.add_members()->set_node_id("");
  members.add_members()->set_node_id("no-address");
  members.add_members()->set_node_id("a");
  a_->members.OnMembers(members, "127.0.0.1:2", town_.now());
  EXPECT_TRUE(a_->members.members().empty());
}

}  // namespace
}  // namespace belfry::cluster
