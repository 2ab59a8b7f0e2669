// SPDX-License-Identifier: Apache-2.0
//
// Runs the belfryd next to this program as a child process, for commands that need to open a store.
//
// Lifecycle: the child is killed when this object is destroyed, or when this program ends in any
// way.
// Threads: Confined to the main thread. Errors: Start returns why belfryd cannot be run.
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

  // Returns true if belfryd has exited or is about to. Returns false when belfryd prints something,
  // `patience` expires, or a signal asks this program to end.
  bool AwaitEnd(Interrupt& interrupt, Duration patience);
  // Returns true if belfryd exited with status 0. Call after AwaitEnd has returned true.
  bool Succeeded();
  // Returns the last line that belfryd printed, without the program's name. Earlier lines only
  // describe what led up to it.
  std::string LastLine() const;

 private:
  BelfrydProcess(pid_t child, int output) : child_(child), output_(output) {}

  // Zero once the child has been reaped.
  pid_t child_;
  int output_;
  std::string output_text_;
};

}  // namespace belfry::cli
