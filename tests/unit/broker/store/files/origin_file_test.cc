// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/origin_file.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

namespace fs = std::filesystem;
using Kind = Origin::Kind;

class OriginFileTest : public testing::Test {
 protected:
  OriginFileTest() { fs::create_directory(store_); }

  const test::TempFolder folder_;
  const std::string store_ = folder_.Path("store");
  const std::string other_ = folder_.Path("other");
};

TEST_F(OriginFileTest, ARenameOrAChangeOfPermissionsIsNoCopy) {
  EXPECT_EQ(ReadOrigin(store_).kind, Kind::kUnknown);
  ASSERT_EQ(RenewOrigin(store_), Status());
  fs::rename(store_, other_);
  fs::permissions(other_ + "/origin", fs::perms::owner_read);
  EXPECT_EQ(ReadOrigin(other_).kind, Kind::kOriginal);
}

TEST_F(OriginFileTest, ACopyShowsUntilItIsRenewed) {
  ASSERT_EQ(RenewOrigin(store_), Status());
  fs::copy(store_, other_);
  EXPECT_EQ(ReadOrigin(other_).kind, Kind::kCopy);
  ASSERT_EQ(RenewOrigin(other_), Status());
  EXPECT_EQ(ReadOrigin(other_).kind, Kind::kOriginal);
}

TEST_F(OriginFileTest, AnOlderCopyShowsWhenItIsWrittenOverTheFiles) {
  ASSERT_EQ(RenewOrigin(store_), Status());
  fs::copy(store_, other_);
  // The new file may get the first one's inode, and within a clock tick also its birth time.
  fs::create_hard_link(store_ + "/origin", folder_.Path("first"));
  ASSERT_EQ(RenewOrigin(store_), Status());
  fs::copy(other_, store_, fs::copy_options::overwrite_existing | fs::copy_options::recursive);
  EXPECT_EQ(ReadOrigin(store_).kind, Kind::kCopy);
}

}  // namespace
}  // namespace belfry::store
