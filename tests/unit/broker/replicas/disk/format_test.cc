// SPDX-License-Identifier: Apache-2.0
//
// What a release has stored of a group opens in this one, whole: the member's promises, its log,
// and its copy. golden/format-N has a directory of each format; a new one is made by
//
//     BELFRY_GOLDEN=tests/unit/broker/replicas/disk/golden/format-N
//     build/release/bin/store_replicas_test --gtest_filter='ReplicaFormat.*'
//
// Format 2 changed only the log. Its directory has no copy, so the messages must come from the log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <future>

#include "broker/replicas/disk/raft_driver.h"
#include "tests/contract/log_harness.h"
#include "tests/support/places.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using testing::ElementsAre;

// The only member of a group.
class Alone final : private RaftHost::Owner {
 public:
  explicit Alone(const std::string& directory) {
    auto opened = RaftDriver::Open(store::AloneIn(directory, *this, around_));
    EXPECT_TRUE(opened.ok()) << opened.status();
    driver_ = std::move(*opened);
    const Status started =
        driver_->Start({{.id = 5, .members = {{.node = "a", .id = driver_->self()}}}});
    EXPECT_TRUE(started.ok()) << started;
    leads_.get_future().wait();
  }

  RaftDriver& driver() { return *driver_; }
  std::string Publish(std::string_view topic, uint64_t sequence) {
    wire::PublishView publish;
    publish.topic = topic;
    const std::string payload = "payload " + std::to_string(sequence);
    publish.payload = payload;
    ReplicaStore& log = *driver_->Find(5);
    core::Append append{.topic = log.led()->Create(topic, {.replay = core::ReplayKind::kDisk}),
                        .producer_id = "p",
                        .sequences = {{sequence, 1}}};
    append.records.push_back(core::Record::Encode(publish, {}));
    append.owner.waiter = ++last_waiter_;
    log.Append(std::move(append));
    return store::TextOf(around_.listener.WaitFor(last_waiter_));
  }
  std::vector<std::string> ReadAll(std::string_view topic) {
    ReplicaStore& log = *driver_->Find(5);
    std::promise<core::ReadAnswer> answer;
    log.Read({.topic = log.led()->Find(topic)},
             [&](core::ReadAnswer read) { answer.set_value(std::move(read)); });
    const core::ReadAnswer read = answer.get_future().get();
    return read.chunk ? store::PayloadsOf(*read.chunk) : std::vector<std::string>();
  }

 private:
  void Send(GroupId, MemberId, std::string_view) override {}
  void OnLeading(GroupId, Term, bool) override { leads_.set_value(); }

  store::LogSurroundings around_;
  uint64_t last_waiter_ = 0;
  std::promise<void> leads_;
  std::unique_ptr<RaftDriver> driver_;
};

void Make(const std::string& folder) {
  Alone alone(folder);
  alone.driver().SetNote("members", "a 1\n");
  for (uint64_t sequence = 1; sequence <= 3; ++sequence) alone.Publish("orders", sequence);
}

TEST(ReplicaFormat, OfEachReleaseOpens) {
  if (const char* const folder = std::getenv("BELFRY_GOLDEN")) return Make(folder);
  const std::string golden = test::SourcePath("tests/unit/broker/replicas/disk/golden");
  for (const auto& format : std::filesystem::directory_iterator(golden)) {
    SCOPED_TRACE(format.path().filename());
    const test::TempFolder folder;
    std::filesystem::copy(format.path(), folder.Path("replicas"),
                          std::filesystem::copy_options::recursive);
    Alone alone(folder.Path("replicas"));
    EXPECT_EQ(alone.driver().Note("members"), "a 1\n");
    EXPECT_EQ(alone.Publish("orders", 3), "3=2") << "it is stored already";
    EXPECT_EQ(alone.Publish("orders", 4), "4=3");
    EXPECT_THAT(alone.ReadAll("orders"),
                ElementsAre("payload 1", "payload 2", "payload 3", "payload 4"));
  }
}

}  // namespace
}  // namespace belfry::replicas
