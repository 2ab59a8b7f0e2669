// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/wire/records_frame.h"

#include <fmt/format.h>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/core/message/record_run.h"
#include "common/wire/wire_writer.h"
#include "net/rpc/reference_field.h"

namespace belfry::cluster {
namespace {

using wire::BytesFieldSize;
using wire::VarintFieldSize;
using wire::WireReader;
using wire::WireType;
using wire::WireWriter;

// Field numbers of belfry.peer.v1; a test compares these frames with generated code.
constexpr uint32_t kFirstSequenceField = 1;
constexpr uint32_t kInterestVersionField = 2;
constexpr uint32_t kGapField = 3;
constexpr uint32_t kRecordsField = 4;
constexpr uint32_t kRunsField = 5;
constexpr uint32_t kGoodbyeField = 6;
constexpr uint32_t kCutField = 7;
constexpr uint32_t kRunEpochField = 1;
constexpr uint32_t kRunBaseOffsetField = 2;
constexpr uint32_t kRunCountField = 3;
constexpr uint32_t kRunFirstIndexField = 4;
constexpr uint32_t kAckReceivedThroughField = 1;

size_t RunBodySize(const core::RecordRun& run) {
  return wire::Fixed64FieldSize(kRunEpochField) +
         VarintFieldSize(kRunBaseOffsetField, run.base.offset) +
         VarintFieldSize(kRunCountField, run.count) +
         VarintFieldSize(kRunFirstIndexField, run.first_index);
}

void WriteRun(WireWriter& writer, const core::RecordRun& run) {
  writer.BytesHead(kRunsField, RunBodySize(run));
  writer.Fixed64Field(kRunEpochField, run.base.epoch);
  writer.VarintField(kRunBaseOffsetField, run.base.offset);
  writer.VarintField(kRunCountField, run.count);
  writer.VarintField(kRunFirstIndexField, run.first_index);
}

// Rare and small, so generated code does it.
std::string EncodeGap(const core::Gap& gap) {
  peer::v1::LinkGap encoded;
  for (const core::TopicGap& topic : gap.topics) {
    peer::v1::LinkGap::Topic& told = *encoded.add_topics();
    told.set_topic(topic.topic);
    told.set_count(topic.count);
  }
  if (gap.count_known && gap.topics.empty()) encoded.set_count(gap.count);
  encoded.set_from_upstream(gap.from_upstream);
  return encoded.SerializeAsString();
}

Status Malformed(std::string_view what) {
  return InvalidArgument(fmt::format("malformed frame of records from a peer: {}", what));
}

}  // namespace

void WriteRecordsFrame(PeerWriter& to, const OutgoingRecords& frame) {
  // Mostly there are none.
  thread_local std::vector<core::RecordRun> runs;
  core::CollectRuns(frame.records, &runs);
  const std::string gap = frame.gap == nullptr ? std::string() : EncodeGap(*frame.gap);

  const size_t head_size = VarintFieldSize(kFirstSequenceField, frame.first_sequence) +
                           VarintFieldSize(kInterestVersionField, frame.interest_version) +
                           (frame.cut == 0 ? 0 : VarintFieldSize(kCutField, frame.cut)) +
                           (frame.gap == nullptr ? 0 : BytesFieldSize(kGapField, gap.size()));
  size_t records_size = 0;
  for (const auto& record : frame.records) {
    records_size += BytesFieldSize(kRecordsField, record->bytes().size());
  }
  size_t runs_size = 0;
  for (const core::RecordRun& run : runs) {
    runs_size += BytesFieldSize(kRunsField, RunBodySize(run));
  }

  rpc::ByteChain& out = to.StartMessage(PeerStream::kRecords, head_size + records_size + runs_size);
  WireWriter head(out.Extend(head_size));
  head.VarintField(kFirstSequenceField, frame.first_sequence);
  head.VarintField(kInterestVersionField, frame.interest_version);
  if (frame.cut != 0) head.VarintField(kCutField, frame.cut);
  if (frame.gap != nullptr) head.BytesField(kGapField, gap);
  for (const auto& record : frame.records) {
    rpc::AppendReferenceField(out, kRecordsField, record, record->bytes());
  }
  if (runs.empty()) return;
  WireWriter tail(out.Extend(runs_size));
  for (const core::RecordRun& run : runs) WriteRun(tail, run);
}

void WriteGoodbye(PeerConnection& to, std::string_view reason) {
  peer::v1::RecordsFrame frame;
  frame.mutable_goodbye()->set_reason(std::string(reason));
  const std::string bytes = frame.SerializeAsString();
  to.StartMessage(PeerStream::kRecords, bytes.size()).Append(bytes);
}

void WriteRecordsAck(PeerConnection& to, uint64_t received_through) {
  const size_t size = VarintFieldSize(kAckReceivedThroughField, received_through);
  WireWriter writer(to.StartMessage(PeerStream::kRecords, size).Extend(size));
  writer.VarintField(kAckReceivedThroughField, received_through);
}

Status IncomingRecords::Parse(std::string_view frame) {
  frame_ = frame;
  first_sequence_ = interest_version_ = cut_ = 0;
  records_ = 0;
  gap_.reset();
  goodbye_.reset();
  runs_.clear();

  WireReader reader(frame);
  while (!reader.done()) {
    uint32_t field;
    WireType type;
    if (!reader.ReadTag(&field, &type)) return Malformed("a field without a valid tag");
    std::string_view bytes;
    if (field >= kGapField && field <= kGoodbyeField) {
      if (type != WireType::kBytes || !reader.ReadBytes(&bytes)) {
        return Malformed(fmt::format("field {} is truncated or has the wrong type", field));
      }
    }
    bool ok = true;
    switch (field) {
      case kFirstSequenceField:
        ok = type == WireType::kVarint && reader.ReadVarint(&first_sequence_);
        break;
      case kInterestVersionField:
        ok = type == WireType::kVarint && reader.ReadVarint(&interest_version_);
        break;
      case kCutField:
        ok = type == WireType::kVarint && reader.ReadVarint(&cut_);
        break;
      case kGapField:
        if (Status status = ParseGap(bytes); !status.ok()) return status;
        break;
      case kRecordsField:
        ++records_;
        break;
      case kRunsField:
        ok = ParseRun(bytes, &runs_.emplace_back());
        break;
      case kGoodbyeField: {
        peer::v1::Goodbye goodbye;
        ok = goodbye.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
        goodbye_ = goodbye.reason();
        break;
      }
      default:
        ok = reader.Skip(type);
    }
    if (!ok) return Malformed(fmt::format("field {} is truncated or has the wrong type", field));
  }
  if (first_sequence_ == 0 && (records_ != 0 || gap_)) return Malformed("no sequence");
  return CheckRuns();
}

bool IncomingRecords::ParseRun(std::string_view bytes, Run* run) {
  WireReader reader(bytes);
  while (!reader.done()) {
    uint32_t field;
    WireType type;
    if (!reader.ReadTag(&field, &type)) return false;
    if (field == kRunEpochField && type == WireType::kFixed64) {
      if (!reader.ReadFixed64(&run->base.epoch)) return false;
      continue;
    }
    if (field < kRunBaseOffsetField || field > kRunFirstIndexField || type != WireType::kVarint) {
      if (!reader.Skip(type)) return false;
      continue;
    }
    uint64_t value;
    if (!reader.ReadVarint(&value)) return false;
    if (field == kRunBaseOffsetField) {
      run->base.offset = value;
    } else if (value > UINT32_MAX) {
      return false;
    } else {
      (field == kRunCountField ? run->count : run->first_index) = static_cast<uint32_t>(value);
    }
  }
  return true;
}

Status IncomingRecords::ParseGap(std::string_view bytes) {
  peer::v1::LinkGap encoded;
  if (gap_ || !encoded.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Malformed("an invalid gap");
  }
  if (encoded.topics_size() > static_cast<int>(core::Gap::kTopicsMax)) {
    return Malformed(fmt::format("its gap has {} topics", encoded.topics_size()));
  }
  if (encoded.topics().empty() && encoded.count() == 0) {
    gap_ = core::Gap::OfUnknownCount(core::GapCause::kPeerLink);
    gap_->from_upstream = encoded.from_upstream();
    return {};
  }
  gap_.emplace(core::Gap{core::GapCause::kPeerLink});
  gap_->count = encoded.count();
  for (const peer::v1::LinkGap::Topic& topic : encoded.topics()) {
    gap_->topics.push_back({topic.topic(), topic.count()});
    gap_->count += topic.count();
  }
  return {};
}

// In order, apart from each other, and on records that are there.
Status IncomingRecords::CheckRuns() const {
  uint64_t end = 0;
  for (const Run& run : runs_) {
    const bool fits = run.base.epoch != 0 && run.count != 0 && run.first_index >= end &&
                      run.first_index + uint64_t{run.count} <= records_;
    if (!fits) return Malformed("positions that do not match its records");
    end = run.first_index + uint64_t{run.count};
  }
  return {};
}

}  // namespace belfry::cluster
