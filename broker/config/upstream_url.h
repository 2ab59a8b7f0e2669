// SPDX-License-Identifier: Apache-2.0
//
// redis.upstream as a URL: redis://[USER][:PASSWORD]@HOST[:PORT][/DATABASE], or rediss:// for TLS.
//
// Threads: pure functions. Errors never repeat the URL.
#pragma once

#include <string_view>

#include "broker/config/config.h"
#include "common/status.h"

namespace belfry::config {

// Also HOST:PORT.
bool IsRedisServer(std::string_view text);

// Leaves HOST:PORT in `upstream`, and moves the other parts of its URL to their own members.
// INVALID_ARGUMENT: one of those is set to something else.
Status ExpandUpstreamUrl(RedisConfig& redis);

}  // namespace belfry::config
