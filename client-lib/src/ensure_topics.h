// SPDX-License-Identifier: Apache-2.0
//
// Client::EnsureTopics: a call of Admin.EnsureTopics, repeated while the cluster cannot take it.
//
// Threads: Thread-safe; it blocks.
#pragma once

#include <chrono>
#include <string_view>

#include "belfry/error.h"
#include "belfry/topic_filter.h"
#include "belfry/topic_options.h"

namespace belfry::client {

class ClientCore;
class HistoryReader;

Error EnsureTopics(HistoryReader& calls, const ClientCore& core, const TopicFilter& filter,
                   const TopicOptions& options, std::chrono::milliseconds patience);

}  // namespace belfry::client
