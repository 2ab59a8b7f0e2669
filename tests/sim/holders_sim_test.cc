// SPDX-License-Identifier: Apache-2.0
//
// Clients join, leave and acquire while their connections break, their processes die, leaders
// change, and nodes hear of all that late. The product's ReplicaStore and HolderWatch run on two
// nodes.
//
//     a value stays for at least leave_after from its holder's last write
//     a client that is always connected loses nothing
//     a lease has one holder, and each new one has a greater number
//     in the end the holders of each key are the living clients that want it
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>
#include <string>

#include "broker/core/node/mutant.h"
#include "broker/store/entries/holder_watch.h"
#include "common/wire/header_block.h"
#include "tests/sim/folder.h"
#include "tests/sim/group_copy.h"

namespace belfry::sim {
namespace {

class HoldersWorld final : private core::CommitListener {
 public:
  explicit HoldersWorld(uint64_t seed) : random_(seed) {
    for (size_t number = 0; number < nodes_.size(); ++number) {
      nodes_[number] = std::make_unique<Node>(*this, fmt::format("{}/{}", folder_.path(), number));
    }
    for (Client& client : clients_) client.holder = NewHolder();
    for (const auto& node : nodes_) Inform(*node);
    nodes_[0]->copy.Lead();
  }
  ~HoldersWorld() override {
    for (const auto& node : nodes_) {
      node->copy.Depose(false);
      while (node->sweeping.busy()) node->sweeping.Resume();
    }
  }

  // What went wrong first; empty: nothing.
  std::string Run() {
    for (int step = 0; step < kSteps && problem_.empty(); ++step) {
      if (random_.OneIn(12)) Disturb();
      Step();
    }
    for (Client& client : clients_) client.connected = true;
    for (int step = 0; step < kSteps && problem_.empty(); ++step) Step();
    for (const std::string& key : kKeys) {
      Holders wanted;
      for (const Client& client : clients_) {
        if (client.wants.contains(key)) wanted.insert(client.holder);
      }
      const Holders& are = values_[key];
      const bool exact = key == kLease ? are.size() == std::min<size_t>(wanted.size(), 1) &&
                                             std::ranges::includes(wanted, are)
                                       : are == wanted;
      if (!exact) Fail(fmt::format("{} is held by {}", key, fmt::join(are, ", ")));
    }
    return problem_;
  }
  size_t removed() const { return removed_; }

 private:
  static constexpr int kSteps = 1500;
  static constexpr int64_t kLeaveAfterUs = 1'000'000;
  static inline const std::string kLease = "lease";
  static inline const std::array<std::string, 4> kKeys = {"ann", "bob", "cy", kLease};
  using Holders = std::set<std::string>;

  struct Node {
    Node(HoldersWorld& world, const std::string& folder)
        : watch(interest, world.clock_, Duration(0)),
          copy(world.agreed_, 1, folder, world, world.clock_, world.log_, world.random_, &watch) {}

    core::InterestTable interest{1};
    // Those that the table counts.
    Holders known{};
    store::HolderWatch watch;
    GroupCopy copy;
    Task sweeping;
  };
  struct Client {
    std::string holder{};
    bool connected = true;
    std::set<std::string> wants{};
  };

  std::string NewHolder() { return fmt::format("$h{}.", ++holders_); }
  void Fail(std::string problem) {
    if (problem_.empty()) problem_ = std::move(problem);
  }
  Node& Leader() { return *nodes_[nodes_[0]->copy.is_current() ? 0 : 1]; }
  Ref<const core::ReplayTopic> TopicAt(Node& node) {
    return node.copy.log().led()->Create("t", {.replay = ReplayKind::kDisk, .keys = 100});
  }

  void Disturb() {
    const size_t number = random_.Below(clients_.size());
    Client& client = clients_[number];
    const size_t dice = random_.Below(20);
    if (dice < 11) {
      const std::string& key = kKeys[random_.Below(kKeys.size())];
      if (client.wants.erase(key) == 0) client.wants.insert(key);
    } else if (dice == 11) {
      Node& next = *nodes_[random_.Below(nodes_.size())];
      next.copy.Depose(random_.OneIn(2));
      next.copy.Lead();
    } else if (number != 0 && dice == 12) {
      client = {.holder = NewHolder()};
    } else if (number != 0) {
      client.connected = !client.connected;
    }
  }

  void Step() {
    clock_.Advance(std::chrono::milliseconds(20));
    Node& node = *nodes_[random_.Below(nodes_.size())];
    const size_t dice = random_.Below(100);
    if (dice < 35) {
      node.copy.Advance();
    } else if (dice < 65) {
      if (!node.sweeping.busy()) node.sweeping.Begin([&node] { node.watch.Sweep(); });
      node.sweeping.Resume();
    } else if (dice < 68) {
      Inform(node);
    } else if (dice < 70) {
      if (!node.copy.is_current()) node.copy.Depose(false);
    } else {
      Write(clients_[random_.Below(clients_.size())]);
    }
    ReadLog();
  }

