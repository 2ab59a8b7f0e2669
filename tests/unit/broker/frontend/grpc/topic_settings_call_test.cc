// SPDX-License-Identifier: Apache-2.0
//
// Topics with replay as operators see and change them, over a catalog whose two stores are in
// memory.
#include "broker/frontend/grpc/topic_settings_call.h"

#include <gmock/gmock.h>
#include <stdlib.h>

#include <filesystem>
#include <future>

#include "broker/store/log/memory_log.h"
#include "tests/support/temp_folder.h"
#include "tests/unit/broker/frontend/grpc/admin_harness.h"

namespace belfry::frontend::grpc {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class NoListener final : public core::CommitListener {
 public:
  void OnCommits(std::vector<core::Commit>) override {}
};

class TopicSettingsCallTest : public AdminHarness {
 protected:
  TopicSettingsCallTest() {
    catalog_ = std::make_unique<store::TopicCatalog>(store::TopicCatalog::Options{
        .memory = &memory_,
        .open_disk = [this](const store::MayGoOn&) -> StatusOr<store::TopicStore*> {
          if (!disk_error_.ok()) return disk_error_;
          return &disk_;
        },
        .settings_path = folder_.Path("topic-settings")});
    context_.topics = catalog_.get();
    node_.node.replay = catalog_.get();
  }
  void Start(std::vector<store::FilterSettings> configuration) {
    ASSERT_TRUE(catalog_->Start(std::move(configuration), false).ok());
  }
  // Until the catalog's threads have done what they were asked, so that nothing is handed to the
  // hand-driven node while the test turns it.
  void AwaitCatalog() {
    std::promise<void> changed, listed;
    catalog_->Delete("never.there", [&](Status) { changed.set_value(); });
    changed.get_future().wait();
    catalog_->List({FilterKind::kLiteral, "never.there"}, core::ReplayCatalog::Want::kLogs,
                   [&](auto) { listed.set_value(); });
    listed.get_future().wait();
  }
  template <class Response>
  StatusOr<Response> Ask(const std::string& method, const google::protobuf::MessageLite& request) {
    const auto calling = Begin(method, request);
    // A deletion first asks for the log's size.
    for (int round = 0; round < 2 && !calling->call.status(); ++round) {
      AwaitCatalog();
      node_.Settle();
    }
    if (!calling->call.status()) return Internal("no answer");
    if (!calling->call.status()->ok()) return *calling->call.status();
    return calling->call.template Take<Response>().at(0);
  }
  StatusOr<v1::TopicSettings> Set(const v1::SetTopicRequest& request) {
    return Ask<v1::TopicSettings>("SetTopic", request);
  }
  Status Delete(const std::string& topic) {
    v1::DeleteTopicRequest request;
    request.set_topic(topic);
    return Ask<v1::DeleteTopicResponse>("DeleteTopic", request).status();
  }
  static v1::SetTopicRequest Request(const std::string& topic, const char* replay = nullptr) {
    v1::SetTopicRequest request;
    request.set_topic(topic);
    if (replay != nullptr) request.mutable_settings()->set_replay(replay);
    return request;
  }

