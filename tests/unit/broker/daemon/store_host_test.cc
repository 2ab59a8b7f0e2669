// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/store_host.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "broker/daemon/store_metrics.h"
#include "tests/support/temp_folder.h"

namespace belfry::daemon {
namespace {

using frontend::admin::StoreTotals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// A log in memory under the numbers that a disk would have.
class PretendedDisk final : public store::TopicStore {
 public:
  PretendedDisk(store::TopicStore& log, const store::StoreStats& stats)
      : log_(log), stats_(stats) {}

  void Append(core::Append append) override { log_.Append(std::move(append)); }
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override {
    log_.Read(std::move(request), std::move(done));
  }
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override {
    log_.Locate(std::move(topic), landmark, std::move(done));
  }
  core::StorePosition committed() const override { return log_.committed(); }
  Ref<const core::ReplayTopic> Create(std::string_view name,
                                      const TopicSettings& settings) override {
    return log_.Create(name, settings);
  }
  Ref<const core::ReplayTopic> Find(std::string_view name) const override {
    return log_.Find(name);
  }
  std::optional<TopicSettings> SettingsOf(std::string_view name) const override {
    return log_.SettingsOf(name);
  }
  bool Configure(std::string_view name, const TopicSettings& settings, Done done) override {
    return log_.Configure(name, settings, std::move(done));
  }
  bool Delete(std::string_view name, Done done) override {
    return log_.Delete(name, std::move(done));
  }
  void ForEach(const Visit& visit) const override { log_.ForEach(visit); }
  Listed List(FilterView filter, std::optional<uint64_t> after,
              const store::SettingsFor& settings) const override {
    return log_.List(filter, after, settings);
  }
  void Trim(Done done) override { log_.Trim(std::move(done)); }
  store::StoreStats stats() const override { return stats_; }

 private:
  store::TopicStore& log_;
  const store::StoreStats& stats_;
};

class StoreHostTest : public testing::Test {
 protected:
  StoreHostTest() {
    config_.node.data_dir = folder_.Path("data");
    config_.node.runtime_dir = folder_.Path("run");
  }
  Status Start() {
    host_ = std::make_unique<StoreHost>(
        config_, listener_, clock_, log_, node_,
        [this](store::DiskLogOptions options, core::CommitListener&, const Clock&,
               observability::Log&) -> StatusOr<std::unique_ptr<store::TopicStore>> {
          opened_ = options;
          clock_.Advance(opening_takes_);
          if (!disk_error_.ok()) return disk_error_;
          std::filesystem::create_directory(options.directory);
          return std::make_unique<PretendedDisk>(disk_, stats_);
        });
    return host_->Start();
  }

  const test::TempFolder folder_;
  config::Config config_;
  core::NoCommitListener listener_;
  ManualClock clock_;
  std::vector<std::string> lines_;
  observability::Log log_{clock_, observability::LogLevel::kInfo, observability::LogFormat::kText,
                          [this](std::string_view line) { lines_.emplace_back(line); }};
  core::Node node_{1, 0, 1};
  store::Workers workers_{"test", 1};
  store::MemoryLog disk_{
      listener_, clock_, {.dispatcher = workers_.executor(), .readers = workers_.executor()}};
  store::StoreStats stats_;
  store::DiskLogOptions opened_;
  Status disk_error_;
  Duration opening_takes_{0};
  std::unique_ptr<StoreHost> host_;
};

TEST_F(StoreHostTest, WithoutReplayTopicsNothingIsWritten) {
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kNone);
  EXPECT_THAT(host_->Reasons(), IsEmpty());
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
  host_->LookAround();
}

TEST_F(StoreHostTest, TheDiskIsOpenedAsConfigured) {
  config_.topics = {{"a.>", {.replay = ReplayKind::kDisk}}};
  config_.store = {.free_min = 1, .ballast = 2, .queue_bytes = 3, .readers = 4};
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(opened_.directory, folder_.Path("data/store"));
  EXPECT_EQ(opened_.runtime_directory, folder_.Path("run"));
  EXPECT_EQ(opened_.free_min, 1u);
  EXPECT_EQ(opened_.ballast, 2u);
  EXPECT_EQ(opened_.queue_bytes, 3u);
  EXPECT_EQ(opened_.readers, 4u);
  EXPECT_EQ(opened_.budget, &node_.memory);
  EXPECT_TRUE(host_->catalog().Open("a.b").topic);
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kServing);
}

