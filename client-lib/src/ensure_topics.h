// SPDX-License-Identifier: Apache-2.0
//
// Implements Client::EnsureTopics: calls Admin.EnsureTopics, and retries after transient errors.
//
// Threads: Thread-safe; it blocks.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "belfry/error.h"
#include "belfry/topic_filter.h"
#include "belfry/topic_options.h"

namespace belfry::client {

class HistoryReader;

// `endpoint` returns the node that each attempt tries first.
Error EnsureTopics(HistoryReader& calls, const std::function<std::string()>& endpoint,
                   const TopicFilter& filter, const TopicOptions& options,
                   std::chrono::milliseconds patience);

}  // namespace belfry::client
