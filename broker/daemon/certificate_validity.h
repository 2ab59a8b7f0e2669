// SPDX-License-Identifier: Apache-2.0
//
// The validity periods of a configuration's certificates, as of the time when the files were read.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/config.h"

namespace belfry::daemon {

struct CertificateValidity {
  // The configuration key that names the certificate's file.
  std::string setting;
  // The validity period, in Unix seconds.
  int64_t begins = 0;
  int64_t ends = 0;
  // Whether the certificate comes from an environment variable, so that replacing it needs a
  // restart.
  bool is_in_variable = false;

  // Whether the certificate expires soon or has expired.
  bool IsExpiring(int64_t now) const;
  // Returns a warning if the certificate is expiring or not valid yet, or else an empty string.
  std::string ProblemAt(int64_t now) const;
};

// Returns one entry per file: the certificate that expires first in a chain, or last in a CA
// bundle. Skips files that cannot be read.
std::vector<CertificateValidity> ReadCertificateValidities(const config::Config& config);

}  // namespace belfry::daemon
