// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/reactor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "net/reactor/timer.h"

namespace belfry::reactor {
namespace {

using ::testing::ElementsAre;

struct CallingTurnEnd final : TurnEnd {
  explicit CallingTurnEnd(std::function<void()> function) : call(std::move(function)) {}
  void OnTurnEnd() override { call(); }
  std::function<void()> call;
};

Instant Soon() { return std::chrono::steady_clock::now() + std::chrono::seconds(10); }

class ReactorByHand : public ::testing::Test {
 protected:
  SystemClock clock_;
  Reactor reactor_{3, clock_};
  std::vector<std::string> log_;

  CallingTurnEnd Logging(std::string name) {
    return CallingTurnEnd([this, name] { log_.push_back(name); });
  }
};

TEST_F(ReactorByHand, OneTurnRunsPostsThenProducersThenTransmitters) {
  auto transmitter = Logging("transmitter");
  auto first = Logging("producer 1");
  auto second = CallingTurnEnd([&] {
    log_.push_back("producer 2");
    reactor_.ScheduleTransmit(&transmitter);
  });
  reactor_.AddProducer(&first);
  reactor_.AddProducer(&second);
  reactor_.Post([&] { log_.push_back("post"); });
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("post", "producer 1", "producer 2", "transmitter"));
  EXPECT_EQ(reactor_.turns(), 1u);
}

TEST_F(ReactorByHand, ATransmitterScheduledTwiceRunsOnceAndOnlyInThatTurn) {
  auto transmitter = Logging("transmitter");
  reactor_.ScheduleTransmit(&transmitter);
  reactor_.ScheduleTransmit(&transmitter);
  reactor_.RunTurn(Soon());
  reactor_.RequestTurn();
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("transmitter"));
}

TEST_F(ReactorByHand, ATransmitterMayScheduleItselfForTheNextTurn) {
  int runs = 0;
  CallingTurnEnd transmitter([] {});
  transmitter.call = [&] {
    if (++runs < 3) reactor_.ScheduleTransmit(&transmitter);
  };
  reactor_.ScheduleTransmit(&transmitter);
  reactor_.RunTurn(Soon());
  EXPECT_EQ(runs, 1);
  // Scheduled work keeps the turns from waiting: these return at once.
  reactor_.RunTurn(Soon());
  reactor_.RunTurn(Soon());
  EXPECT_EQ(runs, 3);
}

TEST_F(ReactorByHand, TheTransmitterScheduledLastRunsFirst) {
  auto publisher = Logging("publisher");
  auto subscriber = Logging("subscriber");
  reactor_.ScheduleTransmit(&publisher);
  reactor_.ScheduleTransmit(&subscriber);
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("subscriber", "publisher"));
}

TEST_F(ReactorByHand, ACancelledTransmitterDoesNotRun) {
  auto cancelled = Logging("cancelled");
  auto later = Logging("later");
  CallingTurnEnd canceller([&] {
    log_.push_back("canceller");
    reactor_.CancelTransmit(&cancelled);
  });
  reactor_.ScheduleTransmit(&cancelled);
  reactor_.CancelTransmit(&cancelled);
  reactor_.CancelTransmit(&cancelled);
  reactor_.ScheduleTransmit(&later);
  // Cancelled by one that runs before it in the same turn.
  reactor_.ScheduleTransmit(&cancelled);
  reactor_.ScheduleTransmit(&canceller);
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("canceller", "later"));
}

TEST_F(ReactorByHand, ARemovedProducerRunsNoMore) {
  auto producer = Logging("producer");
  CallingTurnEnd remover([&] { reactor_.RemoveProducer(&producer); });
  reactor_.AddProducer(&remover);
  reactor_.AddProducer(&producer);
  reactor_.RequestTurn();
  reactor_.RunTurn(Soon());
  reactor_.RequestTurn();
  reactor_.RunTurn(Soon());
  EXPECT_TRUE(log_.empty());
  reactor_.RemoveProducer(&remover);
}

TEST_F(ReactorByHand, WhatIsPostedWhilePostsRunWaitsForTheNextTurn) {
  reactor_.Post([&] {
    log_.push_back("first");
    reactor_.Post([&] { log_.push_back("second"); });
  });
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("first"));
  reactor_.RunTurn(Soon());
  EXPECT_THAT(log_, ElementsAre("first", "second"));
}

TEST_F(ReactorByHand, ATurnRunsABoundedNumberOfTimers) {
  Timer again(reactor_, [&] { again.StartOnce(Duration(0)); });
  again.StartOnce(Duration(0));
  reactor_.RunTurn(Soon());
  EXPECT_EQ(reactor_.turns(), 1u);
}

TEST_F(ReactorByHand, ATurnWithNothingToDoEndsAtItsDeadline) {
  reactor_.RunTurn(std::chrono::steady_clock::now());
  EXPECT_EQ(reactor_.turns(), 1u);
}

TEST(Reactor, SeesOneInstantPerTurn) {
  ManualClock clock;
  Reactor reactor(0, clock);
  const Instant start = reactor.now();
  clock.Advance(std::chrono::seconds(1));
  EXPECT_EQ(reactor.now(), start);
  reactor.RequestTurn();
  reactor.RunTurn(Soon());
  EXPECT_EQ(reactor.now(), start + std::chrono::seconds(1));
}

