// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/direct_frames.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "net/rpc/http2_stream.h"

namespace belfry::rpc {
namespace {

// Stays below the smallest SETTINGS_MAX_FRAME_SIZE that a peer may set.
constexpr size_t kFrameBytesMax = 8 << 10;
constexpr size_t kHeadBytes = 9;

// Writes the header of a DATA frame: type 0, without flags (RFC 9113, section 4.1).
void WriteHead(uint32_t bytes, uint32_t stream_id, char* head) {
  const auto write = [&head](uint32_t number, int width) {
    while (width-- > 0) *head++ = static_cast<char>(number >> (8 * width));
  };
  write(bytes, 3);
  write(0, 2);
  write(stream_id, 4);
}

}  // namespace

bool DirectFrames::Write(nghttp2_session* native, ByteChain& output) {
  if (stream_->finished() || nghttp2_session_want_write(native) != 0) return false;
  uint32_t flags = 0;
  const ssize_t ready = stream_->OnReadData(kFrameBytesMax + 1, &flags);
  if (ready <= 0) return true;
  const auto bytes = static_cast<size_t>(ready);
  const int64_t window =
      std::min(nghttp2_session_get_remote_window_size(native),
               nghttp2_session_get_stream_remote_window_size(native, stream_->id()));
  if (bytes > kFrameBytesMax || std::cmp_greater(uncounted_bytes_ + bytes, window)) return false;
  // After its last GOAWAY, nghttp2 neither reads nor writes.
  if (uncounted_bytes_ == 0 && nghttp2_session_want_read(native) == 0) return false;
  WriteHead(static_cast<uint32_t>(bytes), static_cast<uint32_t>(stream_->id()),
            output.Extend(kHeadBytes));
  stream_->MoveData(bytes, output);
  uncounted_bytes_ += bytes;
  return true;
}

bool DirectFrames::Settle(nghttp2_session* native) {
  std::exchange(stream_, nullptr)->Undefer(native);
  for (size_t before = SIZE_MAX; uncounted_bytes_ != 0 && uncounted_bytes_ < before;) {
    before = uncounted_bytes_;
    const uint8_t* other_frame = nullptr;
    if (nghttp2_session_mem_send(native, &other_frame) != 0) break;
  }
  return std::exchange(uncounted_bytes_, 0) == 0;
}

}  // namespace belfry::rpc
