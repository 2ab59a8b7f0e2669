// SPDX-License-Identifier: Apache-2.0
//
// P3 in a cluster: a node stands still (SIGSTOP) until the others have given it up, and goes on. It
// and they still have what they had for each other.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "belfry/client.h"
#include "common/mutex.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/town.h"
#include "tests/fault/town_traffic.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

TEST(P3PeerStopped, GoesOnWhereItWas) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  // Its own clients wait for it, too.
  Town town(3, {"session.heartbeat=1m"});
  ASSERT_TRUE(town.WaitUntilJoined());
  TownTraffic traffic(town);
  ASSERT_TRUE(traffic.Start());
  const int rounds = Rounds(1, 30);
  for (int round = 0; round < rounds; ++round) {
    const int node = round % 3;
    const int other = (node + 1) % 3;
    const int third = (node + 2) % 3;
    town.broker(node).Signal(SIGSTOP);
    const bool missed = town.WaitUntilMissed(node);
    const bool flows = traffic.Flows(other, third) && traffic.Flows(third, other);
    town.broker(node).Signal(SIGCONT);
    ASSERT_TRUE(missed && flows);
    ASSERT_TRUE(traffic.Flows());
  }
  traffic.Finish("P3", std::to_string(rounds) + " nodes stopped and woken", seed);
  EXPECT_EQ(traffic.gaps(), 0u);
}

// Reads all topics in memory at one node, and counts what comes again.
class MemoryReader {
 public:
  explicit MemoryReader(const std::string& address)
      : client_(Client::Create(QuickOptions(address, {}))) {
    SubscribeOptions options;
    options.start = Start::Earliest();
    subscription_ = client_->Subscribe(
        Wildcard("mem.>"),
        [this](const Message& message) {
          MutexLock lock(mutex_);
          if (!heard_.emplace(message.payload()).second) ++doubles_;
        },
        std::move(options));
  }
  ~MemoryReader() { subscription_.Unsubscribe(); }

  bool Wait() { return subscription_.WaitUntilConfirmed(std::chrono::seconds(60)); }
  bool Heard(const std::string& payload) const {
    MutexLock lock(mutex_);
    return heard_.contains(payload);
  }
  int doubles() const {
    MutexLock lock(mutex_);
    return doubles_;
  }

 private:
  mutable Mutex mutex_;
  std::set<std::string> heard_ BELFRY_GUARDED_BY(mutex_);
  int doubles_ BELFRY_GUARDED_BY(mutex_) = 0;
  std::unique_ptr<Client> client_;
  Subscription subscription_;
};

TEST(P3PeerStopped, TopicsInMemoryComeOnce) {
  Town town(3, {}, /*keeps_log=*/true, /*replicas=*/3);
  ASSERT_TRUE(town.WaitUntilJoined());
  std::vector<std::unique_ptr<MemoryReader>> readers;
  std::vector<std::unique_ptr<Client>> publishers;
  for (int node = 0; node < town.size(); ++node) {
    readers.push_back(std::make_unique<MemoryReader>(town.address(node)));
    ASSERT_TRUE(readers.back()->Wait());
    publishers.push_back(Client::Create(QuickOptions(town.address(node), {})));
  }
  int number = 0;
  // One at each node that runs, for each of some topics. Returns the last payload.
  const auto publish = [&](int but) {
    std::string payload;
    for (int node = 0; node < town.size(); ++node) {
      if (node == but) continue;
      for (int topic = 0; topic < 8; ++topic) {
        payload = "message " + std::to_string(++number);
        publishers[static_cast<size_t>(node)]->Publish("mem." + std::to_string(topic), payload);
      }
      LetRun(std::chrono::milliseconds(2));
    }
    return payload;
  };
  // Publishes until the reader has heard one of the new messages, however late.
  const auto flows_to = [&](const MemoryReader& reader, int but) {
    std::vector<std::string> sent;
    return WaitFor([&] {
      sent.push_back(publish(but));
      return std::ranges::any_of(sent, [&](const std::string& one) { return reader.Heard(one); });
    });
  };
  const int rounds = Rounds(3, 60);
  for (int round = 0; round < rounds; ++round) {
    for (int each = 0; each < 50; ++each) publish(-1);
    const int node = round % 3;
    town.broker(node).Signal(SIGSTOP);
    const bool missed = town.WaitUntilMissed(node);
    // Others lead its topics, and what they get is in new logs.
    const bool flows = flows_to(*readers[(node + 1) % 3], node);
    for (int each = 0; each < 50; ++each) publish(node);
    town.broker(node).Signal(SIGCONT);
    ASSERT_TRUE(missed && flows);
    for (const auto& reader : readers) ASSERT_TRUE(flows_to(*reader, -1));
  }
  for (const auto& reader : readers) EXPECT_EQ(reader->doubles(), 0);
}

}  // namespace
}  // namespace belfry::test
