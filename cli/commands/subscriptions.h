// SPDX-License-Identifier: Apache-2.0
//
// The list of subscriptions in belfry topic show and belfry session show.
//
// Threads: Confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/connection/admin.h"

namespace belfry::cli {

struct SomeSubscriptions {
  // An empty `topic` or `client` matches all.
  SomeSubscriptions(Admin& admin, const std::string& topic, const std::string& client,
                    uint64_t limit, Duration patience);

  // Returns the JSON object `line` with two more fields: the list as `name`, and `name`_complete.
  std::string AddedTo(const std::string& line, const std::string& name) const;
  // Prints a remark if the list is incomplete. `rest` is the command that lists all subscriptions.
  void TellRest(const std::string& rest) const;

  std::vector<v1::SubscriptionStatus> list;
  std::vector<v1::MissingNode> missing;
  bool is_cut = false;
  Status status;
};

}  // namespace belfry::cli
