// SPDX-License-Identifier: Apache-2.0
//
// Puts renewed certificates, keys and CA files into effect without a reload. Each TLS setting is
// renewed on its own, so a broken file of one does not hold up the others.
//
// Threads: Confined to the main thread. Ownership: the reloaders and the log outlive it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "broker/auth/tls_reloader.h"
#include "broker/observability/logging.h"
#include "common/clock.h"

namespace belfry::daemon {

class CertificateRenewal {
 public:
  // A change takes effect at the second check after it.
  static constexpr Duration kCheckEvery = std::chrono::seconds(5);

  explicit CertificateRenewal(observability::Log& log) : log_(log) {}

  void Watch(const std::vector<auth::TlsReloader*>& more) {
    reloaders_.insert(reloaders_.end(), more.begin(), more.end());
  }
  // Checks the files if that is due. Returns the renewed settings, such as "security.tls".
  std::set<std::string> Check(Instant now);

 private:
  observability::Log& log_;
  std::vector<auth::TlsReloader*> reloaders_;
  Instant due_{};
  // Those of the last check, which are not logged again.
  std::set<std::string> problems_;
};

}  // namespace belfry::daemon
