// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/released_work_options.h"

#include <utility>

namespace belfry::client {
namespace {

WorkOptions CurrentOf(ReleasedWorkOptions released) {
  return {.settings = {.deadline = released.deadline,
                       .tries = released.tries,
                       .backoff = released.backoff,
                       .dead_letter = std::move(released.dead_letter),
                       .order_by_key = released.order_by_key,
                       .expire_after = released.expire_after},
          .start = std::move(released.start),
          .parallel = released.parallel,
          .prefetch = released.prefetch,
          .on_gap = std::move(released.on_gap),
          .on_confirmed = std::move(released.on_confirmed),
          .on_refused = std::move(released.on_refused)};
}

}  // namespace

Worker ReleasedWork(Client* client, std::string_view group, std::string_view filter,
                    MessageHandler handler, ReleasedWorkOptions options) {
  return client->Work(group, filter, std::move(handler), CurrentOf(std::move(options)));
}

Worker ReleasedServeInGroup(Client* client, std::string_view group, std::string_view filter,
                            RequestHandler handler, ReleasedWorkOptions options) {
  return client->ServeInGroup(group, filter, std::move(handler), CurrentOf(std::move(options)));
}

}  // namespace belfry::client
