// SPDX-License-Identifier: Apache-2.0
//
// Small DATA frames of one stream, written without nghttp2, whose scheduler costs more than the
// rest of a delivery.
//
// nghttp2 stays the owner of the send windows. A direct frame is written only if it fits them
// together with all earlier ones. Before nghttp2 does anything else, Settle lets it send as many
// bytes in frames that are thrown away. So it never sees input, or queues a frame, while its
// windows are wrong.
//
// Threads: Confined to its session's reactor. Units: bytes.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstddef>

#include "net/rpc/byte_chain.h"

namespace belfry::rpc {

class Http2Stream;

class DirectFrames {
 public:
  // The stream has output, and nghttp2 waits to hear of it. False: another stream is direct.
  bool Offer(Http2Stream& stream) {
    if (stream_ == nullptr) stream_ = &stream;
    return stream_ == &stream;
  }
  bool active() const { return stream_ != nullptr; }
  // Appends the stream's output as one frame, if it has any. False: that is nghttp2's to send.
  bool Write(nghttp2_session* native, ByteChain& output);
  // Returns the stream to nghttp2. False: nghttp2 has not counted all bytes, and must send no more.
  [[nodiscard]] bool Settle(nghttp2_session* native);
  // nghttp2 never runs again.
  void Abandon() { *this = {}; }

  // For nghttp2's callbacks. Not 0: the frame that it sends is thrown away, and has at most so many
  // bytes.
  size_t uncounted_bytes() const { return uncounted_bytes_; }
  void OnCounted(size_t bytes) { uncounted_bytes_ -= bytes; }

 private:
  Http2Stream* stream_ = nullptr;
  size_t uncounted_bytes_ = 0;
};

}  // namespace belfry::rpc
