// SPDX-License-Identifier: Apache-2.0
//
// Coalesces concurrent lookups of one name, as after a restart of the server with that name. The
// connections share one lookup and its result, instead of using a thread each.
//
// Threads: Confined to its reactor. Ownership: the object outlives the connections that call Ask.
// Fails: as NameLookup.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/reactor/name_lookup.h"
#include "net/reactor/reactor.h"

namespace belfry::reactor {

class SharedLookup {
 public:
  using Ticket = std::shared_ptr<const NameLookup::OnAnswer>;

  // `on_answer` runs once, in a later turn, and only if the ticket is still held. Every call must
  // pass the same address.
  [[nodiscard]] Ticket Ask(Reactor& reactor, const std::string& address,
                           NameLookup::OnAnswer on_answer);

 private:
  void Answer(const NameLookup::Addresses& addresses);

  // Set while a lookup is in progress.
  std::optional<NameLookup> lookup_;
  std::vector<std::weak_ptr<const NameLookup::OnAnswer>> waiting_;
};

}  // namespace belfry::reactor
