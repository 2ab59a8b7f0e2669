// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/value_rows.h"

#include <gtest/gtest.h>

#include <span>
#include <vector>

#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

// The keeper starts its next search at `next_us`, past the tombstones of earlier searches.
TEST(DueRows, ASearchThatFindsEntriesReportsTheEarliestExpiry) {
  const test::TempFolder folder;
  ManualClock clock;
  observability::LogLines lines;
  observability::Log log{clock, observability::LogLevel::kError, observability::LogFormat::kText,
                         lines.Writer()};
  ASSERT_TRUE(RocksStore::Create(folder.path() + "/db", 7, log).ok());
  auto opened = RocksStore::Open(folder.path() + "/db", log);
  ASSERT_TRUE(opened.ok());
  RocksStore& store = *opened->store;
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
