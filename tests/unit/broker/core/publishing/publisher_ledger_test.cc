// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/publisher_ledger.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace belfry::core {
namespace {

class PublisherLedgerTest : public testing::Test {
 protected:
  void Pass(Duration time) {
    for (const Instant end = now_ + time; now_ < end;)
      ledger_.Tick(now_ += std::chrono::seconds(1));
  }

  Instant now_ = Instant() + std::chrono::hours(1);
  PublisherLedger ledger_{now_};
};

TEST_F(PublisherLedgerTest, ConnectionsOfOneHostWithoutASessionAreOnePublisher) {
  const auto first = ledger_.Open({0, "http", "ann", "10.0.0.1:5000"}, now_);
  EXPECT_EQ(ledger_.Open({0, "http", "ann", "10.0.0.1:5001"}, now_), first);
  EXPECT_NE(ledger_.Open({0, "http", "ben", "10.0.0.1:5001"}, now_), first);
  EXPECT_NE(ledger_.Open({7, "http", "ann", "10.0.0.1:5000"}, now_), first);
  EXPECT_EQ(first->name.address, "10.0.0.1");
}

TEST_F(PublisherLedgerTest, RatesCoverOnlyTheLastSeconds) {
  const auto tally = ledger_.Open({.session = 1}, now_);
  for (int second = 0; second < 23; ++second) {
    for (int i = 0; i < 100; ++i) tally->counts.Add(10);
    Pass(std::chrono::seconds(1));
    const PublisherLedger::Rates rates = ledger_.RatesOf(tally->counts, tally->began, now_);
    EXPECT_DOUBLE_EQ(rates.messages, 100);
    EXPECT_DOUBLE_EQ(rates.bytes, 1000);
  }
  Pass(std::chrono::seconds(10));
  EXPECT_EQ(ledger_.RatesOf(tally->counts, tally->began, now_).messages, 0);
}

TEST_F(PublisherLedgerTest, PublishersThatHaveLeftAreBoundedAndThenForgotten) {
  const auto stays = ledger_.Open({.session = 1}, now_);
  for (SessionId id = 2; id < 100'000; ++id) ledger_.Open({.session = id}, now_)->counts.Add(1);
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(ledger_.size(), PublisherLedger::kGoneMax + 1);
  Pass(PublisherLedger::kRemembered);
  EXPECT_EQ(ledger_.size(), 1U);
  EXPECT_EQ(ledger_.OfSession(1), stays.get());
}

TEST_F(PublisherLedgerTest, AWatchExpiresUnlessItIsRenewed) {
  EXPECT_EQ(ledger_.Watched("t"), nullptr);
  const Instant began = ledger_.Watch("t", now_).began;
  Pass(PublisherLedger::kWatchedFor / 2);
  EXPECT_EQ(ledger_.Watch("t", now_).began, began);
  Pass(PublisherLedger::kWatchedFor * 3 / 4);
  EXPECT_NE(ledger_.Watched("t"), nullptr);
  Pass(PublisherLedger::kWatchedFor / 2);
  EXPECT_EQ(ledger_.Watched("t"), nullptr);
}

TEST_F(PublisherLedgerTest, TheRefusalsOfTheLastTopicsAreKept) {
  const auto tally = ledger_.Open({.session = 1}, now_);
  for (int i = 0; i < 100; ++i) {
    tally->NoteRefusal("often", ErrorCode::kPermissionDenied, now_);
    tally->NoteRefusal(std::to_string(i), ErrorCode::kRateLimited, now_);
  }
  EXPECT_EQ(tally->refused, 200U);
  EXPECT_EQ(tally->refusals.back().topic, "99");
  EXPECT_EQ(tally->RefusalOf("often")->count, 100U);
  EXPECT_EQ(tally->RefusalOf("0"), nullptr);
}

}  // namespace
}  // namespace belfry::core
