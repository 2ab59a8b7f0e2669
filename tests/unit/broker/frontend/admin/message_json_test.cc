// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/message_json.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "belfry/v1/admin.pb.h"

namespace belfry::frontend::admin {
namespace {

using testing::HasSubstr;

TEST(MessageJson, EveryFieldIsThereUnderItsName) {
  v1::TopicReader reader;
  EXPECT_EQ(MessageJson(reader), R"({"session_id":"","client_id":"","behind":0})");
  reader.set_client_id("ann");
  reader.set_behind(std::numeric_limits<uint64_t>::max());
  EXPECT_EQ(MessageJson(reader),
            R"({"session_id":"","client_id":"ann","behind":18446744073709551615})");
}

TEST(MessageJson, WhatIsAbsentIsNull) {
  v1::TopicLog log;
  log.set_epoch("00000000000000ff");
  EXPECT_EQ(MessageJson(log),
            R"({"epoch":"00000000000000ff","floor":0,"head":0,"bytes":0,"readers":null,)"
            R"("slowest":null,"values":0,"entry_bytes":0})");
  log.set_readers(0);
  log.mutable_slowest()->set_behind(3);
  EXPECT_THAT(MessageJson(log),
              HasSubstr(R"("readers":0,"slowest":{"session_id":"","client_id":"","behind":3})"));
}

TEST(MessageJson, ListsEnumsAndNumbers) {
  v1::NodeStatus node;
  node.add_reasons("one");
  node.add_reasons("two");
  node.set_ready(true);
  node.set_messages_in_per_s(12.5);
  node.set_deliveries_out_per_s(std::numeric_limits<double>::infinity());
  const std::string json = MessageJson(node);
  EXPECT_THAT(json, HasSubstr(R"("ready":true,"reasons":["one","two"])"));
  EXPECT_THAT(json, HasSubstr(R"("messages_in_per_s":12.5,"deliveries_out_per_s":null)"));
  v1::SessionStatus session;
  session.set_state(v1::SESSION_STATE_PARKED);
  EXPECT_THAT(MessageJson(session), HasSubstr(R"("state":"SESSION_STATE_PARKED")"));
}

// Whatever a client calls itself or its topics.
TEST(MessageJson, TextFromStrangersStaysText) {
  v1::TopicReader reader;
  reader.set_client_id("\",\"x\":\"\\\n\x1b[31m</script>\u202e");
  EXPECT_THAT(
      MessageJson(reader),
      HasSubstr(R"("client_id":"\",\"x\":\"\\\u000a\u001b[31m</script>\u202e","behind":0)"));
  reader.set_client_id(std::string(4096, 'x'));
  EXPECT_THAT(MessageJson(reader), HasSubstr('"' + std::string(4096, 'x') + '"'));
}

}  // namespace
}  // namespace belfry::frontend::admin
