// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/shared_lookup.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

namespace belfry::reactor {
namespace {

class SharedLookupTest : public ::testing::Test {
 protected:
  SharedLookup::Ticket Ask() {
    return lookup_.Ask(reactor_, "localhost:7460", [this](const NameLookup::Addresses& addresses) {
      EXPECT_TRUE(addresses.ok()) << addresses.status();
      ++answers_;
    });
  }
  void AwaitAnswers(int count) {
    const Instant end = clock_.Now() + std::chrono::seconds(30);
    while (answers_ < count && clock_.Now() < end) reactor_.RunTurn(end);
    EXPECT_EQ(answers_, count);
  }

  SystemClock clock_;
  Reactor reactor_{0, clock_};
  SharedLookup lookup_;
  int answers_ = 0;
};

// 300 callers exceed NameLookup's limit on concurrent lookups.
TEST_F(SharedLookupTest, AnswersHundredsOfConcurrentCallers) {
  std::vector<SharedLookup::Ticket> tickets;
  for (int i = 0; i < 300; ++i) tickets.push_back(Ask());
  AwaitAnswers(300);
}

TEST_F(SharedLookupTest, SkipsDroppedTicketsAndAnswersLaterCallers) {
  auto gone = Ask();
  const auto waits = Ask();
  gone = nullptr;
  AwaitAnswers(1);
  const auto later = Ask();
  AwaitAnswers(2);
}

TEST_F(SharedLookupTest, ACallbackMayAskAgain) {
  SharedLookup::Ticket second;
  const auto first = lookup_.Ask(reactor_, "localhost:7460", [&](const auto&) { second = Ask(); });
  AwaitAnswers(1);
}

}  // namespace
}  // namespace belfry::reactor
