// SPDX-License-Identifier: Apache-2.0
//
// The commands that this node has got from clients and not answered yet. A command can lie in a
// socket or a paused process until its sender has given up and made another change. It must not
// replace that change then, so the coordinator asks the node that got it with each ballot.
//
// A node that was paused cannot tell whether its client has waited. It stands by the commands from
// around the pause only as long as the settings have not changed.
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

  // Regularly, and before Open. `now`: Clock::SinceBoot. `digest`: of this node's settings.
  void Tick(Duration now, uint64_t digest);
  // Returns a number that other incarnations of the node do not use.
  uint64_t Open(uint64_t incarnation);
  void Close(uint64_t number) { open_.erase(number); }
  // Whether the command may change the settings that have this digest.
  bool IsWanted(uint64_t number, uint64_t digest) const;

 private:
  // By number: the digest before the pause, if there was one.
  std::map<uint64_t, std::optional<uint64_t>> open_;
  uint64_t opened_ = 0;
  std::optional<Duration> ticked_at_{};
  uint64_t digest_ = 0;
  Duration resumed_at_{};
  // Until the requests that arrived during the last pause have been read.
  std::optional<uint64_t> before_pause_{};
};

}  // namespace belfry::replicas
