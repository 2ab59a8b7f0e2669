// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/shared_lookup.h"

#include <utility>

namespace belfry::reactor {

SharedLookup::Ticket SharedLookup::Ask(Reactor& reactor, const std::string& address,
                                       NameLookup::OnAnswer on_answer) {
  auto ticket = std::make_shared<const NameLookup::OnAnswer>(std::move(on_answer));
  waiting_.push_back(ticket);
  if (!lookup_) {
    lookup_.emplace(reactor, address, [this](const auto& addresses) { Answer(addresses); });
  }
  return ticket;
}

void SharedLookup::Answer(const NameLookup::Addresses& addresses) {
  // A later Ask, even from one of these callbacks, starts a new lookup.
  lookup_.reset();
  for (const auto& waiting : std::exchange(waiting_, {})) {
    if (const Ticket ticket = waiting.lock()) (*ticket)(addresses);
  }
}

}  // namespace belfry::reactor
