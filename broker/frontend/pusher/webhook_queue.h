// SPDX-License-Identifier: Apache-2.0
//
// Posts webhook events to one URL, in order, some at a time. A request that fails is repeated with
// growing pauses. If the server is there and keeps refusing it, one of its events may be the cause:
//
//     a batch is refused four times ─▶ its events are posted one by one ─▶ a refused one is a
//     suspect
//                         ─ the server takes another event, and refuses it again ─▶ it is set aside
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
#include "broker/auth/http_get.h"
#include "broker/frontend/pusher/apps.h"

namespace belfry::frontend::pusher {

struct WebhookEvent {
  std::string json;
  std::string channel;
  // Of the channel or member that it says is there or gone (webhook_ledger.h). Empty: it is about
  // neither.
  std::string subject{};
  bool is_present = false;
  // The change of the ledger that is to be stored first.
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
    // The server takes others, and has refused this one for five minutes.
    kRefused,
    kLost,
  };
  // For events with a subject.
  class Owner {
   public:
    // False: it waits until GoOn.
    virtual bool IsReady(const WebhookEvent& event) = 0;
    // In the order of each subject, but for kLost.
    virtual void OnSettled(const WebhookEvent& event, Fate fate) = 0;

   protected:
    ~Owner() = default;
  };

  WebhookQueue(const api::Context& context, reactor::Reactor& reactor, Owner& owner);

  // Before the first event, and after a reload. The target is one of the app's.
  void SetTarget(std::shared_ptr<const App> app, const WebhookTarget& target);
  const WebhookTarget& target() const { return *target_; }
  bool full() const;
  void Add(WebhookEvent event);
  void GoOn();
  // Another node posts the state of the subjects from now on. The owner is not called.
  void DropSubjects();

 private:
  // One request at a time, and the pause after it.
  struct Poster {
    std::unique_ptr<auth::HttpGet> request;
    reactor::Timer next;
    Duration pause{0};

    bool idle() const { return request == nullptr && !next.active(); }
  };
  struct Aside {
    std::deque<WebhookEvent> events;
    // `accepted_` when the first of them was refused.
    uint64_t accepted = 0;
  };

  void Post();
  void OnPosted(const Status& status);
  // The first that waits.
  void Suspect();
  // Without a fate, it is set aside.
  void PopSuspect(std::optional<Fate> fate);
  void SetAside(std::deque<WebhookEvent>& events);
  void Retry();
  void OnSuspectRetried(const Status& status);
  void OnRetried(const Status& status);
  // The first `count` of the events.
  void Send(std::deque<WebhookEvent>& events, size_t count, Poster& poster,
            void (WebhookQueue::*then)(const Status&));
  bool IsOld(const WebhookEvent& event) const;
  void SettleFirst(std::deque<WebhookEvent>& events, Fate fate);
  void Settle(const WebhookEvent& event, Fate fate, std::string_view why);

  reactor::Reactor& reactor_;
  const Clock& clock_;
  Owner& owner_;
  std::shared_ptr<const App> app_;
  const WebhookTarget* target_ = nullptr;
  observability::RepeatedWarning failures_;
  observability::RepeatedWarning losses_;
  // Of all events; and how many requests have succeeded.
  size_t bytes_ = 0;
  uint64_t accepted_ = 0;

  std::deque<WebhookEvent> waiting_;
  // So many of them are the request. It is the same at each attempt, so that a server can tell a
  // repeat. 0: there is none.
  size_t batch_ = 0;
  size_t refusals_ = 0;
  // So many of them are posted one by one.
  size_t singles_ = 0;
  Poster poster_;

  std::deque<WebhookEvent> suspects_;
  // How many of them have each OrderOf.
  std::map<std::string, size_t> suspect_orders_;
  // `accepted_` when the first of them came, and how often that one has been refused since.
  uint64_t accepted_before_suspects_ = 0;
  size_t suspect_refusals_ = 0;

  // By subject, or by a number if there is none; and whose turn is next.
  std::map<std::string, Aside> aside_;
  std::deque<std::string> turns_;
  uint64_t last_number_ = 0;
  Poster retrier_;
};

}  // namespace belfry::frontend::pusher
