// SPDX-License-Identifier: Apache-2.0
//
// The catalog over two stores in memory, one of which stands for the one on disk: what is asked
// here is which store has a topic's log, and in which epoch.
#include "broker/store/settings/topic_catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <thread>

#include "broker/store/log/memory_log.h"
#include "broker/store/settings/settings_file.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

using testing::HasSubstr;
using testing::UnorderedElementsAre;

const TopicSettings kMemory = {.replay = ReplayKind::kMemory};
const TopicSettings kDisk = {.replay = ReplayKind::kDisk};

// A store that does something else before it makes a log.
class InterruptedStore final : public TopicStore {
 public:
  explicit InterruptedStore(TopicStore& store) : store_(store) {}
  std::function<void()> before_create{};
  // How the log stood that was deleted last.
  std::optional<core::TopicSettings> deleted{};

  void Append(core::Append append) override { store_.Append(std::move(append)); }
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override {
    store_.Read(std::move(request), std::move(done));
  }
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override {
    store_.Locate(std::move(topic), landmark, std::move(done));
  }
  core::StorePosition committed() const override { return store_.committed(); }
  Ref<const core::ReplayTopic> Create(std::string_view name,
                                      const core::TopicSettings& settings) override {
    if (const auto interrupt = std::exchange(before_create, nullptr)) interrupt();
    return store_.Create(name, settings);
  }
  Ref<const core::ReplayTopic> Find(std::string_view name) const override {
    return store_.Find(name);
  }
  std::optional<core::TopicSettings> SettingsOf(std::string_view name) const override {
    return store_.SettingsOf(name);
  }
  bool Configure(std::string_view name, const core::TopicSettings& settings, Done done) override {
    return store_.Configure(name, settings, std::move(done));
  }
  bool Delete(std::string_view name, Done done) override {
    deleted = store_.SettingsOf(name);
    return store_.Delete(name, std::move(done));
  }
  void ForEach(const Visit& visit) const override { store_.ForEach(visit); }
  Listed List(FilterView filter, std::optional<uint64_t> after,
              const store::SettingsFor& settings) const override {
    return store_.List(filter, after, settings);
  }
  void Trim(Done done) override { store_.Trim(std::move(done)); }
  StoreStats stats() const override { return store_.stats(); }

 private:
  TopicStore& store_;
};

// A status of its own: two threads that share one count its references in a library that
// ThreadSanitizer cannot see into.
Status Apart(const Status& status) {
  return status.ok() ? Status() : MakeStatus(status.code(), MessageOf(status));
}

class TopicCatalogTest : public testing::Test {
 protected:
  MemoryLog::Options LogOptions() {
    return {.dispatcher = workers_.executor(), .readers = workers_.executor()};
  }
  void Begin(std::vector<FilterSettings> configuration, bool disk_exists = false) {
    ASSERT_TRUE(Start(std::move(configuration), disk_exists).ok());
  }
  Status Start(std::vector<FilterSettings> configuration, bool disk_exists = false) {
    catalog_ = std::make_unique<TopicCatalog>(
        TopicCatalog::Options{.memory = &memory_,
                              .open_disk = [this](const MayGoOn&) -> StatusOr<TopicStore*> {
                                ++disk_opened_;
                                if (!disk_error_.ok()) return disk_error_;
                                return &interrupted_disk_;
                              },
                              .settings_path = SettingsFilePath(data_dir()),
                              .on_deleted = [this](const std::string& what) { deleted_ = what; }});
    return catalog_->Start(std::move(configuration), disk_exists);
  }
  std::string data_dir() const { return folder_.path() + "/data"; }

