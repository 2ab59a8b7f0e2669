// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/watch.h"

#include <utility>

namespace belfry::reactor {

Watch::~Watch() {
  if (gone_ != nullptr) *gone_ = true;
  End();
}

bool Watch::Begin(int fd) {
  End();
  // The first wait is usually for input, so register for it right away.
  registered_ = EPOLLIN;
  if (!reactor_.Add(fd, registered_, *this)) return false;
  fd_ = fd;
  return true;
}

void Watch::End() {
  awaited_ = 0;
  if (fd_ >= 0) reactor_.Remove(std::exchange(fd_, -1), *this);
}

void Watch::Wait(uint32_t event) {
  awaited_ |= event;
  if ((registered_ & event) != 0 || fd_ < 0) return;
  registered_ |= event;
  reactor_.Change(fd_, registered_, *this);
}

bool Watch::Mute() {
  if (fd_ < 0 || (awaited_ & registered_ & kReadable) == 0) return false;
  registered_ &= ~kReadable;
  reactor_.Change(fd_, registered_, *this);
  return true;
}

void Watch::Unmute(bool readable) {
  if ((awaited_ & kReadable) == 0) return;
  // After OnReady, the waiter's next wait registers the descriptor for input again.
  readable ? OnReady(kReadable) : Wait(kReadable);
}

void Watch::OnReady(uint32_t events) {
  constexpr uint32_t kBroken = EPOLLERR | EPOLLHUP;
  bool gone = false;
  gone_ = &gone;
  for (const uint32_t event : {kWritable, kReadable}) {
    if ((awaited_ & event) == 0 || (events & (event | kBroken)) == 0) continue;
    awaited_ &= ~event;
    event == kReadable ? waiter_.OnReadable() : waiter_.OnWritable();
    if (gone) return;
  }
  gone_ = nullptr;
  if (fd_ < 0) return;
  // Unregister events that nobody waits for, because epoll would report them in every turn. Errors
  // and hang-ups cannot be unregistered, but edge-triggered mode reports them only once.
  if (awaited_ == 0 && (events & kBroken) != 0) {
    registered_ = 0;
    reactor_.Change(fd_, EPOLLET, *this);
  } else if ((registered_ & events & ~awaited_) != 0) {
    registered_ = awaited_;
    reactor_.Change(fd_, registered_, *this);
  }
}

}  // namespace belfry::reactor
