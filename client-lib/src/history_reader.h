// SPDX-License-Identifier: Apache-2.0
//
// Client::Fetch: asks one node after the other until one answers, and visits what it sends, one
// batch at a time.
//
// Threads: Thread-safe; each Fetch runs on its caller's thread. Close ends all that run.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "belfry/fetch.h"
#include "client-lib/src/fetch_call.h"
#include "common/mutex.h"

namespace belfry::client {

class HistoryReader {
 public:
  struct Visitors {
    const FetchVisitor& on_message;
    // May be empty.
    const FetchGapVisitor& on_gap;
  };

  // `discovered` returns further endpoints, which are tried last.
  using Endpoints = std::function<std::vector<std::string>()>;
  HistoryReader(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
                Endpoints discovered = nullptr);

  // No `keys`: all messages. `first` is tried before the others; may be empty.
  FetchResult Fetch(std::string_view topic, const std::vector<std::string>& keys,
                    const FetchOptions& options, const Visitors& visitors, const std::string& first,
                    const std::optional<Position>& before = {});
  // A call of another method, with one response. Returns how it ended.
  Error Call(std::string_view method, const std::string& request,
             std::chrono::milliseconds patience, const std::string& first);
  // FetchResult::messages is the number of keys that have a value.
  FetchResult Count(std::string_view topic, std::chrono::milliseconds patience,
                    const std::string& first);
  void Close();

 private:
  // `first`, then the others.
  std::vector<std::string> EndpointsFrom(const std::string& first) const;
  FetchResult Ask(const v1::FetchRequest& request, std::chrono::milliseconds patience,
                  const Visitors& visitors, const std::string& first);
  // Until the end of one call.
  FetchResult Read(FetchCall& call, std::chrono::milliseconds patience, const Visitors& visitors);
  bool Enter(const std::shared_ptr<FetchCall>& call);
  void Leave(const std::shared_ptr<FetchCall>& call);

  const std::vector<std::string> endpoints_;
  const std::unique_ptr<Fetcher> fetcher_;
  const Endpoints discovered_;
  Mutex mutex_;
  std::unordered_set<std::shared_ptr<FetchCall>> running_ BELFRY_GUARDED_BY(mutex_);
  bool closed_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