  StatusOr<TopicRules::Answer> Change(TopicChange change) {
    std::promise<StatusOr<TopicRules::Answer>> done;
    catalog_->Change(std::move(change), [&](StatusOr<TopicRules::Answer> answer) {
      if (!answer.ok()) answer = Apart(answer.status());
      done.set_value(std::move(answer));
    });
    return done.get_future().get();
  }
  Status Reload(std::vector<FilterSettings> configuration) {
    std::promise<Status> done;
    catalog_->SetConfiguration(std::move(configuration),
                               [&](Status status) { done.set_value(Apart(status)); });
    return done.get_future().get();
  }
  Status Delete(const std::string& topic) {
    std::promise<Status> done;
    catalog_->Delete(topic, [&](Status status) { done.set_value(Apart(status)); });
    return done.get_future().get();
  }
  std::vector<std::string> List(FilterView filter) {
    std::promise<std::vector<std::string>> done;
    catalog_->List(filter, core::ReplayCatalog::Want::kLogs,
                   [&](const core::ReplayCatalog::Listing& listing) {
                     std::vector<std::string> names;
                     for (const auto& log : listing.topics) names.push_back(log->name());
                     done.set_value(names);
                   });
    return done.get_future().get();
  }
  core::Epoch EpochOf(const std::string& topic) {
    const auto entry = catalog_->Open(topic);
    return entry.topic ? entry.topic->epoch() : 0;
  }

  test::TempFolder folder_;
  core::NoCommitListener listener_;
  ManualClock clock_;
  Workers workers_{"test", 1};
  MemoryLog memory_{listener_, clock_, LogOptions()};
  MemoryLog disk_{listener_, clock_, LogOptions()};
  InterruptedStore interrupted_disk_{disk_};
  int disk_opened_ = 0;
  Status disk_error_;
  // Told last.
  std::string deleted_;
  std::unique_ptr<TopicCatalog> catalog_;
};

TEST_F(TopicCatalogTest, WithoutRulesThereIsNothingToAsk) {
  Begin({});
  EXPECT_EQ(catalog_->version(), 0u);
  const auto entry = catalog_->Open("a");
  EXPECT_FALSE(entry.replay);
  EXPECT_FALSE(entry.topic);
  EXPECT_EQ(disk_opened_, 0);
  EXPECT_EQ(catalog_->health(), ErrorCode::kNone);
  EXPECT_FALSE(std::filesystem::exists(data_dir())) << "nothing is written";
}

TEST_F(TopicCatalogTest, APublishMakesTheLogAndAReaderDoesNot) {
  Begin({{"m.>", kMemory}});
  EXPECT_NE(catalog_->version(), 0u);
  EXPECT_EQ(disk_opened_, 0) << "no rule says disk";
  const auto found = catalog_->Find("m.a");
  EXPECT_TRUE(found.replay);
  EXPECT_FALSE(found.topic);
  const auto opened = catalog_->Open("m.a");
  ASSERT_TRUE(opened.topic);
  EXPECT_EQ(&opened.topic->log(), &memory_);
  EXPECT_EQ(catalog_->Find("m.a").topic.get(), opened.topic.get());
  EXPECT_EQ(catalog_->Open("m.a").topic.get(), opened.topic.get());
  EXPECT_FALSE(catalog_->Open("live").replay);
}

TEST_F(TopicCatalogTest, TheDiskIsOpenedWhenItIsWanted) {
  Begin({});
  const auto answer = Change({.name = "t", .replay = ReplayKind::kDisk});
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->settings, kDisk);
  EXPECT_EQ(answer->source, SettingsSource::kRunTimeTopic);
  EXPECT_EQ(disk_opened_, 1);
  EXPECT_NE(catalog_->version(), 0u);
  EXPECT_EQ(&catalog_->Open("t").topic->log(), &disk_);
  ASSERT_TRUE(Change({.name = "u", .replay = ReplayKind::kDisk}).ok());
  EXPECT_EQ(disk_opened_, 1) << "once";
}

TEST_F(TopicCatalogTest, TwoBrokersDoNotOverwriteEachOthersSettings) {
  Begin({});
  TopicCatalog other({.memory = &memory_, .settings_path = SettingsFilePath(data_dir())});
  ASSERT_TRUE(other.Start({}, false).ok());
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kMemory}).ok());
  std::promise<Status> done;
  other.Change(
      {.name = "u", .replay = ReplayKind::kMemory},
      [&](const StatusOr<TopicRules::Answer>& answer) { done.set_value(Apart(answer.status())); });
  const Status refused = done.get_future().get();
  EXPECT_THAT(MessageOf(refused), HasSubstr("in use by another process"));
  Begin({});
  EXPECT_TRUE(catalog_->Open("t").replay);
}

