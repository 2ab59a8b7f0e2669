// SPDX-License-Identifier: Apache-2.0
//
// A client of a Belfry cluster: one connection, kept up by itself, that carries every publish and
// every subscription of an application. Create one for a process and share it.
//
// Lifecycle: Create starts connecting and returns at once; Drain, Close or the destructor ends it.
// Threads: Thread-safe. Callbacks run on ClientOptions::executor (but see Publish), never under a
// lock of the library, and may call anything here; functions that wait must not be called from an
// inline executor's callbacks. Errors: values; no exception is thrown across this interface. What
// a handler or callback throws is caught, counted and told to ClientOptions::on_notice, and the
// client goes on.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/client_options.h"
#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/fetch.h"
#include "belfry/hold.h"
#include "belfry/lazy_coroutine.h"
#include "belfry/login.h"
#include "belfry/message.h"
#include "belfry/mirror.h"
#include "belfry/presence.h"
#include "belfry/publish.h"
#include "belfry/request.h"
#include "belfry/state.h"
#include "belfry/subscription.h"
#include "belfry/topic_filter.h"
#include "belfry/topic_options.h"
#include "belfry/values.h"
#include "belfry/worker.h"

namespace belfry {

class DirectCalls;

namespace client {
class ClientCore;
class HistoryReader;
}  // namespace client

// Counters of a client: totals since Client::Create, unless they say "now".
struct ClientStats {
  // Connections on which the broker has welcomed the client.
  uint64_t connects = 0;
  // Frames that the session has received.
  uint64_t frames_received = 0;
  // The bytes of these frames.
  uint64_t bytes_received = 0;
  // Frames that the session has sent.
  uint64_t frames_sent = 0;
  // The bytes of these frames.
  uint64_t bytes_sent = 0;
  // Messages that the session has received.
  uint64_t messages_received = 0;
  // Messages handed to subscriptions' queues: one received message may go to many.
  uint64_t messages_delivered = 0;
  // Messages dropped by full queues of this process, or by Client::Drain.
  uint64_t messages_dropped = 0;
  // Replaced by a newer one of their key while they waited for their handler (kConflate).
  uint64_t messages_replaced = 0;
  // Gaps handed to subscriptions' queues.
  uint64_t gaps = 0;
  // Exceptions of handlers and callbacks. on_notice gets each, but for its own, and for some
  // if it lags a thousand behind.
  uint64_t handlers_threw = 0;
  // Publishes, including those that were refused at once.
  uint64_t published = 0;
  // Publishes that have succeeded.
  uint64_t outcomes_ok = 0;
  // Publishes that have failed, also those without a callback.
  uint64_t outcomes_failed = 0;
  // Publishes that may or may not have been published.
  uint64_t outcomes_unknown = 0;
  // Now: the bytes of publishes without a result.
  uint64_t publish_in_flight_bytes = 0;
  // Now: Subscription objects.
  uint64_t subscriptions = 0;
  // Now: the broker's subscriptions behind them.
  uint64_t broker_subscriptions = 0;
};

// One connection to a cluster, which carries all publishes and subscriptions of a process.
class BELFRY_API Client {
 public:
  // Never waits for the network. Null if the options are wrong, and *error then names the field; or
  // if the library cannot work in this process, and *error says why. While the broker refuses the
  // login, it is tried again every few seconds (reconnect_backoff_max).
  static std::unique_ptr<Client> Create(ClientOptions options, Login login, Error* error = nullptr);
  // The same without a login.
  static std::unique_ptr<Client> Create(ClientOptions options, Error* error = nullptr) {
    return Create(std::move(options), Login(), error);
  }
  // Closes the client, after at most 2 s in which it sends the publishes that it has accepted, unless
  // an attempt to connect has failed. Then it waits for callbacks that are running, and for those that are due while
  // their executor makes progress (executor.h). Inside a callback of this client, or of another on
  // the same executor, it waits for none: they may still come after it.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // The handler runs for each message that matches, one at a time and in order, unless
  // SubscribeOptions::concurrency says otherwise. Subscriptions with the same filter and overflow
  // policy share one subscription at the broker. While not connected it is remembered and made
  // later.
  [[nodiscard]] Subscription Subscribe(TopicFilter filter, MessageHandler handler,
                                       SubscribeOptions options = {});
  // Short for SubscribeOptions::on_caught_up.
  [[nodiscard]] Subscription Subscribe(TopicFilter filter, MessageHandler handler,
                                       SubscribeOptions options,
                                       std::function<void()> on_caught_up) {
    if (!options.start) options.start = Start::Now();
    if (on_caught_up) options.on_caught_up = std::move(on_caught_up);
    return Subscribe(std::move(filter), std::move(handler), std::move(options));
  }
  // Short for a Literal filter and SubscribeOptions::keys.
  [[nodiscard]] Subscription SubscribeToKeys(std::string_view topic, std::vector<std::string> keys,
                                             MessageHandler handler, SubscribeOptions options = {},
                                             std::function<void()> on_caught_up = nullptr) {
    options.keys = std::move(keys);
    return Subscribe(Literal(std::string(topic)), std::move(handler), std::move(options),
                     std::move(on_caught_up));
  }

