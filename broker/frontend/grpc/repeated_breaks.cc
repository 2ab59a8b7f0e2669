// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/repeated_breaks.h"

#include <fmt/format.h>

#include <chrono>
#include <string>

#include "common/quantity.h"

namespace belfry::frontend::grpc {
namespace {

// Less is no limit of a proxy, but a bad network, or a client that gives up.
constexpr Duration kAgeMin = std::chrono::seconds(1);
constexpr uint64_t kBytesMin = uint64_t{512} << 10;

// Within a tenth: a client sends many bytes at a time.
template <class Number>
bool IsSame(Number now, Number before, Number least) {
  return now >= least && now >= before - before / 10 && now <= before + before / 10;
}

}  // namespace

void RepeatedBreaks::OnBreak(std::string_view client_id, Duration age, uint64_t bytes) {
  int same_age = 0;
  int same_bytes = 0;
  {
    const MutexLock lock(mutex_);
    if (clients_.size() >= kClientsMax) clients_.clear();
    Last& last = clients_.try_emplace(client_id).first->second;
    const bool is_same_age = IsSame(age, last.age, kAgeMin);
    const bool is_same_bytes = IsSame(bytes, last.bytes, kBytesMin);
    last = {age, bytes, is_same_age ? last.same_age + 1 : 1,
            is_same_bytes ? last.same_bytes + 1 : 1};
    same_age = last.same_age;
    same_bytes = last.same_bytes;
  }
  if (same_age < kBreaksToWarn && same_bytes < kBreaksToWarn) return;
  const bool by_age = same_age >= same_bytes;
  const std::string after = by_age ? FormatDuration(std::chrono::round<std::chrono::seconds>(age))
                                   : fmt::format("{} MiB", (bytes + (1 << 19)) >> 20);
  warning_.Warn(
      "a client's connections repeatedly break at the same point; a proxy in between may limit the "
      "duration or size of a request: see docs/operate/proxies.md",
      {{"client_id", client_id}, {"after", after}, {"times", by_age ? same_age : same_bytes}});
}

}  // namespace belfry::frontend::grpc