TEST_F(TopicCatalogTest, NorThoseThatWereChangedBeforeTheyHadTheLock) {
  Begin({});
  TopicCatalog other({.memory = &memory_, .settings_path = SettingsFilePath(data_dir())});
  ASSERT_TRUE(other.Start({}, false).ok());
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kMemory}).ok());
  catalog_.reset();
  std::promise<Status> done;
  other.Change(
      {.name = "u", .replay = ReplayKind::kMemory},
      [&](const StatusOr<TopicRules::Answer>& answer) { done.set_value(Apart(answer.status())); });
  EXPECT_THAT(MessageOf(done.get_future().get()), HasSubstr("restart this one"));
  Begin({});
  EXPECT_TRUE(catalog_->Open("t").replay);
}

TEST_F(TopicCatalogTest, AStoreThatIsThereIsOpenedAtTheStart) {
  Begin({}, true);
  EXPECT_EQ(disk_opened_, 1);
  EXPECT_EQ(catalog_->version(), 0u);
}

TEST_F(TopicCatalogTest, RetentionHoldsForTheLiveLog) {
  Begin({{"t", kDisk}});
  const core::Epoch epoch = EpochOf("t");
  ASSERT_TRUE(Change({.name = "t", .retain_messages = 5}).ok());
  EXPECT_EQ(EpochOf("t"), epoch) << "it is the same log";
  EXPECT_EQ(disk_.SettingsOf("t")->retain_messages, 5u);
  ASSERT_TRUE(Reload({{"t", {.replay = ReplayKind::kDisk, .retain_messages = 9}}}).ok());
  EXPECT_EQ(disk_.SettingsOf("t")->retain_messages, 5u) << "what was set at run time wins";
  ASSERT_TRUE(Change({.name = "t", .reset = true}).ok());
  EXPECT_EQ(disk_.SettingsOf("t")->retain_messages, 9u);
}

TEST_F(TopicCatalogTest, ALogThatIsMadeWhileTheRulesChangeGetsTheNewSettings) {
  Begin({{"t", kDisk}});
  interrupted_disk_.before_create = [&] {
    ASSERT_TRUE(Change({.name = "t", .retain_messages = 5}).ok());
  };
  EXPECT_TRUE(catalog_->Open("t").topic);
  EXPECT_EQ(disk_.SettingsOf("t")->retain_messages, 5u);
}

TEST_F(TopicCatalogTest, AnotherKindIsAnotherEpoch) {
  Begin({{"t", kMemory}});
  const auto first = catalog_->Open("t").topic;
  const uint64_t version = catalog_->version();
  ASSERT_TRUE(Reload({{"t", kDisk}}).ok());
  EXPECT_GT(catalog_->version(), version);
  EXPECT_TRUE(first->dead());
  EXPECT_FALSE(memory_.Find("t"));
  const core::Epoch on_disk = EpochOf("t");
  EXPECT_NE(on_disk, 0u);
  EXPECT_NE(on_disk, first->epoch());
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kNone}).ok());
  EXPECT_EQ(EpochOf("t"), 0u);
  EXPECT_FALSE(disk_.Find("t"));
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kDisk}).ok());
  EXPECT_NE(EpochOf("t"), 0u);
  EXPECT_NE(EpochOf("t"), on_disk);
}

TEST_F(TopicCatalogTest, DeletedAndMadeAgainIsAnotherEpoch) {
  Begin({{"t.*", kDisk}});
  const auto first = catalog_->Open("t.a").topic;
  ASSERT_TRUE(Change({.name = "t.a", .retain_messages = 5}).ok());
  ASSERT_TRUE(Delete("t.a").ok());
  EXPECT_TRUE(first->dead());
  EXPECT_FALSE(catalog_->Find("t.a").topic);
  EXPECT_EQ(catalog_->ViewOf("t.a").rule.source, SettingsSource::kConfiguration);
  EXPECT_NE(EpochOf("t.a"), first->epoch());
  EXPECT_EQ(Delete("never").code(), StatusCode::kNotFound);
}

