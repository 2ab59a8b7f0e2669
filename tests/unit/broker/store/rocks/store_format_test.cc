// SPDX-License-Identifier: Apache-2.0
//
// Golden files: rows as the first release with format 1 wrote them. Today's code reads them, and
// writes the same bytes.
#include "broker/store/rocks/store_format.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "broker/store/recovery/tip_file.h"
#include "tests/support/places.h"

namespace belfry::store {
namespace {

std::string Golden(const std::string& name, const std::string& today) {
  const std::string path =
      test::SourcePath("tests/unit/broker/store/golden/" + name + ".bin");
  // To add a file for a new row, never to change one: BELFRY_WRITE_GOLDEN=1.
  if (std::getenv("BELFRY_WRITE_GOLDEN") != nullptr && !std::ifstream(path)) {
    std::ofstream(path, std::ios::binary) << today;
  }
  std::ifstream file(path, std::ios::binary);
  EXPECT_TRUE(file) << path;
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

std::vector<Ref<core::Record>> Records() {
  std::vector<Ref<core::Record>> records;
  for (const char* payload : {"one", "", "three"}) {
    wire::PublishView publish;
    publish.topic = "orders.eu";
    publish.payload = payload;
    publish.key = "k";
    records.push_back(core::Record::Encode(
        publish, {.time_unix_us = 1'700'000'000'000'001, .publisher = "someone"}));
  }
  return records;
}

constexpr BatchHead kHead{.topic = 5,
                          .epoch = 0x1122334455667788,
                          .base = 1000,
                          .count = 3,
                          .time_unix_us = 1'700'000'000'000'002,
                          .commit = 77,
                          .bytes_before = 123456};
const TopicRow kTopic{.name = "orders.eu",
                      .epoch = 0x1122334455667788,
                      .settings = {.replay = core::ReplayKind::kDisk,
                                   .durability = core::Durability::kAsync,
                                   .retain_age = std::chrono::hours(24),
                                   .retain_bytes = 1 << 30,
                                   .retain_messages = 1000},
                      .floor = 900,
                      .floor_bytes = 111111,
                      .past = {{.epoch = 9, .end = 950}, {.epoch = 10, .end = 990}}};
constexpr EndRow kEnd{
    .head = 1003, .bytes = 123999, .time_unix_us = 1'700'000'000'000'002, .commit = 77};

TEST(StoreFormat, Batch) {
  const std::string key = BatchKey(5, 1000);
  const std::string today = EncodeBatch(kHead, Records());
  const std::string golden = Golden("batch", today);
  EXPECT_EQ(today, golden);
  EXPECT_EQ(key, std::string("\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\x03\xe8", 16));
  const auto batch = DecodeBatch(key, golden);
  ASSERT_TRUE(batch);
  EXPECT_EQ(batch->head, kHead);
  size_t count = 0;
  EXPECT_TRUE(core::ForEachFramedRecord(batch->records, [&](std::string_view record) {
    EXPECT_EQ(record, Records()[count++]->bytes());
    return true;
  }));
  EXPECT_EQ(count, 3u);
}

TEST(StoreFormat, Rows) {
  const std::string topic_key = TopicKey(5);
  EXPECT_EQ(DecodeTopicKey(topic_key), 5u);
  EXPECT_EQ(DecodeTopicKey(EndKey(5)), std::nullopt);
  const std::string topic = EncodeTopic(topic_key, kTopic);
  EXPECT_EQ(topic, Golden("topic", topic));
  EXPECT_EQ(DecodeTopic(topic_key, topic), kTopic);

  const std::string end = EncodeEnd(EndKey(5), kEnd);
  EXPECT_EQ(end, Golden("end", end));
  EXPECT_EQ(DecodeEnd(EndKey(5), end), kEnd);

  const std::string producer_key = ProducerKey(5, "producer", 300);
  EXPECT_EQ(producer_key, std::string("\0\0\0\0\0\0\0\x05\0\x08producer\x2c", 19));
  ProducerRow row{.number = 300, .pushed_out = 44, .time_unix_us = 1'700'000'000'000'003};
  row.batch = {.sequences = {{1000, 2}, {1005, 1}}, .base = 1000};
  const std::string producer = EncodeProducer(producer_key, row);
  EXPECT_EQ(producer, Golden("producer", producer));
  const auto decoded = DecodeProducer(producer_key, producer);
  ASSERT_TRUE(decoded);
  EXPECT_EQ(decoded->number, 300u);
  EXPECT_EQ(decoded->pushed_out, 44u);
  EXPECT_EQ(decoded->time_unix_us, 1'700'000'000'000'003);
  EXPECT_EQ(ProducerOfKey(producer_key), ProducerPrefix(5, "producer"));
  EXPECT_EQ(decoded->batch.base, 1000u);
  EXPECT_EQ(decoded->batch.sequences.back().first, 1005u);

  const std::string format = EncodeFormat({.version = 1, .store = 0xabcdef});
  EXPECT_EQ(format, Golden("format", format));
  EXPECT_EQ(DecodeFormat(format)->version, 1u);
  EXPECT_EQ(DecodeFormat(format)->store, 0xabcdefu);
  const std::string commit = EncodeNumber(kCommitKey, 77);
  EXPECT_EQ(commit, Golden("commit", commit));
  EXPECT_EQ(DecodeNumber(kCommitKey, commit), 77u);

  const std::string tip =
      TipFile::Encode({.store = 0xabcdef, .sequence = 77, .clean = true, .number = 12});
  EXPECT_EQ(tip, Golden("tip", tip));
  EXPECT_EQ(TipFile::Decode(tip)->sequence, 77u);
}

TEST(StoreFormat, RowsOfValues) {
  TopicRow keyed = kTopic;
  keyed.settings.keys = 1000;
  const std::string topic = EncodeTopic(TopicKey(5), keyed);
  EXPECT_EQ(topic, Golden("topic-with-keys", topic));
  EXPECT_EQ(DecodeTopic(TopicKey(5), topic), keyed);
  EndRow with_values = kEnd;
  with_values.values = 12;
  const std::string end = EncodeEnd(EndKey(5), with_values);
  EXPECT_EQ(end, Golden("end-with-values", end));
  EXPECT_EQ(DecodeEnd(EndKey(5), end), with_values);

  const std::string value_key = ValueKey(5, 1000);
  EXPECT_EQ(DecodeValueKey(5, value_key), 1000u);
  EXPECT_EQ(DecodeValueKey(6, value_key), std::nullopt);
  const std::string value = EncodeValue(value_key, {.expires_us = 77, .message = "a message"});
  EXPECT_EQ(value, Golden("value", value));
  const auto found = DecodeValue(value_key, value);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->expires_us, 77);
  EXPECT_EQ(found->message, "a message");
  EXPECT_FALSE(DecodeValue(ValueKey(5, 1001), value));

  const std::string place_key = PlaceKey(5, "a key");
  const std::string place = EncodePlace(place_key, {.offset = 1000, .expires_us = 77});
  EXPECT_EQ(place, Golden("place", place));
  EXPECT_EQ(DecodePlace(place_key, place)->offset, 1000u);
  EXPECT_EQ(DecodePlace(place_key, place)->expires_us, 77);

  const std::string due = EncodeDueKey({.expires_us = 77, .topic = 5, .offset = 1000});
  EXPECT_EQ(due, Golden("due", due));
  EXPECT_EQ(DecodeDueKey(due)->topic, 5u);
  EXPECT_EQ(DecodeDueKey(due)->offset, 1000u);
  EXPECT_FALSE(DecodeDueKey(value_key));
}

TEST(StoreFormat, JournalOfValues) {
  const std::string key = JournalKey(5, 1000);
  EXPECT_EQ(key, Golden("journal-key", key));
  const std::vector<JournalEntry> changes = {{.offset = 1000, .expires_us = 77, .message = "one"},
                                             {.offset = 1002, .message = "another"}};
  const std::string row = EncodeJournal(key, changes);
  EXPECT_EQ(row, Golden("journal", row));
  EXPECT_EQ(EncodeJournal(key, DecodeJournal(key, row).value()), row);
  EXPECT_FALSE(DecodeJournal(JournalKey(5, 1001), row));
}

TEST(StoreFormat, EveryFlippedBitAndEveryOtherKeyIsNoticed) {
  const std::string batch = EncodeBatch(kHead, Records());
  for (size_t bit = 0; bit < batch.size() * 8; ++bit) {
    std::string flipped = batch;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(DecodeBatch(BatchKey(5, 1000), flipped)) << bit;
  }
  EXPECT_FALSE(DecodeBatch(BatchKey(6, 1000), batch));
  EXPECT_FALSE(DecodeBatch(BatchKey(5, 1001), batch));
  const std::string topic = EncodeTopic(TopicKey(5), kTopic);
  for (size_t bit = 0; bit < topic.size() * 8; ++bit) {
    std::string flipped = topic;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(DecodeTopic(TopicKey(5), flipped)) << bit;
  }
  EXPECT_FALSE(DecodeTopic(TopicKey(6), topic));
  EXPECT_FALSE(DecodeNumber(kClockKey, EncodeNumber(kCommitKey, 5)));
  for (size_t size = 0; size < topic.size(); ++size) {
    EXPECT_FALSE(DecodeTopic(TopicKey(5), std::string_view(topic).substr(0, size)));
  }
}

}  // namespace
}  // namespace belfry::store
