// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/admin_problem.h"

#include <absl/strings/cord.h>
#include <fmt/format.h>

#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "common/connect_failure.h"

namespace belfry::cli {
namespace {

constexpr char kAnswerMark[] = "belfry.cli/answer";

std::string_view Hint(ConnectFailureKind kind) {
  switch (kind) {
    case ConnectFailureKind::kOther:
      return "";
    case ConnectFailureKind::kMayWantTls:
      return "if the broker uses TLS on this port, pass --tls-ca";
    case ConnectFailureKind::kMayWantCertificate:
      return "the broker may need a client certificate, or a different one (see its log): pass "
             "--tls-cert";
    case ConnectFailureKind::kUntrusted:
      return "the broker's certificate is not signed by a CA in --tls-ca, has expired, or is not a "
             "server certificate";
    case ConnectFailureKind::kNoTls:
      return "the broker does not use TLS on this port: omit --tls-ca";
    case ConnectFailureKind::kOtherName:
      return "set --server to a name or address listed in the broker's certificate";
    case ConnectFailureKind::kNotGrpc:
      return "set --server to the broker's listen.grpc address";
  }
  return "";
}

}  // namespace

Status AsAnswer(Status status) {
  status.SetPayload(kAnswerMark, absl::Cord());
  return status;
}

bool IsAnswer(const Status& status) { return status.GetPayload(kAnswerMark).has_value(); }

bool IsNoResponse(const Status& status) {
  return !IsAnswer(status) && (status.code() == StatusCode::kUnavailable ||
                               status.code() == StatusCode::kDeadlineExceeded);
}

std::string ConnectFailure(std::string_view text, bool tls) {
  const std::string_view hint = Hint(KindOfConnectFailure(text, tls));
  std::string explained(text);
  if (!hint.empty()) explained.append("; ").append(hint);
  return explained;
}

std::string NoClientAddress(std::string_view node_id) {
  return fmt::format(
      "node {} does not advertise a client address; if it listens only on a Unix socket, give that "
      "socket to --server, or add a TCP address to its listen.grpc",
      TerminalText(node_id));
}

std::string AdminProblem(const Status& status) {
  const std::string text = TerminalText(MessageOf(status));
  switch (status.code()) {
    case StatusCode::kUnavailable:
    case StatusCode::kDeadlineExceeded:
      if (IsAnswer(status)) return WithAdvice(text, "try again, or check belfry status");
      if (const size_t hint = text.find("; "); hint != std::string::npos) {
        return fmt::format("no response ({}){}", text.substr(0, hint), text.substr(hint));
      }
      if (text.ends_with(kNoDataInTime)) {
        return fmt::format("no response ({}); {}", text, LateAdvice());
      }
      return fmt::format("no response ({}); start the broker or check --server", text);
    case StatusCode::kUnimplemented:
      if (text.find("; ") != std::string::npos) return text;
      return fmt::format(
          "the broker does not support this request ({}); it may be older than this command. "
          "Upgrade a cluster before 0.6 through 0.6, or with all nodes stopped",
          text);
    case StatusCode::kUnauthenticated:
      return WithAdvice(text, kLoginAdvice);
    case StatusCode::kPermissionDenied:
      return WithAdvice(text, kRightsAdvice);
    default:
      return WithAdvice(text, "check the broker's log");
  }
}

}  // namespace belfry::cli