TEST_F(TopicCatalogTest, WhatWasSetHoldsAfterARestart) {
  Begin({});
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kDisk, .retain_bytes = 77}).ok());
  ASSERT_TRUE(Change({.name = "m.>", .is_filter = true, .replay = ReplayKind::kMemory}).ok());
  const core::Epoch epoch = EpochOf("t");
  Begin({}, true);
  EXPECT_EQ(EpochOf("t"), epoch);
  EXPECT_EQ(catalog_->ViewOf("t").rule.settings.retain_bytes, 77u);
  EXPECT_EQ(catalog_->ViewOf("m.x").rule.source, SettingsSource::kRunTimeFilter);
}

TEST_F(TopicCatalogTest, AStartWithOtherRulesDeletesNothing) {
  Begin({{"t", kDisk}});
  const core::Epoch epoch = EpochOf("t");
  Begin({}, true);
  EXPECT_NE(catalog_->version(), 0u) << "publishers must ask";
  EXPECT_EQ(catalog_->Open("t").error, ErrorCode::kLogNotServed);
  EXPECT_FALSE(catalog_->Open("other").replay);
  EXPECT_TRUE(disk_.Find("t")) << "kept";
  EXPECT_THAT(List({FilterKind::kWildcard, ">"}), testing::IsEmpty()) << "and not served";
  Begin({{"t", kDisk}}, true);
  EXPECT_EQ(EpochOf("t"), epoch);
  // But a running node that was told of it again may have published live meanwhile.
  Begin({}, true);
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kDisk}).ok());
  EXPECT_NE(EpochOf("t"), 0u);
  EXPECT_NE(EpochOf("t"), epoch);
}

TEST_F(TopicCatalogTest, AStartWithoutKeysIsRefusedUnlessAnOperatorHasEndedThem) {
  constexpr TopicSettings kKeys = {.replay = ReplayKind::kDisk, .keys = 10};
  Begin({{"t", kKeys}});
  catalog_->Open("t").topic->SetValues(3);
  EXPECT_THAT(MessageOf(Start({{"t", kDisk}}, true)), HasSubstr("3 key-value entries of topic t"));
  EXPECT_EQ(disk_.SettingsOf("t")->keys, 10u);
  Begin({{"t", kKeys}}, true);
  ASSERT_TRUE(Change({.name = "t", .keys = 0}).ok());
  // As after a crash before the store had the change.
  std::promise<void> configured;
  ASSERT_TRUE(disk_.Configure("t", kKeys, [&](auto...) { configured.set_value(); }));
  configured.get_future().wait();
  disk_.Find("t")->SetValues(3);
  EXPECT_TRUE(Start({{"t", kDisk}}, true).ok());
}

TEST_F(TopicCatalogTest, AChangeDeletesMessagesOnlyWhenItMay) {
  Begin({{"t.*", kMemory}});
  catalog_->Open("t.a").topic->Commit(5, 1);
  catalog_->Open("t.a").topic->RaiseFloor(2);
  catalog_->Open("t.empty");
  const auto refusal = [&](TopicChange change) {
    change.delete_messages = false;
    const Status status = Change(change).status();
    EXPECT_EQ(status.code(), StatusCode::kAborted) << status;
    return MessageOf(status);
  };
  const core::Epoch epoch = EpochOf("t.a");
  TopicChange one = {.name = "t.a", .replay = ReplayKind::kNone, .delete_messages = true};
  TopicChange all = {.name = "t.*", .is_filter = true, .replay = ReplayKind::kDisk};
  EXPECT_THAT(refusal(one), HasSubstr("deletes 3 messages of topic t.a;"));
  EXPECT_THAT(refusal(all), HasSubstr("deletes 3 messages of topic t.a;"));
  catalog_->Open("t.b").topic->Commit(1, 2);
  EXPECT_THAT(refusal(all), HasSubstr("deletes 4 messages of 2 topics: t.a, t.b;"));
  EXPECT_EQ(EpochOf("t.a"), epoch) << "nothing has changed";
  EXPECT_TRUE(Change({.name = "t.a", .retain_messages = 1}).ok()) << "it says itself what goes";
  EXPECT_TRUE(Change({.name = "t.empty", .replay = ReplayKind::kDisk}).ok());
  EXPECT_EQ(deleted_, "");
  EXPECT_TRUE(Change(one).ok());
  EXPECT_EQ(EpochOf("t.a"), 0u);
  EXPECT_EQ(deleted_, "3 messages of topic t.a");
}