  const test::TempFolder folder_;
  NoListener listener_;
  store::Workers workers_{"test", 1};
  store::MemoryLog memory_{
      listener_, node_.clock, {.dispatcher = workers_.executor(), .readers = workers_.executor()}};
  store::MemoryLog disk_{
      listener_, node_.clock, {.dispatcher = workers_.executor(), .readers = workers_.executor()}};
  Status disk_error_;
  std::unique_ptr<store::TopicCatalog> catalog_;
};

TEST_F(TopicSettingsCallTest, ALiveTopicSaysSo) {
  Start({});
  const v1::TopicStatus status = Topic("town");
  EXPECT_EQ(status.settings().replay(), "none");
  EXPECT_EQ(status.settings_from(), "default");
  EXPECT_FALSE(status.has_log());
  EXPECT_EQ(status.problem(), "");
}

TEST_F(TopicSettingsCallTest, WhatIsSetIsAnsweredAndShown) {
  Start({});
  v1::SetTopicRequest request = Request("town", "disk");
  request.mutable_settings()->set_retain_age_ms(1500);
  const auto set = Set(request);
  ASSERT_TRUE(set.ok()) << set.status();
  EXPECT_EQ(set->replay(), "disk");
  EXPECT_EQ(set->durability(), "sync");
  EXPECT_EQ(set->retain_age_ms(), 1500u);
  EXPECT_TRUE(set->has_retain_bytes());

  v1::SetTopicRequest part = Request("town");
  part.mutable_settings()->set_retain_bytes(77);
  const auto again = Set(part);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->replay(), "disk") << "what is absent stays";
  EXPECT_EQ(again->retain_age_ms(), 1500u);
  EXPECT_EQ(again->retain_bytes(), 77u);
  EXPECT_EQ(Topic("town").settings_from(), "run_time");
  EXPECT_EQ(Topic("town").settings().retain_bytes(), 77u);
  EXPECT_FALSE(Topic("town").has_log()) << "nothing was published";

  v1::SetTopicRequest reset = Request("town");
  reset.set_reset(true);
  EXPECT_EQ(Set(reset)->replay(), "none");
  EXPECT_EQ(Set(reset).status().code(), StatusCode::kNotFound);
}

TEST_F(TopicSettingsCallTest, AFilterIsSaidToBeOne) {
  Start({});
  v1::SetTopicRequest request = Request("town.*", "memory");
  ASSERT_TRUE(Set(request).ok());
  EXPECT_EQ(Topic("town.a").settings().replay(), "none") << "it was a topic of that name";
  request.set_wildcard(true);
  ASSERT_TRUE(Set(request).ok());
  EXPECT_EQ(Topic("town.a").settings().replay(), "memory");
  EXPECT_EQ(Topic("town.a").settings_from(), "run_time_filter");
  EXPECT_EQ(Topic("town.a").settings_filter(), "town.*");
}

TEST_F(TopicSettingsCallTest, ALogShowsItsNumbers) {
  Start({{"town.>", {.replay = ReplayKind::kMemory}}});
  const auto log = catalog_->Open("town.a").topic;
  const v1::TopicStatus status = Topic("town.a");
  EXPECT_EQ(status.settings_from(), "configuration");
  EXPECT_EQ(status.settings_filter(), "town.>");
  ASSERT_TRUE(status.has_log());
  EXPECT_EQ(status.log().epoch().size(), 16u);
  EXPECT_EQ(std::stoull(status.log().epoch(), nullptr, 16), log->epoch());
  EXPECT_EQ(status.log().floor(), 0u);
  EXPECT_EQ(status.log().head(), 0u);
  ASSERT_TRUE(Delete("town.a").ok());
  EXPECT_FALSE(Topic("town.a").has_log());
  EXPECT_EQ(Delete("town.a").code(), StatusCode::kNotFound);
}

TEST_F(TopicSettingsCallTest, MessagesGoOnlyWithLeave) {
  Start({{"town", {.replay = ReplayKind::kMemory}}});
  catalog_->Open("town").topic->Commit(1, 1);
  v1::SetTopicRequest request = Request("town", "disk");
  EXPECT_EQ(Set(request).status().code(), StatusCode::kAborted);
  EXPECT_TRUE(Topic("town").has_log());
  request.set_delete_messages(true);
  EXPECT_TRUE(Set(request).ok());
  EXPECT_FALSE(Topic("town").has_log());
}