TEST_F(StoreHostTest, AReloadTakesTheTopicsOver) {
  ASSERT_TRUE(Start().ok());
  ASSERT_TRUE(host_->Reload({{"m", {.replay = ReplayKind::kMemory}}}).ok());
  EXPECT_TRUE(host_->catalog().Open("m").topic);
  disk_error_ = FailedPrecondition("no");
  EXPECT_FALSE(host_->Reload({{"d", {.replay = ReplayKind::kDisk}}}).ok());
  EXPECT_TRUE(host_->catalog().Open("m").topic) << "the old ones stay";
}

TEST_F(StoreHostTest, FullAndSlowAreToldAndDoNotKeepClientsAway) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  ASSERT_TRUE(Start().ok());
  stats_.full = true;
  stats_.free_bytes = 5 << 20;
  stats_.free_min = 256 << 20;
  EXPECT_THAT(host_->Reasons(), ElementsAre(HasSubstr("5 MiB are free, less than 256 MiB")));
  stats_.full = false;
  stats_.writing_since = clock_.Now();
  clock_.Advance(std::chrono::seconds(5));
  EXPECT_THAT(host_->Reasons(), IsEmpty());
  clock_.Advance(std::chrono::seconds(2));
  EXPECT_THAT(host_->Reasons(), ElementsAre(HasSubstr("has taken 7 s")));
}

TEST_F(StoreHostTest, TopicsWithCopiesCount) {
  ASSERT_TRUE(Start().ok());
  std::optional<store::StoreStats> copies;
  host_->CountCopies([&] { return copies; });
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kNone) << "this node has none";

  std::filesystem::create_directory(config_.node.data_dir);
  copies = store::StoreStats();
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kServing) << "it leads none";
  EXPECT_GT(host_->Totals().stats.free_bytes, 0u);
  copies = {.records = 7, .topics = 3};
  EXPECT_EQ(host_->Totals().stats.records, 7u);
  EXPECT_EQ(host_->Totals().stats.topics, 3u);
  copies->full = true;
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kFull);
  EXPECT_THAT(host_->Totals().reason, HasSubstr("free space on the disk that holds"));
  EXPECT_EQ(host_->DiskStats().records, 0u);

  observability::MetricsPage page;
  AddStoreMetrics(page, *host_);
  EXPECT_THAT(page.Render(), HasSubstr("belfry_store_messages_total{store=\"copies\"} 7\n"));
  EXPECT_THAT(page.Render(), HasSubstr("belfry_store_full 1\n"));
}

TEST_F(StoreHostTest, AfterThreeAbortsInARowTheStoreStaysOffline) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  ASSERT_TRUE(Start().ok());
  std::ofstream crashes(folder_.Path("run/crashes"));
  const int64_t now = clock_.WallUnixMicros() / 1'000'000;
  // Each write took minutes to fail.
  for (const int ago : {459, 259, 59}) {
    crashes << "abort " << std::string(10, '0') << now - ago << "\n";
  }
  crashes.close();
  ASSERT_TRUE(Start().ok()) << "the node starts all the same";
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kOffline);
  EXPECT_EQ(host_->catalog().Open("a").error, ErrorCode::kStoreOffline);
  EXPECT_FALSE(host_->catalog().Open("live").replay);
  EXPECT_THAT(host_->Reasons(), ElementsAre(HasSubstr("3 times in a row")));
  EXPECT_THAT(lines_.back(), HasSubstr("the store stays offline"));
  clock_.Advance(std::chrono::seconds(60));
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kServing);
}

