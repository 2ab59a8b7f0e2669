// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/denial.h"

#include <fmt/format.h>

#include "common/error_code.h"

namespace belfry::rights {
namespace {

Status Denied(const Guard& guard, Right right, std::string_view what) {
  return MakeStatus(StatusCode::kPermissionDenied,
                    fmt::format("{}: {}", ErrorCodeName(ErrorCode::kPermissionDenied),
                                DeniedText(guard.access()->user(), right, what)));
}

}  // namespace

std::string DeniedText(std::string_view user, Right right, std::string_view topic) {
  return fmt::format("{} may not {} {}", user.empty() ? "this client" : user, NameOf(right), topic);
}

Status Ask(Guard& guard, Right right, FilterView what) {
  return guard.Authorize(right, what) ? Status() : Denied(guard, right, what.text);
}

Status AskAny(Guard& guard, Right right) {
  return guard.Has(right) ? Status() : Denied(guard, right, "any topic");
}

}  // namespace belfry::rights
