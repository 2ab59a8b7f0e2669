// SPDX-License-Identifier: Apache-2.0
//
// Many clients in one process share their event loops, and none of them notices the others.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/sanitizers.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

// Of this process, with that name.
size_t Threads(const std::string& name) {
  size_t count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream file(task.path() / "comm");
    std::string comm;
    if (std::getline(file, comm) && comm == name) ++count;
  }
  return count;
}

class SharedLoops : public testing::Test {
 protected:
  std::unique_ptr<Client> NewClient(ClientOptions options = {}) {
    options.endpoints = {broker_.address()};
    auto client = Client::Create(std::move(options));
    EXPECT_TRUE(client->WaitUntilConnected(seconds(60)));
    return client;
  }

  BelfrydProcess broker_;
};

TEST_F(SharedLoops, ManyClientsNeedAsManyThreadsAsThereAreProcessors) {
  std::vector<std::unique_ptr<Client>> clients;
  std::vector<Subscription> subscriptions;
  for (int i = 0; i < 50; ++i) {
    clients.push_back(NewClient());
    subscriptions.push_back(clients.back()->Subscribe(Literal("t"), [](const Message&) {}));
    ASSERT_TRUE(subscriptions.back().WaitUntilConfirmed(seconds(60)));
  }
  EXPECT_LE(Threads("belfry-network"), std::thread::hardware_concurrency());
  EXPECT_EQ(Threads("belfry-handler"), 0u) << "nothing has come yet";
  ClientOptions own;
  own.event_loop = EventLoop::kOwn;
  const size_t before = Threads("belfry-network");
  const auto apart = NewClient(own);
  EXPECT_EQ(Threads("belfry-network"), before + 1);
  subscriptions.clear();
  clients.clear();
  EXPECT_TRUE(WaitFor([] { return Threads("belfry-network") == 1; }))
      << "they end with their last client";
}

TEST_F(SharedLoops, AHandlerThatStandsStillDelaysNoOtherClient) {
  for (const bool in_place : {false, true}) {
    SCOPED_TRACE(in_place);
    ClientOptions options;
    if (in_place) options.executor = MakeInlineExecutor();
    const auto slow = NewClient(options);
    std::promise<void> stands;
    std::promise<void> go;
    Subscription held = slow->Subscribe(Literal("slow"), [&](const Message&) {
      stands.set_value();
      go.get_future().wait();
    });
    ASSERT_TRUE(held.WaitUntilConfirmed(seconds(60)));
    std::vector<std::unique_ptr<Client>> others;
    for (int i = 0; i < 8; ++i) others.push_back(NewClient());
    others.front()->Publish("slow", "x").wait();
    ASSERT_EQ(stands.get_future().wait_for(seconds(60)), std::future_status::ready);
    for (const auto& other : others) {
      std::promise<void> heard;
      Subscription subscription =
          other->Subscribe(Literal("quick"), [&](const Message&) { heard.set_value(); });
      ASSERT_TRUE(subscription.WaitUntilConfirmed(seconds(60)));
      EXPECT_TRUE(other->Publish("quick", "x").get().ok());
      EXPECT_EQ(heard.get_future().wait_for(seconds(60)), std::future_status::ready);
    }
    go.set_value();
  }
}

TEST_F(SharedLoops, AForkedChildHasLoopsOfItsOwn) {
  const auto parent = NewClient();
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    ClientOptions options;
    options.endpoints = {broker_.address()};
    const auto client = Client::Create(std::move(options));
    _exit(client->Publish("t", "from the child").get().ok() ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(parent->Publish("t", "from the parent").get().ok());
}

TEST_F(SharedLoops, AForkedChildCannotUseThePoolThreadsOfItsParent) {
  ClientOptions used;
  ClientOptions unused;
  used.executor = MakeThreadPool(1);
  unused.executor = MakeThreadPool(1);
  std::promise<void> has_thread;
  used.executor->Post([&] { has_thread.set_value(); });
  has_thread.get_future().wait();
  used.endpoints = unused.endpoints = {broker_.address()};
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    Error error;
    const bool refused = Client::Create(std::move(used), &error) == nullptr;
    _exit(refused && error.code == Error::kInvalidOption && Client::Create(unused) ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// With each number of free descriptors up to more than a loop needs.
TEST_F(SharedLoops, AClientWithoutDescriptorsIsRefusedOrRecovers) {
  BELFRY_SKIP_IF_SANITIZER_NEEDS_DESCRIPTORS();
  for (int left = 0; left <= 7; ++left) {
    const pid_t child = fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
      const rlimit limit = {.rlim_cur = 256, .rlim_max = 256};
      setrlimit(RLIMIT_NOFILE, &limit);
      std::vector<int> taken;
      for (int fd = 0; (fd = dup(STDERR_FILENO)) >= 0;) taken.push_back(fd);
      for (int i = 0; i < left; ++i) close(taken.at(i));
      ClientOptions options;
      options.endpoints = {broker_.address()};
      Error error;
      const auto client = Client::Create(std::move(options), &error);
      if (client == nullptr) _exit(error.text.ends_with("Too many open files") && left < 5 ? 0 : 1);
      for (size_t i = left; i < taken.size(); ++i) close(taken[i]);
      _exit(client->WaitUntilConnected(seconds(60)) ? 0 : 2);
    }
    int status = 0;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0) << left << " descriptors";
  }
}

TEST_F(SharedLoops, ClientsComeAndGoOnThreadsOfTheirOwn) {
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 20; ++i) {
        const auto client = NewClient();
        EXPECT_TRUE(client->Publish("t", "x").get().ok());
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace belfry::test
