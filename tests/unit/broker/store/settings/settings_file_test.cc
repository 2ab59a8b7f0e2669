// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/settings_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "broker/store/files/file_bytes.h"
#include "tests/support/random_rules.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

using testing::HasSubstr;

constexpr size_t kMuch = 1 << 20;

class SettingsFile : public testing::Test {
 protected:
  std::string path() const { return SettingsFilePath(folder_.path() + "/data"); }
  std::string Text() const { return *ReadWholeFile(path(), kMuch); }
  void Put(std::string_view text) { std::ofstream(path(), std::ios::binary) << text; }
  Status Reading() const {
    TopicRules rules;
    return ReadSettingsFile(path(), rules);
  }
  static TopicRules SomeRules() {
    TopicRules rules;
    rules.SetFilter("a.>", {.replay = ReplayKind::kMemory, .retain_messages = 7});
    rules.SetFilter("a.*", {});
    rules.SetTopic("a name with spaces", {.replay = ReplayKind::kDisk,
                                          .durability = Durability::kAsync,
                                          .retain_age = std::chrono::milliseconds(1500),
                                          .retain_bytes = 42});
    return rules;
  }

  test::TempFolder folder_;
};

TEST_F(SettingsFile, GivesBackWhatWasWritten) {
  ASSERT_TRUE(WriteSettingsFile(path(), SomeRules()).ok());
  TopicRules read;
  ASSERT_TRUE(ReadSettingsFile(path(), read).ok()) << Reading();
  EXPECT_EQ(read.topics(), SomeRules().topics());
  EXPECT_EQ(read.filters(), SomeRules().filters());
}

TEST_F(SettingsFile, IsOfItsFormat) {
  ASSERT_TRUE(WriteSettingsFile(path(), SomeRules()).ok());
  EXPECT_THAT(Text(), testing::StartsWith("belfry-topic-settings 1\n"
                                          "filter none sync 0 0 0 a.*\n"
                                          "filter memory sync 0 0 7 a.>\n"
                                          "topic disk async 1500 42 0 a name with spaces\n"
                                          "end 3 0a98618f711826f3\n"));
}

TEST_F(SettingsFile, HasCopiesInItsSecondFormat) {
  TopicRules rules;
  rules.SetTopic("log.1", {.replay = ReplayKind::kDisk, .retain_messages = 5, .replicas = 3});
  rules.SetTopic("log.2", {.replay = ReplayKind::kDisk});
  ASSERT_TRUE(WriteSettingsFile(path(), rules).ok());
  EXPECT_THAT(Text(), testing::StartsWith("belfry-topic-settings 2\n"
                                          "topic disk sync 0 0 5 3 log.1\n"
                                          "topic disk sync 0 0 0 1 log.2\n"));
  TopicRules read;
  ASSERT_TRUE(ReadSettingsFile(path(), read).ok()) << Reading();
  EXPECT_EQ(read, rules);
}

