// SPDX-License-Identifier: Apache-2.0
//
// The PEM file with the certificate authorities that this machine trusts.
//
// Threads: reads the environment and the file system.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <string>

namespace belfry {

// SSL_CERT_FILE, as OpenSSL has it, or where the distribution keeps it. It may not exist.
inline std::string SystemAuthoritiesFile() {
  const char* const chosen = std::getenv("SSL_CERT_FILE");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  for (const char* const path :
       {"/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (access(path, R_OK) == 0) return path;
  }
  return "/etc/ssl/certs/ca-certificates.crt";
}

}  // namespace belfry
