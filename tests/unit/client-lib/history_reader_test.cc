// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/history_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client-lib/src/ensure_topics.h"
#include "client-lib/src/make_error.h"

namespace belfry::client {
namespace {

using Answers = std::deque<FetchCall::Answer>;

class ScriptedCall final : public FetchCall {
 public:
  ScriptedCall(Answers answers, int* cancels, bool reused)
      : answers_(std::move(answers)), cancels_(cancels), reused_(reused) {}
  Answer Next(std::chrono::milliseconds) override {
    if (answers_.empty()) return Answer();
    Answer next = std::move(answers_.front());
    answers_.pop_front();
    return next;
  }
  void Cancel() override { ++*cancels_; }
  bool reused() const override { return reused_; }

 private:
  Answers answers_;
  int* const cancels_;
  const bool reused_;
};

class ScriptedFetcher final : public Fetcher {
 public:
  std::shared_ptr<FetchCall> Create(const std::string& endpoint, const v1::FetchRequest& request,
                                    Connection connection, Reader, Error*) override {
    asked.push_back(endpoint);
    last = request;
    Answers next = std::move(calls.front());
    calls.pop_front();
    return std::make_shared<ScriptedCall>(std::move(next), &cancels,
                                          has_idle && connection != Connection::kNew);
  }
  std::shared_ptr<FetchCall> CreateOther(const std::string& endpoint, std::string_view /*method*/,
                                         const std::string& /*request*/, Error* error) override {
    return Create(endpoint, {}, Connection::kNew, Reader::kBlocks, error);
  }

  std::vector<std::string> asked;
  v1::FetchRequest last;
  std::deque<Answers> calls;
  int cancels = 0;
  bool has_idle = false;
};

FetchCall::Answer Batch(uint64_t begin, uint64_t end) {
  v1::MessageBatch batch;
  for (uint64_t offset = begin; offset < end; ++offset) {
    batch.add_messages()->set_topic("a");
  }
  v1::Run* run = batch.add_runs();
  run->set_epoch(7);
  run->set_base_offset(begin);
  run->set_count(static_cast<uint32_t>(end - begin));
  auto owner = std::make_shared<std::string>(batch.SerializeAsString());
  const std::string_view bytes = *owner;
  return {FrameBytes{std::move(owner), bytes}, Error(), false};
}

FetchCall::Answer End(Error error, bool no_log = false) {
  return {std::nullopt, std::move(error), no_log};
}

class HistoryReaderTest : public testing::Test {
 protected:
  HistoryReaderTest() {
    auto owner = std::make_unique<ScriptedFetcher>();
    fetcher_ = owner.get();
    reader_ =
        std::make_unique<HistoryReader>(std::vector<std::string>{"x:1", "y:1"}, std::move(owner));
  }
  FetchResult Fetch(const FetchOptions& options = {}, size_t visits_max = SIZE_MAX,
                    const FetchGapVisitor& on_gap = nullptr, std::string_view topic = "a") {
    const FetchVisitor visit = [&](const Message& message) {
      offsets_.push_back(message.position()->offset);
      return offsets_.size() < visits_max;
    };
    return reader_->Fetch(topic, options, {visit, on_gap}, "y:1");
  }

