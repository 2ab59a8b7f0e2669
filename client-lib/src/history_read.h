// SPDX-License-Identifier: Apache-2.0
//
// One read of history: asks one node after the other until one answers, and visits what it sends.
// Its owner waits for each answer, by blocking or with a callback:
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

// What the reads of a client share: the nodes, and the calls that are under way.
class ReadRoutes {
 public:
  // `discovered` returns further endpoints, which are tried last.
  using Endpoints = std::function<std::vector<std::string>()>;
  ReadRoutes(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
             Endpoints discovered);

  // `first`, unless it is empty, and then the others.
  std::vector<std::string> EndpointsFrom(const std::string& first) const;
  Fetcher& fetcher() { return *fetcher_; }
  // Close cancels a call between these two. False: it has been called already.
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

// What to read, and from which node first.
struct ReadQuery {
  static ReadQuery OfFetch(std::string_view topic, const FetchOptions& options, std::string first);
  // FetchResult::messages is then the number of keys that have a value.
  static ReadQuery OfCount(std::string_view topic, std::chrono::milliseconds patience,
                           std::string first);

  v1::FetchRequest request;
  std::chrono::milliseconds patience{};
  std::string first;
  // Why it cannot be read.
  Error wrong;
};

class HistoryRead {
 public:
  // They must outlive the read.
  struct Visitors {
    const FetchVisitor& on_message;
    // May be empty.
    const FetchGapVisitor& on_gap;
  };

  HistoryRead(ReadRoutes& routes, ReadQuery query, Fetcher::Reader reader, Visitors visitors);
  ~HistoryRead();
  HistoryRead(const HistoryRead&) = delete;
  HistoryRead& operator=(const HistoryRead&) = delete;

  // Both return whether call() has more to say.
  bool Begin();
  bool Take(FetchCall::Answer answer);
  const std::shared_ptr<FetchCall>& call() const { return call_; }
  std::chrono::milliseconds patience() const { return query_.patience; }
  // Once there is no more.
  FetchResult TakeResult();

 private:
  bool CallNextNode();
  // False: the read ends here.
  bool Visit(FrameBytes bytes);

  ReadRoutes& routes_;
  const ReadQuery query_;
  const Fetcher::Reader reader_;
  const Visitors visitors_;
  // Older brokers ignore the request's keys, and send all messages.
  const std::unordered_set<std::string_view> keys_;
  std::vector<std::string> endpoints_;
  size_t next_endpoint_ = 0;
  Fetcher::Connection connection_ = Fetcher::Connection::kIdleOrNew;
  std::shared_ptr<FetchCall> call_;
  FetchResult result_;
  // The application has seen something, so the read cannot begin again.
  bool has_visited_ = false;
  bool has_gap_ = false;
};

}  // namespace belfry::client
