// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/tip_file.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

class TipFileTest : public testing::Test {
 protected:
  std::string path() const { return folder_.Path("tip"); }
  std::optional<Tip> Read() { return TipFile::Read(path()).value(); }
  std::string Contents() {
    std::ifstream file(path(), std::ios::binary);
    std::ostringstream bytes;
    bytes << file.rdbuf();
    return bytes.str();
  }

  const test::TempFolder folder_;
};

TEST_F(TipFileTest, TheNewestOfTwoSlotsCounts) {
  EXPECT_EQ(Read(), std::nullopt);
  auto file = TipFile::Open(path(), 0).value();
  EXPECT_EQ(Read(), std::nullopt);
  for (uint64_t i = 1; i <= 5; ++i) {
    ASSERT_TRUE(file->Write(7, 100 + i, false).ok());
    EXPECT_EQ(Read(), (Tip{.store = 7, .sequence = 100 + i, .clean = false, .number = i}));
  }
  EXPECT_EQ(Contents().size(), TipFile::kFileBytes);
  file = TipFile::Open(path(), 5).value();
  ASSERT_TRUE(file->Write(7, 200, true).ok());
  EXPECT_EQ(Read(), (Tip{.store = 7, .sequence = 200, .clean = true, .number = 6}));
}

TEST_F(TipFileTest, ATornWriteLeavesTheOneBefore) {
  auto file = TipFile::Open(path(), 0).value();
  ASSERT_TRUE(file->Write(7, 1, false).ok());
  ASSERT_TRUE(file->Write(7, 2, false).ok());
  std::string bytes = Contents();
  // The second write is number 2, in slot 0.
  for (size_t i = 0; i < 48; ++i) {
    std::string torn = bytes;
    torn[i] = static_cast<char>(torn[i] ^ 0x10);
    ASSERT_TRUE(TipFile::Newest(torn)) << i;
    EXPECT_EQ(TipFile::Newest(torn)->sequence, 1u) << i;
  }
  EXPECT_EQ(TipFile::Newest(std::string_view(bytes).substr(0, 20)), std::nullopt);
}

}  // namespace
}  // namespace belfry::store
