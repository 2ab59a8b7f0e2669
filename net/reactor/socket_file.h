// SPDX-License-Identifier: Apache-2.0
//
// The file of a listening Unix socket, which the system leaves behind when its process is killed.
//
// Lifecycle: RemoveStale, bind, then construct. The destructor removes the file, unless another has
// taken its place. Threads: Confined.
#pragma once

#include <sys/types.h>

#include <string>

#include "common/status.h"

namespace belfry::reactor {

class SocketFile {
 public:
  // Removes a socket on which nobody listens. Fails if the path is taken: ALREADY_EXISTS by a
  // listener, FAILED_PRECONDITION by another kind of file.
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
