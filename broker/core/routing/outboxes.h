// SPDX-License-Identifier: Apache-2.0
//
// What one reactor has for the others and for peers. While a destination has no room, this reactor
// does not read from its publishers: back-pressure in place of loss.
//
// Threads: Confined to its reactor. Ownership: destinations and intakes belong to others, and
// outlive their part in it.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "broker/core/message/routed_parcel.h"
#include "broker/core/node/counter.h"
#include "broker/core/node/destination.h"
#include "broker/core/node/interest_table.h"
#include "broker/core/routing/outbox.h"

namespace belfry::core {

// A publisher's connection: stops reading, and goes on.
class Intake {
 public:
  virtual ~Intake() = default;
  virtual void OnIntake(bool open) = 0;
};

class Outboxes {
 public:
  explicit Outboxes(Counter& spills) : spills_(spills) {}
  Outboxes(const Outboxes&) = delete;
  Outboxes& operator=(const Outboxes&) = delete;

  void Connect(DestinationId id, Destination& destination);
  DestinationSet connected() const;
  void Push(DestinationId id, const RoutedParcel& routed) {
    outboxes_[id]->Push(routed);
    filled_.Add(id);
  }
  // Offers what this turn has brought.
  void Flush();

  // A publisher's connection takes part in back-pressure from its first publish to its end.
  void Join(Intake& intake);
  void Leave(Intake& intake);
  bool open() const { return spilling_ == 0; }

 private:
  void OnSpillChanged();

  Counter& spills_;
  // By destination; none for this reactor.
  std::vector<std::unique_ptr<Outbox>> outboxes_;
  // Those that got something in this turn.
  DestinationSet filled_;
  size_t spilling_ = 0;
  std::vector<Intake*> intakes_;
};

}  // namespace belfry::core
