// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/growing_window.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

namespace belfry::rpc {
namespace {

class GrowingWindowTest : public testing::Test {
 protected:
  GrowingWindowTest() { reactor_.read_budget().set_backlog_bytes_max(800); }

  void TurnWith(int writes) {
    for (int i = 0; i < writes; ++i) reactor_.read_budget().NoteWrite(1);
    reactor_.read_budget().EndTurn(std::chrono::milliseconds(1));
    reactor_.RunTurn(Instant());
  }
  // Consumes the whole window in each turn until it stops growing, and returns its size.
  size_t Exhaust(GrowingWindow& window) {
    while (window.OnTaken(window.bytes(), reactor_)) TurnWith(1000);
    return window.bytes();
  }

  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  const std::shared_ptr<GrowingWindow::Allowance> allowance_ =
      std::make_shared<GrowingWindow::Allowance>(1000);
};

TEST_F(GrowingWindowTest, GrowsOnlyWhileItHoldsBackABacklogThatTheReactorWants) {
  GrowingWindow window(100, allowance_);
  TurnWith(10);
  EXPECT_EQ(Exhaust(window), 100U);
  for (int turn = 0; turn < 10; ++turn) {
    TurnWith(1000);
    EXPECT_FALSE(window.OnTaken(40, reactor_));
  }
  EXPECT_EQ(Exhaust(window), 800U);
}

TEST_F(GrowingWindowTest, AllWindowsShareOneAllowance) {
  TurnWith(1000);
  std::optional<GrowingWindow> first(std::in_place, 100, allowance_);
  GrowingWindow second(100, allowance_);
  EXPECT_EQ(Exhaust(*first), 800U);
  EXPECT_EQ(Exhaust(second), 400U);
  first.reset();
  EXPECT_EQ(Exhaust(second), 800U);
}

}  // namespace
}  // namespace belfry::rpc
