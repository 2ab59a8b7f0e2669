// SPDX-License-Identifier: Apache-2.0
//
// A client's read of a log that moves between nodes.
#include "broker/core/history.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <utility>

#include "tests/support/counting_reader.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::core {
namespace {

// All logs are on other nodes, and the test answers each lookup.
struct RemoteCatalog final : ReplayCatalog {
  Entry Open(std::string_view topic) override { return Find(topic); }
  Entry Find(std::string_view /*topic*/) const override {
    return {.replay = true, .elsewhere = true};
  }
  bool Reaches(std::string_view /*topic*/) const override { return is_reachable; }
  bool OnlyReplay(FilterView /*filter*/) const override { return true; }
  void List(FilterView /*filter*/, Query /*query*/,
            std::function<void(Listing)> done) const override {
    lookup = std::move(done);
  }
  void Delete(std::string /*topic*/, std::function<void(Status)> done) override { done({}); }
  std::vector<StorePosition> committed() const override { return {}; }
  ErrorCode health() const override { return ErrorCode::kNone; }

  bool is_reachable = true;
  mutable std::function<void(Listing)> lookup;
};

class MovingLogReadTest : public testing::Test {
 protected:
  MovingLogReadTest() {
    node_.node.replay = &catalog_;
    history_.Begin();
  }
  void RefuseLookup() {
    ASSERT_TRUE(catalog_.lookup);
    std::exchange(catalog_.lookup, nullptr)({.error = ErrorCode::kOwnerAway});
    node_.Settle();
  }

  RemoteCatalog catalog_;
  test::HandDrivenNode node_;
  rights::Guard guard_;
  test::CountingReader reader_;
  History history_{node_.broker(), reader_, {.topic = "log.a", .guard = &guard_}};
};

TEST_F(MovingLogReadTest, FollowsTheLogToAShardThatPausesForTheMove) {
  RefuseLookup();
  catalog_.is_reachable = false;
  RefuseLookup();
  node_.broker().Tick();
  node_.Settle();
  EXPECT_EQ(reader_.end, std::nullopt);
  EXPECT_TRUE(catalog_.lookup);
}

TEST_F(MovingLogReadTest, FailsAtOnceIfTheNodeStaysUnreachable) {
  catalog_.is_reachable = false;
  RefuseLookup();
  RefuseLookup();
  EXPECT_EQ(reader_.end, ErrorCode::kOwnerAway);
}

}  // namespace
}  // namespace belfry::core
