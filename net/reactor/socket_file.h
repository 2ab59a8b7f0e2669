// SPDX-License-Identifier: Apache-2.0
//
// Owns the file of a listening Unix socket. A process that is killed leaves this file behind.
//
// Lifecycle: RemoveStale, bind, then construct. The destructor removes the file, unless another
// file has replaced it. Threads: Confined.
#pragma once

#include <sys/types.h>

#include <string>

#include "common/status.h"

namespace belfry::reactor {

class SocketFile {
 public:
  // Removes a socket file that has no listener. Fails with ALREADY_EXISTS if the socket has a
  // listener, and with FAILED_PRECONDITION if the path is another kind of file.
  static Status RemoveStale(const std::string& path);

  explicit SocketFile(std::string path);
  ~SocketFile();
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;

 private:
  const std::string path_;
  const ino_t inode_;
};

}  // namespace belfry::reactor
