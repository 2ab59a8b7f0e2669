// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/remote_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_connection.h"

namespace belfry::replicas {
namespace {

using peer::v1::LogsAnswer;
using testing::ElementsAre;

class RemoteLogTest : public testing::Test, private core::AppendWaiter {
 protected:
  RemoteLogTest() { log_.requests().OnUp(&connection_); }

  // Messages 1, 2 and 7 of a producer; the id of the request.
  uint64_t Append() {
    core::Append append{.topic = log_.HandleOf("t"),
                        .producer_id = "p",
                        .sequences = {{1, 2}, {7, 1}},
                        .owner = {0, node_.broker().AddWaiter(*this)}};
    for (int i = 0; i < 3; ++i) {
      append.records.push_back(core::Record::Encode(test::Message("t", "x"), {}));
    }
    log_.Append(std::move(append));
    node_.Settle();
    log_.requests().EndTurn();
    peer::v1::LogsRequest request;
    EXPECT_TRUE(request.ParseFromString(connection_.Take(cluster::PeerStream::kLogs).at(0)));
    EXPECT_EQ(request.append().records_size(), 3);
    return request.id();
  }
  std::vector<std::string> OutcomesAfter(const LogsAnswer& answer) {
    EXPECT_TRUE(log_.requests().OnAnswer(answer.SerializeAsString()).ok());
    node_.Settle();
    return std::exchange(outcomes_, {});
  }
  static void Add(LogsAnswer& answer, uint64_t first, uint32_t count, uint64_t base) {
    peer::v1::LogSettled::Part& part = *answer.mutable_settled()->add_parts();
    part.set_first_sequence(first);
    part.set_count(count);
    part.set_base(base);
  }

  test::HandDrivenNode node_;
  test::RecordingConnection connection_;
  RemoteLog log_{node_.node, node_.clock, std::chrono::seconds(3)};

 private:
  void OnSettled(const core::SettledAppend& settled) override {
    for (const core::AppendPart& part : settled.parts) {
      for (uint32_t i = 0; i < part.count; ++i) {
        const core::PublishOutcome outcome = OutcomeOf(settled, part, i);
        outcomes_.push_back(std::to_string(outcome.sequence) + " " +
                            (outcome.ok() ? std::to_string(outcome.position.offset)
                                          : std::string(ErrorCodeName(outcome.error))));
      }
    }
  }

  std::vector<std::string> outcomes_;
};

// A read starts with this listing, which must not wait for a place that has given up the log.
TEST_F(RemoteLogTest, TheListingOfOneTopicFollowsItsLog) {
  struct Elsewhere final : LogRequests::Places {
    void OnNewRequest() override {}
    bool HasMoved(const LogRequests& /*from*/, const LogRequest& request) const override {
      return static_cast<bool>(request.topic);
    }
    void Move(LogRequest request) override { topics.push_back(request.topic->name()); }
    std::vector<std::string> topics;
  } elsewhere;
  log_.requests().MoveBy(elsewhere);
  const core::ReplayCatalog::Query query(core::ReplayCatalog::Want::kForReader);
  log_.List({FilterKind::kLiteral, "room.1"}, query, [](const auto&) {});
  log_.List({FilterKind::kWildcard, "room.>"}, query, [](const auto&) {});
  node_.Settle();
  EXPECT_THAT(elsewhere.topics, ElementsAre("room.1"));
  EXPECT_EQ(log_.requests().open(), 1u);
}

TEST_F(RemoteLogTest, AppendsKeepTheirOrderAtTheNewPlace) {
  struct Elsewhere final : LogRequests::Places {
    explicit Elsewhere(test::HandDrivenNode& node)
        : log(node.node, node.clock, std::chrono::seconds(3), /*group=*/1) {}
    void OnNewRequest() override {}
    bool HasMoved(const LogRequests& /*from*/, const LogRequest& /*request*/) const override {
      return true;
    }
    void Move(LogRequest request) override { log.TakeOver(std::move(request)); }
    RemoteLog log;
  } elsewhere(node_);
  const uint64_t first = Append();
  const uint64_t second = Append();
  log_.requests().MoveBy(elsewhere);
  for (const uint64_t id : {second, first}) {
    LogsAnswer away;
    away.set_id(id);
    away.set_error(static_cast<uint32_t>(ErrorCode::kOwnerAway));
    EXPECT_TRUE(OutcomesAfter(away).empty());
  }
  elsewhere.log.requests().OnUp(&connection_);
  elsewhere.log.requests().EndTurn();
  std::vector<uint32_t> numbers;
  for (const std::string& bytes : connection_.Take(cluster::PeerStream::kLogs)) {
    peer::v1::LogsRequest request;
    ASSERT_TRUE(request.ParseFromString(bytes));
    EXPECT_TRUE(request.append().rerouted());
    EXPECT_EQ(RemoteLog::GroupOf(request.id()), 1u);
    numbers.push_back(static_cast<uint32_t>(request.id()));
  }
  EXPECT_THAT(numbers, ElementsAre(first, second));
}

TEST_F(RemoteLogTest, TellsWhatTheOwnerSays) {
  LogsAnswer answer;
  answer.set_id(Append());
  Add(answer, 1, 1, 10);
  Add(answer, 2, 1, 4);
  Add(answer, 7, 1, 11);
  EXPECT_THAT(OutcomesAfter(answer), ElementsAre("1 10", "2 4", "7 11"));
}

TEST_F(RemoteLogTest, AnAnswerAboutOtherMessagesSaysNothing) {
  for (const auto& [first, count] : {std::pair{1, 3}, {2, 2}, {1, 0}, {1, 2}}) {
    LogsAnswer answer;
    answer.set_id(Append());
    Add(answer, static_cast<uint64_t>(first), static_cast<uint32_t>(count), 10);
    EXPECT_THAT(OutcomesAfter(answer), ElementsAre("1 OWNER_LOST", "2 OWNER_LOST", "7 OWNER_LOST"));
  }
}

}  // namespace
}  // namespace belfry::replicas
