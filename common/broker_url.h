// SPDX-License-Identifier: Apache-2.0
//
// The brokers that a client is given: a list of HOST[:PORT], unix:PATH and
// belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...], separated by commas. belfrys:// asks
// for TLS. The user and the password may be percent-encoded.
//
// Threads: pure functions. Errors never repeat a URL, because any part of a mistyped one may be
// the password.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/status.h"

namespace belfry {

struct BrokerUrl {
  // HOST:PORT or unix:PATH each.
  std::vector<std::string> servers{};
  std::string user{};
  std::optional<std::string> password{};
  bool tls = false;
};

// Each text is such a list.
StatusOr<BrokerUrl> ParseBrokerUrls(std::span<const std::string> texts);

}  // namespace belfry
