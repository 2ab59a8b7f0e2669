// SPDX-License-Identifier: Apache-2.0
//
// Writes to many sockets in one system call. With one call per socket, every reader that wakes up
// can preempt the writer.
//
// A batch only writes ahead. Each transmitter still runs afterwards: it writes what the batch left
// over, and detects a full socket or an error.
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
  // Receives the number of bytes that the socket accepted. Unchanged if the socket accepted none.
  size_t* written = nullptr;
};

class WriteBatch {
 public:
  static constexpr size_t kWritesMax = 64;

  virtual ~WriteBatch() = default;
  // Performs the writes in order, without blocking.
  virtual void Write(std::span<SocketWrite> writes) = 0;
};

}  // namespace belfry::reactor
