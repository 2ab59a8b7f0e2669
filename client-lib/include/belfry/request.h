// SPDX-License-Identifier: Apache-2.0
//
// Request and reply:
//
//   auto serving = client->Serve("price.quote", [](const belfry::Message& request) {
//     return Quote(request.payload());
//   });
//   belfry::Replies replies = client->Request("price.quote", "EURUSD").get();
//
// A request is a live message. Each subscriber of its topic gets it, at most once.
//
// Threads: Immutable values.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/error.h"
#include "belfry/message.h"

namespace belfry {

// Options for Client::Request.
struct RequestOptions {
  // How long to wait for replies.
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  // The request completes after this many replies, or when all subscribers have replied. 0 waits
  // for all subscribers.
  size_t replies = 1;
  // Asks the holders of this key (HoldOptions::on_request) instead of the topic's subscribers.
  std::optional<std::string> key{};
  // Names and values that travel with the request.
  std::vector<std::pair<std::string, std::string>> headers{};
};

// The result of a request.
struct Replies {
  // The error is kNobodyThere (at once) if there are no subscribers, kTimeout if replies are
  // missing, or kRequestFailed with the exception's text if a handler threw. Errors of a publish
  // also occur.
  Error error{};
  // The successful replies in order of arrival, even if there is an error.
  std::vector<Message> messages{};

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// Gets the result of a request.
using RepliesCallback = std::function<void(const Replies&)>;
// Returns the payload of the reply. If the handler throws, the requester gets the exception's text.
using RequestHandler = std::function<std::string(const Message& request)>;

}  // namespace belfry
