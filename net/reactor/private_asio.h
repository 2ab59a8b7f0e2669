// SPDX-License-Identifier: Apache-2.0
//
// Includes and configures Asio for this directory. Only the directory's .cc files include this
// header, so no other target compiles Asio.
#pragma once

// An application may link the client library statically beside another version of Asio. Renaming
// the symbols keeps the linker from mixing the inline functions of the two versions.
// NOLINTBEGIN(readability-identifier-naming)
#define asio belfry_asio
#define asio_signal_handler belfry_asio_signal_handler
#define asio_detail_posix_thread_function belfry_asio_thread_function
// NOLINTEND(readability-identifier-naming)

// Each context has one thread at a time, and ThreadSanitizer does not support fences.
#define ASIO_DISABLE_FENCED_BLOCK
#define ASIO_NO_DEPRECATED

#include <sys/socket.h>
#include <unistd.h>

#include <asio/basic_signal_set.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/generic/stream_protocol.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ip/v6_only.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <cstring>
#include <utility>

#include "net/reactor/host_port.h"

namespace belfry::reactor {

// The default executor is type-erased, which costs memory in each object and time in each handler.
using IoExecutor = asio::io_context::executor_type;
using Tcp = asio::ip::tcp;
// A protocol that covers both TCP and Unix sockets.
using Stream = asio::generic::stream_protocol;
using StreamSocket = asio::basic_stream_socket<Stream, IoExecutor>;

inline Stream::endpoint EndpointOf(const HostPort& address) {
  sockaddr_storage storage;
  const socklen_t size = address.ToSockaddr(storage);
  return {&storage, size};
}

template <class Endpoint>
HostPort HostPortOf(const Endpoint& endpoint) {
  sockaddr_storage storage = {};
  std::memcpy(&storage, endpoint.data(), endpoint.size());
  return HostPort::FromSockaddr(storage);
}

// Asio's own `open` would let child processes inherit the socket.
template <class Socket>
asio::error_code OpenSocket(Socket& socket, const Stream& protocol) {
  const int fd = ::socket(protocol.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return {errno, asio::error::get_system_category()};
  asio::error_code error;
  socket.assign(protocol, fd, error);
  if (error) close(fd);
  return error;
}

}  // namespace belfry::reactor
