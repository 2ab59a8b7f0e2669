// SPDX-License-Identifier: Apache-2.0
//
// Tests many connections that write in one turn: with io_uring, with a batch that takes only a part
// of each write, and with a batch that takes nothing.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "net/reactor/uring_writes.h"
#include "net/rpc/socket_transport.h"
#include "net/stream/connection.h"

namespace belfry::stream {
namespace {

class QuietTalk final : public Talk {
 public:
  explicit QuietTalk(int& rooms) : rooms_(rooms) {}
  void OnInput(std::string_view) override {}
  void Continue() override {}
  bool reading() const override { return true; }
  bool behind() const override { return false; }
  void EndInput() override { ended_ = true; }
  bool OnRoom() override { return ++rooms_ == 0; }
  void GoAway() override {}
  bool ending() const override { return ended_; }

 private:
  int& rooms_;
  bool ended_ = false;
};

class PartialBatch final : public reactor::WriteBatch {
 public:
  explicit PartialBatch(size_t bytes) : bytes_(bytes) {}
  void Write(std::span<reactor::SocketWrite> writes) override {
    for (const reactor::SocketWrite& write : writes) {
      const iovec& first = write.pieces[0];
      const ssize_t sent =
          send(write.fd, first.iov_base, std::min(first.iov_len, bytes_), MSG_NOSIGNAL);
      if (sent > 0) *write.written = static_cast<size_t>(sent);
    }
  }

 private:
  const size_t bytes_;
};

// Counts the bytes that another batch writes.
class Counting final : public reactor::WriteBatch {
 public:
  Counting(std::unique_ptr<WriteBatch> batch, size_t& bytes)
      : batch_(std::move(batch)), bytes_(bytes) {}
  void Write(std::span<reactor::SocketWrite> writes) override {
    batch_->Write(writes);
    for (const reactor::SocketWrite& write : writes) bytes_ += *write.written;
  }

 private:
  const std::unique_ptr<WriteBatch> batch_;
  size_t& bytes_;
};

enum class Batch { kUring, kTakesTwoBytes, kTakesNothing };

class BatchedWrites : public testing::TestWithParam<Batch>, private Connection::Host {
 protected:
  static constexpr size_t kClients = 150;

  void SetUp() override {
    auto batch = GetParam() == Batch::kUring
                     ? reactor::OpenUringWrites()
                     : std::make_unique<PartialBatch>(GetParam() == Batch::kTakesTwoBytes ? 2 : 0);
    if (batch == nullptr) GTEST_SKIP() << "io_uring is not allowed here";
    reactor_.WriteBy(std::make_unique<Counting>(std::move(batch), batched_));
    for (size_t i = 0; i < kClients; ++i) {
      std::array<int, 2> pair{};
      ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair.data()), 0);
      clients_.push_back(pair[1]);
      connections_.push_back(std::make_shared<Connection>(
          static_cast<Host&>(*this), pair[0], std::make_unique<rpc::SocketTransport>(pair[0]),
          "127.0.0.1:1"));
      connections_.back()->Start();
    }
    received_.resize(kClients);
  }
  void TearDown() override {
    for (const auto& connection : connections_) connection->Close();
    for (const int client : clients_) close(client);
  }
  void Send(size_t client, std::string_view bytes) {
    connections_[client]->output().Append(bytes);
    connections_[client]->Send();
  }
  void Turn() { reactor_.RunTurn(Instant()); }
  void Receive() {
    for (size_t i = 0; i < kClients; ++i) {
      for (ssize_t got = 0; (got = read(clients_[i], buffer_.data(), buffer_.size())) > 0;) {
        received_[i].append(buffer_.data(), static_cast<size_t>(got));
      }
    }
  }

  const SystemClock clock_{};
  size_t batched_ = 0;
  int rooms_ = 0;
  int closed_ = 0;
  reactor::Reactor reactor_{0, clock_};
  std::vector<int> clients_;
  std::vector<std::shared_ptr<Connection>> connections_;
  std::vector<std::string> received_;

 private:
  reactor::Reactor& reactor() override { return reactor_; }
  std::span<char> read_buffer() override { return buffer_; }
  std::unique_ptr<Talk> Open(Connection&) override { return std::make_unique<QuietTalk>(rooms_); }
  void OnTlsFailure(const Connection&, const std::string&) override {}
  void OnClosed(Connection&) override { ++closed_; }

  std::array<char, 1 << 16> buffer_{};
};

TEST_P(BatchedWrites, EachClientGetsItsBytesOnceInOneTurn) {
  for (size_t i = 0; i < kClients; ++i) Send(i, std::to_string(1000 + i));
  Turn();
  Receive();
  for (size_t i = 0; i < kClients; ++i) EXPECT_EQ(received_[i], std::to_string(1000 + i));
  EXPECT_EQ(rooms_, kClients);
  const size_t each = GetParam() == Batch::kUring ? 4 : GetParam() == Batch::kTakesTwoBytes ? 2 : 0;
  EXPECT_EQ(batched_, each * kClients);
}

TEST_P(BatchedWrites, OneClientNeedsNoBatch) {
  Send(2, "hello");
  Turn();
  Receive();
  EXPECT_EQ(received_[2], "hello");
  EXPECT_EQ(batched_, 0u);
}

TEST_P(BatchedWrites, FullSocketsGetTheRestLater) {
  std::string all;
  for (int round = 0; round < 12; ++round) {
    const std::string part = std::string(30'000, static_cast<char>('a' + round)) + "|";
    all += part;
    for (size_t i = 0; i < kClients; ++i) Send(i, part);
    Turn();
  }
  const auto has_output = [](const auto& connection) { return !connection->output().empty(); };
  ASSERT_TRUE(std::ranges::all_of(connections_, has_output));
  while (std::ranges::any_of(connections_, has_output)) {
    Receive();
    Turn();
  }
  Receive();
  EXPECT_EQ(std::ranges::count(received_, all), kClients);
}

TEST_P(BatchedWrites, AFailedWriteClosesOnlyItsOwnConnection) {
  shutdown(clients_[70], SHUT_RD);
  for (size_t i = 0; i < kClients; ++i) Send(i, "hello");
  Turn();
  Receive();
  EXPECT_EQ(closed_, 1);
  EXPECT_EQ(std::ranges::count(received_, "hello"), kClients - 1);
}

INSTANTIATE_TEST_SUITE_P(Batches, BatchedWrites,
                         testing::Values(Batch::kUring, Batch::kTakesTwoBytes,
                                         Batch::kTakesNothing));

}  // namespace
}  // namespace belfry::stream
