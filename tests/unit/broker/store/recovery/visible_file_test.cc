// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/visible_file.h"

#include <gtest/gtest.h>

#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

TEST(VisibleFile, TellsWhatWasSetLast) {
  const test::TempFolder folder(test::kTmpfs);
  EXPECT_EQ(VisibleFile::Read(folder.path(), 7), std::nullopt);
  {
    const auto file = VisibleFile::Make(folder.path(), 7, {.sequence = 5, .synced = 4});
    ASSERT_NE(file, nullptr);
    file->Set({.sequence = 9, .synced = 8});
  }
  const auto seen = VisibleFile::Read(folder.path(), 7);
  ASSERT_TRUE(seen);
  EXPECT_EQ(seen->sequence, 9u);
  EXPECT_EQ(seen->synced, 8u);
  EXPECT_EQ(VisibleFile::Read(folder.path(), 8), std::nullopt);
}

TEST(VisibleFile, ProvesNothingWhereItCouldOutliveTheSystem) {
  EXPECT_EQ(VisibleFile::Make("", 7, {}), nullptr);
  EXPECT_EQ(VisibleFile::Make("/no/such/directory", 7, {}), nullptr);
  // No tmpfs.
  EXPECT_EQ(VisibleFile::Make("/proc", 7, {}), nullptr);
}

}  // namespace
}  // namespace belfry::store