  // Gives a topic, or the topics of a wildcard filter, these settings unless they have them. Needs
  // the permission administer. Every server may call it at each start: it never deletes data, and
  // fails with kConditionFailed if the change would. Blocks.
  Error EnsureTopics(std::string_view filter, const TopicOptions& options,
                     std::chrono::milliseconds timeout = std::chrono::seconds(30));
  // The same for a filter of any kind, such as Glob("chat:*").
  Error EnsureTopicsMatching(const TopicFilter& filter, const TopicOptions& options,
                             std::chrono::milliseconds timeout = std::chrono::seconds(30));

  // Publishes; messages of one thread are sent in the order of the calls. While not connected they
  // wait, until their deadline, within publish_in_flight_bytes_max.
  std::future<PublishResult> Publish(std::string_view topic, std::string_view payload,
                                      const PublishOptions& options = {});
  // The same as Publish(...).get(), but faster: if the connection is idle, this thread reads the
  // result itself.
  PublishResult PublishAndWait(std::string_view topic, std::string_view payload,
                                const PublishOptions& options = {});
  // The callback runs on the executor, but before Publish returns and on the calling thread if the
  // message is refused at once (a bad topic, too large, no room, closed): do not call Publish from
  // there over and over, nor hold a lock that the callback takes. Null: failures are counted in
  // stats(), and ClientOptions::on_notice gets each kind at most once a minute.
  void Publish(std::string_view topic, std::string_view payload, const PublishOptions& options,
               PublishCallback done);

  // Changes of the value of a key, in topics that have values (the setting `keys`). They are
  // published as kStored: after a break they are sent again, and count once.
  std::future<PublishResult> Put(std::string_view topic, std::string_view key,
                                  std::string_view payload, const PutOptions& options = {});
  // The same with a callback, which runs as that of Publish.
  void Put(std::string_view topic, std::string_view key, std::string_view payload,
           const PutOptions& options, PublishCallback done);
  // The same as to put an empty payload.
  std::future<PublishResult> Remove(std::string_view topic, std::string_view key,
                                     const PutOptions& options = {});
  // The same with a callback, which runs as that of Publish.
  void Remove(std::string_view topic, std::string_view key, const PutOptions& options,
              PublishCallback done);
  // Adds to a value that is a whole number, or to 0 if there is none. The value, and the payload
  // that subscribers get, is then the sum.
  std::future<AddResult> Add(std::string_view topic, std::string_view key, int64_t number,
                              const PutOptions& options = {});
  // The same with a callback, which runs as that of Publish.
  void Add(std::string_view topic, std::string_view key, int64_t number, const PutOptions& options,
           AddCallback done);
  // The value of a key. None: it has no value, or *error says what is wrong. Waits for the network,
  // as Fetch; for more than a few values use a Mirror.
  std::optional<Message> Get(std::string_view topic, std::string_view key, Error* error = nullptr,
                             std::chrono::milliseconds timeout = std::chrono::seconds(10));

