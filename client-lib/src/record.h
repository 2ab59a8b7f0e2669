// SPDX-License-Identifier: Apache-2.0
//
// A received message seen in place, and the Deliver frame that it came in. The frame's bytes are
// parsed once; every Message is a shared pointer to its Record, which keeps the whole frame alive.
//
// Threads: Immutable once parsed. Errors: ParseDeliver returns null on malformed bytes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "belfry/message.h"
#include "client-lib/src/transport.h"
#include "common/clock.h"
#include "common/wire/message_view.h"

namespace belfry::client {

class DeliveryDeadline;

struct Record {
  // As it stands in the frame; its size is what queues count.
  std::string_view encoded;
  wire::MessageView view;
  std::optional<Position> position;
  uint32_t attempt = 1;
  // When it reached this process, less the time that it had waited in a group.
  Instant arrived{};
  // Null but for a worker. It lives as long as the record.
  DeliveryDeadline* deadline = nullptr;
};

struct DeliverBatch {
  FrameBytes frame;
  uint32_t lane = 0;
  std::vector<Record> records;
};

// Messages of a batch that follow each other and have one topic.
struct TopicRun {
  uint32_t begin = 0;
  uint32_t end = 0;
};

// `body` is the Deliver inside `frame`.
std::shared_ptr<const DeliverBatch> ParseDeliver(FrameBytes frame, std::string_view body);

// `frame` is a MessageBatch; its lane is 0.
std::shared_ptr<const DeliverBatch> ParseMessageBatch(FrameBytes frame);

std::shared_ptr<const Record> RecordOf(const std::shared_ptr<const DeliverBatch>& batch,
                                       uint32_t index);
// A copy that does not hold the frame.
std::shared_ptr<const Record> CopyRecord(const Record& record);

}  // namespace belfry::client
