// SPDX-License-Identifier: Apache-2.0
//
// belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...], as --server and BELFRY_URL take it. The
// user and the password may be percent-encoded.
//
// Threads: pure functions. Errors never repeat the password.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace belfry::cli {

struct BrokerUrl {
  std::vector<std::string> servers{};
  std::string user{};
  std::optional<std::string> password{};
};

// Also a plain list of HOST:PORT and unix:PATH.
StatusOr<BrokerUrl> ParseBrokerUrl(std::string_view text);

}  // namespace belfry::cli