  // Get without blocking. The future does not depend on the executor.
  std::future<GetResult> GetAsync(std::string_view topic, std::string_view key,
                                  std::chrono::milliseconds timeout = std::chrono::seconds(10));
  // Get without blocking. The callback runs on the executor.
  CancelFunction GetAsync(std::string_view topic, std::string_view key, GetCallback done,
                          std::chrono::milliseconds timeout = std::chrono::seconds(10));

  // Follows all values of one topic, or of those that match: see mirror.h.
  [[nodiscard]] belfry::Mirror Mirror(TopicFilter filter, ChangeHandler on_change = nullptr,
                                      const MirrorOptions& options = {});

  // How many keys of the topic have a value, or how many members it has; the broker reads none of
  // them. None: *error says what is wrong. Waits for the network, as Fetch.
  std::optional<uint64_t> Count(std::string_view topic, Error* error = nullptr,
                                std::chrono::milliseconds timeout = std::chrono::seconds(10));
  // Count without blocking. The future does not depend on the executor.
  std::future<CountResult> CountAsync(
      std::string_view topic, std::chrono::milliseconds timeout = std::chrono::seconds(10));
  // Count without blocking. The callback runs on the executor.
  CancelFunction CountAsync(std::string_view topic, CountCallback done,
                            std::chrono::milliseconds timeout = std::chrono::seconds(10));

  // Members and leases: see hold.h. Empty data is stored as {}.
  [[nodiscard]] Hold Join(std::string_view topic, std::string_view member,
                          std::string_view data = {}, HoldOptions options = {});
  // Waits in the background until the key is free. The lease's data is the client_id.
  [[nodiscard]] Hold Acquire(std::string_view topic, std::string_view key,
                             LeaseHeldCallback on_held, LeaseLostCallback on_lost,
                             HoldOptions options = {});
  // A Mirror of the members, whose handler runs for the first in and the last out.
  [[nodiscard]] belfry::Mirror Presence(TopicFilter filter, PresenceHandler on_event,
                                        const MirrorOptions& options = {});

  // See request.h. The future does not depend on the executor, so a handler may wait for it, unless
  // handlers run inline.
  std::future<Replies> Request(std::string_view topic, std::string_view payload,
                               const RequestOptions& options = {});
  // The callback runs on the executor.
  void Request(std::string_view topic, std::string_view payload, const RequestOptions& options,
               RepliesCallback done);
  // Replies to each request with what the handler returns. Other messages are passed over.
  [[nodiscard]] Subscription Serve(TopicFilter filter, RequestHandler handler,
                                   SubscribeOptions options = {});
  // For a request that came to Subscribe, whose reply takes longer.
  void Reply(const Message& request, std::string_view payload);

  // Joins a group of workers: see worker.h. `filter` is a topic or a wildcard.
  [[nodiscard]] Worker Work(std::string_view group, std::string_view filter, MessageHandler handler,
                            WorkOptions options = {});
  // As Serve, but each request goes to only one worker of the group.
  [[nodiscard]] Worker ServeInGroup(std::string_view group, std::string_view filter,
                                    RequestHandler handler, WorkOptions options = {});

