// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/deliver_writer.h"

#include <cstring>
#include <vector>

#include "broker/frontend/grpc/run_writer.h"
#include "common/wire/wire_writer.h"
#include "net/rpc/reference_field.h"

namespace belfry::frontend::grpc {
namespace {

using wire::BytesFieldSize;
using wire::WireWriter;

// Field numbers of belfry.v1; a test compares these frames with generated code.
constexpr uint32_t kServerFrameDeliverField = 4;
constexpr uint32_t kServerFramePublishedField = 6;
constexpr uint32_t kPublishResultsProducerField = 1;
constexpr uint32_t kPublishResultsOkThroughField = 2;
constexpr uint32_t kDeliverLaneField = 1;
constexpr uint32_t kDeliverRunsField = 3;
constexpr uint32_t kSubscribeResponseBatchField = 2;
constexpr uint32_t kMessageBatchMessagesField = 1;
constexpr uint32_t kMessageBatchRunsField = 2;

// In a Deliver or a MessageBatch: the number of either field takes one byte.
size_t MessagesSize(std::span<const core::Parcel> parcels) {
  size_t size = 0;
  for (const core::Parcel& parcel : parcels) size += parcel.framed_bytes();
  return size;
}

void AppendMessage(rpc::ByteChain& out, uint32_t field, const core::Record& record) {
  const std::string_view bytes = record.bytes();
  if (bytes.size() >= rpc::kReferenceBytesMin) {
    return rpc::AppendReferenceField(out, field, Ref<const core::Record>::Share(record), bytes);
  }
  WireWriter writer(out.Extend(BytesFieldSize(field, bytes.size())));
  writer.BytesField(field, bytes);
}

// Messages of a Deliver as those of a MessageBatch: with another field, which takes one byte as
// theirs does.
void AppendAsBatch(rpc::ByteChain& out, std::string_view framed) {
  char* const copy = out.Extend(framed.size());
  std::memcpy(copy, framed.data(), framed.size());
  constexpr char kTag =
      static_cast<char>(kMessageBatchMessagesField << 3 | static_cast<int>(wire::WireType::kBytes));
  size_t at = 0;
  core::ForEachFramedRecord(framed, [&](std::string_view message) {
    copy[at] = kTag;
    at = static_cast<size_t>(message.data() + message.size() - framed.data());
    return true;
  });
}

void AppendGroup(rpc::ByteChain& out, uint32_t field, const core::RecordGroup& group) {
  const std::string_view framed = group.framed();
  if (field != core::kMessagesField) {
    AppendAsBatch(out, framed);
  } else if (framed.size() < rpc::kReferenceBytesMin) {
    out.Append(framed);
  } else {
    out.AppendReference(Ref<const core::RecordGroup>::Share(group), framed);
  }
}

void AppendMessages(rpc::ByteChain& out, uint32_t field, std::span<const core::Parcel> parcels) {
  for (const core::Parcel& parcel : parcels) {
    if (parcel.is_group()) {
      AppendGroup(out, field, parcel.group());
    } else {
      AppendMessage(out, field, parcel.record());
    }
  }
}

// Of the messages of this frame; mostly there are none.
std::vector<core::RecordRun>& RunsOf(std::span<const core::Parcel> parcels) {
  thread_local std::vector<core::RecordRun> runs;
  core::CollectRuns(parcels, &runs);
  return runs;
}

size_t RunsSize(uint32_t field, std::span<const core::RecordRun> runs) {
  size_t size = 0;
  for (const core::RecordRun& run : runs) size += RunSize(field, run);
  return size;
}

void AppendRuns(rpc::ByteChain& out, uint32_t field, std::span<const core::RecordRun> runs) {
  for (const core::RecordRun& run : runs) {
    WireWriter writer(out.Extend(RunSize(field, run)));
    WriteRun(writer, field, run);
  }
}

// These messages as a MessageBatch.
size_t BatchSize(std::span<const core::Parcel> parcels, std::span<const core::RecordRun> runs) {
  return MessagesSize(parcels) + RunsSize(kMessageBatchRunsField, runs);
}

void AppendBatch(rpc::ByteChain& out, std::span<const core::Parcel> parcels,
                 std::span<const core::RecordRun> runs) {
  AppendMessages(out, kMessageBatchMessagesField, parcels);
  AppendRuns(out, kMessageBatchRunsField, runs);
}

// A chunk as a MessageBatch: its messages and its run.
size_t ChunkSize(const core::RecordBatch& chunk, const core::RecordRun& run) {
  return chunk.bytes().size() + RunSize(kMessageBatchRunsField, run);
}

void AppendChunk(rpc::ByteChain& out, const core::RecordBatch& chunk, const core::RecordRun& run) {
  AppendAsBatch(out, chunk.bytes());
  AppendRuns(out, kMessageBatchRunsField, {&run, 1});
}

// Begins ServerFrame{deliver: Deliver{lane, …}}, of which so many bytes follow.
rpc::ByteChain& StartDeliver(rpc::Call& call, uint32_t lane, size_t bytes) {
  const size_t lane_size = lane == 0 ? 0 : wire::VarintFieldSize(kDeliverLaneField, lane);
  const size_t body = lane_size + bytes;
  const size_t whole = BytesFieldSize(kServerFrameDeliverField, body);
  rpc::ByteChain& out = call.StartMessage(whole);
  WireWriter writer(out.Extend(whole - bytes));
  writer.BytesHead(kServerFrameDeliverField, body);
  if (lane != 0) writer.VarintField(kDeliverLaneField, lane);
  return out;
}

// Begins SubscribeResponse{batch: MessageBatch{…}}, of which so many bytes follow.
rpc::ByteChain& StartBatch(rpc::Call& call, size_t bytes) {
  const size_t whole = BytesFieldSize(kSubscribeResponseBatchField, bytes);
  rpc::ByteChain& out = call.StartMessage(whole);
  WireWriter writer(out.Extend(whole - bytes));
  writer.BytesHead(kSubscribeResponseBatchField, bytes);
  return out;
}

}  // namespace

void WriteDeliverFrame(rpc::Call& call, uint32_t lane, std::span<const core::Parcel> parcels) {
  const std::vector<core::RecordRun>& runs = RunsOf(parcels);
  rpc::ByteChain& out =
      StartDeliver(call, lane, MessagesSize(parcels) + RunsSize(kDeliverRunsField, runs));
  AppendMessages(out, core::kMessagesField, parcels);
  AppendRuns(out, kDeliverRunsField, runs);
}

void WriteDeliverFrame(rpc::Call& call, uint32_t lane, const Ref<const core::RecordBatch>& chunk) {
  const core::RecordRun run = RunOf(*chunk);
  const std::string_view bytes = chunk->bytes();
  rpc::ByteChain& out = StartDeliver(call, lane, bytes.size() + RunSize(kDeliverRunsField, run));
  if (bytes.size() < rpc::kReferenceBytesMin) {
    out.Append(bytes);
  } else {
    out.AppendReference(chunk, bytes);
  }
  AppendRuns(out, kDeliverRunsField, {&run, 1});
}

void WriteOkThroughFrame(rpc::Call& call, std::string_view producer_id, uint64_t ok_through) {
  const size_t body = BytesFieldSize(kPublishResultsProducerField, producer_id.size()) +
                      wire::VarintFieldSize(kPublishResultsOkThroughField, ok_through);
  const size_t whole = BytesFieldSize(kServerFramePublishedField, body);
  WireWriter writer(call.StartMessage(whole).Extend(whole));
  writer.BytesHead(kServerFramePublishedField, body);
  writer.BytesField(kPublishResultsProducerField, producer_id);
  writer.VarintField(kPublishResultsOkThroughField, ok_through);
}

void WriteBatchResponse(rpc::Call& call, std::span<const core::Parcel> parcels) {
  const std::vector<core::RecordRun>& runs = RunsOf(parcels);
  AppendBatch(StartBatch(call, BatchSize(parcels, runs)), parcels, runs);
}

void WriteBatchResponse(rpc::Call& call, const core::RecordBatch& chunk) {
  const core::RecordRun run = RunOf(chunk);
  AppendChunk(StartBatch(call, ChunkSize(chunk, run)), chunk, run);
}

void WriteMessageBatch(rpc::Call& call, const core::RecordBatch& chunk) {
  const core::RecordRun run = RunOf(chunk);
  AppendChunk(call.StartMessage(ChunkSize(chunk, run)), chunk, run);
}

void WriteMessageBatch(rpc::Call& call, const core::RecordBatch& chunk,
                       std::span<const core::Offset> offsets) {
  std::vector<core::RecordRun> runs;
  for (uint32_t index = 0; index < offsets.size(); ++index) {
    if (index == 0 || offsets[index] != offsets[index - 1] + 1) {
      runs.push_back({.topic = chunk.topic().name(),
                      .base = {chunk.topic().epoch(), offsets[index]},
                      .first_index = index});
    }
    ++runs.back().count;
  }
  rpc::ByteChain& out =
      call.StartMessage(chunk.bytes().size() + RunsSize(kMessageBatchRunsField, runs));
  AppendAsBatch(out, chunk.bytes());
  AppendRuns(out, kMessageBatchRunsField, runs);
}

void WriteMessageBatch(rpc::Call& call, std::span<const core::Parcel> parcels) {
  const std::vector<core::RecordRun>& runs = RunsOf(parcels);
  AppendBatch(call.StartMessage(BatchSize(parcels, runs)), parcels, runs);
}

}  // namespace belfry::frontend::grpc
