// SPDX-License-Identifier: Apache-2.0
//
// The hot end of the delivery path: writes records, already encoded, as one outgoing message of a
// call. Small records are copied once, from the record to the wire's chain; payloads of 4 KiB and
// more, groups that several sessions get, and chunks of a log, are referenced where they are.
//
// Threads: Confined to the call's reactor.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "broker/core/message/parcel.h"
#include "broker/core/replay/record_batch.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

// ServerFrame{deliver: Deliver{lane, messages, runs}}
void WriteDeliverFrame(rpc::Call& call, uint32_t lane,
                       std::span<const core::Parcel> parcels);
void WriteDeliverFrame(rpc::Call& call, uint32_t lane, const Ref<const core::RecordBatch>& chunk);
// ServerFrame{published: PublishResults{producer_id, ok_through}}
void WriteOkThroughFrame(rpc::Call& call, std::string_view producer_id, uint64_t ok_through);
// SubscribeResponse{batch: MessageBatch{messages, runs}}
void WriteBatchResponse(rpc::Call& call, std::span<const core::Parcel> parcels);
void WriteBatchResponse(rpc::Call& call, const core::RecordBatch& chunk);
// MessageBatch{messages, runs}
void WriteMessageBatch(rpc::Call& call, const core::RecordBatch& chunk);
void WriteMessageBatch(rpc::Call& call, std::span<const core::Parcel> parcels);
// `offsets`: of the chunk's messages, which need not be consecutive.
void WriteMessageBatch(rpc::Call& call, const core::RecordBatch& chunk,
                       std::span<const core::Offset> offsets);

}  // namespace belfry::frontend::grpc
