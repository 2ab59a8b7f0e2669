// SPDX-License-Identifier: Apache-2.0
//
// What a store reads from its disk: batches, rows and the tip, as they come and with checksums that
// hold. Whatever is decoded is what is encoded again; cutting a batch for a reader stays within it.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/store/files/store_bytes.h"
#include "broker/store/log/chunk.h"
#include "broker/store/log/memory_log.h"
#include "broker/store/recovery/tip_file.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"

namespace {

using namespace belfry;
using namespace belfry::store;

// As in the grammar of store_format.cc.
constexpr size_t kHeadSize = 56;
constexpr size_t kChecksumSize = 8;

class Nobody final : public core::CommitListener {
  void OnCommits(std::vector<core::Commit>) override {}
};

Ref<const core::ReplayTopic> AnyTopic() {
  static Nobody nobody;
  static ManualClock clock;
  static MemoryLog log(nobody, clock, {.dispatcher = [](auto) {}, .readers = [](auto) {}});
  return log.Create("a", {});
}

void CutBatch(const StoredBatch& batch, std::string_view choice) {
  BytesReader choices(choice);
  const core::Offset from = batch.head.base + choices.Take<uint8_t>();
  const core::Offset to = from + choices.Take<uint8_t>();
  ChunkBuilder chunk(AnyTopic(), choices.Take<uint16_t>(), nullptr);
  chunk.Add(batch.head.base, batch.head.count, batch.records, from, to);
  const auto made = chunk.Finish();
  if (made) {
    EXPECT_LE(made->bytes().size(), batch.records.size());
  }
}

// The input as a batch whose checksum and key are as they should be.
void SealedBatch(std::string_view input) {
  if (input.size() < kHeadSize + 4) return;
  const std::string_view choice = input.substr(0, 4);
  std::string value(input.substr(4));
  const std::string_view records = std::string_view(value).substr(kHeadSize);
  std::string checksum;
  PutNumber(checksum, SealHash(records, SealHash(std::string_view(value).substr(0, kHeadSize))));
  value.insert(kHeadSize, checksum);
  BytesReader reader(value);
  reader.Take<uint32_t>();
  const auto topic = reader.Take<uint64_t>();
  reader.Take<uint64_t>();
  const auto base = reader.Take<uint64_t>();
  const auto batch = DecodeBatch(BatchKey(topic, base), value);
  if (!batch) return;
  EXPECT_EQ(batch->head.topic, topic);
  EXPECT_EQ(batch->head.base, base);
  EXPECT_EQ(batch->records.size(), value.size() - kHeadSize - kChecksumSize);
  if (base < UINT64_MAX / 2) CutBatch(*batch, choice);
}

void SealedRows(std::string_view input) {
  const std::string row(input);
  const std::string topic_key = TopicKey(5);
  if (const auto topic = DecodeTopic(topic_key, Seal(topic_key, row))) {
    EXPECT_EQ(EncodeTopic(topic_key, *topic), Seal(topic_key, row));
  }
  const std::string end_key = EndKey(5);
  if (const auto end = DecodeEnd(end_key, Seal(end_key, row))) {
    EXPECT_EQ(EncodeEnd(end_key, *end), Seal(end_key, row));
  }
  const std::string producer_key = ProducerKey(5, "p", 3);
  if (const auto producer = DecodeProducer(producer_key, Seal(producer_key, row))) {
    EXPECT_EQ(EncodeProducer(producer_key, *producer), Seal(producer_key, row));
  }
  (void)DecodeFormat(Seal(kFormatKey, row));
  (void)DecodeNumber(kCommitKey, Seal(kCommitKey, row));
}

void Raw(std::string_view input) {
  const std::string_view key = input.substr(0, 16);
  const std::string_view value = input.substr(key.size());
  (void)DecodeBatch(key, value);
  (void)DecodeTopicKey(key);
  (void)DecodeTopic(key, value);
  (void)DecodeEnd(key, value);
  (void)DecodeProducer(key, value);
}

void TipSlots(std::string_view input) {
  std::string slot(input.substr(0, 40));
  slot.resize(40);
  // With a checksum that holds, and as it came.
  PutNumber(slot, SealHash(slot));
  if (const auto tip = TipFile::Decode(slot)) {
    EXPECT_EQ(TipFile::Encode(*tip), slot);
  }
  (void)TipFile::Newest(input);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data + 1), size - 1);
  switch (data[0] % 4) {
    case 0:
      SealedBatch(input);
      break;
    case 1:
      SealedRows(input);
      break;
    case 2:
      TipSlots(input);
      break;
    default:
      Raw(input);
  }
  return 0;
}
