// SPDX-License-Identifier: Apache-2.0
//
// A client's pending requests.
//
//     Ask ─ publish, with the mailbox and an id ─▶ subscribers ─ replies, the id as key ─▶ mailbox
//               └─ the outcome says how many subscribers there are
//
// Threads: Thread-safe; see library_part.h.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "belfry/fetch.h"
#include "belfry/publish.h"
#include "belfry/request.h"
#include "client-lib/src/alarms.h"
#include "client-lib/src/library_part.h"

namespace belfry::client {

class Requests final : public LibraryPart {
 public:
  // Runs on any thread, and must not block.
  using Done = std::function<void(Replies)>;

  explicit Requests(ClientCore& core) : LibraryPart(core, ClientTopic::Kind::kMailbox) {}
  void Ask(std::string_view topic, std::string_view payload, const RequestOptions& options,
           Done done);
  // Like Ask, but returns a function that ends the request with kCancelled.
  CancelFunction AskCancellably(std::string_view topic, std::string_view payload,
                                const RequestOptions& options, Done done);
  // Calls `done` once no request is pending.
  void WhenIdle(std::function<void()> done);

 private:
  struct Request {
    std::string topic;
    std::string payload;
    RequestOptions options;
    Done done;
    Instant ends{};
    Alarms::Id deadline{};
    // Empty until the publish result arrives.
    std::optional<uint32_t> subscribers{};
    Replies replies{};
    size_t failed = 0;
  };

  // Stores the request's id in `chosen_id`, unless that is null. The write happens in the queue.
  void Begin(Request asked, std::shared_ptr<std::string> chosen_id);
  void OnOpen() override;
  void OnOwnMessage(const Message& reply) override;
  void OnFailed(const Error& error) override;
  std::string NewId();
  void Send(const std::string& id);
  void OnPublished(const std::string& id, const PublishResult& outcome);
  void FinishIfAnswered(const std::string& id);
  void Finish(const std::string& id, Error error);

  // The pending requests, by id.
  std::unordered_map<std::string, Request> open_;
  // The ids of the requests that wait for the mailbox or for a session, in order.
  std::deque<std::string> unsent_;
  bool awaits_session_ = false;
  std::vector<std::function<void()>> when_idle_;
  // Random bytes for the next ids, so that a client that has seen one request cannot answer others.
  std::string random_;
};

}  // namespace belfry::client
