// SPDX-License-Identifier: Apache-2.0
//
// Listening sockets of our own (TCP, Unix or one of each), so that we decide what happens when it
// gets crowded:
//   too many connections, or too many from one address: accepted and closed at once, counted as
//   refused, but for a few that get a spare place; too many per second: left in the kernel's
//   backlog until the rate allows them; no descriptor left (EMFILE, ENFILE, ENOBUFS): the spare
//   descriptor is given up to accept and close one connection, so that its peer learns at once;
//   then a pause that ends when a connection closes or after 100 ms. grpc++ 1.51.1 never recovers
//   from this (CVE-2023-4785).
//
// Lifecycle: construct, Listen() once, destroy on the reactor's thread or while it does not run.
// Threads: Confined to its reactor; the counters, which its owner keeps, are Thread-safe. Fails:
// Listen names the address and the cause (ALREADY_EXISTS: somebody else listens there).
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/mutex.h"
#include "common/status.h"
#include "net/reactor/host_port.h"
#include "net/reactor/reactor.h"
#include "net/reactor/timer.h"
#include "net/reactor/token_bucket.h"

namespace belfry::reactor {

class Acceptor final {
 public:
  // A connected, non-blocking, close-on-exec descriptor that now belongs to the receiver, and where
  // it comes from ("10.0.0.7:51234"; of a Unix socket, that socket's address).
  using OnAccept = std::function<void(int fd, std::string peer_address)>;
  enum class Limit : uint8_t { kConnections, kPerAddress, kDescriptors, kMemory };
  // A connection that came when a limit was reached.
  struct Full {
    Limit limit = Limit::kConnections;
    // The limit; of descriptors and memory: 0.
    size_t most = 0;
    // What is written to it is the last that the client gets, unless it has a spare place.
    int fd = -1;
    // Of descriptors: empty.
    std::string_view peer_address{};
  };

  struct Options {
    int backlog = 1024;
    size_t connections_max = 10'000;
    // Connections that count towards it: of all acceptors that have copies of these options.
    std::shared_ptr<std::atomic<size_t>> connections = std::make_shared<std::atomic<size_t>>(0);
    size_t connections_per_address_max = 10'000;  // 0: no limit
    double accepts_per_second = 1'000;            // 0: no limit
    double accept_burst = 2'000;
    Duration exhausted_pause = std::chrono::milliseconds(100);
    // While this returns true, the node counts as full. Thread-safe.
    std::function<bool()> lacks_memory{};
    // TCP_NOTSENT_LOWAT of the connections. 0: the system's default.
    size_t unsent_bytes_max = 0;
    // So many connections beyond either limit go to on_spare instead.
    size_t spare_places = 0;
    OnAccept on_spare{};
    // Before the connection is closed or has a spare place. Thread-safe.
    std::function<void(const Full&)> on_full{};
    // Whether "[::]" also serves IPv4 is left to the system.
    bool dual_stack = false;
    // Of a Unix socket's file.
    mode_t socket_mode = 0660;
  };
  struct Counters {
    std::atomic<uint64_t> accepted{0};
    std::atomic<uint64_t> refused{0};
    std::atomic<uint64_t> pauses{0};  // for want of descriptors or by the rate, not by Pause()
    std::atomic<uint64_t> open{0};
    mutable Mutex mutex;
    std::unordered_map<std::string, size_t> open_by_host BELFRY_GUARDED_BY(mutex);

    size_t OpenFrom(std::string_view peer_address) const;
  };

  Acceptor(Reactor& reactor, Options options, Counters& counters, OnAccept on_accept);
  ~Acceptor();
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;

  // See ListenAddresses.
  Status Listen(std::string_view addresses);
  // With the real port where port 0 was asked for. The Unix socket only if there is no other.
  const HostPort& local_address() const { return local_address_; }
  // No more connections ever; those open stay.
  void Close();

  // The receiver reports each connection that has ended, by the address it was given with.
  void ConnectionClosed(std::string_view peer_address);

  void Pause();
  void Resume();
  bool paused() const { return paused_; }

 private:
  struct Listener;
  enum class Accepted { kOne, kNone, kExhausted };

  Status ListenOn(const HostPort& address);
  void WaitReadable();
  void OnReadable(const std::shared_ptr<Listener>& listener);
  Accepted AcceptOne(Listener& listener);
  void Admit(int fd, std::string peer_address);
  // Which limit is reached with so many connections of that host, if it is raised by `spare`.
  std::optional<Full> Reached(size_t of_host, size_t spare) const;
  void OnExhausted(Listener& listener);
  void PauseFor(Duration duration);
  void OpenSpare();
  bool MayAccept() const { return !paused_ && !resting_ && !listeners_.empty(); }

  Reactor& reactor_;
  const Options options_;
  const OnAccept on_accept_;
  HostPort local_address_;
  std::vector<std::shared_ptr<Listener>> listeners_;
  int spare_descriptor_ = -1;
  TokenBucket rate_;
  Timer rest_;
  bool paused_ = false;   // by Pause()
  bool resting_ = false;  // by ourselves, until rest_ fires
  // The connections that were open when memory ran out, or have been since, if fewer.
  std::optional<size_t> affordable_;
  Counters& counters_;
};

}  // namespace belfry::reactor
