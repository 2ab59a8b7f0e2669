// SPDX-License-Identifier: Apache-2.0
//
// The topics that a change of settings can affect, so that the change visits only their logs.
//
// Threads: a value.
#pragma once

#include <string>
#include <vector>

#include "broker/store/log/topic_store.h"

namespace belfry::store {

struct TopicScope {
  static TopicScope All() { return {.all = true}; }

  bool all = false;
  // Wildcard filters, which may overlap each other and `topics`.
  std::vector<std::string> filters{};
  std::vector<std::string> topics{};

  // Visits each log in the scope once.
  void ForEachLog(const TopicStore& store, const TopicStore::Visit& visit) const;
};

}  // namespace belfry::store
