// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/reload_socket.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <utility>

#include "broker/store/files/crash_counter.h"
#include "broker/store/files/file_bytes.h"

namespace belfry::daemon {
namespace {

constexpr int kAskersMax = 64;

// Empty: the broker has no folder of its own.
std::string SocketPath() {
  const std::string folder = store::GivenRuntimeDirectory();
  return folder.empty() ? folder : folder + "/reload";
}

// False, and errno, if the path is too long.
bool SetPath(sockaddr_un& address, const std::string& path) {
  address.sun_family = AF_UNIX;
  errno = ENAMETOOLONG;
  if (path.size() >= sizeof(address.sun_path)) return false;
  std::copy(path.begin(), path.end(), address.sun_path);
  return true;
}

// All that comes until the other side closes.
std::string ReadAll(int fd) {
  std::string text;
  char chunk[4096];
  for (ssize_t got; (got = read(fd, chunk, sizeof(chunk))) != 0;) {
    if (got > 0) text.append(chunk, static_cast<size_t>(got));
    if (got < 0 && errno != EINTR) break;
  }
  return text;
}

bool HasListener(const std::string& path) {
  sockaddr_un address = {};
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const bool listens =
      SetPath(address, path) &&
      (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ||
       errno == EAGAIN);
  close(fd);
  return listens;
}

int Refuse(std::string_view why) {
  std::fprintf(stderr, "belfryd: %.*s\n", static_cast<int>(why.size()), why.data());
  return 1;
}

}  // namespace

ReloadAskers::~ReloadAskers() {
  for (const int fd : fds_) {
    // Far smaller than a socket's buffer. An error means that the client has gone.
    send(fd, answer_.data(), answer_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    close(fd);
  }
}

Status ReloadSocket::Open() {
  const std::string path = SocketPath();
  if (path.empty()) return {};
  // An empty volume of a container, for instance.
  const std::string folder = path.substr(0, path.rfind('/'));
  if (Status status = store::MakeFolder(folder); !status.ok()) return status;
  if (HasListener(path)) {
    return FailedPrecondition(
        fmt::format("another broker uses {}; give each its own $RUNTIME_DIRECTORY", path));
  }
  sockaddr_un address = {};
  fd_ = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  // What is there is left from a broker that has ended.
  const bool open = fd_ >= 0 && SetPath(address, path) &&
                    (unlink(path.c_str()) == 0 || errno == ENOENT) &&
                    bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0 &&
                    listen(fd_, kAskersMax) == 0;
  if (open) return {};
  const int error = errno;
  Close();
  return FailedPrecondition(fmt::format("{}: {}", path, std::strerror(error)));
}

void ReloadSocket::Close() {
  if (fd_ >= 0) close(std::exchange(fd_, -1));
}

void ReloadSocket::TakeAskers(ReloadAskers& askers) {
  if (fd_ < 0) return;
  for (int fd; (fd = accept4(fd_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) askers.Add(fd);
}

int AskForReload() {
  const std::string path = SocketPath();
  if (path.empty()) {
    return Refuse(
        "--reload finds the broker through $RUNTIME_DIRECTORY, which is not set; without systemd, "
        "set it to the same directory for both processes, or use kill -HUP and read the log");
  }
  sockaddr_un address = {};
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0 || !SetPath(address, path) ||
      connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return Refuse(fmt::format("no broker at {}: {}", path, std::strerror(errno)));
  }
  ucred broker = {};
  socklen_t size = sizeof(broker);
  if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &broker, &size) != 0 || broker.pid <= 0) {
    return Refuse(fmt::format("the broker at {} is in another PID namespace", path));
  }
  if (kill(broker.pid, SIGHUP) != 0) {
    return Refuse(fmt::format("cannot send SIGHUP to {}: {}", broker.pid, std::strerror(errno)));
  }
  const std::string answer = ReadAll(fd);
  close(fd);
  if (answer.empty()) return Refuse("the broker exited before it reloaded");
  if (answer.front() != '0') return Refuse(std::string_view(answer).substr(1));
  std::puts(answer.c_str() + 1);
  return 0;
}

}  // namespace belfry::daemon
