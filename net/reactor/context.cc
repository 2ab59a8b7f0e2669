// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/context.h"

#include <cerrno>
#include <system_error>

namespace belfry::reactor {

using Service = asio::detail::epoll_reactor;

// Asio has no function that returns its descriptors. An explicit instantiation may name private
// members, and stops compiling if a new version of Asio renames them.
struct ServiceDescriptors {
  int epoll;
  int timer;
};
ServiceDescriptors DescriptorsOf(const Service& service);
template <int Service::*kEpoll, int Service::*kTimer>
struct DescriptorAccess {
  friend ServiceDescriptors DescriptorsOf(const Service& service) {
    return {.epoll = service.*kEpoll, .timer = service.*kTimer};
  }
};
template struct DescriptorAccess<&Service::epoll_fd_, &Service::timer_fd_>;

Reactor::Context::Context(Reactor& reactor) : reactor_(reactor) {
  auto& service = asio::use_service<Service>(io_);
  const ServiceDescriptors descriptors = DescriptorsOf(service);
  // Asio can work without a timerfd, but then its epoll descriptor would not report timers.
  if (descriptors.timer < 0) throw std::system_error(EMFILE, std::generic_category(), "timerfd");
  if (!reactor.Add(descriptors.epoll, EPOLLIN, *this)) {
    throw std::system_error(errno, std::generic_category(), "epoll");
  }
  service.init_task();
  // Consume the wake-up that a new context signals to itself.
  io_.poll();
}

void Reactor::Context::RunNextTurn() {
  has_handlers_ = true;
  reactor_.RequestTurn();
}

void Reactor::Context::NoteCancelled() {
  if (++cancelled_ == kEventsPerTurn / 2) RunNextTurn();
}

void Reactor::Context::Poll() {
  has_handlers_ = false;
  // Handlers of cancelled operations only free memory. They are exempt from the limit, so that they
  // cannot pile up.
  const size_t most = kEventsPerTurn + std::exchange(cancelled_, 0);
  for (size_t handlers = 0; handlers < most; ++handlers) {
    if (io_.poll_one() == 0) return;
  }
  RunNextTurn();
}

}  // namespace belfry::reactor
