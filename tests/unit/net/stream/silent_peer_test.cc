// SPDX-License-Identifier: Apache-2.0
#include "net/stream/silent_peer.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstring>
#include <string>

#include "common/clock.h"

namespace belfry::stream {
namespace {

// Both ends of a connection over loopback.
struct Pair {
  Pair() {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    reader = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, any, size) == 0 && listen(listener, 1) == 0 &&
        getsockname(listener, any, &size) == 0 && connect(reader, any, size) == 0) {
      writer = accept(listener, nullptr, nullptr);
    }
    close(listener);
  }
  ~Pair() {
    close(reader);
    close(writer);
  }
  Pair(const Pair&) = delete;
  Pair& operator=(const Pair&) = delete;

  int reader = -1;
  int writer = -1;
};

TEST(StateOfPeer, APeerThatReadsNothingIsAlive) {
  const Pair pair;
  ASSERT_GE(pair.writer, 0);
  EXPECT_EQ(StateOfPeer(pair.writer, Duration(0)), PeerState::kHasAll);
  // Write until the socket buffers are full.
  fcntl(pair.writer, F_SETFL, O_NONBLOCK);
  const std::string much(1 << 20, 'x');
  while (send(pair.writer, much.data(), much.size(), MSG_NOSIGNAL) > 0) {
  }
  EXPECT_EQ(StateOfPeer(pair.writer, Duration(0)), PeerState::kAnswers);
}

bool SetLoopback(bool up) {
  ifreq request = {};
  std::strcpy(request.ifr_name, "lo");
  request.ifr_flags = static_cast<short>(up ? IFF_UP : 0);
  const int any = socket(AF_INET, SOCK_DGRAM, 0);
  const bool done = ioctl(any, SIOCSIFFLAGS, &request) == 0;
  close(any);
  return done;
}

// Must run in its own network namespace. Returns 0 on success, or the line of the failed check.
int CutTheNetwork() {
#define REQUIRE(condition) \
  if (!(condition)) return __LINE__
  REQUIRE(SetLoopback(true));
  const Pair pair;
  REQUIRE(pair.writer >= 0);
  REQUIRE(SetLoopback(false));
  REQUIRE(send(pair.writer, "x", 1, MSG_NOSIGNAL) == 1);
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (StateOfPeer(pair.writer, Duration(0)) != PeerState::kSilent) {
    REQUIRE(std::chrono::steady_clock::now() < until);
    poll(nullptr, 0, 10);
  }
  REQUIRE(StateOfPeer(pair.writer, std::chrono::hours(1)) == PeerState::kAnswers);
  return 0;
#undef REQUIRE
}

TEST(StateOfPeer, AnUnreachablePeerIsSilent) {
  constexpr int kNoNetwork = 255;
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    const bool alone = unshare(CLONE_NEWNET) == 0 || unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0;
    _exit(alone ? CutTheNetwork() : kNoNetwork);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFEXITED(status));
  if (WEXITSTATUS(status) == kNoNetwork) GTEST_SKIP() << "no network namespace may be made here";
  EXPECT_EQ(WEXITSTATUS(status), 0) << "the line where it failed";
}

}  // namespace
}  // namespace belfry::stream
