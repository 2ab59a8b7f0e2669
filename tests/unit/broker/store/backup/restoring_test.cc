// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/restoring.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "broker/store/settings/settings_file.h"
#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class RestoringTest : public testing::Test {
 protected:
  std::string Path(const std::string& name) { return folder_.Path(name); }
  void TakePart(LogHarness& log, const std::string& part) {
    std::filesystem::create_directories(Path(part));
    EXPECT_EQ(log.log().CopyTo(Path(part + "/db")), Status());
    parts_ += part + "\n";
  }
  // Completes the restore, and returns the number of restored topics.
  StatusOr<uint64_t> Complete() {
    if (!parts_.empty()) std::ofstream(Path("parts")) << "belfry-backup 1\n" << parts_;
    auto restored = CompleteRestore(folder_.path(), node_.clock(), node_.surroundings().log);
    if (!restored.ok()) return restored.status();
    damage_ = restored->damage;
    return restored->topics;
  }
  std::vector<std::string> Restored(std::string_view topic) {
    if (restored_.surroundings().directory != folder_.path()) {
      restored_.Close();
      restored_.surroundings().directory = folder_.path();
      EXPECT_TRUE(restored_.Open()) << restored_.surroundings().open_error;
    }
    return restored_.ReadAll(restored_.log().Find(topic));
  }

  const test::TempFolder folder_;
  std::string parts_;
  std::string damage_;
  LogHarness node_{DiskKind()};
  LogHarness group_{LogKinds().back()};
  LogHarness restored_{DiskKind()};
};

TEST_F(RestoringTest, MergesTheStoresOfAClusterIntoOne) {
  const auto alone = node_.Topic("alone");
  const auto copied = group_.Topic("copied");
  node_.PublishAndWait(alone, "p", {{1, 2}});
  group_.PublishAndWait(copied, "p", {{1, 3}});
  TakePart(node_, "nodes/a");
  TakePart(group_, "groups/7");
  // This message is published after the backup.
  node_.PublishAndWait(alone, "p", {{3, 1}});
  EXPECT_EQ(Complete(), StatusOr<uint64_t>(2));
  EXPECT_THAT(Restored("alone"), ElementsAre("payload 1", "payload 2"));
  EXPECT_THAT(Restored("copied"), ElementsAre("payload 1", "payload 2", "payload 3"));
  // The epoch changes, because readers may have seen messages that the backup lacks.
  EXPECT_NE(restored_.log().Find("copied")->epoch(), copied->epoch());
  EXPECT_FALSE(std::filesystem::exists(Path("groups")));
  EXPECT_FALSE(std::filesystem::exists(Path("parts")));
}

TEST_F(RestoringTest, SkipsANodesStaleLogOfATopicThatIsInAShard) {
  node_.PublishAndWait(node_.Topic("a"), "p", {{1, 1}});
  group_.PublishAndWait(group_.Topic("a"), "p", {{5, 1}});
  TakePart(node_, "nodes/a");
  TakePart(group_, "groups/7");
  EXPECT_EQ(Complete(), StatusOr<uint64_t>(1));
  EXPECT_THAT(Restored("a"), ElementsAre("payload 5"));
}

TEST_F(RestoringTest, LowersReplicationFactorsToOne) {
  TopicRules rules;
  rules.SetFilter("log.>", {.replay = core::ReplayKind::kDisk, .replicas = 3});
  rules.SetFilter("log.a.>", {.replay = core::ReplayKind::kDisk, .retain_messages = 7});
  ASSERT_EQ(WriteSettingsFile(SettingsFilePath(folder_.path()), rules, {}), Status());
  TakePart(node_, "nodes/a");
  EXPECT_EQ(Complete(), StatusOr<uint64_t>(0));
  TopicRules restored;
  ASSERT_EQ(ReadSettingsFile(SettingsFilePath(folder_.path()), restored), Status());
  EXPECT_EQ(restored.For("log.b").settings.replicas, 1u);
  EXPECT_EQ(restored.For("log.a.b").settings.retain_messages, 7u);
}

TEST_F(RestoringTest, AMissingPartIsNamed) {
  TakePart(node_, "nodes/a");
  parts_ += "groups/7\n";
  EXPECT_THAT(MessageOf(Complete().status()), HasSubstr("groups/7 is missing"));
}

TEST_F(RestoringTest, ACorruptTableFileFailsTheRestore) {
  node_.PublishAndWait(node_.Topic("a"), "p", {{1, 1}});
  std::filesystem::create_directories(Path("store"));
  ASSERT_EQ(node_.log().CopyTo(Path("store/db")), Status());
  for (const auto& file : std::filesystem::directory_iterator(Path("store/db"))) {
    if (file.path().extension() != ".sst") continue;
    std::fstream(file.path(), std::ios::in | std::ios::out).seekp(20) << "damage";
  }
  EXPECT_EQ(Complete().status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace belfry::store
