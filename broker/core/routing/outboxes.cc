// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing/outboxes.h"

#include <algorithm>
#include <utility>

namespace belfry::core {

void Outboxes::Connect(DestinationId id, Destination& destination) {
  if (outboxes_.size() <= id) outboxes_.resize(id + size_t{1});
  outboxes_[id] = std::make_unique<Outbox>(destination, [this] { OnSpillChanged(); });
}

DestinationSet Outboxes::connected() const {
  DestinationSet all;
  for (size_t id = 0; id < outboxes_.size(); ++id) {
    if (outboxes_[id] != nullptr) all.Add(static_cast<DestinationId>(id));
  }
  return all;
}

void Outboxes::Flush() {
  std::exchange(filled_, {}).ForEach([this](DestinationId id) { outboxes_[id]->Flush(); });
}

void Outboxes::OnSpillChanged() {
  const bool was_open = open();
  spilling_ =
      static_cast<size_t>(std::count_if(outboxes_.begin(), outboxes_.end(), [](const auto& outbox) {
        return outbox != nullptr && outbox->spilling();
      }));
  if (open() == was_open) return;
  if (!open()) spills_.Add();
  for (Intake* intake : intakes_) intake->OnIntake(open());
}

void Outboxes::Join(Intake& intake) {
  intakes_.push_back(&intake);
  if (!open()) intake.OnIntake(false);
}

void Outboxes::Leave(Intake& intake) { std::erase(intakes_, &intake); }

}  // namespace belfry::core
