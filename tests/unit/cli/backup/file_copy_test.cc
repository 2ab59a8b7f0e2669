// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/file_copy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/support/temp_folder.h"

namespace belfry::cli {
namespace {

using testing::HasSubstr;

std::string TextOf(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(FileCopy, AppearsOnlyWhenFinished) {
  const test::TempFolder folder;
  const std::string path = folder.Path("copy");
  auto copy = FileCopy::Begin(path + "/");
  ASSERT_TRUE(copy.ok()) << copy.status();
  ASSERT_TRUE(copy->Append("store/db/1", "one ").ok());
  ASSERT_TRUE(copy->Append("store/db/1", "two").ok());
  ASSERT_TRUE(copy->Append("empty", "").ok());
  EXPECT_FALSE(std::filesystem::exists(path));
  ASSERT_TRUE(copy->Finish().ok());
  EXPECT_EQ(TextOf(path + "/store/db/1"), "one two");
  EXPECT_TRUE(std::filesystem::exists(path + "/empty"));
  EXPECT_EQ(copy->files(), 2u);
  EXPECT_EQ(copy->bytes(), 7u);
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder.path()), {}), 1);
}

TEST(FileCopy, LeavesNothingWhenAbandoned) {
  const test::TempFolder folder;
  const std::string path = folder.Path("copy");
  {
    auto copy = FileCopy::Begin(path);
    ASSERT_TRUE(copy.ok());
    ASSERT_TRUE(copy->Append("file", "x").ok());
  }
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
}

TEST(FileCopy, RejectsADirectoryThatIsNotEmpty) {
  const test::TempFolder folder;
  std::ofstream(folder.Path("file")) << "mine";
  const auto copy = FileCopy::Begin(folder.Path(""));
  ASSERT_FALSE(copy.ok());
  EXPECT_THAT(std::string(copy.status().message()),
              HasSubstr("not empty; specify a new directory"));
}

TEST(FileCopy, BelongsToTheOwnerOfTheEmptyFolder) {
  if (geteuid() != 0) GTEST_SKIP() << "only root can give files away";
  const test::TempFolder folder;
  const std::string path = folder.Path("data");
  ASSERT_EQ(mkdir(path.c_str(), 0750), 0);
  ASSERT_EQ(chown(path.c_str(), 12'345, 54'321), 0);
  auto copy = FileCopy::Begin(path, FileCopy::Owner::kOfFolder);
  ASSERT_TRUE(copy.ok());
  ASSERT_TRUE(copy->Append("store/file", "x").ok());
  ASSERT_TRUE(copy->Finish().ok());
  for (const char* name : {"", "/store", "/store/file"}) {
    struct stat found;
    ASSERT_EQ(stat((path + name).c_str(), &found), 0);
    EXPECT_EQ(found.st_uid, 12'345u) << name;
    EXPECT_EQ(found.st_gid, 54'321u) << name;
  }
  struct stat found;
  ASSERT_EQ(stat(path.c_str(), &found), 0);
  EXPECT_EQ(found.st_mode & 07777, 0750u);
}

TEST(FileCopy, ConcurrentCopiesDoNotMix) {
  const test::TempFolder folder;
  const std::string path = folder.Path("copy");
  std::filesystem::create_directory(path + ".partial");
  auto one = FileCopy::Begin(path);
  auto other = FileCopy::Begin(path);
  ASSERT_TRUE(one.ok() && other.ok());
  ASSERT_TRUE(one->Append("one", "1").ok());
  ASSERT_TRUE(other->Append("other", "2").ok());
  ASSERT_TRUE(one->Finish().ok());
  EXPECT_TRUE(std::filesystem::exists(path + "/one"));
  EXPECT_FALSE(std::filesystem::exists(path + "/other"));
  EXPECT_TRUE(std::filesystem::exists(path + ".partial")) << "somebody else's";
}

TEST(FileCopy, FillsALinkedFolder) {
  const test::TempFolder folder;
  std::filesystem::create_directory(folder.Path("disk"));
  std::filesystem::create_directory_symlink(folder.Path("disk"), folder.Path("data"));
  auto copy = FileCopy::Begin(folder.Path("data"));
  ASSERT_TRUE(copy.ok());
  ASSERT_TRUE(copy->Append("store/file", "x").ok());
  const Status finished = copy->Finish();
  ASSERT_TRUE(finished.ok()) << finished;
  EXPECT_EQ(TextOf(folder.Path("disk/store/file")), "x");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder.Path("disk")), {}), 1);
}

TEST(FileCopy, RejectsPathsThatEscapeTheDirectory) {
  const test::TempFolder folder;
  auto copy = FileCopy::Begin(folder.Path("copy"));
  ASSERT_TRUE(copy.ok());
  for (const char* name : {"../file", "/file", "store/../../file", "", "store/./file"}) {
    EXPECT_FALSE(copy->Append(name, "x").ok()) << name;
  }
}

}  // namespace
}  // namespace belfry::cli
