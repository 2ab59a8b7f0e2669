// SPDX-License-Identifier: Apache-2.0
//
// Client::Work and Client::ServeInGroup for programs that were built with 0.3 or 0.4. Those
// programs pass a smaller WorkOptions, and call the symbols without the ABI tag of today's struct.
// The Itanium ABI passes `this` as the first parameter.
//
// Threads: as Client.
#pragma once

#include "belfry/client.h"

namespace belfry::client {

struct ReleasedWorkOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  std::optional<uint32_t> tries{};
  std::optional<std::chrono::milliseconds> backoff{};
  std::optional<std::string> dead_letter{};
  std::optional<bool> order_by_key{};
  std::optional<std::chrono::milliseconds> expire_after{};
  Start start = Start::Earliest();
  uint32_t parallel = 1;
  std::optional<uint32_t> prefetch{};
  std::function<void(const Gap&)> on_gap{};
  std::function<void()> on_confirmed{};
  std::function<void(const Error&)> on_refused{};
};

// clang-format off
BELFRY_API Worker ReleasedWork(Client* client, std::string_view group, std::string_view filter,
                               MessageHandler handler, ReleasedWorkOptions options)
    asm("_ZN6belfry6Client4WorkESt17basic_string_viewIcSt11char_traitsIcEES4_St8functionIFvRKNS_7Me"
        "ssageEEENS_11WorkOptionsE");
BELFRY_API Worker ReleasedServeInGroup(Client* client, std::string_view group,
                                       std::string_view filter, RequestHandler handler,
                                       ReleasedWorkOptions options)
    asm("_ZN6belfry6Client12ServeInGroupESt17basic_string_viewIcSt11char_traitsIcEES4_St8functionIF"
        "NSt7__cxx1112basic_stringIcS3_SaIcEEERKNS_7MessageEEENS_11WorkOptionsE");
// clang-format on

}  // namespace belfry::client