TEST_F(TopicSettingsCallTest, TopicsThatNobodyUsesAreListedWhileTheyHaveALog) {
  Start({{"town.>", {.replay = ReplayKind::kMemory}}});
  for (int i = 0; i < 2000; ++i) catalog_->Open("town." + std::to_string(i));
  Publish(0, "city");
  v1::ListTopicsRequest request;
  const auto calling = Begin("ListTopics", request);
  std::vector<std::string> names;
  for (int turn = 0; !calling->call.status() && turn < 1000; ++turn) {
    node_.Settle();
    AwaitCatalog();
    for (const auto& topic : calling->call.Take<v1::TopicStatus>()) {
      names.push_back(topic.topic());
      EXPECT_EQ(topic.has_log(), topic.topic() != "city");
    }
  }
  EXPECT_EQ(names.size(), 2001u);
  EXPECT_TRUE(std::is_sorted(names.begin(), names.end()));
  EXPECT_EQ(names.front(), "city");
}

TEST_F(TopicSettingsCallTest, WhatCannotBeIsRefused) {
  Start({});
  const auto code = [&](const v1::SetTopicRequest& request) {
    return Set(request).status().code();
  };
  EXPECT_EQ(code(Request("town")), StatusCode::kInvalidArgument) << "it says nothing";
  EXPECT_EQ(code(Request("town", "tape")), StatusCode::kInvalidArgument);
  EXPECT_EQ(code(Request("$no", "disk")), StatusCode::kInvalidArgument);
  v1::SetTopicRequest request = Request("town", "memory");
  request.mutable_settings()->set_durability("maybe");
  EXPECT_EQ(code(request), StatusCode::kInvalidArgument);
  request.mutable_settings()->set_durability("async");
  EXPECT_EQ(code(request), StatusCode::kInvalidArgument) << "of memory";
  request = Request("town", "disk");
  request.mutable_settings()->set_replicas(3);
  EXPECT_THAT(MessageOf(Set(request).status()), HasSubstr("cluster.seeds"));
  request = Request("town", "disk");
  request.mutable_settings()->set_retain_age_ms(UINT64_MAX);
  EXPECT_EQ(code(request), StatusCode::kInvalidArgument);
  request = Request("a.>.b", "disk");
  request.set_wildcard(true);
  EXPECT_EQ(code(request), StatusCode::kInvalidArgument);
  EXPECT_EQ(Delete("$no").code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(Topic("town").settings_from(), "default") << "and nothing has changed";
}

TEST_F(TopicSettingsCallTest, OfflineIsToldByName) {
  disk_error_ = Unavailable("it ended the broker three times");
  Start({{"town", {.replay = ReplayKind::kDisk}}});
  EXPECT_EQ(Topic("town").problem(), "STORE_OFFLINE");
  EXPECT_EQ(Delete("town").code(), StatusCode::kFailedPrecondition);
}

TEST_F(TopicSettingsCallTest, AClientThatLeavesMeanwhileHarmsNobody) {
  Start({});
  auto calling = Begin("SetTopic", Request("town", "memory"));
  calling.reset();
  AwaitCatalog();
  node_.Settle();
  EXPECT_EQ(Topic("town").settings().replay(), "memory");
}

TEST_F(TopicSettingsCallTest, TheStoreIsPartOfTheNode) {
  EXPECT_EQ(Call<v1::NodeStatus>("GetNode", v1::GetNodeRequest())->store().state(), "none");
  context_.store = [] {
    admin::StoreTotals totals{
        .state = admin::StoreTotals::State::kFull, .reason = "no room", .data_dir = "d"};
    totals.stats.commits = 3;
    totals.stats.records = 4;
    totals.stats.bytes = 5;
    totals.stats.free_bytes = 6;
    totals.stats.topics = 7;
    totals.stats.queued_bytes = 8;
    return totals;
  };
  const v1::StoreStatus store = Call<v1::NodeStatus>("GetNode", v1::GetNodeRequest())->store();
  EXPECT_EQ(store.state(), "full");
  EXPECT_EQ(store.reason(), "no room");
  EXPECT_EQ(store.data_dir(), "d");
  EXPECT_THAT((std::vector<uint64_t>{store.commits(), store.messages(), store.bytes(),
                                     store.free_bytes(), store.topics(), store.queued_bytes()}),
              ElementsAre(3, 4, 5, 6, 7, 8));
}

}  // namespace
}  // namespace belfry::frontend::grpc
