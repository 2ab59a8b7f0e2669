// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/log_requests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/error_code.h"
#include "tests/support/recording_connection.h"

namespace belfry::replicas {
namespace {

using std::chrono::seconds;
using test::RecordingConnection;
using testing::ElementsAre;
using testing::IsEmpty;
using Kind = LogRequest::Kind;

// All logs move at once.
class MovingPlaces final : public LogRequests::Places {
 public:
  void OnNewRequest() override {}
  bool HasMoved(const LogRequests& /*from*/, const LogRequest& /*request*/) const override {
    return moved;
  }
  void Move(LogRequest request) override { taken.push_back(request.bytes); }

  bool moved = false;
  std::vector<std::string> taken{};
};

class LogRequestsTest : public testing::Test {
 protected:
  void Ask(uint64_t id, Kind kind = Kind::kQuestion) {
    requests_.Add({id, kind, std::to_string(id),
                   [this, id](const peer::v1::LogsAnswer& answer) {
                     const auto error = static_cast<ErrorCode>(answer.error());
                     done_.push_back(std::to_string(id) + " " + std::string(ErrorCodeName(error)));
                   }},
                  now_);
  }
  std::vector<std::string> Sent(RecordingConnection& connection) {
    requests_.EndTurn();
    return connection.Take(cluster::PeerStream::kLogs);
  }
  static std::string AnswerTo(uint64_t id) {
    peer::v1::LogsAnswer answer;
    answer.set_id(id);
    return answer.SerializeAsString();
  }

