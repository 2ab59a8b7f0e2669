// SPDX-License-Identifier: Apache-2.0
//
// A web server on loopback whose answers the test exchanges.
//
// Threads: Thread-safe.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/frontend/http/http_listener.h"
#include "common/mutex.h"

namespace belfry::auth {

class KeyServer {
 public:
  // With TLS if there is a context.
  explicit KeyServer(const std::shared_ptr<SSL_CTX>& tls = nullptr)
      : secure_(tls != nullptr),
        listener_(
            {.threads = 1, .connections_max = 16, .exchange = {}}, TlsOf(tls),
            [](std::string_view) { return false; },
            [this](std::string_view request, rpc::ByteChain& answer) {
              answer.Append(Answer(request));
            }) {
    const auto port = listener_.Start("127.0.0.1", 0);
    EXPECT_TRUE(port.ok()) << port.status();
    port_ = port.value_or(0);
  }
  // Otherwise a thread could still answer.
  ~KeyServer() { listener_.Stop(); }

  void Say(std::string answer) {
    const MutexLock lock(mutex_);
    answer_ = std::move(answer);
  }
  void Serve(std::string_view body) {
    Say(fmt::format("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{}", body.size(), body));
  }

  std::string address() const {
    return fmt::format("{}://127.0.0.1:{}/keys.json", secure_ ? "https" : "http", port_);
  }
  int asked() const {
    const MutexLock lock(mutex_);
    return asked_;
  }
  std::string request() const {
    const MutexLock lock(mutex_);
    return request_;
  }

 private:
  static frontend::http::HttpListener::Tls TlsOf(const std::shared_ptr<SSL_CTX>& context) {
    if (context == nullptr) return {};
    return {.context = [context] { return context; },
            .on_failure = [](const std::string&, const std::string&) {}};
  }
  std::string Answer(std::string_view request) {
    const MutexLock lock(mutex_);
    ++asked_;
    request_ = request;
    return answer_;
  }

  const bool secure_;
  mutable Mutex mutex_;
  std::string answer_ BELFRY_GUARDED_BY(mutex_) = "HTTP/1.1 404 Not Found\r\n\r\n";
  std::string request_ BELFRY_GUARDED_BY(mutex_);
  int asked_ BELFRY_GUARDED_BY(mutex_) = 0;
  frontend::http::HttpListener listener_;
  uint16_t port_ = 0;
};

}  // namespace belfry::auth
