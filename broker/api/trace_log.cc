// SPDX-License-Identifier: Apache-2.0
#include "broker/api/trace_log.h"

#include <algorithm>

#include "broker/observability/logging.h"

namespace belfry::api {
namespace {

constexpr size_t kTraceAt = 3;
constexpr size_t kTraceDigits = 32;
constexpr size_t kSpanAt = kTraceAt + kTraceDigits + 1;
constexpr size_t kSpanDigits = 16;
constexpr size_t kFlagsAt = kSpanAt + kSpanDigits + 1;
constexpr size_t kBytes = kFlagsAt + 2;

bool IsHex(std::string_view text) {
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

bool IsId(std::string_view text) {
  return IsHex(text) && text.find_first_not_of('0') != std::string_view::npos;
}

// Later versions may be longer, and begin the same; there is no version ff.
bool IsSampled(std::string_view parent) {
  const std::string_view version = parent.substr(0, std::min<size_t>(parent.size(), 2));
  if (parent.size() < kBytes || !IsHex(version) || version == "ff" || parent[kTraceAt - 1] != '-' ||
      parent[kSpanAt - 1] != '-' || parent[kFlagsAt - 1] != '-' ||
      !IsId(parent.substr(kTraceAt, kTraceDigits)) || !IsId(parent.substr(kSpanAt, kSpanDigits)) ||
      !IsHex(parent.substr(kFlagsAt, 2))) {
    return false;
  }
  const char last = parent[kFlagsAt + 1];
  return ((last <= '9' ? last - '0' : last - 'a' + 10) & 1) != 0;
}

}  // namespace

void LogTrace(const Context& context, const wire::PublishView& publish, std::string_view client,
              const core::PublishOutcome& outcome) {
  if (!context.log_traces.load(std::memory_order_relaxed)) return;
  std::string_view parent;
  publish.headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key == "traceparent") parent = header.value;
  });
  if (!IsSampled(parent)) return;
  context.log.Info("traced message",
                   {{"trace", parent.substr(kTraceAt, kTraceDigits)},
                    {"span", parent.substr(kSpanAt, kSpanDigits)},
                    {"topic", publish.topic},
                    {"client", client},
                    {"outcome", !outcome.ok()     ? ErrorCodeName(outcome.error)
                                : outcome.pending ? std::string_view("on its way to the log")
                                                  : std::string_view("accepted")},
                    {"subscribers", outcome.subscribers}});
}

}  // namespace belfry::api