TEST_F(SettingsFile, IsForItsUserAlone) {
  ASSERT_TRUE(WriteSettingsFile(path(), SomeRules()).ok());
  struct stat status;
  ASSERT_EQ(stat(path().c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777, 0600u);
  ASSERT_EQ(stat((folder_.path() + "/data").c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777, 0700u);
}

TEST_F(SettingsFile, ThatIsNotThereSaysNothing) {
  EXPECT_TRUE(Reading().ok());
  EXPECT_FALSE(std::filesystem::exists(folder_.path() + "/data"));
}

// Every change of one byte, and every end before the end, is found.
TEST_F(SettingsFile, DamageIsNeverPassedOver) {
  ASSERT_TRUE(WriteSettingsFile(path(), SomeRules()).ok());
  const std::string whole = Text();
  for (size_t at = 0; at < whole.size(); ++at) {
    std::string flipped = whole;
    flipped[at] = static_cast<char>(flipped[at] ^ 1);
    Put(flipped);
    ASSERT_EQ(Reading().code(), StatusCode::kDataLoss) << "byte " << at;
    Put(std::string_view(whole).substr(0, at));
    ASSERT_EQ(Reading().code(), StatusCode::kDataLoss) << "cut at " << at;
  }
  Put(whole + "x");
  EXPECT_EQ(Reading().code(), StatusCode::kDataLoss);
  EXPECT_THAT(MessageOf(Reading()), HasSubstr("move it aside"));
}

TEST_F(SettingsFile, KeysNeedTheirOwnFormat) {
  TopicRules rules;
  rules.SetTopic("a", {.replay = ReplayKind::kDisk, .keys = 7});
  rules.SetFilter("b.*", {.replay = ReplayKind::kDisk, .replicas = 3});
  ASSERT_TRUE(WriteSettingsFile(path(), rules).ok());
  TopicRules read;
  ASSERT_TRUE(ReadSettingsFile(path(), read).ok());
  EXPECT_EQ(read, rules);
  EXPECT_THAT(Text(), testing::StartsWith("belfry-topic-settings 3\n"));
}

TEST_F(SettingsFile, OfANewerFormatIsRefusedByName) {
  ASSERT_TRUE(WriteSettingsFile(path(), TopicRules()).ok());
  Put("belfry-topic-settings 7\nwhatever\n");
  EXPECT_EQ(Reading().code(), StatusCode::kDataLoss);
  EXPECT_THAT(MessageOf(Reading()), HasSubstr("has format 7"));
}

TEST_F(SettingsFile, StaysWholeWhenTheNewOneCannotBeWritten) {
  ASSERT_TRUE(WriteSettingsFile(path(), SomeRules()).ok());
  const std::string whole = Text();
  std::filesystem::create_directory(path() + ".new");
  const Status status = WriteSettingsFile(path(), TopicRules());
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Text(), whole);
}

class AppendedSettings : public SettingsFile {
 protected:
  AppendedSettings() {
    for (int i = 0; i < 20; ++i) Keep("room." + std::to_string(i), 1);
    EXPECT_EQ(writer_.Write(rules_), Status());
  }
  void Keep(const std::string& topic, uint64_t messages) {
    rules_.SetTopic(topic, {.retain_messages = messages}, field::kRetainMessages);
  }
  bool Says(const TopicRules& rules) const {
    TopicRules read;
    return ReadSettingsFile(path(), read).ok() && read.SameAtRunTime(rules);
  }

  TopicRules rules_;
  SettingsWriter writer_{path()};
};

TEST_F(AppendedSettings, AChangeAddsOneLine) {
  const std::string before = Text();
  Keep("room.7", 2);
  rules_.ForgetTopic("room.8");
  ASSERT_EQ(writer_.Write(rules_), Status());
  // Only the mark has changed.
  ASSERT_THAT(Text(), testing::StartsWith(before.substr(0, before.size() - 34)));
  EXPECT_THAT(Text().substr(before.size()),
              testing::MatchesRegex("[0-9a-f]{16} topic none sync 0 0 2 1 0 16 room.7\t"
                                    "reset room.8\t\n"));
  EXPECT_TRUE(Says(rules_));
}

TEST_F(AppendedSettings, AnyChangesAreReadBackAndTheFileStaysSmall) {
  std::mt19937 random(1);
  for (int step = 0; step < 200; ++step) {
    test::ChangeAtRandom(rules_, random);
    ASSERT_EQ(writer_.Write(rules_), Status());
    TopicRules read;
    ASSERT_EQ(ReadSettingsFile(path(), read), Status()) << step;
    read.SetConfiguration(rules_.configuration());
    ASSERT_TRUE(read.topics() == rules_.topics() && read.filters() == rules_.filters()) << step;
    ASSERT_LT(Text().size(), 6000u);
  }
}

TEST_F(AppendedSettings, AChangeThatACrashCutsOffDoesNotCount) {
  const TopicRules before = rules_;
  const std::string old = Text();
  Keep("room.7", 2);
  ASSERT_EQ(writer_.Write(rules_), Status());
  const std::string change = Text().substr(old.size());
  for (size_t end = 0; end <= change.size(); ++end) {
    Put(old + change.substr(0, end));
    EXPECT_TRUE(Says(before)) << end;
  }
}

TEST_F(AppendedSettings, EachTruncationIsFound) {
  Keep("room.7", 2);
  ASSERT_EQ(writer_.Write(rules_), Status());
  const std::string text = Text();
  for (size_t end = 0; end < text.size(); ++end) {
    Put(text.substr(0, end));
    EXPECT_EQ(Reading().code(), StatusCode::kDataLoss) << end;
  }
}

TEST_F(AppendedSettings, EachFlippedBitOfAChangeIsFound) {
  const size_t size = Text().size();
  for (const uint64_t messages : {2u, 3u}) {
    Keep("room.7", messages);
    ASSERT_EQ(writer_.Write(rules_), Status());
  }
  const std::string text = Text();
  for (size_t bit = (size - 34) * 8; bit < text.size() * 8; ++bit) {
    std::string damaged = text;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    Put(damaged);
    EXPECT_EQ(Reading().code(), StatusCode::kDataLoss) << bit;
  }
}

TEST_F(AppendedSettings, ARefusedChangeDoesNotCountAndTheNextOneDoes) {
  const TopicRules before = rules_;
  Keep("room.7", 2);
  EXPECT_EQ(writer_.Write(rules_, [] { return Aborted("no"); }), Aborted("no"));
  EXPECT_TRUE(Says(before));
  ASSERT_EQ(writer_.Write(rules_), Status());
  EXPECT_TRUE(Says(rules_));
}

TEST_F(AppendedSettings, AFileThatWasRemovedIsWrittenWhole) {
  std::filesystem::remove(path());
  Keep("room.7", 2);
  ASSERT_EQ(writer_.Write(rules_), Status());
  EXPECT_TRUE(Says(rules_));
}

TEST_F(AppendedSettings, WithoutPartialSettingsOlderReleasesCanReadTheFileAgain) {
  ASSERT_EQ(writer_.Write(SomeRules()), Status());
  EXPECT_THAT(Text(), testing::StartsWith("belfry-topic-settings 1\n"));
}

}  // namespace
}  // namespace belfry::store
