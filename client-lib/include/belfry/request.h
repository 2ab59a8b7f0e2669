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
#include "belfry/options_layout.h"

namespace belfry {

// What Client::Request takes.
struct BELFRY_OPTIONS RequestOptions {
  // How long to wait for replies.
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  // The request ends with so many replies, or when all its subscribers have replied. 0: with all.
  size_t replies = 1;
  // Asks the holders of this key (HoldOptions::on_request) instead of the topic's subscribers.
  std::optional<std::string> key{};
  // Names and values that travel with the request.
  std::vector<std::pair<std::string, std::string>> headers{};
  // For the library; leave it as it is.
  OptionsLayout<RequestOptions> layout{};
};

// The result of a request.
struct Replies {
  // kNobodyThere, at once: nobody subscribes. kTimeout: replies are missing. kRequestFailed: a
  // handler threw; the text is that of its exception. Other errors are those of a publish.
  Error error{};
  // The successful replies, also after an error, in the order of their arrival.
  std::vector<Message> messages{};

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// Gets the result of a request.
using RepliesCallback = std::function<void(const Replies&)>;
// Returns the payload of the reply. The text of an exception goes to the client that asked.
using RequestHandler = std::function<std::string(const Message& request)>;

}  // namespace belfry
