// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/shared_settings.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "broker/replicas/settings/local_settings.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/settings_file.h"
#include "tests/support/places.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using store::TopicRules;

TopicSettings Keeps(uint64_t messages) {
  return {.replay = ReplayKind::kDisk, .retain_messages = messages};
}

TopicRules RulesOf(const SharedSettings& settings) {
  TopicRules rules;
  settings.PutInto(rules);
  return rules;
}

// Of a node, where a setting is made.
struct Node {
  explicit Node(std::string node_id, uint64_t time = 0) : by{std::move(node_id), time} {
    settings.Begin({});
    settings.Establish();
  }
  SharedSettings::By by;
  SharedSettings settings{};
  TopicRules rules{};

  void SetTopic(const std::string& topic, uint64_t messages) {
    rules.SetTopic(topic, Keeps(messages));
    settings.Change(topic, /*is_filter=*/false, rules, by, /*delete_messages=*/false);
  }
  void SetFilter(const std::string& filter, uint64_t messages) {
    rules.SetFilter(filter, Keeps(messages));
    settings.Change(filter, /*is_filter=*/true, rules, by, /*delete_messages=*/false);
  }
  void Reset(const std::string& topic) {
    rules.ForgetTopic(topic);
    settings.Change(topic, /*is_filter=*/false, rules, by, /*delete_messages=*/true);
  }
  void Hear(const Node& other) {
    settings.Take(other.settings.all());
    settings.PutInto(rules);
  }
};

TEST(SharedSettings, AreTheSameInWhateverOrderTheyMeet) {
  Node a("a");
  Node b("b");
  a.SetTopic("log.1", 1);
  a.SetFilter("log.>", 10);
  b.Hear(a);
  // Apart from each other: the same topic, and filters that meet.
  a.SetTopic("log.1", 2);
  b.SetTopic("log.1", 3);
  b.SetFilter("log.*", 20);
  b.SetFilter("log.>", 30);
  const Node before = a;
  a.Hear(b);
  b.Hear(before);
  EXPECT_EQ(a.settings.digest(), b.settings.digest());
  EXPECT_EQ(a.rules, b.rules);
  EXPECT_EQ(a.rules.OfTopic("log.1"), Keeps(3));
  // The last one set comes first.
  EXPECT_EQ(a.rules.For("log.2").settings, Keeps(30));
}

TEST(SharedSettings, AResetIsNotUndoneByANodeThatWasAway) {
  Node a("a");
  Node b("b");
  a.SetTopic("log.1", 1);
  b.Hear(a);
  EXPECT_TRUE(b.settings.Deletions(a.settings.all()).settings().empty());
  a.Reset("log.1");
  EXPECT_EQ(b.settings.Deletions(a.settings.all()).settings_size(), 1);
  a.Hear(b);
  EXPECT_EQ(a.rules.OfTopic("log.1"), std::nullopt);
  b.Hear(a);
  EXPECT_EQ(b.rules.OfTopic("log.1"), std::nullopt);
  EXPECT_EQ(a.settings.digest(), b.settings.digest());
}