TEST_F(TopicCatalogTest, AResetAndALogThatIsNotServedDeleteOnlyWhenTheyMay) {
  Begin({});
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kDisk}).ok());
  catalog_->Open("t").topic->Commit(1, 1);
  EXPECT_THAT(MessageOf(Change({.name = "t", .reset = true}).status()),
              HasSubstr("deletes 1 message of topic t;"));
  Begin({{"d", kDisk}});
  catalog_->Open("d").topic->Commit(2, 2);
  Begin({}, true);
  const TopicChange again = {.name = "d", .replay = ReplayKind::kDisk};
  EXPECT_THAT(MessageOf(Change(again).status()), HasSubstr("deletes 2 messages of topic d;"));
  EXPECT_TRUE(disk_.Find("d"));
}

TEST_F(TopicCatalogTest, ALogInAStoreThatTheChangeOpensIsAskedFor) {
  Begin({{"d", kMemory}});
  disk_.Create("d", kDisk)->Commit(2, 1);
  catalog_->Open("d");
  const TopicChange change = {.name = "d", .replay = ReplayKind::kDisk};
  EXPECT_THAT(MessageOf(Change(change).status()), HasSubstr("deletes 2 messages of topic d;"));
  EXPECT_EQ(disk_opened_, 1);
  catalog_->Open("d").topic->Commit(1, 1);
  EXPECT_THAT(MessageOf(Change(change).status()), HasSubstr("deletes 3 messages of topic d;"));
  EXPECT_TRUE(disk_.Find("d"));
  EXPECT_TRUE(memory_.Find("d"));
}

TEST_F(TopicCatalogTest, SettingsThatCannotBeWrittenDeleteNothing) {
  Begin({{"d", kDisk}});
  const core::Epoch epoch = EpochOf("d");
  Begin({{"m", kMemory}}, true);
  const core::Epoch in_memory = EpochOf("m");
  // From its first change on it has the file to itself.
  ASSERT_TRUE(Change({.name = "other", .replay = ReplayKind::kMemory}).ok());
  std::filesystem::remove(SettingsFilePath(data_dir()));
  std::filesystem::create_directories(SettingsFilePath(data_dir()) + ".new/in the way");
  TopicChange change = {.name = "d", .replay = ReplayKind::kDisk, .delete_messages = true};
  EXPECT_FALSE(Change(change).ok());
  ASSERT_TRUE(disk_.Find("d"));
  EXPECT_EQ(disk_.Find("d")->epoch(), epoch);
  EXPECT_EQ(catalog_->Open("d").error, ErrorCode::kLogNotServed);
  change = {.name = "m", .replay = ReplayKind::kNone, .delete_messages = true};
  EXPECT_FALSE(Change(change).ok());
  EXPECT_EQ(EpochOf("m"), in_memory);
}

TEST_F(TopicCatalogTest, ALogThatGoesSaysSoBeforeItsTopicIsLive) {
  Begin({{"d", kDisk}});
  ASSERT_TRUE(catalog_->Open("d").topic);
  ASSERT_TRUE(Reload({}).ok());
  ASSERT_TRUE(interrupted_disk_.deleted);
  EXPECT_EQ(interrupted_disk_.deleted->replay, ReplayKind::kNone)
      << "after a crash in between it would go on as if nothing were missing";
}

TEST_F(TopicCatalogTest, AReloadDeletesNothingThatAStartHasKept) {
  Begin({{"d", kDisk}});
  catalog_->Open("d").topic->Commit(2, 1);
  Begin({{"m", kMemory}}, true);
  catalog_->Open("m").topic->Commit(3, 1);
  const Status refused = Reload({{"d", kDisk}, {"m", kMemory}});
  EXPECT_THAT(MessageOf(refused), HasSubstr("deletes 2 messages of topic d; restart the broker"));
  EXPECT_TRUE(disk_.Find("d"));
}

