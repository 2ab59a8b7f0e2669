// SPDX-License-Identifier: Apache-2.0
//
// The memory that one request may take for its batch of messages, from decoding until its results
// are known. A small request can stand for a large batch: it may be compressed, or name many topics
// for one payload. Sessions need no admission, because the node stops reading from them.
//
// Threads: Confined to the caller's reactor. Ownership: the caller outlives it. Units: bytes.
#pragma once

#include <cstddef>

#include "broker/api/caller.h"
#include "common/status.h"

namespace belfry::api {

class Admission {
 public:
  // What a decoded message and its result take beside their text.
  static constexpr size_t kMessageOverheadBytes = 256;

  explicit Admission(const Caller& caller) : caller_(caller) {}
  ~Admission() { Release(); }
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  // Call before or while this much more is decoded. Fails with OUT_OF_RANGE if the batch is too
  // large for this node, and with UNAVAILABLE (NODE_MEMORY) while other batches leave no room.
  Status Add(size_t bytes) {
    bytes_ += bytes;
    return bytes_ <= reserved_ + kStepBytes ? Status() : Grow();
  }
  // The batch is published, or refused.
  void Release() { Reserve(bytes_ = 0); }

 private:
  // A batch runs this far ahead of the node's count, so a small one is always admitted.
  static constexpr size_t kStepBytes = 16 << 10;

  Status Grow();
  // Sets this batch's part of the node's count, and returns the part of all others.
  size_t Reserve(size_t bytes);

  const Caller& caller_;
  size_t bytes_ = 0;
  size_t reserved_ = 0;
};

}  // namespace belfry::api
