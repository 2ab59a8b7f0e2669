// SPDX-License-Identifier: Apache-2.0
//
// The values of one topic, or of all that match a filter, as a map in this process:
//
//   belfry::Mirror rooms = client->Mirror(belfry::Wildcard("rooms.*"));
//   rooms.WaitUntilComplete(std::chrono::seconds(5));
//   std::optional<belfry::Message> topic = rooms.Get("rooms.1", "topic");
//
// It follows all changes, also across broken connections, failed nodes and logs that are replaced.
// While the broker cannot be reached it has the last values that were known.
//
// The object's life is the mirror's, as with a Subscription. It may outlive its Client, and keeps
// the values then.
// Threads: Thread-safe, but for the end and for moves.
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
#include "belfry/options_layout.h"
#include "belfry/subscription.h"

namespace belfry {

namespace client {
class MirrorTable;
}  // namespace client

// Runs for each change, one at a time and in order, on the client's executor; the mirror has the
// change then. `removed`: the key has no value any more. The message is then the one that removed
// it, or, if that was missed, the last value.
using ChangeHandler = std::function<void(const Message& message, bool removed)>;

// What Client::Mirror and Client::Presence take. The callbacks run on the client's executor, in
// order with the handler.
struct BELFRY_OPTIONS MirrorOptions {
  // For the library; leave it as it is.
  OptionsLayout<MirrorOptions> layout{};
  // The mirror has all values that were there when it began. Called once.
  std::function<void()> on_complete{};
  // The mirror has ended and follows no more changes, because the broker refuses it: kNoKeys,
  // kPermissionDenied. Null: ClientOptions::on_notice gets the error.
  std::function<void(const Error&)> on_refused{};
};

// A local copy of key-value entries, which ends with this object.
class BELFRY_API Mirror {
 public:
  // An empty one, to be assigned to.
  Mirror();
  // Made by Client::Mirror.
  Mirror(std::shared_ptr<client::MirrorTable> table, Subscription subscription);
  // Takes over the other mirror.
  Mirror(Mirror&& other) noexcept;
  // Ends this mirror, and takes over the other.
  Mirror& operator=(Mirror&& other) noexcept;
  // Ends the mirror.
  ~Mirror();

  // Waits until all values that were there have come. False: the time is over, or the mirror has
  // ended, because it was refused (see error()) or the client was closed.
  bool WaitUntilComplete(std::chrono::milliseconds timeout);
  // Why it was refused: kNoKeys if the topic keeps no values.
  Error error() const;

  // The value of a key, if it has one.
  std::optional<Message> Get(std::string_view topic, std::string_view key) const;
  // The values of one topic, in no particular order.
  std::vector<Message> Values(std::string_view topic) const;
  // The values of all topics, in no particular order.
  std::vector<Message> Values() const;
  // How many values it has, in all topics.
  size_t size() const;

 private:
  std::shared_ptr<client::MirrorTable> table_;
  Subscription subscription_;
};

}  // namespace belfry
