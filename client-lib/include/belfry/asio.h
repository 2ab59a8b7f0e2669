// SPDX-License-Identifier: Apache-2.0
//
// The operations of a Client with Asio's completion tokens:
//
//     const belfry::AsioClient broker(*client, io.get_executor());
//     belfry::PublishResult sent = co_await broker.AsyncPublish("news", "hi", asio::use_awaitable);
//
// Each operation completes with one result, which holds its Error, so no operation throws.
// Operations copy their arguments. A cancelled operation completes at once with kCancelled; a
// publish is then UNKNOWN.
//
// This header uses standalone Asio, 1.22 or later. It uses Boost.Asio instead if only Boost.Asio is
// installed or has been included before, or if BELFRY_BOOST_ASIO is defined. Cancellation needs
// Boost 1.77.
//
// Threads: Thread-safe. The execution context must outlive the client.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "belfry/asio_executor.h"
#include "belfry/asio_operation.h"
#include "belfry/belfry.h"
#include "belfry/direct_calls.h"

namespace belfry {

// A Client as an Asio I/O object, which is cheap to copy. With GCC 12, pass options as variables:
// that compiler destroys a temporary such as `{.key = "k"}` twice in a co_await expression.
class BELFRY_ASIO_KIND AsioClient {
 public:
  // Asio's any_io_executor.
  using executor_type = detail::net::any_io_executor;

  // Completion handlers run on `executor`, unless they have an associated executor.
  AsioClient(Client& client, executor_type executor)
      : calls_(client), executor_(std::move(executor)) {}

  // The executor that was given to the constructor.
  executor_type get_executor() const { return executor_; }

  // Publishes a message, and completes with a PublishResult. Fails with kInFlightFull instead of
  // waiting for buffer space.
  template <class Token>
  auto AsyncPublish(std::string_view topic, std::string_view payload, Token&& token) const {
    return AsyncPublish(topic, payload, PublishOptions(), std::forward<Token>(token));
  }
  // Publishes a message with options.
  template <class Token>
  auto AsyncPublish(std::string_view topic, std::string_view payload, PublishOptions options,
                    Token&& token) const {
    return Initiate<PublishResult, detail::Cancellation::kWithEffects, Token>(
        token, [calls = calls_, own_topic = std::string(topic), own_payload = std::string(payload),
                own_options = std::move(options)](const auto& done) {
          calls.Publish(own_topic, own_payload, own_options, done);
        });
  }

  // Sends a request, and completes with Replies.
  template <class Token>
  auto AsyncRequest(std::string_view topic, std::string_view payload, Token&& token) const {
    return AsyncRequest(topic, payload, RequestOptions(), std::forward<Token>(token));
  }
  // Sends a request with options.
  template <class Token>
  auto AsyncRequest(std::string_view topic, std::string_view payload, RequestOptions options,
                    Token&& token) const {
    return Initiate<Replies, detail::Cancellation::kWithEffects, Token>(
        token, [calls = calls_, own_topic = std::string(topic), own_payload = std::string(payload),
                own_options = std::move(options)](const auto& done) {
          return calls.Request(own_topic, own_payload, own_options, done);
        });
  }

  // Sets the value of a key, and completes with a PublishResult. An empty payload removes the key.
  template <class Token>
  auto AsyncPut(std::string_view topic, std::string_view key, std::string_view payload,
                Token&& token) const {
    return AsyncPut(topic, key, payload, PutOptions(), std::forward<Token>(token));
  }
  // Sets the value of a key with options.
  template <class Token>
  auto AsyncPut(std::string_view topic, std::string_view key, std::string_view payload,
                PutOptions options, Token&& token) const {
    return Initiate<PublishResult, detail::Cancellation::kWithEffects, Token>(
        token,
        [calls = calls_, own_topic = std::string(topic), own_key = std::string(key),
         own_payload = std::string(payload), own_options = std::move(options)](const auto& done) {
          calls.Put(own_topic, own_key, own_payload, own_options, done);
        });
  }

