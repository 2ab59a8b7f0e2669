// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/wire/records_frame.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "belfry/peer/v1/peer.pb.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_connection.h"

namespace belfry::cluster {
namespace {

using core::Gap;
using core::GapCause;
using core::Position;
using core::Record;
using test::RecordingConnection;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Ref<Record> MakeRecord(std::string_view topic, std::string_view payload, Position position = {}) {
  Ref<Record> record = Record::Encode(test::Message(topic, payload), {});
  record->Place(position);
  return record;
}

std::string Write(const OutgoingRecords& frame) {
  RecordingConnection connection;
  WriteRecordsFrame(connection, frame);
  return connection.Take(PeerStream::kRecords).at(0);
}

std::vector<std::pair<std::string, Position>> RecordsOf(const IncomingRecords& frame) {
  std::vector<std::pair<std::string, Position>> records;
  frame.ForEachRecord([&](std::string_view record, const Position& position) {
    records.emplace_back(record, position);
    return true;
  });
  return records;
}

std::string ErrorOf(const peer::v1::RecordsFrame& frame) {
  IncomingRecords incoming;
  return MessageOf(incoming.Parse(frame.SerializeAsString()));
}

TEST(RecordsFrame, ProtobufReadsWhatIsWritten) {
  Gap gap{GapCause::kPeerLink};
  gap.Add("t", 3);
  gap.Add("u", 2);
  const std::vector<Ref<const Record>> records{
      MakeRecord("live", "1"), MakeRecord("t", "2", {77, 5}), MakeRecord("t", "3", {77, 6}),
      // Large enough to be referenced instead of copied.
      MakeRecord("u", std::string(100'000, 'x'), {77, 7})};
  peer::v1::RecordsFrame frame;
  ASSERT_TRUE(frame.ParseFromString(
      Write({.first_sequence = 10, .interest_version = 20, .gap = &gap, .records = records})));
  EXPECT_EQ(frame.first_sequence(), 10u);
  EXPECT_EQ(frame.interest_version(), 20u);
  ASSERT_EQ(frame.gap().topics_size(), 2);
  EXPECT_EQ(frame.gap().topics(0).topic(), "t");
  EXPECT_EQ(frame.gap().topics(0).count(), 3u);
  EXPECT_EQ(frame.gap().count(), 0u);
  ASSERT_EQ(frame.records_size(), 4);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(frame.records(i), records[i]->bytes());
  ASSERT_EQ(frame.runs_size(), 2);
  EXPECT_EQ(frame.runs(0).epoch(), 77u);
  EXPECT_EQ(frame.runs(0).base_offset(), 5u);
  EXPECT_EQ(frame.runs(0).count(), 2u);
  EXPECT_EQ(frame.runs(0).first_index(), 1u);
  EXPECT_EQ(frame.runs(1).first_index(), 3u);
}

TEST(RecordsFrame, WhatProtobufWritesIsRead) {
  peer::v1::RecordsFrame frame;
  frame.set_first_sequence(10);
  frame.set_interest_version(20);
  frame.mutable_gap()->set_count(100);
  for (const char* record : {"one", "two", "three"}) frame.add_records(record);
  peer::v1::RecordRun& run = *frame.add_runs();
  run.set_epoch(77);
  run.set_base_offset(5);
  run.set_count(2);
  run.set_first_index(1);
  frame.mutable_goodbye()->set_reason("enough");

  IncomingRecords incoming;
  ASSERT_TRUE(incoming.Parse(frame.SerializeAsString()).ok());
  const std::string bytes = frame.SerializeAsString();
  ASSERT_TRUE(incoming.Parse(bytes).ok());
  EXPECT_EQ(incoming.first_sequence(), 10u);
  EXPECT_EQ(incoming.interest_version(), 20u);
  ASSERT_TRUE(incoming.gap());
  EXPECT_EQ(incoming.gap()->count, 100u);
  EXPECT_THAT(incoming.gap()->topics, IsEmpty());
  EXPECT_EQ(incoming.goodbye(), "enough");
  EXPECT_THAT(RecordsOf(incoming),
              ElementsAre(std::pair("one", Position{}), std::pair("two", Position{77, 5}),
                          std::pair("three", Position{77, 6})));
}

TEST(RecordsFrame, EveryKindOfGapComesThrough) {
  Gap exact{GapCause::kPeerLink};
  exact.Add("t", 3);
  Gap total{GapCause::kPeerLink};
  for (int i = 0; i < 100; ++i) total.Add(std::to_string(i), 1);
  Gap upstream = Gap::OfUnknownCount(GapCause::kPeerLink);
  upstream.from_upstream = true;
  for (const Gap& gap : {exact, total, upstream, Gap::OfUnknownCount(GapCause::kPeerLink)}) {
    const std::string bytes = Write({.first_sequence = 1, .gap = &gap});
    IncomingRecords incoming;
    ASSERT_TRUE(incoming.Parse(bytes).ok());
    ASSERT_TRUE(incoming.gap());
    EXPECT_EQ(incoming.gap()->count, gap.count);
    EXPECT_EQ(incoming.gap()->count_known, gap.count_known);
    EXPECT_EQ(incoming.gap()->from_upstream, gap.from_upstream);
    EXPECT_EQ(incoming.gap()->topics.size(), gap.topics.size());
  }
}

TEST(RecordsFrame, MalformedOnesSayWhatIsWrong) {
  peer::v1::RecordsFrame frame;
  frame.add_records("one");
  EXPECT_THAT(ErrorOf(frame), HasSubstr("no sequence"));
  frame.set_first_sequence(1);
  EXPECT_EQ(ErrorOf(frame), "");
  peer::v1::RecordRun& run = *frame.add_runs();
  run.set_epoch(1);
  run.set_count(2);
  EXPECT_THAT(ErrorOf(frame), HasSubstr("positions that do not match"));
  run.set_count(1);
  EXPECT_EQ(ErrorOf(frame), "");
  *frame.add_runs() = frame.runs(0);
  EXPECT_THAT(ErrorOf(frame), HasSubstr("positions that do not match"));
  frame.clear_runs();
  for (int i = 0; i < 65; ++i) frame.mutable_gap()->add_topics()->set_count(1);
  EXPECT_THAT(ErrorOf(frame), HasSubstr("65 topics"));

  const std::string whole = Write({.first_sequence = 1, .records = {}});
  IncomingRecords incoming;
  EXPECT_TRUE(incoming.Parse(whole).ok());
  EXPECT_FALSE(incoming.Parse(whole.substr(0, whole.size() - 1)).ok());
}

TEST(RecordsFrame, AnAcknowledgementIsRead) {
  RecordingConnection connection;
  WriteRecordsAck(connection, 1'000'000);
  peer::v1::RecordsAck ack;
  ASSERT_TRUE(ack.ParseFromString(connection.Take(PeerStream::kRecords).at(0)));
  EXPECT_EQ(ack.received_through(), 1'000'000u);
}

}  // namespace
}  // namespace belfry::cluster
