// SPDX-License-Identifier: Apache-2.0
//
// The calls of a client besides its session: reads that block, and reads that call back.
//
// Threads: Thread-safe; a blocking read runs on its caller's thread. Close ends all that run.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/fetch.h"
#include "client-lib/src/async_reads.h"
#include "client-lib/src/history_read.h"

namespace belfry::client {

class HistoryReader {
 public:
  using Visitors = HistoryRead::Visitors;

  HistoryReader(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
                ReadRoutes::Endpoints discovered = nullptr);

  // `first` is tried before the others; may be empty.
  FetchResult Fetch(std::string_view topic, const FetchOptions& options, const Visitors& visitors,
                    const std::string& first);
  // A call of another method, with one response. Returns how it ended.
  Error Call(std::string_view method, const std::string& request,
             std::chrono::milliseconds patience, const std::string& first);
  // FetchResult::messages is the number of keys that have a value.
  FetchResult Count(std::string_view topic, std::chrono::milliseconds patience,
                    const std::string& first);
  AsyncReads& async() { return *async_; }
  void Close();

 private:
  FetchResult Read(ReadQuery query, const Visitors& visitors);

  const std::shared_ptr<ReadRoutes> routes_;
  const std::shared_ptr<AsyncReads> async_;
};

}  // namespace belfry::client
