// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/connect_problem.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "common/error_code.h"

namespace belfry::cli {
namespace {

// That the broker says nothing any more is noticed by both sides.
bool IsSilence(uint32_t code) {
  return code == 0 || code == Error::kConnectionLost || code == Error::kHeartbeatTimeout;
}

// The broker refuses a client with these, and with the others only what the client has asked for.
bool RefusesConnection(uint32_t code) {
  const bool ends_session = code >= Error::kShuttingDown && code <= Error::kRateLimited;
  return ends_session || code == Error::kNodeMemory;
}

std::string ServersOf(const GlobalOptions& global) {
  return TerminalText(fmt::format("{}", fmt::join(global.servers, ",")));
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

std::string Refusal(const GlobalOptions& global, std::string_view what, const Error& reason) {
  return fmt::format("{} {} ({}): {}", ServersOf(global), what,
                     ErrorCodeName(static_cast<ErrorCode>(reason.code)),
                     WithAdvice(TerminalText(reason.text), AdviceFor(reason)));
}

}  // namespace

std::string ConnectProblem(const GlobalOptions& global, const Error& reason) {
  if (RefusesConnection(reason.code) && !IsSilence(reason.code)) {
    return Refusal(global, "refused the connection", reason);
  }
  if (!IsSilence(reason.code)) return ServeProblem(global, reason);
  return fmt::format("cannot reach {}{}; start the broker or check --server", ServersOf(global),
                     reason.text.empty() ? "" : fmt::format(" ({})", TerminalText(reason.text)));
}

std::string ServeProblem(const GlobalOptions& global, const Error& reason) {
  if (IsSaidByBroker(reason.code)) return Refusal(global, "cannot serve the request", reason);
  if (reason.ok() || reason.code == Error::kTimeout) {
    return ServersOf(global) + " did not respond in time; " + LateAdvice();
  }
  return WithAdvice(TerminalText(reason.text), AdviceFor(reason));
}

}  // namespace belfry::cli
