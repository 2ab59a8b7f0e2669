// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/value_rows.h"

#include <gtest/gtest.h>

#include <span>
#include <vector>

#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

class DueRows : public testing::Test {
 protected:
  DueRows() {
    EXPECT_TRUE(RocksStore::Create(folder_.Path("db"), 7, log_).ok());
    store_ = RocksStore::Open(folder_.Path("db"), log_).value().store;
  }

  const test::TempFolder folder_;
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText,
                          lines_.Writer()};
  std::unique_ptr<RocksStore> store_;
};

TEST_F(DueRows, ACorruptRowGetsItsKeyFromTheEntryOrIsGivenUp) {
  RocksStore& store = *store_;
  const auto message =
      core::Record::Encode({.topic = "t", .payload = "v", .key = "a", .headers = {}}, {});
  const std::vector<ValueTable::Entry> entries = {
      {.value = {.offset = 0, .expires_us = 100}, .key = "a", .rest = message->bytes()}};
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  PutValueRows(store, batch, /*topic=*/1, entries);
  ASSERT_TRUE(store.db().Write({}, &batch).ok());
  const auto find = [&store] {
    DueValues due;
    FindDueRows(store, /*from_us=*/0, /*now_us=*/250, /*most=*/10, due);
    return due.values.at(0);
  };
  ASSERT_TRUE(store.db().Put({}, store.state(), find().row, "corrupt").ok());
  EXPECT_EQ(find().key, "a");
  EXPECT_TRUE(find().is_removable);
  ASSERT_TRUE(store.db().Put({}, store.state(), ValueKey(1, 0), "corrupt").ok());
  EXPECT_FALSE(find().is_removable);
}

// The keeper starts its next search at `next_us`, past the tombstones of earlier searches.
TEST_F(DueRows, ASearchThatFindsEntriesReportsTheEarliestExpiry) {
  RocksStore& store = *store_;
  const std::vector<ValueTable::Entry> entries = {
      {.value = {.offset = 0, .expires_us = 100}, .key = "a"},
      {.value = {.offset = 1, .expires_us = 200}, .key = "b"},
      {.value = {.offset = 2, .expires_us = 300}, .key = "c"}};
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  PutValueRows(store, batch, /*topic=*/1, entries);
  DeleteValueRows(store, batch, /*topic=*/1, std::span(entries).first(1));
  ASSERT_TRUE(store.db().Write({}, &batch).ok());

  DueValues due;
  FindDueRows(store, /*from_us=*/0, /*now_us=*/250, /*most=*/10, due);
  ASSERT_EQ(due.values.size(), 1U);
  EXPECT_EQ(due.values[0].key, "b");
  EXPECT_EQ(due.next_us, 200);
}

}  // namespace
}  // namespace belfry::store
