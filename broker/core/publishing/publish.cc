// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/publish.h"

namespace belfry::core {

bool PublishOutcome::Join(const PublishOutcome& next) {
  const bool continues = next.sequence == sequence + count && next.error == error &&
                         next.unknown == unknown && !next.sum && !sum && next.stored == stored &&
                         next.subscribers == subscribers && next.nodes == nodes &&
                         next.idempotency == idempotency &&
                         next.position.epoch == position.epoch &&
                         (position.epoch == 0 || next.position.offset == position.offset + count);
  if (continues) count += next.count;
  return continues;
}

}  // namespace belfry::core
