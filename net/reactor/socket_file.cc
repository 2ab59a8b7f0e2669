// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/socket_file.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "net/reactor/host_port.h"

namespace belfry::reactor {
namespace {

// Returns 0 if the file does not exist.
ino_t InodeOf(const std::string& path) {
  struct stat file = {};
  return lstat(path.c_str(), &file) == 0 ? file.st_ino : 0;
}

bool RefusesConnections(const std::string& path) {
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  sockaddr_storage storage;
  const socklen_t size = HostPort::Unix(path).ToSockaddr(storage);
  const bool refuses =
      connect(fd, reinterpret_cast<sockaddr*>(&storage), size) != 0 && errno == ECONNREFUSED;
  close(fd);
  return refuses;
}

}  // namespace

Status SocketFile::RemoveStale(const std::string& path) {
  struct stat file = {};
  if (lstat(path.c_str(), &file) != 0) return {};
  if (!S_ISSOCK(file.st_mode)) return FailedPrecondition("the path exists and is not a socket");
  if (!RefusesConnections(path)) {
    return MakeStatus(StatusCode::kAlreadyExists, "Address already in use");
  }
  unlink(path.c_str());
  return {};
}

SocketFile::SocketFile(std::string path) : path_(std::move(path)), inode_(InodeOf(path_)) {}

SocketFile::~SocketFile() {
  if (InodeOf(path_) == inode_) unlink(path_.c_str());
}

}  // namespace belfry::reactor
