// SPDX-License-Identifier: Apache-2.0
//
// Collects the likely mistakes in a valid configuration, for --check-config, the log and belfry
// status. Certificates are checked against the clock on each call, so that one that expires while
// the node runs is reported too.
//
// Threads: Thread-safe, except that Take, TakeRenewed and LogNews are Confined to the main thread.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/daemon/certificate_validity.h"
#include "broker/daemon/command_line.h"
#include "broker/observability/logging.h"
#include "broker/observability/metrics.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::daemon {

class ConfigWarnings {
 public:
  explicit ConfigWarnings(const Clock& clock) : clock_(clock) {}

  // Replaces the warnings with those for `config`. Reads the files that `config` names.
  void Take(const config::Config& config, const CommandLine& command_line);
  // Updates the warnings about certificates after those of one table were renewed.
  void TakeRenewed(const config::Config& config, const std::string& table);

  std::vector<std::string> All() const;
  // Those about certificates: their dates, uses and authorities.
  std::vector<std::string> OfTls() const;
  std::vector<std::string> OfCertificates() const;
  // Logs each warning once after Take. Logs certificate warnings again when they change, and daily.
  void LogNews(observability::Log& log);
  void AddMetrics(observability::MetricsPage& page) const;

 private:
  struct Warning {
    // The message of the warning's log line.
    std::string_view heading;
    std::string text;
  };
  struct Findings {
    std::vector<Warning> warnings;
    // The warnings from this one on are about certificates.
    size_t first_of_tls = 0;
    std::vector<CertificateValidity> certificates;
  };
  static void AddTlsWarnings(const config::Config& config, Findings& found);
  std::shared_ptr<const Findings> findings() const;
  int64_t UnixSeconds() const { return clock_.WallUnixMicros() / 1'000'000; }

  const Clock& clock_;
  mutable Mutex mutex_;
  std::shared_ptr<const Findings> findings_ BELFRY_GUARDED_BY(mutex_) =
      std::make_shared<Findings>();
  // How many of the warnings are in the log.
  size_t logged_ = 0;
  std::vector<std::string> certificates_logged_;
  Instant certificates_logged_at_;
};

}  // namespace belfry::daemon
