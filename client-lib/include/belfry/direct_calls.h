// SPDX-License-Identifier: Apache-2.0
//
// The operations of a Client for adapters to event loops and coroutine frameworks, such as asio.h.
// None of them blocks, and their callbacks do not pass through the client's executor.
//
// A callback runs exactly once, at the latest when the client is closed. It runs on a library
// thread or inside any call of the client, including the call that started the operation. A
// callback must not block, so post the result to where it is needed.
//
// Threads: Thread-safe. A DirectCalls may outlive its Client; operations then fail with
// kClientClosed.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "belfry/client.h"
#include "belfry/export.h"

namespace belfry {

// A cheap handle to a client, whose operations run their callbacks inline.
class BELFRY_API DirectCalls {
 public:
  // Does not keep the client open.
  explicit DirectCalls(Client& client);

  // Like Client::Publish, but always fails with kInFlightFull instead of waiting for buffer space.
  void Publish(std::string_view topic, std::string_view payload, const PublishOptions& options,
               PublishCallback done) const;
  // Sets the value of a key, like Client::Put.
  void Put(std::string_view topic, std::string_view key, std::string_view payload,
           const PutOptions& options, PublishCallback done) const;
  // Adds to a counter, like Client::Add.
  void Add(std::string_view topic, std::string_view key, int64_t number, const PutOptions& options,
           AddCallback done) const;
  // Sends a request, like Client::Request.
  CancelFunction Request(std::string_view topic, std::string_view payload,
                         const RequestOptions& options, std::function<void(Replies)> done) const;
  // Reads the value of a key, like Client::GetAsync.
  CancelFunction Get(std::string_view topic, std::string_view key,
                     std::chrono::milliseconds timeout, std::function<void(GetResult)> done) const;
  // Counts keys or members, like Client::CountAsync.
  CancelFunction Count(std::string_view topic, std::chrono::milliseconds timeout,
                       std::function<void(CountResult)> done) const;
  // Reads the history of a topic, like Client::FetchAsync.
  CancelFunction Fetch(std::string_view topic, const FetchOptions& options,
                       std::function<void(History)> done) const;
  // Makes DirectCalls::Drain wait until the returned token is destroyed. Keep one from the start of
  // an operation until its result has been handled, so that the handler can still start the next
  // one.
  [[nodiscard]] std::shared_ptr<void> DelayDrain() const;
  // Runs Client::Drain on a new thread. If no thread can be started, closes the client and passes
  // false to `done`.
  void Drain(std::chrono::milliseconds timeout, HandOver hand_over,
             std::function<void(bool)> done) const;

 private:
  std::weak_ptr<client::ClientCore> core_;
  std::weak_ptr<client::HistoryReader> history_;
};

}  // namespace belfry
