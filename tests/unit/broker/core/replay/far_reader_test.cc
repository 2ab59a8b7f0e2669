// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/far_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/session/session.h"
#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"

namespace belfry::core {
namespace {

constexpr size_t kChunkBytes = 1000;

// Holds its reads until the test answers them, in any order.
class HeldLog final : public MessageLog {
 public:
  void Append(core::Append /*append*/) override {}
  void Locate(Ref<const ReplayTopic> /*topic*/, Landmark /*landmark*/,
              std::function<void(ErrorCode, Offset)> /*done*/) override {}
  StorePosition committed() const override { return {}; }
  void Read(ReadRequest request, std::function<void(ReadAnswer)> done) override {
    reads.emplace_back(std::move(request), std::move(done));
  }

  void Answer(size_t index, ErrorCode error = ErrorCode::kNone) {
    const auto [request, done] = std::move(reads[index]);
    reads.erase(reads.begin() + static_cast<std::ptrdiff_t>(index));
    ReadAnswer answer{.error = error, .floor = request.topic->floor(), .head = sizes.size()};
    const Offset base = std::max(request.from, answer.floor);
    Offset end = base;
    size_t bytes = 0;
    while (end < std::min(request.to, answer.head) && bytes + sizes[end] <= request.bytes_max) {
      bytes += sizes[end++];
    }
    if (error == ErrorCode::kNone && end > base) {
      const auto count = static_cast<uint32_t>(end - base);
      answer.chunk = RecordBatch::Make(request.topic, base, count, bytes, nullptr);
    }
    done(std::move(answer));
  }

  // The size of each message in the log.
  std::vector<size_t> sizes = std::vector<size_t>(1000, 10);
  std::vector<std::pair<ReadRequest, std::function<void(ReadAnswer)>>> reads;
};

class FarReaderTest : public testing::Test {
 protected:
  FarReaderTest() { topic_->Commit(log_.sizes.size(), 1); }

  void Ask(Offset from) {
    answer_.reset();
    reader_->Read({.topic = topic_, .from = from, .bytes_max = kChunkBytes},
                  [this](ReadAnswer answer) { answer_ = std::move(answer); });
  }
  void Answer(size_t index, ErrorCode error = ErrorCode::kNone) {
    log_.Answer(index, error);
    node_.Settle();
  }
  // Returns the offset up to which the reader has asked.
  Offset BeginToReadAhead() {
    Ask(0);
    Answer(0);
    Ask(answer_->chunk->end());
    Answer(0);
    return answer_->chunk->end();
  }

  HeldLog log_;
  test::ReplayNode node_;
  const Ref<const ReplayTopic> topic_ = Ref<ReplayTopic>::Adopt(new ReplayTopic(log_, "far", 1, 1));
  std::optional<FarReader> reader_{node_.broker().read_gate()};
  std::optional<ReadAnswer> answer_;
};

TEST_F(FarReaderTest, DoesNotReadAheadForANonSequentialReader) {
  Ask(0);
  Answer(0);
  Ask(500);
  EXPECT_EQ(log_.reads.size(), 1U);
}

TEST_F(FarReaderTest, ReadsAheadForASequentialReader) {
  const Offset next = BeginToReadAhead();
  ASSERT_EQ(log_.reads.size(), FarReader::kAheadMax);
  Answer(0);
  Ask(next);
  ASSERT_TRUE(answer_);
  EXPECT_EQ(answer_->chunk->base(), next);
  EXPECT_EQ(log_.reads.size(), FarReader::kAheadMax);
}

TEST_F(FarReaderTest, AnErrorOfAReadInAdvanceIsNotPassedOn) {
  const Offset next = BeginToReadAhead();
  Answer(0, ErrorCode::kOwnerAway);
  Ask(next);
  while (!answer_) Answer(0);
  EXPECT_EQ(answer_->chunk->base(), next);
}

TEST_F(FarReaderTest, AReadIsAnsweredAfterItsFarReaderHasEnded) {
  Ask(BeginToReadAhead());
  reader_.reset();
  Answer(0);
  EXPECT_TRUE(answer_);
}

TEST_F(FarReaderTest, NothingIsReadInAdvanceWhileMemoryIsShort) {
  node_.broker().read_gate().Throttle(true);
  BeginToReadAhead();
  EXPECT_TRUE(log_.reads.empty());
}

TEST_F(FarReaderTest, ReadersGetEveryRetainedMessageOnceInOrder) {
  for (uint32_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    for (size_t& size : log_.sizes) size = 1 + random() % (random() % 50 == 0 ? 900 : 40);
    topic_->RaiseFloor(0);
    reader_.emplace(node_.broker().read_gate());
    for (Offset next = 0; next < log_.sizes.size();) {
      Ask(next);
      while (!answer_) {
        ASSERT_FALSE(log_.reads.empty());
        if (random() % 30 == 0) topic_->RaiseFloor(std::min<Offset>(topic_->floor() + 200, 900));
        Answer(random() % log_.reads.size(),
               random() % 20 == 0 ? ErrorCode::kOwnerAway : ErrorCode::kNone);
      }
      if (answer_->error != ErrorCode::kNone) continue;
      ASSERT_TRUE(answer_->chunk || answer_->floor > next);
      next = std::max(next, answer_->floor);
      if (!answer_->chunk) continue;
      ASSERT_EQ(answer_->chunk->base(), next);
      next = answer_->chunk->end();
    }
    while (!log_.reads.empty()) Answer(0);
  }
}

TEST(FarReader, ASubscriptionCatchesUpWithSeveralReadsInFlight) {
  constexpr size_t kMessages = 200;
  test::ReplayNode node;
  node.log().is_far = true;
  const std::string payload(100'000, 'x');
  for (size_t i = 0; i < kMessages; ++i) {
    node.broker().Publish(test::Message("log.a", payload), Publisher::Trusted());
    node.broker().SendAppends(0, "");
    node.Settle();
  }
  test::RecordingSink sink;
  Session session(node.broker().session_host(), sink, SessionOptions{});
  session.SubscribeReplay(1, {FilterKind::kLiteral, "log.a"}, OverflowPolicy::kDropOldest,
                          {.at = ReplayStart::At::kEarliest});
  size_t in_flight_max = 0;
  do {
    node.node().Settle();
    in_flight_max = std::max(in_flight_max, node.reads.size());
    ASSERT_TRUE(session.Acknowledge(sink.delivers()));
    node.node().Settle();
  } while (node.reads.RunOne());
  EXPECT_EQ(session.delivered(), kMessages);
  EXPECT_EQ(in_flight_max, 1 + FarReader::kAheadMax);
}

}  // namespace
}  // namespace belfry::core
