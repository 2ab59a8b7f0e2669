// SPDX-License-Identifier: Apache-2.0
//
// The values of one topic, or of all that match a filter, as a map in this process:
//
//   belfry::Mirror rooms = client->Mirror(belfry::Wildcard("rooms.*"));
//   rooms.WaitUntilComplete(std::chrono::seconds(5));
//   std::optional<belfry::Message> topic = rooms.Get("rooms.1", "topic");
//
// A mirror follows all changes, even across broken connections, node failures and replaced logs.
// While the broker is unreachable, the mirror keeps the last known values.
//
// Destroying the object ends the mirror, as with a Subscription. A Mirror may outlive its Client,
// and then keeps its values.
// Threads: Thread-safe, except for ending and moving.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/message.h"
#include "belfry/subscription.h"

namespace belfry {

namespace client {
class MirrorTable;
}  // namespace client

// Runs for each change, one at a time and in order, on the client's executor, after the mirror has
// applied the change. If `removed` is true, the key no longer has a value, and `message` is the
// removal or, if the mirror missed the removal, the last value.
using ChangeHandler = std::function<void(const Message& message, bool removed)>;

// Options for Client::Mirror and Client::Presence. The callbacks run on the client's executor, in
// order with the handler.
struct MirrorOptions {
  // Called once, when the mirror has all values that existed when it started.
  std::function<void()> on_complete{};
  // Called when the mirror ends because the broker refuses it: kNoKeys or kPermissionDenied. The
  // mirror then follows no more changes. If this is null, ClientOptions::on_notice gets the error.
  std::function<void(const Error&)> on_refused{};
};

// A local copy of key-value entries, which ends with this object.
class BELFRY_API Mirror {
 public:
  // Creates an empty mirror, to be assigned to.
  Mirror();
  // Used by Client::Mirror.
  Mirror(std::shared_ptr<client::MirrorTable> table, Subscription subscription);
  // Takes over the other mirror.
  Mirror(Mirror&& other) noexcept;
  // Ends this mirror, and takes over the other.
  Mirror& operator=(Mirror&& other) noexcept;
  // Ends the mirror.
  ~Mirror();

  // Waits until the initial values have arrived. Returns false on timeout, or if the mirror has
  // ended because it was refused (see error()) or the client was closed.
  bool WaitUntilComplete(std::chrono::milliseconds timeout);
  // Returns the reason for a refusal, such as kNoKeys if the topic is not a key-value store.
  Error error() const;

  // The value of a key, if it has one.
  std::optional<Message> Get(std::string_view topic, std::string_view key) const;
  // The values of one topic, in no particular order.
  std::vector<Message> Values(std::string_view topic) const;
  // The values of all topics, in no particular order.
  std::vector<Message> Values() const;
  // The number of values in all topics.
  size_t size() const;

 private:
  std::shared_ptr<client::MirrorTable> table_;
  Subscription subscription_;
};

}  // namespace belfry
