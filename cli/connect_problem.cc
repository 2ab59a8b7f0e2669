// SPDX-License-Identifier: Apache-2.0
#include "cli/connect_problem.h"

#include <fmt/format.h>

#include "cli/advice.h"
#include "cli/text.h"
#include "common/error_code.h"

namespace belfry::cli {
namespace {

// That it says nothing any more is noticed by both sides.
bool IsRefusal(uint32_t code) {
  return IsSaidByBroker(code) && code != Error::kHeartbeatTimeout;
}

std::string_view AdviceFor(const Error& refusal) {
  switch (refusal.code) {
    case Error::kUnauthenticated:
      return kLoginAdvice;
    case Error::kPermissionDenied:
      return kRightsAdvice;
    default:
      return refusal.retryable ? "try again later" : "see docs/reference/errors.md";
  }
}

}  // namespace

std::string ConnectProblem(const GlobalOptions& global, const Error& reason) {
  const std::string servers = TerminalText(fmt::format("{}", fmt::join(global.servers, ",")));
  if (IsRefusal(reason.code)) {
    return fmt::format("{} refused the connection ({}): {}", servers,
                       ErrorCodeName(static_cast<ErrorCode>(reason.code)),
                       WithAdvice(TerminalText(reason.text), AdviceFor(reason)));
  }
  return fmt::format("cannot reach {}{}; start the broker or check --server", servers,
                     reason.text.empty() ? "" : fmt::format(" ({})", TerminalText(reason.text)));
}

}  // namespace belfry::cli