  // Adds to a counter, and completes with an AddResult.
  template <class Token>
  auto AsyncAdd(std::string_view topic, std::string_view key, int64_t number, Token&& token) const {
    return AsyncAdd(topic, key, number, PutOptions(), std::forward<Token>(token));
  }
  // Adds to a counter with options.
  template <class Token>
  auto AsyncAdd(std::string_view topic, std::string_view key, int64_t number, PutOptions options,
                Token&& token) const {
    return Initiate<AddResult, detail::Cancellation::kWithEffects, Token>(
        token, [calls = calls_, own_topic = std::string(topic), own_key = std::string(key), number,
                own_options = std::move(options)](const auto& done) {
          calls.Add(own_topic, own_key, number, own_options, done);
        });
  }

  // Reads the value of a key, and completes with a GetResult.
  template <class Token>
  auto AsyncGet(std::string_view topic, std::string_view key, Token&& token) const {
    return AsyncGet(topic, key, std::chrono::seconds(10), std::forward<Token>(token));
  }
  // Reads the value of a key with `timeout` instead of 10 s.
  template <class Token>
  auto AsyncGet(std::string_view topic, std::string_view key, std::chrono::milliseconds timeout,
                Token&& token) const {
    return Initiate<GetResult, detail::Cancellation::kWithoutEffects, Token>(
        token,
        [calls = calls_, own_topic = std::string(topic), own_key = std::string(key),
         timeout](const auto& done) { return calls.Get(own_topic, own_key, timeout, done); });
  }

  // Counts the keys or members of a topic, and completes with a CountResult.
  template <class Token>
  auto AsyncCount(std::string_view topic, Token&& token) const {
    return AsyncCount(topic, std::chrono::seconds(10), std::forward<Token>(token));
  }
  // Counts keys or members with `timeout` instead of 10 s.
  template <class Token>
  auto AsyncCount(std::string_view topic, std::chrono::milliseconds timeout, Token&& token) const {
    return Initiate<CountResult, detail::Cancellation::kWithoutEffects, Token>(
        token, [calls = calls_, own_topic = std::string(topic), timeout](const auto& done) {
          return calls.Count(own_topic, timeout, done);
        });
  }

  // Reads the history of a topic, and completes with a History. The result holds all messages in
  // memory, so set limits in `options`.
  template <class Token>
  auto AsyncFetch(std::string_view topic, FetchOptions options, Token&& token) const {
    return Initiate<History, detail::Cancellation::kWithoutEffects, Token>(
        token, [calls = calls_, own_topic = std::string(topic), own_options = std::move(options)](
                   const auto& done) { return calls.Fetch(own_topic, own_options, done); });
  }

  // Runs Client::Drain while the executor continues to call handlers and on_lost, and completes
  // with the result of Drain. It also waits for the other operations, and for those that their
  // completion handlers start. This operation cannot be cancelled.
  template <class Token>
  auto AsyncDrain(std::chrono::milliseconds timeout, Token&& token) const {
    return AsyncDrain(timeout, HandOver::kNo, std::forward<Token>(token));
  }
  // Drains the client; `hand_over` decides whether its members leave at once.
  template <class Token>
  auto AsyncDrain(std::chrono::milliseconds timeout, HandOver hand_over, Token&& token) const {
    return Initiate<bool, detail::Cancellation::kNever, Token>(
        token, [calls = calls_, timeout, hand_over](const auto& done) {
          calls.Drain(timeout, hand_over, done);
        });
  }

 private:
  template <class Result, detail::Cancellation Cancels, class Token, class Begin>
  auto Initiate(std::remove_reference_t<Token>& token, Begin begin) const {
    return detail::net::async_initiate<Token, void(Result)>(
        [io = executor_, calls = calls_](auto handler, Begin given) {
          using Operation = detail::AsioOperation<Result, decltype(handler)>;
          constexpr bool kIsDrain = Cancels == detail::Cancellation::kNever;
          Operation::template Start<Cancels>(io, std::move(handler), given,
                                             kIsDrain ? nullptr : calls.DelayDrain());
        },
        token, std::move(begin));
  }

  DirectCalls calls_;
  executor_type executor_;
};

}  // namespace belfry
