// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/fetch_call.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/support/api_context.h"
#include "tests/support/fake_call.h"
#include "tests/support/replay_node.h"

namespace belfry::frontend::grpc {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class FetchCallTest : public testing::Test {
 protected:
  FetchCallTest() : reactor_(0, node_.node().clock), call_(reactor_) {
    request_.set_topic("log.a");
  }

  // One batch each; payloads are the numbers from `first` on.
  void Publish(int first, int count) {
    for (int i = first; i < first + count; ++i) {
      node_.broker().Publish(test::Message("log.a", std::to_string(i)), core::Publisher::Trusted());
      node_.broker().SendAppends(0, "");
    }
    node_.Settle();
  }
  void Begin() { fetch_ = std::make_unique<FetchCall>(context_, request_, call_); }
  // payload@offset, of all that has come.
  std::vector<std::string> Fetched() {
    node_.Settle();
    std::vector<std::string> fetched;
    for (const v1::MessageBatch& batch : call_.Take<v1::MessageBatch>()) {
      EXPECT_EQ(batch.runs_size(), 1);
      EXPECT_EQ(batch.runs(0).count(), static_cast<uint32_t>(batch.messages_size()));
      uint64_t offset = batch.runs(0).base_offset();
      for (const v1::Message& message : batch.messages()) {
        fetched.push_back(message.payload() + "@" + std::to_string(offset++));
      }
    }
    return fetched;
  }
  // Of the call; OK while it has none.
  StatusCode Ended() const {
    EXPECT_TRUE(call_.status());
    return call_.status() ? call_.status()->code() : StatusCode::kOk;
  }

