// SPDX-License-Identifier: Apache-2.0
//
// Slow callbacks yield to the executor's other tasks without losing messages or their order.
#include "client-lib/src/time_slice.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "tests/unit/client-lib/held_executor.h"
#include "tests/unit/client-lib/replay_harness.h"

namespace belfry::client {
namespace {

void UseUpTheSlice() {
  for (const TimeSlice slice; !slice.over();) std::this_thread::yield();
}

class SlowCallbacks : public testing::Test {
 protected:
  SlowCallbacks() {
    harness_.Connect();
    held_->RunAll();
  }
  ClientOptions Options() const {
    ClientOptions options;
    options.executor = held_.executor;
    return options;
  }
  void Slowly(const std::string& line) {
    lines_.push_back(line);
    UseUpTheSlice();
  }
  // Queues the offsets 0 to 2, in two frames.
  Subscription ReadSlowly(LocalSubscription::Calls calls = {}) {
    SubscribeOptions options;
    options.start = Start::Earliest();
    Subscription made = harness_.core->Subscribe(
        Literal("a"),
        [this](const Message& message) { Slowly(std::to_string(message.position()->offset)); },
        options, std::move(calls));
    harness_.Result(harness_.LastSubscribe().id());
    harness_.Attach("a", 0);
    held_->RunAll();
    harness_.Replay("a", 0, 2);
    harness_.Replay("a", 2, 3);
    return made;
  }

  Lines lines_;
  HeldTasks held_;
  ReplayHarness harness_{Options()};
};

TEST_F(SlowCallbacks, AnotherCallbackDoesNotWaitForTheBacklog) {
  const Subscription made = ReadSlowly();
  harness_.core->Call([this] { lines_.emplace_back("other"); });
  held_->RunAll();
  EXPECT_EQ(lines_, (Lines{"0", "other", "1", "2"}));
}

TEST_F(SlowCallbacks, ThePositionFollowsEachMessage) {
  const Subscription made = ReadSlowly();
  for (uint64_t next = 1; next <= 3; ++next) {
    held_->RunOne();
    EXPECT_EQ(made.positions().topics.at("a"), (Position{kEpoch, next}));
  }
}

TEST_F(SlowCallbacks, UnhandledMessagesStayInTheQueue) {
  const Subscription made = ReadSlowly();
  for (size_t left = 3; left > 0; --left) {
    EXPECT_EQ(made.queued(), left);
    held_->RunOne();
  }
}

TEST_F(SlowCallbacks, TheRestOfABatchIsDeclinedWhenTheSubscriptionEnds) {
  std::vector<uint64_t> declined;
  Subscription made = ReadSlowly(
      {.decline = [&](const Message& message) { declined.push_back(message.position()->offset); }});
  held_->RunOne();
  made.Unsubscribe();
  held_->RunAll();
  EXPECT_EQ(lines_, Lines{"0"});
  EXPECT_EQ(declined, (std::vector<uint64_t>{1, 2}));
}

TEST_F(SlowCallbacks, PublishCallbacksGiveWayAndKeepTheirOrder) {
  for (const std::string name : {"a", "b", "c"}) {
    harness_.core->Publish("t", name, {},
                           PublishCallback([this, name](const PublishResult&) { Slowly(name); }));
  }
  harness_.transport().FinishWrites();
  harness_.AckThrough(3);
  harness_.core->Call([this] { lines_.emplace_back("other"); });
  held_->RunAll();
  EXPECT_EQ(lines_, (Lines{"a", "other", "b", "c"}));
}

}  // namespace
}  // namespace belfry::client
