// SPDX-License-Identifier: Apache-2.0
//
// Tracks the commands that this node has received from clients and not yet answered. A command can
// sit in a socket or a paused process until its sender has given up and made another change. The
// stale command must not overwrite that change, so with each ballot the coordinator asks the
// receiving node whether the command is still open.
//
// A node that was paused cannot tell whether its client still waits. It keeps the commands from
// around the pause valid only while the settings remain unchanged.
//
// Threads: a value. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/clock.h"

namespace belfry::replicas {

class OpenCommands {
 public:
  struct Id {
    std::string origin{};
    uint64_t number = 0;
  };

  // Detects pauses. Call it regularly, and before Open. `now` is Clock::SinceBoot, and `digest` is
  // the digest of this node's settings.
  void Tick(Duration now, uint64_t digest);
  // Opens a command. Returns a number that other incarnations of the node do not use.
  uint64_t Open(uint64_t incarnation);
  void Close(uint64_t number) { open_.erase(number); }
  // Whether the command may change the settings that have this digest.
  bool IsWanted(uint64_t number, uint64_t digest) const;

 private:
  // The open commands by number. A command that a pause affected maps to the digest before the
  // pause.
  std::map<uint64_t, std::optional<uint64_t>> open_;
  uint64_t opened_ = 0;
  std::optional<Duration> ticked_at_{};
  uint64_t digest_ = 0;
  Duration resumed_at_{};
  // The digest before the last pause. Set until the requests that arrived meanwhile have been read.
  std::optional<uint64_t> before_pause_{};
};

}  // namespace belfry::replicas
