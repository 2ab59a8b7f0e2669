// SPDX-License-Identifier: Apache-2.0
#include "common/connect_failure.h"

#include <initializer_list>

namespace belfry {
namespace {

bool Contains(std::string_view text, std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts) {
    if (text.find(part) != std::string_view::npos) return true;
  }
  return false;
}

}  // namespace

ConnectFailureKind KindOfConnectFailure(std::string_view text, bool tls) {
  if (Contains(text, {"speaks HTTP/1", "does not keep to HTTP/2"})) {
    return ConnectFailureKind::kNotGrpc;
  }
  const bool cut = Contains(
      text, {"Connection reset", "the server closed the connection", "the server wants TLS"});
  if (!tls) return cut ? ConnectFailureKind::kMayWantTls : ConnectFailureKind::kOther;
  if (Contains(text, {"hostname mismatch", "IP address mismatch"})) {
    return ConnectFailureKind::kOtherName;
  }
  if (Contains(text, {"its certificate is refused", "certificate verify failed"})) {
    return ConnectFailureKind::kUntrusted;
  }
  if (Contains(text, {"it does not speak TLS", "wrong version number"})) {
    return ConnectFailureKind::kNoTls;
  }
  const bool alert = Contains(text, {"certificate required", "unknown ca", "bad certificate"});
  return cut || alert ? ConnectFailureKind::kMayWantCertificate : ConnectFailureKind::kOther;
}

}  // namespace belfry
