// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/watch.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>

namespace {
// Counts this thread's calls of epoll_wait. The test program is linked with --wrap=epoll_wait.
thread_local int epoll_waits = 0;
}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names.
extern "C" int __real_epoll_wait(int epoll, void* events, int most, int timeout);
extern "C" int __wrap_epoll_wait(int epoll, void* events, int most, int timeout) {
  ++epoll_waits;
  return __real_epoll_wait(epoll, events, most, timeout);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace belfry::reactor {
namespace {

// One end of a socket pair, which counts its callbacks.
class WatchedSocket final : public Watch::Waiter {
 public:
  explicit WatchedSocket(Reactor& reactor) : watch(std::make_unique<Watch>(reactor, *this)) {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_.data()), 0);
    EXPECT_TRUE(watch->Begin(ends_[0]));
  }
  ~WatchedSocket() {
    watch = nullptr;
    for (const int end : ends_) close(end);
  }
  WatchedSocket(const WatchedSocket&) = delete;
  WatchedSocket& operator=(const WatchedSocket&) = delete;

  void PeerWrites() { EXPECT_EQ(write(ends_[1], "x", 1), 1); }
  void PeerEnds() { shutdown(ends_[1], SHUT_WR); }
  ssize_t Read() {
    char byte = 0;
    return read(ends_[0], &byte, 1);
  }
  void OnReadable() override {
    ++readable;
    if (on_readable) on_readable();
  }
  void OnWritable() override { ++writable; }

  std::unique_ptr<Watch> watch;
  std::function<void()> on_readable;
  int readable = 0;
  int writable = 0;

 private:
  std::array<int, 2> ends_ = {};
};

class WatchTest : public ::testing::Test {
 protected:
  void Turn() { reactor_.RunTurn(clock_.Now() + std::chrono::seconds(30)); }
  // Runs enough turns to finish all queued work.
  void Settle() {
    for (int i = 0; i < 3; ++i) reactor_.RunTurn(Instant::min());
  }

  SystemClock clock_;
  Reactor reactor_{0, clock_};
  WatchedSocket socket_{reactor_};
};

TEST_F(WatchTest, NotifiesOncePerWaitWhileThereIsInput) {
  socket_.PeerWrites();
  Settle();
  EXPECT_EQ(socket_.readable, 0);
  for (int waits = 1; waits <= 3; ++waits) {
    socket_.watch->WaitReadable();
    socket_.watch->WaitReadable();
    Settle();
    EXPECT_EQ(socket_.readable, waits);
  }
}

TEST_F(WatchTest, ReportsAnEndThatCameWithTheLastBytes) {
  socket_.watch->WaitReadable();
  socket_.PeerWrites();
  socket_.PeerEnds();
  Turn();
  EXPECT_EQ(socket_.Read(), 1);
  socket_.watch->WaitReadable();
  Turn();
  EXPECT_EQ(socket_.readable, 2);
  EXPECT_EQ(socket_.Read(), 0);
}

TEST_F(WatchTest, OneEpollWaitServesAllReadyDescriptorsInOneTurn) {
  std::deque<WatchedSocket> sockets;
  for (int i = 0; i < 10; ++i) sockets.emplace_back(reactor_).watch->WaitReadable();
  Settle();
  for (WatchedSocket& socket : sockets) socket.PeerWrites();
  epoll_waits = 0;
  Turn();
  EXPECT_EQ(epoll_waits, 1);
  for (const WatchedSocket& socket : sockets) EXPECT_EQ(socket.readable, 1);
}

TEST_F(WatchTest, ACallbackMayDestroyAnotherReadyWatch) {
  WatchedSocket other(reactor_);
  for (WatchedSocket* socket : {&socket_, &other}) {
    socket->on_readable = [&] {
      socket_.watch = nullptr;
      other.watch = nullptr;
    };
    socket->watch->WaitReadable();
    socket->PeerWrites();
  }
  Settle();
  EXPECT_EQ(socket_.readable + other.readable, 1);
}

}  // namespace
}  // namespace belfry::reactor
