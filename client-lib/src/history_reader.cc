// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/history_reader.h"

#include <utility>

#include "client-lib/src/make_error.h"

namespace belfry::client {

HistoryReader::HistoryReader(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
                             ReadRoutes::Endpoints discovered)
    : routes_(std::make_shared<ReadRoutes>(std::move(endpoints), std::move(fetcher),
                                           std::move(discovered))),
      async_(std::make_shared<AsyncReads>(routes_)) {}

FetchResult HistoryReader::Fetch(std::string_view topic, const FetchOptions& options,
                                 const Visitors& visitors, const std::string& first) {
  return Read(ReadQuery::OfFetch(topic, options, first), visitors);
}

FetchResult HistoryReader::Count(std::string_view topic, std::chrono::milliseconds patience,
                                 const std::string& first) {
  return Read(ReadQuery::OfCount(topic, patience, first),
              {[](const Message&) { return true; }, nullptr});
}

FetchResult HistoryReader::Read(ReadQuery query, const Visitors& visitors) {
  HistoryRead read(*routes_, std::move(query), Fetcher::Reader::kBlocks, visitors);
  for (bool more = read.Begin(); more;) more = read.Take(read.call()->Next(read.patience()));
  return read.TakeResult();
}

Error HistoryReader::Call(std::string_view method, const std::string& request,
                          std::chrono::milliseconds patience, const std::string& first) {
  Error error;
  for (const std::string& endpoint : routes_->EndpointsFrom(first)) {
    const auto call = routes_->fetcher().CreateOther(endpoint, method, request, &error);
    if (call == nullptr) continue;
    if (!routes_->Enter(call)) return MakeError(ErrorCode::kClientClosed);
    FetchCall::Answer answer = call->Next(patience);
    routes_->Leave(call);
    error = std::move(answer.error);
    if (error.code != Error::kConnectionLost) break;
  }
  return error;
}

void HistoryReader::Close() {
  routes_->Close();
  async_->Close();
}

}  // namespace belfry::client
