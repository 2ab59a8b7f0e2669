// SPDX-License-Identifier: Apache-2.0
//
// Posts webhook events to one URL, in order and in batches. A failed request is retried with
// exponential backoff. If the server is up but keeps refusing a batch, one event may be the cause:
//
//     a batch is refused four times          ─▶ its events are posted one by one
//     a single event is refused              ─▶ it becomes a *suspect*
//     a suspect is refused, but others pass  ─▶ it is *set aside*
//
// Suspects keep their order, with the later events of their channels behind them, so a server that
// refuses everything for a while gets each channel in order. An event that is set aside holds up
// only later events about its subject. An event is dropped after five minutes, or if the queue is
// full.
//
// Threads: Confined to its reactor. Ownership: the context and the owner outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/api/context.h"
#include "broker/frontend/pusher/apps.h"
#include "broker/http_client/http_get.h"

namespace belfry::frontend::pusher {

struct WebhookEvent {
  std::string json;
  std::string channel;
  // The channel or member that the event reports as present or absent (see webhook_ledger.h). Empty
  // for other events.
  std::string subject{};
  bool is_present = false;
  // The ledger change that should be stored before the event is posted.
  uint64_t change = 0;

  // The queue sets these.
  Instant since{};
  int64_t time_ms = 0;
  bool was_sent = false;
};

class WebhookQueue {
 public:
  enum class Fate : uint8_t {
    kPosted,
    // The server accepts other events, but has refused this one for five minutes.
    kRefused,
    kLost,
  };
  // Called only for events that have a subject.
  class Owner {
   public:
    // Returns false to hold the event back until the next call of GoOn.
    virtual bool IsReady(const WebhookEvent& event) = 0;
    // Reports the events of each subject in order, except for those with the fate kLost.
    virtual void OnSettled(const WebhookEvent& event, Fate fate) = 0;

   protected:
    ~Owner() = default;
  };

  WebhookQueue(const api::Context& context, reactor::Reactor& reactor, Owner& owner);
  // Counts the events that are still queued as lost. Does not call the owner.
  ~WebhookQueue();
  WebhookQueue(const WebhookQueue&) = delete;
  WebhookQueue& operator=(const WebhookQueue&) = delete;

  // Must be called before the first event and after each reload. `target` belongs to `app`.
  void SetTarget(std::shared_ptr<const App> app, const WebhookTarget& target);
  const WebhookTarget& target() const { return *target_; }
  bool full() const;
  void Add(WebhookEvent event);
  void GoOn();
  // Drops all events that have a subject, because another node takes over. Does not call the owner.
  void DropSubjects();

 private:
  // One request at a time, and the pause after it.
  struct Poster {
    std::unique_ptr<http_client::HttpGet> request;
    reactor::Timer next;
    Duration pause{0};

    bool idle() const { return request == nullptr && !next.active(); }
  };
  struct Aside {
    std::deque<WebhookEvent> events;
    // The value of `accepted_` when the first of the events was set aside.
    uint64_t accepted = 0;
  };

  void Post();
  void OnPosted(const Status& status);
  // Moves the first waiting event to the suspects.
  void Suspect();
  // Settles the first suspect with `fate`, or sets it aside if `fate` is unset.
  void PopSuspect(std::optional<Fate> fate);
  void SetAside(std::deque<WebhookEvent>& events);
  void Retry();
  void OnSuspectRetried(const Status& status);
  void OnRetried(const Status& status);
  // Posts the first `count` events in one request.
  void Send(std::deque<WebhookEvent>& events, size_t count, Poster& poster,
            void (WebhookQueue::*then)(const Status&));
  bool IsOld(const WebhookEvent& event) const;
  void SettleFirst(std::deque<WebhookEvent>& events, Fate fate);
  void Settle(const WebhookEvent& event, Fate fate, std::string_view why);
  void CountLost(size_t events, std::string_view why);

  reactor::Reactor& reactor_;
  const Clock& clock_;
  Owner& owner_;
  std::shared_ptr<const App> app_;
  const WebhookTarget* target_ = nullptr;
  observability::RepeatedWarning failures_;
  observability::RepeatedWarning losses_;
  // The size of all queued events, and the number of requests that have succeeded.
  size_t bytes_ = 0;
  uint64_t accepted_ = 0;

  std::deque<WebhookEvent> waiting_;
  // The number of waiting events in the current request, or zero. Each attempt posts the same
  // events, so that the server can detect a duplicate.
  size_t batch_ = 0;
  size_t refusals_ = 0;
  // The number of waiting events that must be posted one by one.
  size_t singles_ = 0;
  Poster poster_;

  std::deque<WebhookEvent> suspects_;
  // The number of suspects for each ordering key (see OrderOf).
  std::map<std::string, size_t> suspect_orders_;
  // The value of `accepted_` when `suspects_` became non-empty, and the refusals of the first
  // suspect.
  uint64_t accepted_before_suspects_ = 0;
  size_t suspect_refusals_ = 0;

  // The events set aside, by subject or else by a serial number, and their keys in retry order.
  std::map<std::string, Aside> aside_;
  std::deque<std::string> turns_;
  uint64_t last_number_ = 0;
  Poster retrier_;
};

}  // namespace belfry::frontend::pusher