TEST_F(TopicCatalogTest, AReloadRemovesNoLogAndNoEntry) {
  const FilterSettings keys = {"k", {.replay = ReplayKind::kDisk, .keys = 10}};
  const FilterSettings orders = {"orders.>", kDisk};
  const FilterSettings memory = {"m", kMemory};
  Begin({orders, memory, keys});
  const auto log = catalog_->Open("orders.eu").topic;
  log->Commit(2, 1);
  catalog_->Open("m").topic->Commit(3, 1);
  catalog_->Open("k").topic->SetValues(1);
  for (const auto& [tables, loss] : std::vector<std::pair<std::vector<FilterSettings>, std::string>>{
           {{{"order.>", kDisk}, memory, keys}, "2 messages of topic orders.eu"},
           {{{"orders.>", kMemory}, memory, keys}, "2 messages of topic orders.eu"},
           {{orders, keys}, "3 messages of topic m"},
           {{orders, memory, {"k", kDisk}}, "1 key-value entry of topic k"}}) {
    EXPECT_THAT(MessageOf(Reload(tables)),
                testing::AllOf(HasSubstr(loss), HasSubstr("belfry topic delete")));
    EXPECT_EQ(catalog_->Open("orders.eu").topic.get(), log.get());
  }
  log->RaiseFloor(2);
  EXPECT_THAT(MessageOf(Reload({memory, keys})), HasSubstr("the empty log of topic orders.eu"));
  EXPECT_TRUE(Reload({orders, {"m", {.replay = ReplayKind::kMemory, .retain_messages = 1}}, keys}).ok());
  EXPECT_EQ(deleted_, "");
  ASSERT_TRUE(Delete("orders.eu").ok());
  EXPECT_TRUE(Reload({memory, keys}).ok());
}

TEST_F(TopicCatalogTest, AnUnservedLogRefusesPublishesUntilAnOperatorDecides) {
  Begin({{"t.*", kDisk}});
  for (const char* topic : {"t.deleted", "t.live"}) catalog_->Open(topic).topic->Commit(1, 1);
  Begin({{"t.*", kMemory}}, true);
  EXPECT_EQ(catalog_->Open("t.deleted").error, ErrorCode::kLogNotServed);
  ASSERT_TRUE(Delete("t.deleted").ok());
  EXPECT_TRUE(catalog_->Open("t.deleted").topic);
  ASSERT_TRUE(Change({.name = "t.live", .replay = ReplayKind::kNone}).ok());
  EXPECT_FALSE(catalog_->Open("t.live").replay);
}

TEST_F(TopicCatalogTest, WhatIsRefusedOpensNoStore) {
  Begin({{"m", kMemory}});
  catalog_->Open("m").topic->Commit(3, 1);
  EXPECT_FALSE(Change({.name = "m", .replay = ReplayKind::kDisk}).ok());
  EXPECT_EQ(disk_opened_, 0);
  EXPECT_FALSE(std::filesystem::exists(data_dir()));
}

TEST_F(TopicCatalogTest, OfflineServesLiveTopicsAndSaysWhy) {
  disk_error_ = Unavailable("three times within a minute");
  Begin({{"d.>", kDisk}, {"m", kMemory}});
  EXPECT_EQ(catalog_->health(), ErrorCode::kStoreOffline);
  EXPECT_EQ(*catalog_->offline(), "three times within a minute");
  const auto entry = catalog_->Open("d.a");
  EXPECT_TRUE(entry.replay);
  EXPECT_FALSE(entry.topic);
  EXPECT_EQ(entry.error, ErrorCode::kStoreOffline);
  EXPECT_EQ(catalog_->Find("d.a").error, ErrorCode::kStoreOffline);
  EXPECT_TRUE(catalog_->Open("m").topic) << "memory needs no disk";
  EXPECT_FALSE(catalog_->Open("live").replay);
  EXPECT_THAT(MessageOf(Delete("d.a")), HasSubstr("offline: three times within a minute"));
  EXPECT_TRUE(
      Reload({{"d.>", kDisk}, {"m", {.replay = ReplayKind::kMemory, .retain_bytes = 9}}}).ok());
  EXPECT_EQ(disk_opened_, 1) << "it is not tried again";
}

