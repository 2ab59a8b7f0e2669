// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/exchange.h"

#include <fmt/format.h>

namespace belfry::frontend::web {

int StatusOf(ErrorCode error) {
  switch (error) {
    case ErrorCode::kNone:
      return 200;
    case ErrorCode::kPermissionDenied:
      return 403;
    case ErrorCode::kUnauthenticated:
    case ErrorCode::kLoginEnded:
      return 401;
    case ErrorCode::kNoGroup:
      return 404;
    case ErrorCode::kConditionFailed:
    case ErrorCode::kNotANumber:
      return 409;
    case ErrorCode::kPayloadTooLarge:
      return 413;
    case ErrorCode::kIdempotencyKeyReused:
      return 422;
    case ErrorCode::kRateLimited:
    case ErrorCode::kTooManySubscriptions:
      return 429;
    case ErrorCode::kStoreFull:
    case ErrorCode::kTooManyKeys:
      return 507;
    case ErrorCode::kOwnerLost:
    case ErrorCode::kStoreDamaged:
      return 500;
    case ErrorCode::kLogNotServed:
      return 503;
    default:
      return IsRetryable(error) ? 503 : 400;
  }
}

Response ResponseOf(ErrorCode error, std::string_view text) {
  return {.status = StatusOf(error),
          .body = fmt::format("{}: {}\n", ErrorCodeName(error),
                              text.empty() ? ErrorCodeText(error) : text)};
}

}  // namespace belfry::frontend::web
