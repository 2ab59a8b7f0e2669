// SPDX-License-Identifier: Apache-2.0
//
// Every number that bounds what one connection may do or hold. The defaults are those of the limits
// table (docs/reference/limits.md); tests make them small.
//
// Threads: Immutable once serving. Units: in the names; durations of real monotonic time.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/clock.h"

namespace belfry::rpc {

// What a header field counts beside its name and value (RFC 9113, 6.5.2).
inline constexpr size_t kFieldOverheadBytes = 32;

struct ConnectionLimits {
  uint32_t streams_max = 100;  // as Envoy
  uint32_t stream_window_bytes = 64 * 1024;
  uint32_t connection_window_bytes = 1024 * 1024;
  // By how much the windows of all streams together may still grow (growing_window.h). Null: none
  // grows.
  std::shared_ptr<std::atomic<size_t>> window_allowance{};
  // Bytes of messages that have begun and are not whole, over all streams: the call that crosses it
  // is refused. (Withholding a window instead could never end: only more bytes make them whole.)
  // Room for some 40 messages of the default largest payload, 3 MiB; the session takes twice
  // the largest message of any method if that is more.
  size_t partial_bytes_max = 128 * 1024 * 1024;
  // gRPC's usual 8 KiB, and a token of 16 KiB, also in the base64 of a password.
  size_t metadata_bytes_max = 32 * 1024;
  size_t metadata_entries_max = 64;
  // Streams get equal shares of the connection, and the client's priorities are ignored: with those
  // of a browser, one stream waits until another has nothing to send.
  bool equal_streams = false;
  // The connections are among their reactor's accounts, so they can be evicted.
  bool has_accounts = false;

  Duration tls_handshake_timeout = std::chrono::seconds(5);
  // From accept (or the end of the TLS handshake) to the first request; with idle_connections to
  // the client's first frame.
  Duration first_request_timeout = std::chrono::seconds(10);
  // A connection without a request stays as long as its client answers PINGs. gRPC's round_robin
  // holds one to each address, and makes it again at once if it is closed.
  bool idle_connections = false;
  // A message that has begun must make progress.
  Duration message_stall_timeout = std::chrono::seconds(10);
  // So does what is left of a finished call: a peer that opens no window must not keep it for ever.
  Duration finish_stall_timeout = std::chrono::seconds(10);
  // PING after so much silence; dead after so much more.
  Duration keepalive_interval = std::chrono::seconds(20);
  Duration keepalive_timeout = std::chrono::seconds(10);
  // PING as often, too, while the peer talks: this measures the round trip.
  bool keepalive_always = false;
  // No peer is dead before it has been silent for so long.
  void AllowSilence(Duration time) {
    keepalive_timeout = std::max(keepalive_timeout, time - keepalive_interval);
  }
  // The same if it talks, and acknowledges nothing of what was sent to it: only its direction
  // works.
  Duration unacknowledged_timeout = std::chrono::seconds(10);
  // How long a peer that we close may take to read why; zero: it is closed at once.
  Duration linger = std::chrono::seconds(1);
  // The second GOAWAY of a drain waits for the answer to a PING, or this.
  Duration drain_notice_timeout = std::chrono::seconds(1);

  // Resets in either direction: burst, then a rate; also more than half of `churn_streams` within a
  // second. See FloodGuard::Resets.
  double reset_burst = 1000;
  double resets_per_second = 33;
  uint32_t churn_streams = 500;
  // PING, SETTINGS and empty DATA frames, each.
  double control_burst = 100;
  double controls_per_second = 10;
};

}  // namespace belfry::rpc
