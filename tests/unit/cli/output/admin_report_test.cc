// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "cli/output/session_report.h"
#include "cli/output/topic_report.h"
#include "tests/unit/cli/from_text.h"

namespace belfry::cli {
namespace {

v1::SessionStatus ParkedSession() {
  return FromText<v1::SessionStatus>(R"(
      session_id: "00c5a80f3b9e2d17" client_id: "web\x1b" address: "127.0.0.1:4"
      state: SESSION_STATE_PARKED slow: true subscriptions: 2 queued_messages: 3
      queued_bytes: 4096 oldest_ms: 1500 unacknowledged_bytes: 5 delivered: 6 dropped: 7
      age_ms: 8000 parked_ms: 900 incarnation: 18446744073709551615 node_id: "south")");
}

TEST(SessionReport, Json) {
  EXPECT_EQ(
      SessionJson(ParkedSession()),
      R"({"session_id":"00c5a80f3b9e2d17","client_id":"web\u001b","principal":null,)"
      R"("address":"127.0.0.1:4","library":null,"state":"parked","slow":true,"subscriptions":2,)"
      R"("queued_messages":3,"queued_bytes":4096,"oldest_ms":1500,)"
      R"("unacknowledged_bytes":5,"delivered":6,"dropped":7,"age_ms":8000,"parked_ms":900,)"
      R"("incarnation":"18446744073709551615","node":"south",)"
 R"("client_queued":null,"client_dropped":null,"observer":false,"publishes":null})");
  v1::SessionStatus quiet;
  quiet.set_principal("mayor");
  const std::string json = SessionJson(quiet);
  EXPECT_NE(json.find(R"("principal":"mayor")"), std::string::npos) << json;
  EXPECT_NE(json.find(R"("state":"attended","slow":false)"), std::string::npos) << json;
  EXPECT_NE(json.find(R"("incarnation":null,"node":null)"), std::string::npos) << json;
}

TEST(SessionReport, Text) {
  EXPECT_EQ(SessionText(ParkedSession(), Style()),
            "session         00c5a80f3b9e2d17, waiting for its client, slow\n"
            "node            south\n"
            "client          web\\x1b at 127.0.0.1:4\n"
            "incarnation     18446744073709551615\n"
            "age             8.0 s, disconnected for 900 ms\n"
            "subscriptions   2\n"
            "queued          3 messages, 4.0 KiB, oldest 1.5 s\n"
            "unacknowledged  5 B\n"
            "delivered       6 messages, 7 lost\n");
}

TEST(SessionReport, RowsFitTheirColumns) {
  Table table(SessionColumns(), Style());
  AddTo(table, ParkedSession());
  const auto lines = table.Take();
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_EQ(lines[0].rfind("CLIENT"), lines[1].find("web\\x1b"));
  EXPECT_NE(lines[1].find("waiting for its client, slow"), std::string::npos);
}

constexpr int64_t kNow = 1'700'000'010'000;

TEST(TopicReport, Json) {
  const auto topic = FromText<v1::TopicStatus>(R"(
      topic: "town.square" subscribers: 1 nodes: 1 messages_in: 5 messages_in_per_s: 0.55
      last_published_unix_ms: 1700000000000 incomplete: true settings_from: "default")");
  EXPECT_EQ(
      TopicJson(topic),
      R"({"topic":"town.square","subscribers":1,"nodes":1,"messages_in":5,)"
      R"("messages_in_per_s":0.6,"last_published":"2023-11-14T22:13:20.000000Z",)"
      R"("incomplete":true,"replay":"none","durability":"sync","retain_age_ms":0,)"
      R"("retain_bytes":0,"retain_messages":0,"keys":0,"settings_from":"default","settings_filter":null,)"
      R"("epoch":null,"floor":null,"head":null,"bytes":null,"values":null,)"
      R"("entry_bytes":null,"unserved_bytes":0,"total_bytes":0,"readers":null,"slowest_behind":null,)"
      R"("slowest_session":null,"slowest_client":null,"problem":null,"owner":null,"replicas":1,"leader":null})");
  EXPECT_NE(TopicJson(v1::TopicStatus()).find(R"("last_published":null)"), std::string::npos);
}

TEST(TopicReport, Text) {
  auto topic = FromText<v1::TopicStatus>(R"(topic: "a\n" subscribers: 2 nodes: 1)");
  EXPECT_EQ(TopicText(topic, kNow, Style()),
            "topic        a\\n\n"
            "subscribers  2 on 1 node\n"
            "published    nothing in the last ten minutes\n"
            "replay       none, by default\n");
  topic.set_messages_in(1);
  topic.set_last_published_unix_ms(kNow - 2500);
  EXPECT_NE(TopicText(topic, kNow, Style()).find("1 message (0.0/s), most recently 2.5 s ago"),
            std::string::npos);
  topic.set_incomplete(true);
  topic.set_last_published_unix_ms(kNow + 5000);
  EXPECT_NE(
      TopicText(topic, kNow, Style()).find("at least 1 message (0.0/s), most recently 0 ms ago"),
      std::string::npos)
      << "a clock ahead of ours is no age below zero";
}

v1::TopicStatus KeptTopic() {
  return FromText<v1::TopicStatus>(R"(
      topic: "orders"
      settings {
        replay: "disk" durability: "async" retain_age_ms: 86400000 retain_bytes: 1048576
        retain_messages: 1
      }
      settings_from: "configuration" settings_filter: "orders*"
      log {
        epoch: "00c5a80f3b9e2d17" floor: 3 head: 10 bytes: 2048 readers: 2
        slowest { behind: 7 session_id: "00c5" client_id: "slow" }
      })");
}

TEST(TopicReport, OfATopicWithCopies) {
  v1::TopicStatus topic;
  topic.set_topic("orders");
  topic.mutable_settings()->set_replay("disk");
  topic.mutable_settings()->set_replicas(3);
  topic.set_owner("b");
  topic.mutable_log()->set_epoch("1");
  const std::string text = TopicText(topic, kNow, Style());
  EXPECT_NE(text.find("disk, sync, 3 replicas"), std::string::npos) << text;
  EXPECT_NE(text.find("leader       node b\n"), std::string::npos) << text;
  EXPECT_NE(TopicJson(topic).find(R"("owner":"b","replicas":3,"leader":"b"})"), std::string::npos);
}

TEST(TopicReport, OfATopicThatKeepsMessages) {
  v1::TopicStatus topic = KeptTopic();
  EXPECT_NE(
      TopicJson(topic).find(
          R"("replay":"disk","durability":"async","retain_age_ms":86400000,)"
          R"("retain_bytes":1048576,"retain_messages":1,"keys":0,"settings_from":"configuration","settings_filter":"orders*",)"
          R"("epoch":"00c5a80f3b9e2d17","floor":3,"head":10,"bytes":2048,"values":0,)"
          R"("entry_bytes":0,"unserved_bytes":0,"total_bytes":2048,"readers":2,)"
          R"("slowest_behind":7,"slowest_session":"00c5","slowest_client":"slow","problem":null,"owner":null,"replicas":1,"leader":null})"),
      std::string::npos)
      << TopicJson(topic);
  const std::string text = TopicText(topic, kNow, Style());
  EXPECT_NE(text.find("replay       disk, async, for 1d, up to 1.0 MiB, up to 1 message, from the "
                      "configuration for orders*\n"
                      "log          epoch 00c5a80f3b9e2d17, offsets 3 to 9, 2.0 KiB\n"
                      "readers      2, the slowest 7 messages behind: client slow, session 00c5\n"),
            std::string::npos)
      << text;
  topic.mutable_log()->set_floor(10);
  topic.set_problem("STORE_OFFLINE");
  const std::string empty = TopicText(topic, kNow, Style());
  EXPECT_NE(empty.find("empty, the next offset is 10"), std::string::npos) << empty;
  EXPECT_NE(empty.find("problem      STORE_OFFLINE\n"), std::string::npos) << empty;
  EXPECT_NE(TopicJson(topic).find(R"("problem":"STORE_OFFLINE")"), std::string::npos);
}

TEST(TopicReport, RowsShowTheLog) {
  Table table(TopicColumns(), Style());
  AddTo(table, KeptTopic(), kNow);
  AddTo(table, FromText<v1::TopicStatus>(R"(topic: "live")"), kNow);
  const auto lines = table.Take();
  ASSERT_EQ(lines.size(), 3u);
  EXPECT_EQ(lines[0].find("EPOCH"), lines[1].find("00c5a80f3b9e2d17"));
  EXPECT_EQ(lines[0].find("TOPIC"), lines[1].find("orders"));
  EXPECT_EQ(lines[0].find("TOPIC"), lines[2].find("live"));
}

TEST(TopicReport, WhatIsKept) {
  EXPECT_EQ(KeepsText({}), "none");
  const auto few = FromText<v1::TopicSettings>(R"(replay: "memory" retain_messages: 5)");
  EXPECT_EQ(KeepsText(few), "memory, up to 5 messages");
  EXPECT_EQ(KeepsJson("t", few),
            R"({"topic":"t","replay":"memory","durability":"sync","retain_age_ms":0,)"
            R"("retain_bytes":0,"retain_messages":5,"keys":0,"replicas":1})");
}

}  // namespace
}  // namespace belfry::cli
