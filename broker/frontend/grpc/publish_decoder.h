// SPDX-License-Identifier: Apache-2.0
//
// Finds the publishes inside a frame without parsing it into objects: each becomes a view into the
// received bytes, and the core encodes the record straight from there.
//
// Threads: pure functions. Ownership: views point into the given bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "common/wire/message_view.h"

namespace belfry::frontend::grpc {

// The PublishBatch inside a ClientFrame that holds no other frame (fields of a newer release are
// passed over). False: the frame is another one, or is malformed; generated code will tell which.
bool FindPublishBatch(std::string_view client_frame, std::string_view* batch);

// A producer is known by so many random bytes.
inline constexpr size_t kProducerIdBytes = 16;

// Where a message keeps its publishes and what goes with them.
struct PublishFields {
  uint32_t messages;
  uint32_t producer_id;
  uint32_t first_sequence;
  // 0: the message has no such field.
  uint32_t abandoned_through = 0;
};
inline constexpr PublishFields kPublishBatchFields = {3, 1, 2, 4};
inline constexpr PublishFields kPublishRequestFields = {1, 2, 3};

struct ParsedPublishes {
  std::string_view producer_id{};
  uint64_t first_sequence = 0;
  uint64_t abandoned_through = 0;
  // All of them, also if they are too many to stand here.
  size_t count = 0;
  std::vector<wire::PublishView> messages{};
};
// Whole, so that either every message of a frame is taken up or none is. Good until the next call on
// this thread. Null: the bytes are malformed.
const ParsedPublishes* ParsePublishes(std::string_view bytes, const PublishFields& fields,
                                      size_t messages_max);

// How many entries (subscriptions, ids) the largest part of a ClientFrame holds, found without
// making an object of any: a frame of a few megabytes can hold millions. Malformed bytes count as
// far as they go.
size_t CountEntries(std::string_view client_frame);

}  // namespace belfry::frontend::grpc
