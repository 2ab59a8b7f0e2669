// SPDX-License-Identifier: Apache-2.0
//
// The client of a command that begins one thing, and then runs until Ctrl-C: members --watch, join
// and reply. The end of the command drains the client, so members leave at once.
//
// Lifecycle: make it before any other thread starts (interrupt.h). Threads: Print is Thread-safe;
// the rest is Confined to the main thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "belfry/client.h"
#include "cli/connection/client_setup.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/printer.h"

namespace belfry::cli {

class LastingClient {
 public:
  explicit LastingClient(const GlobalOptions& global)
      : global_(global), client_(PatientClient(global, last_reason_)) {}

  // False: there is no client, and the reason has been printed.
  bool ok() const { return client_ != nullptr; }
  Client& client() { return *client_; }
  void Print(std::string_view line);

  // Calls `on_begun` when `has_begun`, which has to be within --timeout. Ends early if `refusal`
  // returns an error. Returns the exit code.
  int UntilInterrupted(std::string_view topic, const std::function<bool()>& has_begun,
                       const std::function<Error()>& refusal,
                       const std::function<void()>& on_begun);
  // For a loop of the command's own. False: it is to end, by Finish.
  bool Pause(Duration time);
  int Finish();

 private:
  const GlobalOptions& global_;
  Interrupt interrupt_;
  Printer printer_;
  std::atomic<bool> output_failed_{false};
  LastReason last_reason_;
  const std::unique_ptr<Client> client_;
};

// Why the broker refuses something with this topic, or cannot be reached.
std::string RefusalProblem(const GlobalOptions& global, std::string_view topic, const Error& error);

}  // namespace belfry::cli
