// SPDX-License-Identifier: Apache-2.0
//
// A client of the library as the global options describe it, and what to say when it does not
// connect.
//
// Threads: LastReason is Thread-safe; it is shared with the client's callbacks.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "belfry/client.h"
#include "cli/options/options.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::cli {

// Why the latest try to connect failed, or what hinders a client that is connected.
class LastReason {
 public:
  void Note(const StateChange& change);
  void Note(const Error& notice);
  // Says it once where people watch, who would wait for --timeout without a word: on the first
  // failure after half a second without a connection.
  void SayFirst(const GlobalOptions& global);
  std::string Explain(const GlobalOptions& global) const;
  // The broker does not let us in, and never has: to wait for it would not help.
  bool Hopeless() const;
  // What to say of a message that was not published: `problem`, or why there was no connection for
  // it. Then that becomes the outcome's text, too.
  std::string OfPublish(const GlobalOptions& global, PublishResult& outcome,
                        const std::string& problem) const;

 private:
  mutable Mutex mutex_;
  Error reason_ BELFRY_GUARDED_BY(mutex_);
  bool said_ BELFRY_GUARDED_BY(mutex_) = false;
  // At any time, and now.
  bool connected_ BELFRY_GUARDED_BY(mutex_) = false;
  bool in_session_ BELFRY_GUARDED_BY(mutex_) = false;
  const SystemClock clock_{};
  const Instant since_ = clock_.Now();
};

// A client that publishes, and gives up only when its broker refuses the login. While `busy` says
// yes, nothing is written to the terminal. Null: what is wrong has been said.
std::unique_ptr<Client> PatientClient(const GlobalOptions& global, LastReason& last_reason,
                                      const std::function<bool()>& busy = nullptr);

ClientOptions OptionsFor(const GlobalOptions& global);
// Who we are; empty if the options do not say.
Login LoginFor(const GlobalOptions& global);

std::chrono::milliseconds Millis(Duration duration);

}  // namespace belfry::cli
