// SPDX-License-Identifier: Apache-2.0
//
// Settings from the environment. A variable is BELFRYD_, then the key in capitals with two
// underscores for each dot. A table of a list has a number, which gives its order:
//
//     BELFRYD_NODE__ID=a                node.id
//     BELFRYD_TOPICS__0__MATCH=chat.>   match, of a [[topics]] after those of the file
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/config/key_table.h"
#include "common/status.h"

namespace belfry::config {

struct Variable {
  std::string name{};
  std::string value{};
  // Without the number, as "topics.match".
  std::string key_name{};
  // Null: it names no setting.
  const Key* key = nullptr;
  // Null: it is not of a list.
  const TableList* list = nullptr;
  uint64_t element = 0;
};

// The variables that name a setting. Those of each table of a list stand together, in the order of
// the tables.
std::vector<Variable> SettingsIn(std::span<const std::string> environment);
// Fails if a variable has a setting's former name: ignoring it would change permissions.
Status RefuseRenamedVariables(std::span<const std::string> environment);
// A warning for each variable that looks like a setting and names none. Those that Kubernetes sets,
// as BELFRYD_PORT, get none.
std::vector<std::string> UnknownVariables(std::span<const std::string> environment);

}  // namespace belfry::config