  test::ReplayNode node_;
  reactor::Reactor reactor_;
  test::FakeCall call_;
  test::ApiContext api_{node_.node()};
  ServiceContext context_{api_.context};
  v1::FetchRequest request_;
  std::unique_ptr<FetchCall> fetch_;
};

TEST_F(FetchCallTest, GivesWhatIsThereAsOfTheCall) {
  Publish(0, 3);
  Begin();
  Publish(3, 1);
  EXPECT_THAT(Fetched(), ElementsAre("0@0", "1@1", "2@2"));
  EXPECT_EQ(Ended(), StatusCode::kOk);
}

TEST_F(FetchCallTest, StaysWithinItsLimits) {
  Publish(0, 10);
  request_.mutable_from()->set_offset(2);
  request_.set_to_offset(8);
  request_.set_max_messages(3);
  Begin();
  EXPECT_THAT(Fetched(), ElementsAre("2@2", "3@3", "4@4"));
  EXPECT_EQ(Ended(), StatusCode::kOk);
}

TEST_F(FetchCallTest, OneMessageComesHoweverFewTheBytes) {
  Publish(0, 3);
  request_.set_max_bytes(1);
  Begin();
  EXPECT_THAT(Fetched(), ElementsAre("0@0"));
  EXPECT_EQ(Ended(), StatusCode::kOk);
}

TEST_F(FetchCallTest, GoesOnBehindWhatRetentionTakesUnderIt) {
  node_.catalog().settings().retain_messages = 5;
  Publish(0, 5);
  request_.set_max_messages(2);
  Begin();
  // Before the first read is answered, all that it asked for goes.
  Publish(5, 3);
  EXPECT_THAT(Fetched(), ElementsAre("3@3", "4@4"));
  EXPECT_EQ(Ended(), StatusCode::kOk);
}

TEST_F(FetchCallTest, SaysWhatRetentionTookOfTheTimeThatWasAskedFor) {
  node_.catalog().settings().retain_messages = 2;
  const int64_t begin = node_.node().clock.WallUnixMicros();
  Publish(0, 5);
  request_.mutable_from()->set_time_unix_us(begin);
  Begin();
  node_.Settle();
  const auto batches = call_.Take<v1::MessageBatch>();
  ASSERT_EQ(batches.size(), 2u);
  const v1::Gap& gap = batches[0].gap();
  EXPECT_EQ(gap.cause(), v1::GAP_CAUSE_RETENTION);
  EXPECT_TRUE(gap.count_known());
  EXPECT_EQ(gap.count(), 3u);
  EXPECT_EQ(gap.topics(0).to_offset(), 3u);
  // For who does not know of gaps: nothing is left before it.
  EXPECT_EQ(batches[0].runs(0).base_offset(), 3u);
  EXPECT_FALSE(batches[1].has_gap());
}

TEST_F(FetchCallTest, OfTheLastOnesItSaysWhatRetentionTook) {
  node_.catalog().settings().retain_messages = 2;
  Publish(0, 5);
  request_.mutable_from()->set_last_n(4);
  Begin();
  node_.Settle();
  const auto batches = call_.Take<v1::MessageBatch>();
  ASSERT_EQ(batches.size(), 2u);
  EXPECT_EQ(batches[0].gap().count(), 2u);
  EXPECT_EQ(batches[1].messages_size(), 2);
}

TEST_F(FetchCallTest, AnOffsetBelowTheFloorGetsAGap) {
  node_.catalog().settings().retain_messages = 2;
  Publish(0, 5);
  request_.mutable_from()->set_offset(1);
  Begin();
  node_.Settle();
  const auto batches = call_.Take<v1::MessageBatch>();
  ASSERT_EQ(batches.size(), 2u);
  EXPECT_EQ(batches[0].gap().count(), 2u);
  EXPECT_EQ(batches[0].gap().topics(0).from_offset(), 1u);
  EXPECT_EQ(batches[1].messages_size(), 2);
}

TEST_F(FetchCallTest, RemovedMessagesDoNotCountTowardTheLimit) {
  node_.catalog().settings().retain_messages = 3;
  Publish(0, 10);
  request_.mutable_from()->set_offset(1);
  request_.set_max_messages(2);
  Begin();
  EXPECT_THAT(Fetched(), ElementsAre("7@7", "8@8"));
}

TEST_F(FetchCallTest, TheEarliestMessageIsWhateverTheFirstReadFinds) {
  node_.catalog().settings().retain_messages = 5;
  Publish(0, 5);
  Begin();
  Publish(5, 3);
  node_.Settle();
  const auto batches = call_.Take<v1::MessageBatch>();
  ASSERT_FALSE(batches.empty());
  EXPECT_FALSE(batches[0].has_gap());
  EXPECT_EQ(batches[0].runs(0).base_offset(), 3u);
}

TEST_F(FetchCallTest, OfSomeKeysItSaysWhatTheirOffsetsDoNotShow) {
  node_.catalog().settings().retain_messages = 2;
  Publish(0, 5);
  request_.add_keys("");
  request_.mutable_from()->set_offset(1);
  Begin();
  node_.Settle();
  const auto batches = call_.Take<v1::MessageBatch>();
  ASSERT_EQ(batches.size(), 2u);
  const v1::Gap& gap = batches[0].gap();
  EXPECT_EQ(gap.cause(), v1::GAP_CAUSE_RETENTION);
  EXPECT_EQ(gap.topics(0).from_offset(), 1u);
  EXPECT_EQ(gap.topics(0).to_offset(), 3u);
  // Some of them may have had other keys.
  EXPECT_FALSE(gap.count_known());
  EXPECT_EQ(batches[1].runs(0).base_offset(), 3u);
  EXPECT_FALSE(batches[1].has_gap());
}

TEST_F(FetchCallTest, AnAgeCountsByTheClockOfTheBroker) {
  Publish(0, 1);
  node_.node().clock.Advance(std::chrono::minutes(10));
  Publish(1, 1);
  request_.mutable_from()->set_age_us(60'000'000);
  // By the clock of a client that is ahead.
  request_.mutable_from()->set_time_unix_us(node_.node().clock.WallUnixMicros() + 60'000'000);
  Begin();
  EXPECT_THAT(Fetched(), ElementsAre("1@1"));
}

TEST_F(FetchCallTest, EndsWhenItsTopicIsDeleted) {
  Publish(0, 3);
  call_.set_writable(false);
  Begin();
  node_.log().Delete("log.a", {});
  call_.set_writable(true);
  fetch_->OnWritable();
  EXPECT_THAT(Fetched(), IsEmpty());
  EXPECT_EQ(Ended(), StatusCode::kOk);
}

TEST_F(FetchCallTest, AnAnswerForACallThatIsGoneIsDropped) {
  Publish(0, 3);
  Begin();
  fetch_.reset();
  EXPECT_THAT(Fetched(), IsEmpty());
}

TEST_F(FetchCallTest, SaysWhatIsWrong) {
  Begin();
  EXPECT_EQ(Ended(), StatusCode::kNotFound);
  test::FakeCall live(reactor_);
  request_.set_topic("live");
  FetchCall of_live(context_, request_, live);
  EXPECT_EQ(live.status()->code(), StatusCode::kFailedPrecondition);
  Publish(0, 1);
  test::FakeCall beyond(reactor_);
  request_.set_topic("log.a");
  request_.mutable_from()->set_offset(2);
  FetchCall of_beyond(context_, request_, beyond);
  EXPECT_EQ(beyond.status()->code(), StatusCode::kOutOfRange);
}

}  // namespace
}  // namespace belfry::frontend::grpc
