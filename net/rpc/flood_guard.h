// SPDX-License-Identifier: Apache-2.0
//
// Counts what a peer may do for free on one connection, and says when it is too much. nghttp2
// bounds unsent acknowledgements; these are ours on top:
//   resets (CVE-2023-44487) in both directions, so also those that a peer provokes from us
//   ("MadeYouReset", CVE-2025-8671); stream churn: more than half of more than 500 streams reset
//   within a second; PING, SETTINGS, empty DATA: 10 a second after a burst of 100. Every DATA frame
//   of ours earns one PING back,
//     because gRPC libraries measure their bandwidth with PINGs while they receive; so does every
//     stream, because Go's proxies send one with each reset;
//   WINDOW_UPDATE and PRIORITY in proportion to streams opened and DATA sent, as Envoy bounds them;
//   the decoded size of a header block, since one byte of HPACK can stand for 4 KiB.
//
// Threads: Confined to its connection. Fails: each method returns false once the connection must be
// cut.
#pragma once

#include <cstddef>
#include <cstdint>

#include "net/reactor/token_bucket.h"
#include "net/rpc/connection_limits.h"
#include "common/clock.h"

namespace belfry::rpc {

class FloodGuard {
 public:
  explicit FloodGuard(const ConnectionLimits& limits);

  void OnStreamOpened(Instant now);
  void OnDataSent();
  // A proxy carries the calls of many clients on one connection, and their cancels add up. So too
  // many resets only retire the connection: its open streams go on, and new ones need another. It
  // is cut after another burst of resets and requests.
  enum class Resets : uint8_t { kWithinLimits, kRetire, kCut };
  [[nodiscard]] Resets OnReset(Instant now);  // RST_STREAM, received or sent; kRetire comes once
  [[nodiscard]] bool OnHeaders() {
    block_bytes_ = 0;
    return !retired_ || TakeGrace();
  }
  // Of the header block that OnHeaders began. False ends only its stream.
  [[nodiscard]] bool OnField(size_t bytes) {
    return (block_bytes_ += bytes + kFieldOverheadBytes) <= block_bytes_max_;
  }
  [[nodiscard]] bool OnPing(Instant now) { return ping_.Take(now); }
  [[nodiscard]] bool OnSettings(Instant now) { return settings_.Take(now); }
  [[nodiscard]] bool OnEmptyData(Instant now) { return empty_data_.Take(now); }
  [[nodiscard]] bool OnWindowUpdate();
  [[nodiscard]] bool OnPriority();

 private:
  void RollWindow(Instant now);
  bool TakeGrace() { return --grace_ >= 0; }

  const uint32_t churn_streams_;
  const size_t block_bytes_max_;
  size_t block_bytes_ = 0;
  reactor::TokenBucket resets_;
  reactor::TokenBucket ping_;
  reactor::TokenBucket settings_;
  reactor::TokenBucket empty_data_;
  int64_t grace_;
  bool retired_ = false;
  Instant window_start_;
  uint32_t window_opened_ = 0;
  uint32_t window_resets_ = 0;
  uint64_t streams_opened_ = 0;
  uint64_t data_sent_ = 0;
  uint64_t window_updates_ = 0;
  uint64_t priorities_ = 0;
};

}  // namespace belfry::rpc
