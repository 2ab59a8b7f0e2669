// SPDX-License-Identifier: Apache-2.0
//
// One reactor's outgoing queues to the other reactors and to peers. While a destination is full,
// this reactor stops reading from its publishers: back-pressure instead of loss.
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

// A publisher's connection, which pauses and resumes reading.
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
  // Offers the parcels pushed in this turn to their destinations.
  void Flush();

  // A publisher's connection takes part in back-pressure from its first publish to its end.
  void Join(Intake& intake);
  void Leave(Intake& intake);
  bool open() const { return spilling_ == 0; }

 private:
  void OnSpillChanged();

  Counter& spills_;
  // Indexed by destination. Null for this reactor.
  std::vector<std::unique_ptr<Outbox>> outboxes_;
  // The destinations that got a parcel in this turn.
  DestinationSet filled_;
  size_t spilling_ = 0;
  std::vector<Intake*> intakes_;
};

}  // namespace belfry::core