  // Reads a replay topic's history and visits each message, on this thread, until the end, or until
  // `visit` returns false. Waits for the network; holds one batch at a time. It uses a connection
  // of its own to the node that the client is connected to, or any other. Close ends it. Not for an
  // inline executor's callbacks.
  FetchResult Fetch(std::string_view topic, const FetchOptions& options, const FetchVisitor& visit);
  // Short for FetchOptions::on_gap.
  FetchResult Fetch(std::string_view topic, FetchOptions options, const FetchVisitor& visit,
                    FetchGapVisitor on_gap) {
    if (on_gap) options.on_gap = std::move(on_gap);
    return Fetch(topic, options, visit);
  }
  // A page of history: the last `count` messages before `before`, oldest first; with `keys`, of
  // those keys. A page with fewer is the first that the topic still has.
  FetchResult FetchBefore(std::string_view topic, const Position& before, uint32_t count,
                          const FetchVisitor& visit, const std::vector<std::string>& keys = {},
                          std::chrono::milliseconds timeout = std::chrono::seconds(10)) {
    return Fetch(
        topic,
        {.start = Start::LastMatching(count), .timeout = timeout, .keys = keys, .before = before},
        visit);
  }
  // Fetch without blocking. The result holds all messages, so limit them by the options. The future
  // does not depend on the executor.
  std::future<History> FetchAsync(std::string_view topic, const FetchOptions& options = {});
  // The same with a callback, which runs on the executor.
  CancelFunction FetchAsync(std::string_view topic, const FetchOptions& options,
                            HistoryCallback done);

  // The state of the connection.
  State state() const;
  // Waits for a session. False: the time is over, or the client was closed.
  bool WaitUntilConnected(std::chrono::milliseconds timeout);

  // Waits until every publish so far has its result. True does not mean that they have succeeded:
  // stats() counts the failed ones. The callbacks of the last ones may still be about to run.
  bool Flush(std::chrono::milliseconds timeout);
  // Shuts down in order. It ends workers and subscriptions, lets handlers take the live messages
  // that were received (for half of the time; a Gap reports the rest), and saves the positions.
  // Then it calls on_lost of each lease, releases the leases, lets members leave, waits for the
  // results of publishes, and closes. False: a step failed or ran out of time. A lease whose
  // on_lost has not returned by then expires after leave_after. Call it on a thread that the
  // executor does not need.
  bool Drain(std::chrono::milliseconds timeout, HandOver hand_over = HandOver::kNo);
  // Ends everything now: publishes that were written and not answered end UNKNOWN, those never
  // written FAILED; subscriptions fall silent; members and leases expire after leave_after. Safe
  // inside callbacks; again: nothing.
  void Close();

  // The counters as they are now.
  ClientStats stats() const;

  // A coroutine cannot be a handler, because nothing would await it. Use asio::co_spawn in a handler.
  template <detail::LazyCoroutine<const Message&> Coroutine>
  Subscription Subscribe(TopicFilter, Coroutine, SubscribeOptions = {},
                         std::function<void()> = {}) = delete;
  // A coroutine cannot be a handler.
  template <detail::LazyCoroutine<const Message&> Coroutine>
  Subscription SubscribeToKeys(std::string_view, std::vector<std::string>, Coroutine,
                               SubscribeOptions = {}, std::function<void()> = {}) = delete;
  // A coroutine cannot be a handler: its messages would be acknowledged although it never ran.
  template <detail::LazyCoroutine<const Message&> Coroutine>
  Worker Work(std::string_view, std::string_view, Coroutine, WorkOptions = {}) = delete;
  // A coroutine cannot be a handler.
  template <detail::LazyCoroutine<const Message&, bool> Coroutine>
  belfry::Mirror Mirror(TopicFilter, Coroutine, const MirrorOptions& = {}) = delete;
  // A coroutine cannot be a handler.
  template <detail::LazyCoroutine<MemberEvent, const Message&> Coroutine>
  belfry::Mirror Presence(TopicFilter, Coroutine, const MirrorOptions& = {}) = delete;
  // A coroutine cannot be a callback of a lease.
  template <class OnHeld, class OnLost>
    requires detail::LazyCoroutine<OnHeld, uint64_t> || detail::LazyCoroutine<OnLost, const Error&>
  Hold Acquire(std::string_view, std::string_view, OnHeld, OnLost, HoldOptions = {}) = delete;

 private:
  friend class DirectCalls;

  Client(std::shared_ptr<client::ClientCore> core, std::shared_ptr<client::HistoryReader> history);

  std::shared_ptr<client::ClientCore> core_;
  std::shared_ptr<client::HistoryReader> history_;
};

}  // namespace belfry
