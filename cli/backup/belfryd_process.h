// SPDX-License-Identifier: Apache-2.0
//
// The belfryd beside this program, run for a command that needs what only the broker knows: stores.
//
// Lifecycle: ends with this object, and with this program, however that ends.
// Threads: Confined to the main thread. Fails: with why it cannot be run.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "cli/terminal/interrupt.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cli {

class BelfrydProcess {
 public:
  static StatusOr<BelfrydProcess> Start(const std::vector<std::string>& options);
  ~BelfrydProcess();
  BelfrydProcess(BelfrydProcess&& other) noexcept;
  BelfrydProcess& operator=(BelfrydProcess&&) = delete;

  // Whether belfryd has ended, or is about to. False as well: `patience` is over, or a signal asks
  // this program to end.
  bool AwaitEnd(Interrupt& interrupt, Duration patience);
  // After AwaitEnd was true.
  bool Succeeded();
  // The last line that belfryd has printed, without its name: what went before is about what led to
  // it.
  std::string LastLine() const;

 private:
  BelfrydProcess(pid_t child, int output) : child_(child), output_(output) {}

  // 0: it has ended.
  pid_t child_;
  int output_;
  std::string said_;
};

}  // namespace belfry::cli
