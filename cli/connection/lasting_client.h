// SPDX-License-Identifier: Apache-2.0
//
// The client for commands that run until Ctrl-C: members --watch, join and reply. The client is
// drained when the command ends, so its members leave immediately.
//
// Lifecycle: create it before any other thread starts (interrupt.h). Threads: Print is Thread-safe;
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

  // Returns false if the client could not be created. The reason has then been printed.
  bool ok() const { return client_ != nullptr; }
  Client& client() { return *client_; }
  void Print(std::string_view line);

  // Runs until Ctrl-C, and returns the exit code. Calls `on_begun` once `has_begun` returns true,
  // which must happen within --timeout. Ends early if `refusal` returns an error.
  int UntilInterrupted(std::string_view topic, const std::function<bool()>& has_begun,
                       const std::function<Error()>& refusal,
                       const std::function<void()>& on_begun);
  // Sleeps in a command's own loop. Returns false if the command must end by calling Finish.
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

// Explains why the broker refused a request for `topic`, or cannot be reached.
std::string RefusalProblem(const GlobalOptions& global, std::string_view topic, const Error& error);

}  // namespace belfry::cli
