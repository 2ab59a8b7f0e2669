// SPDX-License-Identifier: Apache-2.0
//
// A listening socket. One thread waits for all connections at once: for the request of each, and
// for its client to take the answer. A few others make the answers to whole requests. So a client
// that says nothing, trickles its request or does not read costs a descriptor and some memory, and
// delays nobody:
//
//     http     accept, read ──whole request──▶ http-0 .. http-N: answer ──▶ http: write, close
//
// Beyond `connections_max`, or when the process is out of descriptors, the connection whose client
// has been waited for the longest makes room for the next one.
//
// It does not run on the reactors, as net/stream does: probes must be answered while they hang.
//
// Lifecycle: Start once, Stop (or destruction) once; Stop closes all connections and joins.
// Threads: Start and Stop are Confined to the owner. Its threads have all signals blocked. How it
// fails: Start returns UNAVAILABLE naming the address and the reason.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "broker/frontend/http/exchange.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/status.h"
#include "net/rpc/tls_context.h"

namespace belfry::frontend::http {

class HttpListener {
 public:
  struct Limits {
    // That answer.
    size_t threads;
    size_t connections_max;
    Exchange::Bounds exchange;
  };
  struct Tls {
    // The settings in force, which a reload may change. None: plain HTTP.
    std::function<std::shared_ptr<SSL_CTX>()> context{};
    // A client that did not get as far as its request; called on the thread that waits.
    std::function<void(const std::string& address, const std::string& why)> on_failure{};
  };
  // Makes the answer to a request; called on several threads.
  using Answer = Exchange::Answerer;
  // Whether its answer is made at once, by the thread that waits: probes must not queue behind pages
  // that take a while.
  using IsQuick = bool (*)(std::string_view request);

  HttpListener(Limits limits, Tls tls, IsQuick is_quick, Answer answer)
      : limits_(limits), tls_(std::move(tls)), is_quick_(is_quick), answer_(std::move(answer)) {}
  ~HttpListener() { Stop(); }
  HttpListener(const HttpListener&) = delete;
  HttpListener& operator=(const HttpListener&) = delete;

  // The port, which the system chooses if `port` is 0.
  StatusOr<uint16_t> Start(const std::string& host, uint16_t port);
  void Stop();

 private:
  void StartThread(const std::string& name, void (HttpListener::*run)());
  // The thread that waits.
  void Drive();
  void Proceed(Exchange& exchange, Instant now);
  void Accept(Instant now);
  void Admit(int fd, Instant now);
  // Closes the oldest connection that waits for its client. False: there is none.
  bool MakeRoom();
  void Wake() const;
  // Those that answer.
  void AnswerRequests();

  const Limits limits_;
  const Tls tls_;
  const IsQuick is_quick_;
  const Answer answer_;
  int listen_fd_ = -1;
  // An eventfd: there is an answer, or it is to end.
  int wake_fd_ = -1;
  std::vector<std::thread> threads_;

  // Of the thread that waits.
  const SystemClock clock_{};  // poll() waits in real time, so no other clock would be true
  // The oldest first.
  std::list<Exchange> exchanges_;
  Instant accept_at_{};

  Mutex mutex_;
  Condition changed_;
  std::deque<Exchange*> asked_ BELFRY_GUARDED_BY(mutex_);
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::frontend::http
