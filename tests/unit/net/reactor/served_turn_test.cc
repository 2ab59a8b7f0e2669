// SPDX-License-Identifier: Apache-2.0
//
// Tests Reactor::WakeOrServe, which decides which thread runs the other reactor's turn.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <thread>
#include <vector>

#include "net/reactor/inbox.h"

namespace belfry::reactor {
namespace {

class Connection final : public TurnEnd {
 public:
  void OnTurnEnd() override {
    writer = std::this_thread::get_id();
    ++writes;
  }
  std::atomic<std::thread::id> writer;
  std::atomic<int> writes{0};
};

class ServedTurn : public testing::Test, private TurnEnd {
 protected:
  ServedTurn() {
    publisher_.AddProducer(this);
    target_.Start();
  }
  ~ServedTurn() override {
    target_.Stop();
    publisher_.RemoveProducer(this);
  }

  // Delivers one message to the first `connections` connections of the target. Returns true if the
  // calling thread wrote it.
  bool Deliver(size_t connections) {
    const int before = connections_.front().writes;
    message_ = {connections};
    publisher_.RunTurn(Instant());
    while (connections_.front().writes == before) std::this_thread::yield();
    return connections_.front().writer == std::this_thread::get_id();
  }
  // Retries, because the target's thread may not be waiting yet.
  bool EventuallyServes(size_t connections) {
    const Instant until = clock_.Now() + std::chrono::seconds(60);
    while (!Deliver(connections)) {
      if (clock_.Now() > until) return false;
    }
    return true;
  }

  SystemClock clock_;
  Reactor publisher_{0, clock_};
  Reactor target_{1, clock_};
  std::deque<Connection> connections_{100};
  std::vector<size_t> message_;
  Inbox<size_t> inbox_{target_, 16, [this](size_t&& count) {
                         EXPECT_TRUE(target_.InThread());
                         for (size_t i = 0; i < count; ++i) {
                           target_.ScheduleTransmit(&connections_[i]);
                         }
                       }};

 private:
  void OnTurnEnd() override { inbox_.Offer(message_, &publisher_); }
};

TEST_F(ServedTurn, AFewWritesWakeNoOtherThread) { EXPECT_TRUE(EventuallyServes(10)); }

TEST_F(ServedTurn, ManyWritesStayOnTheirOwnThread) {
  ASSERT_TRUE(EventuallyServes(1));
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(Deliver(100));
  EXPECT_TRUE(EventuallyServes(1));
}

TEST_F(ServedTurn, NoMessageIsLeftBehindWhileTheTargetIsBusyNowAndThen) {
  std::atomic<bool> done{false};
  std::thread poster([&] {
    while (!done) target_.Call([] {});
  });
  for (int i = 0; i < 5000; ++i) Deliver(2);
  done = true;
  poster.join();
  EXPECT_EQ(connections_[1].writes, 5000);
}

}  // namespace
}  // namespace belfry::reactor
