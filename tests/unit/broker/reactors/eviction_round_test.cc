// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>

#include "broker/core/node/node.h"
#include "broker/reactors/evictor.h"

namespace belfry::reactors {
namespace {

struct FixedAccount final : reactor::Account {
  explicit FixedAccount(size_t held) : bytes(held) {}
  size_t held_bytes() const override {
    is_asked = true;
    return bytes;
  }
  const std::string& peer_address() const override { return address; }
  size_t Evict() override { return bytes; }

  const size_t bytes;
  const std::string address;
  mutable std::atomic<bool> is_asked = false;
};

TEST(EvictionRound, UploadsWaitForABusyReactorAndSmallClientsDoNot) {
  constexpr size_t kLimit = 128 << 20;
  const SystemClock clock;
  core::Node node(2, kLimit, 1);
  node.memory.ObserveOther(kLimit / 4 * 3);
  FixedAccount upload(1 << 20);
  const FixedAccount bystander(100);
  BrokerReactor busy(0, node, clock, {}, {});
  BrokerReactor idle(1, node, clock, {}, {});
  reactor::Accounts& accounts = idle.reactor().accounts();
  accounts.Add(upload);
  std::promise<void> work;
  busy.reactor().Post([done = work.get_future().share()] { done.wait(); });
  busy.reactor().Start();
  idle.reactor().Start();

  Evictor evictor(node.memory, {&busy, &idle}, [](const Eviction&) {});
  std::jthread round([&] { evictor.Run(); });
  const Instant deadline = clock.Now() + std::chrono::seconds(60);
  while ((!upload.is_asked || accounts.IsPaused(bystander)) && clock.Now() < deadline) {
    std::this_thread::yield();
  }
  EXPECT_FALSE(accounts.IsPaused(bystander));
  EXPECT_TRUE(accounts.IsPaused(upload));

  work.set_value();
  round.join();
  EXPECT_FALSE(accounts.IsPaused(upload));
  busy.Stop();
  idle.Stop();
  accounts.Remove(upload);
}

}  // namespace
}  // namespace belfry::reactors
