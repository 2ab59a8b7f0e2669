// SPDX-License-Identifier: Apache-2.0
//
// The relay's subscriptions at the upstream. Redis counts each of them as a receiver of a PUBLISH,
// so the relay subscribes only to what Belfry needs, and a script gets 0 if nobody listens.
//
//     a literal filter              SUBSCRIBE to its channel
//     a glob                        PSUBSCRIBE to the same pattern
//     a wildcard                    PSUBSCRIBE to a pattern that matches at least its topics
//     a filter of replay topics     PSUBSCRIBE as well, because their logs need every message
//
// Redis sends a message once for each subscription that matches; IsRepeat finds the copies.
//
// Threads: Confined to the relay. Lifecycle: one for each connection.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/topic/filter.h"
#include "net/rpc/byte_chain.h"

namespace belfry::frontend::redis {

// The Redis pattern for a filter. Redis cannot say "any bytes but a dot", so `*` matches more here.
std::string PatternOf(FilterView filter);

class RelaySubscriptions {
 public:
  // The connection has subscribed to all channels already. Requests go to `output`.
  explicit RelaySubscriptions(rpc::ByteChain& output);

  void SetWanted(FilterView filter, bool is_wanted);
  void SetStored(const std::vector<Filter>& filters);
  // The subscription to all channels ends, unless a filter needs it.
  void DropEverything() { Set("*", {kEverything, ""}, false); }
  // The connection has subscribed to all channels again, and ends its other subscriptions.
  void KeepOnlyEverything();
  // Whether a request was written since the last call.
  bool TakeWritten() { return std::exchange(written_, false); }

  // For each message, in order. `pattern` none: it came by a SUBSCRIBE.
  bool IsRepeat(std::string_view channel, std::optional<std::string_view> pattern);
  // Redis has confirmed a change of subscriptions, so the next message is another one.
  void OnConfirmed() { matched_.clear(); }

 private:
  // A FilterKind with the filter's text, or one of these.
  using Reason = std::pair<uint8_t, std::string>;
  static constexpr uint8_t kStored = 100;
  static constexpr uint8_t kEverything = 101;

  void Set(const std::string& pattern, const Reason& reason, bool is_wanted);
  void Write(std::string_view command, std::string_view name);

  rpc::ByteChain& output_;
  bool written_ = false;
  std::map<std::string, std::set<Reason>> patterns_;
  std::set<std::string> stored_;
  // The channel of the last message, and the subscriptions by which it has come so far.
  std::string channel_;
  std::vector<std::optional<std::string>> matched_;
};

}  // namespace belfry::frontend::redis
