// SPDX-License-Identifier: Apache-2.0
//
// When an established connection can be read or written: says so once for each wait. Waiting again
// from inside the answer costs no system call, which is why this does not use Asio (ADR 0033).
//
// Lifecycle: Begin with a descriptor, End before that is closed; both any number of times. May be
// destroyed at any moment, also from inside its answers. Threads: Confined to its reactor.
// Ownership: the descriptor stays its owner's. Fails: Begin, if the kernel watches no more.
#pragma once

#include <sys/epoll.h>

#include <cstdint>

#include "net/reactor/reactor.h"

namespace belfry::reactor {

class Watch final : private Reactor::Watched {
 public:
  class Waiter {
   public:
    // An error or the peer's end counts as either.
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

  // Again while waiting is harmless.
  void WaitReadable() { Wait(kReadable); }
  void WaitWritable() { Wait(kWritable); }
  bool waiting_writable() const { return (waited_ & kWritable) != 0; }

  // For a thread that has borrowed the reactor and then waits for input by itself: until Unmute,
  // input does not wake the loop. False: nobody waits for input.
  bool Mute();
  // `readable`: the waiter hears of it now.
  void Unmute(bool readable);

 private:
  static constexpr uint32_t kReadable = EPOLLIN;
  static constexpr uint32_t kWritable = EPOLLOUT;

  void Wait(uint32_t event);
  void OnReady(uint32_t events) override;

  Reactor& reactor_;
  Waiter& waiter_;
  int fd_ = -1;
  uint32_t waited_ = 0;
  uint32_t asked_ = 0;    // what the kernel was asked for
  bool* gone_ = nullptr;  // set when this goes while it answers
};

}  // namespace belfry::reactor
