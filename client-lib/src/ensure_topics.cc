// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/ensure_topics.h"

#include <string>
#include <thread>
#include <utility>

#include "client-lib/src/deadline.h"
#include "client-lib/src/filter_convert.h"
#include "client-lib/src/history_reader.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/put_fields.h"
#include "common/topic/filter.h"
#include "common/topic/topic.h"

namespace belfry::client {
namespace {

// Encodes a belfry.v1.TopicSettings.
std::string EncodeTopicOptions(const TopicOptions& options) {
  std::string out;
  if (options.replay) {
    PutBytes(out, 1, options.replay == TopicOptions::Replay::kDisk ? "disk" : "memory");
  }
  if (options.durability) {
    PutBytes(out, 2, options.durability == TopicOptions::Durability::kSync ? "sync" : "async");
  }
  if (options.retain_age) PutNumber(out, 3, static_cast<uint64_t>(options.retain_age->count()));
  if (options.retain_bytes) PutNumber(out, 4, *options.retain_bytes);
  if (options.retain_messages) PutNumber(out, 5, *options.retain_messages);
  if (options.replicas) PutNumber(out, 6, *options.replicas);
  if (options.keys) PutNumber(out, 7, *options.keys);
  return out;
}

}  // namespace

Error EnsureTopics(HistoryReader& calls, const std::function<std::string()>& endpoint,
                   const TopicFilter& filter, const TopicOptions& options,
                   std::chrono::milliseconds patience) {
  constexpr std::chrono::milliseconds kEnsureRetryDelay{200};
  const Status valid = ValidateFilter(ViewOf(filter), kTopicBytesMax);
  if (!valid.ok()) return MakeError(ErrorCode::kBadFilter, MessageOf(valid));
  // Encode a belfry.v1.SetTopicRequest.
  std::string request;
  PutBytes(request, filter.kind == TopicFilter::Kind::kGlob ? 7 : 1, filter.text);
  PutBytes(request, 2, EncodeTopicOptions(options));
  PutNumber(request, 3, filter.kind == TopicFilter::Kind::kWildcard ? 1 : 0);
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), patience);
  Error refusal;
  while (true) {
    Error error = calls.Call("/belfry.v1.Admin/EnsureTopics", request, patience, endpoint());
    patience = std::chrono::floor<std::chrono::milliseconds>(
        until - std::chrono::steady_clock::now() - kEnsureRetryDelay);
    const bool is_transient = error.retryable || error.code == Error::kConnectionLost;
    if (error.ok() || !is_transient) return error;
    // The deadline usually cuts the last attempt short, so keep the more useful earlier error.
    if (refusal.ok() || error.code != Error::kTimeout) refusal = std::move(error);
    if (patience < kEnsureRetryDelay) return refusal;
    std::this_thread::sleep_for(kEnsureRetryDelay);
  }
}

}  // namespace belfry::client
