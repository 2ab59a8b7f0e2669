// SPDX-License-Identifier: Apache-2.0
//
// The default executor on a real event loop, without a broker.
#include "client-lib/src/loop_runner.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <random>
#include <thread>
#include <vector>

#include "client-lib/src/network_loop.h"

namespace belfry::client {
namespace {

constexpr std::chrono::seconds kHang{60};

size_t NetworkThreads() {
  size_t count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    count += name == "belfry-network" ? 1 : 0;
  }
  return count;
}

bool BlocksSignal(int number) {
  sigset_t mask;
  pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  return sigismember(&mask, number) == 1;
}

class LoopRunnerTest : public testing::Test {
 protected:
  ~LoopRunnerTest() override {
    for (const auto& runner : runners_) runner->WaitUntilIdle();
    loop_->AwaitTurn();
  }

  CallbackRunner& NewRunner() {
    return *runners_.emplace_back(
        std::make_shared<LoopRunner>(MakeThreadPool(1), loop_->threads()));
  }
  // Runs `work` in a turn of the loop, and returns the thread that ran it.
  std::thread::id InTurn(const std::function<void()>& work) {
    std::thread::id thread;
    loop_->reactor().Call([&] {
      thread = std::this_thread::get_id();
      work();
    });
    return thread;
  }
  bool RunsOnLoop(CallbackRunner& runner) {
    std::thread::id ran;
    const std::thread::id turn =
        InTurn([&] { runner.Post([&] { ran = std::this_thread::get_id(); }); });
    runner.WaitUntilIdle();
    return ran == turn;
  }
  // Retries, because a thread may be preempted at any time, and its task then counts as slow.
  bool EventuallyRunsOnLoop(CallbackRunner& runner) {
    for (int i = 0; i < 10'000; ++i) {
      if (RunsOnLoop(runner)) return true;
    }
    return false;
  }

  const std::shared_ptr<NetworkLoop> loop_ = std::make_shared<NetworkLoop>();
  std::vector<std::shared_ptr<CallbackRunner>> runners_;
};

TEST_F(LoopRunnerTest, AQuickTaskRunsOnTheThreadOfTheTurn) {
  EXPECT_TRUE(EventuallyRunsOnLoop(NewRunner()));
}

TEST_F(LoopRunnerTest, BlockedTasksStallNeitherTheLoopNorOtherClients) {
  constexpr int kBlocked = 8;
  std::promise<void> go;
  std::promise<void> other_ran;
  std::vector<CallbackRunner*> runners;
  for (int i = 0; i <= kBlocked; ++i) runners.push_back(&NewRunner());
  std::atomic<int> next_ran{0};
  InTurn([&, goes = go.get_future().share()] {
    for (int i = 0; i < kBlocked; ++i) {
      runners[i]->Post([goes] { goes.wait(); });
      runners[i]->Post([&] { ++next_ran; });
    }
    runners.back()->Post([&] { other_ran.set_value(); });
  });
  EXPECT_EQ(other_ran.get_future().wait_for(kHang), std::future_status::ready);
  loop_->AwaitTurn();
  EXPECT_EQ(next_ran, 0);
  go.set_value();
  for (CallbackRunner* const runner : runners) runner->WaitUntilIdle();
  EXPECT_EQ(next_ran, kBlocked);
  // The leader and two standbys stay.
  const Instant until = SystemClock().Now() + kHang;
  while (NetworkThreads() > 3 && SystemClock().Now() < until) std::this_thread::yield();
  EXPECT_LE(NetworkThreads(), 3U);
}

TEST_F(LoopRunnerTest, TasksThatWaitLeaveTheLoopAndQuickOnesReturn) {
  CallbackRunner& runner = NewRunner();
  InTurn([&] {
    runner.Post([&] {
      LoopRunner::BeforeWait();
      loop_->AwaitTurn();
    });
  });
  runner.WaitUntilIdle();
  EXPECT_FALSE(RunsOnLoop(runner));
  EXPECT_TRUE(EventuallyRunsOnLoop(runner));
}

TEST_F(LoopRunnerTest, TasksKeepTheirOrderAndNeverOverlapWhereverTheyRun) {
  struct Client {
    CallbackRunner& runner;
    int posted = 0;
    int ran = 0;  // not atomic, for ThreadSanitizer
    std::atomic<bool> inside{false};
  };
  std::deque<Client> clients;
  for (int i = 0; i < 4; ++i) clients.emplace_back(NewRunner());
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  const auto post = [&](Client& client) {
    client.runner.Post([&, number = client.posted++, how = random() % 100] {
      EXPECT_FALSE(client.inside.exchange(true));
      EXPECT_EQ(client.ran++, number);
      if (how == 0) LoopRunner::BeforeWait();
      if (how <= 1) loop_->AwaitTurn();
      client.inside = false;
    });
  };
  for (int step = 0; step < 5000; ++step) {
    Client& client = clients[random() % clients.size()];
    if (random() % 10 == 0) post(client);
    InTurn([&] {
      post(client);
      if (random() % 20 == 0) client.runner.Hurry();
      post(clients[random() % clients.size()]);
    });
  }
  for (Client& client : clients) {
    client.runner.WaitUntilIdle();
    EXPECT_EQ(client.ran, client.posted);
  }
}

TEST_F(LoopRunnerTest, TasksHaveTheSignalMaskOfTheirClientsCreator) {
  CallbackRunner& open = NewRunner();
  CallbackRunner* blocking = nullptr;
  std::thread([&] {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &one, nullptr);
    blocking = &NewRunner();
  }).join();
  InTurn([&] {
    blocking->Post([] { EXPECT_TRUE(BlocksSignal(SIGUSR1) && !BlocksSignal(SIGTERM)); });
    open.Post([] { EXPECT_FALSE(BlocksSignal(SIGUSR1)); });
  });
  open.WaitUntilIdle();
  blocking->WaitUntilIdle();
  loop_->AwaitTurn();
  InTurn([] { EXPECT_TRUE(BlocksSignal(SIGTERM)); });
}

TEST(LoopRunner, ATaskMayOutliveItsLoopOrDropIt) {
  for (const bool by_task : {false, true}) {
    auto loop = std::make_shared<NetworkLoop>();
    const auto runner = std::make_shared<LoopRunner>(MakeThreadPool(1), loop->threads());
    std::promise<void> runs;
    std::promise<void> go;
    loop->reactor().Call([&] {
      runner->Post([&] {
        runs.set_value();
        go.get_future().wait();
        if (by_task) loop.reset();
      });
    });
    ASSERT_EQ(runs.get_future().wait_for(kHang), std::future_status::ready);
    if (!by_task) loop.reset();
    go.set_value();
    runner->WaitUntilIdle();
    EXPECT_EQ(loop, nullptr);
  }
}

}  // namespace
}  // namespace belfry::client
