// SPDX-License-Identifier: Apache-2.0
//
// The functions of Client that read history and values.
#include <future>
#include <utility>

#include "belfry/client.h"
#include "belfry/direct_calls.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/current_options.h"
#include "client-lib/src/history_reader.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/value_change.h"

namespace belfry {
namespace {

// `begin` gets the callback that completes the future.
template <class Result, class Begin>
std::future<Result> FutureOf(const Begin& begin) {
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> future = promise->get_future();
  begin([promise](Result result) { promise->set_value(std::move(result)); });
  client::LoopRunner::BeforeWait();
  return future;
}

template <class Result>
std::function<void(Result)> OnExecutor(const std::shared_ptr<client::ClientCore>& core,
                                       std::function<void(const Result&)> done) {
  if (!done || core->forked()) return done;
  return [weak = std::weak_ptr(core), done = std::move(done)](Result result) {
    if (const auto alive = weak.lock()) {
      alive->Call([done, result = std::move(result)] { done(result); });
    }
  };
}

}  // namespace

FetchResult Client::Fetch(std::string_view topic, const FetchOptions& options,
                          const FetchVisitor& visit) {
  return Fetch(topic, options, visit, nullptr);
}

FetchResult Client::Fetch(std::string_view topic, const FetchOptions& options,
                          const FetchVisitor& visit, const FetchGapVisitor& on_gap) {
  if (core_->forked()) return {.error = client::ForkedError()};
  return history_->Fetch(topic, *client::CurrentOptions(options), {visit, on_gap},
                         core_->BeginRead());
}

FetchResult Client::FetchKeys(std::string_view topic, const std::vector<std::string>& keys,
                              const FetchOptions& options, const FetchVisitor& visit,
                              const FetchGapVisitor& on_gap) {
  FetchOptions with_keys = *client::CurrentOptions(options);
  with_keys.keys.insert(with_keys.keys.end(), keys.begin(), keys.end());
  if (!with_keys.keys.empty()) return Fetch(topic, with_keys, visit, on_gap);
  // An empty list of keys selects no messages.
  return Fetch(
      topic, with_keys, [](const Message&) { return true; }, on_gap);
}

FetchResult Client::FetchBefore(std::string_view topic, const Position& before, uint32_t count,
                                const FetchVisitor& visit, const std::vector<std::string>& keys,
                                std::chrono::milliseconds patience) {
  return Fetch(
      topic,
      {.start = Start::LastMatching(count), .patience = patience, .keys = keys, .before = before},
      visit);
}

std::optional<Message> Client::Get(std::string_view topic, std::string_view key, Error* error,
                                   std::chrono::milliseconds patience) {
  std::optional<Message> value;
  const FetchResult result =
      Fetch(topic, client::ValueOf(key, patience), [&value](const Message& message) {
        value = message;
        return true;
      });
  if (error != nullptr) *error = result.error;
  return result.ok() ? value : std::nullopt;
}

std::optional<uint64_t> Client::Count(std::string_view topic, Error* error,
                                      std::chrono::milliseconds patience) {
  const FetchResult result = core_->forked() ? FetchResult{.error = client::ForkedError()}
                                             : history_->Count(topic, patience, core_->BeginRead());
  if (error != nullptr) *error = result.error;
  return result.ok() ? std::optional(result.messages) : std::nullopt;
}

std::future<History> Client::FetchAsync(std::string_view topic, const FetchOptions& options) {
  return FutureOf<History>(
      [&](const auto& done) { DirectCalls(*this).Fetch(topic, options, done); });
}

CancelFunction Client::FetchAsync(std::string_view topic, const FetchOptions& options,
                                  HistoryCallback done) {
  return DirectCalls(*this).Fetch(topic, options, OnExecutor(core_, std::move(done)));
}

std::future<GetResult> Client::GetAsync(std::string_view topic, std::string_view key,
                                        std::chrono::milliseconds patience) {
  return FutureOf<GetResult>(
      [&](const auto& done) { DirectCalls(*this).Get(topic, key, patience, done); });
}

CancelFunction Client::GetAsync(std::string_view topic, std::string_view key, GetCallback done,
                                std::chrono::milliseconds patience) {
  return DirectCalls(*this).Get(topic, key, patience, OnExecutor(core_, std::move(done)));
}

std::future<CountResult> Client::CountAsync(std::string_view topic,
                                            std::chrono::milliseconds patience) {
  return FutureOf<CountResult>(
      [&](const auto& done) { DirectCalls(*this).Count(topic, patience, done); });
}

CancelFunction Client::CountAsync(std::string_view topic, CountCallback done,
                                  std::chrono::milliseconds patience) {
  return DirectCalls(*this).Count(topic, patience, OnExecutor(core_, std::move(done)));
}

}  // namespace belfry
