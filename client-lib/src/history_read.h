// SPDX-License-Identifier: Apache-2.0
//
// One read of history: tries the nodes in turn until one answers, and visits the messages that it
// sends. The owner waits for each answer, by blocking or with a callback:
//
//   for (bool more = read.Begin(); more;) more = read.Take(read.call()->Next(patience));
//
// Threads: ReadRoutes is Thread-safe. A HistoryRead is used by one thread at a time.
#pragma once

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

// The state that all reads of a client share: the endpoints, and the calls in flight.
class ReadRoutes {
 public:
  // `discovered` returns further endpoints, which are tried last.
  using Endpoints = std::function<std::vector<std::string>()>;
  ReadRoutes(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
             Endpoints discovered);

  // Returns `first`, unless it is empty, followed by the other endpoints.
  std::vector<std::string> EndpointsFrom(const std::string& first) const;
  Fetcher& fetcher() { return *fetcher_; }
  // Close cancels a call between Enter and Leave. Enter returns false after Close.
  bool Enter(const std::shared_ptr<FetchCall>& call);
  void Leave(const std::shared_ptr<FetchCall>& call);
  void Close();
  bool closed() const;

 private:
  const std::vector<std::string> endpoints_;
  const std::unique_ptr<Fetcher> fetcher_;
  const Endpoints discovered_;
  mutable Mutex mutex_;
  std::unordered_set<std::shared_ptr<FetchCall>> running_ BELFRY_GUARDED_BY(mutex_);
  bool closed_ BELFRY_GUARDED_BY(mutex_) = false;
};

// The range to read, and the first node to ask.
struct ReadQuery {
  static ReadQuery OfFetch(std::string_view topic, const FetchOptions& options, std::string first);
  // Builds a count query, for which FetchResult::messages is the number of keys that have a value.
  static ReadQuery OfCount(std::string_view topic, std::chrono::milliseconds patience,
                           std::string first);

  v1::FetchRequest request;
  std::chrono::milliseconds patience{};
  std::string first;
  // Set if the query is invalid.
  Error wrong;
};

class HistoryRead {
 public:
  // The visitors must outlive the read.
  struct Visitors {
    const FetchVisitor& on_message;
    // May be empty.
    const FetchGapVisitor& on_gap;
  };

  HistoryRead(ReadRoutes& routes, ReadQuery query, Fetcher::Reader reader, Visitors visitors);
  ~HistoryRead();
  HistoryRead(const HistoryRead&) = delete;
  HistoryRead& operator=(const HistoryRead&) = delete;

  // Begin and Take return true if another answer of call() must be awaited.
  bool Begin();
  bool Take(FetchCall::Answer answer);
  const std::shared_ptr<FetchCall>& call() const { return call_; }
  std::chrono::milliseconds patience() const { return query_.patience; }
  // Call after Begin or Take has returned false.
  FetchResult TakeResult();

 private:
  bool CallNextNode();
  // Returns false if the read must end.
  bool Visit(FrameBytes bytes);

  ReadRoutes& routes_;
  const ReadQuery query_;
  const Fetcher::Reader reader_;
  const Visitors visitors_;
  std::vector<std::string> endpoints_;
  size_t next_endpoint_ = 0;
  Fetcher::Connection connection_ = Fetcher::Connection::kIdleOrNew;
  std::shared_ptr<FetchCall> call_;
  FetchResult result_;
  // Once the application has seen a message or a gap, the read cannot restart on another node.
  bool has_visited_ = false;
  bool has_gap_ = false;
};

}  // namespace belfry::client