TEST_F(StoreHostTest, TheThirdStartThatTheDiskFailsGoesOnWithoutTheStore) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  disk_error_ = Internal("cannot write to the directory X: Read-only file system");
  EXPECT_EQ(Start().code(), StatusCode::kInternal);
  clock_.Advance(std::chrono::seconds(2));
  EXPECT_EQ(Start().code(), StatusCode::kInternal);
  clock_.Advance(std::chrono::seconds(2));
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kOffline);
  EXPECT_THAT(host_->Reasons(), ElementsAre(HasSubstr("Read-only file system; fix the cause")));
  EXPECT_EQ(host_->catalog().Open("a").error, ErrorCode::kStoreOffline);
  EXPECT_FALSE(host_->catalog().Open("live").replay);
  EXPECT_THAT(lines_.back(), HasSubstr("the store stays offline"));
  disk_error_ = {};
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kServing) << "a repaired disk need not wait";
}

TEST_F(StoreHostTest, ADiskThatFailsSlowlyGoesOfflineToo) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  disk_error_ = Internal("Input/output error");
  opening_takes_ = std::chrono::seconds(40);
  EXPECT_FALSE(Start().ok());
  EXPECT_FALSE(Start().ok());
  EXPECT_TRUE(Start().ok());
}

TEST_F(StoreHostTest, WhereNothingCanBeCountedTheFirstFailureIsEnough) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  std::ofstream(folder_.Path("run")) << "not a folder";
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(host_->Totals().state, StoreTotals::State::kOffline);
  EXPECT_THAT(host_->Reasons(), ElementsAre(HasSubstr(folder_.Path("run"))));
}

TEST_F(StoreHostTest, SettingsThatCannotBeReadDoNotEndTheNodeForGood) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}, {"m", {.replay = ReplayKind::kMemory}}};
  std::filesystem::create_directories(folder_.Path("data/topic-settings"));
  EXPECT_FALSE(Start().ok());
  EXPECT_FALSE(Start().ok());
  ASSERT_TRUE(Start().ok());
  EXPECT_TRUE(host_->catalog().Open("m").topic);
  EXPECT_THAT(host_->Reasons(),
              ElementsAre(HasSubstr("topic settings made at run time cannot be read")));
}

TEST_F(StoreHostTest, AStoreInUseIsWaitedFor) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  disk_error_ = MakeStatus(StatusCode::kAlreadyExists, "in use by another process");
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(Start().ok());
}

TEST_F(StoreHostTest, DamageStopsTheStartByItsStatus) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  disk_error_ = DataLoss("broken");
  EXPECT_EQ(Start().code(), StatusCode::kDataLoss);
}

TEST_F(StoreHostTest, LogsThatNoSettingAsksForAreKeptAndTold) {
  config_.topics = {{"a", {.replay = ReplayKind::kDisk}}};
  ASSERT_TRUE(Start().ok());
  host_->catalog().Open("a");
  config_.topics = {};
  ASSERT_TRUE(Start().ok());
  EXPECT_THAT(lines_.back(),
              testing::AllOf(HasSubstr("retained but not served"), HasSubstr("names=a")));
}

TEST_F(StoreHostTest, MetricsTellTheStoresApart) {
  config_.topics = {{"d", {.replay = ReplayKind::kDisk}}, {"m", {.replay = ReplayKind::kMemory}}};
  ASSERT_TRUE(Start().ok());
  host_->catalog().Open("m");
  stats_.commits = 7;
  stats_.topics = 8;
  stats_.sync_time = std::chrono::milliseconds(1500);
  stats_.full = true;
  observability::MetricsPage page;
  AddStoreMetrics(page, *host_);
  const std::string text = page.Render();
  for (const char* line :
       {"belfry_store_commits_total{store=\"disk\"} 7", "belfry_store_topics{store=\"memory\"} 1",
        "belfry_store_topics{store=\"disk\"} 8", "belfry_store_sync_seconds_total 1.5",
        "belfry_store_full 1", "belfry_store_offline 0"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

}  // namespace
}  // namespace belfry::daemon
