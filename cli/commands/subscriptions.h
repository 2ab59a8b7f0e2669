// SPDX-License-Identifier: Apache-2.0
//
// The subscriptions that topic show and session show list.
//
// Threads: Confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/connection/admin.h"

namespace belfry::cli {

struct SomeSubscriptions {
  // Empty `topic` or `client`: any.
  SomeSubscriptions(Admin& admin, const std::string& topic, const std::string& client,
                    uint64_t limit, Duration patience);

  // The object `line`, with them as `name` and `name`_complete.
  std::string AddedTo(const std::string& line, const std::string& name) const;
  // What the list lacks. `rest`: the command that lists all.
  void TellRest(const std::string& rest) const;

  std::vector<v1::SubscriptionStatus> list;
  std::vector<v1::MissingNode> missing;
  bool is_cut = false;
  Status status;
};

}  // namespace belfry::cli
