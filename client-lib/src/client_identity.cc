// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/client_identity.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/check.h"

namespace belfry::client {

// std::random_device is too slow for request IDs: it uses RDSEED, which takes 12 µs a call on some
// processors.
std::string RandomBytes(size_t count) {
  std::string bytes(count, '\0');
  for (size_t filled = 0; filled < count;) {
    const ssize_t got = getrandom(&bytes[filled], count - filled, 0);
    BELFRY_CHECK(got > 0 || errno == EINTR);
    if (got > 0) filled += static_cast<size_t>(got);
  }
  return bytes;
}

std::string DefaultClientId() {
  // A host name is at most 64 bytes; what is not plain ASCII in it would make a bad name.
  char host[65] = {};
  if (gethostname(host, sizeof(host) - 1) != 0) host[0] = '\0';
  std::string id = host;
  std::replace_if(
      id.begin(), id.end(), [](char c) { return c <= ' ' || c > '~'; }, '_');
  if (id.empty()) id = "client";
  id += '-' + std::to_string(getpid()) + '-';
  for (const char byte : RandomBytes(4)) {
    constexpr char kHex[] = "0123456789abcdef";
    id += kHex[static_cast<unsigned char>(byte) >> 4];
    id += kHex[byte & 15];
  }
  return id;
}

}  // namespace belfry::client
