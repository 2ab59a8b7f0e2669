// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/connect_failure.h"

#include <gtest/gtest.h>

namespace belfry::client {
namespace {

TEST(ConnectFailure, LeavesOtherReasonsAsTheyAre) {
  const std::string refused = "cannot connect to 127.0.0.1:1: Connection refused";
  EXPECT_EQ(ExplainConnectFailure(refused, false), refused);
  EXPECT_EQ(ExplainConnectFailure(refused, true), refused);
  EXPECT_EQ(ExplainConnectFailure("", false), "");
}

TEST(ConnectFailure, AddsWhatItMostlyMeans) {
  struct Case {
    std::string_view reason;
    bool tls;
    std::string_view hint;
  };
  const Case cases[] = {
      {"127.0.0.1:1: the connection was lost: Connection reset by peer; perhaps the server wants "
       "TLS",
       false, "Connection reset by peer; if the broker uses TLS on this port"},
      {"127.0.0.1:1: the server closed the connection; perhaps the server wants TLS", false,
       "uses TLS on this port"},
      {"127.0.0.1:1: the server closed the connection", true, "tls.cert_file"},
      {"127.0.0.1:1: the TLS handshake failed: its certificate is refused: certificate has expired",
       true, "tls.ca_file"},
      {"127.0.0.1:1: the TLS handshake failed: it does not speak TLS", true,
       "the broker does not use TLS"},
      {"127.0.0.1:1: the TLS handshake failed: its certificate is refused: hostname mismatch", true,
       "a name or address"},
      {"127.0.0.1:1: the server speaks HTTP/1, not gRPC", false,
       "; connect to the broker's listen.grpc"},
      {"127.0.0.1:1: the server does not keep to HTTP/2: PROTOCOL_ERROR", true, "listen.grpc"},
  };
  for (const Case& one : cases) {
    const std::string text = ExplainConnectFailure(one.reason, one.tls);
    EXPECT_NE(text.find(one.hint), std::string::npos) << text;
    EXPECT_EQ(text.find("the server wants TLS"), std::string::npos) << text;
  }
}

}  // namespace
}  // namespace belfry::client
