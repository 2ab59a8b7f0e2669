// SPDX-License-Identifier: Apache-2.0
//
// Writes to many sockets in one system call. With a call for each, every reader that wakes up can
// take the processor from the writer.
//
// A batch only writes ahead: each transmitter still has its turn afterwards, in which it writes
// what the batch has not, and learns of a full socket or an error.
//
// Threads: Confined to its reactor.
#pragma once

#include <sys/uio.h>

#include <array>
#include <cstddef>
#include <span>

namespace belfry::reactor {

struct SocketWrite {
  int fd = -1;
  std::array<iovec, 8> pieces{};
  size_t count = 0;
  // Gets the number of bytes that the socket has taken, if it has taken any.
  size_t* written = nullptr;
};

class WriteBatch {
 public:
  static constexpr size_t kWritesMax = 64;

  virtual ~WriteBatch() = default;
  // In their order, and without waiting for room.
  virtual void Write(std::span<SocketWrite> writes) = 0;
};

}  // namespace belfry::reactor
