// SPDX-License-Identifier: Apache-2.0
//
// Logs the commands that Redis clients are refused, with advice, because many applications hide
// such errors and fail silently. Each combination of client, command and kind is logged once.
//
// Threads: Thread-safe. Ownership: the log and the clock outlive it. Bounds: after kLinesMax
// combinations, all others share one line every ten seconds.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::frontend::redis {

class RefusedCommands {
 public:
  static constexpr size_t kLinesMax = 1000;

  struct Refusal {
    // The client's name or library. May be empty.
    std::string_view client{};
    // "10.0.0.7:51234". The port is ignored, because a client may reconnect for each command.
    std::string_view address{};
    // The command's name, in lower case.
    std::string_view command{};
    std::string_view kind{};
    // The reason, with advice.
    std::string_view why{};
  };

  RefusedCommands(observability::Log& log, const Clock& clock) : log_(log), others_(log, clock) {}

  void Tell(const Refusal& refusal);

 private:
  enum class Turn : uint8_t { kFirst, kLogged, kNoRoom };
  Turn TakeTurn(const Refusal& refusal);

  observability::Log& log_;
  observability::RepeatedWarning others_;
  Mutex mutex_;
  absl::flat_hash_set<std::string> logged_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::frontend::redis
