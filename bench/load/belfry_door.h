// SPDX-License-Identifier: Apache-2.0
//
// What `belfry bench` and the comparison know about the broker, each in its own way: how to reach
// it, and how to say that it cannot be reached.
//
// Threads: Immutable value; its functions are called on the main thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "belfry/client.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::bench {

// Publishes that wait for their outcome: enough for every window, and far from unbounded.
inline constexpr size_t kInFlightBytes = size_t{8} << 20;

// As the client library takes times: never shorter than asked for.
inline std::chrono::milliseconds Millis(Duration duration) {
  return std::chrono::ceil<std::chrono::milliseconds>(duration);
}

// Clients are numbered.
struct BelfryDoor {
  std::function<ClientOptions(size_t client)> options;
  // Empty: the broker has no users.
  Login login;
  // What is wrong with the options, and what to do.
  std::function<std::string(const Error& error)> explain_options;
  // Why this client did not connect, and what to do.
  std::function<std::string(size_t client)> explain_absence;
  std::function<std::optional<double>()> cpu_seconds;
};

StatusOr<std::unique_ptr<Client>> MakeClient(const BelfryDoor& door, ClientOptions options);

}  // namespace belfry::bench
