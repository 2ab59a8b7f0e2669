// SPDX-License-Identifier: Apache-2.0
//
// A client's connection to a listener, without the listener: the client has a socket, and the
// connection its turns when the test says so.
//
// Threads: Confined to the test. Ownership: the client's socket is the test's.
#pragma once

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <chrono>
#include <memory>
#include <span>
#include <string>

#include "common/clock.h"
#include "net/rpc/socket_transport.h"
#include "net/stream/connection.h"

namespace belfry::test {

class HandDrivenConnection : protected stream::Connection::Host {
 public:
  // Waits that long for input.
  void Turn(std::chrono::seconds patience = {}) { reactor_.RunTurn(clock_.Now() + patience); }
  void GoAway() { connection_->GoAwayAt(reactor_.now()); }
  // As the node does when it is short of memory.
  void Evict() {
    reactor::Accounts::Evict(reactor_.accounts().Survey(reactor_.now()), 1, [](const auto&) {});
  }
  size_t held_bytes() { return reactor_.accounts().held_bytes(); }
  int client() const { return client_; }

 protected:
  HandDrivenConnection() {
    std::array<int, 2> ends = {};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    client_ = ends[0];
    connection_ = std::make_shared<stream::Connection>(
        static_cast<stream::Connection::Host&>(*this), ends[1],
        std::make_unique<rpc::SocketTransport>(ends[1]), "127.0.0.1:1");
  }
  ~HandDrivenConnection() = default;

  // What a subclass does when it is made, and before its members go.
  void Start() { connection_->Start(); }
  void Close() {
    connection_->Close();
    connection_.reset();
  }

  reactor::Reactor& reactor() override { return reactor_; }
  std::span<char> read_buffer() override { return buffer_; }
  void OnTlsFailure(const stream::Connection&, const std::string&) override {}
  void OnClosed(stream::Connection&) override {}

 private:
  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  std::array<char, 64 << 10> buffer_{};
  std::shared_ptr<stream::Connection> connection_;
  int client_ = -1;
};

}  // namespace belfry::test
