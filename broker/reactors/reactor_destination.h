// SPDX-License-Identifier: Apache-2.0
//
// core::Destination over another reactor's inbox: one object for each ordered pair of reactors. The
// adapter over a peer link looks the same.
//
// Threads: Offer and NotifyWhenRoom on the producer's reactor. The inbox calls back on the
// target's, so the callback is posted home.
#pragma once

#include <functional>
#include <span>
#include <utility>

#include "broker/core/node/destination.h"
#include "net/reactor/inbox.h"
#include "net/reactor/reactor.h"

namespace belfry::reactors {

// For inboxes, whose capacity is in messages.
struct WeighMessages {
  template <class Entry>
  size_t operator()(const Entry& entry) const {
    return entry.messages();
  }
};
using RecordInbox = reactor::Inbox<core::RoutedParcel, WeighMessages>;

// For Inbox::Offer: `producer`, if the records are so little work that a wake-up would cost more.
inline reactor::Reactor* ServerOf(std::span<const core::RoutedParcel> records,
                                  reactor::Reactor& producer) {
  constexpr size_t kMessagesMax = 8;
  constexpr size_t kBytesMax = 8 << 10;
  size_t messages = 0;
  size_t bytes = 0;
  for (const core::RoutedParcel& routed : records) {
    if (!routed.parcel) return nullptr;
    messages += routed.messages();
    bytes += routed.parcel.framed_bytes();
    if (messages > kMessagesMax || bytes > kBytesMax) return nullptr;
  }
  return &producer;
}

class ReactorDestination final : public core::Destination {
 public:
  ReactorDestination(reactor::Reactor& producer, RecordInbox& inbox)
      : producer_(producer), inbox_(inbox) {}

  size_t Offer(std::span<core::RoutedParcel> records) override {
    return inbox_.Offer(records, ServerOf(records, producer_));
  }
  void NotifyWhenRoom(std::function<void()> callback) override {
    inbox_.NotifyWhenRoom(
        [&producer = producer_, callback = std::move(callback)] { producer.Post(callback); });
  }

 private:
  reactor::Reactor& producer_;
  RecordInbox& inbox_;
};

}  // namespace belfry::reactors
