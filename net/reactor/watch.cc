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
  // Mostly it is read first.
  asked_ = EPOLLIN;
  if (!reactor_.Add(fd, asked_, *this)) return false;
  fd_ = fd;
  return true;
}

void Watch::End() {
  waited_ = 0;
  if (fd_ >= 0) reactor_.Remove(std::exchange(fd_, -1), *this);
}

void Watch::Wait(uint32_t event) {
  waited_ |= event;
  if ((asked_ & event) != 0 || fd_ < 0) return;
  asked_ |= event;
  reactor_.Change(fd_, asked_, *this);
}

bool Watch::Mute() {
  if (fd_ < 0 || (waited_ & asked_ & kReadable) == 0) return false;
  asked_ &= ~kReadable;
  reactor_.Change(fd_, asked_, *this);
  return true;
}

void Watch::Unmute(bool readable) {
  if ((waited_ & kReadable) == 0) return;
  // The waiter's next wait asks the kernel again.
  readable ? OnReady(kReadable) : Wait(kReadable);
}

void Watch::OnReady(uint32_t events) {
  constexpr uint32_t kBroken = EPOLLERR | EPOLLHUP;
  bool gone = false;
  gone_ = &gone;
  for (const uint32_t event : {kWritable, kReadable}) {
    if ((waited_ & event) == 0 || (events & (event | kBroken)) == 0) continue;
    waited_ &= ~event;
    event == kReadable ? waiter_.OnReadable() : waiter_.OnWritable();
    if (gone) return;
  }
  gone_ = nullptr;
  if (fd_ < 0) return;
  // What nobody waits for would be said in every turn. A break is always said, but at an edge once.
  if (waited_ == 0 && (events & kBroken) != 0) {
    asked_ = 0;
    reactor_.Change(fd_, EPOLLET, *this);
  } else if ((asked_ & events & ~waited_) != 0) {
    asked_ = waited_;
    reactor_.Change(fd_, asked_, *this);
  }
}

}  // namespace belfry::reactor
