// SPDX-License-Identifier: Apache-2.0
//
// The likely cause of a failed connection, from its error text. The caller adds what to do about
// it, because it knows the names of its own options. The texts are those of
// net/rpc and of OpenSSL.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace belfry {

enum class ConnectFailureKind : uint8_t {
  // Nothing that its own words do not say.
  kOther,
  // Plaintext, and cut off by the other side: it may speak TLS.
  kMayWantTls,
  // With TLS, and cut off by the other side: it may want a client certificate, or another one.
  kMayWantCertificate,
  // Its certificate is not signed by one that we trust, or is out of date.
  kUntrusted,
  // It answers without TLS.
  kNoTls,
  // Its certificate is for other names.
  kOtherName,
  // It speaks another protocol: that of another port of the broker, or it is no broker.
  kNotGrpc,
};

// `text` is the message of the status; `tls`: the attempt was made with TLS.
ConnectFailureKind KindOfConnectFailure(std::string_view text, bool tls);

}  // namespace belfry
