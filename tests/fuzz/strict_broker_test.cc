// SPDX-License-Identifier: Apache-2.0
//
// Which sequences StrictBroker accepts after a Welcome that claims more publishes than were sent.
#include "tests/fuzz/strict_broker.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/fuzz/byte_source.h"

namespace belfry::test {
namespace {

class StrictBrokerTest : public testing::Test {
 protected:
  void Welcome(bool resumed) {
    v1::Welcome welcome;
    welcome.set_publishes_through(25);
    broker_.OnSession(welcome, resumed);
  }
  void PublishFirstMessage() {
    v1::PublishBatch batch;
    batch.set_producer_id(std::string(16, 'p'));
    batch.set_first_sequence(1);
    v1::Publish& publish = *batch.add_messages();
    publish.set_payload(StrictBroker::PayloadOf(1, 0));
    publish.set_ack(v1::ACK_LEVEL_STORED);
    broker_.OnPublishes(batch);
  }

  ByteSource source_{{}};
  ReplayTeller replay_{source_};
  StrictBroker broker_{replay_};
};

TEST_F(StrictBrokerTest, AcceptsARetryOfWhatOnlyAnEarlierSessionReceived) {
  Welcome(/*resumed=*/false);
  PublishFirstMessage();
  Welcome(/*resumed=*/false);
  Welcome(/*resumed=*/true);
  PublishFirstMessage();
  EXPECT_EQ(broker_.wrong(), "");
}

TEST_F(StrictBrokerTest, RejectsARetryOfWhatTheResumedSessionReceived) {
  Welcome(/*resumed=*/false);
  PublishFirstMessage();
  Welcome(/*resumed=*/true);
  PublishFirstMessage();
  EXPECT_EQ(broker_.wrong(), "sequences that do not rise");
}

}  // namespace
}  // namespace belfry::test
