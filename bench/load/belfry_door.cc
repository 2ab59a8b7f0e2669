// SPDX-License-Identifier: Apache-2.0
#include "bench/load/belfry_door.h"

#include <utility>

namespace belfry::bench {

StatusOr<std::unique_ptr<Client>> MakeClient(const BelfryDoor& door, ClientOptions options) {
  Error wrong;
  std::unique_ptr<Client> client = Client::Create(std::move(options), door.login, &wrong);
  if (client == nullptr) return InvalidArgument(door.explain_options(wrong));
  return client;
}

}  // namespace belfry::bench