  void Inform(Node& node) {
    Holders now;
    for (const Client& client : clients_) {
      if (client.connected) now.insert(client.holder);
    }
    for (const std::string& holder : now) {
      node.interest.Change({FilterKind::kLiteral, holder}, 0, {1, 1});
    }
    for (const std::string& holder : std::exchange(node.known, now)) {
      node.interest.Change({FilterKind::kLiteral, holder}, 0, {-1, -1});
    }
  }

  // As a client library does: writes what differs from its wishes, and at times what does not.
  void Write(const Client& client) {
    const std::string& key = kKeys[random_.Below(kKeys.size())];
    const bool wants = client.wants.contains(key);
    const bool differs = wants != values_[key].contains(client.holder);
    if (!client.connected || !(differs || (wants && random_.OneIn(3)))) return;
    wire::HeaderBlock headers;
    headers.Add(kHoldHeader, "1s " + client.holder);
    if (key == kLease) headers.Add(kLeaseHeader, "new");
    core::Append append{.topic = TopicAt(Leader()), .sequences = {{1, 1}}};
    // Odd times mark the messages of clients.
    append.records.push_back(core::Record::Encode(
        {.topic = "t", .payload = wants ? "x" : "", .key = key, .headers = headers.view()},
        {.time_unix_us = clock_.WallUnixMicros() - 1}));
    Leader().copy.log().Append(std::move(append));
  }

  void ReadLog() {
    const Ref<const core::ReplayTopic> topic = TopicAt(Leader());
    if (next_ == topic->head()) return;
    topic->log().Read({.topic = topic, .from = next_}, [this](const core::ReadAnswer& answer) {
      next_ = answer.chunk->end();
      core::ForEachFramedRecord(answer.chunk->bytes(), [this](std::string_view bytes) {
        wire::MessageView message;
        if (wire::MessageView::Parse(bytes, &message)) Check(message);
        return true;
      });
    });
  }

  void Check(const wire::MessageView& message) {
    const std::string key(message.key);
    const std::vector<core::Hold> holds = core::HoldsOf(message.headers);
    Holders now;
    for (const core::Hold& hold : holds) now.emplace(hold.holder);
    const Holders before = std::exchange(values_[key], now);
    if (std::ranges::includes(now, before)) {
      written_at_[{std::string(holds.back().holder), key}] = message.time_unix_us;
    }
    for (const std::string& holder : before) {
      if (now.contains(holder) || message.time_unix_us % 2 != 0) continue;
      ++removed_;
      if (holder == clients_[0].holder) Fail("a client that is connected has lost " + key);
      if (message.time_unix_us - written_at_[{holder, key}] < kLeaveAfterUs) {
        Fail(key + " was removed just after its holder had written it");
      }
    }
    if (key != kLease || now.empty()) return;
    int64_t number = 0;
    message.headers.ForEach([&](const wire::HeaderView& header) {
      if (header.key == kLeaseHeader) number = core::ParseSum(header.value).value_or(0);
    });
    if (now.size() > 1 || (now == before ? number != number_ : number <= number_)) {
      Fail("a lease has two holders at one number");
    }
    number_ = number;
  }

  void OnCommits(std::vector<core::Commit>) override {}

  Prng random_;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  const Folder folder_;
  AgreedLog agreed_;
  std::string problem_;
  // The first is always connected.
  std::array<Client, 4> clients_;
  uint64_t holders_ = 0;
  // As of the log up to `next_`.
  core::Offset next_ = 0;
  std::map<std::string, Holders> values_;
  // By holder and key.
  std::map<std::pair<std::string, std::string>, int64_t> written_at_;
  int64_t number_ = 0;
  size_t removed_ = 0;
  std::array<std::unique_ptr<Node>, 2> nodes_;
};

TEST(Holders, KeepTheirValuesExactlyAsLongAsTheyLive) {
  size_t removed = 0;
  for (uint64_t seed = 1; seed <= BELFRY_SIM_SEEDS; ++seed) {
    HoldersWorld world(seed);
    ASSERT_EQ(world.Run(), "") << "seed " << seed;
    removed += world.removed();
  }
  EXPECT_GT(removed, 3u * BELFRY_SIM_SEEDS);
}

#ifdef BELFRY_MUTANTS
class HoldersWithAMutant : public testing::TestWithParam<core::Mutant> {
 protected:
  ~HoldersWithAMutant() override { core::planted_mutant = core::Mutant::kNone; }
};

TEST_P(HoldersWithAMutant, AreFound) {
  core::planted_mutant = GetParam();
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    const std::string problem = HoldersWorld(seed).Run();
    if (problem.empty()) continue;
    std::cout << "seed " << seed << ": " << problem << "\n";
    core::planted_mutant = core::Mutant::kNone;
    EXPECT_EQ(HoldersWorld(seed).Run(), "") << "without the bug, too";
    return;
  }
  FAIL() << "no seed finds the bug";
}

INSTANTIATE_TEST_SUITE_P(Each, HoldersWithAMutant,
                         testing::Values(core::Mutant::kHolderStaysGone,
                                         core::Mutant::kHoldersNotDiscovered,
                                         core::Mutant::kReleasedWithoutCondition,
                                         core::Mutant::kLeaseShared),
                         [](const auto& info) { return std::to_string(info.index); });
#endif

}  // namespace
}  // namespace belfry::sim
