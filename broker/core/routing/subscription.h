// SPDX-License-Identifier: Apache-2.0
//
// One filter of one session, linked into the list of all that have the same filter on its reactor
// (fanout.h); those that have lane and filter in common are twins and share one place in the list.
// There may be a million of them in one session, so object and text are one allocation.
//
// Threads: Confined to its session's reactor. Ownership: by its session; the fan-out only links it.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <memory>

#include "common/topic/filter.h"

namespace belfry::core {

class Lane;

class Subscription {
 public:
  static std::unique_ptr<Subscription> Make(uint32_t id, FilterView filter, Lane& lane);
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  uint32_t id() const { return id_; }
  FilterView filter() const { return {kind_, {text_, text_size_}}; }
  Lane& lane() const { return lane_; }
  // The version of the interest table that first knew it, or its elder twin.
  uint64_t since() const { return since_; }
  // The node's peers do not all know it yet: it is not in the fan-out.
  bool pending() const { return place_ == Place::kPending; }

  static void operator delete(void* memory) { ::operator delete(memory); }

 private:
  friend class Fanout;                // links it
  friend class PendingSubscriptions;  // before

  Subscription(uint32_t id, FilterView filter, Lane& lane)
      : lane_(lane), text_size_(filter.text.size()), id_(id), kind_(filter.kind) {}

  Lane& lane_;
  // In the list of the filter, or, for one that came later, in its elder twin's list of twins.
  Subscription* next_ = nullptr;
  Subscription** previous_next_ = nullptr;
  // Of the one that stands in the filter's list: those that do not.
  Subscription* twins_ = nullptr;
  uint64_t since_ : 48 = 0;
  const uint64_t text_size_ : 16;
  const uint32_t id_;
  const FilterKind kind_ : 4;
  // Of its links.
  enum class Place : uint8_t { kFilterList, kTwins, kPending, kParked };
  Place place_ : 4 = Place::kFilterList;
  // And on, behind the object: three bytes that alignment would waste.
  static constexpr size_t kTextRoom = 3;
  char text_[kTextRoom];
};
static_assert(sizeof(Subscription) == 48);

// Lets a set of subscriptions be asked by id, so that the id is not stored twice.
struct SubscriptionIdLess {
  using is_transparent = void;
  static uint32_t Id(uint32_t id) { return id; }
  static uint32_t Id(const std::unique_ptr<Subscription>& s) { return s->id(); }
  template <class A, class B>
  bool operator()(const A& a, const B& b) const {
    return Id(a) < Id(b);
  }
};
// In order, so that operators can page through it while it changes.
using SubscriptionSet = absl::btree_set<std::unique_ptr<Subscription>, SubscriptionIdLess>;

}  // namespace belfry::core
