// SPDX-License-Identifier: Apache-2.0
//
// The functions of Client that read history and values.
#include <future>
#include <utility>

#include "belfry/client.h"
#include "belfry/direct_calls.h"
#include "client-lib/src/client_core.h"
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
  if (core_->forked()) return {.error = client::ForkedError()};
  return history_->Fetch(topic, options, {visit, options.on_gap}, core_->BeginRead());
}

std::optional<Message> Client::Get(std::string_view topic, std::string_view key, Error* error,
                                   std::chrono::milliseconds timeout) {
  std::optional<Message> value;
  const FetchResult result =
      Fetch(topic, client::ValueOf(key, timeout), [&value](const Message& message) {
        value = message;
        return true;
      });
  if (error != nullptr) *error = result.error;
  return result.ok() ? value : std::nullopt;
}

std::optional<uint64_t> Client::Count(std::string_view topic, Error* error,
                                      std::chrono::milliseconds timeout) {
  const FetchResult result = core_->forked() ? FetchResult{.error = client::ForkedError()}
                                             : history_->Count(topic, timeout, core_->BeginRead());
  if (error != nullptr) *error = result.error;
  return result.ok() ? std::optional(result.messages) : std::nullopt;
}

std::future<History> Client::FetchAsync(std::string_view topic, const FetchOptions& options) {
  return FutureOf<History>(
      [&](const auto& done) { DirectCalls(*this).Fetch(topic, options, done); });
}

CancelFunction Client::FetchAsync(std::string_view topic, const FetchOptions& options,
                                  HistoryCallback done) {
  FetchOptions range = options;
  if (range.on_gap) {
    done = [on_gap = std::exchange(range.on_gap, nullptr),
            then = std::move(done)](const History& history) {
      for (const Gap& gap : history.gaps) on_gap(gap);
      if (then) then(history);
    };
  }
  return DirectCalls(*this).Fetch(topic, range, OnExecutor(core_, std::move(done)));
}

std::future<GetResult> Client::GetAsync(std::string_view topic, std::string_view key,
                                        std::chrono::milliseconds timeout) {
  return FutureOf<GetResult>(
      [&](const auto& done) { DirectCalls(*this).Get(topic, key, timeout, done); });
}

CancelFunction Client::GetAsync(std::string_view topic, std::string_view key, GetCallback done,
                                std::chrono::milliseconds timeout) {
  return DirectCalls(*this).Get(topic, key, timeout, OnExecutor(core_, std::move(done)));
}

std::future<CountResult> Client::CountAsync(std::string_view topic,
                                            std::chrono::milliseconds timeout) {
  return FutureOf<CountResult>(
      [&](const auto& done) { DirectCalls(*this).Count(topic, timeout, done); });
}

CancelFunction Client::CountAsync(std::string_view topic, CountCallback done,
                                  std::chrono::milliseconds timeout) {
  return DirectCalls(*this).Count(topic, timeout, OnExecutor(core_, std::move(done)));
}

}  // namespace belfry
