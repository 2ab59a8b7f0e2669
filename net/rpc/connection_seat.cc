// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/connection_seat.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::rpc {

std::shared_ptr<ConnectionSeat> ConnectionSeat::Take(reactor::Reactor& reactor, int fd,
                                                     Occupant& occupant,
                                                     reactor::Account* account) {
  auto seat = std::make_shared<ConnectionSeat>(reactor, occupant);
  if (!seat->watch_.Begin(fd)) return nullptr;
  seat->account_ = account;
  if (account != nullptr) reactor.accounts().Add(*account);
  return seat;
}

ConnectionSeat::ConnectionSeat(reactor::Reactor& reactor, Occupant& occupant)
    : reactor_(reactor),
      occupant_(&occupant),
      watch_(reactor, *this),
      tick_(reactor, [this] { occupant_->OnTick(); }) {}

void ConnectionSeat::ReadNextTurn() {
  reactor_.Post([seat = shared_from_this()] {
    if (seat->occupant_ != nullptr) seat->occupant_->OnReadable();
  });
}

void ConnectionSeat::TickBy(Instant due) {
  if (tick_.active() && tick_at_ <= due) return;
  tick_at_ = due;
  tick_.StartOnce(std::max<Duration>(due - reactor_.now(), std::chrono::milliseconds(1)));
}

void ConnectionSeat::Leave() {
  occupant_ = nullptr;
  if (account_ != nullptr) reactor_.accounts().Remove(*std::exchange(account_, nullptr));
  tick_.Cancel();
  watch_.End();
}

}  // namespace belfry::rpc
