// SPDX-License-Identifier: Apache-2.0
//
// The core delivers messages either as records or as a chunk of a log. ForEachMessage turns both
// into calls of visit(const wire::MessageView&, const core::Position&).
//
// Threads: pure functions.
#pragma once

#include <span>
#include <string_view>

#include "broker/core/message/parcel.h"
#include "broker/core/replay/record_batch.h"
#include "common/wire/message_view.h"

namespace belfry::api {

template <class Visit>
void ForEachMessage(std::span<const core::Parcel> parcels, const Visit& visit) {
  core::ForEachRecord(parcels, [&](const core::Record& record) {
    wire::MessageView message;
    if (wire::MessageView::Parse(record.bytes(), &message)) visit(message, record.position());
  });
}

template <class Visit>
void ForEachMessage(const core::RecordBatch& chunk, const Visit& visit) {
  core::Position position = {chunk.topic().epoch(), chunk.base()};
  core::ForEachFramedRecord(chunk.bytes(), [&](std::string_view bytes) {
    wire::MessageView message;
    if (wire::MessageView::Parse(bytes, &message)) visit(message, position);
    ++position.offset;
    return true;
  });
}

}  // namespace belfry::api