TEST_F(TopicCatalogTest, OfflineNoTopicIsMovedToTheDisk) {
  disk_error_ = Unavailable("three times within a minute");
  Begin({{"d.>", kDisk}, {"m", kMemory}});
  const core::Epoch epoch = EpochOf("m");
  EXPECT_THAT(MessageOf(Change({.name = "m", .replay = ReplayKind::kDisk}).status()),
              HasSubstr("offline: three times within a minute"));
  EXPECT_FALSE(Change({.name = "m", .is_filter = true, .replay = ReplayKind::kDisk}).ok());
  EXPECT_EQ(EpochOf("m"), epoch);
  EXPECT_TRUE(Change({.name = "d.a", .retain_bytes = 5}).ok()) << "it is on disk already";
  ASSERT_TRUE(Change({.name = "d.a", .replay = ReplayKind::kNone}).ok());
  EXPECT_THAT(MessageOf(Delete("d.a")), HasSubstr("offline")) << "it may have a log";
  EXPECT_TRUE(Change({.name = "d.a", .replay = ReplayKind::kDisk}).ok())
      << "the next start serves it";
  ASSERT_TRUE(Change({.name = "d.*", .is_filter = true, .replay = ReplayKind::kMemory}).ok());
  const core::Epoch in_memory = EpochOf("d.b");
  EXPECT_FALSE(Change({.name = "d.*", .is_filter = true, .reset = true}).ok());
  EXPECT_FALSE(Reload({{"m", kDisk}}).ok());
  EXPECT_EQ(EpochOf("d.b"), in_memory);
  EXPECT_EQ(EpochOf("m"), epoch);
}

TEST_F(TopicCatalogTest, ADiskThatCannotBeOpenedIsAnErrorOfTheChange) {
  disk_error_ = FailedPrecondition("no room");
  Begin({});
  const auto answer = Change({.name = "t", .replay = ReplayKind::kDisk});
  EXPECT_THAT(MessageOf(answer.status()), HasSubstr("no room"));
  EXPECT_FALSE(catalog_->Open("t").replay) << "and everything stays as it was";
  EXPECT_FALSE(Reload({{"t", kDisk}}).ok());
  EXPECT_EQ(catalog_->version(), 0u);
  disk_error_ = Status();
  EXPECT_TRUE(Change({.name = "t", .replay = ReplayKind::kDisk}).ok()) << "it may be tried again";
}

TEST_F(TopicCatalogTest, ADamagedSettingsFileStopsTheStart) {
  Begin({});
  ASSERT_TRUE(Change({.name = "t", .replay = ReplayKind::kMemory}).ok());
  std::filesystem::resize_file(SettingsFilePath(data_dir()), 30);
  EXPECT_EQ(Start({}).code(), StatusCode::kDataLoss);
}

TEST_F(TopicCatalogTest, ListsTheLogsThatMatch) {
  Begin({{"d.>", kDisk}, {"m.>", kMemory}});
  for (const char* topic : {"d.a", "d.b.c", "m.a", "live"}) catalog_->Open(topic);
  EXPECT_THAT(List({FilterKind::kWildcard, ">"}), UnorderedElementsAre("d.a", "d.b.c", "m.a"));
  EXPECT_THAT(List({FilterKind::kWildcard, "*.a"}), UnorderedElementsAre("d.a", "m.a"));
  EXPECT_THAT(List({FilterKind::kLiteral, "m.a"}), UnorderedElementsAre("m.a"));
  EXPECT_THAT(List({FilterKind::kLiteral, "m.b"}), testing::IsEmpty());
  EXPECT_EQ(catalog_->committed().size(), 2u);
}

// Publishers that open a topic while it goes to and fro never leave a log where it must not be.
TEST_F(TopicCatalogTest, ChangesWhileOthersOpenLeaveNoLogBehind) {
  Begin({{"t.*", kMemory}});
  std::atomic<bool> stop{false};
  std::thread publisher([&] {
    for (int i = 0; !stop.load(); ++i) catalog_->Open("t." + std::to_string(i % 8));
  });
  for (int round = 0; round < 100; ++round) {
    ASSERT_TRUE(Reload({{"t.*", round % 2 == 0 ? kDisk : kMemory}}).ok());
  }
  ASSERT_TRUE(Reload({}).ok());
  stop = true;
  publisher.join();
  size_t left = 0;
  const auto count = [&](const auto&, const auto&) { ++left; };
  memory_.ForEach(count);
  disk_.ForEach(count);
  EXPECT_EQ(left, 0u);
}

}  // namespace
}  // namespace belfry::store
