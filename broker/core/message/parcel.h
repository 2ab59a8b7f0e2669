// SPDX-License-Identifier: Apache-2.0
//
// One record or a group of records: the unit that lanes queue and that message frames are built
// from. A parcel is a tagged pointer, whose lowest bit marks a group.
//
// Threads: as for the record or group that it holds. Ownership: one reference.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "broker/core/message/framed_messages.h"
#include "broker/core/message/record.h"
#include "broker/core/message/record_group.h"
#include "common/ref_counted.h"
#include "common/wire/wire_writer.h"

namespace belfry::core {

class Parcel {
 public:
  Parcel() = default;
  Parcel(Ref<const Record> record) : held_(reinterpret_cast<uintptr_t>(record.Detach())) {}
  Parcel(Ref<const RecordGroup> group)
      : held_(reinterpret_cast<uintptr_t>(group.Detach()) | kGroup) {}
  Parcel(const Parcel& other) : held_(other.held_) {
    if (held_ != 0) owner().Retain();
  }
  Parcel(Parcel&& other) noexcept : held_(std::exchange(other.held_, 0)) {}
  Parcel& operator=(Parcel other) noexcept {
    std::swap(held_, other.held_);
    return *this;
  }
  ~Parcel() {
    if (held_ != 0) owner().Release();
  }

  explicit operator bool() const { return held_ != 0; }
  bool is_group() const { return (held_ & kGroup) != 0; }
  const Record& record() const { return *reinterpret_cast<const Record*>(held_); }
  const RecordGroup& group() const {
    return *reinterpret_cast<const RecordGroup*>(held_ & ~kGroup);
  }

  // All messages of a parcel have the same topic.
  std::string_view topic() const { return is_group() ? group().topic() : record().topic(); }
  size_t messages() const { return is_group() ? group().size() : 1; }
  size_t memory_bytes() const {
    return is_group() ? group().memory_bytes() : record().memory_bytes();
  }
  // Returns null if the parcel's deliveries are not timed.
  const DeliveryTimer* timer() const { return is_group() ? group().timer() : record().timer(); }
  // Compares identity, not content.
  bool operator==(const Parcel& other) const = default;
  // Returns a reference that keeps the messages' bytes alive.
  Ref<const RefCounted> share() const { return Ref<const RefCounted>::Share(owner()); }
  // Returns the parcel's size in a frame.
  size_t framed_bytes() const {
    return is_group() ? group().framed().size()
                      : wire::BytesFieldSize(kMessagesField, record().bytes().size());
  }

 private:
  static constexpr uintptr_t kGroup = 1;

  const RefCounted& owner() const {
    if (is_group()) return group();
    return record();
  }

  uintptr_t held_ = 0;
};

// Calls visit(std::string_view message) for each encoded message.
template <class Visit>
void ForEachMessage(const Parcel& parcel, Visit&& visit) {
  if (!parcel.is_group()) return visit(parcel.record().bytes());
  ForEachFramedRecord(parcel.group().framed(), [&](std::string_view message) {
    visit(message);
    return true;
  });
}

// Calls visit(const Record&) for each record. Splits groups into records.
template <class Visit>
void ForEachRecord(std::span<const Parcel> parcels, Visit&& visit) {
  for (const Parcel& parcel : parcels) {
    if (!parcel.is_group()) {
      visit(parcel.record());
      continue;
    }
    for (const Ref<const Record>& record : parcel.group().records()) visit(*record);
  }
}

}  // namespace belfry::core