TEST(Reactor, RunsPostsOfManyThreadsEachInItsOrder) {
  SystemClock clock;
  Reactor reactor(0, clock);
  EXPECT_TRUE(reactor.InThread());
  reactor.Start();
  constexpr int kThreads = 4;
  constexpr int kPosts = 5'000;
  std::vector<std::vector<int>> seen(kThreads);
  std::atomic<int> total{0};
  std::promise<void> all_done;
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < kPosts; ++i) {
        reactor.Post([&, t, i] {
          EXPECT_TRUE(reactor.InThread());
          seen[static_cast<size_t>(t)].push_back(i);
          if (++total == kThreads * kPosts) all_done.set_value();
        });
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(all_done.get_future().wait_for(std::chrono::seconds(30)), std::future_status::ready);
  EXPECT_FALSE(reactor.InThread());
  reactor.Stop();
  for (const std::vector<int>& order : seen) {
    ASSERT_EQ(order.size(), static_cast<size_t>(kPosts));
    EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
  }
}

TEST(Reactor, ManyPostsCostFewTurns) {
  SystemClock clock;
  Reactor reactor(0, clock);
  reactor.Start();
  std::promise<void> entered, go, done;
  reactor.Post([&] {
    entered.set_value();
    go.get_future().wait();
  });
  entered.get_future().wait();
  const uint64_t before = reactor.turns();
  for (int i = 0; i < 1000; ++i) reactor.Post([] {});
  reactor.Post([&] { done.set_value(); });
  go.set_value();
  done.get_future().wait();
  reactor.Stop();
  // The turn that was held up, the one that ran them all, and the one of the stop.
  EXPECT_LE(reactor.turns() - before, 4u);
}

// Notes on which threads it is drained, and sends something after it.
class NotingDrain final : public Reactor::Drain, public TurnEnd {
 public:
  explicit NotingDrain(Reactor& reactor) : reactor_(reactor) { reactor.AddDrain(this); }
  ~NotingDrain() { reactor_.RemoveDrain(this); }

  void DrainOnce() override {
    if (!wanted.exchange(false)) return;
    EXPECT_TRUE(reactor_.InThread());
    drained_here = reactor_.lent();
    reactor_.ScheduleTransmit(this);
  }
  void OnTurnEnd() override {
    EXPECT_EQ(reactor_.lent(), drained_here) << "sent by the thread that drained";
    // What is left over is the loop's.
    if (std::exchange(leaves_rest, false)) reactor_.ScheduleTransmit(this);
    drained_here = false;
    ++sent;
  }

  std::atomic<bool> wanted{false};
  std::atomic<int> sent{0};
  bool leaves_rest = false;
  bool drained_here = false;

 private:
  Reactor& reactor_;
};

TEST(Reactor, AnotherThreadDoesWhatItHasLeftWhileTheLoopWaits) {
  SystemClock clock;
  Reactor reactor(0, clock);
  NotingDrain drain(reactor);
  drain.leaves_rest = true;
  reactor.Start();
  // Once at least the loop waits.
  bool here = false;
  const Instant end = Soon();
  while (!here && std::chrono::steady_clock::now() < end) {
    drain.wanted = true;
    const uint64_t turns = reactor.turns();
    reactor.DrainHere();
    here = drain.sent > 0 && reactor.turns() == turns;
    while (drain.wanted) std::this_thread::yield();
  }
  EXPECT_TRUE(here);
  while (drain.sent < 2 && std::chrono::steady_clock::now() < end) std::this_thread::yield();
  EXPECT_GE(drain.sent, 2) << "the loop sends the rest";
  reactor.Stop();
}

TEST(Reactor, ThreadsThatDrainAtOnceLoseNothing) {
  SystemClock clock;
  Reactor reactor(0, clock);
  std::atomic<int> left{0};
  std::atomic<int> taken{0};
  struct Taking final : Reactor::Drain {
    void DrainOnce() override { *taken += left->exchange(0); }
    std::atomic<int>* left;
    std::atomic<int>* taken;
  } drain;
  drain.left = &left;
  drain.taken = &taken;
  reactor.AddDrain(&drain);
  reactor.Start();
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int j = 0; j < 10'000; ++j) {
        ++left;
        reactor.DrainHere();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  const Instant end = Soon();
  while (taken < 40'000 && std::chrono::steady_clock::now() < end) std::this_thread::yield();
  EXPECT_EQ(taken, 40'000);
  reactor.Stop();
  reactor.RemoveDrain(&drain);
}

TEST(Reactor, StopsFromAnyOtherThreadAndTwice) {
  SystemClock clock;
  Reactor reactor(0, clock);
  reactor.Start();
  std::thread other([&] { reactor.Stop(); });
  reactor.Stop();
  other.join();
}

TEST(Reactor, NamesItsThread) {
  SystemClock clock;
  Reactor reactor(7, clock);
  reactor.Start();
  std::promise<std::string> name;
  reactor.Post([&] {
    char text[16] = "";
    pthread_getname_np(pthread_self(), text, sizeof(text));
    name.set_value(text);
  });
  EXPECT_EQ(name.get_future().get(), "reactor-7");
  reactor.Stop();
}

}  // namespace
}  // namespace belfry::reactor
