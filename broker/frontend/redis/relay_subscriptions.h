// SPDX-License-Identifier: Apache-2.0
//
// The relay's subscriptions at the upstream. Redis counts each of them as a receiver of a PUBLISH,
// so the relay subscribes only to what Belfry needs, and a script gets 0 if there are no
// subscribers.
//
//     a literal filter              SUBSCRIBE to its channel
//     a glob                        PSUBSCRIBE to the same pattern
//     a wildcard                    PSUBSCRIBE to a pattern that matches at least its topics
//     a filter of replay topics     PSUBSCRIBE as well, because their logs need every message
//
// Redis sends a message once for each subscription that matches; IsRepeat finds the duplicates.
//
// Threads: Confined to the relay. Lifecycle: one for each connection.
#pragma once

#include <cstdint>
#include <functional>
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

// Returns the Redis pattern for a filter. In Redis `*` also matches dots, so it may match more.
// It is never "*", so a confirmation of that pattern is always for the subscription to all
// channels.
std::string PatternOf(FilterView filter);

class RelaySubscriptions {
 public:
  // The connection must already be subscribed to all channels. Requests are written to `output`.
  explicit RelaySubscriptions(rpc::ByteChain& output);

  void SetWanted(FilterView filter, bool is_wanted);
  void SetStored(const std::vector<Filter>& filters);
  // Ends the subscription to all channels.
  void DropEverything() { Set("*", {kEverything, ""}, false); }
  // Ends all other subscriptions, after the connection has subscribed to all channels again.
  void KeepOnlyEverything();
  // Whether a request was written since the last call.
  bool TakeWritten() { return std::exchange(written_, false); }

  // Whether this is a duplicate of the previous message. Must be called for each message, in order.
  // `pattern` is unset for a message that matched a SUBSCRIBE.
  bool IsRepeat(std::string_view channel, std::optional<std::string_view> pattern);
  // Called when Redis confirms a change of subscriptions. The next message cannot be a duplicate.
  void OnConfirmed() { matched_.clear(); }
  // Called when Redis confirms a PUNSUBSCRIBE.
  void OnDropped(std::string_view pattern);

 private:
  // Why a pattern is needed: a FilterKind with the filter's text, or one of the two constants.
  using Reason = std::pair<uint8_t, std::string>;
  static constexpr uint8_t kStored = 100;
  static constexpr uint8_t kEverything = 101;

  void Set(const std::string& pattern, const Reason& reason, bool is_wanted);
  void Write(std::string_view command, std::string_view name);

  rpc::ByteChain& output_;
  bool written_ = false;
  std::map<std::string, std::set<Reason>> patterns_;
  std::set<std::string> stored_;
  // A pattern for each PUNSUBSCRIBE that Redis has not confirmed, and may have refused.
  std::multiset<std::string, std::less<>> dropping_;
  // The channel of the last message, and the subscriptions that have delivered it so far.
  std::string channel_;
  std::vector<std::optional<std::string>> matched_;
};

}  // namespace belfry::frontend::redis