TEST(SharedSettings, TheLaterChangeStandsHoweverManyCameBefore) {
  Node a("a", 1'000);
  Node b("b", 2'000);
  for (uint64_t messages = 1; messages <= 3; ++messages) a.SetTopic("log.1", messages);
  b.SetTopic("log.1", 50);
  a.Hear(b);
  b.Hear(a);
  EXPECT_EQ(a.rules.OfTopic("log.1"), Keeps(50));
  EXPECT_EQ(b.rules.OfTopic("log.1"), Keeps(50));
}

TEST(SharedSettings, OfANodeThatJoinsAreThoseOfTheCluster) {
  Node a("a");
  a.SetTopic("log.1", 1);
  Node alone("b");
  alone.settings = SharedSettings();
  alone.settings.Begin({{"log.>", Keeps(7)}});
  alone.rules.SetTopic("log.2", Keeps(2));
  alone.settings.Learn(alone.rules, "b");
  EXPECT_TRUE(alone.settings.all().settings().empty());
  Node first = alone;
  alone.Hear(a);
  EXPECT_EQ(alone.rules, a.rules);
  EXPECT_EQ(alone.settings.digest(), a.settings.digest());
  // If it begins one, they are.
  first.settings.Establish();
  Node c("c");
  c.settings = SharedSettings();
  c.settings.Begin({});
  c.Hear(first);
  EXPECT_EQ(c.rules.OfTopic("log.2"), Keeps(2));
  EXPECT_EQ(c.rules.For("log.3").settings, Keeps(7));
}

TEST(SharedSettings, LearnWhatWasSetWithoutThem) {
  Node a("a");
  a.SetTopic("gone", 1);
  a.SetTopic("stays", 2);
  const uint64_t before = a.settings.digest();
  a.settings.Learn(a.rules, "a");
  EXPECT_EQ(a.settings.digest(), before);
  a.rules.ForgetTopic("gone");
  a.rules.SetTopic("new", Keeps(3));
  a.rules.SetFilter("log.>", Keeps(4));
  a.rules.SetFilter("log.*", Keeps(5));
  a.settings.Learn(a.rules, "a");
  EXPECT_NE(a.settings.digest(), before);
  EXPECT_EQ(RulesOf(a.settings), a.rules);
}

TEST(SharedSettings, OutliveTheProcessWhole) {
  const test::TempFolder folder;
  const std::string path = folder.path() + "/shared-settings";
  EXPECT_EQ(SharedSettingsFile::Read(path)->digest(), SharedSettings().digest());
  Node a("a");
  a.SetTopic("log.1", 1);
  a.SetFilter("log.*", 5);
  a.Reset("log.1");
  ASSERT_TRUE(SharedSettingsFile(path).Write(a.settings).ok());
  const auto read = SharedSettingsFile::Read(path);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->digest(), a.settings.digest());
  EXPECT_EQ(RulesOf(*read), a.rules);
  std::ofstream(path, std::ios::app) << "x";
  EXPECT_EQ(SharedSettingsFile::Read(path).status().code(), StatusCode::kDataLoss);
}

// As a released version wrote it.
TEST(SharedSettings, OfTheFirstFormatAreReadWhole) {
  const auto read = SharedSettingsFile::Read(
      test::SourcePath("tests/unit/broker/replicas/settings/golden/shared-settings-1"));
  ASSERT_TRUE(read.ok()) << read.status();
  const TopicRules rules = RulesOf(*read);
  EXPECT_EQ(rules.OfTopic("log.1"), Keeps(7));
  EXPECT_EQ(rules.OfFilter("chat.*"), TopicSettings{.replay = ReplayKind::kMemory});
  EXPECT_EQ(rules.OfTopic("gone"), std::nullopt);
  EXPECT_EQ(rules.For("log.2").settings, TopicSettings{.replay = ReplayKind::kDisk});
}

TEST(SharedSettings, ANodeThatHadMessagesIsRightAboutCopies) {
  SharedSettings fresh;
  fresh.Begin({}, {.usual = 3, .awaited = true});
  fresh.Establish();
  EXPECT_EQ(fresh.copies(), 3u);
  SharedSettings old;
  old.Begin({});
  old.Establish();
  EXPECT_FALSE(old.Take(fresh.all()));
  EXPECT_TRUE(fresh.Take(old.all()));
  EXPECT_EQ(fresh.copies(), 1u);
}

void Retain(Node& node, const std::string& topic, uint64_t messages) {
  node.rules.SetTopic(topic, {.retain_messages = messages}, store::field::kRetainMessages);
  node.settings.Change(topic, /*is_filter=*/false, node.rules, node.by, /*delete_messages=*/false);
}

TEST(SharedSettings, ANodeThatHasEarlierOnesNeedsOnlyTheChanges) {
  Node a("a");
  for (int i = 0; i < 100; ++i) Retain(a, "log." + std::to_string(i), 1);
  const SharedSettings earlier = a.settings;
  SharedSettings b;
  b.Take(earlier.all());
  EXPECT_EQ(b.digest(), a.settings.digest());
  Retain(a, "log.7", 2);
  a.Reset("log.8");
  EXPECT_NE(b.digest(), a.settings.digest());
  EXPECT_EQ(a.settings.Since(earlier).settings_size(), 2);
  EXPECT_TRUE(b.Take(a.settings.Since(earlier)));
  EXPECT_EQ(b.digest(), a.settings.digest());
  EXPECT_EQ(RulesOf(b), a.rules);
}

TEST(SharedSettings, PartialOnesAreAppendedToTheirFile) {
  const test::TempFolder folder;
  const std::string path = SharedSettingsFile::PathIn(folder.path());
  const auto text = [&path] { return *store::ReadWholeFile(path, 1 << 20); };
  SharedSettingsFile file(path);
  Node a("a");
  for (int i = 0; i < 20; ++i) Retain(a, "log." + std::to_string(i), 1);
  ASSERT_EQ(file.Write(a.settings), Status());
  const std::string whole = text();
  Retain(a, "log.7", 2);
  ASSERT_EQ(file.Write(a.settings), Status());
  EXPECT_TRUE(text().starts_with(whole.substr(0, whole.size() - 34)));
  EXPECT_LT(text().size(), whole.size() * 5 / 4);
  EXPECT_EQ(*SharedSettingsFile::Read(path), a.settings);

  std::filesystem::resize_file(path, whole.size());
  EXPECT_EQ(SharedSettingsFile::Read(path).status().code(), StatusCode::kDataLoss);
  for (int i = 0; i < 20; ++i) a.Reset("log." + std::to_string(i));
  ASSERT_EQ(file.Write(a.settings), Status());
  EXPECT_TRUE(text().starts_with("belfry-shared-settings 1 ")) << "which older releases read";
}

// As a node wrote both files: retention for room.1 to room.8, then room.2 changed and room.3 reset.
TEST(SharedSettings, WithAppendedChangesAreReadWhole) {
  const std::string folder = test::SourcePath("tests/unit/broker/replicas/settings/golden/changes");
  const auto read = SharedSettingsFile::Read(SharedSettingsFile::PathIn(folder));
  ASSERT_TRUE(read.ok()) << read.status();
  const TopicRules rules = RulesOf(*read);
  EXPECT_EQ(rules.For("room.1").settings.retain_messages, 1u);
  EXPECT_EQ(rules.For("room.2").settings.retain_messages, 22u);
  EXPECT_EQ(rules.OfTopic("room.3"), std::nullopt);
  EXPECT_EQ(rules.For("room.8").settings.retain_messages, 8u);
  TopicRules own;
  ASSERT_EQ(store::ReadSettingsFile(store::SettingsFilePath(folder), own), Status());
  EXPECT_TRUE(own.SameAtRunTime(rules));
}

// As storage node a wrote it: retention for log.>, with the edge node d listed, and e after its
// goodbye.
TEST(SharedSettings, AreReadWithThePromiseAndTheLeases) {
  const std::string folder = test::SourcePath("tests/unit/broker/replicas/settings/golden/ballots");
  std::optional<peer::v1::LocalSettings> stored;
  const auto read = SharedSettingsFile::Read(SharedSettingsFile::PathIn(folder), &stored);
  ASSERT_TRUE(read.ok() && stored) << read.status();
  EXPECT_EQ(RulesOf(*read).For("log.1").settings.retain_messages, 7u);
  LocalSettings local;
  local.Load(stored.value_or(peer::v1::LocalSettings()), Instant());
  EXPECT_EQ(local.vote(), (Ballots::Vote{.promise = read->version(), .counts = true}));
  EXPECT_TRUE(local.met());
  EXPECT_EQ(local.With([](const auto& state) { return state.leases.holders(); }),
            (std::set<std::string>{"a", "b", "c", "d"}));
}

}  // namespace
}  // namespace belfry::replicas
