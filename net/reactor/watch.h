// SPDX-License-Identifier: Apache-2.0
//
// Reports when an established connection is readable or writable, once per wait. Waiting again from
// inside the callback costs no system call, which is why this does not use Asio (ADR 0033).
//
// Lifecycle: Begin with a descriptor, and End before the descriptor is closed; both may be
// repeated. A Watch may be destroyed at any time, even from inside its callbacks. Threads: Confined
// to its reactor. Ownership: the caller owns the descriptor. Fails: Begin returns false if the
// kernel cannot watch another descriptor.
#pragma once

#include <sys/epoll.h>

#include <cstdint>

#include "net/reactor/reactor.h"

namespace belfry::reactor {

class Watch final : private Reactor::Watched {
 public:
  class Waiter {
   public:
    // An error or a hang-up counts as both readable and writable.
    virtual void OnReadable() {}
    virtual void OnWritable() {}

   protected:
    ~Waiter() = default;
  };

  Watch(Reactor& reactor, Waiter& waiter) : reactor_(reactor), waiter_(waiter) {}
  ~Watch();
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  [[nodiscard]] bool Begin(int fd);
  void End();
  bool active() const { return fd_ >= 0; }
  int fd() const { return fd_; }

  // Repeating a call while its wait is pending has no effect.
  void WaitReadable() { Wait(kReadable); }
  void WaitWritable() { Wait(kWritable); }
  bool waiting_writable() const { return (awaited_ & kWritable) != 0; }

  // Keeps input from waking the loop until Unmute, for a thread that has borrowed the reactor and
  // then polls for input itself. Returns false if no wait for input is pending.
  bool Mute();
  // If `readable` is true, notifies the waiter immediately.
  void Unmute(bool readable);

 private:
  static constexpr uint32_t kReadable = EPOLLIN;
  static constexpr uint32_t kWritable = EPOLLOUT;

  void Wait(uint32_t event);
  void OnReady(uint32_t events) override;

  Reactor& reactor_;
  Waiter& waiter_;
  int fd_ = -1;
  uint32_t awaited_ = 0;
  uint32_t registered_ = 0;  // the events registered with epoll
  bool* gone_ = nullptr;     // lets OnReady detect that a callback destroyed this object
};

}  // namespace belfry::reactor
