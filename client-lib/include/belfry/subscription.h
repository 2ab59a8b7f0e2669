// SPDX-License-Identifier: Apache-2.0
//
// A subscription; the object's life is the subscription's. Destroying it, or Unsubscribe, ends
// it: afterwards its handlers do not run any more and none is running (unless it is ended from
// inside one of the client's own callbacks, where waiting is impossible: then the one that runs
// finishes).
//
// It may outlive its Client; it is then dead. Do not destroy it under a lock that its handler
// takes.
// Threads: a Subscription object is Confined to its owner, its functions may run beside its
// handlers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/message.h"
#include "belfry/overflow_policy.h"
#include "belfry/start.h"
#include "belfry/topic_attached.h"
#include "belfry/topic_filter.h"

namespace belfry {

namespace client {
class LocalSubscription;
}  // namespace client

// Gets each message.
using MessageHandler = std::function<void(const Message&)>;

// All of these run on the client's executor, in order with the messages, one at a time (but see
// `concurrency`).
struct SubscribeOptions {
  // Messages were lost between the one before and the one after.
  std::function<void(const Gap&)> on_gap{};
  // From here on, what any broker accepts reaches the handler or shows as a Gap. Called once,
  // before the first message. After a reconnect the library subscribes again by itself and a Gap
  // tells of the break.
  std::function<void()> on_confirmed{};
  // The subscription is dead: the broker will not have it, which may come after a reconnect, too;
  // or its handler was too slow for kDisconnect. What the broker refuses for now (Error::retryable:
  // short of memory, its store offline) is tried again, and told to ClientOptions::on_notice.
  // Null: on_notice gets the final error, too.
  std::function<void(const Error&)> on_refused{};
  // Subscriptions that share a filter and a policy share one subscription at the broker.
  OverflowPolicy overflow = OverflowPolicy::kDropOldest;
  // How many handlers of this subscription may run at once, 1 to 1024: those of one topic still run
  // one at a time and in order, on_attached among them; on_confirmed, on_verdict, on_refused and a
  // Gap without topics alone; a Gap with topics comes in parts, each in order with its topics. The
  // executor must have as many threads for it to help. The queue's bounds are divided by this
  // number.
  int concurrency = 1;
  // How many messages may wait for the handler; 0: the client's default.
  size_t queue_messages_max = 0;
  // The same limit in bytes.
  size_t queue_bytes_max = 0;

  // With a start it is a replay subscription: each offset of the replay topics that it matches
  // comes to the handler once and in order. (Once means that the handler was called; what it throws
  // does not call it again.) When this process's queue is full, the rest is read from the broker's
  // log later: nothing of it is dropped. If a wildcard or glob matches live topics, too, those come
  // as in a live subscription, but for what `overflow` means when this process's queue is full:
  // what comes is lost (kDisconnect: it ends). A break is reported as a Gap if live topics may match,
  // or once did.
  std::optional<Start> start{};
  // Replay subscriptions: what became of the start; again after each reconnect that was no resume.
  std::function<void(Verdict)> on_verdict{};
  // Replay subscriptions: a topic was found, before its first message.
  std::function<void(const TopicAttached&)> on_attached{};
  // Replay subscriptions, with ClientOptions::position_store: how far the handler has come is kept
  // under this name (up to 128 bytes, no control characters), and if something is kept, it is the
  // start instead of `start`. One subscription at a time has a name.
  std::string name{};
  // Only messages with one of these keys ("": without a key), of one replay topic. An empty list
  // selects none until Subscription::SetKeys. Without a `start`, the subscription begins now.
  std::optional<std::vector<std::string>> keys{};
  // Called once, when the handler has had all messages that were stored when the subscription
  // began. Without a `start`, the subscription begins now.
  std::function<void()> on_caught_up{};
};

// A subscription, which ends with this object.
class BELFRY_API Subscription {
 public:
  // An empty one, to be assigned to.
  Subscription();
  // Made by Client::Subscribe.
  explicit Subscription(std::shared_ptr<client::LocalSubscription> local);
  // Takes over the other subscription.
  Subscription(Subscription&& other) noexcept;
  // Ends this subscription, and takes over the other.
  Subscription& operator=(Subscription&& other) noexcept;
  // Calls Unsubscribe.
  ~Subscription();

  // The filter that it was made with.
  const TopicFilter& filter() const;

  // True once the broker has confirmed it, for as long as it is neither refused nor ended.
  bool confirmed() const;
  // Waits for that. False: refused (see error()), ended, or the time is over.
  bool WaitUntilConfirmed(std::chrono::milliseconds timeout);
  // With Start::State: waits until the handler has had all values that were there. (Those of a node
  // that cannot be reached come later.) False: refused, ended, or the time is over.
  bool WaitUntilComplete(std::chrono::milliseconds timeout);
  // Why it was refused.
  Error error() const;

  // Messages that this process dropped because the handler was too slow; each is part of a Gap.
  uint64_t dropped() const;
  // Messages that wait for the handler.
  size_t queued() const;

  // Replay subscriptions: what the handler has done, for Start::Resume. Call it where no handler
  // runs, or what is under way counts as not done.
  Positions positions() const;

  // Replaces SubscribeOptions::keys, which must have been set. Messages that are published
  // with the new keys from now on arrive.
  Error SetKeys(std::vector<std::string> keys);

  // Ends it. Again, or on an empty one: nothing.
  void Unsubscribe();

 private:
  std::shared_ptr<client::LocalSubscription> local_;
};

}  // namespace belfry
