// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/value_table.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include "broker/core/message/record.h"

namespace belfry::store {
namespace {

using core::Offset;

class ValueTableTest : public testing::Test {
 protected:
  // An entry's offset, expiry time and message.
  using Stored = std::tuple<Offset, int64_t, std::string>;

  static Stored Of(const ValueTable::Entry& entry) {
    return {entry.value.offset, entry.value.expires_us, entry.message()};
  }
  void Set(const std::string& key, size_t bytes, int64_t expires_us = 0,
           std::string_view topic = "rooms.1") {
    const std::string payload(bytes, 'x');
    const auto record = core::Record::Encode(
        {.topic = topic, .payload = payload, .key = key, .headers = {}}, {.time_unix_us = 1});
    table_.Set({.offset = next_, .expires_us = expires_us}, record->bytes(), record->key());
    model_[key] = {next_++, expires_us, std::string(record->bytes())};
  }
  void Remove(const std::string& key) {
    table_.Remove(key);
    model_.erase(key);
  }
  size_t MessageBytes() const {
    size_t bytes = 0;
    for (const auto& [key, stored] : model_) bytes += std::get<2>(stored).size();
    return bytes;
  }
  void ExpectModel(Offset from, int64_t now_us) {
    ASSERT_EQ(table_.count(), model_.size());
    std::vector<Stored> expected;
    size_t expired = 0;
    for (const auto& [key, stored] : model_) {
      ASSERT_EQ(Of(table_.Find(key).value()), stored);
      ASSERT_EQ(table_.At(std::get<0>(stored)).value().key, key);
      if (std::get<0>(stored) >= from) expected.push_back(stored);
      if (std::get<1>(stored) != 0 && std::get<1>(stored) <= now_us) ++expired;
    }
    std::ranges::sort(expected);
    std::vector<Stored> found;
    table_.ForEach(from, core::kNoOffset, [&](const ValueTable::Entry& entry) {
      found.push_back(Of(entry));
      return true;
    });
    ASSERT_EQ(found, expected);
    ASSERT_EQ(table_.Expired(now_us, model_.size()).size(), expired);
  }

  core::MemoryBudget budget_{0, 1};
  ValueTable table_{"rooms.1", &budget_};
  std::map<std::string, Stored> model_;
  Offset next_ = 0;
  std::mt19937_64 random_{1};  // NOLINT(cert-msc32-c,cert-msc51-cpp)
};

TEST_F(ValueTableTest, HasTheLastValueOfEachKeyAfterAnyChanges) {
  for (int step = 1; step <= 30'000; ++step) {
    const uint64_t number = random_() % (1 + random_() % 1000);
    const std::string key = number == 0 ? "" : fmt::format("key {}", number);
    if (random_() % 4 == 0) {
      Remove(key);
    } else {
      Set(key, 1 + random_() % (step % 100 == 0 ? 50'000 : 200),
          static_cast<int64_t>(random_() % 2 * (random_() % 100)),
          step % 10 == 0 ? "another name" : "rooms.1");
    }
    if (step % 900 == 0) next_ += 70'000;
    if (step % 7000 == 0) {
      const Offset end = next_ - 500;
      table_.RemoveBefore(end);
      std::erase_if(model_, [&](const auto& each) { return std::get<0>(each.second) < end; });
    }
    if (step % 500 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(ExpectModel(random_() % next_, 50));
  }
}

TEST_F(ValueTableTest, FindsKeysBehindPayloadsOfAnySize) {
  for (size_t bytes = 16'350; bytes < 16'400; ++bytes) {
    Set(fmt::format("key {}", bytes), bytes, static_cast<int64_t>(bytes % 2));
  }
  ASSERT_NO_FATAL_FAILURE(ExpectModel(0, 1));
}

TEST_F(ValueTableTest, ExpiresInPartsAndIsDueOnlyForValuesThatAreLeft) {
  for (int key = 0; key < 1000; ++key) Set(fmt::format("{}", key), 128, key < 500 ? 20 : 10);
  EXPECT_EQ(table_.due_us(), 10);
  EXPECT_TRUE(table_.Expired(9, 1000).empty());
  for (const size_t expected : {300, 200}) {
    std::vector<std::string> keys;
    for (const ValueTable::Entry& entry : table_.Expired(10, 300)) keys.emplace_back(entry.key);
    EXPECT_EQ(keys.size(), expected);
    for (const std::string& key : keys) Remove(key);
  }
  EXPECT_EQ(table_.due_us(), 20);
  for (int key = 0; key < 500; ++key) Set(fmt::format("{}", key), 128, 30);
  EXPECT_EQ(table_.due_us(), 30);
}

TEST_F(ValueTableTest, HolesAreBoundedAndAnEmptyTableUsesNoBudget) {
  for (int step = 0; step < 100'000; ++step) Set(fmt::format("{}", random_() % 5000), 128);
  EXPECT_GT(budget_.charged(), MessageBytes());
  EXPECT_LT(budget_.charged(), MessageBytes() * 8 / 5);
  while (!model_.empty()) Remove(std::string(model_.begin()->first));
  EXPECT_EQ(budget_.charged(), 0u);
}

TEST_F(ValueTableTest, ASmallTableReservesNoSpareCapacity) {
  for (int step = 0; step < 100; ++step) Set(step % 2 == 0 ? "a" : "b", 128);
  EXPECT_LT(budget_.charged(), MessageBytes() + size_t{2} * 24);
}

}  // namespace
}  // namespace belfry::store
