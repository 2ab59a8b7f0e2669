// SPDX-License-Identifier: Apache-2.0
//
// When the certificates of a configuration are valid, as of the moment at which they were read.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/config.h"

namespace belfry::daemon {

struct CertificateEnd {
  // The key that names its file.
  std::string setting;
  // In seconds of Unix time.
  int64_t begins = 0;
  int64_t ends = 0;
  bool is_in_variable = false;

  // It is time to replace it, or too late.
  bool IsExpiring(int64_t now) const;
  // Empty: there is none.
  std::string ProblemAt(int64_t now) const;
};

// Of a chain, the certificate that ends first; of authorities, the one that ends last. A file that
// cannot be read is left out.
std::vector<CertificateEnd> ReadCertificateEnds(const config::Config& config);

}  // namespace belfry::daemon
