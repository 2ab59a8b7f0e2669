// SPDX-License-Identifier: Apache-2.0
//
// Tests key-value entries on disk while they move between the journal and rows.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"
#include "tests/contract/log_harness.h"
#include "tests/unit/broker/store/disk_case.h"

namespace belfry::store {
namespace {

using core::Offset;
// Keys and payloads.
using Changes = std::vector<std::pair<std::string, std::string>>;

constexpr core::TopicSettings kSettings = {.replay = core::ReplayKind::kDisk, .keys = 10'000};
constexpr size_t kJournalBytes = 8000;

LogKind WithSmallJournal(LogKind kind) {
  const size_t bytes = kind.name == "Disk" ? kJournalBytes : 16 * kJournalBytes;
  kind.open = [open = kind.open, bytes](LogSurroundings& around) {
    around.recent_values_bytes = bytes;
    return open(around);
  };
  return kind;
}

// Writes all changes in one append, and returns the error of its first part.
ErrorCode Put(LogHarness& log, std::string_view name, const Changes& changes) {
  static uint64_t waiter = 1'000'000;
  core::Append append{.topic = log.log().Create(name, kSettings),
                      .sequences = {{1, static_cast<uint32_t>(changes.size())}},
                      .owner = {0, ++waiter}};
  for (const auto& [key, payload] : changes) {
    append.records.push_back(
        core::Record::Encode({.topic = name, .payload = payload, .key = key, .headers = {}}, {}));
  }
  log.log().Append(std::move(append));
  return log.listener().WaitFor(waiter).parts.at(0).error;
}

// Returns the entries in the order in which the log reads them.
Changes Values(LogHarness& log, std::string_view name, const std::vector<std::string>& keys = {},
               size_t bytes_max = 1 << 20) {
  Changes values;
  for (Offset from = 0; from != core::kNoOffset;) {
    const core::ReadAnswer answer = log.Read({.topic = log.log().Find(name),
                                              .from = from,
                                              .bytes_max = bytes_max,
                                              .values = true,
                                              .keys = keys});
    EXPECT_EQ(answer.error, ErrorCode::kNone);
    if (answer.error != ErrorCode::kNone) break;
    from = answer.through;
    if (!answer.chunk) continue;
    core::ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view bytes) {
      wire::MessageView message;
      EXPECT_TRUE(wire::MessageView::Parse(bytes, &message));
      values.emplace_back(message.key, message.payload);
      return true;
    });
  }
  return values;
}

void SetKeys(LogHarness& log, std::string_view name, uint32_t keys) {
  core::TopicSettings settings = kSettings;
  settings.keys = keys;
  std::promise<void> done;
  ASSERT_TRUE(log.log().Configure(name, settings, [&] { done.set_value(); }));
  done.get_future().wait();
}

class RecentValuesTest : public testing::TestWithParam<LogKind> {
 protected:
  // Some keys change much more often than others.
  void ChangeSome(const std::string& name) {
    Changes changes;
    for (uint64_t count = 1 + random_() % 8; count > 0; --count) {
      const std::string key = fmt::format("{}", random_() % (1 + random_() % 150));
      const std::string payload = random_() % 5 == 0 ? "" : fmt::format("{}", random_());
      changes.emplace_back(key, payload);
      std::erase_if(model_[name], [&](const auto& value) { return value.first == key; });
      if (!payload.empty()) model_[name].push_back(changes.back());
    }
    ASSERT_EQ(Put(log_, name, changes), ErrorCode::kNone);
  }

