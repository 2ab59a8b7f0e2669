// SPDX-License-Identifier: Apache-2.0
//
// Writes small DATA frames of one stream without nghttp2, whose scheduler costs more than the rest
// of a delivery.
//
// nghttp2 still owns the send windows. A direct frame is written only if it fits the windows
// together with all earlier direct frames. Before nghttp2 does anything else, Settle makes it send
// the same number of bytes in frames that are discarded. Thus nghttp2 never sees input or queues a
// frame while its windows are out of date.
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
  // Makes `stream` the direct stream. Call when it has new output and nghttp2 has deferred its
  // data. Returns false if another stream is direct.
  bool Offer(Http2Stream& stream) {
    if (stream_ == nullptr) stream_ = &stream;
    return stream_ == &stream;
  }
  bool active() const { return stream_ != nullptr; }
  // Appends the stream's output as one frame, if it has any. Returns false if nghttp2 must send the
  // output instead.
  bool Write(nghttp2_session* native, ByteChain& output);
  // Hands the stream back to nghttp2. Returns false if nghttp2 has not counted all bytes, in which
  // case it must not send any more.
  [[nodiscard]] bool Settle(nghttp2_session* native);
  // Drops the state without settling. nghttp2 must not run afterwards.
  void Abandon() { *this = {}; }

  // nghttp2's callbacks use these methods. While uncounted_bytes() is nonzero, the frame that
  // nghttp2 sends is discarded, and may carry at most that many bytes.
  size_t uncounted_bytes() const { return uncounted_bytes_; }
  void OnCounted(size_t bytes) { uncounted_bytes_ -= bytes; }

 private:
  Http2Stream* stream_ = nullptr;
  size_t uncounted_bytes_ = 0;
};

}  // namespace belfry::rpc
