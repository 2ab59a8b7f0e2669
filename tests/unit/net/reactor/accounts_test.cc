// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/accounts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace belfry::reactor {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;

constexpr size_t kAccountKiB = 1 << 10;

// A connection whose streams are evicted from the back.
class FakeAccount final : public Account {
 public:
  FakeAccount(Accounts& accounts, std::string name, std::vector<size_t> kib)
      : streams(std::move(kib)), accounts_(accounts), name_(std::move(name)) {
    accounts_.Add(*this);
  }
  ~FakeAccount() { accounts_.Remove(*this); }
  FakeAccount(const FakeAccount&) = delete;
  FakeAccount& operator=(const FakeAccount&) = delete;

  size_t held_bytes() const override {
    size_t bytes = 0;
    for (const size_t kib : streams) bytes += kib * kAccountKiB;
    return bytes;
  }
  const std::string& peer_address() const override { return name_; }
  size_t Evict() override {
    streams.pop_back();
    return held_bytes();
  }

  std::vector<size_t> streams;

 private:
  Accounts& accounts_;
  const std::string name_;
};

class AccountsTest : public testing::Test {
 protected:
  std::vector<std::string> Evict(size_t kib) {
    std::vector<std::string> names;
    Accounts::Evict(accounts_.Survey(now_), kib * kAccountKiB, [&](const Accounts::Holding& one) {
      names.push_back(one.account->peer_address());
    });
    return names;
  }

  Accounts accounts_;
  Instant now_ = Instant() + seconds(100);
};

TEST_F(AccountsTest, TheLargestAreEvictedUntilEnoughIsFreed) {
  FakeAccount small(accounts_, "small", {100});
  FakeAccount streams(accounts_, "streams", {50, 600});
  FakeAccount large(accounts_, "large", {500});
  EXPECT_EQ(accounts_.held_bytes(), 1250 * kAccountKiB);
  EXPECT_THAT(Evict(700), ElementsAre("streams", "large"));
}

TEST_F(AccountsTest, ASmallAccountIsNeverEvicted) {
  FakeAccount idle(accounts_, "idle", {1});
  EXPECT_THAT(Evict(1000), ElementsAre());
}

TEST_F(AccountsTest, AStalledAccountIsEvictedBeforeALargerOneThatMakesProgress) {
  FakeAccount stalled(accounts_, "stalled", {400});
  FakeAccount reading(accounts_, "reading", {1000});
  for (int second = 0; second < 3; ++second) {
    accounts_.Survey(now_);
    now_ += seconds(1);
    --reading.streams.front();
  }
  EXPECT_THAT(Evict(1), ElementsAre("stalled"));
}

TEST_F(AccountsTest, TheTimeBetweenTwoShortagesIsNoStall) {
  FakeAccount account(accounts_, "account", {400});
  accounts_.Survey(now_);
  EXPECT_EQ(accounts_.Survey(now_ + seconds(60)).at(0).stalled, Duration(0));
}

}  // namespace
}  // namespace belfry::reactor