  LogHarness log_{GetParam()};
  std::map<std::string, Changes> model_;
  std::mt19937_64 random_{1};  // NOLINT(cert-msc32-c,cert-msc51-cpp)
};
INSTANTIATE_TEST_SUITE_P(Logs, RecentValuesTest,
                         testing::Values(WithSmallJournal(DiskKind()),
                                         WithSmallJournal(LogKinds().back())),
                         [](const auto& kind) { return kind.param.name; });

TEST_P(RecentValuesTest, ReadsFindTheLastChangeOfEachKey) {
  for (int step = 1; step <= 600; ++step) {
    const std::string name = random_() % 3 == 0 ? "a" : "b";
    ChangeSome(name);
    if (step % 230 == 0) {
      SetKeys(log_, name, 0);
      SetKeys(log_, name, kSettings.keys);
      model_[name].clear();
    }
    if (step % 47 == 0) {
      log_.Close();
      ASSERT_TRUE(log_.Open());
    }
    const Changes& expected = model_[name];
    ASSERT_EQ(Values(log_, name, {}, 1 + random_() % 2000), expected) << step;
    ASSERT_EQ(log_.log().Find(name)->values(), expected.size()) << step;
    std::vector<std::string> keys(30);
    for (std::string& key : keys) key = fmt::format("{}", random_() % 150);
    Changes selected = expected;
    std::erase_if(selected,
                  [&](const auto& value) { return std::ranges::count(keys, value.first) == 0; });
    ASSERT_EQ(Values(log_, name, keys, 1 + random_() % 500), selected) << step;
  }
}

TEST_P(RecentValuesTest, AReadDuringAWriteFindsEachKeyOnce) {
  constexpr size_t kKeys = 120;
  const auto change = [&](size_t step) {
    Changes changes;
    for (size_t i = 0; i < 10; ++i) {
      changes.emplace_back(fmt::format("{}", (10 * step + i) % kKeys), std::string(100, 'x'));
    }
    Put(log_, "a", changes);
  };
  for (size_t step = 0; step < kKeys / 10; ++step) change(step);
  std::atomic<bool> writes = true;
  const std::jthread writer([&] {
    for (size_t step = 0; step < 500; ++step) change(step);
    writes = false;
  });
  do {
    ASSERT_EQ(Values(log_, "a").size(), kKeys);
  } while (writes);
}

TEST_P(RecentValuesTest, ALogMovesWithAllItsValues) {
  for (int step = 0; step < 100; ++step) ChangeSome("a");
  std::promise<void> sealed;
  ASSERT_TRUE(log_.log().Seal("a", [&] { sealed.set_value(); }));
  sealed.get_future().wait();
  LogHarness other(DiskKind());
  for (MovingPlace place; !place.whole;) {
    std::string rows;
    ASSERT_EQ(log_.log().Export("a", 400, place, rows), Status());
    ASSERT_EQ(other.log().Import(rows, [](std::string_view) { return kSettings; }).status(),
              Status());
    // Writes to another topic push more entries of the moving log from the journal into rows.
    if (random_() % 8 == 0) ChangeSome("b");
  }
  EXPECT_EQ(Values(other, "a"), model_["a"]);
}

class JournalTest : public DiskCase {
 protected:
  // Closes the log, and returns the keys of the journal's rows.
  std::vector<std::string> OpenJournal() {
    harness_.Close();
    store_ = std::move(RocksStore::Open(directory() + "/db", harness_.surroundings().log)->store);
    std::vector<std::string> keys;
    const std::unique_ptr<rocksdb::Iterator> at(store_->db().NewIterator({}, store_->state()));
    for (at->Seek(JournalKey(0, 0)); at->Valid() && ViewOf(at->key()) < JournalKey(100, 0);
         at->Next()) {
      keys.emplace_back(ViewOf(at->key()));
    }
    return keys;
  }

  std::unique_ptr<RocksStore> store_;
};

TEST_F(JournalTest, ObsoleteRowsAreDeleted) {
  for (int step = 0; step < 100; ++step) Put(harness_, "a", {{step % 2 == 0 ? "x" : "y", "1"}});
  EXPECT_EQ(OpenJournal().size(), 2u);
}

TEST_F(JournalTest, StaysWithinItsSizeLimit) {
  harness_.Close();
  harness_.surroundings().recent_values_bytes = kJournalBytes;
  Reopen();
  const std::string payload(1000, 'x');
  for (int step = 0; step < 100; ++step) Put(harness_, "a", {{fmt::format("{}", step), payload}});
  EXPECT_EQ(Values(harness_, "a").size(), 100u);
  EXPECT_LT(OpenJournal().size() * payload.size(), kJournalBytes);
}

TEST_F(JournalTest, ADamagedRowAffectsOnlyTheValuesOfItsTopic) {
  for (const char* name : {"a", "b"}) Put(harness_, name, {{"x", "1"}});
  const std::string key = OpenJournal().at(0);
  ASSERT_TRUE(store_->db().Put({}, store_->state(), key, "other bytes").ok());
  store_.reset();
  Reopen();
  EXPECT_EQ(Logged("a topic's key-value entries are corrupt"), 1u);
  EXPECT_EQ(harness_.Read({.topic = log().Find("a"), .values = true}).error,
            ErrorCode::kStoreDamaged);
  EXPECT_EQ(Put(harness_, "a", {{"y", "2"}}), ErrorCode::kStoreDamaged);
  EXPECT_EQ(harness_.ReadAll(log().Find("a")), std::vector<std::string>{"1"});
  EXPECT_EQ(Values(harness_, "b"), (Changes{{"x", "1"}}));
  // The fix is to delete the topic's entries by disabling keys.
  SetKeys(harness_, "a", 0);
  SetKeys(harness_, "a", 10);
  EXPECT_EQ(Put(harness_, "a", {{"y", "2"}}), ErrorCode::kNone);
  Crash();
  Reopen();
  EXPECT_EQ(Values(harness_, "a"), (Changes{{"y", "2"}}));
}

}  // namespace
}  // namespace belfry::store
