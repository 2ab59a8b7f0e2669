// SPDX-License-Identifier: Apache-2.0
//
// One accepted connection, for one request and its response. It never blocks: its caller waits for
// all connections at once.
//
//     kGreeting ──TLS──▶ kAsking ──whole request──▶ kAsked ──Answer──▶ kAnswering
//                                                       ──all sent──▶ kParting ──▶ kOver
//
// A request is its head, for no page here takes a body. It is bounded in bytes, and all that
// depends on the client in time.
//
// Lifecycle: owns the descriptor, of which the transport makes use, and closes it. Threads:
// Confined to the thread that drives it, but for `request` and Answer, which another one may call
// in kAsked; until then nothing else changes. How it fails: kOver, after any error, the end of what
// the client sends, or a request too long.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/transport.h"

namespace belfry::frontend::http {

class Exchange {
 public:
  enum class Stage { kGreeting, kAsking, kAsked, kAnswering, kParting, kOver };
  struct Bounds {
    size_t bytes_in = size_t{16} << 10;  // no page here needs a longer request
    Duration time = std::chrono::seconds(10);
  };

  // `fd` does not block.
  Exchange(int fd, std::unique_ptr<rpc::Transport> transport, Instant now, Bounds bounds);
  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  int fd() const { return fd_; }
  Stage stage() const { return stage_.load(std::memory_order_acquire); }
  // POLLIN or POLLOUT; 0 while it does not wait for its client.
  short awaits() const {
    return stage() == Stage::kAsked || stage() == Stage::kOver ? short{0} : awaits_;
  }
  // When to give up a client that is waited for.
  Instant deadline() const { return deadline_; }
  // What it awaits has come.
  void Proceed(Instant now);

  std::string_view request() const { return request_; }
  using Answerer = std::function<void(std::string_view request, rpc::ByteChain& answer)>;
  void Answer(const Answerer& answerer);
  // Why there is no TLS with this client; empty: there is, or none was asked for.
  std::string TlsFailure() const;

 private:
  void Greet();
  // False: it waits for the client, or is over.
  bool IsDone(rpc::IoOutcome outcome);
  void Receive();
  void Send(Instant now);
  void Discard();

  const int fd_;
  const std::unique_ptr<rpc::Transport> transport_;
  const size_t bytes_in_max_;
  Instant deadline_;
  std::atomic<Stage> stage_ = Stage::kGreeting;
  short awaits_;
  bool greeted_ = false;
  std::string request_;
  rpc::ByteChain answer_;
};

}  // namespace belfry::frontend::http