  ScriptedFetcher* fetcher_;
  std::unique_ptr<HistoryReader> reader_;
  std::vector<uint64_t> offsets_;
};

TEST_F(HistoryReaderTest, AVisitorThatThrowsEndsTheCall) {
  fetcher_->calls = {{Batch(3, 5)}};
  const FetchVisitor visit = [](const Message&) -> bool { throw std::runtime_error("no"); };
  EXPECT_THROW(reader_->Fetch("a", {}, {visit, nullptr}, "y:1"), std::runtime_error);
  EXPECT_EQ(fetcher_->cancels, 1);
  reader_->Close();
  EXPECT_EQ(fetcher_->cancels, 1) << "the call is no longer among those that run";
}

TEST_F(HistoryReaderTest, EnsureTopicsReportsTheRefusalWhenItsLastAttemptTimesOut) {
  fetcher_->calls = {{End(MakeError(ErrorCode::kOwnerAway, "no link to c"))},
                     {End(MakeError(ErrorCode::kTimeout))}};
  const auto endpoint = [] { return std::string("x:1"); };
  const Error error =
      EnsureTopics(*reader_, endpoint, Literal("a"), {}, std::chrono::milliseconds(500));
  EXPECT_THAT(error.text, testing::HasSubstr("no link to c"));
}

TEST_F(HistoryReaderTest, VisitsAllInOrder) {
  fetcher_->calls = {{Batch(3, 5), Batch(5, 6)}};
  FetchOptions options;
  options.start = Start::AtOffset(3);
  options.to_offset = 6;
  options.max_messages = 10;
  options.max_bytes = 1000;
  const FetchResult result = Fetch(options);
  EXPECT_TRUE(result.ok());
  EXPECT_EQ(offsets_, (std::vector<uint64_t>{3, 4, 5}));
  EXPECT_EQ(result.next, (Position{7, 6}));
  EXPECT_EQ(result.messages, 3u);
  EXPECT_EQ(fetcher_->asked, std::vector<std::string>{"y:1"}) << "where the client is connected";
  EXPECT_EQ(fetcher_->last.from().offset(), 3u);
  EXPECT_EQ(fetcher_->last.to_offset(), 6u);
  EXPECT_EQ(fetcher_->last.max_messages(), 10u);
  EXPECT_EQ(fetcher_->last.max_bytes(), 1000u);
}

TEST_F(HistoryReaderTest, TellsWhatIsLostBeforeTheFirstMessage) {
  v1::MessageBatch removed;
  removed.add_runs()->set_base_offset(3);
  removed.mutable_gap()->set_cause(v1::GAP_CAUSE_RETENTION);
  removed.mutable_gap()->add_topics()->set_to_offset(3);
  auto owner = std::make_shared<std::string>(removed.SerializeAsString());
  const std::string_view bytes = *owner;
  fetcher_->calls = {{{FrameBytes{std::move(owner), bytes}, Error(), false}, Batch(3, 5)}};
  int gaps = 0;
  const auto on_gap = [&](const Gap& gap) {
    ++gaps;
    EXPECT_EQ(gap.cause, GapCause::kRetention);
    EXPECT_EQ(gap.count, std::nullopt);
    EXPECT_EQ(gap.topics.at(0).to_offset, 3u);
    EXPECT_TRUE(offsets_.empty());
  };
  EXPECT_TRUE(Fetch({}, SIZE_MAX, on_gap).ok());
  EXPECT_EQ(gaps, 1);
  EXPECT_EQ(offsets_, (std::vector<uint64_t>{3, 4}));
}

TEST_F(HistoryReaderTest, StopsWhenTheVisitorSaysSo) {
  fetcher_->calls = {{Batch(0, 5)}};
  const FetchResult result = Fetch({}, 2);
  EXPECT_TRUE(result.ok());
  EXPECT_EQ(result.next, (Position{7, 2}));
  EXPECT_EQ(fetcher_->cancels, 1);
}

TEST_F(HistoryReaderTest, AsksElsewhereIfNobodyIsThere) {
  fetcher_->calls = {{End(Error{Error::kConnectionLost, "refused", true, 0})}, {Batch(0, 1)}};
  EXPECT_TRUE(Fetch().ok());
  EXPECT_EQ(fetcher_->asked, (std::vector<std::string>{"y:1", "x:1"}));
}

TEST_F(HistoryReaderTest, AsksDiscoveredNodesLast) {
  auto owner = std::make_unique<ScriptedFetcher>();
  fetcher_ = owner.get();
  reader_ = std::make_unique<HistoryReader>(std::vector<std::string>{"y:1"}, std::move(owner), [] {
    return std::vector<std::string>{"y:1", "z:1"};
  });
  fetcher_->calls = {{End(Error{Error::kConnectionLost, "refused", true, 0})}, {Batch(0, 1)}};
  EXPECT_TRUE(Fetch().ok());
  EXPECT_EQ(fetcher_->asked, (std::vector<std::string>{"y:1", "z:1"}));
}

TEST_F(HistoryReaderTest, AsksTheSameNodeAgainIfAnIdleConnectionWasDead) {
  const FetchCall::Answer lost = End(Error{Error::kConnectionLost, "reset", true, 0});
  fetcher_->has_idle = true;
  fetcher_->calls = {{lost}, {lost}, {Batch(0, 1)}};
  EXPECT_TRUE(Fetch().ok());
  EXPECT_EQ(fetcher_->asked, (std::vector<std::string>{"y:1", "y:1", "x:1"}));
}

TEST_F(HistoryReaderTest, ABreakInTheMiddleSaysWhereToGoOn) {
  fetcher_->calls = {{Batch(0, 2), End(Error{Error::kConnectionLost, "reset", true, 0})}};
  const FetchResult result = Fetch();
  EXPECT_EQ(result.error.code, Error::kConnectionLost);
  EXPECT_EQ(result.next, (Position{7, 2}));
}

TEST_F(HistoryReaderTest, AKeysEntryCountsAlthoughTheConnectionClosesBehindIt) {
  fetcher_->calls = {{Batch(3, 4), End(MakeError(ErrorCode::kConnectionLost))}};
  EXPECT_TRUE(Fetch({.start = Start::State(), .keys = {""}}).ok());
  EXPECT_EQ(offsets_.size(), 1u);
}

TEST_F(HistoryReaderTest, ABreakAfterAnEmptyAnswerIsAskedElsewhere) {
  fetcher_->calls = {{Batch(3, 3), End(MakeError(ErrorCode::kConnectionLost))}, {Batch(3, 3)}};
  EXPECT_TRUE(Fetch().ok());
  EXPECT_EQ(fetcher_->asked.size(), 2u);
}

TEST_F(HistoryReaderTest, WhatTheBrokerRefusesIsNotAskedElsewhere) {
  fetcher_->calls = {{End(Error{Error::kNoReplay, "none", false, 0})}};
  EXPECT_EQ(Fetch().error.code, Error::kNoReplay);
  fetcher_->calls = {{End(Error{Error::kConnectionLost, "no log", true, 0}, true)}};
  const FetchResult none = Fetch();
  EXPECT_TRUE(none.ok());
  EXPECT_FALSE(none.found);
}

TEST_F(HistoryReaderTest, NonsenseIsAProtocolError) {
  auto owner = std::make_shared<std::string>("\xff\xff");
  const std::string_view bytes = *owner;
  fetcher_->calls = {{{FrameBytes{std::move(owner), bytes}, Error(), false}}};
  EXPECT_EQ(Fetch().error.code, Error::kProtocolError);
}

TEST_F(HistoryReaderTest, WrongCallsAreRefused) {
  FetchOptions resume;
  resume.start = Start::Resume({});
  EXPECT_EQ(Fetch(resume).error.code, Error::kBadStart);
  EXPECT_EQ(Fetch({}, SIZE_MAX, nullptr, "$a").error.code, Error::kBadTopic);
  reader_->Close();
  fetcher_->calls = {{Batch(0, 1)}};
  EXPECT_EQ(Fetch().error.code, Error::kClientClosed);
  EXPECT_TRUE(offsets_.empty());
}

}  // namespace
}  // namespace belfry::client
