// SPDX-License-Identifier: Apache-2.0
//
// What the catalog answers when the store on disk opens and asks which logs may go on in their
// epochs: those that no message of their topic went past.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "broker/store/log/memory_log.h"
#include "broker/store/settings/settings_file.h"
#include "broker/store/settings/topic_catalog.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

using testing::HasSubstr;

class LogContinuityTest : public testing::Test, core::CommitListener {
 protected:
  static constexpr TopicSettings kDisk = {.replay = ReplayKind::kDisk};

  LogContinuityTest() { std::filesystem::create_directory(folder_.Path("store")); }

  void OnCommits(std::vector<core::Commit>) override {}
  // A start with a log of "t" in the store on disk; nothing is known of it if that is offline.
  void Start(const TopicSettings& settings, bool offline = false) {
    catalog_ = std::make_unique<TopicCatalog>(
        TopicCatalog::Options{.memory = &memory_,
                              .open_disk = [&](const MayGoOn& may) -> StatusOr<TopicStore*> {
                                if (offline) return Unavailable("broken");
                                disk_.Create("t", kDisk);
                                goes_on_ = may("t", *disk_.SettingsOf("t"));
                                return &disk_;
                              },
                              .offline_folder = folder_.Path("store/offline"),
                              .settings_path = SettingsFilePath(folder_.path())});
    ASSERT_TRUE(catalog_->Start({{"t", settings}}, /*disk_exists=*/true).ok());
  }
  Status Change(ReplayKind replay) {
    std::promise<Status> done;
    catalog_->Change({.name = "t", .replay = replay},
                     [&](const auto& answer) { done.set_value(answer.status()); });
    return done.get_future().get();
  }

  const test::TempFolder folder_;
  ManualClock clock_;
  Workers workers_{"test", 1};
  MemoryLog memory_{
      *this, clock_, {.dispatcher = workers_.executor(), .readers = workers_.executor()}};
  MemoryLog disk_{
      *this, clock_, {.dispatcher = workers_.executor(), .readers = workers_.executor()}};
  std::unique_ptr<TopicCatalog> catalog_;
  bool goes_on_ = false;
};

TEST_F(LogContinuityTest, ALogThatWasServedAllTheTimeGoesOn) {
  Start(kDisk);
  EXPECT_TRUE(goes_on_);
  Start(kDisk, /*offline=*/true);
  Start(kDisk);
  EXPECT_TRUE(goes_on_) << "offline, publishes to it were refused";
}

TEST_F(LogContinuityTest, OneThatWasNotServedBeginsAnotherEpochWhenItIsServedAgain) {
  for (int start = 0; start < 2; ++start) {
    Start({});
    EXPECT_TRUE(goes_on_) << "nobody can read it now";
  }
  Start(kDisk);
  EXPECT_FALSE(goes_on_);
  Start(kDisk);
  EXPECT_TRUE(goes_on_) << "once is enough";
}

TEST_F(LogContinuityTest, SoDoesOneThatWasLiveWhileItsStoreWasOffline) {
  Start({}, /*offline=*/true);
  Start(kDisk, /*offline=*/true);
  Start(kDisk);
  EXPECT_FALSE(goes_on_);
  Start(kDisk);
  EXPECT_TRUE(goes_on_) << "once is enough";
}

TEST_F(LogContinuityTest, AndOneThatWasMadeLiveWhileItsStoreWasOffline) {
  Start(kDisk, /*offline=*/true);
  ASSERT_TRUE(Change(ReplayKind::kNone).ok());
  std::filesystem::remove(SettingsFilePath(folder_.path()));
  Start(kDisk);
  EXPECT_FALSE(goes_on_);
}

TEST_F(LogContinuityTest, OfflineATopicMayBeGivenBackToTheDisk) {
  Start({});
  ASSERT_TRUE(Change(ReplayKind::kDisk).ok());
  Start({}, /*offline=*/true);
  ASSERT_TRUE(Change(ReplayKind::kNone).ok());
  ASSERT_TRUE(Change(ReplayKind::kDisk).ok()) << "though nothing else is there";
  Start({});
  EXPECT_EQ(catalog_->ViewOf("t").rule.settings, kDisk);
  EXPECT_FALSE(goes_on_);
}

TEST_F(LogContinuityTest, WhatCannotBeKeptIsTold) {
  std::ofstream(folder_.Path("store/offline")) << "a file where the folder should be";
  Start(kDisk, /*offline=*/true);
  EXPECT_THAT(
      *catalog_->offline(),
      HasSubstr("broken; and the list of topics that are live-only meanwhile cannot be saved"));
  EXPECT_FALSE(Change(ReplayKind::kNone).ok());
  EXPECT_EQ(catalog_->ViewOf("t").rule.settings, kDisk);
  std::promise<bool> reloaded;
  catalog_->SetConfiguration({{"t", kDisk}},
                             [&](const Status& status) { reloaded.set_value(status.ok()); });
  EXPECT_TRUE(reloaded.get_future().get()) << "it changes nothing of what is kept";
}

}  // namespace
}  // namespace belfry::store