  Instant now_{};
  LogRequests requests_{seconds(3), now_};
  std::vector<std::string> done_;
};

TEST_F(LogRequestsTest, AreAskedInOrderAndAnsweredInAny) {
  RecordingConnection connection;
  Ask(1);
  requests_.OnUp(&connection);
  Ask(2);
  EXPECT_THAT(Sent(connection), ElementsAre("1", "2"));
  EXPECT_TRUE(requests_.OnAnswer(AnswerTo(2)).ok());
  EXPECT_TRUE(requests_.OnAnswer(AnswerTo(1)).ok());
  EXPECT_THAT(done_, ElementsAre("2 NONE", "1 NONE"));
  EXPECT_EQ(requests_.open(), 0u);
  EXPECT_FALSE(requests_.OnAnswer(AnswerTo(1)).ok()) << "it was answered";
  EXPECT_FALSE(requests_.OnAnswer("\xff").ok());
}

TEST_F(LogRequestsTest, AShortBreakCostsNothingButWhatMustNotBeDoneTwice) {
  RecordingConnection connection;
  requests_.OnUp(&connection);
  Ask(1);
  Ask(2, Kind::kChange);
  Ask(3, Kind::kChangeOnce);
  EXPECT_THAT(Sent(connection), ElementsAre("1", "2", "3"));
  Ask(4, Kind::kChangeOnce);
  requests_.OnDown(now_);
  EXPECT_THAT(done_, ElementsAre("3 OWNER_LOST"));
  now_ += seconds(2);
  requests_.Tick(now_);
  RecordingConnection next;
  requests_.OnUp(&next);
  EXPECT_THAT(Sent(next), ElementsAre("1", "2", "4"));
}

TEST_F(LogRequestsTest, APausedLeaderAnswersBeforeTheNextIsAsked) {
  RecordingConnection connection;
  requests_.OnUp(&connection);
  Ask(1, Kind::kChangeOnce);
  EXPECT_THAT(Sent(connection), ElementsAre("1"));
  requests_.OnPaused(now_);
  Ask(2, Kind::kChangeOnce);
  RecordingConnection next;
  requests_.OnUp(&next);
  EXPECT_THAT(Sent(next), IsEmpty());
  EXPECT_TRUE(requests_.OnAnswer(AnswerTo(1)).ok());
  EXPECT_THAT(Sent(next), ElementsAre("2"));

  // This leader falls silent.
  requests_.OnPaused(now_);
  Ask(3, Kind::kChangeOnce);
  requests_.OnUp(&connection);
  requests_.Tick(now_ + seconds(2));
  EXPECT_THAT(Sent(connection), ElementsAre("3"));
  EXPECT_THAT(done_, ElementsAre("1 NONE", "2 OWNER_LOST"));
}

TEST_F(LogRequestsTest, WhatALeaderRefusesGoesToTheNext) {
  LogRequests requests(seconds(3), now_, /*moves=*/true);
  std::vector<uint32_t> errors;
  for (const uint64_t id : {1, 2, 3}) {
    requests.Add({id, id == 3 ? Kind::kChangeOnce : Kind::kChange, std::to_string(id),
                  [&](const peer::v1::LogsAnswer& answer) { errors.push_back(answer.error()); }},
                 now_);
  }
  RecordingConnection first;
  requests.OnUp(&first);
  requests.EndTurn();
  EXPECT_THAT(first.Take(cluster::PeerStream::kLogs), ElementsAre("1", "2", "3"));
  // It was deposed while it stored the first, and refuses the others.
  peer::v1::LogsAnswer lost;
  lost.set_id(1);
  lost.mutable_settled()->add_parts()->set_error(static_cast<uint32_t>(ErrorCode::kOwnerLost));
  EXPECT_TRUE(requests.OnAnswer(lost).ok());
  for (const uint64_t id : {2, 3}) {
    peer::v1::LogsAnswer away;
    away.set_id(id);
    away.set_error(static_cast<uint32_t>(ErrorCode::kOwnerAway));
    EXPECT_TRUE(requests.OnAnswer(away).ok());
  }
  EXPECT_THAT(errors, IsEmpty());
  requests.OnDown(now_);
  RecordingConnection next;
  requests.OnUp(&next);
  requests.EndTurn();
  EXPECT_THAT(next.Take(cluster::PeerStream::kLogs), ElementsAre("1", "2", "3"));
  for (const uint64_t id : {1, 2, 3}) EXPECT_TRUE(requests.OnAnswer(AnswerTo(id)).ok());
  EXPECT_THAT(errors, ElementsAre(0, 0, 0));
  EXPECT_TRUE(requests.OnAnswer(AnswerTo(1)).ok()) << "the first answers late";
}

TEST_F(LogRequestsTest, WhatIsRefusedGoesToWhereTheLogIsNow) {
  MovingPlaces places;
  requests_.MoveBy(places);
  const auto refuse = [this](uint64_t id) {
    peer::v1::LogsAnswer away;
    away.set_id(id);
    away.set_error(static_cast<uint32_t>(ErrorCode::kOwnerAway));
    return requests_.OnAnswer(away);
  };
  RecordingConnection connection;
  requests_.OnUp(&connection);
  for (const uint64_t id : {1, 2, 3}) Ask(id, Kind::kChange);
  EXPECT_THAT(Sent(connection), ElementsAre("1", "2", "3"));
  EXPECT_TRUE(refuse(1).ok());
  EXPECT_THAT(done_, ElementsAre("1 OWNER_AWAY")) << "it is to be there";
  places.moved = true;
  EXPECT_TRUE(refuse(2).ok());
  EXPECT_THAT(places.taken, ElementsAre("2"));
  Ask(4, Kind::kChange);
  EXPECT_THAT(places.taken, ElementsAre("2", "4")) << "the third may be done";
  // It may have been done the first time.
  RecordingConnection next;
  requests_.OnDown(now_);
  requests_.OnUp(&next);
  EXPECT_THAT(Sent(next), ElementsAre("3"));
  EXPECT_TRUE(refuse(3).ok());
  EXPECT_THAT(places.taken, ElementsAre("2", "4"));
  EXPECT_THAT(done_, ElementsAre("1 OWNER_AWAY", "3 OWNER_LOST"));
}

// A publish that was made just before new settings, and comes here just after them.
TEST_F(LogRequestsTest, ANewOneFollowsTheLogBehindThoseThatWait) {
  MovingPlaces places;
  requests_.MoveBy(places);
  Ask(1, Kind::kChange);
  places.moved = true;
  Ask(2, Kind::kChange);
  EXPECT_THAT(places.taken, ElementsAre("1", "2"));
  RecordingConnection old;
  requests_.OnUp(&old);
  EXPECT_THAT(Sent(old), IsEmpty());
}

// What the other node cannot read ends the connection, each time.
TEST_F(LogRequestsTest, WhatNoLeaderTakesEnds) {
  LogRequests requests(seconds(3), now_, /*moves=*/true);
  std::vector<uint32_t> errors;
  requests.Add({1, Kind::kChange, "1",
                [&](const peer::v1::LogsAnswer& answer) { errors.push_back(answer.error()); }},
               now_);
  RecordingConnection leader;
  requests.OnUp(&leader);
  requests.EndTurn();
  peer::v1::LogsAnswer away;
  away.set_id(1);
  away.set_error(static_cast<uint32_t>(ErrorCode::kOwnerAway));
  EXPECT_TRUE(requests.OnAnswer(away).ok());
  requests.Tick(now_);
  requests.Tick(now_ + seconds(2));
  EXPECT_THAT(errors, IsEmpty());
  requests.Tick(now_ + seconds(3));
  EXPECT_THAT(errors, ElementsAre(static_cast<uint32_t>(ErrorCode::kOwnerAway)));
  EXPECT_EQ(requests.open(), 0u);
}

TEST_F(LogRequestsTest, WhatEndsEveryConnectionIsNotAskedForEver) {
  Ask(1, Kind::kChange);
  Ask(2);
  for (uint32_t life = 0; life < LogRequests::kSendsMax; ++life) {
    EXPECT_THAT(done_, IsEmpty());
    RecordingConnection connection;
    requests_.OnUp(&connection);
    EXPECT_THAT(Sent(connection), ElementsAre("1", "2"));
    requests_.OnDown(now_);
  }
  EXPECT_THAT(done_, ElementsAre("1 OWNER_LOST", "2 OWNER_AWAY"));
  EXPECT_EQ(requests_.open(), 0u);
}

TEST_F(LogRequestsTest, OnlyAListIsAnsweredInParts) {
  RecordingConnection connection;
  requests_.OnUp(&connection);
  Ask(1, Kind::kChange);
  Ask(2, Kind::kList);
  Sent(connection);
  peer::v1::LogsAnswer part;
  part.mutable_listing()->set_more(true);
  part.set_id(1);
  EXPECT_FALSE(requests_.OnAnswer(part.SerializeAsString()).ok());
  EXPECT_THAT(done_, IsEmpty()) << "else it would be done twice";
  part.set_id(2);
  EXPECT_TRUE(requests_.OnAnswer(part.SerializeAsString()).ok());
  EXPECT_TRUE(requests_.OnAnswer(AnswerTo(2)).ok());
  EXPECT_THAT(done_, ElementsAre("2 NONE", "2 NONE"));
}

TEST_F(LogRequestsTest, ARefusalOfWhatWasAskedAgainSaysNothing) {
  RecordingConnection connection;
  requests_.OnUp(&connection);
  Ask(1, Kind::kChange);
  Sent(connection);
  requests_.OnDown(now_);
  requests_.OnUp(&connection);
  Ask(2, Kind::kChange);
  Sent(connection);
  peer::v1::LogsAnswer busy;
  busy.set_error(static_cast<uint32_t>(ErrorCode::kStoreBusy));
  for (const uint64_t id : {1, 2}) {
    busy.set_id(id);
    EXPECT_TRUE(requests_.OnAnswer(busy.SerializeAsString()).ok());
  }
  EXPECT_THAT(done_, ElementsAre("1 OWNER_LOST", "2 STORE_BUSY"));
}

TEST_F(LogRequestsTest, ALongOneEndsThem) {
  RecordingConnection connection;
  requests_.OnUp(&connection);
  Ask(1);
  Ask(2, Kind::kChange);
  Sent(connection);
  Ask(3, Kind::kChange);
  requests_.OnDown(now_);
  now_ += seconds(3);
  requests_.Tick(now_);
  EXPECT_THAT(done_, ElementsAre("1 OWNER_AWAY", "2 OWNER_LOST", "3 OWNER_AWAY"));
  done_.clear();
  Ask(4);
  EXPECT_THAT(done_, ElementsAre("4 OWNER_AWAY")) << "at once";
  requests_.OnUp(&connection);
  EXPECT_THAT(Sent(connection), IsEmpty());
}

TEST_F(LogRequestsTest, WaitWhereTheConnectionTakesNoMore) {
  RecordingConnection connection;
  connection.set_writable(false);
  requests_.OnUp(&connection);
  Ask(1);
  EXPECT_THAT(Sent(connection), IsEmpty());
  connection.set_writable(true);
  EXPECT_THAT(Sent(connection), ElementsAre("1"));
}

}  // namespace
}  // namespace belfry::replicas
