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

#include "common/mutex.h"
#include "net/stream/server.h"

namespace belfry::test {

class KeyServer final : private stream::Server::Service {
 public:
  // With TLS if there is a context.
  explicit KeyServer(const std::shared_ptr<SSL_CTX>& tls = nullptr)
      : secure_(tls != nullptr),
        server_({.address = "127.0.0.1:0", .tls_context = SourceOf(tls)}, {&reactor_}, *this) {
    EXPECT_EQ(server_.Listen(), Status());
    port_ = server_.local_address().port;
    reactor_.Start();
  }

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
  // Answers the head of one request with the bytes that the test has given.
  class Talk final : public stream::Talk {
   public:
    Talk(KeyServer& server, stream::Connection& connection)
        : server_(server), connection_(connection) {}
    void OnInput(std::string_view bytes) override {
      request_ += bytes;
      if (answered_ || request_.find("\r\n\r\n") == std::string::npos) return;
      answered_ = true;
      connection_.output().Append(server_.Answer(request_));
      connection_.Send();
    }
    void Continue() override {}
    bool reading() const override { return true; }
    bool behind() const override { return false; }
    void EndInput() override {}
    bool OnRoom() override { return false; }
    void GoAway() override {}
    bool ending() const override { return answered_; }

   private:
    KeyServer& server_;
    stream::Connection& connection_;
    std::string request_;
    bool answered_ = false;
  };

  static std::function<std::shared_ptr<SSL_CTX>()> SourceOf(const std::shared_ptr<SSL_CTX>& tls) {
    if (tls == nullptr) return nullptr;
    return [tls] { return tls; };
  }
  std::unique_ptr<stream::Talk> Open(stream::Connection& connection, size_t /*reactor*/) override {
    return std::make_unique<Talk>(*this, connection);
  }
  bool open() const override { return true; }
  void OnTlsFailure(const stream::Connection&, size_t /*reactor*/, const std::string&) override {}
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
  const SystemClock clock_{};
  reactor::Reactor reactor_{0, clock_};
  stream::Server server_;
  uint16_t port_ = 0;
};

}  // namespace belfry::test
