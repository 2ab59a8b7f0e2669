// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/connect_failure.h"

#include "common/connect_failure.h"

namespace belfry::client {
namespace {

std::string_view Hint(ConnectFailureKind kind) {
  switch (kind) {
    case ConnectFailureKind::kOther:
      return "";
    case ConnectFailureKind::kMayWantTls:
      return "if the broker uses TLS on this port, set tls.ca_file";
    case ConnectFailureKind::kMayWantCertificate:
      return "the broker may need a client certificate, or a different one (see its log): set "
             "tls.cert_file";
    case ConnectFailureKind::kUntrusted:
      return "the broker's certificate is not signed by a CA in tls.ca_file, has expired, or is "
             "not a server certificate";
    case ConnectFailureKind::kNoTls:
      return "the broker does not use TLS on this port";
    case ConnectFailureKind::kOtherName:
      return "connect with a name or address listed in the broker's certificate";
    case ConnectFailureKind::kNotGrpc:
      return "connect to the broker's listen.grpc address";
  }
  return "";
}

}  // namespace

std::string ExplainConnectFailure(std::string_view text, bool tls) {
  const std::string_view hint = Hint(KindOfConnectFailure(text, tls));
  // The hint says it better.
  std::string explained(text.substr(0, text.find("; perhaps the server wants TLS")));
  if (!hint.empty()) explained.append("; ").append(hint);
  return explained;
}

}  // namespace belfry::client
