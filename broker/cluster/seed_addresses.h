// SPDX-License-Identifier: Apache-2.0
//
// The addresses that an entry of cluster.seeds currently resolves to.
//
// Threads: a value.
#pragma once

#include <string>
#include <vector>

namespace belfry::cluster {

struct SeedAddresses {
  std::string seed;
  std::vector<std::string> addresses;
};

}  // namespace belfry::cluster
